package chat

import (
	"fmt"
	"slices"

	"parley/core/chat/internal/codec"
	"parley/core/row"
)

// keyedRow is a value that is stored as one row, under a key of one or two numbers.
type keyedRow interface {
	key() rowKey
	row() row.Row
}

// rowSet holds the values of one table, sorted by key. putRow and removeRow mark rows as changed for the next Flush.
// Use rowSetTable to describe the table if the key starts with the account that owns the row, and unownedRowSetTable
// otherwise.
//
// It has no methods, because Go would compile those of every instantiation again in each package that can reach State.
type rowSet[T keyedRow] []T

func searchRows[T keyedRow](l rowSet[T], key rowKey) (int, bool) {
	return slices.BinarySearchFunc(l, key, func(v T, key rowKey) int {
		own := v.key()
		return slices.Compare(own[:], key[:])
	})
}

func findRow[T keyedRow](l rowSet[T], key rowKey) (v T, found bool) {
	i, found := searchRows(l, key)
	if found {
		v = l[i]
	}
	return v, found
}

// rowsWithPrefix returns the values whose key starts with first. The slice is valid until the next change.
func rowsWithPrefix[T keyedRow](l rowSet[T], first uint64) []T {
	from, _ := searchRows(l, rowKey{first})
	to, _ := searchRows(l, rowKey{first + 1})
	return l[from:to]
}

// rowsOf returns the values that belong to an account. The slice is valid until the next change.
func rowsOf[T keyedRow](l rowSet[T], a *account) []T { return rowsWithPrefix(l, uint64(a.uid)) }

func setRow[T keyedRow](l *rowSet[T], v T) {
	if i, found := searchRows(*l, v.key()); found {
		(*l)[i] = v
	} else {
		*l = slices.Insert(*l, i, v)
	}
}

func putRow[T keyedRow](s *State, l *rowSet[T], v T) {
	setRow(l, v)
	s.touchRow(v.row().Table, v.key())
}

func removeRow[T keyedRow](s *State, l *rowSet[T], key rowKey) {
	if i, found := searchRows(*l, key); found {
		s.touchRow((*l)[i].row().Table, key)
		*l = slices.Delete(*l, i, i+1)
	}
}

func removeRowsOf[T keyedRow](s *State, l *rowSet[T], a *account) {
	for _, v := range slices.Clone(rowsOf(*l, a)) {
		removeRow(s, l, v.key())
	}
}

// rowSetTable defines how to load, store and recover a table that is held in a rowSet and whose rows are deleted with
// their account. It assumes that the table was introduced at feature level Upkeep. read decodes a row and reports
// whether it is valid.
func rowSetTable[T keyedRow](
	t *row.Table, set func(*State) *rowSet[T], read func(*State, []row.Value) (T, bool),
) *table {
	return rowSetTableSince(t, Upkeep, set, read)
}

// rowSetTableSince is rowSetTable for a table that was introduced at the given feature level.
func rowSetTableSince[T keyedRow](
	t *row.Table, level uint8, set func(*State) *rowSet[T], read func(*State, []row.Value) (T, bool),
) *table {
	owned := unownedRowSetTable(t, level, set, read)
	load := owned.loadRow
	owned.loadRow = func(s *State, values []row.Value) error {
		owner := values[0].Int
		if !s.byUID(UID(owner)).isLiving() || load(s, values) != nil {
			return fmt.Errorf("account %d cannot have this row of %s", owner, t.Name)
		}
		return nil
	}
	owned.salvage = salvagedAt(level, owned.loadRow)
	owned.forget = func(s *State, d deletion) { removeRowsOf(s, set(s), d.account) }
	return owned
}

// withIndex makes a table from rowSetTableSince call update after it has loaded or deleted rows of an account, so that
// state that is derived from the rows stays current.
func (t *table) withIndex(level uint8, update func(*State, UID)) *table {
	load := t.loadRow
	forget := t.forget
	t.loadRow = func(s *State, values []row.Value) error {
		err := load(s, values)
		update(s, UID(values[0].Int))
		return err
	}
	t.salvage = salvagedAt(level, t.loadRow)
	t.forget = func(s *State, d deletion) {
		forget(s, d)
		update(s, d.account.uid)
	}
	return t
}

