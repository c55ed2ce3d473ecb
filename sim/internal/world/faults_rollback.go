package world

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
// The rolled-back server may then break a promise that it has forgotten. docs/reference/rollbacks.md allows that only
// while every server that knows better is down or unreachable. In that case the run ends without a verdict. The
// decision uses only the contents of disks and the state of processes and links.

// ServerRollbacks returns the feature that combines a disk rollback with lagging and slow peers.
func ServerRollbacks() Feature {
	return Feature{Name: "server rollbacks", Mix: mixRollback}
}

// mixRollback adds a rollback to one plan in six. A minority misses the writes that the rollback undoes, and another
// server may be slow or absent when the rolled-back one starts. In half of these plans the minority does not restart,
// so that only the rolled-back server surveys its peers.
func mixRollback(p *plan.Plan, r *plan.Roll) {
	if p.Voters < 3 || r.UpTo(6) > 0 {
		return
	}
	add := func(kind plan.FaultKind, on plan.Target, from, to time.Duration) {
		id := uint64(0)
		for _, f := range p.Faults {
			id = max(id, f.ID)
		}
		p.Faults = append(p.Faults,
			plan.Fault{ID: id + 1, Kind: kind, On: on, At: plan.Span(from), For: plan.Span(to - from)})
	}
	end := time.Duration(p.Chaos) * 3 / 4
	copied := r.Between(0, end)
	restored := copied + r.Between(50*time.Millisecond, max(100*time.Millisecond, (end-copied)>>r.UpTo(4)))
	victim := plan.Fault{On: plan.TheLeader}
	if r.UpTo(3) == 0 {
		aimServerOrRole(r, p, &victim)
	}
	add(plan.OldImage, victim.On, copied, restored)
	lag := []plan.FaultKind{plan.Crash, plan.Crash, plan.Isolate, plan.Pause}[r.UpTo(4)]
	for range (p.Voters - 1) / 2 {
		add(lag, plan.TheFollower, copied, restored+r.Between(0, 200*time.Millisecond))
	}
	trouble := []plan.FaultKind{plan.Pause, plan.Pause, plan.Stall, plan.Isolate, plan.SlowDisk, plan.Crash}
	kind := trouble[r.UpTo(len(trouble))]
	add(kind, plan.TheFollower, restored-time.Millisecond, restored+r.Between(0, 3*time.Second))
}

// aimRollback targets any server. Half of the time, the server restarts between the snapshot and the rollback.
func aimRollback(r *plan.Roll, p *plan.Plan, f *plan.Fault) {
	aimServerOrRole(r, p, f)
	f.Arg = uint64(max(0, r.UpTo(6)-2))
}

// rollback records what a server lost in its latest rollback.
type rollback struct {
	had              *disk.Image
	copiedIn, lostIn int // the incarnations in which the snapshot was taken and restored
}

// injectDiskRollback takes a snapshot of a disk now and restores it when the fault ends. The server restarts f.Arg
// times in between. Unless whole is set, the records of the server's own starts and of its peers are not restored.
func (w *World) injectDiskRollback(f plan.Fault, whole bool) {
	s := w.serverOf(f)
	rollBack := s.snapshotDisk(whole)
	for i := range f.Arg {
		w.After(time.Duration(i)*time.Duration(f.For)/4, "lives on", f.ID, func() {
			if !w.healed {
				w.kill(s, 50*time.Millisecond)
			}
		})
	}
	w.After(time.Duration(f.For), "back", f.ID, func() {
		generated := f.Arg > 0 || w.Plan.Knobs.SurveyWait != 0 // a handwritten plan may damage a majority
		if generated && (w.healed || s.Halted != "" || !w.mayDamage(s)) {
			return
		}
		rollBack()
	})
}

