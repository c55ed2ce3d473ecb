// Package hideterm hides TERM while the other packages are initialized.
//
// Lip Gloss detects colours in its initialization: it reads terminfo, and inside tmux it runs "tmux info". Every
// command of parley would pay for that, and nothing uses the result. Without TERM it does neither.
//
// Go initializes the packages whose imports are ready in the order of their paths. This one imports only syscall, so
// it comes before time, and so before os and Lip Gloss. TestOtherCommandsDoNotProbeTheTerminal checks that.
package hideterm

import "syscall"

var term, wasSet = syscall.Getenv("TERM")

func init() { _ = syscall.Unsetenv("TERM") }

// Restore puts TERM back. The package that imports Lip Gloss calls it in its own initialization.
func Restore() {
	if wasSet {
		_ = syscall.Setenv("TERM", term) // it was a valid value
	}
}
