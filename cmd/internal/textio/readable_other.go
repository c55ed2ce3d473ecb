//go:build !unix

package textio

import (
	"os"
	"time"

	"golang.org/x/term"
)

// readable cannot ask the system here. It assumes that files and pipes have more, and that terminals do not.
func readable(f *os.File, _ time.Duration) bool { return !term.IsTerminal(int(f.Fd())) }
