package restores

import (
	"slices"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/session"
	"parley/core/store"
)

// history is the committed log of one cluster, including the entries that it has inherited. Each history is forked from
// the previous one.
type history struct {
	number             int // position in the order of creation
	epoch              uint64
	chain              raft.Chain // the chain checksum that its servers were configured with
	hasWrongClockEpoch bool       // its epoch comes from a clock that is an hour ahead
	rolledBack         bool       // this history or an ancestor resulted from a rollback

	log                []entry
	executedAt         map[string]raft.Index       // the index at which each command ran, by text; never iterated
	lastCommandNumbers map[session.DeviceID]uint64 // the last command number that each device has used; never iterated
}

type entry struct {
	chain   raft.Chain
	request store.Request // zero unless the entry is a command
}

func newHistory(number int) *history {
	return &history{number: number, epoch: 1, executedAt: map[string]raft.Index{},
		lastCommandNumbers: map[session.DeviceID]uint64{}}
}

func (h *history) String() string { return "cluster " + string(rune('A'+h.number)) }

func (h *history) fork(at raft.Index, number int) *history {
	next := newHistory(number)
	next.epoch = h.epoch
	next.chain = h.chain
	next.hasWrongClockEpoch = h.hasWrongClockEpoch
	next.rolledBack = h.rolledBack
	for _, e := range h.log[:at] {
		next.add(e)
	}
	return next
}

// add appends an entry. If the entry executes a command, add returns the command's text and the index at which it ran
// before, or 0.
func (h *history) add(e entry) (text string, before raft.Index) {
	h.log = append(h.log, e)
	r := &e.request
	if !r.Numbered || r.DSeq != h.lastCommandNumbers[r.Device]+1 {
		return "", 0
	}
	h.lastCommandNumbers[r.Device]++
	if text = textOf(r.Command); text != "" {
		before = h.executedAt[text]
		h.executedAt[text] = raft.Index(len(h.log))
	}
	return text, before
}

// textOf returns the text that uniquely identifies a command, or "" for a Void.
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

// historyPoint is a log position in a history. The zero value precedes all positions.
type historyPoint struct {
	in    *history
	index raft.Index
}

// has reports whether this history contains the log up to the point p.
func (h *history) has(p historyPoint) bool {
	return p.index == 0 || (int(p.index) <= len(h.log) && h.log[p.index-1].chain == p.in.log[p.index-1].chain)
}

// hasLost reports whether this history has lost a client's command up to the given log position, which a server must
// detect. Both has and lacks return false if only other entries were lost, or in the one case in a million in which two
// 20-bit checksums collide.
func (h *history) hasLost(p historyPoint) bool {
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
			return !h.has(historyPoint{p.in, raft.Index(i + 1)})
		}
	}
	return false
}
