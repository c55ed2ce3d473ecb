package chat

import (
	"reflect"
	"slices"
	"testing"

	"parley/core/row"
)

// sampleRow has a column of each kind. No account owns it.
type sampleRow struct {
	group, place uint64
	offset       int
	on           bool
	name, secret string
	image        []byte
	sum          [2]byte
}

func (v *sampleRow) columns(c *columnVisitor) {
	c.number("group", &v.group)
	c.number("place", &v.place)
	c.number("offset", &v.offset)
	c.flag("on", &v.on)
	c.text("name", &v.name)
	c.blob("secret", &v.secret)
	c.bytes("image", &v.image)
	c.array("sum", v.sum[:])
}

var sampleTable = &row.Table{Name: "sample", Key: 2, Hot: true, Later: true, Columns: columnsOf(new(sampleRow))}

func (v sampleRow) key() rowKey  { return rowKey{v.group, v.place} }
func (v sampleRow) row() row.Row { return rowOf(sampleTable, &v) }

// One method describes a table, writes a row and reads it back.
func TestColumnsDescribeWriteAndRead(t *testing.T) {
	described := []row.Column{
		{Name: "group", Kind: row.Int}, {Name: "place", Kind: row.Int}, {Name: "offset", Kind: row.Int},
		{Name: "on", Kind: row.Int}, {Name: "name", Kind: row.Text}, {Name: "secret", Kind: row.Blob},
		{Name: "image", Kind: row.Blob}, {Name: "sum", Kind: row.Blob},
	}
	if !slices.Equal(sampleTable.Columns, described) {
		t.Errorf("the columns are %v, want %v", sampleTable.Columns, described)
	}

	v := sampleRow{7, 1<<64 - 1, -60, true, "ops", "\xff", []byte("png"), [2]byte{'a', 'b'}}
	written := []row.Value{row.I(7), row.I(-1), row.I(-60), row.I(1), row.S("ops"), row.S("\xff"),
		row.S("png"), row.S("ab")}
	if got := v.row().Values; !slices.Equal(got, written) {
		t.Errorf("the row is %v, want %v", got, written)
	}

	var read sampleRow
	if fits := readRow(written, &read); !fits || !reflect.DeepEqual(read, v) {
		t.Errorf("the row reads as %v, %t, want %v, true", read, fits, v)
	}
}

// readRow reports a value that is too short or too long for its array.
func TestReadRowReportsArrayOfWrongLength(t *testing.T) {
	for _, sum := range []string{"", "a", "abc"} {
		values := sampleRow{}.row().Values
		values[len(values)-1] = row.S(sum)
		equal(t, "the sum "+sum+" fits", readRow(values, new(sampleRow)), false)
	}
}

// Several goroutines may write rows of one value. The race detector fails this test if writing stores into the value.
func TestWritingARowOnlyReadsTheValue(t *testing.T) {
	v := &sampleRow{on: true, name: "ops", image: []byte("png")}
	other := make(chan row.Row)
	go func() { other <- rowOf(sampleTable, v) }()
	own := rowOf(sampleTable, v)
	equal(t, "the rows are equal", slices.Equal(own.Values, (<-other).Values), true)
}

// Rows that no account owns are loaded, salvaged and flushed like others, and stay when an account with
// their number goes.
func TestRowSetHoldsUnownedRows(t *testing.T) {
	var set rowSet[sampleRow]
	samples := unownedRowSetTable(sampleTable, Level9, func(*State) *rowSet[sampleRow] { return &set },
		validatingDecoder(func(_ *State, v sampleRow) bool { return v.name != "" })).onRestore(restoresAsInBackup)
	equal(t, "fields that the table lacks", len(missing(samples)), 0)
	rows := []row.Row{
		sampleRow{group: 7, place: 1, name: "a"}.row(),
		sampleRow{group: 7, place: 2, name: "b"}.row(),
		sampleRow{group: 8, place: 1, name: "c"}.row(),
	}
	damaged := append(slices.Clone(rows), sampleRow{group: 9}.row())
	s := New(Settings{})

	equal(t, "damaged rows load", samples.load(&loader{s: s}, damaged) == nil, false)
	set = nil
	equal(t, "whole rows load", samples.load(&loader{s: s}, rows) == nil, true)
	set = nil
	samples.keepSound(&mender{s: s}, damaged)
	equal(t, "salvaged rows", len(set), 3)
	equal(t, "the level that they prove", s.Level(), Level9)

	samples.forget(s, deletion{account: &account{uid: 7}})
	equal(t, "rows of group 7 after the deletion of account 7", len(rowsWithPrefix(set, 7)), 2)

	removeRow(s, &set, rowKey{7, 1})
	putRow(s, &set, sampleRow{group: 8, place: 2, name: "d"})
	var ops []row.Op
	for _, e := range samples.flush(s, nil) {
		ops = append(ops, e.Op)
	}
	equal(t, "a deletion and a put are flushed", slices.Equal(ops, []row.Op{row.Delete, row.Put}), true)
}

// Writing a row allocates only its values. This fails if rowOf grows too large to be inlined.
func TestWritingARowAllocatesOnce(t *testing.T) {
	allocations := testing.AllocsPerRun(10, func() { termRun{first: 1}.row() })
	if testing.CoverMode() == "" { // coverage counters count towards the inlining budget
		equal(t, "allocations", allocations, 1)
	}
}
