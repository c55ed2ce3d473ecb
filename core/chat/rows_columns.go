package chat

import (
	"slices"
	"strings"

	"parley/core/row"
)

// columnVisitor is a visitor for the fields of a stored value, in the order of its table's columns. The same method
// describes the table, writes a row and reads a row, so the three cannot disagree.
//
// To store a type, add a method that lists each column once, starting with the key:
//
//	func (r *report) columns(c *columnVisitor) {
//		c.number("entry", &r.index)
//		c.text("reason", &r.reason)
//	}
//
// Then declare the table with Columns: columnsOf(new(report)), write a row with rowOf(reportTable, r), and read one
// with readRow(values, r). Use validatingDecoder to decode the rows of a rowSet, and rowsWhere to filter rows during
// salvage.
//
// The method must only list columns, without conditions, computation or validation. If a row contains more than the
// value, such as its owner, wrap both in a struct like storedAlert. Once a table has been released, its columns must
// never change.
type columnVisitor struct {
	pass             columnPass
	describedColumns []row.Column // the columns collected by the describing pass
	row              row.Row      // the row that is being written or read
	position         int          // the index of the next column
	isMalformed      bool         // a value that was read does not fit its array, or a zero column is not zero
}

type columnPass uint8

const (
	writingColumns columnPass = iota // the zero value; does not modify fields, so concurrent readers are safe
	readingColumns
	describingColumns
)

// storedValue is a pointer to a value that is stored as one row.
type storedValue interface{ columns(*columnVisitor) }

// storedPointer is a storedValue that points at a T.
type storedPointer[T any] interface {
	*T
	storedValue
}

// columnsOf returns the columns of the table that stores values like v.
func columnsOf(v storedValue) []row.Column {
	c := columnVisitor{pass: describingColumns}
	v.columns(&c)
	return c.describedColumns
}

// rowOf returns v as a row of its table. It must stay small enough to be inlined, because only then do the visitor and v
// stay on the stack.
func rowOf(t *row.Table, v storedValue) row.Row {
	c := columnVisitor{row: row.Row{Table: t}}
	v.columns(&c)
	return c.row
}

// readRow sets the stored fields of v from a row, without aliasing the row's memory. It reports whether all array
// values had the right length and any zero column was zero. A value of the wrong length is copied as far as it fits.
func readRow(values []row.Value, v storedValue) bool {
	c := columnVisitor{pass: readingColumns, row: row.Row{Values: values}}
	v.columns(&c)
	return !c.isMalformed
}

// keyOfValues returns the key of a row in a table that has only key columns.
func keyOfValues(values []row.Value) (key rowKey) {
	for i, v := range values {
		key[i] = uint64(v.Int)
	}
	return key
}

// validatingDecoder returns a function that decodes a database row for a rowSet, and also reports whether the given
// check accepts the decoded value in the current state.
func validatingDecoder[T any, P storedPointer[T]](canStand func(*State, T) bool) func(*State, []row.Value) (T, bool) {
	return func(s *State, values []row.Value) (T, bool) {
		var v T
		readRow(values, P(&v)) // Load detects a wrong array length, because the value then encodes to a different row
		return v, canStand(s, v)
	}
}

// rowsWhere decodes each row, and returns the rows for which keep returns true.
func rowsWhere[T any, P storedPointer[T]](rows []row.Row, keep func(T) bool) []row.Row {
	return slices.DeleteFunc(slices.Clone(rows), func(r row.Row) bool {
		var v T
		readRow(r.Values, P(&v))
		return !keep(v)
	})
}

// next advances to the next column and returns its value. In the describing pass, the value is a dummy.
func (c *columnVisitor) next(name string, kind row.Kind) *row.Value {
	if c.pass == describingColumns {
		c.describedColumns = append(c.describedColumns, row.Column{Name: name, Kind: kind})
		return new(row.Value)
	}
	if c.pass == writingColumns && c.position == 0 {
		c.row.Values = make([]row.Value, len(c.row.Table.Columns))
	}
	c.position++
	return &c.row.Values[c.position-1]
}

// number visits an integer column.
func (c *columnVisitor) number[N ~int | ~int64 | ~uint8 | ~uint32 | ~uint64](name string, field *N) {
	if v := c.next(name, row.Int); c.pass == readingColumns {
		*field = N(v.Int)
	} else {
		v.Int = int64(*field)
	}
}

// singletonKey visits the key column of a table that has at most one row.
func (c *columnVisitor) singletonKey(name string) {
	if c.next(name, row.Int).Int != 0 {
		c.isMalformed = true
	}
}

// flag visits a boolean column, which is stored as 0 or 1.
func (c *columnVisitor) flag(name string, field *bool) {
	if v := c.next(name, row.Int); c.pass == readingColumns {
		*field = v.Int != 0
	} else {
		v.Int = int64(bit(*field))
	}
}

// text visits a column that contains valid UTF-8.
func (c *columnVisitor) text(name string, field *string) { c.stringColumn(name, row.Text, field) }

// blob visits a column that contains arbitrary bytes.
func (c *columnVisitor) blob(name string, field *string) { c.stringColumn(name, row.Blob, field) }

func (c *columnVisitor) stringColumn(name string, kind row.Kind, field *string) {
	if v := c.next(name, kind); c.pass == readingColumns {
		// Copy the string, because it may point into a large buffer that it would otherwise keep alive.
		*field = strings.Clone(v.Str)
	} else {
		v.Str = *field
	}
}

// bytes is like blob, for a field that is a byte slice.
func (c *columnVisitor) bytes(name string, field *[]byte) {
	if v := c.next(name, row.Blob); c.pass == readingColumns {
		*field = []byte(v.Str)
	} else {
		v.Str = string(*field)
	}
}

// array visits a fixed-length blob column, such as a hash. field must be a slice of the whole array, such as f.Sum[:].
func (c *columnVisitor) array(name string, field []byte) {
	if v := c.next(name, row.Blob); c.pass == readingColumns {
		copy(field, v.Str)
		c.isMalformed = c.isMalformed || len(v.Str) != len(field)
	} else {
		v.Str = string(field)
	}
}

// HotRows returns the rows that Hash covers. Comparing them shows why two hashes differ.
func (s *State) HotRows() (rows []row.Row) {
	s.hotRows(func(r row.Row) { rows = append(rows, row.Row{Table: r.Table, Values: slices.Clone(r.Values)}) })
	return rows
}
