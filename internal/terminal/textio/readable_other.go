//go:build !unix

package textio

import (
	"os"
	"time"

	"golang.org/x/term"
)

// Readable can't poll on this platform. It assumes that files and pipes have more input and that terminals don't.
func Readable(f *os.File, _ time.Duration) bool { return !term.IsTerminal(int(f.Fd())) }
