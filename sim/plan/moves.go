package plan

// Move is one thing that a crowd does at the end of a world. A crowd works in turns, and draws its moves while the
// world runs, so a generated plan lists none. Shrinking writes down those of a run, and then removes some.
type Move struct {
	Turn string `json:"turn"`
	// "turn" for the turn as a whole; else a command, a query, or the like of "restart"
	Do  string `json:"do"`
	Nth int    `json:"nth,omitempty"` // how many of this kind came before it in its turn
	// random values that the crowd had used. It goes on from there, whatever was removed
	Drawn uint64 `json:"drawn"`
	Arg   int    `json:"arg,omitempty"` // a choice that would otherwise depend on earlier turns
}

// IsTurn says that the move stands for a whole turn.
func (m Move) IsTurn() bool { return m.Do == "turn" }

// Drawn returns how many values the series has given.
func (r *Roll) Drawn() uint64 { return r.ordinal }

// Resume makes the series go on as if it had given so many values.
func (r *Roll) Resume(drawn uint64) { r.ordinal = drawn }
