package client

import (
	"slices"
	"sync"
	"testing"
	"time"

	"parley/core/replica"
	"parley/core/session"
	"parley/internal/testing/tier"
	"parley/realnet/wire"
)

// withBeats runs a prober for a minute. Its server sends beats until silentAt. From electionAt on they are not current,
// and probes get no answer.
func withBeats(electionAt, silentAt time.Duration) (probes int, lateAt time.Duration) {
	var p prober
	received := uint64(0)
	for now, beatAt := milli, milli; now < time.Minute; now = min(p.nextTickAt, beatAt) {
		if now >= silentAt {
			beatAt = forever
		}
		if now == beatAt {
			p.recordHeartbeat(now, now < electionAt)
			beatAt = now + heartbeatInterval
			received++
		}
		send, _ := p.tick(now, feedsRunning, received)
		if p.heartbeatLate {
			return probes, now
		}
		if send {
			probes++
		}
		if send && now < min(electionAt, silentAt) {
			p.recordResponse(now, true)
			p.tick(now, feedsRunning, received)
		}
	}
	return probes, 0
}

// Current beats replace all probes but the first. Other beats bring a probe, but no question to another server.
func TestBeatsReplaceProbes(t *testing.T) {
	for electionAt, want := range map[time.Duration]int{forever: 1, 10 * time.Second: 2} {
		if probes, lateAt := withBeats(electionAt, forever); probes != want || lateAt != 0 {
			t.Errorf("election at %v: %d probes, late at %v", electionAt, probes, lateAt)
		}
	}
}

// Whenever the beats stop, another server is asked 0.5 to 1.2 s later.
func TestMissingBeatIsLate(t *testing.T) {
	for at := 10 * time.Second; at < 11*time.Second; at += 10 * milli {
		if _, lateAt := withBeats(forever, at); lateAt < at+500*milli || lateAt > at+1200*milli {
			t.Fatalf("silent at %v: late at %v", at, lateAt)
		}
	}
}

// A server that takes in the clients of another gets more time, but only during that rush.
func TestBusyServerKeepsItsFeedsInARush(t *testing.T) {
	for asked, want := range map[time.Duration]time.Duration{
		time.Second: 6 * time.Second, time.Minute: 61 * time.Second,
	} {
		p := prober{reconnectSurgeUntil: reconnectSurgeDuration}
		for now := asked; p.suspectSince == 0; now = p.nextTickAt {
			p.tick(now, feedsAttaching, 0)
		}
		if p.suspectSince != want {
			t.Errorf("asked at %v: suspect at %v, want %v", asked, p.suspectSince, want)
		}
	}
}

// After a kill a client expects a rush, and does not ask the dead server about others for a moment.
func TestDeadServerIsNotAskedAtOnce(t *testing.T) {
	cluster := newFakeCluster(t, 3)
	c := newTestClient(t, Config{Servers: cluster.addresses(), Device: session.DeviceID{0, 2}})
	mustWatch(t, c, WatchFrom{})
	got := inspect(c, func(c *Client) [3]bool {
		before := c.owner.clock()
		first := c.servers[0].link.trunk
		first.beatHeard(&wire.Beat{})
		first.end(errCut)
		l := c.servers[1].link
		soon := c.otherServers(l, before)
		later := c.otherServers(l, c.owner.clock()+probeEvery)
		return [3]bool{l.trunk.probing.reconnectSurgeUntil > before, len(soon) == 1, len(later) == 2}
	})
	if got != [3]bool{true, true, true} {
		t.Errorf("expects a rush, leaves the server out, asks it later: %v", got)
	}
}

// A rush ends as soon as a server says that all are back.
func TestRushEndsWhenNoServerIsLost(t *testing.T) {
	c := newTestClient(t, Config{Servers: newFakeCluster(t, 3).addresses(), Device: session.DeviceID{0, 2}})
	mustWatch(t, c, WatchFrom{})
	got := inspect(c, func(c *Client) (inRush []bool) {
		trunk := c.servers[0].link.trunk
		for _, beat := range []*wire.Beat{{Current: true, Lost: []uint64{3}}, {}, {Current: true}} {
			trunk.beatHeard(beat)
			inRush = append(inRush, trunk.probing.reconnectSurgeUntil != 0)
		}
		return inRush
	})
	if want := []bool{true, true, false}; !slices.Equal(got, want) {
		t.Errorf("in a rush: %v, want %v", got, want)
	}
}

// beatUntil has a server send beats to those who want them, until done says so.
func (c *fakeCluster) beatUntil(server int, beat *wire.Beat, done func() bool) {
	c.t.Helper()
	for ticks, end := time.Tick(5*milli), time.Now().Add(time.Minute); !done(); <-ticks {
		if time.Now().After(end) {
			c.t.Fatalf("the beats of server %d have no effect", server)
		}
		c.mu.Lock()
		for stream, s := range c.streams {
			if s.id == server && stream.beats.Load() {
				stream.send(&wire.ServerFrame{Beat: beat})
			}
		}
		c.mu.Unlock()
	}
}

func hasBeats(c *Client, server int) func() bool {
	return func() bool {
		return inspect(c, func(c *Client) bool { return c.servers[server].link.trunk.probing.lastHeartbeatAt != 0 })
	}
}

// A feed leaves a silent server when another one names it as lost, and not for another name. No probe is answered here.
func TestFeedLeavesLostServer(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	cluster := newFakeCluster(t, 3)
	cluster.setFault(func(int, *replica.Call) fakeFault { return silent })
	c := newTestClient(t, Config{Servers: cluster.addresses(), Device: session.DeviceID{0, 1}})
	f := mustWatch(t, c, WatchFrom{})
	server := func() int { return inspect(c, func(*Client) int { return f.subscription().Server }) }
	cluster.beatUntil(0, &wire.Beat{Current: true}, hasBeats(c, 0))
	cluster.beatUntil(2, &wire.Beat{Lost: []uint64{2}}, func() bool {
		return inspect(c, func(c *Client) bool {
			l := c.servers[0].link
			return l == nil || l.trunk.probing.suspectSince != 0
		})
	})
	if server() != 0 {
		t.Fatal("the feed has left a server that is not lost")
	}
	cluster.beatUntil(2, &wire.Beat{Lost: []uint64{1}}, func() bool { return server() == 2 })
	cluster.say("1")
	wantEvents(t, f, 1, 1)
}

// A command is not sent to a leader that the server of the client's feed has named as lost.
func TestCommandAvoidsLostServer(t *testing.T) {
	t.Parallel()
	cluster := newFakeCluster(t, 3)
	var mu sync.Mutex
	var tried []string
	c := newTestClient(t, Config{Servers: cluster.addresses(), Device: session.DeviceID{1}, Record: func(o Observation) {
		mu.Lock()
		defer mu.Unlock()
		if o.Kind == Tried && o.DSeq == 2 {
			tried = append(tried, o.Server)
		}
	}})
	mustDo(t, c, send("before"))
	mustWatch(t, c, WatchFrom{})
	cluster.setLeader(1)
	cluster.beatUntil(1, &wire.Beat{Current: true, Lost: []uint64{1}}, hasBeats(c, 1))
	mustDo(t, c, send("after"))
	mu.Lock()
	defer mu.Unlock()
	if len(tried) == 0 || slices.Contains(tried, cluster.addresses()[0]) {
		t.Errorf("the command went to %v of %v", tried, cluster.addresses())
	}
}
