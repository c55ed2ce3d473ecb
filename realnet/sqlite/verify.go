package sqlite

import (
	"errors"

	"parley/core/raft"
	"parley/core/row"
	"parley/core/store"
)

// verify reads the whole database before anything is believed of it, and gives what it holds. Each row
// has its sum; rows that are missing, or old ones that are back, are found by the chain of the log and
// the digest; what the searches go by, and the pages themselves, by order and by what is where in them. Rows are
// read from the pages, beside the log. If anything is wrong SQLite reads them all, and says what.
func (s *Store) verify() error {
	h, rec := &s.head, &s.found
	*rec = store.Recovered{
		Raft: raft.Recovered{Hard: h.hard, Compact: h.compact, Applied: h.applied},
		Seq:  h.seq, Boot: s.boot, Digest: h.digest, Copy: h.copied,
	}
	var err error
	if rec.Raft.Members, err = s.id.members(); err != nil {
		return err
	}
	roots, err := s.w.roots()
	if err != nil {
		return judged(StateDamaged, err)
	}
	var hot []row.Row
	pages := make(chan error, 1)
	go func() {
		var err error
		hot, err = s.readPages(roots)
		pages <- err
	}()
	rec.Raft.Entries, err = s.w.readLog(h)
	sound := <-pages == nil
	switch {
	case err != nil:
		return judged(EntryDamaged, err)
	case sound:
		rec.Hot = hot
		return nil
	}
	return judged(StateDamaged, s.verifyRows(rec))
}

// verifyRows reads all replicated rows, and gives rec the hot ones.
func (s *Store) verifyRows(rec *store.Recovered) error {
	if s.head.digest == condemned {
		return damaged("its data was marked for replacement, because it differs from the other servers'")
	}
	var digest row.Digest
	for _, t := range s.tables {
		hot, err := s.w.verifyTable(t, &digest)
		if err != nil {
			return err
		}
		rec.Hot = append(rec.Hot, hot...)
	}
	if digest != s.head.digest {
		return damaged("the database has digest %v, but %v was recorded", digest, s.head.digest)
	}
	return s.w.checkPages()
}

// verifyTable reads all rows of t and counts them into the digest. It gives the rows of a hot table.
func (c *conn) verifyTable(t *row.Table, digest *row.Digest) (hot []row.Row, err error) {
	if lacks, err := c.lacks(t); lacks || err != nil {
		return nil, err
	}
	all, err := c.prepare(allSQL(t))
	if err != nil {
		return nil, err
	}
	var last []row.Value
	err = all.ints().each(func(s *stmt) error {
		r, err := columnsOf(t, s)
		if err != nil {
			return err
		}
		var sum uint32
		var hash [2]uint64
		sum, hash, c.buf = r.Marks(c.buf)
		if got, ok := s.column(len(t.Columns), row.Int); !ok || got.Int != int64(sum) {
			return badSum(r)
		}
		if last != nil && row.CompareKeys(t, last, r.Key()) >= 0 {
			return damaged("table %s: row %s is out of order", t.Name, showKey(r))
		}
		last = r.Key()
		digest.AddHash(hash)
		if t.Hot {
			hot = append(hot, r)
		}
		return nil
	})
	return hot, err
}

// errPages is what a quick_check that found something comes to.
var errPages = errors.New("found by quick_check")

// checkPages looks at how the pages hang together: what is free, what is used once, what is in order.
func (c *conn) checkPages() error {
	s, err := c.prepare("PRAGMA quick_check(3)")
	if err != nil {
		return err
	}
	return s.ints().each(func(s *stmt) error {
		if text, _ := s.column(0, row.Text); text.Str != "ok" {
			return &Refused{Reason: Damaged, Text: "corrupt database: " + text.Str, Hint: hints[StateDamaged], Err: errPages}
		}
		return nil
	})
}
