package load

import (
	"fmt"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/store"
	"parley/sim/internal/check"
	"parley/sim/plan"
)

// checker verifies that the cluster recovers from faults without intervention. docs/internals/simulator/load.md lists its rules, and
// limits.go has their time limits.
type checker struct {
	*Cluster
	done bool

	// electionsAllowed and transfersAllowed are how many more elections and leadership transfers the faults so far can
	// explain.
	electionsAllowed, transfersAllowed int
	transferTerm                       raft.Term // the last term that a leader has started by sending TimeoutNow
	electedAt                          time.Duration

	majorityLostAt time.Duration // when the majority was lost; 0 while a majority is healthy
	// tabsMayLeaveUntil is, for each server, the time until which browser tabs may still leave it although it has
	// recovered.
	tabsMayLeaveUntil [plan.MaxVoters + 1]time.Duration
	faultsChangedAt   time.Duration // when a fault last began or ended
	stableSince       time.Duration // since when no tab has been disconnected
	reconnections     reconnectStats
}

// feedOutage is a period in which a browser tab has no event feed at a healthy server.
type feedOutage struct {
	// since is when the outage began, and due is the deadline for reconnecting. Both are 0 while the tab is connected.
	since, due  time.Duration
	connections int // connections that the tab has opened in this period
}

// reconnectStats summarises the outages that have ended, for the run's event log.
type reconnectStats struct {
	tabs            int
	visible, hidden time.Duration // the longest outage of a visible and of a hidden tab
}

const checkEvery = 50 * time.Millisecond

func (c *Cluster) fail(format string, args ...any) { c.host.Fail(check.Availability, format, args...) }

// countHealthy returns the number of servers without a fault.
func (k *checker) countHealthy() (n int) {
	for _, s := range k.servers {
		if s.fault == nil {
			n++
		}
	}
	return n
}

func (k *checker) quorum() int { return len(k.servers)/2 + 1 }

// faultStarting is called before a fault takes effect.
func (k *checker) faultStarting(s *server) {
	k.faultsChangedAt = k.now()
	if leader := k.leader(); leader == s || leader == nil {
		k.transfersAllowed++ // the new leader may hand over to a voter with a lower ID
		if s.hasFault(plan.Resign) {
			k.transfersAllowed++
		} else {
			k.electionsAllowed++
		}
	}
	if k.countHealthy() < k.quorum() && k.majorityLostAt == 0 {
		k.majorityLostAt = k.now()
	}
	for _, p := range k.tabs {
		switch {
		case p.outage.due != 0:
			k.extendDeadline(p, p.searchLimit())
		case p.feedServer == s && !s.hasFault(plan.Resign):
			k.extendDeadline(p, p.reconnectLimitAfter(s.fault))
		}
	}
}

// faultEnding is called before a fault ends.
func (k *checker) faultEnding(s *server) {
	k.faultsChangedAt = k.now()
	k.tabsMayLeaveUntil[s.id] = k.now() + suspicionDuration
	for _, p := range k.tabs {
		if p.feedServer == s {
			p.outage = feedOutage{}
		}
	}
	if k.majorityLostAt == 0 || k.countHealthy()+1 < k.quorum() {
		return
	}
	if k.majorityOutageIsLong() {
		k.electionsAllowed++
		k.transfersAllowed++
		for _, other := range k.servers {
			k.tabsMayLeaveUntil[other.id] = k.now() + suspicionDuration
		}
	}
	k.majorityLostAt = 0
	for _, p := range k.tabs {
		if p.outage.due != 0 {
			k.extendDeadline(p, p.searchLimit())
		}
	}
}

// majorityOutageIsLong reports whether the majority is unavailable for more than a short stall.
func (k *checker) majorityOutageIsLong() bool {
	if k.majorityLostAt == 0 {
		return false
	}
	for _, s := range k.servers {
		if s.fault == nil {
			continue
		}
		known := s.fault.began+lossKnownAfter <= k.majorityLostAt
		stalls := s.hasFault(plan.Pause) && s.fault.began == k.majorityLostAt && s.fault.duration <= shortStall
		if !known && !stalls {
			return true
		}
	}
	return false
}