// unownedRowSetTable describes a table whose rows are unaffected by account deletion. level is the feature level that
// introduced the table. read decodes a row and reports whether it is valid.
func unownedRowSetTable[T keyedRow](
	t *row.Table, level uint8, set func(*State) *rowSet[T], read func(*State, []row.Value) (T, bool),
) *table {
	load := func(s *State, values []row.Value) error {
		v, ok := read(s, values)
		if !ok {
			return fmt.Errorf("the row of %s under %d is not valid", t.Name, values[0].Int)
		}
		setRow(set(s), v)
		return nil
	}
	return &table{
		// Rows are validated on load, so the consistency check skips this table.
		Table: t, check: checkedElsewhere,
		loadRow: load, salvage: salvagedAt(level, load), forget: outlivesAccounts,
		rowAt: func(s *State, key rowKey) (row.Row, bool) {
			v, found := findRow(*set(s), key)
			return v.row(), found
		},
		rows: func(s *State, each func(row.Row)) {
			for _, v := range *set(s) {
				each(v.row())
			}
		},
	}
}

// salvagedAt returns a function that recovers a table from a corrupt store with loadValidRows.
func salvagedAt(level uint8, load func(*State, []row.Value) error) func(*mender, []row.Row) {
	return func(m *mender, rows []row.Row) {
		m.loadValidRows(level, func(v []row.Value) error { return load(m.s, v) }, rows)
	}
}

// loadValidRows loads every valid row of a table in a corrupt store. A valid row proves that the cluster had reached
// the feature level that introduced the table, so loadValidRows also raises the state to that level.
func (m *mender) loadValidRows(level uint8, load func([]row.Value) error, rows []row.Row) {
	for _, r := range rows {
		if load(r.Values) == nil {
			m.s.level = max(m.s.level, level)
		}
	}
}

// numberSet is a delta-encoded ascending list of numbers, such as sequence numbers or UIDs. It uses about one byte per
// number.
type numberSet string

// encodeNumberSet encodes the last n numbers of an ascending list.
func encodeNumberSet(list []uint64, n int) numberSet {
	b := make([]byte, 0, 2*keptMentions)
	before := uint64(0)
	for _, seq := range list[max(len(list)-n, 0):] {
		b = codec.AppendNumber(b, seq-before)
		before = seq
	}
	return numberSet(b)
}

func (n numberSet) appendTo(list []uint64) []uint64 {
	for r, seq := (codec.Reader{Rest: []byte(n)}), uint64(0); len(r.Rest) > 0; {
		seq += r.Number()
		list = append(list, seq)
	}
	return list
}

func (n numberSet) list() []uint64 {
	return n.appendTo(make([]uint64, 0, MaxRememberedSeqs+maxAuthors))
}

func (n numberSet) has(seq uint64) bool {
	r := codec.Reader{Rest: []byte(n)}
	at := uint64(0)
	for at < seq && len(r.Rest) > 0 {
		at += r.Number()
	}
	return at == seq
}

func (n numberSet) countAfter(seq uint64) uint64 {
	list := n.list()
	i, _ := slices.BinarySearch(list, seq+1)
	return uint64(len(list) - i)
}

// sortedSet sorts a list in place and removes duplicates.
func sortedSet(list []uint64) []uint64 {
	slices.Sort(list)
	return slices.Compact(list)
}

// inSorted reports whether an ascending list contains n.
func inSorted(list []uint64, n uint64) bool {
	_, found := slices.BinarySearch(list, n)
	return found
}

// difference removes the elements of sorted from list, in place.
func difference(list, sorted []uint64) []uint64 {
	return slices.DeleteFunc(list, func(n uint64) bool { return inSorted(sorted, n) })
}
