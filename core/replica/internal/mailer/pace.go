package mailer

import (
	"cmp"
	"time"
)

// Relays limit the rate of emails and the number of connections, but don't announce their limits, and their responses
// don't reliably say which limit was exceeded. The leader therefore adapts both, as TCP's congestion control does. Each
// refusal reduces the connections and pauses the queue, and each run of accepted emails speeds the queue up again.

// sendPacer decides when the next attempt may start. Its zero value is full speed.
type sendPacer struct {
	unusedConnections int           // how many of the MaxInFlight connections are not to be used
	minStartGap       time.Duration // the minimum time between the starts of two attempts
	accepted          int           // emails accepted since the last refusal
	slowdowns         int           // how many runs of refusals there have been

	lastStart time.Duration
	// lastAcceptedStart is the start of the latest attempt that was accepted, and durations is how long the last two
	// accepted attempts took.
	lastAcceptedStart time.Duration
	durations         [2]time.Duration

	// refusals counts the refusals since the last accepted email. Concurrent attempts count once.
	refusals                      int
	firstRefusedAt, lastRefusedAt time.Duration
	isDown                        bool // the last refusal can't have been caused by that email

	// throttlesByDeferring is true once the relay has accepted an email that it had deferred. Until then, a deferral is
	// more likely to mean a mistyped domain than a rate limit.
	throttlesByDeferring bool
}

const (
	minPause = 50 * time.Millisecond
	maxPause = time.Minute
	// maxUntriedPause applies to an email that was never attempted, because a relay that has refused other emails may
	// only object to those.
	maxUntriedPause = time.Second

	// gapStep is the first gap. maxGap bounds the cost of mistaking random failures for a rate limit. Slower relays are
	// paced by the pauses alone.
	gapStep = 100 * time.Millisecond
	maxGap  = 2 * time.Second

	// emailsPerConnection is how many emails must be accepted in a row before one more connection is tried.
	emailsPerConnection = 5
	// forgetPaceAfter is how long the queue must be idle before it returns to full speed.
	forgetPaceAfter = 10 * time.Minute
)

// stalledAfter returns the age at which an attempt no longer counts against a reduced number of connections. SMTP's
// timeouts are minutes long, and one stalled connection must not stop the queue.
func (p *sendPacer) stalledAfter() time.Duration {
	return max(4*min(p.durations[0], p.durations[1]), 2*time.Second)
}

func (p *sendPacer) connections() int { return MaxInFlight - p.unusedConnections }

// nextStart returns the earliest time for the next attempt. isBusy means that other attempts are in progress, and
// longestPause limits the wait after a refusal.
func (p *sendPacer) nextStart(isBusy bool, longestPause time.Duration) time.Duration {
	var spacing time.Duration
	if isBusy && p.slowdowns > 0 {
		// Spread the connections over the duration of an attempt, because simultaneous attempts exceed a rate limit.
		spacing = min(p.durations[0], p.durations[1]) / time.Duration(p.connections()+1)
	}
	if p.refusals == 0 {
		return p.lastStart + max(p.minStartGap, spacing)
	}
	// Pausing for a third of the wait so far finds the end of a limit's window soon after it has passed, whether the
	// window lasts a second or several minutes.
	pause := min(max((p.lastRefusedAt-p.firstRefusedAt)/3, p.minStartGap/8, minPause), longestPause)
	return max(p.lastRefusedAt+pause, p.lastStart+max(pause, spacing))
}

func (p *sendPacer) start(now time.Duration) {
	if now-p.lastStart >= forgetPaceAfter {
		*p = sendPacer{}
	}
	p.lastStart = now
}

func (p *sendPacer) slowDown(now time.Duration, r *request, isDown bool) {
	p.unusedConnections = max(p.unusedConnections, MaxInFlight-max(r.concurrentAttempts, 1))
	p.accepted = 0
	if p.refusals == 0 {
		p.firstRefusedAt = now
		p.slowdowns++
	}
	if p.refusals == 0 || r.startedAt > p.lastRefusedAt {
		p.refusals++
	}
	p.lastRefusedAt = now
	p.isDown = isDown
}

func (p *sendPacer) speedUp(now, startedAt time.Duration) {
	p.accepted++
	if p.refusals > 1 && startedAt > p.firstRefusedAt {
		// The relay needed this much time between two emails. The gap only doubles, because the wait may have been for a
		// window that admits many emails.
		p.minStartGap = min(startedAt-p.lastAcceptedStart, 2*p.minStartGap+gapStep, maxGap)
	} else {
		p.minStartGap -= p.minStartGap * time.Duration(min(p.accepted, 8)) / 32
	}
	if p.minStartGap < time.Millisecond {
		p.minStartGap = 0
	}
	// The first slowdown overreacts, because all connections started together.
	if p.slowdowns == 1 || p.accepted%emailsPerConnection == 0 {
		p.unusedConnections = max(p.unusedConnections-1, 0)
	}
	p.refusals = 0
	p.lastAcceptedStart = max(p.lastAcceptedStart, startedAt)
	p.durations = [2]time.Duration{now - startedAt, cmp.Or(p.durations[0], now-startedAt)}
}
