package load

import (
	"time"

	"parley/sim/plan"
)

// The checker's time limits are derived from the promises to users and from the cost of work. None is imported from the
// code under test, so a regression cannot move its own limit.
const (
	// reconnectAfterCrash is how long a browser tab may take to reconnect after its server crashes, including the
	// election.
	reconnectAfterCrash = time.Second
	reconnectAfterStop  = 500 * time.Millisecond
	// visibleDetectsFreeze is how long a visible tab may take to detect a frozen server. With the reconnection, that
	// makes 2 s.
	visibleDetectsFreeze = time.Second
	hiddenDetectsFreeze  = 9 * time.Second
	// closeFeedsWithin is how long a server that is cut off from its peers may keep its event feeds open.
	closeFeedsWithin = 3 * time.Second

	// shortStall applies when a server that the majority needs stalls. If the stall lasts no longer than this, the
	// other servers must keep their tabs connected.
	shortStall = 900 * time.Millisecond

	// spreadPerTab is how long reconnections are spread out, per tab. Hidden tabs let visible ones go first, and a
	// graceful shutdown paces all tabs.
	spreadPerTab        = 4 * time.Millisecond
	stopWithin          = 5 * time.Second
	reconnectRoundTrips = 6 // socket close, TCP, TLS, HTTP, whoami and attach

	longestRetry      = 5 * time.Second // a tab's longest backoff between searches, and its timeout for a silent server
	suspicionDuration = 2 * time.Second // how long a tab may still react to a fault that has ended
	lossKnownAfter    = time.Second     // for the other servers to detect that a server is down

	// A batch of rows must not both accumulate for longer than maxRowBatchAge and take longer than maxRowSaveTime to
	// save.
	maxRowBatchAge = time.Second
	maxRowSaveTime = 20 * time.Millisecond

	requiredStablePeriod = 1500 * time.Millisecond
	settleWithin         = 5 * time.Second
)

// reconnectLimitAfter returns how long a tab may be disconnected after a fault of its server. After a graceful
// shutdown, the time counts from when the tab is told to move.
func (p *browserTab) reconnectLimitAfter(o *activeFault) time.Duration {
	work := p.timeToServe(o.affectedTabs, reconnectCost)
	spread := time.Duration(0)
	if !p.visible {
		spread = multiply(o.affectedTabs, spreadPerTab)
	}
	ahead := work // the work that is queued ahead of this tab
	if p.visible && p.latency != slowTabLatency {
		ahead = 2 * work / visibleEvery // the visible tabs, and equally many hidden ones
	}
	limit := 2 * reconnectRoundTrips * p.latency
	// The tab's standby server may be the other one that is down, so it may have to search.
	if p.checker.countHealthy() < len(p.servers)-1 {
		limit += p.searchLimit()
	}
	switch o.kind {
	case plan.Crash:
		return limit + reconnectAfterCrash + max(spread, ahead)
	case plan.Resign:
		return limit + reconnectAfterStop + max(0, work-min(multiply(o.affectedTabs, spreadPerTab), stopWithin))
	case plan.Pause:
		return limit + p.freezeDetectionTime() + reconnectAfterCrash + ahead
	}
	return 2*limit + closeFeedsWithin + reconnectAfterCrash + max(spread, ahead)
}

func (p *browserTab) freezeDetectionTime() time.Duration {
	if p.visible {
		return visibleDetectsFreeze
	}
	return hiddenDetectsFreeze
}

// searchLimit returns the limit for a tab that is hit by a second fault. All tabs may be searching for a server then.
func (p *browserTab) searchLimit() time.Duration {
	return longestRetry + 4*reconnectRoundTrips*p.latency + p.timeToServe(len(p.tabs), p.searchCost())
}

// searchCost returns the CPU cost of a reconnection in which the tab first queries every other server.
func (c *Cluster) searchCost() time.Duration {
	return reconnectCost + multiply(len(c.servers)-1, handshakeCost+requestCost+callCost)
}

// timeToServe returns how long the slowest surviving server needs for its share of the given number of tabs, using the
// CPU time that its normal workload leaves.
func (c *Cluster) timeToServe(pages int, each time.Duration) time.Duration {
	share := multiply(pages, each) / time.Duration(max(c.checker.countHealthy(), c.checker.quorum()))
	return share * 100 * 100 / time.Duration(capacity(c.plan)*(100-utilization(c.plan)))
}
