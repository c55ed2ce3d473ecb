package world

import (
	"fmt"
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/row"
	"parley/sim/internal/coverage"
	"parley/sim/internal/disk"
	"parley/sim/internal/tape"
	"parley/sim/plan"
)

// A replica may write another row than the log asks for: a bit flips in memory, or two builds of the program
// disagree. Its store notices nothing, for the sums are right. The fault puts a message into a conversation
// that nobody has, so that no client sees it and all other checkers go on as strict as ever.

// goAstray writes a row that the log does not ask for.
func (w *World) goAstray(f plan.Fault) {
	s := w.serverOf(f)
	if ok := w.atlas.allowsAstray(s); !ok || s.Disk.Unsynced != nil || s.Disk.RowDamage() != "" {
		w.MarkIf(!ok, coverage.DamageForbidden, s.Name)
		return
	}
	nowhere := chat.Message{Index: 1<<40 + f.ID, Conversation: 1 << 40, Seq: f.ID, Body: "astray"}
	r := chat.MessageRow(nowhere)
	s.Disk.Put(r, nil)
	w.astray = append(w.astray, r)
	w.say(tape.Node(s.ID), "a row goes astray")
	w.Mark(coverage.RowAstray, s.Name)
}

// digests is which digests were sent and heard. A snapshot may change a replica's rows after it has sent one. The
// others go by that digest until they hear a newer one.
type digests struct {
	sent  []sentDigest
	heard [plan.MaxMachines + 1][plan.MaxMachines + 1]raft.Index // by whom, of whom: the newest
}

// sentDigest says whether a replica held a row that went astray when it sent its digest at an index.
type sentDigest struct {
	by    raft.ID
	index raft.Index
	row   row.Row
	holds bool
}

func (w *World) watchDigests(s *Server, in replica.Input) {
	if p, ok := in.(replica.Peer); ok && p.Message.Digests != nil {
		for _, v := range p.Message.Digests.Of {
			heard := &w.digests.heard[s.ID][v.Voter]
			*heard = max(*heard, p.Message.Digests.Index)
		}
	}
	for i := range s.Out.Sends {
		d := s.Out.Sends[i].Digests
		if d != nil && slices.ContainsFunc(s.Disk.Scars, func(c disk.Scar) bool { return c.Row.Table != nil }) {
			w.damagedDigest = true
		}
		if d == nil || !slices.ContainsFunc(d.Of, func(v replica.VoterDigest) bool { return v.Voter == s.ID }) {
			continue
		}
		for _, r := range w.astray {
			w.digests.sent = append(w.digests.sent, sentDigest{s.ID, d.Index, r, s.Disk.Holds(r)})
		}
	}
}

// lastHeardDiffered says that by the newest digest that s has heard of o, they differ in a row.
func (w *World) lastHeardDiffered(s, o *Server, r row.Row) bool {
	return slices.ContainsFunc(w.digests.sent, func(d sentDigest) bool {
		return d.by == o.ID && d.index == w.digests.heard[s.ID][o.ID] && d.holds != s.Disk.Holds(r) &&
			slices.Equal(d.row.Values, r.Values)
	})
}

// astray says that a replica has a row that no majority speaks for, or lacks one that a majority has. Voices count, not
// heads: a wrong row may have been handed on to most, and then the few who have the right ones refill them.
func (a atlas) astray(s *Server) bool {
	return slices.ContainsFunc(a.w.astray, func(r row.Row) bool {
		same, other := a.voices(a.w.voting(a.w.Servers), r)
		if !s.Disk.Holds(r) {
			same, other = other, same
		}
		return same <= other
	})
}

// lost says who is still astray, or in quarantine.
func (w *World) lost() string {
	if w.atlas.excused() { // those that are left differ, and have just found out
		return ""
	}
	for _, s := range w.standing() {
		switch {
		case w.atlas.astray(s) && w.contradicted(s):
			return fmt.Sprintf("n%d holds other rows than the others, and has not found out", s.ID)
		case s.Status.Quarantine != "":
			return fmt.Sprintf("n%d is in quarantine: %s", s.ID, s.Status.Quarantine)
		}
	}
	return w.converged()
}

// outnumbered says that those who are not damaged could decide nothing, by the committed configuration or by one that
// is on its way. That happens where a wrong row was handed on in snapshots: those who have it from others have no
// voice, and the fewer who made their rows themselves refill them.
func (w *World) outnumbered() bool {
	intact := w.those(func(s *Server) bool { return !w.atlas.damaged(s) })
	committed := w.Checks.Members()
	pending := slices.ContainsFunc(w.members(), func(s *Server) bool {
		return s.Up && s.Machine.Raft() != nil && s.InForce().Index > committed.Index && !intact.Decides(s.InForce())
	})
	return (pending || !intact.Decides(committed)) && !w.atlas.excused()
}

// contradicted says that a server which has not stopped for good differs from s in a row that went astray. Otherwise no
// comparison can show anything.
func (w *World) contradicted(s *Server) bool {
	return slices.ContainsFunc(w.astray, func(r row.Row) bool {
		return slices.ContainsFunc(w.standing(), func(o *Server) bool { return o.Disk.Holds(r) != s.Disk.Holds(r) })
	})
}

// condemned says whose rows are wrong and not replaced yet.
func (w *World) condemned() string {
	for _, s := range w.standing() {
		if (w.atlas.astray(s) || s.Disk.Condemned) && !w.atlas.excused() {
			return fmt.Sprintf("n%d holds other rows than most", s.ID)
		}
	}
	return ""
}

// findAll demands that who is astray finds out, within one election, and is refilled, until nobody is lost.
func (w *World) findAll(lost func() string) {
	if len(w.astray) == 0 || w.failure != nil || w.atlas.excused() {
		return
	}
	w.Checks.Looked("quarantine")
	if l := w.leader(); l != nil && slices.ContainsFunc(w.standing(), w.atlas.astray) {
		w.kill(l, 50*time.Millisecond)
	}
	if !w.runUntil(60*time.Second, func() bool { return lost() == "" }) && w.failure == nil {
		w.fail("quarantine", "a minute after an election: %s", lost())
	}
}
