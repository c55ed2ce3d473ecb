package app

import (
	"os"

	"golang.org/x/term"
)

// CanAsk reports whether a command that scripts also use may prompt the user. A script started from a terminal is
// recognised by its use of --json, --quiet or pipes.
func (a *App) CanAsk() bool {
	out, isFile := a.Stdout.(*os.File)
	atTerminal := a.StdinIsTerminal() && isFile && term.IsTerminal(int(out.Fd()))
	return atTerminal && !a.Settings.JSON && !a.Settings.Quiet
}
