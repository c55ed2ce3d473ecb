package replica

import (
	"slices"
	"time"

	"parley/core/raft"
	"parley/core/store"
)

// courier moves snapshots: the leader's side, for peers that need entries which are compacted away,
// and the receiving side. It has no bytes of its own but the few pieces that are on their way. The leader's
// store writes a snapshot to its stage (Export), gives out pieces (Load) and forgets it (Drop); the
// receiver's puts them together in its own (Stage) until raft has it installed. Pieces go a few ahead of
// their acknowledgements; what is lost is sent again. The receiver says how much it has, which may be from
// an earlier life, or from another leader: equal indexes give equal bytes.
//
// Leaders may change more often than a snapshot takes to arrive. So who has begun to send one goes on when
// others lead, and the receiver stays with the one that it has begun with as long as something new of it
// comes. It tells everybody: the leader sends it no other, and all keep the log that it will need.
type courier struct {
	transfers []transfer    // by peer
	elsewhere []elsewhere   // by peer: what others bring, or what has come
	spools    []spool       // exported, and not dropped yet
	exporting uint64        // id of the Export under way; 0: none …
	since     raft.Index    // … which will be of this index at least
	spoiled   uint64        // the one that was under way when the rows here were found wrong
	retryAt   time.Duration // no other export before: the last one failed, or was refused …
	refusals  int           // … so many times in a row
	lastID    uint64

	repairs []sentRepair // large responses that may still be in transit

	arriving *arriving
	staging  bool            // a Stage is out
	complete *store.Snapshot // staged whole, read and found good; raft decides
	from     raft.ID         // who sent it …
	members  *raft.Members   // … with which configuration …
	term     raft.Term       // … in which term, at most
	tellAt   time.Duration   // when others than the sender hear of it again

	rejection rejection // see transfer_flow_control.go
}

type spool struct {
	id      uint64
	snap    store.Snapshot
	loads   int  // that are out
	refused bool // somebody did not take it, or its rows are wrong: nobody else gets it
}

type transfer struct {
	peer    raft.ID
	spool   uint64         // 0: waiting for the export, or for what others bring
	snap    store.Snapshot // what it is
	acked   uint64         // bytes that have arrived
	sent    uint64
	loading bool          // a Load is out
	heardAt time.Duration // last word of the peer …
	movedAt time.Duration // … that more has arrived
	resend  time.Duration
	turn    time.Duration // the next piece leaves no sooner
	flow    flow
}

// elsewhere is a snapshot that another replica brings to a peer, by that peer's own word; or one that it has just got.
type elsewhere struct {
	peer  raft.ID
	index raft.Index
	until time.Duration // it must be heard of again before
}

const (
	chunksAhead = 4
	resendAfter = 500 * time.Millisecond
	silentAfter = 2 * resendAfter // nothing new has come: another may take its place
	giveUpAfter = 10 * time.Second
	maxSnapshot = 1 << 40

	// While entries are applied a snapshot leaves with 12.5 MB a second: whoever waits for a commit needs the same
	// processors, disks and wires.
	pausePerByte = 80 * time.Nanosecond
	atRestAfter  = time.Second
)

// want notes which peers need a snapshot.
func (c *courier) want(peers []raft.ID) {
	for _, p := range peers {
		if c.find(p) == nil {
			c.transfers = append(c.transfers, transfer{peer: p})
		}
	}
}

func (c *courier) find(peer raft.ID) *transfer {
	for i := range c.transfers {
		if c.transfers[i].peer == peer {
			return &c.transfers[i]
		}
	}
	return nil
}

func (c *courier) spoolOf(id uint64) *spool {
	for i := range c.spools {
		if c.spools[i].id == id {
			return &c.spools[i]
		}
	}
	return nil
}

func (c *courier) remove(peer raft.ID) {
	c.transfers = slices.DeleteFunc(slices.Clone(c.transfers), func(t transfer) bool { return t.peer == peer })
}

// moveSnapshots begins, repeats and gives up transfers.
func (m *Machine) moveSnapshots(now time.Duration, out *Output) {
	c := &m.courier
	for i := 0; i < len(c.transfers); i++ {
		t := &c.transfers[i]
		switch {
		case t.spool == 0:
			m.beginTransfer(now, t, out)
		case now >= t.heardAt+giveUpAfter || now >= t.movedAt+InstallLimit(t.snap.Size):
			m.giveUpSnapshot(now, t.peer, out)
			i--
		case now >= t.resend && t.needsProbe():
			t.sendProbe(m, now, out)
		case now >= t.resend:
			t.rewind()
			m.sendChunks(now, t, out)
		case m.takesMore(t) && now >= t.turn:
			m.sendChunks(now, t, out)
		}
	}
	m.dropSpools(out)
}

