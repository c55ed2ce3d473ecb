package sqlite

import (
	"fmt"
	"time"

	"parley/core/row"
	"parley/core/store"
)

// fill inserts all rows of a snapshot, in batches of as many rows as one statement accepts.
func (c *conn) fill(tables []*row.Table, s store.Snapshot, from store.Pieces) error {
	b := rowBatch{conn: c}
	if err := store.ScanSnapshot(s, from, tables, stringOf, b.add); err != nil {
		return err
	}
	return b.flush()
}

// rowBatch holds copies of rows of one table until they are inserted, and then reuses their memory.
type rowBatch struct {
	conn   *conn
	rows   []summed
	values []row.Value
	texts  []byte
}

func (b *rowBatch) add(r row.Row) error {
	if len(b.rows) == portions[0] || (len(b.rows) > 0 && b.rows[0].row.Table != r.Table) {
		if err := b.flush(); err != nil {
			return err
		}
	}
	b.values = append(b.values, r.Values...)
	r.Values = b.values[len(b.values)-len(r.Values):]
	for i, v := range r.Values {
		if v.Str != "" {
			b.texts = append(b.texts, v.Str...)
			r.Values[i].Str = stringOf(b.texts[len(b.texts)-len(v.Str):])
		}
	}
	b.rows = append(b.rows, b.conn.summed(r))
	return nil
}

func (b *rowBatch) flush() error {
	if len(b.rows) == 0 {
		return nil
	}
	err := b.conn.insert(b.rows[0].row.Table, len(b.rows), func(i int) summed { return b.rows[i] })
	b.rows = b.rows[:0]
	b.values = b.values[:0]
	b.texts = b.texts[:0]
	return err
}

// largestWithoutWAL is the size limit, in bytes, for installing a snapshot without a WAL. Such a snapshot certainly
// fits in maxWipablePages. A larger database must have the zeroing of unused page space turned off, which only a
// checkpoint does.
const largestWithoutWAL = maxWipablePages * usualPage / 8

// withoutWAL commits the open transaction of a database that is still being built, runs work in a transaction that
// writes directly to the database file, and opens another. Such a database is discarded after a crash, so a WAL would
// only double the writes and the disk space. The journal in memory stays small, because SQLite does not journal pages
// that it appends.
func (c *conn) withoutWAL(work func() error) error {
	if err := c.switchJournal("memory"); err != nil {
		return err
	}
	if err := work(); err != nil {
		return err
	}
	return c.switchJournal("wal")
}

func (c *conn) switchJournal(mode string) error {
	if err := c.exec("COMMIT"); err != nil {
		return err
	}
	got, err := c.one("PRAGMA journal_mode=" + mode)
	if err != nil {
		return err
	}
	if len(got) == 0 || got[0] != mode {
		return fmt.Errorf("pragma journal_mode is %v, want %q", got, mode)
	}
	return c.exec("BEGIN IMMEDIATE")
}

// settleInstall waits for the checkpoint of a large snapshot. Otherwise the next save would wait for it, under the time
// limit of an ordinary save and when the server may already be a voter.
func (s *Store) settleInstall() error {
	size, _ := s.walSize() // the checkpoint reports such an error
	if size <= s.walMost()*walHigh {
		return nil
	}
	task := s.tasks.Start("checkpointing the snapshot", 0, size)
	defer task.End()
	copier := at[gapWiper](s.copier.wiper)
	writer := at[gapWiper](s.w.wiper)
	newBytes := func() int64 { return copier.written.Swap(0) + writer.written.Swap(0) }
	newBytes()
	settled := make(chan error, 1)
	go func() { settled <- s.settle() }()
	for {
		select {
		case err := <-settled:
			return err
		case <-time.After(200 * time.Millisecond):
			task.Add(newBytes())
		}
	}
}
