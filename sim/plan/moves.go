package plan

// Move is one action of the chat fuzzer, whose simulated users try edge cases at the end of a run. It works in turns
// and draws its moves during the run, so a generated plan lists none. Shrinking records a run's moves and then removes
// some.
type Move struct {
	Segment string `json:"turn"`
	// Do is "turn" for a whole turn. Otherwise it names a command, a query or an action such as "restart".
	Do  string `json:"do"`
	Nth int    `json:"nth,omitempty"` // the number of earlier moves of this kind in the turn
	// RandomOffset is the fuzzer's position in its random stream before this move. A replay resumes from it, so removing other
	// moves doesn't affect this one.
	RandomOffset uint64 `json:"drawn"`
	Arg          int    `json:"arg,omitempty"` // a choice that would otherwise depend on earlier turns
}

// IsSegment reports whether the move represents a whole turn.
func (m Move) IsSegment() bool { return m.Do == "turn" }

// Offset returns the number of values that the stream has produced.
func (r *Roll) Offset() uint64 { return r.ordinal }

// SetOffset repositions the stream as if it had produced that many values.
func (r *Roll) SetOffset(offset uint64) { r.ordinal = offset }
