package sqlite

import (
	"io"
	"strings"

	lib "modernc.org/sqlite/lib"

	"parley/core/row"
	"parley/core/store"
)

// An export decodes rows directly from the database's pages, as the check at startup does (pages.go). It gets the pages
// from SQLite, so they belong to the reader's transaction even if they are still in the WAL.

// exportPages writes all rows to w. If it returns errUnsound, the caller must use exportRows to identify the
// corruption.
func (s *Store) exportPages(c *conn, w *store.SnapshotWriter) error {
	roots, err := c.roots()
	if err != nil {
		return err
	}
	file, err := c.viewPages()
	if err != nil {
		return err
	}
	file.task = s.tasks.Start("creating a snapshot", 0, int64(file.count)*usualPage)
	defer file.task.End()
	emit := func(r row.Row) error {
		// Clone the key, because w compares it with the next row's key, which may be on another page.
		for i, v := range r.Key() {
			r.Values[i].Str = strings.Clone(v.Str)
		}
		return w.Row(r)
	}
	for _, t := range s.tables {
		w.Table(t)
		if root, exists := roots[t.Name]; exists || !t.Later {
			if err := (&pageWalk{pageFile: file, table: t, emit: emit}).walk(root, 0); err != nil {
				return err
			}
		}
	}
	return nil
}

// exportRows writes all rows to w using SQL, which is slower but names a corrupt row.
func (s *Store) exportRows(c *conn, w *store.SnapshotWriter) error {
	for _, t := range s.tables {
		w.Table(t)
		if err := c.rows(t, allSQL(t), w.Row); err != nil {
			return err
		}
	}
	return nil
}

// viewPages opens the pages of c's current transaction.
func (c *conn) viewPages() (*pageFile, error) {
	count, err := c.number("PRAGMA page_count")
	if err != nil {
		return nil, err
	}
	query, err := c.prepare("SELECT data FROM sqlite_dbpage WHERE pgno = ?")
	if err != nil {
		return nil, err
	}
	file, err := pagesOf(pageQuery{query}, count*usualPage) // fails with errUnsound for any other page size
	if err != nil {
		return nil, err
	}
	file.singly = true
	return file, nil
}

// pageQuery reads at most one page at a time, from the beginning of the page.
type pageQuery struct{ query *stmt }

func (q pageQuery) ReadAt(b []byte, offset int64) (n int, err error) {
	err = q.query.ints(offset/usualPage + 1).each(func(s *stmt) error {
		data := lib.Xsqlite3_column_blob(s.conn.tls, s.address, 0)
		n = copy(b, bytesAt(data, lib.Xsqlite3_column_bytes(s.conn.tls, s.address, 0)))
		return nil
	})
	if err == nil && n < len(b) {
		err = io.ErrUnexpectedEOF
	}
	return n, err
}
