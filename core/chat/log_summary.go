package chat

import (
	"cmp"
	"fmt"
	"slices"

	"parley/core/row"
)

// Stretches are a compact summary of the log that outlives compaction.
//
// To detect a rollback, a server must decide whether an entry that a device or peer once saw belongs to this log (see
// core/replica/rollback.go). The entry may have been compacted long ago, and keeping a checksum for every entry would
// take too much space. The state therefore divides the log into stretches, and keeps the bounds of each stretch and the
// log's checksum at its first entry.
//
// This is sufficient if a new stretch begins wherever two histories can diverge. Servers that restart from older disks
// elect a leader, so every term begins a stretch. Servers that are rolled back together with their memory may keep
// their leader, but then the date jumps relative to cluster time, so such a jump also begins a stretch. An entry from
// the lost history then lies either outside all stretches or in a stretch with a different checksum.
//
// Only client commands and entries that produce events count, so an election alone changes no row. The state keeps a
// limited number of stretches, and LogSummary.Excludes draws no conclusion about entries older than those. Stretches
// can also miss a rollback that keeps the leader, if the date moves by less than dateJumpMs or the first new entries
// have no date.

// LogSummary holds checksums of the applied log, with which a replica detects that two histories have diverged.
type LogSummary struct {
	s *State

	termRuns []stretch // by their first entries
}

// LogSummary returns the summary of the applied log.
func (s *State) LogSummary() *LogSummary { return &s.logSummary }

// stretch is a run of log entries from one Raft term during which the wall clock did not jump. Its bounds and checksum
// outlive compaction, so that a rollback of the log can be detected.
type stretch struct {
	first, last uint64 // log indexes of the first and last entry passed to LogSummary.Record
	term        uint64
	offset      int64  // date minus cluster time, in milliseconds; 0 if the first entry has no date
	sum         uint64 // checksum of the log up to first
}

const (
	// maxStretches is the default number of log stretches that are kept. An election starts one or two.
	maxStretches = 1024
	// dateJumpMs is the wall-clock jump that starts a new stretch. It allows for the delay between dating a call and
	// appending its entry.
	dateJumpMs = 30_000
)

// Record records a log entry in the compact log summary (the stretches) that is used to detect rollbacks. It must be
// called for each client command and each entry that produces events, before the result is published. at.Date is 0
// unless a client submitted the entry. sum is the checksum of the log up to the entry.
func (ls *LogSummary) Record(at Stamp, term, sum uint64) {
	s := ls.s
	if s.Level() < levelLogSummary {
		return
	}
	next := stretch{first: at.Index, last: at.Index, term: term, sum: sum}
	if at.Date != 0 {
		next.offset = at.Date - at.Time/1e6
	}
	if n := len(ls.termRuns); n > 0 {
		// A stretch that ends after this entry comes from a corrupt store.
		if newest := &ls.termRuns[n-1]; newest.continuesWith(next) || newest.last >= at.Index {
			newest.last = max(newest.last, at.Index)
			s.touchRow(stretchTable, rowKey{newest.first})
			return
		}
	}
	if len(ls.termRuns) == s.sizes.KeptStretches {
		s.touchRow(stretchTable, rowKey{ls.termRuns[0].first})
		ls.termRuns = ls.termRuns[1:]
	}
	ls.termRuns = append(ls.termRuns, next)
	s.touchRow(stretchTable, rowKey{next.first})
}

func (a stretch) continuesWith(b stretch) bool {
	return a.term == b.term &&
		(b.offset == 0 || (a.offset != 0 && max(a.offset-b.offset, b.offset-a.offset) < dateJumpMs))
}

// At returns the last log entry up to index that the log summary covers, and the checksum of the stretch (run of
// entries) that contains it. Both are 0 if none is known.
func (ls *LogSummary) At(index uint64) (entry, sum uint64) {
	i, found := slices.BinarySearchFunc(ls.termRuns, index, compareStretch)
	if !found {
		i--
	}
	if i < 0 {
		return 0, 0
	}
	return min(index, ls.termRuns[i].last), ls.termRuns[i].sum
}

// Excludes reports whether the log summary proves that this log has no entry at index in a stretch with this
// checksum, which indicates a rollback. For an entry before the oldest stretch, that is certain only if the list is not
// full, because its stretch may otherwise have been dropped.
func (ls *LogSummary) Excludes(index, sum uint64) bool {
	entry, have := ls.At(index)
	if entry == 0 {
		return len(ls.termRuns) < ls.s.sizes.KeptStretches
	}
	return entry != index || have != sum
}

// MayReach reports whether an entry that has yet to be applied can extend the stretch with this checksum over
// index. term is that of the last applied entry.
func (ls *LogSummary) MayReach(index, sum, term uint64) bool {
	if len(ls.termRuns) == 0 {
		return false
	}
	newest := ls.termRuns[len(ls.termRuns)-1]
	return index > newest.last && sum == newest.sum && term == newest.term
}

func compareStretch(a stretch, index uint64) int { return cmp.Compare(a.first, index) }

var stretchTable = &row.Table{Name: "stretch", Key: 1, Hot: true, Later: true,
	Columns: columnsOf(new(stretch))}

func (a *stretch) columns(c *columnVisitor) {
	c.number("first_entry", &a.first)
	c.number("last_entry", &a.last)
	c.number("term", &a.term)
	c.number("ahead_ms", &a.offset)
	c.number("chain", &a.sum)
}

var stretchState = &table{
	// The order of the rows is validated on load, so the consistency check skips this table.
	Table: stretchTable, forget: outlivesAccounts, check: checkedElsewhere,
	rows: func(s *State, each func(row.Row)) {
		for _, a := range s.logSummary.termRuns {
			each(a.row())
		}
	},
	rowAt: func(s *State, key rowKey) (row.Row, bool) {
		if i, found := slices.BinarySearchFunc(s.logSummary.termRuns, key[0], compareStretch); found {
			return s.logSummary.termRuns[i].row(), true
		}
		return row.Row{}, false
	},
	loadRow: func(s *State, v []row.Value) error {
		var a stretch
		readRow(v, &a)
		if n := len(s.logSummary.termRuns); n == s.sizes.KeptStretches ||
			(n > 0 && s.logSummary.termRuns[n-1].last >= a.first) ||
			a.last < a.first {
			return fmt.Errorf("the stretch from entry %d is out of order, or one too many", a.first)
		}
		s.logSummary.termRuns = append(s.logSummary.termRuns, a)
		return nil
	},
	restore: restoresAsInBackup,
}

func (a stretch) row() row.Row { return rowOf(stretchTable, &a) }
