//go:build !linux && !darwin

package disk

import "errors"

// Space implements Disk. It is not supported on this platform.
func (System) Space(string) (free, total int64, err error) { return 0, 0, errors.ErrUnsupported }
