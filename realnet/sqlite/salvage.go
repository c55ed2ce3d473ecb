package sqlite

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"

	"parley/core/raft"
	"parley/core/row"
	"parley/core/store"
	"parley/internal/sys/disk"
)

// Remains is the intact data that can be salvaged from a store, however corrupt it is. Each row has a checksum that
// also covers its table's name, so a row can be identified on any page, even if the B-trees are broken. All the data is
// held in memory.
type Remains struct {
	Rows    []row.Row    // replicated rows, sorted by table and key
	Entries []raft.Entry // sorted by index, possibly with gaps
	Recover store.Recovered
	// Known is true if the Raft state was salvaged. Otherwise Recover is invalid and the log position is unknown.
	Known  bool
	Damage []string // descriptions of unreadable pages and checksum mismatches
	// Incomplete lists the tables that may have lost rows.
	Incomplete []*row.Table
}

// ReadRemains salvages the intact data from the files in dir without changing them. It fails if the store is in use.
func ReadRemains(dir string, tables []*row.Table) (left *Remains, err error) {
	lock, err := lockStoreDir(dir)
	if err == nil {
		left, err = readRemains(disk.System{}, dir, tables)
		err = errors.Join(err, lock.Close())
	} else if missing(err) { // a corrupt store may have lost its lock file too
		left, err = readRemains(disk.System{}, dir, tables)
	}
	if err != nil {
		return nil, fmt.Errorf("read what is left in %q: %w", dir, err)
	}
	return left, nil
}

func readRemains(d disk.Disk, dir string, tables []*row.Table) (*Remains, error) {
	left, err := glean(d, dir, tables)
	if err == nil && len(left.Rows)+len(left.Entries) == 0 {
		err = errors.New("nothing in it has a valid checksum")
	}
	return left, err
}

// glean salvages the intact rows from the database in dir and its WAL.
func glean(d disk.Disk, dir string, tables []*row.Table) (*Remains, error) {
	path := filepath.Join(dir, databaseName)
	f, err := d.Open(path, os.O_RDONLY)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	size, err := d.Size(path)
	if err != nil {
		return nil, err
	}
	l := pageOverlay{db: f, pageSize: defaultPageSize}
	if wal, err := d.Open(path+walSuffix, os.O_RDONLY); err == nil {
		defer wal.Close()
		l.readWAL(wal)
	} else if !missing(err) {
		return nil, err
	}
	l.pageCount = max(l.pageCount, uint32(size/int64(l.pageSize)))
	r := rowSalvager{pageOverlay: l, tables: slices.Concat(localTables, tables), rowsByKey: map[string]row.Row{}}
	r.scanPages()
	left := r.buildRemains(tables)
	left.Incomplete = r.incompleteTables(left, tables)
	return left, nil
}

// defaultPageSize is the page size of every store that this package creates.
const defaultPageSize = 4096

// pageOverlay reads pages from a database overlaid with the newer versions in its WAL. The WAL may be corrupt.
type pageOverlay struct {
	db, wal   io.ReaderAt
	pageSize  int
	pageCount uint32
	// walOffsets maps a page number to the offsets of its versions in the WAL, oldest first. Earlier versions are
	// listed only if the later ones are corrupt: a corrupt frame may still have intact rows, and its predecessor has
	// the rest.
	walOffsets map[uint32][]int64
	damage     []string
}

// walExtent returns the WAL's header and the end offset of its last frame. Frames from an earlier WAL, which have
// different salts, may follow. If the header is corrupt, the salts are taken from the first frame. Every frame before
// the last matching one belongs to this WAL, even if its own salts differ.
func (l *pageOverlay) walExtent(f io.ReaderAt) (head walHead, end int64) {
	_, err := f.ReadAt(head[:], 0)
	_, _, known := head.check()
	if known = known && err == nil; !known && err != io.EOF {
		l.damage = append(l.damage, "the WAL header is corrupt")
	}
	var salts [saltSize]byte
	size := int64(frameHeaderSize + l.pageSize)
	for at := int64(walHeaderSize); err != io.EOF; at += size {
		if _, err = f.ReadAt(salts[:], at+frameSalt); err == nil && !known {
			known = copy(head.salts(), salts[:]) > 0
		}
		if err != io.EOF && (err != nil || string(salts[:]) == string(head.salts())) {
			end = at + size
		}
	}
	return head, end
}

