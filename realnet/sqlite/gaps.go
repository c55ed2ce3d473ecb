package sqlite

import (
	"bytes"
	"encoding/binary"
	"sync/atomic"
	"unsafe"

	"modernc.org/libc"
	lib "modernc.org/sqlite/lib"
)

// With secure_delete SQLite overwrites a cell that it deletes, and a page that it frees. That is not enough. When it
// balances a tree it moves live cells, and leaves their old copies in the gap between a page's cell pointers and its
// cells. Such a copy outlasts the deletion of its row.
//
// So each connection that writes zeroes the gap of every page on its way from the WAL into the database. That takes no
// further read or write. SQLite never reads a gap, so it does not matter that its caches and the WAL
// still have the old one.

// mostPages is the size up to which the first byte of a page tells a page of a tree from all others. Overflow pages and
// trunks of the free list begin with a page number, whose first byte is 0 or 1 below 1<<25. The margin is for saves
// beside a checkpoint.
const mostPages = 1<<25 - 1<<20

// gapWiper is SQLite's table of methods for the database file, with another xWrite. It lies in SQLite's memory.
type gapWiper struct {
	methods lib.Tsqlite3_io_methods // first, so that the file's pointer to it leads to the rest
	write   uintptr                 // the xWrite that it replaces
	off     bool                    // the database has mostPages or more
	written atomic.Int64            // bytes, for showing progress
}

type writeMethod = func(tls *libc.TLS, file, from uintptr, n int32, offset int64) int32

// wipeGaps puts a gapWiper between c and its database file.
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
	w.write = w.methods.FxWrite
	*(*writeMethod)(unsafe.Pointer(&w.methods.FxWrite)) = writeWiped
	file.FpMethods = c.wiper
	return nil
}

// writeWiped is the xWrite of a gapWiper.
func writeWiped(tls *libc.TLS, file, from uintptr, n int32, offset int64) int32 {
	w := at[gapWiper](at[lib.Tsqlite3_file](file).FpMethods)
	if page := uint32(offset/usualPage) + 1; !w.off && n == usualPage && offset%usualPage == 0 &&
		mapPageOf(page) != page {
		clear(gapOf(page, bytesAt(from, n)))
	}
	w.written.Add(int64(n))
	return (*(*writeMethod)(unsafe.Pointer(&w.write)))(tls, file, from, n, offset)
}

// limitWiper turns the wiper off while the database is too large for it.
func (c *conn) limitWiper() error {
	pages, err := c.number("PRAGMA page_count")
	if err == nil {
		at[gapWiper](c.wiper).off = pages >= mostPages
	}
	return err
}

// gapOf returns the bytes between the cell pointers and the cells. It returns nil if b is no page of a tree, or a
// damaged one, in whose gap a repair may find rows.
func gapOf(page uint32, b []byte) []byte {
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

// wantZeros notes if b, which is not in use, holds anything.
func (p *pageFile) wantZeros(b []byte) {
	if !bytes.Equal(b, zeroPage[:len(b)]) {
		p.stale.Store(true)
	}
}

// wantPageNumbers is wantZeros for the end of a page that is or was a trunk of the free list, where page numbers stay.
func (p *pageFile) wantPageNumbers(b []byte) {
	for b = b[len(b)%4:]; len(b) > 0; b = b[4:] {
		if binary.BigEndian.Uint32(b) >= mostPages {
			p.stale.Store(true)
			return
		}
	}
}