// extendDeadline gives a browser tab at least the given time, from now, to get an event feed at a healthy server.
func (k *checker) extendDeadline(p *browserTab, within time.Duration) {
	if p.outage.due == 0 {
		p.outage = feedOutage{since: k.now()}
	}
	p.outage.due = max(p.outage.due, k.now()+within)
}

// checkFeedClosed is called when a tab closes its feed, whether by its own decision or the server's.
func (k *checker) checkFeedClosed(p *browserTab) {
	switch s := p.feedServer; {
	case p.outage.due != 0:
	case s.fault != nil:
		k.extendDeadline(p, p.reconnectLimitAfter(s.fault))
	case k.now() < k.tabsMayLeaveUntil[s.id] || k.majorityOutageIsLong():
		k.extendDeadline(p, p.searchLimit())
	default:
		k.fail("a healthy server lost a browser tab\n%v disconnected from n%d", p, s.id)
	}
}

func (k *checker) recordReconnection(p *browserTab) {
	a := p.outage
	r := &k.reconnections
	if a.due == 0 {
		return
	}
	if fault := p.feedServer.fault; fault != nil {
		k.extendDeadline(p, p.reconnectLimitAfter(fault))
		return
	}
	away := k.now() - a.since
	k.host.Stats.ReturnHeat = max(k.host.Stats.ReturnHeat, int(100*away/(a.due-a.since)))
	r.tabs++
	p.outage = feedOutage{}
	switch {
	case p.latency == slowTabLatency:
	case p.visible:
		r.visible = max(r.visible, away)
	default:
		r.hidden = max(r.hidden, away)
	}
}

// roleChanged is called before p.role changes.
func (k *checker) roleChanged(p *process, role raft.Role) {
	switch {
	case k.phase == settingUp:
	case role.Kind == raft.Leader:
		k.host.Stats.Elections++
		k.electedAt = k.now()
		left := &k.electionsAllowed
		how := "an election"
		if role.Term == k.transferTerm {
			left = &k.transfersAllowed
			how = "a transfer"
		}
		k.logEvent("n%d becomes leader in term %d, after %s", p.id, role.Term, how)
		*left--
		if *left < 0 {
			k.fail("n%d became the leader of term %d after %s that no fault explains", p.id, role.Term, how)
		}
	case p.role.Kind == raft.Leader:
		k.logEvent("n%d is no longer the leader", p.id)
	}
}

// stepped checks the peer messages that one step has sent.
func (k *checker) stepped(p *process, in replica.Input, sends []replica.PeerMessage) {
	for _, m := range sends {
		if m.Raft != nil && m.Raft.Kind == raft.TimeoutNow {
			k.transferTerm = m.Raft.Term + 1
		}
		if ack, ok := in.(replica.Ack); ok && m.Presence != nil && m.Presence.Now && p.byID[ack.Conn] != nil {
			k.checkUrgentAck(p, p.byID[ack.Conn].tab)
		}
	}
}

// checkUrgentAck is called when an acknowledgement requests its own commit. That is justified only if the reader's
// queue is filling up.
func (k *checker) checkUrgentAck(p *process, reader *browserTab) {
	feed, _ := p.machine.Chat().Attach(chat.DeviceID(reader.device))
	if queued := feed.Length - feed.Cursor; queued < chat.RoomQueue/2 {
		k.fail("a reader forced an unnecessary commit\n%v on n%d has only %d of %d events in its queue",
			reader, p.id, queued, chat.RoomQueue)
	}
}

