package cluster

import (
	"slices"
	"time"

	"parley/core/raft"
	"parley/sim/internal/check"
	"parley/sim/internal/coverage"
	"parley/sim/internal/tape"
	"parley/sim/internal/view"
	"parley/sim/plan"
)

// Mark records that a participant reached a coverage point, and triggers the faults that are waiting for it. The first
// occurrence of a rare point also counts as coverage.RareState, for which follow-up faults wait.
func (cl *Cluster) Mark(m plan.Mark, on plan.Target) {
	cl.Stats.Marks[m]++
	if cl.Stats.Marks[m] == 1 && !coverage.IsCommon(m) {
		cl.Mark(coverage.RareState, on)
	}
	if o := cl.Outliner; o != nil && m == coverage.DamageForbidden {
		o.SkippedCorruptions = append(o.SkippedCorruptions, cl.Tape.Here())
	}
	for i := range cl.waitingFaults {
		l := &cl.waitingFaults[i]
		if l.fault.When != m || l.left == 0 || cl.now < time.Duration(l.fault.At) || cl.healed {
			continue
		}
		if l.left--; l.left == 0 {
			f := l.fault
			if f.On == plan.ThatOne {
				f.On = on
			}
			// Wait at least a nanosecond. In the same instant, a replay of the pinned plan could inject it too early.
			cl.scheduleFault(f, max(1, time.Duration(f.After)))
		}
	}
}

// waitingFault is a fault that is waiting for its trigger.
type waitingFault struct {
	fault plan.Fault
	left  int // occurrences of the trigger still needed
}

// MarkIf calls Mark if the condition is true.
func (cl *Cluster) MarkIf(isReached bool, m plan.Mark, on plan.Target) {
	if isReached {
		cl.Mark(m, on)
	}
}

// markCrash records coverage points for the state in which a server crashed.
func (cl *Cluster) markCrash(s *Server) {
	if s.Disk.InFlight != nil {
		cl.Mark(coverage.DiedSaving, s.Name)
	}
	if s.saveUnreported {
		cl.Mark(coverage.CrashedBeforeSaveReported, s.Name)
	}
	if cl.now-s.startedAt < 200*time.Millisecond {
		cl.Mark(coverage.ShortLife, s.Name)
	}
}

// markRestart records a coverage point if a restarted server is behind a majority.
func (cl *Cluster) markRestart(s *Server) {
	serversAhead := 0
	for _, o := range cl.Servers {
		if o.Up && o.Status.Raft.Last.Index > s.Disk.Last() {
			serversAhead++
		}
	}
	cl.MarkIf(2*serversAhead > len(cl.Members()), coverage.CameBackBehind, s.Name)
}

// markResume records coverage points for the state in which a paused server resumes.
func (cl *Cluster) markResume(s *Server, inbox int) {
	if inbox > 50 {
		cl.Mark(coverage.ResumedWithBacklog, s.Name)
	}
	if l := cl.Leader(); s.pausedTerm != 0 && l != nil && l != s && l.Status.Raft.Role.Term > s.pausedTerm {
		cl.Mark(coverage.WokeDeposed, s.Name)
	}
}

// arrived records coverage points for a packet that is reordered, late or from an earlier incarnation.
func (cl *Cluster) arrived(s *Server, l *link, p *packet) {
	if p.nth < l.latest {
		cl.Mark(coverage.Overtaken, s.Name)
	}
	l.latest = max(l.latest, p.nth)
	if c := p.msg.Chunk; p.which == tape.Late || (c != nil && c.Offset > 0) {
		cl.lastClientDelay = cl.now
	}
	if p.from != cl.Server(l.from).Life {
		cl.Mark(coverage.PacketFromOldIncarnation, s.Name)
	}
	if p.to != s.Life {
		cl.Mark(coverage.PacketForOldIncarnation, s.Name)
	}
	if p.which == tape.Late {
		cl.Mark(coverage.LateCopy, s.Name)
		if m := p.msg.Raft; m != nil && m.Term < s.Status.Raft.Role.Term {
			cl.Mark(coverage.LateAcrossTerms, s.Name)
		}
	}
}

// markStep records the coverage points for a server's step, and triggers the faults that wait for a new leader.
func (cl *Cluster) markStep(s *Server, step view.Step) {
	cl.coverageWatcher.Stepped(step)
	if save := s.Out.Save; save != nil && save.Install != nil {
		cl.MarkIf(slices.ContainsFunc(cl.Checks.Calls[s.ID], func(c *check.OpenCall) bool { return c.Command != nil }),
			coverage.CallersAtInstall, s.Name)
	}
	now := &s.Status.Raft
	was := step.Before
	on := s.Name
	leads := now.Role.Kind == raft.Leader
	led := was.Role.Kind == raft.Leader && was.Role.Term == now.Role.Term
	switch {
	case leads && !led:
		cl.Mark(coverage.ElectionWon, on)
		cl.handleElectionWon(s)
		if s.Disk.Last() < now.Last.Index {
			cl.Mark(coverage.LeaderUnsaved, on)
		}
	case was.Role.Kind == raft.Leader && !leads:
		cl.Mark(coverage.LeaderDeposed, on)
	case leads && was.Commit < now.Commit && s.FirstCommit != now.Role.Term:
		s.FirstCommit = now.Role.Term
		cl.Mark(coverage.LeaderCommitted, on)
		cl.Operators.probeDeposedLeaders(s)
	}
}
