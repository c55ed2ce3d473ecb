package scenario

import (
	"fmt"
	"time"

	"parley/sim/internal/client"
	"parley/sim/internal/cluster"
	"parley/sim/internal/timing"
	"parley/sim/plan"
)

// In this incident, the server that delivers a client's feed fails while the rest of the cluster stays busy. The client
// must still get its messages, whether that server keeps up or the feed moves.

const feedLeftFailedServer plan.Mark = "feed leaves a failed server while the cluster is busy"

// Failures of a disk, which liveness phases don't use.
const (
	hungDisk plan.Wrong = "hung-disk"
	fullDisk plan.Wrong = "full-disk"
)

func (n *incident) failFeedServer() {
	w := n.w
	c := n.client
	s := n.victim()
	failures := append(plan.LastingFailures(), hungDisk, fullDisk)
	how := failures[n.variant%uint64(len(failures))]
	if how.HasPartner() && len(w.Servers) <= 3 {
		how = plan.Mute
	}
	n.moveFeedTo(s)
	w.RecordScenarioStep("n%d is %s, and delivers the feed of c%d", s.ID, how, c.Number)
	end := n.failServer(s, how)
	pace := n.r.Between(timing.Heartbeat, 2*timing.ElectionBase)
	hasMoved := func() bool { return c.HasFeed() && c.FeedServer() != s }
	// A server can keep up for a while, until its buffers are full or its timeouts expire.
	for until := w.Now() + timing.FeedGracePeriod; !w.Failed() && w.Now() < until && !hasMoved(); {
		n.sendToClient(1, "")
		w.Run(w.Now() + pace)
		n.requireEvents(pace, fmt.Sprintf("n%d %s", s.ID, how))
	}
	w.MarkIf(hasMoved(), feedLeftFailedServer, s.Name)
	end()
}

// moveFeedTo moves the client's feed to a server.
func (n *incident) moveFeedTo(s *cluster.Server) {
	c := n.client
	n.w.RunUntil(time.Minute, func() bool { return c.HasFeed() })
	if !n.w.Failed() && c.FeedServer() != s {
		c.FailOverTo(int(s.ID) - 1)
		n.w.RunUntil(time.Minute, func() bool { return c.HasFeed() })
	}
}

// failServer starts a lasting failure, and returns the function that ends it.
func (n *incident) failServer(s *cluster.Server, how plan.Wrong) (end func()) {
	w := n.w
	w.Exiles.SetFailure(s.ID, how)
	switch how {
	case hungDisk:
		s.Stalled++
	case fullDisk:
		w.FillDisk(plan.Fault{On: s.Name, For: plan.Span(time.Hour), Arg: cluster.HardSpace + 1<<10})
	default:
		w.ApplyExileFailure(plan.Exile{On: s.Name, How: how, Arg: n.r.Next()})
	}
	return func() {
		w.Pardon()
		w.ReopenLinks()
		s.ClearDiskFaults()
		if s.Paused {
			s.Resume()
		}
		s.Start()
	}
}

// requireEvents fails the run unless the client receives the events that are committed now. Messages keep coming at the
// given pace meanwhile.
func (n *incident) requireEvents(pace time.Duration, failure string) {
	w := n.w
	c := n.client
	// The server has to notice its failure, and the client may then try each other server once.
	limit := client.SilentServerLimit + 2*cluster.FarOff + time.Duration(len(w.Servers))*timing.HoldCalls
	due, _ := c.EventsDue()
	w.Checks.Looked("liveness")
	for began := w.Now(); !w.Failed() && c.Cursor() < due; w.Run(w.Now() + pace) {
		if w.Now() > began+limit {
			w.Fail("liveness", "with %s, c%d has not received event %d of its feed, which was committed %v ago\n%s",
				failure, c.Number, c.Cursor()+1, w.Now()-began, c.DescribeFeed())
		}
		n.sendToClient(1, "")
	}
}
