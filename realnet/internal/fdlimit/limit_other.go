//go:build !linux && !darwin

package fdlimit

// Current returns 0, because the limit is unknown on this system.
func Current() int { return 0 }
