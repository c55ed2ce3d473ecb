package sqlite

import (
	"errors"
	"fmt"
	"slices"

	"parley/core/row"
	"parley/core/store"
)

// readers is how many answers are worked on at the same time. On few cores more would only wait for
// each other.
const readers = 3

// view runs fn in one transaction of a reader: all it reads is of one applied index.
// Long ones are those that nobody should wait for.
func (s *Store) view(long bool, fn func(c *conn, h head) error) (err error) {
	defer func() { err = endingInUse(err) }()
	if err := s.ready(); err != nil {
		return err
	}
	s.gate.enter(long)
	defer s.gate.leave(long)
	c, err := s.reader()
	defer func() { s.readers <- c }()
	if err != nil {
		return err
	}
	if err := c.run("BEGIN"); err != nil {
		return err
	}
	h, err := c.readHead()
	if err == nil {
		err = fn(c, h)
	}
	return errors.Join(err, c.run("COMMIT"))
}

// reader takes a connection from the pool. The first users of a place open it.
func (s *Store) reader() (*conn, error) {
	c := <-s.readers
	if err := s.usable(); err != nil || c != nil {
		return c, err
	}
	c, err := connect(s.disk, s.path, reading)
	if err != nil {
		return nil, fmt.Errorf("open reader: %w", err)
	}
	return c, nil
}

// renewReaders closes the connections in the pool: what they have in memory may not be what the disk has.
func (s *Store) renewReaders() (err error) {
	for range readers {
		err = errors.Join(err, closeReader(<-s.readers))
		s.readers <- nil
	}
	return err
}

// Rows implements store.Store.
func (s *Store) Rows(ranges []row.Range) (store.Rows, error) {
	answer := store.Rows{Sets: make([][]row.Row, len(ranges))}
	err := s.view(false, func(c *conn, h head) (err error) {
		answer.Index = h.applied
		for i := 0; i < len(ranges) && err == nil; {
			if n := together(ranges[i:]); n > 1 {
				err = c.rangesOf(s.tables, ranges[i:i+n], answer.Sets[i:i+n])
				i += n
				continue
			}
			answer.Sets[i], err = c.rangeOf(s.tables, ranges[i])
			i++
		}
		return err
	})
	if err != nil {
		return store.Rows{}, fmt.Errorf("read rows: %w", err)
	}
	return answer, nil
}

// rangesAtOnce is how many ranges one statement reads. A history asks for each of its messages by
// itself, and a statement costs as much as reading some rows.
const rangesAtOnce = 16

// together is how many of the first ranges one statement can read: they go up along the one key column
// of a table.
func together(ranges []row.Range) int {
	for i, r := range ranges {
		plain := r.Table.Key == 1 && !r.Desc && r.Limit == 0 && r.From <= r.To
		if !plain || i == rangesAtOnce || i > 0 && (r.Table != ranges[0].Table || r.From <= ranges[i-1].To) {
			return i
		}
	}
	return len(ranges)
}

// rangesOf reads ranges that go together into sets.
func (c *conn) rangesOf(tables []*row.Table, ranges []row.Range, sets [][]row.Row) error {
	t := ranges[0].Table
	if err := rangeable(tables, t); err != nil {
		return err
	}
	args := make([]int64, 0, 2*rangesAtOnce)
	for _, r := range ranges {
		args = append(args, r.From, r.To)
	}
	for len(args) < 2*rangesAtOnce {
		args = append(args, 1, 0) // nothing
	}
	if c.several[t] == "" {
		c.several[t] = rangesSQL(t, rangesAtOnce)
	}
	return c.rows(t, c.several[t], func(found row.Row) error {
		key := found.Values[0].Int
		i := slices.IndexFunc(ranges, func(r row.Range) bool { return r.From <= key && key <= r.To })
		if n := len(sets[i]); n > 0 && sets[i][n-1].Values[0].Int >= key {
			return damaged("table %s: row %s is out of order", t.Name, showKey(found))
		}
		sets[i] = append(sets[i], found)
		return nil
	}, args...)
}

func (c *conn) rangeOf(tables []*row.Table, r row.Range) (set []row.Row, err error) {
	if err := rangeable(tables, r.Table); err != nil {
		return nil, err
	}
	limit := int64(-1)
	if r.Limit > 0 {
		limit = int64(r.Limit)
	}
	args := []int64{r.From, r.To, limit}
	if r.Table.Key == 2 {
		args = []int64{r.Eq, r.From, r.To, limit}
	}
	kind := rangeKind{r.Table, r.Desc}
	if c.ranges[kind] == "" {
		c.ranges[kind] = rangeSQL(r.Table, r.Desc)
	}
	err = c.rows(r.Table, c.ranges[kind], func(found row.Row) error {
		set = append(set, found)
		return nil
	}, args...)
	return set, err
}

// rangeKind tells the statements of rangeOf apart.
type rangeKind struct {
	table *row.Table
	desc  bool
}

// rangeable refuses a table that is not known, or whose key is not one or two integers.
func rangeable(tables []*row.Table, t *row.Table) error {
	if !slices.Contains(tables, t) || t.Key > 2 {
		return fmt.Errorf("no range over table %s with a key of %d columns", t.Name, t.Key)
	}
	for _, c := range t.Columns[:t.Key] {
		if c.Kind != row.Int {
			return fmt.Errorf("no range over table %s along %s", t.Name, c.Name)
		}
	}
	return nil
}