// snapshotDisk copies the server's disk, and returns a function that restarts the server with that copy.
func (s *Server) snapshotDisk(whole bool) (rollBack func()) {
	w := s.w
	image := s.Disk.Copy()
	files := s.Files.Durable
	absent := s.absent
	life := s.Life
	boot := s.Disk.Boot
	lives := slices.Clone(s.Disk.Lives)
	var seen [plan.MaxMachines + 1]replica.Seen
	for _, o := range w.Servers {
		seen[o.ID] = s.knows(o.ID).onDisk(w.now)
	}
	return func() {
		w.kill(s, 50*time.Millisecond)
		had := *s.Disk.Durable()
		s.had = append(s.had, &had)
		s.Disk.Image = image
		s.Disk.Unsynced = nil
		s.Files.RollBack(files)
		s.absent = absent
		s.RolledBack = true
		s.HasLostData = true
		s.catchUpIndex = raft.Index(len(w.Checks.Log))
		if whole {
			s.rollback = rollback{had: &had, copiedIn: life, lostIn: s.Life}
			s.Disk.Boot = boot
			s.Disk.Lives = lives
			for _, o := range w.Servers {
				s.knows(o.ID).Seen = seen[o.ID]
				s.knows(o.ID).saved = seen[o.ID]
			}
		}
		w.Checks.DiskPutBack(&s.Server)
	}
}

// noteCaughtUp ends the checkers' allowances for a rolled-back server once its disk has applied what was committed
// before the rollback, and its term and log are as recent as those that it lost.
func (s *Server) noteCaughtUp() {
	if !s.HasLostData {
		return
	}
	d := s.Disk.Durable()
	s.HasLostData = d.Applied < s.catchUpIndex || slices.ContainsFunc(s.had, func(had *disk.Image) bool {
		return d.Hard.Term < had.Hard.Term || endsBefore(d.MarkAt(d.Last()), had.MarkAt(had.Last()))
	})
}

// excuseRollback ends the run without a failure if a rolled-back server has just broken a Raft promise that it forgot,
// such as a vote, and only unreachable servers could have told it. A step that breaks several promises is not excused
// if a reachable server knows of any of them.
func (s *Server) excuseRollback(in replica.Input) {
	if s.rollback.had == nil || s.previousRaftStatus.ID == 0 || s.Status.Mending != "" {
		return
	}
	w := s.w
	w.MarkIf(s.previousRaftStatus.Role.Leader == 0 && s.Status.Raft.Role.Leader != 0, coverage.RolledBackRejoined, s.Name)
	broken := s.brokenPromises(in)
	if len(broken) == 0 {
		return
	}
	witnesses := w.those(func(o *Server) bool {
		knows := func(isEvidence func(*disk.Image) bool) bool { return isEvidence(o.Disk.Durable()) }
		return o != s && slices.ContainsFunc(broken, knows)
	})
	if witnesses&w.those(s.couldHaveAskedVoter) == 0 && (witnesses != 0 || s.heldOnlyCopy()) {
		w.Mark(coverage.RollbackUndetectable, s.Name)
		w.say(tape.Node(s.ID), "rejoins after a rollback that no reachable server could detect; the run ends here")
		w.fail(unpromised, "")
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
	log := s.w.Checks.Log
	return len(log) > 0 && !slices.ContainsFunc(s.w.Servers, func(o *Server) bool {
		last := &log[len(log)-1]
		e, ok := o.Disk.Entry(last.Index)
		return (ok && e.Chain == last.Chain) || o.Disk.Compact.Index >= last.Index
	})
}

// longestSilence is how long a running server may be paused or cut off and still count as reachable. It is the
// documented ten seconds, less an allowance for clock drift.
const longestSilence = 9400 * time.Millisecond

// couldHaveAskedVoter reports whether a current voter was reachable for the last second, or has been running since the server's
// start and the wait for it has not expired. The server must know of the voter, but its snapshot may list it as a
// learner.
func (s *Server) couldHaveAskedVoter(o *Server) bool {
	w := s.w
	isKnownVoter := s.InForce().Has(o.ID) && w.Checks.Members().Votes(o.ID)
	if !o.Up || !isKnownVoter {
		return false
	}
	since := w.now - time.Second
	steady := max(s.startedAt, o.startedAt, s.WokeAt, o.WokeAt) < since && !o.Paused &&
		w.clear(s.ID, o.ID, since) && w.clear(o.ID, s.ID, since)
	mustWait := s.contacts.first == 0 || w.now-s.contacts.first < longestSilence
	return steady || (o.startedAt < s.startedAt && mustWait)
}
