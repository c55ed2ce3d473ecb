package sqlite

import (
	"bytes"
	"encoding/binary"
	"sync/atomic"
	"unsafe"

	"modernc.org/libc"
	lib "modernc.org/sqlite/lib"
)

// This file removes stale copies of deleted rows from the unused space inside pages.
//
// With secure_delete, SQLite overwrites the cells that it deletes and the pages that it frees, but that is not enough.
// When it rebalances a B-tree, it moves live cells and leaves their old copies in the gap between a page's cell pointer
// array and its cells. Such a copy survives the deletion of its row.
//
// Each writing connection therefore zeroes the gap of every page that a checkpoint copies from the WAL into the
// database. This needs no extra reads or writes. SQLite never reads a gap, so the old contents in its caches and in the
// WAL do no harm.

// maxWipablePages is the database size, in pages, below which the first byte of a page distinguishes B-tree pages from
// all others. Overflow pages and freelist trunk pages begin with a page number, whose first byte is 0 or 1 below 1<<25.
// The margin allows for saves that grow the database during a checkpoint.
const maxWipablePages = 1<<25 - 1<<20

// gapWiper zeroes the gap of each page that is written to the database file. It replaces the file's sqlite3_io_methods
// with a copy that overrides xWrite. It is allocated in SQLite's memory, outside the Go heap.
type gapWiper struct {
	// methods must be the first field, so that the file's pointer to it also points to the gapWiper.
	methods       lib.Tsqlite3_io_methods
	originalWrite uintptr      // the file's original xWrite
	disabled      bool         // set while the database has maxWipablePages pages or more
	written       atomic.Int64 // bytes written, for progress reports
}

type writeMethod = func(tls *libc.TLS, file, from uintptr, n int32, offset int64) int32

// wipeGaps hooks the writes to the connection's database file, so that the unused space inside each page is
// zeroed before the page is written.
func (c *conn) wipeGaps() error {
	if err := c.fault(lib.Xsqlite3_file_control(c.tls, c.db, 0, lib.SQLITE_FCNTL_FILE_POINTER, c.out)); err != nil {
		return err
	}
	file := at[lib.Tsqlite3_file](*at[uintptr](c.out))
	if c.wiper = libc.Xcalloc(c.tls, 1, libc.Tsize_t(unsafe.Sizeof(gapWiper{}))); c.wiper == 0 {
		return errNoMemory
	}
	w := at[gapWiper](c.wiper)
	w.methods = *at[lib.Tsqlite3_io_methods](file.FpMethods)
	w.originalWrite = w.methods.FxWrite
	*(*writeMethod)(unsafe.Pointer(&w.methods.FxWrite)) = writeWithZeroedGap
	file.FpMethods = c.wiper
	return nil
}

// writeWithZeroedGap is the replacement for SQLite's xWrite. It zeroes the unused space between a B-tree page's cell
// pointers and its cells, and then writes the page.
func writeWithZeroedGap(tls *libc.TLS, file, from uintptr, n int32, offset int64) int32 {
	w := at[gapWiper](at[lib.Tsqlite3_file](file).FpMethods)
	if page := uint32(offset/usualPage) + 1; !w.disabled && n == usualPage && offset%usualPage == 0 &&
		pointerMapPageOf(page) != page {
		clear(unusedGapOf(page, bytesAt(from, n)))
	}
	w.written.Add(int64(n))
	return (*(*writeMethod)(unsafe.Pointer(&w.originalWrite)))(tls, file, from, n, offset)
}

// limitWiper turns off the zeroing of unused page space if the database has maxWipablePages pages or more, and turns it
// on otherwise.
func (c *conn) limitWiper() error {
	pages, err := c.number("PRAGMA page_count")
	if err == nil {
		at[gapWiper](c.wiper).disabled = pages >= maxWipablePages
	}
	return err
}

// unusedGapOf returns the unused bytes between the cell pointer array and the cells of page b. It returns nil if b is
// not a B-tree page, or if b is corrupt, because a repair may then find rows in the gap.
func unusedGapOf(page uint32, b []byte) []byte {
	n := treePage{page: b}
	if page == 1 {
		n.head = headerSize
	}
	n.kind = b[n.head]
	n.cells = int(binary.BigEndian.Uint16(b[n.head+3:]))
	from, to := n.begin()+2*n.cells, int(binary.BigEndian.Uint16(b[n.head+5:]))
	isTreePage := n.kind == interiorIndex || n.kind == interiorTable || n.leaf()
	if !isTreePage || from > to || to > len(b) {
		return nil
	}
	for at := n.begin(); at < from; at += 2 {
		if int(binary.BigEndian.Uint16(b[at:])) < to {
			return nil
		}
	}
	return b[from:to]
}

var zeroPage [1 << 16]byte

// wantZeros marks the file as containing stale data if the unused space b is not all zeros.
func (p *pageFile) wantZeros(b []byte) {
	if !bytes.Equal(b, zeroPage[:len(b)]) {
		p.stale.Store(true)
	}
}

// wantPageNumbers is like wantZeros, but also accepts page numbers. These remain at the end of a page that is or was a
// freelist trunk page.
func (p *pageFile) wantPageNumbers(b []byte) {
	for b = b[len(b)%4:]; len(b) > 0; b = b[4:] {
		if binary.BigEndian.Uint32(b) >= maxWipablePages {
			p.stale.Store(true)
			return
		}
	}
}
