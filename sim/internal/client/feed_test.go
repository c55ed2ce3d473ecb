package client

import (
	"strings"
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/plan"
)

// A second feed that began further on would acknowledge events that the client has not read, and that the
// history does not have.
func TestSecondFeedBeginsAtTheCursorAtTheLatest(t *testing.T) {
	c := underWay(t, 7, nil).Pool.Clients[0]
	c.BeginSecondFeed(0, c.cursor+5)
	if c.second.reader.Cursor != c.cursor {
		t.Errorf("it begins after %d, and the client has read %d", c.second.reader.Cursor, c.cursor)
	}
}

// T8: an exclusive account whose client died can be logged into again within 35 s, on its own clock
// of the cluster; a takeover works at once.
func TestT8ALeaseOutlivesItsClientByHalfAMinute(t *testing.T) {
	p := calm(1)
	p.Clients = 2
	p.Knobs.Lease = plan.Span(30 * time.Second)
	p.Ops = []plan.Op{{ID: 1, Kind: plan.DoRest, Rest: plan.Span(time.Second)}}
	w := start(p)
	w.Run(3 * time.Second)
	dead := w.Pool.Clients[0]
	other := w.Pool.Clients[1]
	if !dead.member || !other.finished {
		t.Fatalf("not under way: %s; %s", dead.State(), other.State())
	}
	dead.Crash()
	died := w.Now()
	login := func(takeover bool) string {
		other.newDevice()
		code := ""
		answered := false
		other.Submit(chat.Login{Name: AccountName(0), Token: chat.Token(other.dev.token), Takeover: takeover}, false,
			func(_ *replica.Reply, c string) {
				code = c
				answered = true
			})
		if !w.RunUntil(10*time.Second, func() bool { return answered }) {
			t.Fatalf("no answer to a login: %s", other.State())
		}
		return code
	}
	if code := login(false); code != string(chat.LoggedInElsewhere) {
		t.Errorf("a login %v after the crash: %q, want E_LOGGED_IN_ELSEWHERE", w.Now()-died, code)
	}
	w.Run(died + 35*time.Second)
	if code := login(false); code != "" {
		t.Errorf("a login %v after the crash: %q, want success", w.Now()-died, code)
	}
	if code := login(true); code != "" {
		t.Errorf("a takeover at once: %q, want success", code)
	}
	if w.Failed() {
		t.Error(w.Failure())
	}
}

// misfeed delivers to the first client that is attached and has had an event another, which stands so
// far from the one it expects.
func misfeed(w *World, by int) {
	for range 1000 {
		for _, c := range w.Pool.Clients {
			if f := &c.feed; f.sub != 0 && c.cursor > 0 {
				c.pushed(f.stream, replica.Push{Sub: f.lastAttach.Sub, Event: chat.Event{N: uint64(int(c.cursor+1) + by)}})
				return
			}
		}
		w.Run(w.Now() + time.Millisecond)
	}
	w.Fail("test", "nobody attaches")
}

// The "feed" checker notices an event that is skipped or repeated.
func TestWrongEventNumbersAreFound(t *testing.T) {
	for by, says := range map[int]string{1: "gap", -1: "received event"} {
		w := underWay(t, 3, nil)
		misfeed(w, by)
		if f := w.Failure(); f == nil || f.Checker != "feed" || !strings.Contains(f.Text, says) {
			t.Errorf("%v; want the feed checker to say %q", f, says)
		}
	}
}