// readWAL indexes the pages of all committed transactions in the WAL. Each frame's checksum continues from the one
// stored in the previous frame, so the frames after a corrupt one can still be verified.
func (l *pageOverlay) readWAL(f io.ReaderAt) {
	head, end := l.walExtent(f)
	order := binary.ByteOrder(binary.LittleEndian)
	if binary.BigEndian.Uint32(head[:]) == walMagic|1 {
		order = binary.BigEndian
	}
	l.wal = f
	l.walOffsets = map[uint32][]int64{}
	sum := walSum{order: order, s1: binary.BigEndian.Uint32(head[24:]), s2: binary.BigEndian.Uint32(head[28:])}
	frame := make([]byte, frameHeaderSize+l.pageSize)
	pending := map[uint32][]int64{}
	damaged := map[int64]bool{}
	for at := int64(walHeaderSize); at < end; at += int64(len(frame)) {
		n, err := f.ReadAt(frame, at)
		if n < len(frame) && err == io.EOF {
			return
		}
		sound := err == nil
		if sound {
			sum.add(frame[:8])
			sum.add(frame[frameHeaderSize:])
			sound = sum.is(frame[16:24])
			sum.s1 = binary.BigEndian.Uint32(frame[16:])
			sum.s2 = binary.BigEndian.Uint32(frame[20:])
		}
		page := binary.BigEndian.Uint32(frame)
		switch {
		case err != nil:
			l.damage = append(l.damage, fmt.Sprintf("the WAL cannot be read at %d: %v", at, err))
			continue
		case sound:
			pending[page] = []int64{at + frameHeaderSize}
		default:
			l.damage = append(l.damage, fmt.Sprintf("the WAL is corrupt at offset %d", at))
			damaged[at+frameHeaderSize] = true
			pending[page] = append(pending[page], at+frameHeaderSize)
		}
		if pages := binary.BigEndian.Uint32(frame[4:]); pages != 0 { // a commit frame
			for page, list := range pending {
				if !damaged[list[0]] {
					l.walOffsets[page] = nil
				}
				l.walOffsets[page] = append(l.walOffsets[page], list...)
			}
			clear(pending)
			if sound {
				l.pageCount = max(l.pageCount, pages)
			}
		}
	}
}

// readPage reads the newest version of page n into b.
func (l *pageOverlay) readPage(n uint32, b []byte) error {
	if in := l.walOffsets[n]; len(in) > 0 {
		_, err := l.wal.ReadAt(b, in[len(in)-1])
		return err
	}
	_, err := l.db.ReadAt(b, int64(n-1)*int64(l.pageSize))
	return err
}

// rowSalvager finds rows with valid checksums by scanning every page, without following the B-trees.
type rowSalvager struct {
	pageOverlay
	tables    []*row.Table
	rowsByKey map[string]row.Row // keyed by table name and primary key
	walk      pageWalk
}

func (g *rowSalvager) scanPages() {
	g.walk.pageFile = &pageFile{size: g.pageSize, usable: g.pageSize, count: g.pageCount}
	free := g.freePages()
	b := make([]byte, g.pageSize)
	for n := uint32(1); n <= g.pageCount; n++ {
		if free[n] {
			continue
		}
		if err := g.readPage(n, b); err != nil {
			g.damage = append(g.damage, fmt.Sprintf("page %d of the database cannot be read: %v", n, err))
		} else if lacking := g.scanRows(n, b); lacking > 0 {
			g.damage = append(g.damage, fmt.Sprintf("page %d of the database has %d corrupt rows", n, lacking))
		}
		// The newer versions are corrupt, so scan the older ones too.
		for in := g.walOffsets[n]; len(in) > 1; in = in[:len(in)-1] {
			if _, err := g.wal.ReadAt(b, in[len(in)-2]); err == nil {
				g.scanRows(n, b)
			}
		}
	}
}

// freePages returns the pages on the freelist, as far as the list is readable. They may contain outdated rows.
func (g *rowSalvager) freePages() map[uint32]bool {
	free := map[uint32]bool{}
	b := make([]byte, g.pageSize)
	if g.readPage(1, b) != nil {
		return free
	}
	for next := binary.BigEndian.Uint32(b[32:]); next != 0 && next <= g.pageCount &&
		!free[next]; next = binary.BigEndian.Uint32(b) {
		if g.readPage(next, b) != nil {
			return free
		}
		free[next] = true
		for i := range min(binary.BigEndian.Uint32(b[4:]), uint32(g.pageSize/4-2)) {
			free[binary.BigEndian.Uint32(b[8+4*i:])] = true
		}
	}
	return free
}

