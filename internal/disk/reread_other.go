//go:build !linux || (!amd64 && !arm64)

package disk

// Reread does nothing here.
func (System) Reread(string) error { return nil }
