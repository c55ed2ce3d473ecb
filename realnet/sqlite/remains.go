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
	"parley/core/replica"
	"parley/core/row"
	"parley/internal/disk"
)

// Remains are what is sound in a store, however damaged. Each row has a sum in which its table's name is counted, so
// that it is known wherever it lies: pages need not hang together. All is in memory.
type Remains struct {
	Rows    []row.Row    // replicated ones, table by table, by key
	Entries []raft.Entry // by index; some may be missing
	Recover replica.Recovered
	Known   bool     // Recover says where everything stands; else nothing does
	Damage  []string // pages that cannot be read, or of which something does not have its sum
}

// ReadRemains reads them from the files in dir, which it does not change. A store that is in use is refused.
func ReadRemains(dir string, tables []*row.Table) (left *Remains, err error) {
	lock, err := holdStill(dir)
	if err == nil {
		left, err = readRemains(disk.System{}, dir, tables)
		err = errors.Join(err, lock.Close())
	} else if missing(err) { // it is damaged: why not that, too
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

// glean reads what is sound in the database in dir and in its WAL.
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
	l := layers{db: f, size: defaultPage}
	if wal, err := d.Open(path+walSuffix, os.O_RDONLY); err == nil {
		defer wal.Close()
		l.readWAL(wal)
	} else if !missing(err) {
		return nil, err
	}
	l.count = max(l.count, uint32(size/int64(l.size)))
	r := gleaner{layers: l, tables: slices.Concat(localTables, tables), found: map[string]row.Row{}}
	r.all()
	return r.remains(tables), nil
}

// defaultPage is the size of the pages of every store that this package made.
const defaultPage = 4096

// layers are a database and its WAL, which has newer pages. It need not be whole.
type layers struct {
	db, wal io.ReaderAt
	size    int
	count   uint32
	// newer is where in the WAL a page is. A frame that is damaged is not all wrong, and the one before
	// has what it lacks.
	newer  map[uint32][]int64
	damage []string
}

// extent gives the head of a WAL, and where its last frame ends. Frames of an older WAL may follow, with other salts.
// If the head is damaged the first frame has its salts, and a frame in between belongs to this WAL whatever its own
// say.
func (l *layers) extent(f io.ReaderAt) (head walHead, end int64) {
	_, err := f.ReadAt(head[:], 0)
	_, _, known := head.check()
	if known = known && err == nil; !known && err != io.EOF {
		l.damage = append(l.damage, "the head of the WAL is damaged")
	}
	var salts [saltSize]byte
	size := int64(frameHeaderSize + l.size)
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

// readWAL notes the pages of all transactions that have ended. Each frame has a sum that goes on from the one before,
// so that those behind a damaged one are known, too.
func (l *layers) readWAL(f io.ReaderAt) {
	head, end := l.extent(f)
	order := binary.ByteOrder(binary.LittleEndian)
	if binary.BigEndian.Uint32(head[:]) == walMagic|1 {
		order = binary.BigEndian
	}
	l.wal = f
	l.newer = map[uint32][]int64{}
	sum := walSum{order: order, s1: binary.BigEndian.Uint32(head[24:]), s2: binary.BigEndian.Uint32(head[28:])}
	frame := make([]byte, frameHeaderSize+l.size)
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
			l.damage = append(l.damage, fmt.Sprintf("the WAL is damaged at %d", at))
			damaged[at+frameHeaderSize] = true
			pending[page] = append(pending[page], at+frameHeaderSize)
		}
		if pages := binary.BigEndian.Uint32(frame[4:]); pages != 0 { // the transaction ends
			for page, list := range pending {
				if !damaged[list[0]] {
					l.newer[page] = nil
				}
				l.newer[page] = append(l.newer[page], list...)
			}
			clear(pending)
			if sound {
				l.count = max(l.count, pages)
			}
		}
	}
}

// page reads the newest version of a page.
func (l *layers) page(n uint32, b []byte) error {
	if in := l.newer[n]; len(in) > 0 {
		_, err := l.wal.ReadAt(b, in[len(in)-1])
		return err
	}
	_, err := l.db.ReadAt(b, int64(n-1)*int64(l.size))
	return err
}

// gleaner finds rows page by page.
type gleaner struct {
	layers
	tables []*row.Table
	found  map[string]row.Row // by table and key
	walk   pageWalk
}

