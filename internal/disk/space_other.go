//go:build !linux && !darwin

package disk

import "errors"

// Space is not known here.
func (System) Space(string) (free, total int64, err error) { return 0, 0, errors.ErrUnsupported }
