package chat

import (
	"fmt"
	"slices"

	"parley/core/row"
)

// accountRow is a value that is stored as one row. The first number of its key is a living account.
type accountRow interface {
	key() rowKey
	row() row.Row
}

// rowSet holds the values of one table, by key. Its methods note their changes for the next Flush.
type rowSet[T accountRow] []T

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

// of gives the values of one account. They are good until the next change.
func (l rowSet[T]) of(a *account) []T {
	from, _ := l.search(rowKey{uint64(a.uid)})
	to, _ := l.search(rowKey{uint64(a.uid) + 1})
	return l[from:to]
}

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

// rowSetTable describes a table of level Upkeep whose rows end with their account. read says whether a row can stand.
func rowSetTable[T accountRow](t *row.Table, set func(*State) *rowSet[T], read func(*State, []row.Value) (T, bool)) *table {
	load := func(s *State, values []row.Value) error {
		if a := s.byUID(UID(values[0].Int)); a != nil && a.ended == 0 {
			if v, ok := read(s, values); ok {
				set(s).set(v)
				return nil
			}
		}
		return fmt.Errorf("account %d cannot have this row of %s", values[0].Int, t.Name)
	}
	return &table{
		Table: t, check: checkedElsewhere, // when they are loaded
		loadRow: load, salvage: salvagedAt(Upkeep, load),
		forget: func(s *State, d deletion) { set(s).removeAll(s, d.account) },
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

// withTexts fills the last columns of a row.
func withTexts(r row.Row, texts ...string) row.Row {
	for i, text := range texts {
		r.Values[len(r.Values)-len(texts)+i].Str = text
	}
	return r
}
