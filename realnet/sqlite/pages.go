package sqlite

import (
	"encoding/binary"
	"errors"
	"io"
	"slices"
	"sync/atomic"

	"parley/internal/server/longtask"
)

// At a start every row is read. By way of SQLite one costs 1.5 to 3 µs, most of it for handing it over column by
// column: a million messages took many seconds. Here rows are read from the pages of the file itself
// (https://sqlite.org/fileformat2.html), once SQLite has copied its WAL there, and nobody writes to it.
//
// This reader only ever says that all is well: each page is used once, nothing in it overlaps, keys grow, each row has
// its sum, and that of a table is known. If it cannot say so, SQLite has to look, and says what is wrong. On its way it sees
// whether old bytes lie in what is free, so that the first purge must rewrite the database.

// errUnsound is all that it says else.
var errUnsound = errors.New("the database contains corrupt pages")

const (
	interiorIndex, interiorTable = 2, 5
	leafIndex, leafTable         = 10, 13

	deepest    = 24       // levels of a tree
	lockByte   = 1 << 30  // the page with this byte of the file is never used
	readAhead  = 64 << 10 // bytes, of pages that follow each other
	fewestEach = 4        // a free block and a cell take so many bytes
)

// pageFile is a database whose WAL is empty.
type pageFile struct {
	f      io.ReaderAt
	size   int // of a page
	usable int // … and its part that is not reserved
	count  uint32
	used   []atomic.Uint32 // a bit for each page
	task   *longtask.Task  // counts the pages that are used; may be nil
	singly bool            // f cannot read ahead

	pointers map[uint32][]byte // the pages of the pointer map; nil: there is none
	lastRoot uint32            // the largest root page, as the head has it if there is a map
	stale    atomic.Bool       // old bytes were seen, or the database cannot shrink step by step
}

// pagesOf reads the head of a database of so many bytes.
func pagesOf(f io.ReaderAt, size int64) (*pageFile, error) {
	var head [headerSize]byte
	if _, err := f.ReadAt(head[:], 0); err != nil {
		return nil, err
	}
	p := &pageFile{f: f}
	p.size = int(binary.BigEndian.Uint16(head[16:]))
	if p.size == 1 {
		p.size = 1 << 16
	}
	p.usable = p.size - int(head[20])
	p.count = binary.BigEndian.Uint32(head[28:])
	p.lastRoot = binary.BigEndian.Uint32(head[52:])
	incremental := binary.BigEndian.Uint32(head[64:]) != 0
	p.stale.Store(!incremental)
	if incremental && p.lastRoot == 0 || p.size < 512 || p.usable < 480 || int64(p.count)*int64(p.size) != size {
		return nil, errUnsound
	}
	p.used = make([]atomic.Uint32, p.count/32+1)
	if p.count > lockByte/uint32(p.size) {
		p.use(lockByte/uint32(p.size) + 1)
	}
	if p.lastRoot != 0 {
		return p, p.readMap()
	}
	return p, nil
}

// use marks a page, which must be one of the file that nothing else uses.
func (p *pageFile) use(page uint32) bool {
	if page == 0 || page > p.count {
		return false
	}
	p.task.Add(int64(p.size))
	bit := uint32(1) << (page % 32)
	return p.used[page/32].Or(bit)&bit == 0
}

// allUsed says that no page is left over.
func (p *pageFile) allUsed() bool {
	for page := uint32(1); page <= p.count; page++ {
		if p.used[page/32].Load()&(1<<(page%32)) == 0 {
			return false
		}
	}
	return true
}

// free walks the list of pages that are free.
func (p *pageFile) free() error {
	w, leaves := &pageWalk{pageFile: p}, &pageWalk{pageFile: p}
	b, err := w.read(1)
	if err != nil {
		return err
	}
	next, left := binary.BigEndian.Uint32(b[32:]), binary.BigEndian.Uint32(b[36:])
	for next != 0 {
		if left == 0 || !p.use(next) || !p.mapped(next, freePage, 0) {
			return errUnsound
		}
		if b, err = w.read(next); err != nil {
			return err
		}
		n := binary.BigEndian.Uint32(b[4:])
		if n > uint32(p.usable/4-2) || n > left-1 {
			return errUnsound
		}
		p.wantPageNumbers(b[:p.usable])
		for i := range n {
			if err := leaves.freeLeaf(binary.BigEndian.Uint32(b[8+4*i:])); err != nil {
				return err
			}
		}
		next, left = binary.BigEndian.Uint32(b), left-1-n
	}
	if left != 0 {
		return errUnsound
	}
	return nil
}

// freeLeaf takes a free page that is no trunk of the list.
func (w *pageWalk) freeLeaf(page uint32) error {
	if !w.use(page) || !w.mapped(page, freePage, 0) {
		return errUnsound
	}
	if w.stale.Load() {
		return nil
	}
	b, err := w.read(page)
	w.wantZeros(b)
	return err
}

