package app

import (
	"os"

	"golang.org/x/term"
)

// CanAsk reports whether a command that scripts use, too, may stop for a question. A script that was started at a
// terminal shows itself by its flags or its pipes.
func (a *App) CanAsk() bool {
	out, isFile := a.Stdout.(*os.File)
	atTerminal := a.StdinIsTerminal() && isFile && term.IsTerminal(int(out.Fd()))
	return atTerminal && !a.Settings.JSON && !a.Settings.Quiet
}
