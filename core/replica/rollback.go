package replica

import (
	"encoding/binary"
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/session"
)

// This file detects that the whole cluster was rolled back.
//
// If every server is reverted to an older copy of its disk, the cluster is consistent and keeps its epoch, but it
// reuses the log positions, message numbers and event numbers of the lost entries. No server can notice this. A device
// that has seen the lost entries would skip new events and refer to the wrong messages.
//
// Devices therefore keep the evidence. Responses include a check, which is a short checksum of the log up to their
// position. A device sends its newest position and check, called its anchor, with each request. The replica compares
// the check with the entry's hash chain or, if the entry is compacted, with its stretch (core/chat/stretch.go). It
// rejects a mismatch with E_OTHER_HISTORY, and the device recovers as described in core/session/epoch.go.
//
// A replica that is merely lagging must not report a rollback. It therefore treats a checksum as a mismatch only at a
// position that it has applied. An anchor beyond that position counts as lost only after the replica has applied a read
// index that was obtained after the request arrived, because that index covers everything the device can have seen.
//
// Detection is best effort: the checksums have 20 bits, and an anchor that is too old to verify is accepted. A device
// can also lie, so a rejection changes no state and only notifies the operator.

// A check has three parts, which together stay exact as a number in JavaScript. The last two serve when
// the entry is compacted.
type check struct {
	entry   uint64 // from the entry's chain; 0: not known
	stretch uint64 // the checksum of a stretch (core/chat/stretch.go); 0: not known
	back    uint64 // so many entries earlier the last one of that stretch stands
}

const (
	sumBits = 20
	sumMask = 1<<sumBits - 1
	maxBack = 1<<12 - 1
)

func (c check) pack() uint64 { return c.back<<(2*sumBits) | c.stretch<<sumBits | c.entry }

func unpackCheck(n uint64) check {
	return check{n & sumMask, n >> sumBits & sumMask, n >> (2 * sumBits)}
}

// chainSum is never 0.
func chainSum(chain raft.Chain) uint64 { return max(1, binary.BigEndian.Uint64(chain[:])&sumMask) }

// checkAt gives the check of the log up to an applied entry, or 0. After a long time without messages it is 0, so that
// devices keep the anchors that they have.
func (m *Machine) checkAt(i raft.Index) uint64 {
	if i == 0 || i > m.applied || m.unfit() {
		return 0
	}
	var c check
	if entry, sum := m.chat.StretchAt(uint64(i)); entry != 0 {
		c.stretch = sum
		c.back = uint64(i) - entry
	}
	if mark, ok := m.markAt(i); ok {
		c.entry = chainSum(mark.Chain)
	}
	if c.back > maxBack {
		return 0
	}
	return c.pack()
}

// markAt gives what the log holds at an index. Calls are answered from a snapshot's state a moment before raft drops
// its log for that snapshot. That log may end with entries that were never committed, so it says nothing then.
func (m *Machine) markAt(i raft.Index) (raft.Mark, bool) {
	if m.store.install != nil && !m.store.out {
		return raft.Mark{}, false
	}
	return m.raft.Mark(i)
}

// passed tells the state of the entry that is being applied. date is that of a client's call, or 0.
func (m *Machine) passed(e *raft.Entry, date int64) {
	m.chat.Pass(chat.Stamp{Index: uint64(e.Index), Time: int64(e.Time), Date: date}, uint64(e.Term), chainSum(e.Chain))
}

// anchorVerdict is what a replica can say of an anchor.
type anchorVerdict uint8

const (
	anchorHolds anchorVerdict = iota // or nothing speaks against it
	anchorAhead                      // this replica may be behind; after a read index, it is not
	anchorLost
)

func (m *Machine) judge(a session.Anchor) anchorVerdict {
	index := raft.Index(a.Index)
	c := unpackCheck(a.Check)
	if index == 0 || m.unfit() {
		return anchorHolds
	}
	mark, inLog := m.markAt(index)
	switch {
	case inLog && c.entry == chainSum(mark.Chain):
		return anchorHolds
	case index > m.applied:
		return anchorAhead
	case inLog && c.entry != 0:
		return anchorLost
	}
	if c.stretch != 0 && m.chat.LacksStretch(a.Index-c.back, c.stretch) {
		return anchorLost
	}
	return anchorHolds
}

// ahead tells whether a device that shows anchors has seen more than this replica has applied.
func (m *Machine) ahead(a session.Anchor, pos Pos) bool {
	return a.Index != 0 && max(raft.Index(a.Index), pos.Index) > m.applied
}

// lost tells whether a device has seen something that the cluster lacks. current says that a read index was granted
// after its request came, and is applied.
func (m *Machine) lost(a session.Anchor, pos Pos, current bool) bool {
	return m.judge(a) == anchorLost || (current && m.ahead(a, pos))
}

// refuseLost refuses a call of such a device, and reports whether it did.
func (m *Machine) refuseLost(c *Call, current bool, out *Output) bool {
	if !m.lost(c.Anchor, c.Pos, current) {
		return false
	}
	m.noteRollback(c.Device, c.Token, out)
	m.refuse(c, string(WrongEpoch), out)
	return true
}

// declineLost is refuseLost for a feed.
func (m *Machine) declineLost(in Attach, current bool, out *Output) bool {
	if !m.lost(in.Anchor, in.Pos, current) {
		return false
	}
	m.noteRollback(in.Device, in.Token, out)
	out.Closings = append(out.Closings,
		Closing{Conn: in.Conn, Sub: in.Sub, Why: OtherHistory, Pos: m.pos(m.applied), WentBack: true})
	return true
}

// confirmAttach finds out whether a feed that waits is ahead of the whole cluster.
func (m *Machine) confirmAttach(now time.Duration, in Attach) {
	if m.ahead(in.Anchor, in.Pos) && len(m.reads.pending) < maxWaiting {
		m.askRead(now, pendingRead{attach: &in})
	}
}

// attachConfirmed is called when the read index for a feed is applied.
func (m *Machine) attachConfirmed(in Attach, out *Output) {
	f := &m.feeds
	if i := slices.IndexFunc(f.waiting, func(w attaching) bool { return w.in == in }); i >= 0 &&
		m.declineLost(in, true, out) {
		f.waiting = slices.Delete(f.waiting, i, i+1)
	}
}

// noteRollback tells the operator whose device has seen another history. A device without an account is not heard.
func (m *Machine) noteRollback(dev session.DeviceID, token session.Token, out *Output) {
	if m.sessions.Authenticate(dev, token) != session.Known {
		return
	}
	uid, _, _ := m.chat.DeviceState(chat.DeviceID(dev))
	name, _ := m.chat.Name(uid)
	out.Notes = append(out.Notes, Note{Kind: RollbackReported, Name: name, Index: m.applied})
}
