package replica

import (
	"time"

	"parley/core/raft"
	"parley/core/store"
)

// Rot is found when it is read, and most of what a store holds nobody reads for years. So the machine has
// its store read everything again, a piece at a time, and does with what is found the same as at a start:
// rows are condemned, and the log begins behind its damage as soon as all before is applied. Until then its
// entries are intact in memory.
type scrubbing struct {
	out      bool // a piece is being read …
	outdated bool // … and what it is of was replaced since
	at       time.Duration
	rotten   raft.Index // entries up to here are damaged on the disk; 0: none
}

// Scrubbed is the response to Output.Scrub.
type Scrubbed store.Scrubbed

func (m *Machine) scrub(now time.Duration, out *Output) {
	s := &m.scrubbing
	if s.out || now < s.at || m.unfit() {
		return
	}
	s.out = true
	out.Scrub = m.cfg.Limits.ScrubbedRows
}

func (m *Machine) scrubDeadline() time.Duration {
	if m.scrubbing.out || m.unfit() {
		return never
	}
	return m.scrubbing.at
}

func (m *Machine) scrubbed(now time.Duration, in Scrubbed, out *Output) {
	s := &m.scrubbing
	outdated := s.outdated
	s.out, s.outdated, s.at = false, false, now+m.cfg.ScrubEvery
	switch {
	case outdated: // the next round finds what is still true
	case in.Verdict == store.StateDamaged && !m.unfit():
		m.quarantine(now, m.store.durable, in.Why, out)
	case in.Verdict == store.EntryDamaged:
		s.rotten = max(s.rotten, in.Entry)
		out.Notes = append(out.Notes, Note{Kind: EntriesRotten, Index: in.Entry, Name: in.Why})
	}
}

// dropRotten has the log begin behind damaged entries, once they are applied.
func (m *Machine) dropRotten(now time.Duration, out *Output) {
	s := &m.scrubbing
	if s.rotten == 0 || m.store.durable <= s.rotten || m.unfit() {
		return
	}
	to := s.rotten + 1
	s.rotten = 0
	if to > m.log.compact {
		m.log.cut(to)
		m.stepRaft(now, raft.Compact{To: to}, out)
	}
}
