package tui

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"time"

	tea "charm.land/bubbletea/v2"

	"parley/cmd/parley/internal/linemode"
	"parley/core/chat"
	"parley/internal/terminal/event"
	"parley/internal/terminal/localfile"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/profile"
	"parley/realnet/client"
)

// desktop is the part of the backend that accesses local files and programs.
type desktop interface {
	// These methods return promptly.
	Withdraw(c chat.Send, later int)
	areFiles(paths []string) bool
	// runEditor hands the terminal to the user's external editor. If parley exits in the meantime, the next run appends
	// the editor's saved text to the draft.
	runEditor(at profile.SavedPlace, text string, done func(profile.ExternalDraft, error) tea.Msg) tea.Cmd

	// These methods block.
	openLink(uri string) error
	openFile(event.File) error
}

func (b clusterBackend) runEditor(at profile.SavedPlace, text string, done func(profile.ExternalDraft, error) tea.Msg) tea.Cmd {
	getenv := b.Session.Getenv
	words, _, _ := linemode.CutPaths(cmp.Or(getenv("VISUAL"), getenv("EDITOR")))
	if len(words) == 0 {
		words = []string{"vi"}
	}
	e, err := b.Session.Profile.BeginEditing(at, text)
	if err != nil {
		return func() tea.Msg { return done(e, err) }
	}
	cmd := exec.CommandContext(b.ctx, words[0], append(words[1:], e.Path())...)
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) } // let the editor restore the terminal
	cmd.WaitDelay = time.Second
	// Pass the real terminal, because the UI's paste-detecting wrapper would reach the editor as a pipe.
	cmd.Stdin = b.Session.Stdin
	return tea.ExecProcess(cmd, func(failed error) tea.Msg {
		wasKilled := b.ctx.Err() != nil || (cmd.ProcessState != nil && !cmd.ProcessState.Exited())
		err := e.Read(wasKilled)
		return done(e, cmp.Or(failed, err))
	})
}

// statTimeout prevents a path on an unreachable network file system from freezing the UI.
const statTimeout = 300 * time.Millisecond

func (b clusterBackend) areFiles(paths []string) bool {
	found := make(chan bool, 1)
	go func() {
		found <- !slices.ContainsFunc(paths, func(path string) bool {
			info, err := os.Stat(linemode.ExpandHome(path, b.Session.Getenv))
			return err != nil || !info.Mode().IsRegular()
		})
	}()
	select {
	case all := <-found:
		return all
	case <-time.After(statTimeout):
		return false
	}
}

func (b clusterBackend) openLink(uri string) error {
	getenv := b.Session.Getenv
	first, _, _ := strings.Cut(getenv("BROWSER"), string(os.PathListSeparator))
	words, _, _ := linemode.CutPaths(first)
	if len(words) == 0 {
		return openOnDesktop(uri, getenv)
	}
	return launch(append(slices.DeleteFunc(words, func(word string) bool { return word == "%s" }), uri))
}

// openFile downloads and opens a temporary copy of an attachment, which is kept until parley exits.
func (b clusterBackend) openFile(f event.File) error {
	dir, err := b.Session.Profile.OpenedDir()
	if err != nil {
		return err
	}
	file, err := localfile.NewPrivateTempFile(dir)
	if err != nil {
		return err
	}
	defer file.Close()
	if _, err := b.Session.Link.Download(b.ctx, client.Download{File: f.Key(), To: file, Size: f.Size}); err != nil {
		return problem.OfTransfer(err, f.Name)
	}
	path, err := file.Save(f.Name)
	if err != nil {
		return err
	}
	return openOnDesktop(path, b.Session.Getenv)
}

// openOnDesktop opens a link or an absolute path with the system's default program. The caller must have checked that a
// link is safe.
func openOnDesktop(what string, getenv func(string) string) error {
	hasDisplay := getenv("DISPLAY") != "" || getenv("WAYLAND_DISPLAY") != ""
	switch {
	case getenv("SSH_CONNECTION") != "" && !hasDisplay:
		return errors.New("this SSH session has no display")
	case runtime.GOOS == "darwin":
		return launch([]string{"open", what})
	case runtime.GOOS == "windows":
		return launch([]string{"rundll32", "url.dll,FileProtocolHandler", what})
	}
	return launch([]string{"xdg-open", what})
}

// launchWait is how long launch waits for a program to fail. Some openers keep running while their window is open.
const launchWait = 3 * time.Second

// launch runs a program without a shell, detached from the terminal.
func launch(words []string) error {
	cmd := exec.Command(words[0], words[1:]...)
	detach(cmd)
	ended := make(chan error, 1)
	go func() { ended <- cmd.Run() }()
	select {
	case err := <-ended:
		if err != nil {
			return fmt.Errorf("run %s: %w", words[0], err)
		}
	case <-time.After(launchWait):
	}
	return nil
}
