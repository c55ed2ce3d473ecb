package sqlite

import "encoding/binary"

// A database with auto_vacuum has a pointer map, which records each page's type and the parent page that points to it.
// SQLite needs the map to move pages from the end of the file into free pages. See
// https://sqlite.org/fileformat2.html#pointer_map_or_ptrmap_pages.

// The page types in a pointer map entry.
const (
	rootPage = iota + 1
	freePage
	firstOverflow
	laterOverflow
	childPage
)

const (
	pointerMapEntrySize = 5
	pointerMapStride    = usualPage/pointerMapEntrySize + 1 // one pointer map page plus the pages that it describes
)

// pointerMapPageOf returns the number of the pointer map page that describes page. For a pointer map page, it returns
// page itself.
func pointerMapPageOf(page uint32) uint32 {
	if page < 2 {
		return 0
	}
	first := (page-2)/pointerMapStride*pointerMapStride + 2
	if first == lockByte/usualPage+1 {
		first++
	}
	return first
}

// readMap loads the whole pointer map, which takes up 1/820 of the file.
func (p *pageFile) readMap() error {
	if p.usable != usualPage {
		return errUnsound
	}
	p.pointers = map[uint32][]byte{}
	for page := uint32(2); pointerMapPageOf(page) <= p.count; page += pointerMapStride {
		at := pointerMapPageOf(page)
		b := make([]byte, usualPage)
		if n, err := p.f.ReadAt(b, int64(at-1)*usualPage); n < len(b) {
			return err
		}
		p.use(at)
		p.pointers[at] = b
	}
	return nil
}

// mapped reports whether the pointer map lists page with the given type and parent. It returns true if the database has
// no pointer map.
func (p *pageFile) mapped(page uint32, role byte, parent uint32) bool {
	if p.pointers == nil || page == 1 {
		return true
	}
	at := pointerMapPageOf(page)
	if page <= at || page > p.count {
		return false
	}
	entry := p.pointers[at][(page-at-1)*pointerMapEntrySize:]
	return entry[0] == role && binary.BigEndian.Uint32(entry[1:]) == parent
}
