//go:build linux && (slow || nightly)

package storm

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"parley/realnet/wire"
)

// This file checks that a cluster makes progress during a degraded run.

const slowIsNotDown = "slow is not down"

// A cluster is steady after this long without an election or a late response, if each probe has completed
// enough operations.
const (
	steadyFor        = 40 * time.Second
	steadyOperations = 4
)

var errNoResponse = errors.New("no response")

func livenessError(format string, args ...any) error {
	return checkError{slowIsNotDown, fmt.Errorf(format, args...)}
}

// requireSteady waits for a steady period and for a lagging server to catch up. Elections and late responses are
// allowed only while the cluster adapts.
func (d *degradedRun) requireSteady(adaptWithin time.Duration) error {
	k := d.degradedConditions
	began := time.Now()
	firstTerm := d.term
	since := began
	probes := slices.DeleteFunc(slices.Clone(d.probes), func(p *probe) bool { return d.areDisksFull.Load() && !p.readOnly })
	done := make([]int, len(probes))
	for time.Since(since) < steadyFor || slices.Min(done) < steadyOperations || d.catchUp != nil {
		if err := d.pause(max(2*time.Second, k.timeToReplicate())); err != nil {
			return err
		}
		problem := d.leadershipProblem()
		isRerouting := false
		for i, p := range probes {
			n, took := p.takeStats()
			done[i] += n
			switch limit := p.requestsPerOperation * k.timeToRespond(); {
			case took <= limit:
			case p.cannotFailOver && time.Now().Before(d.reroutedBy):
				isRerouting = true
			default:
				problem = errors.Join(problem,
					fmt.Errorf("%s takes %v, limit %v", p.name, took.Round(time.Millisecond), limit))
			}
		}
		if err := d.checkCatchUp(); err != nil {
			return err
		}
		switch elapsed := time.Since(began).Round(time.Second); {
		case d.term-firstTerm > k.maxElections():
			return livenessError("%d elections in %v, limit %d", d.term-firstTerm, elapsed, k.maxElections())
		case problem != nil && elapsed > adaptWithin:
			return livenessError("not steady after %v: %w", elapsed, problem)
		case problem != nil || isRerouting:
			since = time.Now()
			clear(done)
		}
	}
	d.logStep("  steady after %v (limit %v) and %d elections (limit %d)", since.Sub(began).Round(time.Second),
		adaptWithin.Round(time.Second), d.term-firstTerm, k.maxElections())
	return nil
}

// leadershipProblem returns nil if the last known leader still leads in the same term. Otherwise it looks
// for the new leader.
func (d *degradedRun) leadershipProblem() error {
	term := d.term
	if d.lastLeader != nil && d.isStillLeader(d.lastLeader) && d.term == term {
		return nil
	}
	d.lastLeader = nil
	for _, v := range d.members() {
		if d.isStillLeader(v) {
			d.lastLeader = v
		}
	}
	if d.lastLeader == nil {
		return fmt.Errorf("no leader in term %d", d.term)
	}
	return fmt.Errorf("%v is the new leader in term %d", d.lastLeader, d.term)
}

func (d *degradedRun) isStillLeader(v *server) bool {
	if !d.isRunning(v) {
		return false
	}
	status, err := d.statusOf(v)
	return err == nil && status.GetRole() == wire.Role_ROLE_LEADER && status.GetTerm() == d.term
}

// snapshotCatchUp tracks a server that needs a snapshot.
type snapshotCatchUp struct {
	*machine
	began                time.Time
	bytesReceivedAtStart int    // bytes that the machine had received before the transfer
	targetIndex          uint64 // the leader's commit index at the previous check
}

// checkCatchUp requires the lagging server to reach the leader in time, and the snapshot to cross the link about once.
func (d *degradedRun) checkCatchUp() error {
	const otherTraffic = 8 << 10 // bytes per second: heartbeats, probes and status requests
	u := d.catchUp
	if u == nil {
		return nil
	}
	elapsed := time.Since(u.began).Round(time.Second)
	received := u.Received() - u.bytesReceivedAtStart
	status, _ := d.statusOf(u.server) // a server that does not respond has not caught up
	isWasteful := received > 2*bulkSize+otherTraffic*int(elapsed.Seconds())
	switch limit := d.timeToStart() + d.timeToCatchUp(bulkSize); {
	case isWasteful || elapsed > limit:
		return livenessError("catch-up: %v has received %d bytes in %v (limit %v) for a snapshot of about %d",
			u.server, received, elapsed, limit, bulkSize)
	case u.targetIndex != 0 && status.GetApplied() >= u.targetIndex:
		d.logStep("  %v has caught up after %v (limit %v) and %d bytes",
			u.server, elapsed, limit.Round(time.Second), received)
		d.catchUp = nil
	case d.lastLeader != nil:
		status, _ = d.statusOf(d.lastLeader) // without a goal, the next check asks again
		u.targetIndex = status.GetCommit()
	}
	return nil
}

// requireFastFailover cuts the leader's power a minute after the conditions have ended.
func (d *degradedRun) requireFastFailover() error {
	if err := d.pause(time.Minute); err != nil {
		return err
	}
	d.team.majorityDiskFull.Store(false)
	d.team.someDiskFull.Store(false)
	old, err := d.leader()
	if err != nil {
		return err
	}
	if err := d.takeDown(old, true); err != nil {
		return err
	}
	for _, p := range d.probes {
		p.takeStats()
	}
	const limit = 2 * healthyFailover // allows for one split vote
	if err := d.pause(limit); err != nil {
		return err
	}
	if !slices.ContainsFunc(d.members(), d.isStillLeader) {
		return livenessError("a minute after the slow period, replacing %v takes more than %v", old, limit)
	}
	if err := d.pause(answerWithin + longestProbePause); err != nil {
		return err
	}
	for _, p := range d.probes {
		if _, took := p.takeStats(); took > answerWithin {
			return livenessError("a minute after the slow period, %s takes %v during a failover", p.name, took)
		}
	}
	return nil
}
