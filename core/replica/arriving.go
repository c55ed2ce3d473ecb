package replica

import (
	"slices"
	"time"

	"parley/core/raft"
	"parley/core/store"
)

// arriving is a snapshot that comes from another replica, and is put together in the store's stage.
type arriving struct {
	snap    store.Snapshot
	members *raft.Members
	from    raft.ID
	next    uint64        // staged without a gap
	told    bool          // by the store, which may have more than came in this life
	waiting []Chunk       // for their turn
	at      time.Duration // when something new of it last came
	ackedAt time.Duration // when the sender last got an acknowledgement, or began
	checked bool          // it may be staged: see rollback.go
}

// Arriving says how many bytes of a snapshot from another replica are staged, and its size. Both are 0 if none is on its way.
func (m *Machine) Arriving() (staged, size uint64) {
	switch c := &m.courier; {
	case c.complete != nil:
		return c.complete.Size, c.complete.Size
	case c.arriving != nil:
		return c.arriving.next, c.arriving.snap.Size
	}
	return 0, 0
}

// chunk takes a piece of a snapshot.
func (m *Machine) chunk(now time.Duration, from raft.ID, ch *Chunk, out *Output) {
	c := &m.courier
	switch {
	case ch.Mark.Index < m.applied || ch.Mark.Index == m.applied && !m.unfit() && m.mending == nil:
		m.answerChunk(from, ch.Snapshot, ChunkAck{Done: true, By: from}, out)
	case ch.Size > maxSnapshot || ch.Offset > ch.Size || uint64(len(ch.Data)) > ch.Size-ch.Offset:
	case c.complete != nil:
		m.tellArriving(now, from, *c.complete, ChunkAck{Next: c.complete.Size, By: c.from}, out)
	case !c.expects(now, from, ch):
		m.answerChunk(from, c.arriving.snap, ChunkAck{Next: c.arriving.next, By: c.arriving.from}, out)
	default:
		a := c.arriving
		a.from, c.term = from, max(c.term, ch.Term)
		to := from // a word that we live: the store may be at work for long
		if a.add(ch) {
			a.at, to = now, 0 // the store answers
		} else if m.courier.withholdsAck(now) {
			to = 0
		} else {
			a.ackedAt = now
		}
		if ack := (ChunkAck{Next: a.next, By: from}); c.moving(now) {
			m.tellArriving(now, to, a.snap, ack, out)
		} else if to != 0 { // who sends it may not hear that, and others may do better
			m.answerChunk(to, a.snap, ack, out)
		}
		a.checkHistory(m, out)
		c.stage(out)
	}
}

// expects says whether ch is of the snapshot that is arriving, or of one to take in its place. The one that was
// begun is nearer to its end than any other, as long as something new of it comes. But who sends it may
// have given it up for a newer one.
func (c *courier) expects(now time.Duration, from raft.ID, ch *Chunk) bool {
	a := c.arriving
	if a != nil && a.snap == ch.Snapshot {
		return true
	}
	if c.moving(now) && (a.from != from || a.snap.Mark.Index > ch.Mark.Index) {
		return false
	}
	c.arriving = &arriving{snap: ch.Snapshot, members: ch.Members, ackedAt: now}
	return true
}

// moving says that something new of a snapshot has just come, or is being stored.
func (c *courier) moving(now time.Duration) bool {
	return c.arriving != nil && (now < c.arriving.at+silentAfter || c.staging)
}

// tellArriving answers to, unless that is 0, and now and then tells all but the sender what is arriving.
func (m *Machine) tellArriving(now time.Duration, to raft.ID, s store.Snapshot, a ChunkAck, out *Output) {
	if to != 0 {
		m.answerChunk(to, s, a, out)
	}
	if now >= m.courier.tellAt {
		m.courier.tellAt = now + resendAfter/2
		m.tellOthers(s, a, out)
	}
}

func (m *Machine) tellOthers(s store.Snapshot, a ChunkAck, out *Output) {
	for _, id := range m.servers() {
		if id != m.cfg.Raft.ID && id != a.By {
			m.answerChunk(id, s, a, out)
		}
	}
}

