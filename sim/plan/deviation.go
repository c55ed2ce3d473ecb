package plan

import (
	"fmt"

	"parley/core/raft"
)

// A plan that sets Still has no random link or disk behaviour. Packets and saves take the minimum time, and every
// exception is listed as a Deviation. A deviation identifies its packet by content rather than by sequence number, so
// it still matches when shrinking removes earlier events.

// Deviation is one scripted packet or save fault in a plan that sets Still.
type Deviation struct {
	Do Accident `json:"do"`
	Saying
	Nth int  `json:"nth"`          // which of the matching packets or saves, counting from 1
	By  Span `json:"by,omitempty"` // the extra delay for Slow, or the delay of the copy for Double and Late
}

// Accident is a kind of scripted fault that affects one packet or save.
type Accident string

// The kinds of accidents. Keep applies to saves, Slow to both saves and packets, and the others to packets.
const (
	Lose   Accident = "lose"
	Double Accident = "double"
	Late   Accident = "late" // a copy arrives much later
	Slow   Accident = "slow"
	Keep   Accident = "keep" // the in-flight save survives the replica's crash
)

// SaveKind is the Saying.Kind that matches a save instead of a packet.
const SaveKind = "save"

func (d Deviation) String() string {
	text := fmt.Sprintf("%s %v", d.Do, d.Saying)
	if d.Nth > 1 {
		text += fmt.Sprintf(", no. %d", d.Nth)
	}
	if d.By > 0 {
		text += fmt.Sprintf(", by %v", d.By)
	}
	return text
}

// Saying identifies a packet by its sender, receiver and contents.
type Saying struct {
	From  raft.ID    `json:"from"`
	To    raft.ID    `json:"to,omitempty"`
	Kind  string     `json:"kind"`
	Term  raft.Term  `json:"term,omitempty"`
	Index raft.Index `json:"index,omitempty"`
}

func (s Saying) String() string {
	text := fmt.Sprintf("%s %v", s.Kind, s.From)
	if s.To != 0 {
		text += "→" + s.To.String()
	}
	if s.Term != 0 {
		text += fmt.Sprintf(" term %d", s.Term)
	}
	if s.Index != 0 {
		text += fmt.Sprintf(" index %d", s.Index)
	}
	return text
}