func (g *gleaner) all() {
	g.walk.pageFile = &pageFile{size: g.size, usable: g.size, count: g.count}
	free := g.free()
	b := make([]byte, g.size)
	for n := uint32(1); n <= g.count; n++ {
		if free[n] {
			continue
		}
		if err := g.page(n, b); err != nil {
			g.damage = append(g.damage, fmt.Sprintf("page %d of the database cannot be read: %v", n, err))
		} else if lacking := g.rows(n, b); lacking > 0 {
			g.damage = append(g.damage, fmt.Sprintf("page %d of the database has %d damaged rows", n, lacking))
		}
		for in := g.newer[n]; len(in) > 1; in = in[:len(in)-1] { // all but the first are damaged
			if _, err := g.wal.ReadAt(b, in[len(in)-2]); err == nil {
				g.rows(n, b)
			}
		}
	}
}

// free gives the pages that are in no use, as far as they are known. They have rows as they once were.
func (g *gleaner) free() map[uint32]bool {
	free := map[uint32]bool{}
	b := make([]byte, g.size)
	if g.page(1, b) != nil {
		return free
	}
	for next := binary.BigEndian.Uint32(b[32:]); next != 0 && next <= g.count &&
		!free[next]; next = binary.BigEndian.Uint32(b) {
		if g.page(next, b) != nil {
			return free
		}
		free[next] = true
		for i := range min(binary.BigEndian.Uint32(b[4:]), uint32(g.size/4-2)) {
			free[binary.BigEndian.Uint32(b[8+4*i:])] = true
		}
	}
	return free
}

// rows takes those of a page that have their sums, and counts the others.
func (g *gleaner) rows(page uint32, b []byte) (lacking int) {
	n := treePage{page: b}
	if page == 1 {
		return 0 // the schema
	}
	n.kind = b[0]
	n.cells = int(binary.BigEndian.Uint16(b[3:]))
	if (n.kind != leafTable && n.kind != leafIndex && n.kind != interiorIndex) || n.begin()+2*n.cells > len(b) {
		return 0 // no rows, or no page of a tree
	}
	for i := range n.cells {
		at := int(binary.BigEndian.Uint16(b[n.begin()+2*i:]))
		if at+fewestEach > len(b) || !g.cell(&n, b[at:]) {
			lacking++
		}
	}
	return lacking
}

// cell takes the row in a cell, if it is one.
func (g *gleaner) cell(n *treePage, cell []byte) bool {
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
			g.keep(r)
			return true
		}
	}
	return bytes.Contains(payload, []byte("CREATE TABLE")) // the schema has no sums
}

// payload gives all of it, from whatever pages it is in.
func (g *gleaner) payload(n *treePage, cell []byte, size int) ([]byte, bool) {
	local := g.walk.local(n, size)
	switch {
	case local > len(cell), local < size && local+4 > len(cell):
		return nil, false
	case local == size:
		return cell[:size], true
	}
	whole := slices.Clone(cell[:local])
	b := make([]byte, g.size)
	for next := binary.BigEndian.Uint32(cell[local:]); len(whole) < size; next = binary.BigEndian.Uint32(b) {
		if next == 0 || next > g.count || g.page(next, b) != nil {
			return nil, false
		}
		whole = append(whole, b[4:4+min(size-len(whole), g.size-4)]...)
	}
	return whole, true
}

// keep takes a row. Where pages are not known to be free, rows are there as they once were: numbers only grow.
func (g *gleaner) keep(r row.Row) {
	key := string(row.Row{Table: r.Table, Values: r.Key()}.Append([]byte(r.Table.Name + "\x00")))
	if old, ok := g.found[key]; ok {
		for i, c := range r.Table.Columns {
			if now, was := r.Values[i].Int, old.Values[i].Int; c.Kind == row.Int && now != was {
				if now < was {
					return
				}
				break
			}
		}
	}
	g.found[key] = r
}

func (g *gleaner) remains(tables []*row.Table) *Remains {
	left := &Remains{Damage: g.damage}
	for _, r := range g.found {
		switch r.Table {
		case logTable:
			if e, err := entryOf(r); err == nil {
				left.Entries = append(left.Entries, e)
			}
		case hardTable:
			h, err := headOf(r)
			left.Known = err == nil
			left.Recover = replica.Recovered{Seq: h.seq, Digest: h.digest, End: h.last,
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
