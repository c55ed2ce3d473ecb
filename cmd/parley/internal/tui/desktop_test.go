package tui

import (
	"slices"
	"strings"

	tea "charm.land/bubbletea/v2"

	"parley/cmd/parley/internal/linemode"
	"parley/core/chat"
	"parley/internal/terminal/event"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/profile"
)

// fakeDesktop is the part of a team that stands for this machine. It opens nothing.
type fakeDesktop struct {
	files     []string // the paths that exist
	openErr   error
	editorErr error
	tooLate   bool // a withdrawal loses against its message
}

func (w *team) areFiles(paths []string) bool {
	return !slices.ContainsFunc(paths, func(path string) bool { return !slices.Contains(w.files, path) })
}

func (w *team) runEditor(at profile.SavedPlace, text string, done func(profile.ExternalDraft, error) tea.Msg) tea.Cmd {
	return func() tea.Msg { return done(profile.ExternalDraft{Place: at, Text: text + "\nmore\n"}, w.editorErr) }
}

func (w *team) openLink(uri string) error {
	_ = w.note("open", uri)
	return w.openErr
}

func (w *team) openFile(f event.File) error { return w.note("open", f.Name) }

func (w *team) Withdraw(c chat.Send, later int) {
	for i, s := range slices.Backward(w.outbox) {
		if s.To != c.To || s.Body != c.Body || w.tooLate {
			continue
		}
		if later == 0 {
			voided := &problem.Error{Code: "E_VOIDED", Class: "not applied"}
			w.answers = append(w.answers, linemode.SendResult{ID: s.ID, Err: voided})
			w.outbox = slices.Delete(w.outbox, i, i+1)
			return
		}
		later--
	}
}

// closesItsLinks wants no hyperlink to go on into the next row.
func (w *team) closesItsLinks(screen string) {
	w.Helper()
	for line := range strings.SplitSeq(screen, "\n") {
		if strings.Count(line, linkStart) != 2*strings.Count(line, linkEnd) {
			w.Fatalf("a hyperlink stays open: %q", line)
		}
	}
}
