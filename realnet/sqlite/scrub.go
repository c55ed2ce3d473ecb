package sqlite

import (
	"errors"
	"fmt"

	"parley/core/raft"
	"parley/core/row"
	"parley/core/store"
)

// scrubbing is where Scrub goes on: in which table, the log being the first, and behind which key. Behind the last
// table comes the count.
type scrubbing struct {
	table int
	after []row.Value
}

// Scrub implements store.Store: sums of rows, and of the log also the chain within a piece. While it goes from
// piece to piece rows come and change, so whether all are there is looked at once a round, in one view. What seems
// damaged is looked at twice, as at a start (confirm_corruption.go).
func (s *Store) Scrub(n int) (found store.Scrubbed, err error) {
	was := s.scrubbing
	found, err = s.scrub(n)
	if err != nil || found.Verdict == Clean {
		return found, err
	}
	s.gate.enter(true) // so that no purge replaces the database meanwhile
	err = s.usable()
	if err == nil {
		err = errors.Join(s.renewReaders(), s.readable())
	}
	s.gate.leave(true)
	if err != nil {
		return store.Scrubbed{}, ending(fmt.Errorf("recheck the suspected corruption: %w", err))
	}
	s.scrubbing = was
	if found, err = s.scrub(n); found.Verdict == StateDamaged {
		s.rotten.Store(&found.Why)
	}
	return found, err
}

func (s *Store) scrub(n int) (found store.Scrubbed, err error) {
	at := &s.scrubbing
	tables := append([]*row.Table{logTable}, s.tables...)
	if at.table == len(tables) {
		at.table = 0
		return s.count()
	}
	t, verdict, bad := tables[at.table], StateDamaged, raft.Index(0)
	err = s.view(false, func(c *conn, h head) error {
		last, more, err := c.reread(t, &h, at.after, n)
		if at.after = last; !more { // nor behind damage: the rest of the table is for the next round
			at.table, at.after = at.table+1, nil
		}
		if t == logTable {
			if verdict, bad = EntryDamaged, h.last.Index; len(last) > 0 {
				bad = min(bad, max(raft.Index(last[0].Int), h.compact.Index)+raft.Index(n))
			}
		}
		return err
	})
	if found, err = scrubbed(verdict, bad, err); err != nil {
		return found, fmt.Errorf("scrub table %s: %w", t.Name, err)
	}
	return found, nil
}

// reread reads the next n rows of t. It gives the last key that was intact, and whether there may be more behind it.
func (c *conn) reread(t *row.Table, h *head, after []row.Value, n int) (last []row.Value, more bool, err error) {
	last = after
	var next raft.Index // where the log must go on; 0: anywhere
	if t == logTable && len(last) > 0 && raft.Index(last[0].Int) >= h.compact.Index {
		next = raft.Index(last[0].Int) + 1
	}
	count := 0
	err = c.piece(t, after, n, func(r row.Row) error {
		if next != 0 && r.Values[0].Int != int64(next) {
			return damaged("log: entry %d is missing", next)
		}
		next, count, last = 0, count+1, r.Key()
		return nil
	})
	return last, err == nil && count == n, err
}

// count compares what is there with the digest, and the log with its ends. It is as much work as a snapshot, and rests
// like one while there are saves.
func (s *Store) count() (found store.Scrubbed, err error) {
	verdict, last := EntryDamaged, raft.Index(0)
	err = s.view(true, func(c *conn, h head) error {
		last = h.last.Index
		if err := c.countLog(&h); err != nil || h.digest == condemned {
			return err
		}
		verdict, last = StateDamaged, 0
		return s.countRows(c, h.digest)
	})
	if found, err = scrubbed(verdict, last, err); err != nil {
		return found, fmt.Errorf("count what is there: %w", err)
	}
	return found, nil
}

func (c *conn) countLog(h *head) error {
	entries, err := c.one("SELECT count(*) FROM log")
	if err != nil {
		return err
	}
	if want := int64(h.last.Index - h.compact.Index); entries[0] != want {
		return damaged("log: %v entries are there, want %d", entries[0], want)
	}
	return nil
}

func (s *Store) countRows(c *conn, want row.Digest) error {
	var got row.Digest
	pace, n := s.pace(), 0
	for _, t := range s.tables {
		if err := c.rows(t, allSQL(t), func(r row.Row) error {
			got.Add(r)
			if n++; n%restEvery == 0 {
				return pace.rest()
			}
			return nil
		}); err != nil {
			return err
		}
	}
	if got != want {
		return damaged("the database has digest %v, but %v was recorded", got, want)
	}
	return nil
}

// restEvery is after how many rows the count looks whether to rest.
const restEvery = 1024

// scrubbed tells damage, which gets a verdict and lies in the log at an entry or below, from a disk that cannot be read.
func scrubbed(verdict Verdict, at raft.Index, err error) (store.Scrubbed, error) {
	var refused *Refused
	if err = judged(verdict, err); errors.As(err, &refused) {
		return store.Scrubbed{Verdict: verdict, Why: refused.Error(), Entry: at}, nil
	}
	return store.Scrubbed{}, err
}

// piece gives fn n rows of t at most, those behind a key.
func (c *conn) piece(t *row.Table, after []row.Value, n int, fn func(row.Row) error) error {
	if lacks, err := c.lacks(t); lacks || err != nil {
		return err
	}
	key := keyColumns(t)
	where := ""
	if after != nil {
		where = fmt.Sprintf(" WHERE (%s) > (%s)", list(t, key), marks(len(key)))
	}
	s, err := c.prepare(selectSQL(t) + where + " ORDER BY " + list(t, key) + " LIMIT ?")
	if err != nil {
		return err
	}
	var prev raft.Entry
	return s.ints().add(t.Columns, after).int(int64(n)).each(func(s *stmt) error {
		r, err := decode(t, s)
		if err != nil {
			return err
		}
		if t == logTable {
			e, err := entryOf(r)
			if err != nil {
				return err
			}
			if prev.Index != 0 && (e.Index != prev.Index+1 || e.Chain != raft.ChainNext(prev.Chain, &e)) {
				return damaged("log: entry %d does not continue the chain of %d", e.Index, prev.Index)
			}
			prev = e
		}
		return fn(r)
	})
}

// marks are n places for values.
func marks(n int) string {
	s := "?"
	for ; n > 1; n-- {
		s += ", ?"
	}
	return s
}
