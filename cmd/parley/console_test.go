package main

import (
	"bytes"
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"parley/core/replica"
	"parley/realnet"
)

// atDesk is line mode with a typist, and without servers.
func atDesk(t *testing.T) (*lineMode, *typist, *bytes.Buffer) {
	ty, stderr := newTypist(t, 80), &bytes.Buffer{}
	c := &terminalConsole{editor: ty.editor}
	m := &lineMode{seat: &seat{app: &app{stderr: &aside{c.editor, stderr}}}, console: c, dialogue: *atTerminal()}
	return m, ty, stderr
}

// What the rest of the program has to tell stands above the line being typed, until the terminal is given back.
func TestConsoleKeepsTheLineWhole(t *testing.T) {
	m, ty, stderr := atDesk(t)
	m.askNext()
	ty.press("half")
	ty.screen.wait("half")
	m.note("as of position %d", 7)
	m.warn("no receipt", errors.New("disk full"))
	want := "half\r\x1b[J-- as of position 7\r\nhalf\r\x1b[J-- warning: no receipt: disk full\r\nhalf"
	if got := ty.screen.wait("half"); got != want || stderr.Len() > 0 {
		t.Errorf("screen\n got %q, and %q\nwant %q", got, stderr, want)
	}
	m.console.close()
	if m.note("bye"); stderr.String() != "parley: bye\n" {
		t.Errorf("standard error got %q", stderr)
	}
}

// What was typed just before the login ended is no answer to the first prompt: it is repeated, unless it is a
// password, and the next question is asked once.
func TestConsoleAnswerThatComesTooLate(t *testing.T) {
	for _, c := range []struct {
		mode mode
		want string
	}{
		{atWork, "-- too late, and not done: hunter2\r\n"}, {atPresent, ""},
	} {
		m, ty, _ := atDesk(t)
		m.dialogue.mode = c.mode
		m.askNext()
		ty.press("hunter2\r")
		line := ty.next()
		m.step(feedOver{why: "over"})
		m.typed(line)
		m.askNext()
		ty.press("1|ada\r")
		if got := ty.next(); got.text != "1|ada" || got.err != nil {
			t.Errorf("the next line: %+v", got)
		}
		_, got, _ := strings.Cut(ty.screen.wait("1|ada\r\n"), "-- over\r\n")
		if want := c.want + askDoor + "1|ada\r\n"; got != want {
			t.Errorf("screen\n got %q\nwant %q", got, want)
		}
	}
}

// A session that ends elsewhere is left when nobody looks anything up in it any more.
func TestConsoleSessionEndsDuringLookUp(t *testing.T) {
	m, _, _ := atDesk(t)
	m.mail, m.reader = newMailbox(), &reader{}
	m.profile = &profile{places: places{state: t.TempDir()}, name: ".", device: &device{Account: "ada", UID: 1}}
	release, uid := make(chan struct{}), make(chan uint64, 1)
	m.later(func(context.Context) input {
		<-release
		uid <- uint64(m.profile.device.UID)
		return workDone{}
	})
	m.feedFailed(&realnet.FeedEndedError{Why: replica.NoSession})
	close(release)
	if <-uid != 1 {
		t.Error("the device was forgotten while it was in use")
	}
	<-m.mail.bell
	for _, f := range m.mail.take() {
		f()
	}
	if m.profile.device != nil || m.dialogue.me != "" {
		t.Errorf("still logged in as %q", m.dialogue.me)
	}
}

// slowFeed grants no feed, and takes a while to notice that none is wanted any more.
type slowFeed struct {
	cluster
	returned bool
}

func (*slowFeed) Pos() replica.Pos { return replica.Pos{} }

func (s *slowFeed) Watch(ctx context.Context, _ realnet.WatchFrom) (feed, error) {
	<-ctx.Done()
	time.Sleep(time.Second)
	s.returned = true
	return nil, ctx.Err()
}

// When somebody leaves right after the login, the link is not closed under the goroutine that opens the feed.
func TestDetachWaitsForTheFeed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		link := &slowFeed{}
		s := &seat{app: &app{}, link: link, profile: &profile{device: &device{UID: 1}}}
		m := &lineMode{seat: s, ctx: t.Context(), mail: newMailbox(), dialogue: *atTerminal(), reader: &reader{seat: s, inbox: &inbox{}}}
		m.attach()
		if m.detach(); !link.returned {
			t.Error("the link is still in use")
		}
	})
}
