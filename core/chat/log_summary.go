package chat

import (
	"cmp"
	"fmt"
	"slices"

	"parley/core/row"
)

// The log summary is a compact description of the log that outlives compaction.
//
// To detect a rollback, a server must decide whether an entry that a device or peer once saw belongs to this log (see
// core/replica/rollback.go). The entry may have been compacted long ago, and keeping a checksum for every entry would
// take too much space. The state therefore divides the log into runs of entries, and keeps the bounds of each run and
// the log's checksum at its first entry.
//
// This is sufficient if a new run begins wherever two histories can diverge. Servers that restart from older disks
// elect a leader, so every term begins a run. Servers that are rolled back together with their memory may keep
// their leader, but then the date jumps relative to cluster time, so such a jump also begins a run. An entry from
// the lost history then lies either outside all runs or in a run with a different checksum.
//
// Only client commands and entries that produce events count, so an election alone changes no row. The state keeps a
// limited number of runs, and LogSummary.Excludes draws no conclusion about entries older than those. Stretches
// can also miss a rollback that keeps the leader, if the date moves by less than dateJumpMs or the first new entries
// have no date.

// LogSummary holds checksums of the applied log, with which a replica detects that two histories have diverged.
type LogSummary struct {
	s *State

	termRuns []termRun // by their first entries
}

// LogSummary returns the summary of the applied log.
func (s *State) LogSummary() *LogSummary { return &s.logSummary }

// termRun is a run of log entries from one Raft term during which the wall clock did not jump. Its bounds and checksum
// outlive compaction, so that a rollback of the log can be detected.
type termRun struct {
	first, last uint64 // log indexes of the first and last entry passed to LogSummary.Record
	term        uint64
	offset      int64  // date minus cluster time, in milliseconds; 0 if the first entry has no date
	sum         uint64 // checksum of the log up to first
}

const (
	// maxTermRuns is the default number of runs of log entries that are kept. An election starts one or two.
	maxTermRuns = 1024
	// dateJumpMs is the wall-clock jump that starts a new run. It allows for the delay between dating a call and
	// appending its entry.
	dateJumpMs = 30_000
)

// Record records a log entry in the compact log summary that is used to detect rollbacks. It must be
// called for each client command and each entry that produces events, before the result is published. at.Date is 0
// unless a client submitted the entry. sum is the checksum of the log up to the entry.
func (ls *LogSummary) Record(at Stamp, term, sum uint64) {
	s := ls.s
	if s.Level() < levelLogSummary {
		return
	}
	next := termRun{first: at.Index, last: at.Index, term: term, sum: sum}
	if at.Date != 0 {
		next.offset = at.Date - at.Time/1e6
	}
	if n := len(ls.termRuns); n > 0 {
		// A run that ends after this entry comes from a corrupt store.
		if newest := &ls.termRuns[n-1]; newest.continuesWith(next) || newest.last >= at.Index {
			newest.last = max(newest.last, at.Index)
			s.touchRow(termRunTable, rowKey{newest.first})
			return
		}
	}
	if len(ls.termRuns) == s.sizes.KeptStretches {
		s.touchRow(termRunTable, rowKey{ls.termRuns[0].first})
		ls.termRuns = ls.termRuns[1:]
	}
	ls.termRuns = append(ls.termRuns, next)
	s.touchRow(termRunTable, rowKey{next.first})
}

func (a termRun) continuesWith(b termRun) bool {
	return a.term == b.term &&
		(b.offset == 0 || (a.offset != 0 && max(a.offset-b.offset, b.offset-a.offset) < dateJumpMs))
}

// At returns the last log entry up to index that the log summary covers, and the checksum of the run
// that contains it. Both are 0 if none is known.
func (ls *LogSummary) At(index uint64) (entry, sum uint64) {
	i, found := slices.BinarySearchFunc(ls.termRuns, index, compareTermRun)
	if !found {
		i--
	}
	if i < 0 {
		return 0, 0
	}
	return min(index, ls.termRuns[i].last), ls.termRuns[i].sum
}

// Excludes reports whether the log summary proves that this log has no entry at index in a run with this
// checksum, which indicates a rollback. For an entry before the oldest run, that is certain only if the list is not
// full, because its run may otherwise have been dropped.
func (ls *LogSummary) Excludes(index, sum uint64) bool {
	entry, have := ls.At(index)
	if entry == 0 {
		return len(ls.termRuns) < ls.s.sizes.KeptStretches
	}
	return entry != index || have != sum
}

// MayReach reports whether an entry that has yet to be applied can extend the run with this checksum over
// index. term is that of the last applied entry.
func (ls *LogSummary) MayReach(index, sum, term uint64) bool {
	if len(ls.termRuns) == 0 {
		return false
	}
	newest := ls.termRuns[len(ls.termRuns)-1]
	return index > newest.last && sum == newest.sum && term == newest.term
}

func compareTermRun(a termRun, index uint64) int { return cmp.Compare(a.first, index) }

var termRunTable = &row.Table{Name: "stretch", Key: 1, Hot: true, Later: true,
	Columns: columnsOf(new(termRun))}

func (a *termRun) columns(c *columnVisitor) {
	c.number("first_entry", &a.first)
	c.number("last_entry", &a.last)
	c.number("term", &a.term)
	c.number("ahead_ms", &a.offset)
	c.number("chain", &a.sum)
}

var stretchState = &table{
	// The order of the rows is validated on load, so the consistency check skips this table.
	Table: termRunTable, forget: outlivesAccounts, check: checkedElsewhere,
	rows: func(s *State, each func(row.Row)) {
		for _, a := range s.logSummary.termRuns {
			each(a.row())
		}
	},
	rowAt: func(s *State, key rowKey) (row.Row, bool) {
		if i, found := slices.BinarySearchFunc(s.logSummary.termRuns, key[0], compareTermRun); found {
			return s.logSummary.termRuns[i].row(), true
		}
		return row.Row{}, false
	},
	loadRow: func(s *State, v []row.Value) error {
		var a termRun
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

func (a termRun) row() row.Row { return rowOf(termRunTable, &a) }