// beginTransfer takes the newest spool that the log leads on from, or asks for one, unless the peer is being
// brought one.
func (m *Machine) beginTransfer(now time.Duration, t *transfer, out *Output) {
	c := &m.courier
	if slices.ContainsFunc(c.elsewhere, func(e elsewhere) bool { return e.peer == t.peer && now < e.until }) {
		return
	}
	for i := len(c.spools) - 1; i >= 0; i-- {
		if s := &c.spools[i]; m.fitToSend(s) {
			t.spool, t.snap, t.heardAt, t.movedAt = s.id, s.snap, now, now
			m.sendChunks(now, t, out)
			return
		}
	}
	if c.exporting == 0 && now >= c.retryAt {
		c.lastID++
		c.exporting, c.since = c.lastID, m.store.durable
		out.Exports = append(out.Exports, c.exporting)
	}
}

func (m *Machine) fitToSend(s *spool) bool { return !s.refused && s.snap.Mark.Index >= m.log.compact }

// dropSpools lets the store forget what no transfer needs any more.
func (m *Machine) dropSpools(out *Output) {
	c := &m.courier
	used := func(s spool) bool {
		return s.loads > 0 || slices.ContainsFunc(c.transfers, func(t transfer) bool {
			return t.spool == s.id || t.spool == 0 && m.fitToSend(&s)
		})
	}
	for _, s := range c.spools {
		if !used(s) {
			out.Drops = append(out.Drops, s.id)
		}
	}
	if len(out.Drops) > 0 {
		c.spools = slices.DeleteFunc(slices.Clone(c.spools), func(s spool) bool { return !used(s) })
	}
}

// giveUpSnapshot ends a transfer that came to nothing. If the peer still needs one, it gets another export.
func (m *Machine) giveUpSnapshot(now time.Duration, peer raft.ID, out *Output) {
	c := &m.courier
	if s := c.spoolOf(c.find(peer).spool); s != nil {
		s.refused = true // it may be what its receiver does not take
	}
	c.remove(peer)
	m.stepRaft(now, raft.SnapshotFailed{Peer: peer}, out)
}

// spoil gives up all snapshots of the rows here, which are wrong: others have better ones.
func (c *courier) spoil() {
	c.transfers, c.spoiled = nil, c.exporting
	c.spools = slices.Clone(c.spools)
	for i := range c.spools {
		c.spools[i].refused = true
	}
}

// deposed leaves only what was begun, be it that the store still writes it.
func (c *courier) deposed() {
	if c.exporting == 0 {
		c.transfers = slices.DeleteFunc(slices.Clone(c.transfers), func(t transfer) bool { return t.spool == 0 })
	}
}

func (m *Machine) courierDeadline() time.Duration {
	c, d := &m.courier, never
	for i := range c.transfers {
		switch t := &c.transfers[i]; {
		case t.spool != 0:
			d = min(d, t.resend, t.heardAt+giveUpAfter, t.movedAt+InstallLimit(t.snap.Size))
			if m.takesMore(t) {
				d = min(d, t.turn)
			}
		case c.exporting == 0:
			at := c.retryAt
			for _, e := range c.elsewhere {
				if e.peer == t.peer {
					at = max(at, e.until)
				}
			}
			d = min(d, at)
		}
	}
	return d
}

// carried is the lowest index of the snapshots under way, whoever sends them: entries behind it will be needed.
func (m *Machine) carried(now time.Duration) raft.Index {
	c := &m.courier
	low := raft.Index(1<<63 - 1)
	if c.exporting != 0 {
		low = c.since
	}
	for i := range c.transfers {
		if t := &c.transfers[i]; t.spool != 0 {
			low = min(low, t.snap.Mark.Index)
		}
	}
	for _, e := range c.elsewhere {
		if now < e.until && e.index >= m.log.compact {
			low = min(low, e.index)
		}
	}
	return low
}

func (m *Machine) exported(now time.Duration, in Exported) {
	c := &m.courier
	if in.ID != c.exporting {
		return
	}
	c.exporting = 0
	if in.Failed {
		c.putOff(now)
		if !m.leads() {
			c.deposed()
		}
		return
	}
	c.spools = append(slices.Clone(c.spools), spool{id: in.ID, snap: in.Snapshot, refused: in.ID == c.spoiled})
}

// putOff lets some time pass before the next export, and more each time: all rows are a lot to write for nothing.
func (c *courier) putOff(now time.Duration) {
	c.retryAt = now + resendAfter<<min(c.refusals, 6)
	c.refusals++
}

// sendChunks asks for the next piece to send, if the peer has taken enough of those before.
func (m *Machine) sendChunks(now time.Duration, t *transfer, out *Output) {
	t.resend = now + resendAfter
	size := t.snap.Size
	switch {
	case t.acked == size: // it reads it, or installs it; or its word that it is done was lost
		m.sendChunk(t, size, nil, out)
	case m.takesMore(t) && now >= t.turn:
		t.loading = true
		m.courier.spoolOf(t.spool).loads++
		length := min(t.chunkSize(m), size-t.sent)
		out.Loads = append(out.Loads, Load{Spool: t.spool, Peer: t.peer, Offset: t.sent, Size: int(length)})
	}
}

