//go:build !linux && !darwin

package fdlimit

// Current is 0: this system does not say.
func Current() int { return 0 }
