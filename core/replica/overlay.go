package replica

import (
	"cmp"
	"slices"

	"parley/core/raft"
	"parley/core/row"
	"parley/core/store"
)

// overlay holds the cold rows that are applied but perhaps not stored yet, so that a read never
// waits for a sync: what the store answers is merged with what stands here.
type overlay struct {
	// entries are in log order. All those above floor are there.
	entries []overlayEntry
	floor   raft.Index
	free    []row.Effect // what is left of the block that copies of effects are cut from
}

type overlayEntry struct {
	index   raft.Index
	effects []row.Effect
}

func (o *overlay) add(index raft.Index, effects []row.Effect) {
	if len(effects) == 0 {
		return
	}
	if len(o.free) < len(effects) {
		o.free = make([]row.Effect, max(128, len(effects)))
	}
	own := o.free[:len(effects):len(effects)]
	o.free = o.free[len(effects):]
	copy(own, effects)
	o.entries = append(o.entries, overlayEntry{index, own})
}

// drop forgets what every view asked for from now on will contain.
func (o *overlay) drop(upTo raft.Index) {
	if upTo <= o.floor {
		return
	}
	o.floor = upTo
	n := 0
	for n < len(o.entries) && o.entries[n].index <= upTo {
		n++
	}
	o.entries = slices.Delete(o.entries, 0, n)
}

// find gives the row in r that the entry at index made.
func (o *overlay) find(r row.Range, index raft.Index) (row.Row, bool) {
	i, ok := slices.BinarySearchFunc(o.entries, index, func(e overlayEntry, i raft.Index) int { return cmp.Compare(e.index, i) })
	if !ok {
		return row.Row{}, false
	}
	for _, f := range o.entries[i].effects {
		if f.Op != row.Delete && f.Row.Table == r.Table && within(r, f.Row) {
			return f.Row, true
		}
	}
	return row.Row{}, false
}

// merge brings rows, which a view at index at gave for r, up to the present. A range with a limit can come out short: see shortenedAt.
func (o *overlay) merge(r row.Range, at raft.Index, rows []row.Row) []row.Row {
	invariant(at >= o.floor, "view at %d, overlay begins after %d", at, o.floor)
	changed := false
	for _, e := range o.entries {
		if e.index <= at {
			continue
		}
		for _, f := range e.effects {
			if f.Row.Table == r.Table && within(r, f.Row) {
				if !changed {
					rows, changed = slices.Clone(rows), true
				}
				rows = change(rows, f)
			}
		}
	}
	if !changed {
		return rows
	}
	slices.SortStableFunc(rows, func(a, b row.Row) int {
		c := row.CompareKeys(r.Table, a.Values, b.Values)
		if r.Desc {
			return -c
		}
		return c
	})
	if r.Limit > 0 && len(rows) > r.Limit {
		rows = rows[:r.Limit]
	}
	return rows
}

// shortenedAt gives the last entry that deletes from a range which the store has answered only up to its limit, or 0 if there is none.
// merge cannot fill such a range up again, so its result looks as if no more rows followed.
func (o *overlay) shortenedAt(ranges []row.Range, answer store.Rows) (last raft.Index) {
	for i, r := range ranges {
		if r.Limit == 0 || len(answer.Sets[i]) < r.Limit {
			continue
		}
		deletes := func(f row.Effect) bool { return f.Op == row.Delete && f.Row.Table == r.Table && within(r, f.Row) }
		for _, e := range o.entries {
			if e.index > max(answer.Index, last) && slices.ContainsFunc(e.effects, deletes) {
				last = e.index
			}
		}
	}
	return last
}

func change(rows []row.Row, f row.Effect) []row.Row {
	if f.Op != row.Insert {
		same := func(r row.Row) bool { return row.CompareKeys(r.Table, r.Key(), f.Row.Key()) == 0 }
		rows = slices.DeleteFunc(rows, same)
	}
	if f.Op != row.Delete {
		rows = append(rows, f.Row)
	}
	return rows
}

// within says whether v, of which the key may be all there is, lies in r.
func within(r row.Range, v row.Row) bool {
	if r.Table.Key == 2 && v.Values[0].Int != r.Eq {
		return false
	}
	n := v.Values[r.Table.Key-1].Int
	return r.From <= n && n <= r.To
}

func (o *overlay) clone() overlay {
	return overlay{entries: slices.Clone(o.entries), floor: o.floor}
}
