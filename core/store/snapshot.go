package store

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"hash"
	"hash/crc32"
	"slices"

	"parley/core/raft"
	"parley/core/row"
)

// A snapshot is all replicated rows at one index, as a stream in which nothing is left to choice:
// the same index gives the same bytes on every replica, whatever store it has. Term, vote and
// identity are not in it (rule D10).
//
//	header   "PARLSNAP", version 3 (1 byte)
//	table    1 (1 byte), then the table as the writer knows it: name, number of key columns,
//	         number of columns, and for each its kind (1 byte) and name
//	row      2 (1 byte), length (uvarint), then the row's canonical bytes (package row); keys only grow
//	         … and so on, every table of the catalogue in its order, also those without rows, but for Later ones
//	trailer  3 (1 byte), the number of rows of each table (8 bytes each); the mark: index, term (8 bytes
//	         each), chain (16 bytes), time (8 bytes); the rows' digest (16 bytes); SHA-256 of everything before
//
// Integers are big-endian; names are a uvarint length, then their bytes; numbers of columns are
// uvarints. A reader with other tables than the writer's refuses the snapshot.
//
// The stream travels and lies in pieces of SnapshotPiece bytes, the last one shorter. The last four
// of each are the CRC32C of the number of the piece (8 bytes) and the others: so whoever has some of them
// knows which are good. Nobody holds more than a piece and a row in memory.

// SnapshotPiece is the length of all pieces of a snapshot but the last.
const SnapshotPiece = 256 << 10

