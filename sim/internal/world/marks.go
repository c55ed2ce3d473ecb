package world

import (
	"slices"
	"time"

	"parley/core/raft"
	"parley/core/session"
	"parley/sim/internal/check"
	"parley/sim/internal/coverage"
	"parley/sim/internal/tape"
	"parley/sim/internal/view"
	"parley/sim/plan"
)

// Mark records that a participant reached a coverage point, and triggers the faults that are waiting for it.
func (w *World) Mark(m plan.Mark, on plan.Target) {
	w.stats.Marks[m]++
	if o := w.outliner; o != nil && m == coverage.DamageForbidden {
		o.SkippedCorruptions = append(o.SkippedCorruptions, w.tape.Here())
	}
	for i := range w.waitingFaults {
		l := &w.waitingFaults[i]
		if l.fault.When != m || l.left == 0 || w.now < time.Duration(l.fault.At) || w.healed {
			continue
		}
		if l.left--; l.left == 0 {
			f := l.fault
			if f.On == plan.ThatOne {
				f.On = on
			}
			// Inject it a nanosecond later. In the same instant, a replay of the pinned plan could inject it too early.
			w.After(1, "fault", f.ID, func() { w.strike(f) })
		}
	}
}

// waitingFault is a fault that is waiting for its trigger.
type waitingFault struct {
	fault plan.Fault
	left  int // occurrences of the trigger still needed
}

// MarkIf calls Mark if the condition is true.
func (w *World) MarkIf(so bool, m plan.Mark, on plan.Target) {
	if so {
		w.Mark(m, on)
	}
}

// markCrash records coverage points for the state in which a server crashed.
func (w *World) markCrash(s *Server) {
	if s.Disk.InFlight != nil {
		w.Mark(coverage.DiedSaving, s.Name)
	}
	if s.saveUnreported {
		w.Mark(coverage.CrashedBeforeSaveReported, s.Name)
	}
	if w.now-s.startedAt < 200*time.Millisecond {
		w.Mark(coverage.ShortLife, s.Name)
	}
}

// markRestart records a coverage point if a restarted server is behind a majority.
func (w *World) markRestart(s *Server) {
	further := 0
	for _, o := range w.Servers {
		if o.Up && o.Status.Raft.Last.Index > s.Disk.Last() {
			further++
		}
	}
	w.MarkIf(2*further > len(w.members()), coverage.CameBackBehind, s.Name)
}

// markResume records coverage points for the state in which a paused server resumes.
func (w *World) markResume(s *Server, inbox int) {
	if inbox > 50 {
		w.Mark(coverage.ResumedWithBacklog, s.Name)
	}
	if l := w.leader(); s.pausedTerm != 0 && l != nil && l != s && l.Status.Raft.Role.Term > s.pausedTerm {
		w.Mark(coverage.WokeDeposed, s.Name)
	}
}

// arrived records coverage points for a packet that is reordered, late or from an earlier incarnation.
func (w *World) arrived(s *Server, l *link, p *packet) {
	if p.nth < l.latest {
		w.Mark(coverage.Overtaken, s.Name)
	}
	l.latest = max(l.latest, p.nth)
	if c := p.msg.Chunk; p.which == tape.Late || (c != nil && c.Offset > 0) {
		w.lastHeldUp = w.now
	}
	if p.from != w.server(l.from).Life {
		w.Mark(coverage.PacketFromOldIncarnation, s.Name)
	}
	if p.to != s.Life {
		w.Mark(coverage.PacketForOldIncarnation, s.Name)
	}
	if p.which == tape.Late {
		w.Mark(coverage.LateCopy, s.Name)
		if m := p.msg.Raft; m != nil && m.Term < s.Status.Raft.Role.Term {
			w.Mark(coverage.LateAcrossTerms, s.Name)
		}
	}
}

// moments records the coverage points for a step of the client's session machine.
func (c *Client) moments(out *session.ClientOutput) {
	w := c.World
	w.MarkIf(out.Save != nil, coverage.OutboxWriting, c.Name)
	w.MarkIf(len(out.Sends) > 0 && out.Sends[0].DSeq != 0, coverage.CommandSent, c.Name)
	for i := range out.Done {
		switch o := &out.Done[i]; {
		case o.DSeq == 0:
		case o.Reply.Code == string(session.Window) && o.DSeq >= c.forgottenBefore:
			w.fail("answers",
				"c%d lost the response to command %d, because it acknowledged the response while the command was still in its outbox",
				c.Number, o.DSeq)
		case o.Reply.Class == session.NotApplied:
			w.Mark(coverage.GivenUp, c.Name)
		case o.Reply.Class != session.Unknown:
			w.Mark(coverage.AnswerUnsaved, c.Name)
		}
	}
}

// markStep records the coverage points for a server's step, and triggers the faults that wait for a new leader.
func (w *World) markStep(s *Server, step view.Step) {
	w.watcher.Stepped(step)
	if save := s.Out.Save; save != nil && save.Install != nil {
		w.MarkIf(slices.ContainsFunc(w.Checks.Calls[s.ID], func(c *check.OpenCall) bool { return c.Command != nil }),
			coverage.CallersAtInstall, s.Name)
	}
	now := &s.Status.Raft
	was := step.Before
	on := s.Name
	leads := now.Role.Kind == raft.Leader
	led := was.Role.Kind == raft.Leader && was.Role.Term == now.Role.Term
	switch {
	case leads && !led:
		w.Mark(coverage.ElectionWon, on)
		w.handleElectionWon(s)
		if s.Disk.Last() < now.Last.Index {
			w.Mark(coverage.LeaderUnsaved, on)
		}
	case was.Role.Kind == raft.Leader && !leads:
		w.Mark(coverage.LeaderDeposed, on)
	case leads && was.Commit < now.Commit && s.FirstCommit != now.Role.Term:
		s.FirstCommit = now.Role.Term
		w.Mark(coverage.LeaderCommitted, on)
		w.probeDeposedLeaders(s)
	}
}
