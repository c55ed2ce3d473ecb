package sqlite

import "encoding/binary"

// A database with auto_vacuum has a pointer map: for each page its role, and the page that points to it. SQLite needs
// that to move pages from the end of the file into free ones. See
// https://sqlite.org/fileformat2.html#pointer_map_or_ptrmap_pages.

// The roles of pages.
const (
	rootPage = iota + 1
	freePage
	firstOverflow
	laterOverflow
	childPage
)

const (
	mapEntrySize = 5
	mapStep      = usualPage/mapEntrySize + 1 // a page of the map, and the pages that it describes
)

// mapPageOf returns the page of the map that describes a page. For a page of the map that is the page itself.
func mapPageOf(page uint32) uint32 {
	if page < 2 {
		return 0
	}
	first := (page-2)/mapStep*mapStep + 2
	if first == lockByte/usualPage+1 {
		first++
	}
	return first
}

// readMap reads the whole map, which is an 820th of the file.
func (p *pageFile) readMap() error {
	if p.usable != usualPage {
		return errUnsound
	}
	p.pointers = map[uint32][]byte{}
	for page := uint32(2); mapPageOf(page) <= p.count; page += mapStep {
		at := mapPageOf(page)
		b := make([]byte, usualPage)
		if n, err := p.f.ReadAt(b, int64(at-1)*usualPage); n < len(b) {
			return err
		}
		p.use(at)
		p.pointers[at] = b
	}
	return nil
}

// mapped says whether the map gives a page this role and this parent. Without a map that is true.
func (p *pageFile) mapped(page uint32, role byte, parent uint32) bool {
	if p.pointers == nil || page == 1 {
		return true
	}
	at := mapPageOf(page)
	if page <= at || page > p.count {
		return false
	}
	entry := p.pointers[at][(page-at-1)*mapEntrySize:]
	return entry[0] == role && binary.BigEndian.Uint32(entry[1:]) == parent
}
