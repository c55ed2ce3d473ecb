package chat

import (
	"fmt"
	"slices"

	"parley/core/row"
)

// keyedRow is a value that is stored as one row, under a key of one or two numbers.
type keyedRow interface {
	key() rowKey
	row() row.Row
}

// rowSet holds the values of one table, sorted by key. put and remove mark rows as changed for the next Flush. Use
// rowSetTable to describe the table if the key starts with the account that owns the row, and unownedRowSetTable
// otherwise.
type rowSet[T keyedRow] []T

func (l rowSet[T]) search(key rowKey) (int, bool) {
	return slices.BinarySearchFunc(l, key, func(v T, key rowKey) int {
		own := v.key()
		return slices.Compare(own[:], key[:])
	})
}

func (l rowSet[T]) find(key rowKey) (v T, found bool) {
	i, found := l.search(key)
	if found {
		v = l[i]
	}
	return v, found
}

// withPrefix returns the values whose key starts with first. The slice is valid until the next change.
func (l rowSet[T]) withPrefix(first uint64) []T {
	from, _ := l.search(rowKey{first})
	to, _ := l.search(rowKey{first + 1})
	return l[from:to]
}

// of returns the values that belong to an account. The slice is valid until the next change.
func (l rowSet[T]) of(a *account) []T { return l.withPrefix(uint64(a.uid)) }

func (l *rowSet[T]) set(v T) {
	if i, found := l.search(v.key()); found {
		(*l)[i] = v
	} else {
		*l = slices.Insert(*l, i, v)
	}
}

func (l *rowSet[T]) put(s *State, v T) {
	l.set(v)
	s.touchRow(v.row().Table, v.key())
}

func (l *rowSet[T]) remove(s *State, key rowKey) {
	if i, found := l.search(key); found {
		s.touchRow((*l)[i].row().Table, key)
		*l = slices.Delete(*l, i, i+1)
	}
}

func (l *rowSet[T]) removeAll(s *State, a *account) {
	for _, v := range slices.Clone(l.of(a)) {
		l.remove(s, v.key())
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
	owned.forget = func(s *State, d deletion) { set(s).removeAll(s, d.account) }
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
		set(s).set(v)
		return nil
	}
	return &table{
		// Rows are validated on load, so the consistency check skips this table.
		Table: t, check: checkedElsewhere,
		loadRow: load, salvage: salvagedAt(level, load), forget: outlivesAccounts,
		rowAt: func(s *State, key rowKey) (row.Row, bool) {
			v, found := set(s).find(key)
			return v.row(), found
		},
		rows: func(s *State, each func(row.Row)) {
			for _, v := range *set(s) {
				each(v.row())
			}
		},
	}
}

// withTextColumns returns the row with its last columns set to the given strings.
func withTextColumns(r row.Row, texts ...string) row.Row {
	for i, text := range texts {
		r.Values[len(r.Values)-len(texts)+i].Str = text
	}
	return r
}
