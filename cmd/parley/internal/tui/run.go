// Package tui implements parley tui, the full-screen terminal client. It is only a view: line mode reads the feed,
// manages the outbox and executes commands (linemode.Screen), and the servers compute the unread counts.
//
// Start with model.go. The model does no I/O and reads no clock, so tests run it against an in-memory backend.
package tui

import (
	"cmp"
	"context"
	"errors"
	"io"
	"os"
	"os/signal"
	"sync"
	"syscall"
	"time"

	tea "charm.land/bubbletea/v2"
	"github.com/charmbracelet/colorprofile"

	"parley/cmd/parley/internal/hideterm"
	"parley/cmd/parley/internal/linemode"
	"parley/internal/sys/onpanic"
	"parley/internal/terminal/app"
	"parley/internal/terminal/attention"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/editor"
	"parley/internal/terminal/exit"
	"parley/internal/terminal/format"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/profile"
	"parley/internal/terminal/render"
)

func init() { hideterm.Restore() }

// Check returns an error if the terminal can't run a full-screen UI, or if first is an invalid conversation name. first
// may be empty.
func Check(a *app.App, first string) error {
	switch _, _, ok := a.Terminal(); {
	case !ok || a.Settings.JSON || a.Settings.Plain:
		return &problem.Error{Exit: exit.Usage, Text: "tui needs an interactive terminal and does not support --plain or --json",
			Hint: "run parley watch to print messages as they arrive"}
	case !newPainter(a.Getenv).Formats():
		return &problem.Error{Exit: exit.Usage, Text: "parley tui requires a UTF-8 locale",
			Hint: "set LC_ALL=C.UTF-8 if your terminal supports UTF-8, or use line mode"}
	case first != "":
		return cluster.CheckConversation(first)
	}
	return nil
}

// newPainter returns a painter that always emits styles. If colours are disabled, Bubble Tea strips them and keeps
// attributes such as bold.
func newPainter(getenv func(string) string) render.Painter {
	return render.NewPainter("always", true, getenv).ForHumans()
}

// Run runs the terminal UI for a signed-in profile until the user quits.
func Run(ctx context.Context, s *cluster.Session, first string, verbs linemode.Verbs, jobs Jobs) error {
	screen, err := linemode.OpenScreen(ctx, s, verbs)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	colours := colorprofile.ASCII
	if s.Painter().HasColours() {
		colours = colorprofile.ANSI // the terminal's own palette suits its background, light or dark
	}
	file := &draftStore{profile: screen.Session.Profile}
	m := newModel(clusterBackend{screen, file, ctx, jobs}, s.Profile.Device.Account, first, time.Now())
	m.scheduling.zone = func() (*time.Location, error) { return jobs.Zone(s.Getenv) }
	m.readProfile(file.profile)
	// Closing a window sends two SIGHUPs, one from the shell and one from the kernel. The second must not kill the
	// process before the drafts are saved.
	hangups := make(chan os.Signal, 1)
	signal.Notify(hangups, syscall.SIGHUP)
	var notSaved error
	ended := func() {
		notSaved = saveAndDrop(file.saveLast, m.stateToSave(), m.saving.edited)
		signal.Stop(hangups)
		screen.Leave()
	}
	in, _, _ := s.Terminal() // Check has verified that there is a terminal
	t := newTerminal(m, ended, tea.WithInput(newPasteInput(in)), tea.WithOutput(s.Stdout), tea.WithColorProfile(colours))
	// Quit the UI directly on cancellation, because line mode may be blocked waiting for a server.
	context.AfterFunc(ctx, t.quit)
	_, _ = io.WriteString(s.Stdout, saveTitle)
	err = screen.Run(t)
	_, _ = io.WriteString(s.Stdout, restoreTitle)
	s.Warn("your latest draft changes were not saved", notSaved)
	s.Warn("temporary copies of opened files were not removed", file.profile.DropOpened())
	if errors.Is(t.err, tea.ErrProgramPanic) {
		return &problem.Error{Exit: exit.Bug, Text: "the terminal UI crashed",
			Hint: "this is a bug; your outbox is intact"}
	}
	if ctx.Err() != nil { // terminal errors are expected after a hangup
		return err
	}
	return cmp.Or(err, t.err)
}

// readProfile loads the key bindings and the state left by an earlier run. Errors are shown but are not fatal.
func (m *model) readProfile(p *profile.Profile) {
	path, keys, err := p.KeysFile()
	m.showError(err)
	m.useKeys(path, keys)
	m.showError(p.DropOpened())
	saved, err := p.SavedPlaces()
	m.showError(err)
	edited, rescued, err := p.AbandonedDrafts()
	m.showError(err)
	m.restoreSavedState(m.mergeEditorText(saved, edited, rescued))
}

// These sequences push and pop the terminal's window title, which Bubble Tea would leave empty on exit.
const (
	saveTitle    = "\x1b[22;2t"
	restoreTitle = "\x1b[23;2t"
)

// suspendCommand implements the suspend action as a tea.ExecCommand. tea.Suspend would block forever if the program was
// not started by a shell.
type suspendCommand struct{}

func (suspendCommand) SetStdin(io.Reader)  {}
func (suspendCommand) SetStdout(io.Writer) {}
func (suspendCommand) SetStderr(io.Writer) {}

func (suspendCommand) Run() error {
	editor.Suspend()
	return nil
}

// terminal runs a model in Bubble Tea. It is a linemode.View.
type terminal struct {
	model   *model
	program *tea.Program
	ended   func()
	running sync.WaitGroup
	err     error // the program's error; valid after Close
}

// framesPerSecond bounds the delay between a key press and its frame. Nothing is drawn while nothing changes.
const framesPerSecond = 120

func newTerminal(m *model, ended func(), options ...tea.ProgramOption) *terminal {
	options = append(options, tea.WithoutSignalHandler(), tea.WithFPS(framesPerSecond))
	return &terminal{model: m, program: tea.NewProgram(m, options...), ended: ended}
}

func (t *terminal) Open() {
	done := make(chan struct{})
	t.running.Go(func() {
		unset := onpanic.Set(sync.OnceFunc(func() { _ = t.program.ReleaseTerminal() }))
		_, t.err = t.program.Run()
		unset()
		close(done)
		t.ended()
	})
	t.running.Go(func() {
		for seconds := time.Tick(time.Second); ; {
			select {
			case <-seconds:
				t.Tell(tick(format.Now()))
			case <-done:
				return
			}
		}
	})
}

func (t *terminal) Tell(news any) { t.program.Send(news) }

func (t *terminal) quit() { t.Tell(tea.QuitMsg{}) }

func (t *terminal) Close() attention.Reader {
	t.quit()
	t.running.Wait()
	return t.model.marks.unsent()
}
