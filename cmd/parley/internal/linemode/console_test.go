package linemode

import (
	"bytes"
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"parley/core/replica"
	"parley/internal/terminal/app"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/editor"
	"parley/internal/terminal/profile"
	"parley/realnet/client"
	"parley/realnet/trust"
)

// desk is line mode at a terminal of the test's own, and without servers.
type desk struct {
	*shell
	keys           *io.PipeWriter
	giveBack       func()
	screen, stderr bytes.Buffer
}

func atDesk(t *testing.T) *desk {
	d := &desk{}
	in, keys := io.Pipe()
	e := editor.New(in, &d.screen, 80, nil)
	d.giveBack = sync.OnceFunc(e.Close)
	t.Cleanup(func() { keys.Close(); d.giveBack() })
	d.keys = keys
	d.shell = loggedIn(t, &app.App{Stderr: &aside{e, &d.stderr}})
	d.console = &terminalConsole{e}
	return d
}

// loggedIn is ada's line mode, without a console and before it reads her feed.
func loggedIn(t *testing.T, a *app.App) *shell {
	a.Dirs = profile.Dirs{State: filepath.Join(t.TempDir(), "state")}
	a.Settings.Profile = "default"
	s, err := cluster.Open(a)
	if err != nil {
		t.Fatal(err)
	}
	s.Profile.Device = &profile.Device{Account: "ada", UID: 1}
	r, err := s.OpenReader()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(r.Close)
	return &shell{Session: s, ctx: t.Context(), tasks: newTaskQueue(), dialogue: *atTerminal(), reader: r}
}

// press types keys, and returns all that the screen has got when the editor has done them. It needs a synctest bubble.
func (d *desk) press(keys string) string {
	_, _ = io.WriteString(d.keys, keys)
	synctest.Wait()
	return d.screen.String()
}

// What the rest of the program has to tell stands above the line being typed, until the terminal is given back.
func TestConsoleKeepsTheLineWhole(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := atDesk(t)
		m.askNext()
		m.press("half")
		m.Note("as of position %d", 7)
		m.Warn("no receipt", errors.New("disk full"))
		want := "half\r\x1b[J-- as of position 7\r\nhalf\r\x1b[J-- warning: no receipt: disk full\r\nhalf"
		if got := m.screen.String(); got != want || m.stderr.Len() > 0 {
			t.Errorf("screen\n got %q, and %q\nwant %q", got, &m.stderr, want)
		}
		m.giveBack()
		m.Note("bye")
		if m.stderr.String() != "parley: bye\n" {
			t.Errorf("standard error got %q", &m.stderr)
		}
	})
}

// What was typed just before the login ended is no answer to the first prompt: it is repeated, unless it is a
// password, and the next question is asked once.
func TestConsoleAnswerThatComesTooLate(t *testing.T) {
	for mode, said := range map[mode]string{atWork: "-- ignored, because the prompt had closed: hunter2\r\n", atPresent: ""} {
		synctest.Test(t, func(t *testing.T) {
			m := atDesk(t)
			m.dialogue.mode = mode
			m.askNext()
			m.press("hunter2\r")
			line := <-m.console.lines()
			m.step(feedOver{why: "over"})
			m.typed(line)
			m.askNext()
			_, got, _ := strings.Cut(m.press("1|ada\r"), "-- over\r\n")
			if next := <-m.console.lines(); next.Text != "1|ada" || next.Err != nil {
				t.Errorf("the next line: %+v", next)
			}
			if want := said + askDoor + "1|ada\r\n"; got != want {
				t.Errorf("screen\n got %q\nwant %q", got, want)
			}
		})
	}
}

// A session that ends elsewhere is left when nobody looks anything up in it any more.
func TestConsoleSessionEndsDuringLookUp(t *testing.T) {
	m := atDesk(t)
	release := make(chan struct{})
	uid := make(chan uint64, 1)
	m.later(func(context.Context) input {
		<-release
		uid <- uint64(m.Profile.Device.UID)
		return workDone{}
	})
	m.feedFailed(&client.FeedEndedError{Why: replica.NoSession})
	close(release)
	if <-uid != 1 {
		t.Error("the device was forgotten while it was in use")
	}
	<-m.tasks.bell
	for _, f := range m.tasks.take() {
		f()
	}
	if m.Profile.Device != nil || m.dialogue.me != "" {
		t.Errorf("still logged in as %q", m.dialogue.me)
	}
}

// slowFeed grants no feed, and takes a while to notice that none is wanted any more.
type slowFeed struct {
	app.Link
	returned bool
}

func (*slowFeed) Pos() replica.Pos { return replica.Pos{} }

func (s *slowFeed) Watch(ctx context.Context, _ client.WatchFrom) (app.Feed, error) {
	<-ctx.Done()
	time.Sleep(time.Second)
	s.returned = true
	return nil, ctx.Err()
}

// When somebody leaves right after the login, the link is not closed under the goroutine that opens the feed.
func TestDetachWaitsForTheFeed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		link := &slowFeed{}
		m := loggedIn(t, &app.App{})
		m.Link = link
		m.attach()
		m.detach()
		if !link.returned {
			t.Error("the link is still in use")
		}
	})
}

// Invites and reset links stay out of the history, and at the first prompt so do their pieces.
func TestHistoryKeepsNoLinks(t *testing.T) {
	for _, x := range []struct {
		mode mode
		line string
		kept bool
	}{
		{atDoor, "2|ada", true},
		{atDoor, "https://chat.example.com/reset#ada.CODE", false},
		{atDoor, "1|parley://chat.example.com:2056/#KEYS.CODE", false},
		{atDoor, "> EYS.CODE", false},
		{atWork, "see https://chat.example.com/join#CODE", false},
		{atWork, "see https://example.com/manual#join", true},
	} {
		synctest.Test(t, func(t *testing.T) {
			m := atDesk(t)
			m.dialogue.mode = x.mode
			m.console.ask(m.question())
			m.press(x.line + "\r")
			<-m.console.lines()
			m.console.ask(m.question())
			m.press("\x1b[A\r") // Up
			if got := (<-m.console.lines()).Text; (got == x.line) != x.kept {
				t.Errorf("after %q, Up recalls %q", x.line, got)
			}
		})
	}
}

// When a server shows another key, or parley join stores keys during an outage, line mode says that it needs a restart.
func TestNewKeysNeedRestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := atDesk(t)
		store := func(keys string) {
			path := m.Dirs.File("default", "keys")
			if err := errors.Join(
				os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(keys), 0o600),
			); err != nil {
				t.Fatal(err)
			}
		}
		said := func(text string) bool {
			defer m.screen.Reset()
			m.typed(editor.Answer{})
			synctest.Wait()
			return strings.Contains(strings.Join(strings.Fields(m.screen.String()), " "), text)
		}
		m.noteConnected()
		store("old")
		m.heard(client.Note{Kind: client.ServerLost, Trying: []string{"n2"}})
		m.heard(client.Note{Kind: client.NoMajority})
		if said("Ctrl+D") {
			t.Error("a plain outage asks for a restart")
		}
		store("new")
		if !said(restartForKeys) {
			t.Error("new keys are not told")
		}
		m.heard(client.Note{Kind: client.NoMajority, Cause: &trust.TLSError{Problem: trust.OtherCluster}})
		if !said(joinForKeys) {
			t.Error("another cluster's key gets no hint")
		}
		m.heard(client.Note{Kind: client.ServerBack})
		store("newer")
		if said("Ctrl+D") {
			t.Error("a restart is asked for after the outage")
		}
	})
}
