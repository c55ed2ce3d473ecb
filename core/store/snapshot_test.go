package store_test

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"flag"
	"hash/crc32"
	"os"
	"slices"
	"strings"
	"testing"

	"parley/core/raft"
	"parley/core/row"
	"parley/core/store"
)

var updateSnapshot = flag.Bool("update-snapshot", false, "rewrite testdata/snapshot.golden")

var (
	snapshotWords = &row.Table{
		Name:    "words",
		Columns: []row.Column{{Name: "word", Kind: row.Text}, {Name: "n", Kind: row.Int}},
		Key:     1,
	}
	snapshotEmpty = &row.Table{Name: "empty", Columns: []row.Column{{Name: "id", Kind: row.Int}}, Key: 1}
	snapshotPairs = &row.Table{
		Name: "pairs",
		Columns: []row.Column{
			{Name: "a", Kind: row.Int}, {Name: "b", Kind: row.Int}, {Name: "bytes", Kind: row.Blob},
		},
		Key: 2,
	}
	snapshotTables = []*row.Table{snapshotWords, snapshotEmpty, snapshotPairs}
)

func snapshotRows() []row.Row {
	return []row.Row{
		{Table: snapshotWords, Values: []row.Value{row.S(""), row.I(0)}},
		{Table: snapshotWords, Values: []row.Value{row.S("a\x00b"), row.I(-1)}},
		{Table: snapshotWords, Values: []row.Value{row.S("ä"), row.I(1 << 62)}},
		{Table: snapshotPairs, Values: []row.Value{row.I(-5), row.I(9), row.S("")}},
		{Table: snapshotPairs, Values: []row.Value{row.I(7), row.I(-9), row.S("\xff\x00")}},
		{Table: snapshotPairs, Values: []row.Value{row.I(7), row.I(0), row.S(strings.Repeat("x", 300))}},
	}
}

var snapshotMark = raft.Mark{Index: 4711, Term: 3, Chain: raft.Chain{1, 2, 3, 15: 16}, Time: 1e15}

func writeSnapshot(t testing.TB, rows []row.Row, tables ...*row.Table) *store.Held {
	t.Helper()
	return holdRows(t, snapshotMark, rows, tables...)
}

// holdRows makes a snapshot of rows, which come by key.
func holdRows(t testing.TB, mark raft.Mark, rows []row.Row, tables ...*row.Table) *store.Held {
	t.Helper()
	held, err := store.Hold(func(put func([]byte) error) (store.Snapshot, error) {
		w := store.NewSnapshotWriter(mark, put)
		for _, table := range tables {
			w.Table(table)
			for _, r := range rows {
				if r.Table != table {
					continue
				}
				if err := w.Row(r); err != nil {
					return store.Snapshot{}, err
				}
			}
		}
		return w.Finish()
	})
	if err != nil {
		t.Fatal(err)
	}
	return held
}

func sameRows(a, b []row.Row) bool {
	return slices.EqualFunc(a, b, func(x, y row.Row) bool {
		return x.Table == y.Table && slices.Equal(x.Values, y.Values)
	})
}

