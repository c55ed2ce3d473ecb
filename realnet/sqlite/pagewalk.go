package sqlite

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strings"

	"parley/core/row"
)

// pageWalk goes through a tree, or a part of one, in the order of its keys.
type pageWalk struct {
	*pageFile
	table *row.Table // nil: only the pages matter
	rows  row.Digest
	hot   []row.Row

	emit func(row.Row) error // if set, gets each row instead of rows and hot; the texts point into the page

	first, last []row.Value // keys; nil: there was none
	row, spare  []row.Value // of the row at hand, and of the one before
	id, firstID int64       // the last row or separator of a table with row ids, and the first
	any         bool        // … if there was one
	deep        int         // how far down its leaves are, all of them

	ahead  []byte // pages read, from …
	from   uint32
	levels [deepest][]byte
	spans  []span
	whole  []byte // a payload that does not fit into its page
	buf    []byte // for the bytes of one row
}

type span struct{ from, to int }

// read gives a page, until the next is read. Where one follows the other, more are read at once.
func (w *pageWalk) read(page uint32) ([]byte, error) {
	have := uint32(len(w.ahead) / w.size)
	if page < w.from || page >= w.from+have {
		n := uint32(1)
		if have > 0 && page == w.from+have && !w.singly {
			n = min(uint32(max(1, readAhead/w.size)), w.count-page+1)
		}
		w.ahead = slices.Grow(w.ahead[:0], int(n)*w.size)[:int(n)*w.size]
		w.from = page
		if got, err := w.f.ReadAt(w.ahead, int64(page-1)*int64(w.size)); got < len(w.ahead) {
			w.ahead = w.ahead[:0]
			return nil, fmt.Errorf("read page %d: %w", page, err)
		}
	}
	at := int(page-w.from) * w.size
	return w.ahead[at : at+w.size], nil
}

// walk goes through the tree below a page.
func (w *pageWalk) walk(page uint32, depth int) error {
	n, err := w.open(page)
	switch {
	case err != nil:
		return err
	case depth == deepest, w.table != nil && n.rowid() != w.table.Sequential:
		return errUnsound
	case !n.leaf(): // reading its children takes its place
		w.levels[depth] = append(w.levels[depth][:0], n.page...)
		n.page = w.levels[depth]
	}
	for i := range n.cells {
		cell := n.cell(i)
		if !n.leaf() {
			if err := w.walk(binary.BigEndian.Uint32(cell), depth+1); err != nil {
				return err
			}
			cell = cell[4:]
		}
		if err := w.visit(&n, cell); err != nil {
			return err
		}
	}
	if !n.leaf() {
		return w.walk(n.right, depth+1)
	}
	w.keep()
	return w.level(depth)
}

// level demands that leaves are as far down as those before.
func (w *pageWalk) level(depth int) error {
	if w.deep != 0 && w.deep != depth {
		return errUnsound
	}
	w.deep = depth
	return nil
}

// visit takes a cell: a row, or what separates two children.
func (w *pageWalk) visit(n *treePage, cell []byte) error {
	if n.kind == interiorTable {
		id, _ := sqliteVarint(cell)
		if w.any && w.id > int64(id) {
			return errUnsound
		}
		w.pass(int64(id))
		return nil
	}
	size, k := sqliteVarint(cell)
	cell = cell[k:]
	if n.kind == leafTable {
		id, k := sqliteVarint(cell)
		if cell = cell[k:]; w.any && w.id >= int64(id) {
			return errUnsound
		}
		w.pass(int64(id))
	}
	payload, err := w.payload(n, cell, int(size))
	if err != nil || w.table == nil {
		return err
	}
	if err := w.take(payload); err != nil {
		return err
	}
	if !n.leaf() || len(payload) > w.local(n, len(payload)) {
		w.keep()
	}
	return nil
}

func (w *pageWalk) pass(id int64) {
	if !w.any {
		w.firstID = id
	}
	w.id, w.any = id, true
}

// payload gives all of it, from whatever pages it is in.
func (w *pageWalk) payload(n *treePage, cell []byte, size int) ([]byte, error) {
	local := w.local(n, size)
	if local == size {
		return cell[:size], nil
	}
	next := binary.BigEndian.Uint32(cell[local:])
	w.whole = append(w.whole[:0], cell[:local]...)
	rest := &pageWalk{pageFile: w.pageFile} // reads beside, so that the cells of this page stay
	for role, parent := byte(firstOverflow), n.number; len(w.whole) < size; {
		if !w.use(next) || !w.mapped(next, role, parent) {
			return nil, errUnsound
		}
		b, err := rest.read(next)
		if err != nil {
			return nil, err
		}
		role, parent, next = laterOverflow, next, binary.BigEndian.Uint32(b)
		end := 4 + min(size-len(w.whole), w.usable-4)
		w.whole = append(w.whole, b[4:end]...)
		w.wantPageNumbers(b[end:w.usable])
	}
	if next != 0 {
		return nil, errUnsound
	}
	return w.whole, nil
}

// take compares a row with its sum and counts it in.
func (w *pageWalk) take(payload []byte) error {
	t := w.table
	w.row, w.spare = w.spare, w.row
	if w.row == nil {
		w.row = make([]row.Value, len(t.Columns))
	}
	sum, ok := w.decode(payload)
	if !ok {
		return errUnsound
	}
	r := row.Row{Table: t, Values: w.row}
	var got uint32
	var hash [2]uint64
	if w.emit == nil {
		got, hash, w.buf = r.Marks(w.buf)
	} else {
		got, w.buf = r.SumIn(w.buf)
	}
	if sum != int64(got) || w.last != nil && row.CompareKeys(t, w.last, r.Key()) >= 0 {
		return errUnsound
	}
	w.rows.AddHash(hash)
	if w.last = r.Key(); w.first == nil {
		w.first = cloned(t, w.last)
	}
	if w.emit != nil {
		return w.emit(r)
	}
	if t.Hot {
		w.hot = append(w.hot, row.Row{Table: t, Values: cloned(t, r.Values)})
	}
	return nil
}

// keep makes the last key one that outlasts the page it is in.
func (w *pageWalk) keep() {
	if w.last != nil && slices.ContainsFunc(w.table.Columns[:w.table.Key], func(c row.Column) bool { return c.Kind != row.Int }) {
		w.last = cloned(w.table, w.last)
	}
}

func cloned(t *row.Table, values []row.Value) []row.Value {
	values = slices.Clone(values)
	for i := range values {
		values[i].Str = strings.Clone(values[i].Str)
	}
	return values
}
