package sim

import (
	"fmt"
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/row"
)

// A replica may write another row than the log asks for: a bit flips in memory, or two builds of the program
// disagree. Its store notices nothing, for the sums are right. The fault puts a message into a conversation
// that nobody has, so that no client sees it and all other checkers go on as strict as ever.
//
// The checker "quarantine": such a replica finds out by comparing with the others, as soon as all compare,
// and is refilled; and no other takes itself out for it. At the end of a run the leader dies once more, if anybody is still astray: an election is
// a place in the log at which all compare.

// goAstray writes a row that the log does not ask for.
func (w *world) goAstray(f Fault) {
	s := w.serverOf(f)
	if ok := w.atlas.allowsAstray(s); !ok || s.disk.unsynced != nil || s.disk.spoilt() != "" {
		w.markIf(!ok, DamageForbidden, s.name)
		return
	}
	nowhere := chat.Message{Index: 1<<40 + f.ID, Conversation: 1 << 40, Seq: f.ID, Body: "astray"}
	r := chat.MessageRow(nowhere)
	s.disk.put(r, nil)
	w.astray = append(w.astray, r)
	w.say(node(s.id), "a row goes astray")
	w.mark(RowAstray, s.name)
}

// holds says whether a disk holds just this row.
func (d *disk) holds(r row.Row) bool {
	_, ok := d.find(r)
	return ok
}

// digests is which digests were sent and heard. A snapshot may change a replica's rows after it has sent one. The others go by
// that digest until they hear a newer one.
type digests struct {
	sent  []sentDigest
	heard [maxMachines + 1][maxMachines + 1]raft.Index // by whom, of whom: the newest
}

// sentDigest says whether a replica held a row that went astray when it sent its digest at an index.
type sentDigest struct {
	by    raft.ID
	index raft.Index
	row   row.Row
	holds bool
}

func (w *world) watchDigests(s *server, in replica.Input) {
	if p, ok := in.(replica.Peer); ok && p.Message.Digests != nil {
		for _, v := range p.Message.Digests.Of {
			heard := &w.digests.heard[s.id][v.Voter]
			*heard = max(*heard, p.Message.Digests.Index)
		}
	}
	for i := range s.out.Sends {
		d := s.out.Sends[i].Digests
		if d == nil || !slices.ContainsFunc(d.Of, func(v replica.VoterDigest) bool { return v.Voter == s.id }) {
			continue
		}
		for _, r := range w.astray {
			w.digests.sent = append(w.digests.sent, sentDigest{s.id, d.Index, r, s.disk.holds(r)})
		}
	}
}

// lastHeardDiffered says that by the newest digest that s has heard of o, they differ in a row.
func (w *world) lastHeardDiffered(s, o *server, r row.Row) bool {
	return slices.ContainsFunc(w.digests.sent, func(d sentDigest) bool {
		return d.by == o.id && d.index == w.digests.heard[s.id][o.id] && d.holds != s.disk.holds(r) && slices.Equal(d.row.Values, r.Values)
	})
}

// astray says that a replica has a row that no majority speaks for, or lacks one that a majority has. Voices count, not
// heads: a wrong row may have been handed on to most, and then the few who have the right ones refill them.
func (a atlas) astray(s *server) bool {
	return slices.ContainsFunc(a.w.astray, func(r row.Row) bool {
		same, other := voices(a.w.voting(a.w.servers), r)
		if !s.disk.holds(r) {
			same, other = other, same
		}
		return same <= other
	})
}

// straightened is the digest of a disk without the rows that went astray.
func (w *world) straightened(d *disk, digest row.Digest) row.Digest {
	for _, r := range w.astray {
		if d.holds(r) {
			digest.Remove(r)
		}
	}
	return digest
}

// lost says who is still astray, or in quarantine.
func (w *world) lost() string {
	if w.atlas.excused() { // those that are left differ, and have just found out
		return ""
	}
	for _, s := range w.standing() {
		switch {
		case w.atlas.astray(s):
			return fmt.Sprintf("n%d holds other rows than the others, and has not found out", s.id)
		case s.status.Quarantine != "":
			return fmt.Sprintf("n%d is in quarantine: %s", s.id, s.status.Quarantine)
		}
	}
	return w.checks.converged()
}

// outnumbered says that a majority is damaged. That happens where a wrong row was handed on in snapshots: those who
// have it from others have no voice, and the fewer who made their rows themselves refill them.
func (w *world) outnumbered() bool {
	n, voters := 0, w.voting(w.servers)
	for _, s := range voters {
		if w.atlas.damaged(s) {
			n++
		}
	}
	return 2*n > len(voters) && !w.atlas.excused()
}

// condemned says whose rows are wrong and not replaced yet.
func (w *world) condemned() string {
	for _, s := range w.standing() {
		if (w.atlas.astray(s) || s.disk.useless) && !w.atlas.excused() {
			return fmt.Sprintf("n%d holds other rows than most", s.id)
		}
	}
	return ""
}

// findAll demands that who is astray finds out, within one election, and is refilled, until nobody is lost.
func (w *world) findAll(lost func() string) {
	if len(w.astray) == 0 || w.failure != nil || w.atlas.excused() {
		return
	}
	w.checks.looked(ofQuarantine)
	if l := w.leader(); l != nil && slices.ContainsFunc(w.standing(), w.atlas.astray) {
		w.kill(l, 50*time.Millisecond)
	}
	if !w.runUntil(60*time.Second, func() bool { return lost() == "" }) && w.failure == nil {
		w.fail(ofQuarantine.String(), "a minute after an election: %s", lost())
	}
}

// rightlyOut demands that nobody takes itself out whose rows are what the log makes of them.
func (w *world) rightlyOut(s *server) {
	wrong := func(r row.Row) bool { return s.disk.holds(r) }
	if len(w.astray) > 0 && !slices.ContainsFunc(w.astray, wrong) && len(s.disk.scars) == 0 && !s.rolledBack {
		w.fail(ofQuarantine.String(), "n%d has the right rows and takes itself out, outvoted by others: %s", s.id, s.status.Quarantine)
	}
}

// watchQuarantine marks what a step was about quarantines.
func (w *world) watchQuarantine(s *server) {
	for i := range s.out.Sends {
		if m := &s.out.Sends[i]; m.Chunk != nil && s.status.Quarantine != "" {
			w.checks.fail(ofQuarantine, "n%d sends n%d a snapshot of rows that it has condemned: %s", s.id, m.To, s.status.Quarantine)
		}
		if s.out.Sends[i].Digests != nil && slices.ContainsFunc(s.disk.scars, func(c scar) bool { return c.row.Table != nil }) {
			w.damagedDigest = true
		}
	}
	for i := range s.out.Notes {
		switch s.out.Notes[i].Kind {
		case replica.Quarantined:
			w.mark(QuarantineBegins, s.name)
			w.rightlyOut(s)
		case replica.Refilled:
			w.mark(QuarantineEnds, s.name)
		case replica.LogMended:
			w.mark(EntriesMended, s.name)
		case replica.Diverged:
			w.mark(ReplicasDiffer, s.name)
		}
	}
}
