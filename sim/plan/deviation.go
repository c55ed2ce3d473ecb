package plan

import (
	"fmt"

	"parley/core/raft"
)

// In a still plan the dice of links and disks are off: a packet takes the least time that the network
// allows, a save the least that the knobs allow, and what else happens to them is listed. An accident
// names its packet by what the packet says, not by its number, so that it still means the same packet
// when something before it is cut out.

// Deviation is one accident of a still plan.
type Deviation struct {
	Do Accident `json:"do"`
	Saying
	Nth int  `json:"nth"`          // of those that say the same, from 1
	By  Span `json:"by,omitempty"` // slow: so much longer; double and late: the copy comes so much later
}

// Accident names what may happen to a packet or a save.
type Accident string

// What may happen. Keep and Slow are for saves, too.
const (
	Lose   Accident = "lose"
	Double Accident = "double"
	Late   Accident = "late" // a copy arrives much later
	Slow   Accident = "slow"
	Keep   Accident = "keep" // the save in flight when a replica dies is there afterwards
)

// SaveKind is what a Saying calls a save.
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

// Saying is what a packet says, as far as it names the packet.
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
