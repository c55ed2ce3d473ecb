package check

import (
	"path"
	"strings"
)

// A bug in Parley can put a checker into a state that it assumes to be impossible, such as a response about a device
// that the log never created. The checker then panics before any of its rules fails. It has still detected the bug, so
// the run fails under the checker's name.

// CrashedChecker returns the checker whose code a panic has passed through, or "" if there is none. stack is as
// returned by callers.PanicStack. Code that checkers share, such as the ledger, counts as the "accounts" checker unless
// another checker has called it.
func CrashedChecker(stack []string) (name string) {
	for _, frame := range stack {
		file, _, _ := strings.Cut(frame, ":")
		switch dir, base := path.Split(file); dir {
		case "linearizability/":
			name = Porcupine
		case "sim/internal/check/":
			if checker := checkerOfFile(base); checker != "" {
				return checker
			}
			name = ofAccounts
		}
	}
	return name
}

// checkerOfFile returns the checker that a file of this package is named after, or "".
func checkerOfFile(base string) string {
	for _, name := range Names() {
		prefix := strings.ReplaceAll(name, "-", "_")
		if base == prefix+".go" || strings.HasPrefix(base, prefix+"_") {
			return name
		}
	}
	return ""
}
