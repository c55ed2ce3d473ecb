package autoraise

import "time"

// Tenure records since when a server has run a version with the same newest feature level. The shell stores it at each
// start, in a file that older versions ignore. They can't reset it, so a downgrade is recognised by a start that the
// record doesn't name.
type Tenure struct {
	Level   uint8
	SinceMs int64    // the wall clock, in Unix milliseconds
	Life    [16]byte // the incarnation that stored the record
}

// Length returns how long a starting server has supported level. previous is the last incarnation before this one, of
// any version, and dateMs is the wall clock. Time that the server spent stopped counts.
func (t Tenure) Length(level uint8, previous [16]byte, dateMs int64) time.Duration {
	const maxLength = 100 * 365 * 24 * time.Hour // keeps a corrupt date from overflowing
	if t.Level != level || t.Life != previous {
		return 0
	}
	return time.Duration(min(max(dateMs-t.SinceMs, 0), maxLength.Milliseconds())) * time.Millisecond
}
