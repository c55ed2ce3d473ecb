package replica_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/session"
)

// distantLinks delays all messages of a trio.
type distantLinks struct {
	*trio
	oneWay    time.Duration
	inTransit []delayedMessage
	responses []replica.Reply
}

type delayedMessage struct {
	replica.PeerMessage
	due time.Duration
}

// moveApart raises the round trip to just over a second, slowly enough for the leader to stay.
func moveApart(c *trio) *distantLinks {
	l := &distantLinks{trio: c}
	c.loses = func(m *replica.PeerMessage) bool {
		l.inTransit = append(l.inTransit, delayedMessage{*m, c.now + l.oneWay})
		return true
	}
	for l.oneWay <= 500*time.Millisecond {
		l.oneWay += 10 * time.Millisecond
		l.run(50 * time.Millisecond)
	}
	return l
}

func (l *distantLinks) run(d time.Duration) {
	for end := l.now + d; l.now < end; {
		l.pass(10 * time.Millisecond)
		for len(l.inTransit) > 0 && l.inTransit[0].due <= l.now {
			m := l.inTransit[0].PeerMessage
			l.inTransit = l.inTransit[1:]
			l.step(int(m.To)-1, replica.Peer{Message: &m})
			l.responses = append(l.responses, l.replies...)
		}
	}
}

// Clock rounds grow until distant voters can respond in time.
func TestDistantServersSendScheduledMessages(t *testing.T) {
	c := newScheduling(t, 2)
	c.sendIn(5*time.Second, 0, "u1")
	moveApart(c.trio).run(10 * time.Second)
	c.wantMessages("after it is due", "u1", 1)
}

// A leader that is confirmed after more than a second uses the rest of its lease.
func TestDistantServersSendNotifications(t *testing.T) {
	c := newNotified(t, 2)
	l := moveApart(c.trio)
	c.calls = c.calls[:1]
	c.send(c.crowd)
	l.run(30 * time.Second)
	if len(c.push.got) != 1 {
		t.Errorf("%d notifications, want 1", len(c.push.got))
	}
}

// A membership change is confirmed on the second attempt at the latest, by the leader and by a follower.
func TestDistantServersConfirmChanges(t *testing.T) {
	c := newScheduling(t, 1)
	l := moveApart(c.trio)
	for _, at := range []int{c.leader, c.other(1)} {
		l.responses = nil
		for range 2 {
			c.change(at, replica.Change{Kind: replica.Lead, IDs: []raft.ID{raft.ID(c.leader + 1)}})
			l.run(3 * time.Second)
		}
		if !slices.ContainsFunc(l.responses, func(r replica.Reply) bool { return r.Class == session.Applied }) {
			t.Errorf("n%d responded with %+v", at+1, l.responses)
		}
	}
}

// A repair that needs several responses completes, although each takes longer than asking all peers.
func TestDistantServerRepairsItsLog(t *testing.T) {
	const roundTrip = time.Second
	log := logOf(1, 1, 1, 1, 1, 1, 1, 1)
	_, rec := damaged(t, 0, raft.Hard{Term: 1}, log, log[0], log[7])
	cfg := raft.Config{ID: 3, Voters: []raft.ID{1, 2, 3}, Chain: raft.Chain{1}}
	m, err := replica.New(replica.Config{Raft: cfg, Epoch: 1}.WithUnsetSafeguardsOff(), rec, 0)
	if err != nil {
		t.Fatal(err)
	}
	var responses []delayedMessage
	for now := time.Duration(0); now < 20*roundTrip; now += 10 * time.Millisecond {
		var in replica.Input = replica.Tick{}
		if len(responses) > 0 && responses[0].due <= now {
			in = replica.Peer{Message: &responses[0].PeerMessage}
			responses = responses[1:]
		}
		var out replica.Output
		m.Step(now, in, &out)
		if out.Save != nil {
			return
		}
		for _, p := range out.Sends {
			if q := p.Missing; q != nil {
				r := replica.PeerMessage{From: p.To, To: 3,
					Entries: &replica.Entries{From: q.From, List: log[q.From-1 : q.From]}}
				responses = append(responses, delayedMessage{r, now + roundTrip})
			}
		}
	}
	t.Errorf("still repairing: %s", m.Status().Mending)
}

// Repeated requests for the same large entries do not flood a link of 1 Mbit/s.
func TestRepairResponsesFitAThinLink(t *testing.T) {
	c := newScheduling(t, 2)
	for range 60 {
		c.do(0, chat.Send{To: "u1", Body: strings.Repeat("x", 2000)})
	}
	responses := 0
	c.loses = func(m *replica.PeerMessage) bool {
		if m.Entries != nil {
			responses++
		}
		return false
	}
	for range 20 {
		c.step(0, replica.Peer{Message: &replica.PeerMessage{From: 3, To: 1, Missing: &replica.Missing{From: 1}}})
		c.pass(100 * time.Millisecond)
	}
	if responses != 2 {
		t.Errorf("%d responses of one second each in two seconds", responses)
	}
}
