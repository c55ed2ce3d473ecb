package archive

import (
	"bufio"
	"bytes"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"strings"

	"parley/internal/text/textfile"
)

// Each JSON file in an export is a list of records. Records are streamed one at a time, so a file may be larger than
// memory. These are the limits for one record.

// MaxRecordBytes is generous, because Slack limits a message to 40,000 characters.
const MaxRecordBytes = 8 << 20

const maxDepth = 200 // Slack's blocks nest about 12 deep

var lenientJSON = json.JoinOptions(jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))

// RecordSpan is the position of a record in the decoded text of its file.
type RecordSpan struct {
	Offset int64
	Size   int32
}

// Cursor reads a file sequentially and decodes it to UTF-8.
type Cursor struct {
	file    *File
	source  io.ReadCloser
	text    io.Reader
	offset  int64
	limit   int64 // offset at which Read fails; 0 for no limit
	readErr error // I/O error from the source, as opposed to a JSON error
}

var errLongRecord = errors.New("the record is too long")

// Text opens a file that is encoded in UTF-8, or in UTF-16 with a byte-order mark.
func (f *File) Text() (*Cursor, error) {
	source, err := f.Open()
	if err != nil {
		return nil, err
	}
	return &Cursor{file: f, source: source, text: textfile.NewReader(source)}, nil
}

func (c *Cursor) Read(b []byte) (int, error) {
	if c.limit != 0 {
		if c.offset >= c.limit {
			return 0, errLongRecord
		}
		b = b[:min(int64(len(b)), c.limit-c.offset)]
	}
	n, err := c.text.Read(b)
	c.offset += int64(n)
	if err != nil && err != io.EOF {
		c.readErr = err
	}
	return n, err
}

// Close closes the file.
func (c *Cursor) Close() { _ = c.source.Close() } // opened read-only

// Passed reports whether the cursor has moved beyond the start of the record at p.
func (c *Cursor) Passed(p RecordSpan) bool { return p.Offset < c.offset }

// Record reads the record at p into b, whose length must be p.Size. The cursor must not have passed p.
func (c *Cursor) Record(p RecordSpan, b []byte) error {
	var err error
	if c.file.section != nil { // converted records are in no order, and their file is UTF-8 without a byte-order mark
		_, err = c.file.section.ReadAt(b, p.Offset)
	} else if _, err = io.CopyN(io.Discard, c, p.Offset-c.offset); err == nil {
		_, err = io.ReadFull(c, b)
	}
	if err != nil {
		return c.file.explainReadError(err)
	}
	return nil
}

// Records calls each for every record in the file. The record is valid JSON, and its bytes are valid only until each
// returns.
func (f *File) Records(each func(record []byte, at RecordSpan) error) error {
	c, err := f.Text()
	if err != nil {
		return err
	}
	defer c.Close()
	c.limit = MaxRecordBytes
	d := jsontext.NewDecoder(c, lenientJSON)
	first, err := d.ReadToken()
	switch kind := first.Kind(); {
	case err != nil:
		return c.explainDecodeError(err, 0)
	case kind == '[':
		if err := c.forEachElement(d, each); err != nil {
			return err
		}
	case kind != 'n': // Go programs encode an empty list as null
		return c.syntaxError(0, "it is not a list of records")
	}
	end := d.InputOffset()
	if _, err := d.ReadToken(); err == io.EOF {
		return nil
	}
	return c.syntaxError(end, "unexpected data after the end of the list")
}

func (c *Cursor) forEachElement(d *jsontext.Decoder, each func([]byte, RecordSpan) error) error {
	for count := 1; ; count++ {
		start := d.InputOffset()
		c.limit = start + MaxRecordBytes
		if d.PeekKind() == ']' {
			if _, err := d.ReadToken(); err != nil {
				return c.explainDecodeError(err, start)
			}
			return nil
		}
		record, err := d.ReadValue()
		if err != nil {
			return c.explainDecodeError(err, start)
		}
		if err := c.file.CheckRecordCount(count); err != nil {
			return err
		}
		at := RecordSpan{d.InputOffset() - int64(len(record)), int32(len(record))}
		if tooDeep(record) {
			return c.syntaxError(at.Offset, nestedTooDeeply)
		}
		if err := each(record, at); err != nil {
			return err
		}
	}
}

var nestedTooDeeply = fmt.Sprintf("a record is nested too deeply: the limit is %d levels", maxDepth)

// tooDeep reports whether record, which must be valid JSON, is nested more than maxDepth levels.
func tooDeep(record []byte) bool {
	if bytes.Count(record, []byte("["))+bytes.Count(record, []byte("{")) <= maxDepth {
		return false
	}
	d := jsontext.NewDecoder(bytes.NewBuffer(record), lenientJSON)
	for d.StackDepth() <= maxDepth {
		if _, err := d.ReadToken(); err != nil {
			return false
		}
	}
	return true
}