// scanRows collects the rows of a page that have valid checksums, and returns the number of invalid cells.
func (g *rowSalvager) scanRows(page uint32, b []byte) (lacking int) {
	n := treePage{page: b}
	if page == 1 {
		return 0 // page 1 holds the schema
	}
	n.kind = b[0]
	n.cells = int(binary.BigEndian.Uint16(b[3:]))
	if (n.kind != leafTable && n.kind != leafIndex && n.kind != interiorIndex) || n.begin()+2*n.cells > len(b) {
		return 0 // not a B-tree page that holds rows
	}
	for i := range n.cells {
		at := int(binary.BigEndian.Uint16(b[n.begin()+2*i:]))
		if at+fewestEach > len(b) || !g.scanCell(&n, b[at:]) {
			lacking++
		}
	}
	return lacking
}

// scanCell collects the row in a cell, and reports whether the cell is valid.
func (g *rowSalvager) scanCell(n *treePage, cell []byte) bool {
	if !n.leaf() {
		cell = cell[4:]
	}
	size, k := sqliteVarint(cell)
	if k == 0 || size > 1<<30 {
		return false
	}
	cell = cell[k:]
	if n.rowid() {
		id, k := sqliteVarint(cell)
		if k == 0 {
			return false
		}
		g.walk.id = int64(id)
		cell = cell[k:]
	}
	payload, ok := g.payload(n, cell, int(size))
	if !ok {
		return false
	}
	for _, t := range g.tables {
		if t.Sequential != n.rowid() {
			continue
		}
		g.walk.table = t
		g.walk.row = make([]row.Value, len(t.Columns))
		sum, ok := g.walk.decode(payload)
		r := row.Row{Table: t, Values: g.walk.row}
		if ok && sum == int64(r.Sum()) {
			r.Values = cloned(t, r.Values)
			g.addRow(r)
			return true
		}
	}
	return bytes.Contains(payload, []byte("CREATE TABLE")) // schema rows have no checksums
}

// payload returns a cell's complete payload, including the part on overflow pages.
func (g *rowSalvager) payload(n *treePage, cell []byte, size int) ([]byte, bool) {
	local := g.walk.local(n, size)
	switch {
	case local > len(cell), local < size && local+4 > len(cell):
		return nil, false
	case local == size:
		return cell[:size], true
	}
	whole := slices.Clone(cell[:local])
	b := make([]byte, g.pageSize)
	for next := binary.BigEndian.Uint32(cell[local:]); len(whole) < size; next = binary.BigEndian.Uint32(b) {
		if next == 0 || next > g.pageCount || g.readPage(next, b) != nil {
			return nil, false
		}
		whole = append(whole, b[4:4+min(size-len(whole), g.pageSize-4)]...)
	}
	return whole, true
}

// addRow records a salvaged row. If the freelist is corrupt, outdated versions of the row may turn up too. Integer
// columns only increase, so the version with the higher value in the first differing one wins.
func (g *rowSalvager) addRow(r row.Row) {
	key := string(row.Row{Table: r.Table, Values: r.Key()}.Append([]byte(r.Table.Name + "\x00")))
	if old, ok := g.rowsByKey[key]; ok {
		for i, c := range r.Table.Columns {
			if now, was := r.Values[i].Int, old.Values[i].Int; c.Kind == row.Int && now != was {
				if now < was {
					return
				}
				break
			}
		}
	}
	g.rowsByKey[key] = r
}

func (g *rowSalvager) buildRemains(tables []*row.Table) *Remains {
	left := &Remains{Damage: g.damage}
	for _, r := range g.rowsByKey {
		switch r.Table {
		case logTable:
			if e, err := entryOf(r); err == nil {
				left.Entries = append(left.Entries, e)
			}
		case hardTable:
			h, err := headOf(r)
			left.Known = err == nil
			left.Recover = store.Recovered{Seq: h.seq, Digest: h.digest, End: h.last,
				Raft: raft.Recovered{Hard: h.hard, Compact: h.compact, Applied: h.applied}}
		case identTable:
		default:
			left.Rows = append(left.Rows, r)
		}
	}
	slices.SortFunc(left.Entries, func(a, b raft.Entry) int { return int(a.Index) - int(b.Index) })
	slices.SortFunc(left.Rows, func(a, b row.Row) int {
		if a.Table != b.Table {
			return slices.Index(tables, a.Table) - slices.Index(tables, b.Table)
		}
		return row.CompareKeys(a.Table, a.Key(), b.Key())
	})
	return left
}