// takesMore says that there is another piece, and that the peer has taken enough of those before.
func (m *Machine) takesMore(t *transfer) bool {
	return !t.loading && t.sent < t.snap.Size && t.sent < t.acked+chunksAhead*t.chunkSize(m)
}

// pause is how long the piece after one of n bytes waits: not at all in a cluster at rest, nor when the log has become
// so long that it may not wait until the snapshot is there.
func (m *Machine) pause(now time.Duration, n int) time.Duration {
	if now >= m.clockedAt+atRestAfter || m.log.bytes >= m.cfg.LogGrowth/2*m.cfg.KeepLog {
		return 0
	}
	return time.Duration(n) * pausePerByte
}

func (m *Machine) sendChunk(t *transfer, offset uint64, data []byte, out *Output) {
	out.Sends = append(out.Sends, PeerMessage{From: m.cfg.Raft.ID, To: t.peer,
		Chunk: &Chunk{Snapshot: t.snap, Offset: offset, Data: data, Term: max(m.role.Term, m.store.hard.Term),
			Members: m.changedMembers(t.snap.Mark.Index)}})
}

// loaded sends a piece on its way.
func (m *Machine) loaded(now time.Duration, in Loaded, out *Output) {
	s, t := m.courier.spoolOf(in.Load.Spool), m.courier.find(in.Load.Peer)
	if s == nil || s.loads == 0 {
		return
	}
	s.loads--
	if t == nil || t.spool != s.id || !t.loading {
		return
	}
	t.loading = false
	switch {
	case in.Failed:
		m.giveUpSnapshot(now, t.peer, out)
		return
	case in.Load.Offset == t.sent: // else it begins again from where the peer is
		m.sendChunk(t, t.sent, in.Data, out)
		t.sent += uint64(len(in.Data))
		t.flow.noteSent(now, t.sent)
		t.turn = now + m.pause(now, len(in.Data))
	}
	m.sendChunks(now, t, out)
}

func (m *Machine) chunkAck(now time.Duration, from raft.ID, a *ChunkAck, out *Output) {
	if *a == (ChunkAck{}) {
		m.courier.resetBackoff()
	}
	t := m.courier.find(from)
	if a.By != 0 && a.By != m.cfg.Raft.ID {
		m.heardElsewhere(now, from, a)
		return
	}
	if t == nil || t.spool == 0 || a.Whole != t.snap.Whole {
		return
	}
	switch {
	case a.Done:
		m.courier.refusals = 0
		m.courier.remove(from)
		m.courier.bring(now, from, t.snap.Mark.Index) // raft has still to hear that it reads the log from there
		out.Notes = append(out.Notes, Note{Kind: SnapshotSent, Peer: from, Index: t.snap.Mark.Index})
		return
	case a.Refused: // by a receiver of another version, say
		m.courier.putOff(now)
		m.giveUpSnapshot(now, from, out)
		return
	}
	t.heardAt = now
	t.noteAck(now, a.Next)
	// It has less than it had if it lost some in a power cut; or this word is an old one, and a new one follows.
	if a.Next > t.acked && a.Next <= t.snap.Size || a.Next < t.acked && now >= t.movedAt+resendAfter {
		back := a.Next < t.acked
		t.acked, t.movedAt = a.Next, now
		if t.sent = max(t.sent, t.acked); back {
			t.flow.restart()
			t.sent = t.acked
		}
		m.sendChunks(now, t, out)
	}
}

// heardElsewhere notes what a peer says of a snapshot that another replica brings it. It takes one at a time.
func (m *Machine) heardElsewhere(now time.Duration, peer raft.ID, a *ChunkAck) {
	c, t := &m.courier, m.courier.find(peer)
	if a.Refused {
		c.forget(peer)
		return
	}
	c.bring(now, peer, a.Mark.Index)
	if a.Done {
		if t != nil && t.spool == 0 && a.Mark.Index >= m.log.compact {
			c.remove(peer) // the log leads on from there
		}
		return
	}
	if t != nil {
		*t = transfer{peer: peer}
	}
	if !m.leads() {
		c.deposed()
	}
}

// bring notes that a peer is being brought a snapshot, or has just got it: it will need the log behind.
func (c *courier) bring(now time.Duration, peer raft.ID, index raft.Index) {
	c.forget(peer)
	c.elsewhere = append(c.elsewhere, elsewhere{peer, index, now + silentAfter})
}

func (c *courier) forget(peer raft.ID) {
	c.elsewhere = slices.DeleteFunc(slices.Clone(c.elsewhere), func(e elsewhere) bool { return e.peer == peer })
}

func (c *courier) clone() courier {
	d := *c
	d.transfers, d.spools, d.elsewhere = slices.Clone(c.transfers), slices.Clone(c.spools), slices.Clone(c.elsewhere)
	if c.arriving != nil {
		a := *c.arriving
		a.waiting = slices.Clone(a.waiting)
		d.arriving = &a
	}
	return d
}
