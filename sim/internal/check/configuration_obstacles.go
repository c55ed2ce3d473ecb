package check

import (
	"slices"
	"strings"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/sim/internal/describe"
	"parley/sim/internal/timing"
	"parley/sim/internal/view"
	"parley/sim/plan"
)

// This file adds a rule to the "configuration" checker: a leader may tell an operator to retry a change only while
// something really blocks it. The checker derives the possible obstacles from the leader's inputs, and the leader's
// stated reason must be one of them.

// obstacle is a valid reason for a leader to defer a membership change.
type obstacle struct {
	phrase  string    // text that the leader's reason must contain; empty if it gives no reason
	servers ServerSet // the servers that the reason may name after the phrase
}

// The checker recognises why a leader has deferred a membership change by these phrases in the leader's response.
const (
	reasonDisksFull       = "disks are full"
	reasonNoMajority      = "no majority without"
	reasonUnavailable     = "is down, behind or out of disk space"
	reasonTransferPending = "did not become the leader"
	reasonFilesMissing    = "must have all files first"
	reasonFilesNotScanned = "has not read its folder"
)

// maxClockRegression exceeds the amount by which a drifting simulated clock can go back between two readings.
const maxClockRegression = time.Millisecond

// checkDeferredChange checks a leader's response to a membership change that it has not carried out.
func (k *Checks) checkDeferredChange(s *view.Server, c *replica.Change, dateMs int64, code replica.Code, why string) {
	f := &k.facts[s.ID]
	from := s.InForce()
	applied := s.Status.Applied
	changing := from != f.members || from.Index > applied || (from.Joint() && c.Kind != replica.Lead)
	stepsDown := f.resigning || f.stateInvalid
	isReady := applied >= f.leader.firstIndexOfTerm && k.levels.at(applied) >= chat.FloorLevel
	if s.LeaderTerm() == 0 || changing || !isReady || stepsDown {
		return
	}
	switch r := evaluateChange(from, c, dateMs, k.levels.at(applied)); {
	case code == replica.OlderServer:
		k.fail(ofLevels, "n%d delayed a membership change until an upgrade, which no change needs\nrequest: %s",
			s.ID, describe.Change(c))
	case code != replica.Busy:
	case r.rejection != "":
		k.fail(ofConfiguration,
			"n%d told an operator to retry a membership change that it should have rejected\nrequest: %s; expected rejection: %s",
			s.ID, describe.Change(c), r.rejection)
	case c.Kind == replica.Lead:
		k.checkDeferralReason(s, c, why, k.obstaclesToLead(s, c.IDs[0]))
	default:
		k.checkDeferralReason(s, c, why, k.obstaclesToChange(s, c, r.nextConfig))
	}
}

// checkDeferralReason fails the run unless the reason that a leader gave for deferring a membership change matches an
// obstacle that really exists.
func (k *Checks) checkDeferralReason(s *view.Server, c *replica.Change, why string, obstacles []obstacle) {
	k.Looked(ofConfiguration)
	switch {
	case len(obstacles) == 0:
		k.fail(ofConfiguration,
			"n%d told an operator to retry a membership change, although nothing blocks it\nrequest: %s; response: %q",
			s.ID, describe.Change(c), why)
	case !slices.ContainsFunc(obstacles, func(o obstacle) bool { return o.matchesReason(why) }):
		k.fail(ofConfiguration,
			"n%d told an operator to retry a membership change for the wrong reason\nrequest: %s; response: %q; unresponsive servers: %v",
			s.ID, describe.Change(c), why, k.possiblyUnavailable(s).IDs())
	}
}

func (o obstacle) matchesReason(why string) bool {
	if o.phrase == "" {
		return why == ""
	}
	_, rest, found := strings.Cut(why, o.phrase)
	for _, word := range strings.Fields(rest) {
		if kind, id := plan.Target(strings.Trim(word, ",.")).Place(); kind == 'n' &&
			o.servers&GroupOf(raft.ID(id)) == 0 {
			return false
		}
	}
	return found
}

// obstaclesToChange returns the valid reasons for a leader to defer appending the target configuration. A nil target
// means that the change is already in effect, so there are none.
func (k *Checks) obstaclesToChange(s *view.Server, c *replica.Change, to *raft.Members) (list []obstacle) {
	if to == nil {
		return nil
	}
	f := &k.facts[s.ID]
	from := s.InForce()
	if f.leader.transferTarget != 0 || (c.Kind == replica.Join && c.Level < k.levelInLog(s)) {
		list = append(list, obstacle{})
	}
	full := k.serversWhere(func(o *view.Server) bool { return from.Has(o.ID) && f.leader.lastResponses[o.ID].isDiskFull })
	if f.diskFull || (full != 0 && !(^(full | k.silentPeers(s))).Decides(from)) {
		list = append(list, obstacle{phrase: reasonDisksFull})
	}
	if away := k.possiblyUnavailable(s); !slices.Equal(from.Voters, to.Voters) && !(^away).Decides(to) {
		list = append(list, obstacle{reasonNoMajority, away & GroupOf(to.Voters...)})
	}
	if !slices.Equal(from.Voters, to.Voters) {
		list = append(list, k.fileObstacles(s, to.Voters)...)
	}
	return list
}

// obstaclesToLead returns the valid reasons for a leader not to confirm that leadership has moved to the voter id.
func (k *Checks) obstaclesToLead(s *view.Server, id raft.ID) (list []obstacle) {
	l := &k.facts[s.ID].leader
	if k.possiblyUnavailable(s)&GroupOf(id) != 0 {
		list = append(list, obstacle{phrase: reasonUnavailable})
	}
	triedLately := l.requestedAt[id] != 0 &&
		k.w.LocalTime(s) < l.requestedAt[id]+transferRetryTimeouts*timing.ElectionBase+maxClockRegression
	handsAway := id == s.ID && l.transferTarget != 0
	if handsAway || (id != s.ID && (k.isTransferringTo(s, id) || triedLately)) {
		list = append(list, obstacle{phrase: reasonTransferPending})
	}
	return list
}

// isTransferringTo reports whether a leader has acted on a request to transfer leadership to id. A leader that is low
// on disk space may choose a different target in the same step.
func (k *Checks) isTransferringTo(s *view.Server, id raft.ID) bool {
	to := s.Status.Raft.Transfer
	return to == id || (to != 0 && k.facts[s.ID].diskLow)
}

// silentPeers returns the peers that have not responded to a leader for one election timeout, which is the shortest
// time that a leader waits.
func (k *Checks) silentPeers(s *view.Server) ServerSet {
	l := &k.facts[s.ID].leader
	now := k.w.LocalTime(s)
	return k.serversWhere(func(o *view.Server) bool {
		return o != s && now-l.lastResponses[o.ID].at >= timing.ElectionBase-maxClockRegression
	})
}

// possiblyUnavailable returns the members that a leader may treat as unavailable. They are silent, have a full disk,
// lack the first entry of its term, need a snapshot, or have not yet confirmed where their logs match the leader's.
func (k *Checks) possiblyUnavailable(s *view.Server) ServerSet {
	l := &k.facts[s.ID].leader
	behind := k.serversWhere(func(o *view.Server) bool {
		a := &l.lastResponses[o.ID]
		return o != s && (a.isDiskFull || a.probing || a.savedIndex < max(l.firstIndexOfTerm, s.Status.Raft.Compact.Index))
	})
	return (behind | k.silentPeers(s)) & GroupOf(s.InForce().IDs()...)
}
