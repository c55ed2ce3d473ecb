package sqlite

import (
	"cmp"
	"fmt"
	"slices"

	"parley/core/row"
)

// Effects are carried out grouped by table and in key order, because rows written side by side share
// pages: several times cheaper than in the order of the log. Effects on one key come to what they
// come to in their order. The result is the same.

// net is what the effects on one key come to.
type net struct {
	row   row.Row // as it is afterwards; if gone, the key counts only
	gone  bool
	fresh bool // the first was an Insert: there must be no old row
}

// writes is what is left to be done in a table once rows that are gone are deleted.
type writes struct {
	insert  []summed // new
	replace []summed // there is an old one, which is hot
	update  []summed // there is an old one
}

// apply carries out effects and counts them into the digest.
func (c *conn) apply(tables []*row.Table, effects []row.Effect, digest *row.Digest) error {
	sizes, groups := make([]int, len(tables)), make([][]row.Effect, len(tables))
	for _, e := range effects {
		i := slices.Index(tables, e.Row.Table)
		if i < 0 {
			return fmt.Errorf("table %s is not in the catalogue", e.Row.Table.Name)
		}
		sizes[i]++
	}
	for i, n := range sizes {
		groups[i] = make([]row.Effect, 0, n)
	}
	for _, e := range effects {
		i := slices.Index(tables, e.Row.Table)
		groups[i] = append(groups[i], e)
	}
	for i, t := range tables {
		if err := c.applyTable(t, groups[i], digest); err != nil {
			return fmt.Errorf("table %s: %w", t.Name, err)
		}
	}
	return nil
}

func (c *conn) applyTable(t *row.Table, effects []row.Effect, digest *row.Digest) error {
	if len(effects) == 0 {
		return nil
	}
	nets, err := collect(t, effects)
	if err != nil {
		return err
	}
	room := make([]summed, 0, len(nets)) // for what most of them come to
	prepare, w := c.prepareNet, writes{insert: room}
	if t.Hot {
		prepare, w = c.prepareKnown, writes{replace: room}
	}
	for i := range nets {
		if err := prepare(&nets[i], &w, digest); err != nil {
			return err
		}
	}
	for _, s := range w.update {
		if err := c.update(s); err != nil {
			return err
		}
	}
	if err := c.replace(t, len(w.replace), func(i int) summed { return w.replace[i] }); err != nil {
		return err
	}
	return c.insert(t, len(w.insert), func(i int) summed { return w.insert[i] })
}

// marks gives r with its sum, and its hash.
func (c *conn) marks(r row.Row) (s summed, hash [2]uint64) {
	s.row = r
	s.sum, hash, c.buf = r.Marks(c.buf)
	return s, hash
}

// prepareNet looks up the old row and counts it out of the digest, and the new one in. What is to be written
// it adds to w.
func (c *conn) prepareNet(n *net, w *writes, digest *row.Digest) error {
	var old row.Row
	found := false
	if !n.fresh || n.gone { // else the database itself refuses a second one
		var err error
		if old, found, err = c.find(n.row); err != nil {
			return err
		}
	}
	switch {
	case found && n.fresh:
		return fmt.Errorf("insert of row %s, which is there already", showKey(n.row))
	case !found && n.gone, found && !n.gone && slices.Equal(old.Values, n.row.Values):
		return nil
	}
	if found {
		digest.Remove(old)
		c.shed += weight(old)
	}
	if n.gone {
		return c.remove(old)
	}
	now, hash := c.marks(n.row)
	digest.AddHash(hash)
	if found {
		w.update = append(w.update, now)
		c.shed -= weight(n.row)
	} else {
		w.insert = append(w.insert, now)
	}
	return nil
}

// prepareKnown is prepareNet for hot tables, which c.known keeps: a row whose hash it has is not read.
func (c *conn) prepareKnown(n *net, w *writes, digest *row.Digest) error {
	var was [2]uint64
	known := c.known.find(n.row)
	found := known != nil
	if found {
		was = known.hash
	} else if !n.fresh || n.gone {
		old, there, err := c.find(n.row)
		if err != nil {
			return err
		}
		if there {
			found, was = true, old.Hash()
		}
	}
	switch {
	case found && n.fresh:
		return fmt.Errorf("insert of row %s, which is there already", showKey(n.row))
	case n.gone && found:
		digest.RemoveHash(was)
		c.known.forget()
		return c.remove(n.row)
	case n.gone:
		return nil
	}
	now, hash := c.marks(n.row)
	c.known.set(known, hash)
	if found { // written even if the hash is the same: somebody may have chosen the two rows for that
		digest.RemoveHash(was)
		w.replace = append(w.replace, now)
	} else {
		w.insert = append(w.insert, now)
	}
	digest.AddHash(hash)
	return nil
}

// collect sorts effects on one table by key and folds those on the same key.
func collect(t *row.Table, effects []row.Effect) ([]net, error) {
	for i := range effects {
		e := &effects[i]
		if n := len(e.Row.Values); n != len(t.Columns) && !(e.Op == row.Delete && n >= t.Key) {
			return nil, fmt.Errorf("row of %d columns, want %d", n, len(t.Columns))
		}
	}
	nets := make([]net, 0, len(effects))
	for i, at := range byKey(t, effects) {
		e := &effects[at]
		if i == 0 || row.CompareKeys(t, nets[len(nets)-1].row.Values, e.Row.Values) != 0 {
			nets = append(nets, net{row: e.Row, gone: e.Op == row.Delete, fresh: e.Op == row.Insert})
			continue
		}
		n := &nets[len(nets)-1]
		if e.Op == row.Insert && !n.gone {
			return nil, fmt.Errorf("insert of row %s, which is there already", showKey(e.Row))
		}
		n.row, n.gone = e.Row, e.Op == row.Delete
	}
	return nets, nil
}

// byKey gives the positions of effects on t in the order of their keys, and for one key as they are.
func byKey(t *row.Table, effects []row.Effect) []int32 {
	order := make([]int32, len(effects))
	sorted := true
	for i := range order {
		order[i] = int32(i)
		sorted = sorted && (i == 0 || row.CompareKeys(t, effects[i-1].Row.Values, effects[i].Row.Values) <= 0)
	}
	if !sorted {
		slices.SortFunc(order, func(a, b int32) int {
			if c := row.CompareKeys(t, effects[a].Row.Values, effects[b].Row.Values); c != 0 {
				return c
			}
			return cmp.Compare(a, b)
		})
	}
	return order
}