// What is written is what is read.
func TestSnapshotRoundTrip(t *testing.T) {
	s := writeSnapshot(t, snapshotRows(), snapshotTables...)
	var got []row.Row
	err := store.ReadSnapshot(s.Of, s.Load, snapshotTables, func(r row.Row) error { got = append(got, r); return nil })
	if err != nil {
		t.Fatal(err)
	}
	if want := snapshotRows(); !sameRows(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	var digest row.Digest
	for _, r := range got {
		digest.Add(r)
	}
	if digest != s.Of.Digest || s.Of.Mark != snapshotMark || s.Of.Size != uint64(len(s.Data)) {
		t.Errorf("snapshot says %v at %v, want %v at %v", s.Of.Digest, s.Of.Mark, digest, snapshotMark)
	}
}

// A table that came with a later version is in a snapshot once it has rows. Until then the bytes are those that older
// versions write and read.
func TestALaterTableIsLeftOutWhileItIsEmpty(t *testing.T) {
	later := &row.Table{Name: "later", Columns: []row.Column{{Name: "id", Kind: row.Int}}, Key: 1, Later: true}
	for at := range len(snapshotTables) + 1 {
		tables := slices.Insert(slices.Clone(snapshotTables), at, later)
		read := func(s *store.Held, tables []*row.Table) (got []row.Row, err error) {
			return got, store.ReadSnapshot(s.Of, s.Load, tables, func(r row.Row) error { got = append(got, r); return nil })
		}
		old, empty := writeSnapshot(t, snapshotRows(), snapshotTables...), writeSnapshot(t, snapshotRows(), tables...)
		if !bytes.Equal(old.Data, empty.Data) {
			t.Errorf("at place %d the empty table changes the snapshot", at)
		}
		if got, err := read(old, tables); err != nil || !sameRows(got, snapshotRows()) {
			t.Errorf("at place %d: a snapshot of an older version reads as %v, %v", at, got, err)
		}
		rows := append(snapshotRows(), row.Row{Table: later, Values: []row.Value{row.I(7)}})
		s := writeSnapshot(t, rows, tables...)
		if got, err := read(s, tables); err != nil || len(got) != len(rows) {
			t.Errorf("at place %d: with a row it reads as %v, %v", at, got, err)
		}
		if _, err := read(s, snapshotTables); err == nil || !strings.Contains(err.Error(), "this program is too old") {
			t.Errorf("at place %d: a version that does not know the table says %v", at, err)
		}
	}
}

// The bytes are a promise to every other replica and to every backup.
func TestSnapshotGolden(t *testing.T) {
	s := writeSnapshot(t, snapshotRows(), snapshotTables...)
	got := hex.Dump(s.Data)
	const file = "testdata/snapshot.golden"
	if *updateSnapshot {
		if err := os.WriteFile(file, []byte(got), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	if got != string(want) {
		t.Errorf("other bytes than in %s:\n%s", file, got)
	}
}

// Rows are as long as they like, and pieces are not: many rows lie across the ends of pieces.
func TestSnapshotInPieces(t *testing.T) {
	var rows []row.Row
	for i, size := range []int{0, 100, 300_000, 1, 262_140, 262_139, 262_141, 700_000, 3} {
		rows = append(rows, row.Row{Table: snapshotPairs, Values: []row.Value{row.I(1), row.I(int64(i)), row.S(strings.Repeat("x", size))}})
	}
	s := writeSnapshot(t, rows, snapshotTables...)
	for n := 0; n*store.SnapshotPiece < len(s.Data); n++ {
		piece := s.Data[n*store.SnapshotPiece : min(len(s.Data), (n+1)*store.SnapshotPiece)]
		if store.CheckPiece(uint64(n), piece) != nil || store.CheckPiece(uint64(n+1), piece) == nil || store.CheckPiece(uint64(n), piece[1:]) == nil {
			t.Errorf("piece %d is not known by its sum", n)
		}
	}
	var got []row.Row
	if err := store.ReadSnapshot(s.Of, s.Load, snapshotTables, func(r row.Row) error { got = append(got, r); return nil }); err != nil {
		t.Fatal(err)
	}
	if !sameRows(got, rows) {
		t.Error("other rows are read than were written")
	}
}

// Every single altered, missing or added byte is noticed, even under right sums.
func TestSnapshotDamage(t *testing.T) {
	whole := writeSnapshot(t, snapshotRows(), snapshotTables...)
	refused := func(what string, i int, data []byte, resealed bool) {
		t.Helper()
		s := store.Held{Of: whole.Of, Data: data}
		if resealed {
			seal(&s)
		}
		s.Of.Size = uint64(len(s.Data))
		if store.ReadSnapshot(s.Of, s.Load, snapshotTables, func(row.Row) error { return nil }) == nil {
			t.Errorf("%s %d: accepted", what, i)
		}
	}
	body := whole.Data[:len(whole.Data)-sealSize]
	for i := range whole.Data {
		altered := bytes.Clone(whole.Data)
		altered[i] ^= 0x40
		refused("altered byte", i, altered, false)
		refused("cut at", i, whole.Data[:i], false)
		if i < len(body) {
			refused("altered byte under right sums", i, altered[:len(body)], true)
			refused("cut under right sums at", i, body[:i], true)
		}
	}
	refused("longer", 0, append(bytes.Clone(whole.Data), 0), false)
	refused("longer under right sums", 0, append(bytes.Clone(body), 0), true)
	short := whole.Of
	short.Size++
	if store.ReadSnapshot(short, whole.Load, snapshotTables, func(row.Row) error { return nil }) == nil {
		t.Error("shorter than it says: accepted")
	}
}

// sealSize is what a snapshot of one piece has at its end: the SHA-256 and the piece's sum.
const sealSize = sha256.Size + 4

// seal gives a body the sums that it would have.
func seal(s *store.Held) {
	s.Of.Whole = sha256.Sum256(s.Data)
	s.Data = append(bytes.Clone(s.Data), s.Of.Whole[:]...)
	table := crc32.MakeTable(crc32.Castagnoli)
	s.Data = binary.BigEndian.AppendUint32(s.Data, crc32.Update(crc32.Checksum(make([]byte, 8), table), table, s.Data))
	s.Of.Size = uint64(len(s.Data))
}

// A snapshot is for one mark, one digest and one catalogue, and says so itself.
func TestSnapshotMismatch(t *testing.T) {
	whole := writeSnapshot(t, snapshotRows(), snapshotTables...)
	wider := *snapshotEmpty
	wider.Columns = append(slices.Clone(wider.Columns), row.Column{Name: "more", Kind: row.Int})
	cases := []struct {
		name   string
		alter  func(*store.Snapshot)
		tables []*row.Table
	}{
		{"index", func(s *store.Snapshot) { s.Mark.Index++ }, snapshotTables},
		{"term", func(s *store.Snapshot) { s.Mark.Term++ }, snapshotTables},
		{"chain", func(s *store.Snapshot) { s.Mark.Chain[3]++ }, snapshotTables},
		{"time", func(s *store.Snapshot) { s.Mark.Time++ }, snapshotTables},
		{"digest", func(s *store.Snapshot) { s.Digest[1]++ }, snapshotTables},
		{"sum", func(s *store.Snapshot) { s.Whole[2]++ }, snapshotTables},
		{"fewer tables", func(*store.Snapshot) {}, snapshotTables[:2]},
		{"more tables", func(*store.Snapshot) {}, append(slices.Clone(snapshotTables), snapshotEmpty)},
		{"other order", func(*store.Snapshot) {}, []*row.Table{snapshotEmpty, snapshotWords, snapshotPairs}},
		{"other columns", func(*store.Snapshot) {}, []*row.Table{snapshotWords, &wider, snapshotPairs}},
	}
	for _, c := range cases {
		s := whole.Of
		c.alter(&s)
		if err := store.ReadSnapshot(s, whole.Load, c.tables, func(row.Row) error { return nil }); err == nil {
			t.Errorf("%s: accepted", c.name)
		}
	}
}

// The writer takes no row twice, none out of order and none of another table.
func TestSnapshotWriterRefuses(t *testing.T) {
	rows := snapshotRows()
	for name, pair := range map[string][]row.Row{
		"twice":         {rows[1], rows[1]},
		"out of order":  {rows[2], rows[1]},
		"another table": {rows[1], rows[3]},
		"too few":       {rows[1], {Table: snapshotWords, Values: rows[2].Values[:1]}},
	} {
		w := store.NewSnapshotWriter(snapshotMark, func([]byte) error { return nil })
		w.Table(snapshotWords)
		if err := w.Row(pair[0]); err != nil {
			t.Fatal(err)
		}
		if err := w.Row(pair[1]); err == nil {
			t.Errorf("%s: accepted", name)
		}
	}
}

// A writer whose pieces are not taken says so, at the latest at its end.
func TestSnapshotWriterFails(t *testing.T) {
	full := errors.New("full")
	w := store.NewSnapshotWriter(snapshotMark, func([]byte) error { return full })
	w.Table(snapshotWords)
	if err := w.Row(snapshotRows()[0]); err != nil {
		t.Errorf("a row that waits for its piece: %v", err)
	}
	if _, err := w.Finish(); err != full {
		t.Errorf("finished with %v, want %v", err, full)
	}
}

// Hostile bytes under right sums never panic, and what is accepted is exactly what would be written.
func FuzzReadSnapshot(f *testing.F) {
	for _, rows := range [][]row.Row{snapshotRows(), nil} {
		whole := writeSnapshot(f, rows, snapshotTables...)
		f.Add(whole.Data[:len(whole.Data)-sealSize])
	}
	f.Add([]byte(nil))
	f.Fuzz(func(t *testing.T, body []byte) {
		if len(body)+sealSize > store.SnapshotPiece {
			return
		}
		s := store.Held{Of: store.Snapshot{Mark: snapshotMark}, Data: body}
		seal(&s)
		if n := len(body); n >= 32 {
			for i := range s.Of.Digest {
				s.Of.Digest[i] = binary.BigEndian.Uint64(body[n-32+8*i:])
			}
		}
		var rows []row.Row
		err := store.ReadSnapshot(s.Of, s.Load, snapshotTables, func(r row.Row) error { rows = append(rows, r); return nil })
		if err != nil {
			return
		}
		if again := writeSnapshot(t, rows, snapshotTables...); !bytes.Equal(again.Data, s.Data) {
			t.Errorf("accepted, but written again it differs")
		}
	})
}
