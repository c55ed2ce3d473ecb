package check

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/row"
	"parley/core/store"
	"parley/sim/internal/describe"
	"parley/sim/internal/view"
)

// A digest mismatch doesn't show its cause. After a failure, the "digest" and "replay" checkers therefore apply the
// committed log again on a fault-free replica, and report the first row in which a server differs from it.

// rowSource selects a server's rows on disk or in memory.
type rowSource string

const (
	onDisk   rowSource = "on its disk"
	inMemory rowSource = "in memory"
)

// rowDifference describes the first row in which one of the servers differs from the result of the log, and the entry
// that last wrote that row. It examines the suspects first. Each line of the result starts with a line break.
func (k *Checks) rowDifference(where rowSource, suspects ...*view.Server) string {
	for _, s := range append(suspects, k.unhaltedMembers()...) {
		if text := k.describeServerDifference(s, where); text != "" {
			return text
		}
	}
	return "\nevery server now matches the log, so the wrong rows were temporary or have been replaced"
}

// DescribeWrongStoredRow describes the first database row on a server's disk that differs from the result of replaying
// the committed log. It returns "" if the rows are correct. Other checkers use it to explain their failures.
func (k *Checks) DescribeWrongStoredRow(s *view.Server) string {
	return k.describeServerDifference(s, onDisk)
}

// DescribeRowWrites lists the entries that write the row whose key a failure's text names, each on a new line. It applies
// the executed commands again to find them.
func (k *Checks) DescribeRowWrites(text string) (lines string) {
	state := chat.NewSized(k.w.Plan().Settings(), k.w.Plan().Knobs.Sizes)
	var out chat.Outcome
	for _, e := range k.Ledger.Executed {
		entry := &k.Log[e.At-1]
		out.Reset()
		if req, _ := k.RequestAt(e.At); req.Numbered {
			evidence, _ := store.EvidenceOf(entry.Data)
			state.Apply(stampOf(entry), chat.DeviceID(e.Device), req.Command, evidence, &out)
		} else {
			state.ApplyInternal(stampOf(entry), req.Command, &out)
		}
		for _, effect := range out.Effects {
			if effect.Op != row.Delete && strings.Contains(text, " "+describe.Key(effect.Row)) {
				lines += fmt.Sprintf("\nentry %d writes that row", e.At)
			}
		}
	}
	return lines
}

func (k *Checks) describeServerDifference(s *view.Server, where rowSource) string {
	at, have := k.rowsOf(s, where)
	if have == nil {
		return ""
	}
	want, ok := k.expectedRows(s, at, where)
	if r, differ := firstDifference(have, want); ok && differ {
		return k.describeDifference(s, where, at, r, have, want)
	}
	return ""
}

// rowsOf returns a server's applied index and its sorted rows. The rows are nil if they are corrupt or unavailable.
func (k *Checks) rowsOf(s *view.Server, where rowSource) (raft.Index, []row.Row) {
	switch {
	case where == onDisk && s.Disk.RowDamage() == "":
		wrong := func(r row.Row) bool {
			return slices.ContainsFunc(k.w.WrongRows(), func(w row.Row) bool { return compareRows(r, w) == 0 })
		}
		return s.Disk.Applied, sortRows(slices.DeleteFunc(s.Disk.AllRows(), wrong))
	case where == inMemory && s.Up && s.Status.Quarantine == "" && s.Status.Mending == "":
		return s.Status.Applied, memoryRows(s.Machine)
	}
	return 0, nil
}

func memoryRows(m *replica.Machine) []row.Row {
	return sortRows(append(m.Chat().HotRows(), m.Sessions().Rows()...))
}

// expectedRows returns the sorted rows that result from applying the committed log up to the entry at.
func (k *Checks) expectedRows(s *view.Server, at raft.Index, where rowSource) (rows []row.Row, ok bool) {
	defer func() {
		// The bug may violate an invariant here too, and the original failure must still be reported.
		if recover() != nil {
			rows = nil
			ok = false
		}
	}()
	d := k.w.FirstDisk()
	if at < d.Applied || int(at) > len(k.Log) {
		return nil, false
	}
	if at > d.Applied {
		d.Log = slices.Clone(k.Log[d.Applied:at])
		d.Hard = raft.Hard{Term: k.Log[at-1].Term, Commit: at}
	}
	m, err := k.replicaFromDisk(s, d)
	if err != nil {
		return nil, false
	}
	var out replica.Output
	m.Step(0, replica.Tick{}, &out)
	if where == inMemory {
		return memoryRows(m), m.Status().Applied == at
	}
	// Read the in-memory tables from the replica instead of its disk, because the bug may be in saving them.
	hot := memoryRows(m)
	// A replica batches rows before it saves them. Each round either completes a save or lets the batching delay pass.
	for now, round := time.Duration(0), 0; d.Applied < at && round < 100; round++ {
		var in replica.Input = replica.Tick{}
		if save := out.Save; save == nil {
			now += time.Duration(k.w.Plan().Knobs.Effects)
		} else if saved, err := d.Save(*save); err == nil {
			in = replica.Stored{Saved: saved}
		}
		out.Reset()
		m.Step(now, in, &out)
	}
	cold := slices.DeleteFunc(d.AllRows(), func(r row.Row) bool { return r.Table.Hot })
	return sortRows(append(hot, cold...)), d.Applied >= at
}

