package cluster

import (
	"slices"
	"time"

	"parley/core/raft"
	"parley/core/replica"
	"parley/sim/internal/coverage"
	"parley/sim/internal/disk"
	"parley/sim/internal/tape"
	"parley/sim/plan"
)

// A disk rollback restores one server's directory from an earlier snapshot. It can hit any server in any role, whether
// or not the product would notice it.
//
// The rolled-back server may then contradict a vote or an acknowledgement that it has forgotten.
// docs/reference/rollbacks.md allows that only while every server that could detect the rollback is down or
// unreachable. In that case the run ends without a verdict. The decision uses only the contents of disks and the state
// of processes and links.

// rollback records what a server lost in its latest rollback.
type rollback struct {
	had              *disk.Image // the disk just before the rollback
	copiedIn, lostIn int         // the incarnations in which the snapshot was taken and restored
}

// SnapshotDisk copies the server's disk, and returns a function that restarts the server with that copy. If whole is
// set, the function also rolls back the server's records of its own starts and of its peers.
func (s *Server) SnapshotDisk(whole bool) (rollBack func()) {
	cl := s.cluster
	image := s.Disk.Copy()
	files := s.Files.Durable
	absent := s.absentVoters
	life := s.Life
	boot := s.Disk.Boot
	lives := slices.Clone(s.Disk.Lives)
	var seen [plan.MaxMachines + 1]replica.Seen
	for _, o := range cl.Servers {
		seen[o.ID] = s.Knows(o.ID).onDisk(cl.now)
	}
	return func() {
		cl.Kill(s, 50*time.Millisecond)
		had := *s.Disk.Durable()
		s.had = append(s.had, &had)
		s.Disk.Image = image
		s.Disk.Unsynced = nil
		s.Files.RollBack(files)
		s.absentVoters = absent
		s.RolledBack = true
		s.HasLostData = true
		s.catchUpIndex = raft.Index(len(cl.Checks.Log))
		if whole {
			s.rollback = rollback{had: &had, copiedIn: life, lostIn: s.Life}
			s.Disk.Boot = boot
			s.Disk.Lives = lives
			for _, o := range cl.Servers {
				s.Knows(o.ID).Seen = seen[o.ID]
				s.Knows(o.ID).saved = seen[o.ID]
			}
		}
		cl.Checks.DiskPutBack(&s.Server)
	}
}

// endRollbackExemptionIfCaughtUp ends the checkers' allowances for a rolled-back server once its disk has applied what
// was committed before the rollback, and its term and log are as recent as those that it lost.
func (s *Server) endRollbackExemptionIfCaughtUp() {
	if !s.HasLostData {
		return
	}
	d := s.Disk.Durable()
	s.HasLostData = d.Applied < s.catchUpIndex || slices.ContainsFunc(s.had, func(had *disk.Image) bool {
		return d.Hard.Term < had.Hard.Term || isLogOlder(d.MarkAt(d.Last()), had.MarkAt(had.Last()))
	})
}

// endRunIfRollbackUndetectable ends the run without a failure if a rolled-back server has just broken a Raft promise
// that it forgot, such as a vote, and only unreachable servers could have told it. A step that breaks several promises
// is not excused if a reachable server knows of any of them.
func (s *Server) endRunIfRollbackUndetectable(in replica.Input) {
	if s.rollback.had == nil || s.previousRaftStatus.ID == 0 || s.Status.Mending != "" {
		return
	}
	cl := s.cluster
	cl.MarkIf(s.previousRaftStatus.Role.Leader == 0 && s.Status.Raft.Role.Leader != 0, coverage.RolledBackRejoined, s.Name)
	broken := s.brokenPromises(in)
	if len(broken) == 0 {
		return
	}
	witnesses := cl.Those(func(o *Server) bool {
		knows := func(isEvidence func(*disk.Image) bool) bool { return isEvidence(o.Disk.Durable()) }
		return o != s && slices.ContainsFunc(broken, knows)
	})
	if witnesses&cl.Those(s.couldHaveAskedVoter) == 0 && (witnesses != 0 || s.heldOnlyCopy()) {
		cl.Mark(coverage.RollbackUndetectable, s.Name)
		cl.Say(tape.Node(s.ID), "rejoins after a rollback that no reachable server could detect; the run ends here")
		cl.Fail(OutsideGuarantees, "")
	}
}

// brokenPromises lists what the server's last step did that it would not have done without the rollback. Each item
// reports whether another disk holds evidence against that action.
func (s *Server) brokenPromises(in replica.Input) (evidence []func(*disk.Image) bool) {
	now := &s.Status.Raft
	term := now.Role.Term
	newTerm := term != s.previousRaftStatus.Role.Term
	follows := now.Role.Leader != 0 && (newTerm || s.previousRaftStatus.Role.Leader == 0)
	votes := now.Vote != 0 && (newTerm || s.previousRaftStatus.Vote == 0)
	candidate := s.previousRaftStatus.Last
	if p, ok := in.(replica.Peer); ok && p.Message.Raft != nil && p.Message.Raft.Kind == raft.Vote {
		candidate = raft.Mark{Index: p.Message.Raft.Index, Term: p.Message.Raft.LogTerm}
	}
	hasLaterTerm := func(d *disk.Image) bool { return d.Hard.Term > term }
	hasOtherVote := func(d *disk.Image) bool {
		return hasLaterTerm(d) || (d.Hard.Term == term && (d.Hard.Vote != now.Vote || now.Vote == s.ID))
	}
	hasLongerLog := func(d *disk.Image) bool {
		return d.LastTerm() > candidate.Term || (d.LastTerm() == candidate.Term && d.Last() > candidate.Index)
	}
	if follows && slices.ContainsFunc(s.had, hasLaterTerm) {
		evidence = append(evidence, hasLaterTerm)
	}
	if votes && slices.ContainsFunc(s.had, hasOtherVote) {
		evidence = append(evidence, hasOtherVote)
	}
	if votes && slices.ContainsFunc(s.had, hasLongerLog) {
		evidence = append(evidence, hasLongerLog)
	}
	return evidence
}

// heldOnlyCopy reports whether the last committed entry is on no disk any more.
func (s *Server) heldOnlyCopy() bool {
	log := s.cluster.Checks.Log
	return len(log) > 0 && !slices.ContainsFunc(s.cluster.Servers, func(o *Server) bool {
		last := &log[len(log)-1]
		e, ok := o.Disk.Entry(last.Index)
		return (ok && e.Chain == last.Chain) || o.Disk.Compact.Index >= last.Index
	})
}

// longestSilence is how long a running server may be paused or cut off and still count as reachable. It is the
// documented ten seconds, less an allowance for clock drift.
const longestSilence = 9400 * time.Millisecond

// couldHaveAskedVoter reports whether the rolled-back server s could have consulted voter o before rejoining. Either o
// was reachable for the last second, or it has been running since before s started and s must still wait for it. s must
// know of o, but its snapshot may list o as a learner.
func (s *Server) couldHaveAskedVoter(o *Server) bool {
	cl := s.cluster
	isKnownVoter := s.InForce().Has(o.ID) && cl.Checks.Members().Votes(o.ID)
	if !o.Up || !isKnownVoter {
		return false
	}
	since := cl.now - time.Second
	steady := max(s.startedAt, o.startedAt, s.WokeAt, o.WokeAt) < since && !o.Paused &&
		cl.clear(s.ID, o.ID, since) && cl.clear(o.ID, s.ID, since)
	mustWait := s.contacts.first == 0 || cl.now-s.contacts.first < longestSilence
	return steady || (o.startedAt < s.startedAt && mustWait)
}
