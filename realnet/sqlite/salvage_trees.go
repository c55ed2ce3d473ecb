package sqlite

import (
	"encoding/binary"
	"slices"
	"sync/atomic"

	"parley/core/row"
)

// Nothing refers to some rows, such as the one that makes an account a guest, so their loss can't be deduced from the
// rows that remain. This file finds out which tables may have lost rows. The digest shows whether any row is lost, and
// a strict walk of each table's B-tree shows where.

// incompleteTables returns the tables of which left.Rows may not have all rows.
func (g *rowSalvager) incompleteTables(left *Remains, tables []*row.Table) []*row.Table {
	var digest row.Digest
	salvaged := map[*row.Table]int{}
	for _, r := range left.Rows {
		salvaged[r.Table]++
		digest.Add(r)
	}
	if left.Known && digest == left.Recover.Digest {
		return nil
	}
	file := &pageFile{f: &g.pageOverlay, size: g.pageSize, usable: g.pageSize, count: g.pageCount, singly: true,
		used: make([]atomic.Uint32, g.pageCount/32+1)}
	roots := map[string]uint32{}
	if (&pageWalk{pageFile: file}).readSchema(1, roots) != nil {
		return tables
	}
	broken := slices.DeleteFunc(slices.Clone(tables), func(t *row.Table) bool {
		root, exists := roots[t.Name]
		if !exists {
			return t.Later // it is created on first use
		}
		// The counts differ if a page that is readable now could not be read during the scan.
		stored := 0
		w := &pageWalk{pageFile: file, table: t, emit: func(row.Row) error {
			stored++
			return nil
		}}
		return w.walk(root, 0) == nil && stored == salvaged[t]
	})
	// If all trees are intact but the digest differs, a write was lost or a repair has rebuilt the trees.
	if left.Known && len(broken) == 0 {
		return tables
	}
	return broken
}

// ReadAt reads one whole page.
func (l *pageOverlay) ReadAt(b []byte, offset int64) (int, error) {
	if err := l.readPage(uint32(offset/int64(l.pageSize))+1, b); err != nil {
		return 0, err
	}
	return len(b), nil
}

// readSchema adds the root pages of the tables that are listed below a page of sqlite_schema.
func (w *pageWalk) readSchema(page uint32, roots map[string]uint32) error {
	n, err := w.open(page)
	if err != nil || !n.rowid() {
		return errUnsound
	}
	for _, child := range n.children() {
		if err := w.readSchema(child, roots); err != nil {
			return err
		}
	}
	for i := 0; i < n.cells && n.leaf(); i++ {
		size, sizeBytes := sqliteVarint(n.cell(i))
		_, idBytes := sqliteVarint(n.cell(i)[sizeBytes:])
		record, err := w.payload(&n, n.cell(i)[sizeBytes+idBytes:], int(size))
		if err != nil || !addRoot(record, roots) {
			return errUnsound
		}
	}
	return nil
}

// addRoot decodes a record of sqlite_schema, and reports whether it is valid. The record has no checksum, but it
// contains a table's name twice.
func addRoot(record []byte, roots map[string]uint32) bool {
	headerSize, n := sqliteVarint(record)
	if n == 0 || headerSize < uint64(n) || headerSize > uint64(len(record)) {
		return false
	}
	header := record[n:headerSize]
	body := record[headerSize:]
	var fields [4][]byte // type, name, tbl_name and rootpage
	for i := range fields {
		size, n := sqliteVarint(header) // up to 4, the serial type of an integer is its size
		if size >= 13 {
			size = (size - 13) / 2
		}
		if n == 0 || size > uint64(len(body)) {
			return false
		}
		header = header[n:]
		fields[i] = body[:size]
		body = body[size:]
	}
	if string(fields[0]) == "index" {
		return true
	}
	if string(fields[0]) != "table" || !slices.Equal(fields[1], fields[2]) || len(fields[3]) > 4 {
		return false
	}
	var root [4]byte
	copy(root[len(root)-len(fields[3]):], fields[3])
	roots[string(fields[1])] = binary.BigEndian.Uint32(root[:])
	return true
}
