package world

import (
	"fmt"
	"time"

	"parley/sim/internal/timing"
	"parley/sim/plan"
)

// In this incident, the server that delivers a client's feed fails while the rest of the cluster stays busy. The client
// must still get its messages, whether that server keeps up or the feed moves.

const strandedReaderMoved plan.Mark = "feed leaves a failed server while the cluster is busy"

// silentServerLimit is how long the Go client's probes take to leave a server that sends no heartbeats.
const silentServerLimit = 3 * time.Second

// Failures of a disk, which liveness phases don't use.
const (
	hungDisk plan.Wrong = "hung-disk"
	fullDisk plan.Wrong = "full-disk"
)

func (n *incident) strandReader() {
	w := n.w
	c := n.client
	s := n.victim()
	failures := append(plan.ExileFailures(), hungDisk, fullDisk)
	how := failures[n.variant%uint64(len(failures))]
	if how.HasPartner() && len(w.Servers) <= 3 {
		how = plan.Mute
	}
	n.placeFeed(s)
	w.announce("n%d is %s, and delivers the feed of c%d", s.ID, how, c.Number)
	end := n.failServer(s, how)
	pace := n.r.Between(timing.Heartbeat, 2*timing.ElectionBase)
	hasMoved := func() bool { return c.feed.sub != 0 && c.feed.stream.server != s }
	// A server can keep up for a while, until its buffers are full or its timeouts expire.
	for until := w.now + timing.FeedGracePeriod; w.failure == nil && w.now < until && !hasMoved(); {
		n.write(1, "")
		w.run(w.now + pace)
		n.requireEvents(pace, fmt.Sprintf("n%d %s", s.ID, how))
	}
	w.MarkIf(hasMoved(), strandedReaderMoved, s.Name)
	end()
}

// placeFeed moves the client's feed to a server.
func (n *incident) placeFeed(s *Server) {
	c := n.client
	n.w.runUntil(time.Minute, func() bool { return c.feed.sub != 0 })
	if n.w.failure == nil && c.feed.stream.server != s {
		c.failOverTo(int(s.ID) - 1)
		n.w.runUntil(time.Minute, func() bool { return c.feed.sub != 0 })
	}
}

// failServer starts a lasting failure, and returns the function that ends it.
func (n *incident) failServer(s *Server, how plan.Wrong) (end func()) {
	w := n.w
	w.exiles.how[s.ID] = how
	switch how {
	case hungDisk:
		s.Stalled++
	case fullDisk:
		w.fillDisk(plan.Fault{On: s.Name, For: plan.Span(time.Hour), Arg: hardSpace + 1<<10})
	default:
		w.applyExileFailure(plan.Exile{On: s.Name, How: how, Arg: n.r.Next()})
	}
	return func() {
		w.pardon()
		w.everyLink(w.reopen)
		s.clearDiskFaults()
		if s.Paused {
			s.resume()
		}
		s.start()
	}
}

// requireEvents fails the run unless the client receives the events that are committed now. Messages keep coming at the
// given pace meanwhile.
func (n *incident) requireEvents(pace time.Duration, failure string) {
	w := n.w
	c := n.client
	// The server has to notice its failure, and the client may then try each other server once.
	limit := silentServerLimit + 2*farOff + time.Duration(len(w.Servers))*timing.HoldCalls
	due, _ := c.eventsDue()
	w.Checks.Looked("liveness")
	for began := w.now; w.failure == nil && c.cursor < due; w.run(w.now + pace) {
		if w.now > began+limit {
			w.fail("liveness", "with %s, c%d has not received event %d of its feed, which was committed %v ago\n%s",
				failure, c.Number, c.cursor+1, w.now-began, c.describeFeed())
		}
		n.write(1, "")
	}
}

func (c *Client) describeFeed() string {
	if c.feed.sub == 0 {
		return "no server has granted its feed"
	}
	s := c.feed.stream.server
	return fmt.Sprintf("its feed is on n%d, which has applied %d of %d entries", s.ID, s.Status.Applied, len(c.World.Checks.Log))
}

// leaveSilentServer simulates the probes of the clients whose feeds are on a server that has stopped responding.
func (w *World) leaveSilentServer(s *Server) {
	for _, c := range w.Clients {
		c.Later(silentServerLimit, "probe", func() {
			if t := c.feed.stream; t != nil && t.server == s && s.Paused {
				c.failOverTo((t.place + 1) % len(c.streams))
			}
		})
	}
}