// treePage is a page of a tree.
type treePage struct {
	number uint32
	page   []byte
	head   int // where its head begins
	kind   byte
	cells  int
	right  uint32 // the last child
}

func (n *treePage) leaf() bool  { return n.kind == leafTable || n.kind == leafIndex }
func (n *treePage) rowid() bool { return n.kind == leafTable || n.kind == interiorTable }

// begin is where the list of cells begins.
func (n *treePage) begin() int {
	if n.leaf() {
		return n.head + 8
	}
	return n.head + 12
}

func (n *treePage) cell(i int) []byte {
	return n.page[binary.BigEndian.Uint16(n.page[n.begin()+2*i:]):]
}

// open reads a page of a tree, and looks at how it is filled.
func (w *pageWalk) open(page uint32) (n treePage, err error) {
	if !w.use(page) {
		return n, errUnsound
	}
	b, err := w.read(page)
	if err != nil {
		return n, err
	}
	n.number, n.page = page, b[:w.usable]
	if page == 1 {
		n.head = headerSize
	}
	n.kind, n.cells = b[n.head], int(binary.BigEndian.Uint16(b[n.head+3:]))
	if n.kind != interiorIndex && n.kind != interiorTable && !n.leaf() || n.begin()+2*n.cells > w.usable {
		return n, errUnsound
	}
	if !n.leaf() {
		n.right = binary.BigEndian.Uint32(b[n.head+8:])
	}
	if err := w.filled(&n); err != nil {
		return n, err
	}
	for _, child := range n.children() {
		if !w.mapped(child, childPage, page) {
			return n, errUnsound
		}
	}
	return n, nil
}

// filled demands that cells and free blocks do not overlap, and that what is between them is as much as the head says.
func (w *pageWalk) filled(n *treePage) error {
	b, end := n.page, n.begin()+2*n.cells
	if !w.cellSpans(n, end) || !w.freeSpans(n, end) {
		return errUnsound
	}
	slices.SortFunc(w.spans, func(a, b span) int { return a.from - b.from })
	content := int(binary.BigEndian.Uint16(b[n.head+5:]))
	if content == 0 {
		content = 1 << 16
	}
	if content < end || content > len(b) {
		return errUnsound
	}
	w.wantZeros(b[end:content])
	gaps, at := 0, content
	for _, s := range w.spans {
		if s.from < at {
			return errUnsound
		}
		gaps, at = gaps+s.from-at, s.to
	}
	if gaps+len(b)-at != int(b[n.head+7]) {
		return errUnsound
	}
	return nil
}

// cellSpans notes where the cells are, all behind end.
func (w *pageWalk) cellSpans(n *treePage, end int) bool {
	b := n.page
	w.spans = w.spans[:0]
	for i := range n.cells {
		at := int(binary.BigEndian.Uint16(b[n.begin()+2*i:]))
		if at < end || at+fewestEach > len(b) {
			return false
		}
		size, ok := w.cellSize(n, b[at:])
		if !ok || at+size > len(b) {
			return false
		}
		w.spans = append(w.spans, span{at, at + size})
	}
	return true
}

// freeSpans notes where the free blocks are, each of which says where the next is.
func (w *pageWalk) freeSpans(n *treePage, end int) bool {
	b := n.page
	for at := int(binary.BigEndian.Uint16(b[n.head+1:])); at != 0; {
		if at < end || at+fewestEach > len(b) {
			return false
		}
		next, size := int(binary.BigEndian.Uint16(b[at:])), int(binary.BigEndian.Uint16(b[at+2:]))
		if size < fewestEach || at+size > len(b) || next != 0 && next < at+size+fewestEach { // neighbours are one
			return false
		}
		w.wantZeros(b[at+fewestEach : at+size])
		w.spans = append(w.spans, span{at, at + size})
		at = next
	}
	return true
}

// cellSize is how much of a page a cell takes.
func (w *pageWalk) cellSize(n *treePage, cell []byte) (size int, ok bool) {
	at := 0
	if !n.leaf() {
		at = 4
	}
	payload := uint64(0)
	if n.kind != interiorTable {
		var k int
		if payload, k = sqliteVarint(cell[min(at, len(cell)):]); k == 0 || payload > 1<<30 {
			return 0, false
		}
		at += k
	}
	if n.rowid() {
		_, k := sqliteVarint(cell[min(at, len(cell)):])
		if k == 0 {
			return 0, false
		}
		at += k
	}
	if payload > 0 {
		local := w.local(n, int(payload))
		if at += local; local < int(payload) {
			at += 4
		}
	}
	return max(at, fewestEach), true
}

// local is how much of a payload is in the page of its cell.
func (w *pageWalk) local(n *treePage, payload int) int {
	most := (w.usable-12)*64/255 - 23
	if n.kind == leafTable {
		most = w.usable - 35
	}
	if payload <= most {
		return payload
	}
	least := (w.usable-12)*32/255 - 23
	if k := least + (payload-least)%(w.usable-4); k <= most {
		return k
	}
	return least
}
