package replica_test

import (
	"slices"
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
)

// isolate loses all messages of these members, and only those.
func (c *trio) isolate(ids ...raft.ID) {
	c.loses = func(m *replica.PeerMessage) bool { return slices.Contains(ids, m.From) || slices.Contains(ids, m.To) }
}

// attach opens n more feeds at a replica, each on its own connection.
func (c *trio) attach(at int, p *crowd, n int) {
	first := 1000 + c.feeds(at)
	for i := range n {
		c.step(at, replica.Attach{Conn: replica.Conn(first + i), Sub: 1, Device: p.calls[i%len(p.calls)].Device})
	}
}

func (c *trio) feeds(at int) int { return c.machines[at].Status().Feeds }

// withReaders is a trio in which n1 leads, and n1 and n2 have a feed each.
func withReaders(t *testing.T, alter ...func(*replica.Config)) (*trio, *crowd) {
	c := newTrio(t, 0, alter...)
	p := c.signup(2)
	c.attach(0, p, 1)
	c.attach(1, p, 1)
	if p.leader != 0 || c.feeds(0)+c.feeds(1) != 2 {
		t.Fatalf("n%d leads, with %d and %d feeds", p.leader+1, c.feeds(0), c.feeds(1))
	}
	return c, p
}

// The majority names a silent member, be it the leader or not, until it is back. The member itself blames nobody.
func TestLostMemberIsAnnounced(t *testing.T) {
	for _, silent := range []raft.ID{1, 3} {
		c, _ := withReaders(t)
		want := func(lost ...raft.ID) {
			t.Helper()
			for i, m := range c.machines {
				got := m.DownMembers(c.now)
				isSilent := raft.ID(i+1) == silent
				if (isSilent && len(got) > 0) || (!isSilent && !slices.Equal(got, lost)) {
					t.Errorf("%v is silent: at %v, n%d has lost %v", silent, c.now, i+1, got)
				}
			}
		}
		c.pass(time.Second)
		c.isolate(silent)
		c.pass(300 * time.Millisecond)
		want()
		c.pass(200 * time.Millisecond)
		want(silent)
		c.pass(5 * time.Second)
		want(silent)
		c.isolate()
		c.pass(100 * time.Millisecond)
		want()
	}
}

// A follower forgets a broken connection that the leader does not confirm.
func TestUnconfirmedLossIsForgotten(t *testing.T) {
	c, _ := withReaders(t)
	c.step(1, replica.PeerDown{Peer: 3})
	before := c.machines[1].DownMembers(c.now)
	c.pass(4 * time.Second)
	if after := c.machines[1].DownMembers(c.now); len(before) != 1 || len(after) != 0 {
		t.Errorf("n2 has lost %v, and later %v", before, after)
	}
}

// While one server is down, the other two keep their leader and their feeds through 0.9 s without each other.
func TestShortStallWithoutASpareKeepsFeeds(t *testing.T) {
	c, _ := withReaders(t)
	c.isolate(3)
	c.pass(time.Second)
	role := c.machines[0].Role()
	c.isolate(2, 3)
	c.pass(900 * time.Millisecond)
	c.isolate(3)
	c.pass(3 * time.Second)
	kept := [3]bool{c.machines[0].Role() == role, c.feeds(0) == 1, c.feeds(1) == 1}
	if kept != [3]bool{true, true, true} {
		t.Errorf("the term and the two feeds are kept: %v", kept)
	}
}

// Followers keep their feeds through a slow election after the leader has frozen, but not for ever.
func TestSlowElectionKeepsFeeds(t *testing.T) {
	c, _ := withReaders(t)
	c.loses = func(m *replica.PeerMessage) bool {
		return m.From == 1 || m.To == 1 || (m.Raft != nil && m.Raft.Kind == raft.VoteReply)
	}
	for _, want := range []int{1, 0} {
		c.pass(1200 * time.Millisecond)
		if c.feeds(1) != want {
			t.Errorf("at %v, n2 has %d feeds", c.now, c.feeds(1))
		}
	}
}

// A leader that is cut off lets its readers go, even if it has wrongly taken a member for dead before.
func TestCutOffLeaderEndsItsFeeds(t *testing.T) {
	for name, test := range map[string]struct {
		down   []raft.ID
		within time.Duration
	}{
		"silence":    {nil, 400 * time.Millisecond},
		"two resets": {[]raft.ID{2, 3}, 400 * time.Millisecond},
		"one reset":  {[]raft.ID{3}, 2400 * time.Millisecond},
	} {
		c, _ := withReaders(t)
		c.isolate(1)
		for _, id := range test.down {
			c.step(0, replica.PeerDown{Peer: id})
		}
		c.pass(test.within)
		if role := c.machines[0].Role(); c.feeds(0) != 0 || role.Kind == raft.Leader {
			t.Errorf("%s: n1 has %d feeds, as %v", name, c.feeds(0), role)
		}
	}
}

// Without a spare, both servers write their rows soon, and at the same time.
func TestRowsGoInSmallBatchesWithoutASpare(t *testing.T) {
	const short = 100 * time.Millisecond
	c, p := withReaders(t, func(cfg *replica.Config) { cfg.ShortDelay = short })
	writers := func() int {
		c.pass(3 * time.Second)
		c.send(p)
		index := c.machines[0].Status().Applied
		c.pass(short)
		return len(c.wrote[index])
	}
	before := writers()
	c.isolate(3)
	during := writers()
	c.isolate()
	if after := writers(); before != 0 || during != 2 || after != 0 {
		t.Errorf("%d, %d and %d servers write early before, during and after the loss", before, during, after)
	}
}

// A reader's acknowledgement gets a commit of its own only in a burst, where the room would otherwise defer events.
func TestSteadyReaderForcesNoCommit(t *testing.T) {
	for _, test := range []struct {
		pause  time.Duration
		forced raft.Index
	}{{50 * time.Millisecond, 0}, {0, 4}} {
		c := newTrio(t, 0)
		p := c.signup(1)
		for id := range raft.ID(3) {
			c.tell(id+1, chat.NewestLevel)
		}
		c.pass(time.Second)
		c.step(0, replica.Attach{Conn: 9, Sub: 1, Device: p.calls[0].Device, Rooms: true})
		p.calls[0].Command = chat.ChangeRoom{Op: chat.CreateRoom, Room: ops}
		c.send(p)
		p.calls[0].Command = toOps("x")
		var forced raft.Index
		for range 2 * chat.RoomQueue {
			c.pass(test.pause)
			c.send(p)
			before := c.machines[0].Status().Applied
			c.step(0, replica.Ack{Conn: 9, Sub: 1, N: uint64(len(c.pushes[0]))})
			forced += c.machines[0].Status().Applied - before
		}
		if forced != test.forced || len(c.pushes[0]) < 2*chat.RoomQueue {
			t.Errorf("%+v: %d commits were forced by %d events", test, forced, len(c.pushes[0]))
		}
	}
}