// explainDecodeError converts a decoder error into a user-facing one. start is the offset of the current record.
func (c *Cursor) explainDecodeError(err error, start int64) error {
	var syntax *jsontext.SyntacticError
	switch {
	case errors.Is(err, errLongRecord):
		return c.syntaxError(start, fmt.Sprintf("a record is too long: the limit is %d MiB", MaxRecordBytes>>20))
	case err == io.EOF:
		return c.syntaxError(0, "the file is empty")
	case errors.Is(err, io.ErrUnexpectedEOF):
		return c.syntaxError(c.offset, "the file ends too early")
	case !errors.As(err, &syntax) || syntax.Err == nil:
		return c.syntaxError(start, err.Error())
	case strings.Contains(syntax.Err.Error(), "max depth"):
		return c.syntaxError(start, nestedTooDeeply)
	case strings.Contains(syntax.Err.Error(), `'\x00'`):
		return c.syntaxError(syntax.ByteOffset, textfile.ErrNUL.Error())
	}
	return c.syntaxError(syntax.ByteOffset, syntax.Err.Error())
}

func (c *Cursor) syntaxError(offset int64, why string) error {
	if c.readErr != nil {
		return c.file.explainReadError(c.readErr)
	}
	return c.file.ErrorAt(RecordSpan{Offset: offset}, errors.New(why))
}

// ErrorAt returns an error that reports why with the line and column of at. Corruption in a zip shows up as invalid JSON
// before the checksum is reached, so ErrorAt verifies the checksum first.
func (f *File) ErrorAt(at RecordSpan, why error) error {
	if err := f.Check(); err != nil {
		return err
	}
	if inner, ok := errors.AsType[*json.SemanticError](why); ok && inner.Err != nil {
		why = inner.Err
	}
	line, column := f.lineAndColumn(at.Offset)
	return newError("repair or remove that file, or create a new export", "invalid JSON in %q, line %d, column %d: %v",
		f.Name, line, column, why)
}

func (f *File) lineAndColumn(offset int64) (line, column int) {
	line = 1
	column = 1
	c, err := f.Text()
	if err != nil {
		return line, column
	}
	defer c.Close()
	var previous rune
	for text := bufio.NewReader(io.LimitReader(c, offset)); ; column++ {
		r, _, err := text.ReadRune()
		switch {
		case err != nil:
			return line, column
		case r == '\n' && previous == '\r':
			column = 0
		case r == '\n' || r == '\r':
			line++
			column = 0
		}
		previous = r
	}
}

// Decode decodes a record, skipping fields of unexpected types.
func Decode[T User | UserGroup | Conversation | Message | Attachment](record []byte) (*T, error) {
	var o Object[T]
	err := json.Unmarshal(record, &o, lenientJSON)
	return &o.Is, err
}

// Object is an optional JSON object. Present is false if the value is missing or has another type.
type Object[T any] struct {
	Is      T
	Present bool
}

// UnmarshalJSONFrom decodes an object and skips values of any other type.
func (o *Object[T]) UnmarshalJSONFrom(d *jsontext.Decoder) error {
	if d.PeekKind() != '{' {
		return d.SkipValue()
	}
	o.Present = true
	return json.UnmarshalDecode(d, &o.Is)
}

// List is an optional JSON array. It is nil if the value is missing or has another type.
type List[T any] []T

// maxElements prevents a record with millions of "{}," from exhausting memory. No channel has this many members.
const maxElements = 200_000

// UnmarshalJSONFrom decodes an array and skips values of any other type.
func (l *List[T]) UnmarshalJSONFrom(d *jsontext.Decoder) error {
	if d.PeekKind() != '[' {
		return d.SkipValue()
	}
	_, err := d.ReadToken()
	for *l = (List[T]{}); err == nil && d.PeekKind() != ']'; {
		if len(*l) == maxElements {
			return fmt.Errorf("a list has more than %d elements", maxElements)
		}
		*l = append(*l, *new(T))
		err = json.UnmarshalDecode(d, &(*l)[len(*l)-1])
	}
	if err == nil {
		_, err = d.ReadToken()
	}
	return err
}

// String is a JSON string, or the literal text of a JSON number.
type String string

// UnmarshalJSONFrom decodes a string or number and skips values of any other type.
func (s *String) UnmarshalJSONFrom(d *jsontext.Decoder) error {
	if kind := d.PeekKind(); kind != '"' && kind != '0' {
		return d.SkipValue()
	}
	token, err := d.ReadToken()
	if err == nil {
		*s = String(strings.ToValidUTF8(token.String(), "\uFFFD"))
	}
	return err
}

// Flag is a lenient boolean. Every JSON value is true except false, null, 0, their string forms "false" and "0", and
// empty values.
type Flag bool

// UnmarshalJSONFrom accepts a value of any type.
func (f *Flag) UnmarshalJSONFrom(d *jsontext.Decoder) error {
	value, err := d.ReadValue()
	switch string(value) {
	case "false", "null", "0", `""`, `"0"`, `"false"`, "[]", "{}":
		*f = false
	default:
		*f = true
	}
	return err
}
