package sqlite

import (
	"bytes"
	"encoding/binary"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"parley/core/row"
	"parley/internal/testing/platter"
	"parley/internal/testing/tier"
)

// Both kinds of table, with heads of records of 4 and 8 bytes.
var hostileTables = []*row.Table{
	{Name: "body", Columns: []row.Column{{Name: "id", Kind: row.Int}, {Name: "text", Kind: row.Text}}, Key: 1, Sequential: true},
	{Name: "place", Columns: []row.Column{
		{Name: "a", Kind: row.Int}, {Name: "b", Kind: row.Blob}, {Name: "c", Kind: row.Int}, {Name: "d", Kind: row.Int},
		{Name: "e", Kind: row.Int}, {Name: "f", Kind: row.Int},
	}, Key: 2, Hot: true},
}

// pagesMade is the bytes of a database, and what its rows come to.
type pagesMade struct {
	bytes  []byte
	roots  map[string]uint32
	digest row.Digest
}

// emptyDirectory returns a disk in memory on which PlatterDir is empty.
func emptyDirectory() (d *platter.Process, kill func()) {
	p := platter.New()
	d = p.Process(PlatterDir)
	if err := d.MkdirAll(PlatterDir); err != nil {
		panic(err)
	}
	return d, p.Kill
}

// makePages makes one with trees of two levels, rows longer than a page, and free pages.
func makePages(t testing.TB) (made pagesMade) {
	t.Helper()
	p, kill := emptyDirectory()
	defer kill()
	path := filepath.Join(PlatterDir, "some.db")
	c, err := connect(p, path, making)
	if err != nil {
		t.Fatal(err)
	}
	defer c.close()
	do := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	for _, table := range hostileTables {
		do(c.exec(schema(table)))
	}
	do(c.exec("BEGIN"))
	do(c.exec("CREATE TABLE gone (x)"))
	do(c.exec("INSERT INTO gone VALUES (zeroblob(20000))"))
	do(c.exec("DROP TABLE gone"))
	for i := range int64(300) {
		rows := []row.Row{
			{Table: hostileTables[0], Values: []row.Value{row.I(i * i), row.S(strings.Repeat("text", int(i%50)))}},
			{Table: hostileTables[1], Values: []row.Value{row.I(i / 2), row.S(string(rune('a' + i))), row.I(i), row.I(0), row.I(-i << 20), row.I(1)}},
		}
		if i == 60 {
			rows[0].Values[1] = row.S(strings.Repeat("long", 2500))
		}
		for _, r := range rows {
			do(c.insertOne(r))
			made.digest.Add(r)
		}
	}
	do(c.exec("COMMIT"))
	do(c.empty())
	made.roots, err = c.roots()
	do(err)
	size, err := p.Size(path)
	do(err)
	f, err := p.Open(path, os.O_RDONLY)
	do(err)
	defer f.Close()
	made.bytes = make([]byte, size)
	_, err = f.ReadAt(made.bytes, 0)
	do(err)
	return made
}

// check demands that b, if it is taken for good, is good for SQLite.
func (m *pagesMade) check(t *testing.T, b []byte) (good bool) {
	t.Helper()
	var digest row.Digest
	p, err := pagesOf(bytes.NewReader(b), int64(len(b)))
	if err == nil {
		_, digest, err = p.rows(hostileTables, maps.Clone(m.roots))
	}
	if err != nil || digest != m.digest {
		return false
	}
	if !bytes.Equal(b, m.bytes) {
		if err := quickCheck(b); err != nil {
			t.Errorf("taken for good, but SQLite says: %v", err)
		}
	}
	return true
}

// quickCheck is what SQLite says to the pages of b.
func quickCheck(b []byte) error {
	p, kill := emptyDirectory()
	defer kill()
	path := filepath.Join(PlatterDir, "some.db")
	f, err := p.Open(path, os.O_RDWR|os.O_CREATE)
	if err != nil {
		return err
	}
	if _, err := f.WriteAt(b, 0); err != nil {
		return errors.Join(err, f.Close())
	}
	c, err := connect(p, path, writing)
	if err != nil {
		return nil // a start does not come as far as the pages
	}
	return errors.Join(c.checkPages(), c.close())
}

// A byte that has become zero does not end the process, and what is taken for good then is good.
func TestPagesWithAZero(t *testing.T) {
	made := makePages(t)
	if !made.check(t, made.bytes) {
		t.Fatal("what nothing has happened to is not taken for good")
	}
	for _, table := range hostileTables {
		root := int(made.roots[table.Name]-1) * 4096
		leaf := int(binary.BigEndian.Uint32(made.bytes[root+8:])-1) * 4096
		for _, page := range []int{root, leaf} {
			for at := page; at < page+4096; at++ {
				if made.bytes[at] != 0 && (at < page+20 || at > page+4096-100) { // the head, and the first cells
					b := slices.Clone(made.bytes)
					b[at] = 0
					made.check(t, b)
				}
			}
		}
	}
}

// What SQLite does not take is not taken for good, though all rows are there: a child that is a level deeper than the
// others, and free blocks that touch each other.
func TestPagesThatSQLiteRefuses(t *testing.T) {
	made := makePages(t)
	root := int(made.roots["body"]-1) * 4096
	deeper := append(slices.Clone(made.bytes), make([]byte, 4096)...)
	page, first := deeper[len(made.bytes):], deeper[root+int(binary.BigEndian.Uint16(deeper[root+12:])):]
	page[0] = interiorTable
	binary.BigEndian.PutUint16(page[5:], 4096)
	copy(page[8:], first[:4])
	binary.BigEndian.PutUint32(first, uint32(len(deeper)/4096))
	binary.BigEndian.PutUint32(deeper[28:], uint32(len(deeper)/4096))

	touching := slices.Clone(made.bytes)
	leaf := touching[int(binary.BigEndian.Uint32(touching[root+8:])-1)*4096:][:4096]
	content := int(binary.BigEndian.Uint16(leaf[5:]))
	binary.BigEndian.PutUint16(leaf[1:], uint16(content-16))
	binary.BigEndian.PutUint16(leaf[5:], uint16(content-16))
	for i, next := range []int{content - 8, 0} {
		binary.BigEndian.PutUint32(leaf[content-16+8*i:], uint32(next<<16|8))
	}
	for name, b := range map[string][]byte{"deeper": deeper, "touching": touching} {
		if quickCheck(b) == nil {
			t.Errorf("%s: SQLite takes it", name)
		}
		if made.check(t, b) {
			t.Errorf("%s: it is taken for good", name)
		}
	}
}

// The same goes for each bit of the database's head: one says that pages are reserved for a map of the others.
func TestEachBitOfTheHead(t *testing.T) {
	tier.Slow(t)
	made := makePages(t)
	for bit := range 8 * headerSize {
		b := slices.Clone(made.bytes)
		b[bit/8] ^= 1 << (bit % 8)
		if made.check(t, b); t.Failed() {
			t.Fatalf("bit %d", bit)
		}
	}
}

// Whatever bytes are changed, the process goes on, and what is taken for good is good for SQLite. Four bytes of input
// say where, and what is there instead.
func FuzzPages(f *testing.F) {
	made := makePages(f)
	f.Add([]byte{})
	f.Add([]byte{0, 0, 16, 0, 0, 0, 28, 255})
	f.Fuzz(func(t *testing.T, patches []byte) {
		b := slices.Clone(made.bytes)
		for p := range slices.Chunk(patches, 4) {
			if len(p) == 4 {
				b[int(binary.BigEndian.Uint32(p)>>8)%len(b)] = p[3]
			}
		}
		made.check(t, b)
	})
}