// endArriving says how it ended with a snapshot.
func (m *Machine) endArriving(s store.Snapshot, a ChunkAck, out *Output) {
	m.answerChunk(a.By, s, a, out)
	m.tellOthers(s, a, out)
	m.courier.tellAt = 0
}

// add keeps a piece until its turn; false: it is of no use.
func (a *arriving) add(ch *Chunk) bool {
	end := ch.Offset + uint64(len(ch.Data))
	same := func(w Chunk) bool { return w.Offset == ch.Offset }
	full := len(a.waiting) >= 2*chunksAhead && ch.Offset > a.next
	if a.told && (end <= a.next || len(ch.Data) == 0) || full || slices.ContainsFunc(a.waiting, same) {
		return false
	}
	a.waiting = append(slices.Clone(a.waiting), *ch)
	return true
}

// stage gives the store the next piece. The first one is to learn what it has, wherever that piece belongs.
func (c *courier) stage(out *Output) {
	a := c.arriving
	if c.staging || a == nil || !a.checked {
		return
	}
	a.waiting = slices.DeleteFunc(slices.Clone(a.waiting), func(w Chunk) bool {
		return a.told && w.Offset+uint64(len(w.Data)) <= a.next
	})
	for i, w := range a.waiting {
		if w.Offset <= a.next || !a.told {
			c.staging = true
			out.Stages = append(out.Stages, Stage{Snapshot: a.snap, Offset: w.Offset, Data: w.Data})
			a.waiting = slices.Delete(a.waiting, i, i+1)
			return
		}
	}
}

// staged hands a whole snapshot to raft.
func (m *Machine) staged(now time.Duration, in Staged, out *Output) {
	c := &m.courier
	c.staging = false
	a := c.arriving
	switch {
	case a == nil || a.snap != in.Snapshot: // another has taken its place
	case in.Bad:
		m.courier.noteRejection(m, a)
		c.arriving = nil
		m.endArriving(a.snap, ChunkAck{Refused: true, By: a.from}, out)
	case in.Next < a.snap.Size:
		a.next, a.told = in.Next, true
		a.ackedAt = now
		m.answerChunk(a.from, a.snap, ChunkAck{Next: a.next, By: a.from}, out)
	default:
		c.arriving, c.complete, c.from, c.members = nil, &a.snap, a.from, a.members
		m.answerChunk(a.from, a.snap, ChunkAck{Next: in.Next, By: a.from}, out)
		if m.mending != nil {
			m.beginBehind(now, c.complete, out)
		} else {
			m.stepRaft(now, raft.SnapshotReceived{From: a.from, Mark: a.snap.Mark, Term: c.term, Members: a.members}, out)
		}
	}
	c.stage(out)
}

func (m *Machine) answerChunk(to raft.ID, s store.Snapshot, a ChunkAck, out *Output) {
	a.Mark, a.Whole = s.Mark, s.Whole
	out.Sends = append(out.Sends, PeerMessage{From: m.cfg.Raft.ID, To: to, ChunkAck: &a})
}

// dropUnwanted forgets a snapshot that raft, with no save of its own under way, has not asked to
// install: it was overtaken by entries, or came before its sender was known to lead.
func (m *Machine) dropUnwanted(out *Output) {
	s, c := &m.store, &m.courier
	if c.complete == nil || s.raft.Seq != 0 || s.carried != 0 || s.install != nil {
		return
	}
	m.endArriving(*c.complete, ChunkAck{Refused: true, By: c.from}, out)
	c.complete = nil
}

// toInstall gives the snapshot that raft wants installed.
func (c *courier) toInstall(mark raft.Mark) *store.Snapshot {
	invariant(c.complete != nil && c.complete.Mark == mark, "install %v without its snapshot", mark)
	return c.complete
}

func (m *Machine) installedSnapshot(snap *store.Snapshot, out *Output) {
	c := &m.courier
	m.endArriving(*snap, ChunkAck{Next: snap.Size, Done: true, By: c.from}, out)
	c.complete, c.arriving = nil, nil
}

// dropArrivingBefore forgets a snapshot from before an index that has partly arrived.
func (c *courier) dropArrivingBefore(index raft.Index) {
	if c.arriving != nil && c.arriving.snap.Mark.Index < index {
		c.arriving = nil
	}
}
