package load

import (
	"time"

	"parley/sim/plan"
)

// The checker's times come from what people are promised and from what work costs. None is read from the rules that
// are checked, so a worse rule cannot move its own limit.
const (
	afterKill     = time.Second // includes the election
	afterStop     = 500 * time.Millisecond
	noticeVisible = time.Second // that a server is frozen; with afterKill, 2 s
	noticeHidden  = 9 * time.Second
	letGoWithin   = 3 * time.Second // by a server that is cut off

	shortStall = 900 * time.Millisecond // of a server that the majority needs: the others keep their pages

	spreadPerPage = 4 * time.Millisecond // hidden pages let the visible ones go first, and a stop takes its time
	stopWithin    = 5 * time.Second
	tripsToReturn = 6 // the end of the socket, TCP, TLS, HTTP, whoami and the attach

	olderNoticeVisible = 4 * time.Second // pages of 0.4
	olderNoticeHidden  = 32 * time.Second
	olderSpread        = 4 * time.Second

	longestRetry   = 5 * time.Second // a page's longest pause between searches, and its patience with a silent server
	suspicionLasts = 2 * time.Second // a page may still act on a fault that is over
	lossKnownAfter = time.Second     // by the other servers

	gatherAtMost = time.Second           // rows, if saving them then takes longer than …
	holdUpAtMost = 20 * time.Millisecond // … this

	calmFor      = 1500 * time.Millisecond
	settleWithin = 5 * time.Second
)

// limitAfter is how long a page may be away after a fault of its server. After a stop, it counts from when the page is
// sent away.
func (p *page) limitAfter(o *outage) time.Duration {
	work := p.timeToTake(o.pages, returnCost)
	spread := time.Duration(0)
	if !p.visible {
		spread = times(o.pages, spreadPerPage)
	}
	ahead := work // of this page
	if p.visible && p.latency != phoneLatency {
		ahead = 2 * work / visibleEvery // the visible pages, and as many hidden ones
	}
	limit := 2 * tripsToReturn * p.latency
	if p.older && !p.visible {
		limit += olderSpread
	}
	if p.checker.healthy() < len(p.servers)-1 { // its standby may be the other server that is down
		limit += p.limitOfSearch()
	}
	switch o.kind {
	case plan.Crash:
		return limit + afterKill + max(spread, ahead)
	case plan.Resign:
		return limit + afterStop + max(0, work-min(times(o.pages, spreadPerPage), stopWithin))
	case plan.Pause:
		if !p.older {
			return limit + p.noticesFreeze() + afterKill + ahead
		}
		return 2*limit + p.noticesFreeze() + afterKill + p.timeToTake(o.pages, p.searchCost())
	}
	return 2*limit + letGoWithin + afterKill + max(spread, ahead)
}

func (p *page) noticesFreeze() time.Duration {
	switch {
	case p.older && p.visible:
		return olderNoticeVisible
	case p.older:
		return olderNoticeHidden
	case p.visible:
		return noticeVisible
	}
	return noticeHidden
}

// limitOfSearch is for a page that meets a second fault. All pages may be searching then.
func (p *page) limitOfSearch() time.Duration {
	return longestRetry + 4*tripsToReturn*p.latency + p.timeToTake(len(p.pages), p.searchCost())
}

// searchCost is that of a return for which the page first asks each other server.
func (c *Cluster) searchCost() time.Duration {
	return returnCost + times(len(c.servers)-1, handshakeCost+requestCost+callCost)
}

// timeToTake is how long the slowest survivor needs for its share of so many pages, in the time that its
// daily work leaves.
func (c *Cluster) timeToTake(pages int, each time.Duration) time.Duration {
	share := times(pages, each) / time.Duration(max(c.checker.healthy(), c.checker.quorum()))
	return share * 100 * 100 / time.Duration(capacity(c.plan)*(100-utilization(c.plan)))
}
