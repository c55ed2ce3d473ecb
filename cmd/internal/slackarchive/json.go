package slackarchive

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// Each JSON file of an export is a list of records. A record is read at a time, so a file may be larger
// than the memory.

const (
	maxRecord = 8 << 20 // Slack's longest text has 40,000 characters
	maxDepth  = 200     // Slack's blocks reach about 12
)

var tolerant = json.JoinOptions(jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))

// Place is where a record lies in the text of its file.
type Place struct {
	Offset int64
	Size   int32
}

// Cursor reads the text of a file as UTF-8, from front to back.
type Cursor struct {
	file   *File
	source io.ReadCloser
	text   io.Reader
	at     int64
	limit  int64 // Read fails there, unless it is 0
	failed error // of the source, not of its JSON
}

var errLongRecord = errors.New("the record is too long")

// Text opens a file of UTF-8, or of UTF-16 with a byte-order mark.
func (f *File) Text() (*Cursor, error) {
	source, err := f.Open()
	if err != nil {
		return nil, err
	}
	buffered := bufio.NewReader(source)
	c := &Cursor{file: f, source: source, text: buffered}
	first, err := buffered.Peek(1)
	if err != nil && err != io.EOF {
		return nil, errors.Join(f.unreadable(err), source.Close())
	}
	if len(first) == 1 && first[0] >= 0xef {
		c.text = transform.NewReader(buffered, unicode.BOMOverride(transform.Nop))
	}
	return c, nil
}

func (c *Cursor) Read(b []byte) (int, error) {
	if c.limit != 0 {
		if c.at >= c.limit {
			return 0, errLongRecord
		}
		b = b[:min(int64(len(b)), c.limit-c.at)]
	}
	n, err := c.text.Read(b)
	c.at += int64(n)
	if err != nil && err != io.EOF {
		c.failed = err
	}
	return n, err
}

// Close closes the file.
func (c *Cursor) Close() { _ = c.source.Close() } // it was only read

// Passed says whether a record lies before the cursor.
func (c *Cursor) Passed(p Place) bool { return p.Offset < c.at }

// Record reads a record that the cursor has not passed into b, which has its size.
func (c *Cursor) Record(p Place, b []byte) error {
	_, err := io.CopyN(io.Discard, c, p.Offset-c.at)
	if err == nil {
		_, err = io.ReadFull(c, b)
	}
	if err != nil {
		return c.file.unreadable(err)
	}
	return nil
}

// Records calls each for the records of a file. The bytes are valid JSON, and belong to each only until it returns.
func (f *File) Records(each func(record []byte, at Place) error) error {
	c, err := f.Text()
	if err != nil {
		return err
	}
	defer c.Close()
	c.limit = maxRecord
	d := jsontext.NewDecoder(c, tolerant)
	first, err := d.ReadToken()
	switch kind := first.Kind(); {
	case err != nil:
		return c.explain(err, 0)
	case kind == '[':
		if err := c.elements(d, each); err != nil {
			return err
		}
	case kind != 'n': // programs in Go write an empty list as null
		return c.broken(0, "it is no list of records")
	}
	end := d.InputOffset()
	if _, err := d.ReadToken(); err == io.EOF {
		return nil
	}
	return c.broken(end, "something follows the end of the list")
}

func (c *Cursor) elements(d *jsontext.Decoder, each func([]byte, Place) error) error {
	for {
		start := d.InputOffset()
		c.limit = start + maxRecord
		if d.PeekKind() == ']' {
			if _, err := d.ReadToken(); err != nil {
				return c.explain(err, start)
			}
			return nil
		}
		record, err := d.ReadValue()
		if err != nil {
			return c.explain(err, start)
		}
		at := Place{d.InputOffset() - int64(len(record)), int32(len(record))}
		if tooDeep(record) {
			return c.broken(at.Offset, nestedTooDeeply)
		}
		if err := each(record, at); err != nil {
			return err
		}
	}
}

var nestedTooDeeply = fmt.Sprintf("a record is nested too deeply: the limit is %d levels", maxDepth)

// tooDeep looks at valid JSON.
func tooDeep(record []byte) bool {
	if bytes.Count(record, []byte("["))+bytes.Count(record, []byte("{")) <= maxDepth {
		return false
	}
	d := jsontext.NewDecoder(bytes.NewBuffer(record), tolerant)
	for d.StackDepth() <= maxDepth {
		if _, err := d.ReadToken(); err != nil {
			return false
		}
	}
	return true
}

// explain has words for an error of the decoder, in a record that begins at start.
func (c *Cursor) explain(err error, start int64) error {
	var syntax *jsontext.SyntacticError
	switch {
	case errors.Is(err, errLongRecord):
		return c.broken(start, fmt.Sprintf("a record is too long: the limit is %d MiB", maxRecord>>20))
	case err == io.EOF:
		return c.broken(0, "the file is empty")
	case errors.Is(err, io.ErrUnexpectedEOF):
		return c.broken(c.at, "the file ends too early")
	case !errors.As(err, &syntax) || syntax.Err == nil:
		return c.broken(start, err.Error())
	case strings.Contains(syntax.Err.Error(), "max depth"):
		return c.broken(start, nestedTooDeeply)
	}
	return c.broken(syntax.ByteOffset, syntax.Err.Error())
}

func (c *Cursor) broken(offset int64, why string) error {
	if c.failed != nil {
		return c.file.unreadable(c.failed)
	}
	return c.file.Refuse(Place{Offset: offset}, errors.New(why))
}

// Refuse names a place in the file. Damage in a zip shows as broken JSON before its checksum is reached, so it looks
// for that first.
func (f *File) Refuse(at Place, why error) error {
	if err := f.Check(); err != nil {
		return err
	}
	if inner, ok := errors.AsType[*json.SemanticError](why); ok && inner.Err != nil {
		why = inner.Err
	}
	line, column := f.locate(at.Offset)
	return fault("repair or remove that file, or make a new export", "broken JSON in %q, line %d, column %d: %v",
		f.Name, line, column, why)
}

func (f *File) locate(offset int64) (line, column int) {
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

// Decode fills a record. What has another type than expected is left out.
func Decode[T User | UserGroup | Conversation | Message | Shared](record []byte) (*T, error) {
	var o Object[T]
	err := json.Unmarshal(record, &o, tolerant)
	return &o.Is, err
}

// Object is a JSON object, if the record has one there.
type Object[T any] struct {
	Is      T
	Present bool
}

// UnmarshalJSONFrom skips all other types.
func (o *Object[T]) UnmarshalJSONFrom(d *jsontext.Decoder) error {
	if d.PeekKind() != '{' {
		return d.SkipValue()
	}
	o.Present = true
	return json.UnmarshalDecode(d, &o.Is)
}

// List is a JSON array. It is nil if the record has none there.
type List[T any] []T

// maxElements keeps a record of a million "{}," from filling the memory. No channel has as many members.
const maxElements = 200_000

// UnmarshalJSONFrom skips all other types.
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

// String is a text, or a number as it is written.
type String string

// UnmarshalJSONFrom skips all other types.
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

// Flag is true for true, and for any other value that is neither empty nor a word for no.
type Flag bool

// UnmarshalJSONFrom takes all types.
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
