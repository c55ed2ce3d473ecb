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

// A replica may write a different row than the log specifies, because a bit flipped in memory or two builds disagree.
// Its store doesn't notice, because the checksums are valid. The fault adds a message to a conversation that doesn't
// exist, so no client sees it and the other checkers need no exemptions.

// injectWrongRow writes a row that no log entry produced.
func (w *World) injectWrongRow(f plan.Fault) {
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
	w.Mark(coverage.RowSilentlyCorrupt, s.Name)
}

// digestTracker records the row digests that replicas sent and received. A snapshot can change a replica's rows after
// it sent a digest, and its peers rely on that digest until they receive a newer one.
type digestTracker struct {
	sent []sentDigest
	// Index of the newest digest, by receiver and then by sender.
	heard [plan.MaxMachines + 1][plan.MaxMachines + 1]raft.Index
}

// sentDigest records whether a replica held an injected row when it sent its digest for an index.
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

// lastHeardDiffered reports whether the newest digest that s received from o shows that they differ in row r.
func (w *World) lastHeardDiffered(s, o *Server, r row.Row) bool {
	return slices.ContainsFunc(w.digests.sent, func(d sentDigest) bool {
		return d.by == o.ID && d.index == w.digests.heard[s.ID][o.ID] && d.holds != s.Disk.Holds(r) &&
			slices.Equal(d.row.Values, r.Values)
	})
}

// astray reports whether a replica disagrees with the majority about an injected row. Only replicas that computed
// their own rows count, because snapshots may have spread a wrong row to most replicas, which the few correct ones then
// repair.
func (a atlas) astray(s *Server) bool {
	return slices.ContainsFunc(a.w.astray, func(r row.Row) bool {
		same, other := a.voices(a.w.voting(a.w.Servers), r)
		if !s.Disk.Holds(r) {
			same, other = other, same
		}
		return same <= other
	})
}

// lost describes a replica that is still diverged, quarantined or lagging, or returns "".
func (w *World) lost() string {
	if w.atlas.excused() { // the remaining replicas differ, and have only just detected it
		return ""
	}
	for _, s := range w.standing() {
		switch {
		case w.atlas.astray(s) && w.hasDifferingPeer(s):
			return fmt.Sprintf("the state of n%d differs from the other replicas, and it has not detected that", s.ID)
		case s.Status.Quarantine != "":
			return fmt.Sprintf("n%d is in quarantine: %s", s.ID, s.Status.Quarantine)
		}
	}
	return w.describeUnconverged()
}

// outnumbered reports whether the uncorrupted replicas lack a quorum in the committed configuration or a pending one.
// This happens when snapshots spread a wrong row. Replicas that received their rows don't count in digest comparisons,
// so the minority that computed its own rows repairs them.
func (w *World) outnumbered() bool {
	intact := w.those(func(s *Server) bool { return !w.atlas.damaged(s) })
	committed := w.Checks.Members()
	pending := slices.ContainsFunc(w.members(), func(s *Server) bool {
		return s.Up && s.Machine.Raft() != nil && s.InForce().Index > committed.Index && !intact.Decides(s.InForce())
	})
	return (pending || !intact.Decides(committed)) && !w.atlas.excused()
}

// hasDifferingPeer reports whether a server that has not halted differs from s in an injected row. Otherwise no
// comparison can detect the row.
func (w *World) hasDifferingPeer(s *Server) bool {
	return slices.ContainsFunc(w.astray, func(r row.Row) bool {
		return slices.ContainsFunc(w.standing(), func(o *Server) bool { return o.Disk.Holds(r) != s.Disk.Holds(r) })
	})
}

// condemned describes a replica whose rows are wrong and not yet replaced, or returns "".
func (w *World) condemned() string {
	for _, s := range w.standing() {
		if (w.atlas.astray(s) || s.Disk.Condemned) && !w.atlas.excused() {
			return fmt.Sprintf("the state of n%d differs from the majority's", s.ID)
		}
	}
	return ""
}

// findAll forces one election, and requires every diverged replica to detect its state and be
// repaired. It runs until the given function, which describes what is still wrong, returns "".
func (w *World) findAll(lost func() string) {
	if len(w.astray) == 0 || w.failure != nil || w.atlas.excused() {
		return
	}
	w.Checks.Looked("quarantine")
	if l := w.leader(); l != nil && slices.ContainsFunc(w.standing(), w.atlas.astray) {
		w.kill(l, 50*time.Millisecond)
	}
	if !w.runUntil(60*time.Second, func() bool { return lost() == "" }) && w.failure == nil {
		w.fail("quarantine", "still unresolved a minute after an election: %s", lost())
	}
}
