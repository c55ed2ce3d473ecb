package restores

import (
	"slices"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/session"
)

// history is what one cluster has committed, with what it has inherited. Each is forked from the one before.
type history struct {
	number     int // in the order of birth
	epoch      uint64
	chain      raft.Chain // that its founders began with
	falseEpoch bool       // an hour in the future
	rolledBack bool       // it, or one before it, came of a rollback

	log     []entry
	ran     map[string]raft.Index       // commands that have used their number, by text; looked up only
	numbers map[session.DeviceID]uint64 // the last that each device has used; looked up only
}

type entry struct {
	chain   raft.Chain
	request replica.Request // zero unless it is a command
}

func newHistory(number int) *history {
	return &history{number: number, epoch: 1, ran: map[string]raft.Index{}, numbers: map[session.DeviceID]uint64{}}
}

func (h *history) String() string { return "cluster " + string(rune('A'+h.number)) }

func (h *history) fork(at raft.Index, number int) *history {
	next := newHistory(number)
	next.epoch = h.epoch
	next.chain = h.chain
	next.falseEpoch = h.falseEpoch
	next.rolledBack = h.rolledBack
	for _, e := range h.log[:at] {
		next.add(e)
	}
	return next
}

// add appends an entry. If a command runs with it, add returns its text, and where that has run before.
func (h *history) add(e entry) (text string, before raft.Index) {
	h.log = append(h.log, e)
	r := &e.request
	if !r.Numbered || r.DSeq != h.numbers[r.Device]+1 {
		return "", 0
	}
	h.numbers[r.Device]++
	if text = textOf(r.Command); text != "" {
		before = h.ran[text]
		h.ran[text] = raft.Index(len(h.log))
	}
	return text, before
}

// textOf returns what tells a command from all others. A Void has none.
func textOf(c chat.Command) string {
	switch c := c.(type) {
	case chat.Send:
		return c.Body
	case chat.Signup:
		return c.Label
	case chat.Login:
		return c.Label
	}
	return ""
}

// point is a place in a history. The zero value is before all.
type point struct {
	in    *history
	index raft.Index
}

// has says that a point is also one of this history.
func (h *history) has(p point) bool {
	return p.index == 0 || (int(p.index) <= len(h.log) && h.log[p.index-1].chain == p.in.log[p.index-1].chain)
}

// lacks says that this history has lost a client's command up to a point, which a server must notice. Between has and
// lacks lie entries that nobody misses, and the one case in a million in which the 20 bits of two checks are equal.
func (h *history) lacks(p point) bool {
	if p.index == 0 {
		return false
	}
	if int(p.index) <= len(h.log) {
		a := h.log[p.index-1].chain
		b := p.in.log[p.index-1].chain
		if a[5]&0xf == b[5]&0xf && a[6] == b[6] && a[7] == b[7] {
			return false
		}
	}
	for i, e := range slices.Backward(p.in.log[:p.index]) {
		if e.request.Numbered {
			return !h.has(point{p.in, raft.Index(i + 1)})
		}
	}
	return false
}
