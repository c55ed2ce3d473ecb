// Package hideterm hides the TERM environment variable while other packages are initialized.
//
// Lip Gloss detects colour support during initialization by reading terminfo and, inside tmux, running "tmux info".
// That would slow down every parley command, although nothing uses the result. Without TERM, Lip Gloss skips both
// steps.
//
// Among the packages whose imports are ready, Go initializes the one with the first import path. This package imports
// only syscall, so it is initialized before time, and therefore before os and Lip Gloss.
// TestOtherCommandsDoNotProbeTheTerminal verifies this.
package hideterm

import "syscall"

var term, wasSet = syscall.Getenv("TERM")

func init() { _ = syscall.Unsetenv("TERM") }

// Restore puts TERM back. The package that imports Lip Gloss calls it in its own initialization.
func Restore() {
	if wasSet {
		_ = syscall.Setenv("TERM", term) // cannot fail for a value that was set before
	}
}