// checkRowBacklog verifies that unsaved rows don't pile up while every commit depends on this server's disk.
func (k *checker) checkRowBacklog(p *process, s *store.Save) {
	if len(s.Effects) == 0 || k.countHealthy() != k.quorum() || k.countHealthy() == len(k.servers) || p.fault != nil {
		return
	}
	for _, other := range k.servers {
		if other.hasFault(plan.Resign) && other.process != nil {
			return
		}
	}
	first := p.appliedAt[p.disk.Applied]
	last := p.appliedAt[s.Applied-1]
	knownAt := max(k.faultsChangedAt, k.electedAt) + lossKnownAfter // only a leader can detect that a silent server is down
	gathered := last - max(first, knownAt)
	takes := p.scaledCost(multiply(len(s.Effects), rowCost))
	if gathered > maxRowBatchAge && takes > maxRowSaveTime {
		k.fail("saving rows delays commits while a server is down\nn%d accumulated %d rows over %v, and needs %v to save them",
			p.id, len(s.Effects), roundToMs(last-first), roundToMs(takes))
	}
}

// checkDeadlines checks the deadlines periodically, until the cluster has been stable for requiredStablePeriod.
func (k *checker) checkDeadlines() {
	k.host.CountCheck(check.Availability)
	if stopping := k.watchServers(); k.majorityLostAt != 0 || k.checkTabDeadlines() > 0 || stopping {
		k.stableSince = k.now()
	} else if r := k.reconnections; r.tabs > 0 {
		k.logEvent("%d tabs have reconnected: visible desktop tabs within %v, hidden ones within %v",
			r.tabs, roundToMs(r.visible), roundToMs(r.hidden))
		k.reconnections = reconnectStats{}
	}
	if k.now() < max(time.Duration(k.plan.Chaos), k.stableSince+requiredStablePeriod) {
		k.host.After(checkEvery, "look", 0, k.checkDeadlines)
		return
	}
	k.phase = ending
	k.awaitMessages(k.now() + settleWithin)
}

// watchServers checks that a partitioned server closes its feeds in time, and reports whether a server is still
// draining.
func (k *checker) watchServers() (stopping bool) {
	for _, s := range k.servers {
		switch {
		case s.process == nil:
		case s.hasFault(plan.Resign):
			stopping = true
			k.faultsChangedAt = k.now()
		case s.hasFault(plan.Isolate) && len(k.servers) > 1 && k.now() > s.fault.began+closeFeedsWithin &&
			s.process.feeds > 0:
			k.fail("n%d is cut off from its peers and should have closed its feeds, but still has %d after %v",
				s.id, s.process.feeds, closeFeedsWithin)
		}
	}
	return stopping
}

func (k *checker) checkTabDeadlines() (away int) {
	var late *browserTab
	for _, p := range k.tabs {
		if p.outage.due != 0 {
			away++
			if k.now() > p.outage.due {
				late = p
			}
		}
	}
	if late != nil {
		k.fail("browser tabs did not reconnect in time\n%v has been offline for over %v, after %d connection attempts; %d tabs are offline",
			late, roundToMs(late.outage.due-late.outage.since), late.outage.connections, away)
	}
	return away
}

func (k *checker) awaitMessages(until time.Duration) {
	missing := k.describeMissing()
	k.done = missing == "" || k.now() >= until
	if !k.done {
		k.host.After(checkEvery, "look", 0, func() { k.awaitMessages(until) })
	} else if missing != "" {
		k.fail("the cluster has not caught up %v after users stopped writing\n%s", settleWithin, missing)
	}
}

// describeMissing describes a tab that is waiting for a response, or whose messages differ from the acknowledged ones.
// It returns "" if there is none.
func (k *checker) describeMissing() string {
	for _, p := range k.tabs {
		if len(p.commands)+len(p.calls) > 0 {
			return fmt.Sprintf("%v has %d commands to send, and %d open calls", p, len(p.commands), len(p.calls))
		}
		for kind, r := range p.rooms {
			if p.seen[kind] != r.sent {
				return fmt.Sprintf("%v has %d messages of %s, where %d were sent", p, p.seen[kind], r.name, r.sent)
			}
		}
	}
	return ""
}

func (p *browserTab) String() string {
	kind := "hidden"
	if p.visible {
		kind = "visible"
	}
	return fmt.Sprintf("page %d (%s, round trip %v)", p.number, kind, roundToMs(2*p.latency))
}

func roundToMs(d time.Duration) time.Duration { return d.Round(time.Millisecond) }
