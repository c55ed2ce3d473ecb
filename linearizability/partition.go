package linearizability

import (
	"cmp"
	"maps"
	"slices"
)

// object identifies a name, a room or group DM, or the DM between two accounts.
type object struct {
	name            string
	room            uint64
	lowUID, highUID uint64
}

func (o object) isDirect() bool      { return o.lowUID != 0 }
func (o object) isSelfDM() bool      { return o.isDirect() && o.lowUID == o.highUID }
func (o object) has(uid uint64) bool { return uid == o.lowUID || uid == o.highUID }

// partition holds all operations on one object. A history is linearizable if the history of each object is (Herlihy and
// Wing, theorem 1).
type partition struct {
	object
	entries []*entry

	// The remaining fields summarise what the responses reveal about a conversation.
	highestSeq      uint64
	ackedBySeq      map[uint64]*entry // the operations that definitely posted a message, by its sequence number
	filledSeqCount  uint64            // how many sequence numbers belong to fill operations
	unrecordedCount uint64            // filled, plus the edited messages whose text is trusted

	// mayBeScheduled reports whether a message may be the delivery of a scheduled message or reminder.
	mayBeScheduled func(*message) bool
	// mayRepeat holds the authors who may post a recorded text again without a recorded call.
	mayRepeat map[uint64]bool
}

// entry is an operation in a partition.
type entry struct {
	operation
	call     *call
	from, to int64 // the call's interval, unless the responses narrow it
	optional bool  // the operation may take effect at any time after its call, or never

	// For a page, these are set by newPruner.
	blocksSends bool
	rank        int32
}

// partitions holds the partitions in the order of their first operations, which makes reports deterministic.
type partitions struct {
	list     []*partition
	byObject map[object]*partition
}

func (all *partitions) of(o object) *partition {
	if all.byObject[o] == nil {
		all.byObject[o] = &partition{object: o, ackedBySeq: map[uint64]*entry{},
			mayBeScheduled: func(*message) bool { return false }}
		all.list = append(all.list, all.byObject[o])
	}
	return all.byObject[o]
}

func (p *partition) add(c *call, op operation, optional bool) {
	e := &entry{operation: op, call: c, from: c.from, to: c.to, optional: optional}
	p.entries = append(p.entries, e)
	if optional {
		e.to = endOfTime
		return
	}
	p.highestSeq = max(p.highestSeq, op.seq)
	switch op.kind {
	case deliver:
		p.ackedBySeq[op.seq] = cmp.Or(p.ackedBySeq[op.seq], e)
	case send:
		for i := range op.messages {
			number := op.seq - uint64(i)
			p.ackedBySeq[number] = cmp.Or(p.ackedBySeq[number], e)
		}
	}
}

// answeredCalls yields the recorded calls that definitely took effect on the object.
func (p *partition) answeredCalls(yield func(*call) bool) {
	for _, e := range p.entries {
		if !e.optional && e.call.Op != "" && !yield(e.call) {
			return
		}
	}
}

// hasGaps reports whether the conversation has sequence numbers that no operation is known to have received.
func (p *partition) hasGaps() bool { return uint64(len(p.ackedBySeq))+p.filledSeqCount < p.highestSeq }

// unexplainedMessages returns the messages that pages show although no operation is known to have posted them, by
// sequence number. It prefers a page that has the original text.
func (p *partition) unexplainedMessages() map[uint64]*message {
	shown := map[uint64]*message{}
	if !p.hasGaps() {
		return shown
	}
	for _, e := range p.entries {
		for _, m := range e.page() {
			if known := shown[m.seq]; p.ackedBySeq[m.seq] == nil && (known == nil || known.edited) {
				shown[m.seq] = m
			}
		}
	}
	for _, e := range p.entries {
		if e.kind == fill {
			for _, m := range e.messages {
				delete(shown, m.seq)
			}
		}
	}
	return shown
}

// page returns the messages that the entry has read.
func (e *entry) page() []*message {
	if e.kind != read {
		return nil
	}
	return e.messages
}

// mayPost reports whether the entry may or may not have appended a message.
func (e *entry) mayPost() bool { return e.optional && (e.kind == send || e.kind == deliver) }

// ackedSend returns the acknowledged send that received the sequence number, or nil. p may be nil.
func (p *partition) ackedSend(number uint64) *entry {
	if p != nil && p.ackedBySeq[number] != nil && p.ackedBySeq[number].call.isSend() {
		return p.ackedBySeq[number]
	}
	return nil
}

func sortedKeys[V any](m map[uint64]V) []uint64 { return slices.Sorted(maps.Keys(m)) }