func (k *Checks) describeDifference(
	s *view.Server, where rowSource, at raft.Index, r row.Row, have, want []row.Row,
) string {
	has := findRow(have, r)
	wanted := findRow(want, r)
	text := fmt.Sprintf("\nthe first row that differs is %s", describe.Key(r))
	text += fmt.Sprintf("\nn%d has %s %s, but replaying the first %d entries gives %s",
		s.ID, differingColumns(has, wanted), where, at, differingColumns(wanted, has))
	entry, before := k.findLastWrite(s, at, where, r, wanted)
	if entry == 0 {
		text += "\nno entry that wrote this row was found"
	} else {
		verb := "last wrote this row"
		if wanted.Values == nil {
			verb = "deleted it"
		}
		text += fmt.Sprintf("\nentry %d %s", entry, verb)
		if slices.Equal(before.Values, has.Values) {
			text += fmt.Sprintf(", and n%d still has the previous value", s.ID)
		}
	}
	text += k.describeDisks(r, wanted, entry)
	if where == onDisk {
		return text + fmt.Sprintf("\nn%d last ran as incarnation %d, which %s", s.ID, s.Life, k.digest.origins[s.ID])
	}
	return text + fmt.Sprintf("\nn%d is running as incarnation %d, which %s", s.ID, s.Life, k.digest.origins[s.ID])
}

// describeDisks lists which of the disks that have applied an entry hold the row as that entry wrote it, and which
// don't. If none does, the change is never saved. If all do, only the state in memory is wrong.
func (k *Checks) describeDisks(key, wanted row.Row, entry raft.Index) string {
	var right, wrong []raft.ID
	for _, s := range k.unhaltedMembers() {
		at, rows := k.rowsOf(s, onDisk)
		then, ok := k.expectedRows(s, at, onDisk)
		switch {
		case rows == nil || at < entry || !ok || !slices.Equal(findRow(then, key).Values, wanted.Values):
		case slices.Equal(findRow(rows, key).Values, wanted.Values):
			right = append(right, s.ID)
		default:
			wrong = append(wrong, s.ID)
		}
	}
	switch {
	case len(right)+len(wrong) == 0:
		return ""
	case len(right) == 0:
		return fmt.Sprintf("\nno disk has the correct row; it is wrong on those of %v", wrong)
	case len(wrong) == 0:
		return fmt.Sprintf("\nno disk has a wrong row; it is correct on those of %v", right)
	}
	return fmt.Sprintf("\nthe row is wrong on the disks of %v, and correct on those of %v", wrong, right)
}

// findLastWrite returns the entry that gave a row the value that it has at the index at, and the row's previous value.
// It searches backwards in exponentially growing steps and then bisects, so it may miss a short-lived value. The entry
// is 0 if it finds none.
func (k *Checks) findLastWrite(
	s *view.Server, at raft.Index, where rowSource, key, value row.Row,
) (entry raft.Index, before row.Row) {
	differs := func(i raft.Index) bool {
		rows, ok := k.expectedRows(s, i, where)
		r := findRow(rows, key)
		if ok = ok && !slices.Equal(r.Values, value.Values); ok {
			before = r
		}
		return ok
	}
	first := k.w.FirstDisk().Applied
	same := at
	other := at
	for step := raft.Index(1); ; step *= 2 {
		if other == first {
			return 0, before
		}
		if other -= min(step, other-first); differs(other) {
			break
		}
		same = other
	}
	for same-other > 1 {
		if middle := (same + other) / 2; differs(middle) {
			other = middle
		} else {
			same = middle
		}
	}
	return same, before
}

// differingColumns formats the columns in which r differs from other. A row without values represents a missing row.
func differingColumns(r, other row.Row) string {
	if r.Values == nil {
		return "no such row"
	}
	return describe.Columns(r, func(i int) bool {
		return i >= r.Table.Key && (other.Values == nil || r.Values[i] != other.Values[i])
	})
}

// firstDifference returns the first row that differs between two sorted lists, or that only one of them contains.
func firstDifference(a, b []row.Row) (row.Row, bool) {
	for ; len(a) > 0 && len(b) > 0; a, b = a[1:], b[1:] {
		if order := compareRows(a[0], b[0]); order > 0 {
			return b[0], true
		} else if order < 0 || !slices.Equal(a[0].Values, b[0].Values) {
			return a[0], true
		}
	}
	if rest := append(a, b...); len(rest) > 0 {
		return rest[0], true
	}
	return row.Row{}, false
}

// findRow returns the row of a sorted list that has the same key as key, or a row without values.
func findRow(rows []row.Row, key row.Row) row.Row {
	if i, found := slices.BinarySearchFunc(rows, key, compareRows); found {
		return rows[i]
	}
	return row.Row{}
}

func sortRows(rows []row.Row) []row.Row {
	slices.SortFunc(rows, compareRows)
	return rows
}

func compareRows(a, b row.Row) int {
	if a.Table != b.Table {
		return strings.Compare(a.Table.Name, b.Table.Name)
	}
	return row.CompareKeys(a.Table, a.Values, b.Values)
}
