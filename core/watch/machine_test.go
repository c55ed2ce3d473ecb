package watch

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/session"
)

// line is an input, and the output that it must give, in words. A Tick comes at the deadline.
type line struct {
	in   Input
	want string
}

// play runs a script on a device that knows two servers, and stands at entry 10 of epoch 2.
func play(t *testing.T, follow bool, script []line) {
	t.Helper()
	s := session.NewClient(session.ClientConfig{Servers: 2, FollowRestore: follow, Void: []byte{1}},
		session.ClientRecovered{NextDSeq: 2, Through: 1, Pos: session.Pos{Epoch: 2, Index: 10}}, 0)
	m := New(Config{Servers: 2, FollowRestore: follow, Session: func() *session.Client { return s }})
	var now time.Duration
	var out Output
	for i, l := range script {
		if _, tick := l.in.(Tick); tick {
			now = m.Deadline()
		}
		m.Step(now, l.in, &out)
		if words(&out) != l.want {
			t.Fatalf("line %d, %T: got %q, want %q", i+1, l.in, words(&out), l.want)
		}
	}
}

func words(out *Output) string {
	var list []string
	say := func(when bool, format string, args ...any) {
		if when {
			list = append(list, fmt.Sprintf(format, args...))
		}
	}
	for _, n := range out.Notes {
		list = append(list, strings.Fields("began resumed delivered skipped acked limited left ended")[n.Kind-1])
	}
	for _, d := range out.Detaches {
		say(true, "detach s%d", d.Conn)
	}
	for _, a := range out.Attaches {
		say(a.FromCursor, "ask s%d at %d/%d", a.Conn, a.Pos.Epoch, a.Pos.Index)
		say(!a.FromCursor, "ask s%d at %d/%d after %d", a.Conn, a.Pos.Epoch, a.Pos.Index, a.After)
	}
	for _, a := range out.Acks {
		say(true, "ack %d", a.N)
	}
	say(out.Read, "read")
	say(out.PassOver, "pass over")
	return strings.Join(list, ", ")
}

func at(epoch, index uint64) replica.Pos { return replicaPos(session.Pos{Epoch: epoch, Index: index}) }

func event(sub, n uint64) Push {
	return Push{Sub: sub, Event: chat.Event{N: n, Kind: chat.MessageEvent}, Pos: at(2, 10+n)}
}

// A feed asks the servers in turn, pauses after a round, drops what is late or repeated, and ends at a gap.
func TestFeedResumesAtTheNextServer(t *testing.T) {
	play(t, false, []line{
		{Start{From: From{Cursor: true}}, "ask s0 at 2/10"},
		{Attached{Sub: 1, After: 4, Pos: at(2, 10)}, "began"},
		{event(1, 5), "delivered"},
		{ServerDown{0}, "left, ask s1 at 2/15 after 5"},
		{event(1, 6), ""},
		{Ack{N: 5}, "acked"},
		{Tick{}, "left, detach s1"},
		{Tick{}, "ask s0 at 2/15 after 5"},
		{Attached{Sub: 3, After: 5, Pos: at(2, 15)}, "resumed, ack 5"},
		{event(3, 5), ""},
		{event(3, 7), "ended, detach s0"},
	})
}

// A feed passes over a server of an older epoch, and begins again in a newer one. It acknowledges no old event there.
func TestFeedFollowsARestore(t *testing.T) {
	play(t, true, []line{
		{Start{From: From{After: 4}}, "ask s0 at 2/10 after 4"},
		{Closing{Sub: 1, Why: replica.OtherHistory, Pos: at(1, 50)}, "left, ask s1 at 2/10 after 4, pass over"},
		{Attached{Sub: 2, After: 4, Pos: at(2, 10)}, "began"},
		{Ack{N: 4, Epoch: 1}, ""},
		{Ack{N: 4}, "acked, ack 4"},
		{Failover{1, 0}, "left, ask s0 at 2/10 after 4"},
		{Closing{Sub: 3, Why: replica.OtherHistory, Pos: at(3, 7)}, "left, ask s1 at 3/7, read"},
		{Attached{Sub: 4, After: 2, Pos: at(3, 7)}, "began"},
		{Ack{N: 4}, ""},
		{Ack{N: 2, Epoch: 2}, ""},
		{Ack{N: 2, Epoch: 3}, "acked, ack 2"},
	})
}

// After a rollback a feed with a cursor ends. One without shows the lost position until the outbox has left it.
func TestFeedAfterARollback(t *testing.T) {
	play(t, true, []line{
		{Start{From: From{After: 4}}, "ask s0 at 2/10 after 4"},
		{Closing{Sub: 1, WentBack: true}, "ended, read"},
		{Start{From: From{Cursor: true}}, "ask s0 at 2/10"},
		{Closing{Sub: 2, WentBack: true}, "left, ask s1 at 2/10, read"},
		{Saved{session.Pos{Epoch: 2, Index: 7}, 1}, ""},
		{Closing{Sub: 3, WentBack: true}, "left, read"},
		{Tick{}, "ask s0 at 2/7"},
	})
}

// The feeds of a server that fails go to both its neighbours, and each still asks all servers.
func TestFeedsSpreadOverBothNeighbours(t *testing.T) {
	for backwards, order := range map[bool][]int{false: {1, 2, 0}, true: {2, 1, 0}} {
		s := session.NewClient(session.ClientConfig{Servers: 3, Void: []byte{1}}, session.ClientRecovered{}, 0)
		m := New(Config{Servers: 3, Backwards: backwards, Session: func() *session.Client { return s }})
		var out Output
		m.Step(0, Start{}, &out)
		for _, want := range order {
			m.Step(0, ServerDown{Server: m.Subscription(0).Server}, &out)
			if got := m.Subscription(0).Server; got != want {
				t.Fatalf("backwards %t: the feed goes to server %d, want %d", backwards, got, want)
			}
		}
	}
}

// The wait for a grant doubles when it expires, and is short again after a grant.
func TestAttachTimeoutGrowsAndShrinks(t *testing.T) {
	s := session.NewClient(session.ClientConfig{Servers: 1}, session.ClientRecovered{}, 0)
	m := New(Config{Servers: 1, Session: func() *session.Client { return s }})
	var out Output
	m.Step(0, Start{}, &out)
	for _, factor := range []time.Duration{1, 2, 4, 4} {
		if got := m.Deadline() - m.now; got != factor*attachTimeout {
			t.Fatalf("the feed waits %v, want %v", got, factor*attachTimeout)
		}
		m.Step(m.Deadline(), Tick{}, &out) // times out
		m.Step(m.Deadline(), Tick{}, &out) // ends the pause
	}
	m.Step(m.now, Attached{Sub: m.Subscription(0).Sub}, &out)
	m.Step(m.now, Failover{}, &out)
	if got := m.Deadline() - m.now; got != attachTimeout {
		t.Errorf("after a grant, the feed waits %v", got)
	}
}
