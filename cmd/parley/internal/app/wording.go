package app

import "parley/cmd/parley/internal/wording"

// Messages have two wordings: the original text, which scripts depend on, and a clearer one for terminals. The choice
// is made separately for standard output and standard error, because either can be redirected.

// Reword returns the text to print to standard output for a confirmation. Standard output also carries user text, so
// nothing there is reworded unless the caller asks.
func (a *App) Reword(message string) string {
	if !a.RewordsResults() {
		return message
	}
	return wording.WithCommands(message, a.Complete)
}

// RewordsResults reports whether standard output uses the terminal wording.
func (a *App) RewordsResults() bool { return a.StdoutIsTerminal() && !a.wantsReleasedText() }

// RewordNote returns the text to print to standard error for message.
func (a *App) RewordNote(message string) string {
	if !a.RewordsErrors() {
		return message
	}
	return wording.WithCommands(message, a.Complete)
}

// RewordsErrors reports whether standard error uses the terminal wording.
func (a *App) RewordsErrors() bool { return a.StderrIsTerminal && !a.wantsReleasedText() }

func (a *App) wantsReleasedText() bool { return a.Settings.Plain || a.Settings.JSON }
