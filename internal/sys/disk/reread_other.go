//go:build !linux || (!amd64 && !arm64)

package disk

// Reread implements Disk. It does nothing on this platform.
func (System) Reread(string) error { return nil }