const (
	snapshotMagic   = "PARLSNAP"
	snapshotVersion = 3

	snapshotTable byte = 1
	snapshotRow   byte = 2
	snapshotEnd   byte = 3

	maxRow    = 1 << 30 // bytes
	pieceSum  = 4
	pieceBody = SnapshotPiece - pieceSum
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// sumOfPiece is what stands behind the body of piece n.
func sumOfPiece(n uint64, body []byte) uint32 {
	var number [8]byte
	binary.BigEndian.PutUint64(number[:], n)
	return crc32.Update(crc32.Checksum(number[:], castagnoli), castagnoli, body)
}

// CheckPiece says whether piece n of a snapshot is as it was written.
func CheckPiece(n uint64, piece []byte) error {
	end := len(piece) - pieceSum
	if end <= 0 || binary.BigEndian.Uint32(piece[end:]) != sumOfPiece(n, piece[:end]) {
		return fmt.Errorf("piece %d, of %d bytes, does not match its checksum", n, len(piece))
	}
	return nil
}

// SnapshotWriter writes a snapshot: Table for each table of the catalogue, in its order, and behind
// each Table its rows by key.
type SnapshotWriter struct {
	mark   raft.Mark
	put    func(piece []byte) error
	err    error     // of put, the first one
	body   []byte    // of the piece being filled
	pieces uint64    // put already
	size   uint64    // … and their bytes
	sum    hash.Hash // of the bodies that were put
	named  []byte    // reused for the digest
	counts []uint64
	digest row.Digest
	last   row.Row // the row before; nil Table: none of this table yet
	table  *row.Table
	row    []byte // reused
}

// NewSnapshotWriter starts a snapshot of the rows as they are once the entry at mark is applied. It gives
// put the pieces, one after the other; each is put's only until it returns.
func NewSnapshotWriter(mark raft.Mark, put func(piece []byte) error) *SnapshotWriter {
	w := &SnapshotWriter{mark: mark, put: put, sum: sha256.New()}
	w.write(append([]byte(snapshotMagic), snapshotVersion))
	return w
}

func (w *SnapshotWriter) write(b []byte) {
	for len(b) > 0 {
		if len(w.body) == pieceBody {
			w.flush()
		}
		n := min(len(b), pieceBody-len(w.body))
		w.body = append(w.body, b[:n]...)
		b = b[n:]
	}
}

func (w *SnapshotWriter) flush() {
	w.sum.Write(w.body)
	piece := binary.BigEndian.AppendUint32(w.body, sumOfPiece(w.pieces, w.body))
	if w.err == nil {
		w.err = w.put(piece)
	}
	w.pieces++
	w.size += uint64(len(piece))
	w.body = w.body[:0]
}

// Table begins the next table.
func (w *SnapshotWriter) Table(t *row.Table) {
	w.table, w.last = t, row.Row{}
	if !t.Later {
		w.begin()
	}
}

func (w *SnapshotWriter) begin() {
	w.counts = append(w.counts, 0)
	w.write(appendSnapshotTable(nil, w.table))
}

// Row adds a row to the table begun last. It is an error if r is not one of its rows or not behind
// the row before: a store with a damaged index would give such.
func (w *SnapshotWriter) Row(r row.Row) error {
	if err := snapshotFollows(w.table, w.last, r); err != nil {
		return fmt.Errorf("write snapshot: %w", err)
	}
	if w.table.Later && w.last.Table == nil {
		w.begin()
	}
	w.last = r
	w.counts[len(w.counts)-1]++
	w.row = r.Append(w.row[:0])
	w.named = w.digest.AddEncoded(r.Table, w.row, w.named)
	var head [1 + binary.MaxVarintLen64]byte
	head[0] = snapshotRow
	w.write(binary.AppendUvarint(head[:1], uint64(len(w.row))))
	w.write(w.row)
	return w.err
}

// Finish ends the snapshot and says what it is. The writer is of no more use.
func (w *SnapshotWriter) Finish() (Snapshot, error) {
	w.write(appendSnapshotEnd(nil, w.counts, w.mark, w.digest))
	s := Snapshot{Mark: w.mark, Digest: w.digest}
	w.sum.Write(w.body)
	w.sum.Sum(s.Whole[:0])
	w.write(s.Whole[:])
	w.flush()
	s.Size = w.size
	return s, w.err
}

// Restored is the log of a founder whose cluster begins with a snapshot. Index, term and cluster time go on from there. The
// chain begins anew, so nothing of the old cluster continues it.
func Restored(s Snapshot, chain raft.Chain) raft.Recovered {
	mark := s.Mark
	mark.Chain = chain
	return raft.Recovered{Hard: raft.Hard{Term: mark.Term, Commit: mark.Index}, Compact: mark, Applied: mark.Index}
}

// Pieces reads n bytes at offset of a snapshot's stream. What it gives is the caller's until the next call.
type Pieces func(offset uint64, n int) ([]byte, error)

// ReadSnapshot reads a snapshot, checks it against its own sums and trailer, against s and the tables
// wanted, and calls fn for every row in order. Any bytes may come in. fn sees rows before the last of
// the checks is done, so what it did must be undone if ReadSnapshot returns an error.
func ReadSnapshot(s Snapshot, from Pieces, tables []*row.Table, fn func(row.Row) error) error {
	return ScanSnapshot(s, from, tables, func(b []byte) string { return string(b) }, func(r row.Row) error {
		return fn(row.Row{Table: r.Table, Values: slices.Clone(r.Values)})
	})
}

// ScanSnapshot makes the same checks as ReadSnapshot without allocating for each row, so fn must not change or keep a
// row's Values. Outside keys and hot tables, texts and blobs are whatever text returns for bytes that are valid until
// fn returns. If text is nil, they are empty.
func ScanSnapshot(s Snapshot, from Pieces, tables []*row.Table, text func([]byte) string, fn func(row.Row) error) error {
	if text == nil {
		text = func([]byte) string { return "" }
	}
	r := snapshotReader{Snapshot: s, from: from, text: text, sum: sha256.New()}
	if err := r.read(tables, fn); err != nil {
		return fmt.Errorf("read snapshot at %d: %w", s.Mark.Index, err)
	}
	return nil
}

// snapshotReader has read the pieces up to offset; rest is what of them is not used yet.
type snapshotReader struct {
	Snapshot
	from   Pieces
	offset uint64
	rest   []byte // in buf
	buf    []byte
	sum    hash.Hash // of all that was used before buf
	text   func([]byte) string
	named  []byte // reused for the digest
	counts []uint64
	digest row.Digest
}

func (r *snapshotReader) read(tables []*row.Table, fn func(row.Row) error) error {
	head, err := r.take(len(snapshotMagic) + 1)
	switch {
	case err != nil:
		return err
	case !bytes.HasPrefix(head, []byte(snapshotMagic)):
		return fmt.Errorf("not a snapshot")
	case head[len(snapshotMagic)] != snapshotVersion:
		return fmt.Errorf("version %d, can read %d", head[len(snapshotMagic)], snapshotVersion)
	}
	for _, t := range tables {
		if err := r.refuseUnknownTable(tables); err != nil {
			return err
		}
		if err := r.readTable(t, fn); err != nil {
			return err
		}
	}
	if err := r.refuseUnknownTable(tables); err != nil {
		return err
	}
	return r.readEnd()
}

// refuseUnknownTable fails if a table is next that is none of these. Its piece has the right sum, so it is no damage.
func (r *snapshotReader) refuseUnknownTable(tables []*row.Table) error {
	const head = 2 // the kind, and the length of a name of less than 128 bytes
	next, err := r.peek(head)
	if err != nil || next[0] != snapshotTable || next[1] >= 0x80 {
		return err
	}
	if next, err = r.peek(head + int(next[1])); err != nil {
		return err
	}
	name := string(next[head:])
	if slices.ContainsFunc(tables, func(t *row.Table) bool { return t.Name == name }) {
		return nil
	}
	return fmt.Errorf("this program is too old for table %q: use the version that wrote the data, or a later one", name)
}

// peek gives the next n bytes, without using them; they are valid until the next call. It has a row of any length whole, but never asks for
// memory that the stream is too short for.
func (r *snapshotReader) peek(n int) ([]byte, error) {
	for len(r.rest) < n {
		left := r.Size - r.offset
		if left == 0 || uint64(n-len(r.rest)) > left {
			return nil, fmt.Errorf("cut short at %d bytes", r.Size)
		}
		size := min(left, SnapshotPiece)
		piece, err := r.from(r.offset, int(size))
		if err != nil {
			return nil, err
		}
		if uint64(len(piece)) != size {
			return nil, fmt.Errorf("cut short: %d of %d bytes at %d", len(piece), size, r.offset)
		}
		if err := CheckPiece(r.offset/SnapshotPiece, piece); err != nil {
			return nil, err
		}
		r.offset += size
		r.sumUsed()
		r.buf = append(append(r.buf[:0], r.rest...), piece[:size-pieceSum]...)
		r.rest = r.buf
	}
	return r.rest[:n:n], nil
}

// sumUsed hashes the used part of buf in one call, which is much faster than hashing each row.
func (r *snapshotReader) sumUsed() { r.sum.Write(r.buf[:len(r.buf)-len(r.rest)]) }

// take uses the next n bytes.
func (r *snapshotReader) take(n int) ([]byte, error) {
	b, err := r.peek(n)
	if err == nil {
		r.rest = r.rest[n:]
	}
	return b, err
}

func (r *snapshotReader) readTable(t *row.Table, fn func(row.Row) error) error {
	want := appendSnapshotTable(nil, t)
	if t.Later {
		if next, err := r.peek(len(want)); err != nil || !bytes.Equal(next, want) {
			return nil // it is empty; what else is wrong the next to read finds
		}
	}
	got, err := r.take(len(want))
	if err != nil {
		return err
	}
	if !bytes.Equal(got, want) {
		return fmt.Errorf("table %s is not next, or has other columns", t.Name)
	}
	values := [2][]row.Value{make([]row.Value, len(t.Columns)), make([]row.Value, len(t.Columns))} // last and next
	var n uint64
	var last row.Row
	for ; ; n++ {
		next, more, err := r.readRow(t, values[n%2])
		if err != nil {
			return err
		}
		if !more {
			break
		}
		if err := snapshotFollows(t, last, next); err != nil {
			return err
		}
		if err := fn(next); err != nil {
			return err
		}
		last = next
	}
	if t.Later && n == 0 {
		return fmt.Errorf("table %s is there, and empty", t.Name)
	}
	r.counts = append(r.counts, n)
	return nil
}

// readRow reads a row of t, if one is next, and adds it to the digest. It may overwrite values.
func (r *snapshotReader) readRow(t *row.Table, values []row.Value) (next row.Row, more bool, err error) {
	kind, err := r.peek(1)
	if err != nil || kind[0] != snapshotRow {
		return row.Row{}, false, err
	}
	size, err := r.rowSize()
	if err != nil {
		return row.Row{}, false, err
	}
	b, err := r.take(size)
	if err != nil {
		return row.Row{}, false, err
	}
	r.named = r.digest.AddEncoded(t, b, r.named)
	if !t.Hot {
		next = row.Row{Table: t, Values: values}
		if rest, ok := next.Scan(b, r.text); ok && len(rest) == 0 {
			return next, true, nil
		}
	}
	next, rest, err := row.Decode(t, b) // also explains why Scan failed
	if err == nil && len(rest) > 0 {
		err = fmt.Errorf("row of %s: %d bytes too many", t.Name, len(rest))
	}
	return next, true, err
}

// rowSize uses the head of a row: its kind and length.
func (r *snapshotReader) rowSize() (int, error) {
	for i := 2; ; i++ {
		b, err := r.peek(i)
		if err != nil {
			return 0, err
		}
		if b[i-1] >= 0x80 && i <= binary.MaxVarintLen64 {
			continue
		}
		size, n := binary.Uvarint(b[1:])
		if n != i-1 || size > maxRow || (n > 1 && b[n] == 0) { // a final zero is padding
			return 0, fmt.Errorf("a row of impossible length")
		}
		_, err = r.take(i)
		return int(size), err
	}
}

// readEnd compares what was counted with what was promised.
func (r *snapshotReader) readEnd() error {
	want := appendSnapshotEnd(nil, r.counts, r.Mark, r.digest)
	got, err := r.take(len(want))
	if err != nil {
		return err
	}
	switch {
	case !bytes.Equal(got, want):
		return fmt.Errorf("after the last table: another mark, or other counts or digest than those of the rows, or more tables")
	case r.digest != r.Digest:
		return fmt.Errorf("digest %v, want %v", r.digest, r.Digest)
	}
	var sum [sha256.Size]byte
	r.sumUsed()
	r.sum.Sum(sum[:0])
	whole, err := r.take(sha256.Size)
	switch {
	case err != nil:
		return err
	case !bytes.Equal(whole, sum[:]) || sum != r.Whole:
		return fmt.Errorf("its SHA-256 does not match")
	case len(r.rest) > 0 || r.offset != r.Size:
		return fmt.Errorf("it has extra data after its end")
	}
	return nil
}

// snapshotFollows says whether r may come after last in table t.
func snapshotFollows(t *row.Table, last, r row.Row) error {
	switch {
	case t == nil || r.Table != t || len(r.Values) != len(t.Columns):
		return fmt.Errorf("a row that is not one of the table begun")
	case last.Table != nil && row.CompareKeys(t, last.Key(), r.Key()) >= 0:
		return fmt.Errorf("table %s: key %v is not behind %v", t.Name, r.Key(), last.Key())
	}
	return nil
}

func appendSnapshotTable(b []byte, t *row.Table) []byte {
	b = appendSnapshotName(append(b, snapshotTable), t.Name)
	b = binary.AppendUvarint(b, uint64(t.Key))
	b = binary.AppendUvarint(b, uint64(len(t.Columns)))
	for _, c := range t.Columns {
		b = appendSnapshotName(append(b, byte(c.Kind)), c.Name)
	}
	return b
}

func appendSnapshotName(b []byte, name string) []byte {
	return append(binary.AppendUvarint(b, uint64(len(name))), name...)
}

// appendSnapshotEnd is the trailer but for the SHA-256.
func appendSnapshotEnd(b []byte, counts []uint64, m raft.Mark, d row.Digest) []byte {
	b = append(b, snapshotEnd)
	for _, n := range counts {
		b = binary.BigEndian.AppendUint64(b, n)
	}
	b = binary.BigEndian.AppendUint64(b, uint64(m.Index))
	b = binary.BigEndian.AppendUint64(b, uint64(m.Term))
	b = append(b, m.Chain[:]...)
	b = binary.BigEndian.AppendUint64(b, uint64(m.Time))
	for _, lane := range d {
		b = binary.BigEndian.AppendUint64(b, lane)
	}
	return b
}

// Held is a snapshot in memory, or the beginning of one: the stage of stores that have no files, and of
// tests. It is a Spool.
type Held struct {
	Of   Snapshot
	Data []byte
}

func (h *Held) Snapshot() Snapshot { return h.Of }
func (h *Held) Close() error       { return nil }

// Load implements Spool.
func (h *Held) Load(offset uint64, n int) ([]byte, error) {
	if end := offset + uint64(n); offset <= end && end <= uint64(len(h.Data)) {
		return h.Data[offset:end:end], nil
	}
	return nil, &BadStage{fmt.Errorf("%d bytes at %d of %d", n, offset, len(h.Data))}
}

// Hold keeps the snapshot that write writes.
func Hold(write func(put func(piece []byte) error) (Snapshot, error)) (*Held, error) {
	h := &Held{}
	var err error
	h.Of, err = write(func(piece []byte) error { h.Data = append(h.Data, piece...); return nil })
	return h, err
}

// Stage does for h what Store.Stage says.
func (h *Held) Stage(s Snapshot, offset uint64, piece []byte, tables []*row.Table) (next uint64, err error) {
	if h.Of != s {
		*h = Held{Of: s}
	}
	have := uint64(len(h.Data))
	if end := offset + uint64(len(piece)); offset <= have && have < end && end <= s.Size {
		h.Data = append(h.Data, piece[have-offset:]...)
	}
	if next = uint64(len(h.Data)); next < s.Size {
		return next, nil
	}
	if err := ReadSnapshot(s, h.Load, tables, func(row.Row) error { return nil }); err != nil {
		*h = Held{}
		return 0, &BadStage{err}
	}
	return next, nil
}

// Whole says whether h is all of s.
func (h *Held) Whole(s Snapshot) bool { return h.Of == s && uint64(len(h.Data)) == s.Size }
