package linearizability

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"unicode/utf8"
)

// A FormatError says where a file stops being a history.
type FormatError struct {
	Line  int
	Field string // or ""
	Text  string
}

func (e *FormatError) Error() string {
	if e.Field == "" {
		return fmt.Sprintf("line %d: %s", e.Line, e.Text)
	}
	return fmt.Sprintf("line %d: field %q: %s", e.Line, e.Field, e.Text)
}

// Read reads a history and refuses, with a *FormatError, what is none: it is strict about fields,
// types, Unicode and the order of events. Gzip, UTF-16, a byte-order mark and empty lines are no part of it. A last line
// that is cut is dropped, for that is how a killed recorder stops; that the end is missing is for Check to say.
func Read(r io.Reader) (*History, error) {
	in, isUTF16, err := unwrap(r)
	if err != nil {
		return nil, fmt.Errorf("read history: %w", err)
	}
	d := &decoder{t: newPackedEvents()}
	for line := 1; ; line++ {
		b, err := readLine(in)
		if b = bytes.TrimSpace(b); err == io.EOF && (json.Valid(b) || !d.begun && len(b) > 0) {
			err = nil // only its newline is missing, or it never was a history
		}
		if err == io.EOF {
			if !d.begun {
				return nil, &FormatError{1, "", "no meta line"}
			}
			d.t.finish()
			return &History{Meta: d.v.meta, packed: d.t}, nil
		}
		if err != nil {
			return nil, fmt.Errorf("read history: %w", err)
		}
		if len(b) > maxLine {
			return nil, &FormatError{line, "", fmt.Sprintf("longer than %d bytes", maxLine)}
		}
		if isUTF16 && bytes.ContainsRune(b, utf8.RuneError) {
			return nil, &FormatError{line, "", replacedInUTF16}
		}
		if len(b) == 0 {
			continue
		}
		if err := d.decode(line, b); err != nil {
			return nil, err
		}
	}
}

// maxLine bounds the memory that one line can take.
const maxLine = 16 << 20

// readLine returns the next line, without its newline, valid until the next is read; with one that has none, io.EOF.
// Of one that is too long not much more than that is read.
func readLine(in *bufio.Reader) ([]byte, error) {
	var b []byte
	for {
		part, err := in.ReadSlice('\n')
		if err == nil && len(b) == 0 {
			return part[:len(part)-1], nil
		}
		b = append(b, part...)
		if err == bufio.ErrBufferFull && len(b) > maxLine {
			return b, nil
		}
		if err != bufio.ErrBufferFull {
			return bytes.TrimSuffix(b, []byte("\n")), err
		}
	}
}

type decoder struct {
	begun bool // the meta line is read
	v     validator
	t     *packedEvents
	line  Event
	pairs []pair
}

// A pair is one member of a JSON object, its value still as it stands in the file.
type pair struct{ key, raw []byte }

func (d *decoder) decode(line int, b []byte) error {
	d.pairs = d.pairs[:0]
	var p problem
	switch {
	case !d.begun && bytes.IndexByte(b, 0) >= 0:
		p = problem{"", "not text: it has NUL bytes, as an archive or UTF-16 without a byte-order mark does (unpack it, or save it as UTF-8)"}
	case !utf8.Valid(b):
		p = problem{"", "not UTF-8"}
	case !json.Valid(b):
		p = problem{"", notJSON(b)}
	case loneSurrogate(b) != nil:
		p = problem{"", fmt.Sprintf("not Unicode: the escape %s is half of a surrogate pair, and the other half is missing", loneSurrogate(b))}
	case !d.begun:
		p = d.meta(b)
	default:
		p = d.event(b)
	}
	if p != none {
		return &FormatError{line, p.field, p.text}
	}
	return nil
}

// notJSON says what is wrong with a line.
func notJSON(b []byte) string {
	switch i := bytes.Index(b, []byte(`}{"`)); {
	case i > 0 && json.Valid(b[:i+1]):
		return "two events on one line: the newline between them is missing"
	case bytes.HasPrefix(b, byteOrderMark):
		return "not JSON: a byte-order mark, so another file begins here (several are joined by parley check --join)"
	case bytes.Contains(b, []byte("}\r{")):
		return `not JSON: its lines end in a carriage return alone (tr '\r' '\n' converts them)`
	case string(b) == "[":
		return "not JSON lines, but a JSON array (jq -c '.[]' converts it)"
	case string(b) == "{":
		return "not JSON lines: each event must stand on one line (jq -c . converts it)"
	case b[0] == '#' || b[0] == '/' || b[0] == '`':
		return "not JSON: a comment or a Markdown fence; remove the line"
	}
	return "not JSON"
}

func (d *decoder) meta(b []byte) problem {
	var m metaLine
	if p := decodeObject(d, b, metaShape, &m); p != none {
		return p
	}
	if err := m.valid(); err != nil {
		return problem{"", err.Error()}
	}
	d.v, d.begun = newValidator(m.Meta), true
	return none
}

// event decodes any line but the first.
func (d *decoder) event(b []byte) problem {
	d.line = Event{}
	e := &d.line
	pairs, err := d.split(b)
	if err != nil {
		return problem{"", err.Error()}
	}
	// What selects the shape is read first, wherever it stands.
	for _, p := range pairs {
		switch key := string(p.key); key {
		case "e", "op", "id", "kind", "code", "never":
			if err := d.value(p.raw, codeOf[key].in(e)); err != nil {
				return problem{key, err.Error()}
			}
		}
	}
	shape := e.shape(d.v.opOf(e.ID))
	if shape == nil {
		return d.shapeless(e)
	}
	if p := decodePairs(d, pairs, shape, e); p != none {
		return p
	}
	if p := d.v.event(e); p != none {
		return p
	}
	d.t.add(e, shape)
	return none
}

// shapeless says why e is no event.
func (d *decoder) shapeless(e *Event) problem {
	switch e.E {
	case "meta":
		return problem{"", "another history begins here: a file holds one (several of one cluster are joined by parley check --join)"}
	case Inv, Entry:
		return problem{"op", fmt.Sprintf("unknown operation %q", e.Op)}
	case OK, Resolved:
		return problem{"id", fmt.Sprintf("no call %d to answer", e.ID)}
	}
	return problem{"e", fmt.Sprintf("unknown event %q", e.E)}
}

func decodeObject[T any](d *decoder, b []byte, s shape[T], v *T) problem {
	pairs, err := d.split(b)
	if err != nil {
		return problem{"", err.Error()}
	}
	return decodePairs(d, pairs, s, v)
}

// decodePairs demands every field of the shape once and no other. Order is free: other tools may
// write histories too.
func decodePairs[T any](d *decoder, pairs []pair, s shape[T], v *T) problem {
	next, seen := 0, 0
	for _, p := range pairs {
		i := next // usually the fields come in order
		if i >= len(s) || s[i].name != string(p.key) {
			for i = 0; i < len(s) && s[i].name != string(p.key); i++ {
			}
		}
		if i == len(s) {
			return problem{string(p.key), "unknown field"}
		}
		if seen&(1<<i) != 0 {
			return problem{string(p.key), "twice"}
		}
		if err := d.value(p.raw, s[i].at(v)); err != nil {
			return problem{string(p.key), err.Error()}
		}
		seen |= 1 << i
		next = i + 1
	}
	for i, f := range s {
		if seen&(1<<i) == 0 && !f.optional {
			return problem{f.name, "missing"}
		}
	}
	return none
}

// split takes valid JSON apart into the members of one object, without those that begin "x-".
func (d *decoder) split(b []byte) ([]pair, error) {
	b = bytes.TrimSpace(b)
	if len(b) == 0 || b[0] != '{' {
		return nil, errors.New("not an object")
	}
	start := len(d.pairs) // rows are split while the pairs of their event are still in use
	for b = skipSpace(b[1:]); b[0] != '}'; {
		var p pair
		p.key, b = cutValue(b)
		p.key = p.key[1 : len(p.key)-1]
		p.raw, b = cutValue(skipSpace(skipSpace(b)[1:]))
		if b = skipSpace(b); b[0] == ',' {
			b = skipSpace(b[1:])
		}
		if !bytes.HasPrefix(p.key, []byte("x-")) {
			d.pairs = append(d.pairs, p)
		}
	}
	return d.pairs[start:], nil
}

func skipSpace(b []byte) []byte {
	for len(b) > 0 && (b[0] == ' ' || b[0] == '\t' || b[0] == '\r' || b[0] == '\n') {
		b = b[1:]
	}
	return b
}

// cutValue cuts the first value off valid JSON that begins with one.
func cutValue(b []byte) (value, rest []byte) {
	depth := 0
	for i := 0; i < len(b); i++ {
		switch b[i] {
		case '"':
			for i++; b[i] != '"'; i++ {
				if b[i] == '\\' {
					i++
				}
			}
		case '{', '[':
			depth++
			continue
		case '}', ']':
			depth--
		default:
			if i+1 < len(b) && !endsWord(b[i+1]) {
				continue
			}
		}
		if depth == 0 {
			return b[:i+1], b[i+1:]
		}
	}
	return b, nil
}

// endsWord says whether c ends a number, or true, false or null.
func endsWord(c byte) bool {
	switch c {
	case ',', ':', '}', ']', ' ', '\t', '\r', '\n':
		return true
	}
	return false
}

func (d *decoder) value(raw []byte, at any) error {
	switch v := at.(type) {
	case *uint64:
		return number(raw, v)
	case *string:
		return text(raw, v)
	case *bool:
		*v = string(raw) == "true"
		if !*v && string(raw) != "false" {
			return errors.New("not true or false")
		}
		return nil
	case *[]uint64:
		return decodeList(raw, v, number)
	case *[]string:
		return decodeList(raw, v, text)
	case *[]Row:
		return decodeList(raw, v, func(raw []byte, r *Row) error { return decodeObject(d, raw, rowShape, r).err() })
	case *Rules:
		return decodeObject(d, raw, rulesShape, v).err()
	}
	panic(fmt.Sprintf("linearizability: field of type %T", at))
}

func number(raw []byte, n *uint64) error {
	v := uint64(0)
	for _, c := range raw {
		if c < '0' || c > '9' || v > maxInt {
			return errors.New("not an integer from 0 to 2^53-1")
		}
		v = v*10 + uint64(c-'0')
	}
	if v > maxInt {
		return errors.New("not an integer from 0 to 2^53-1")
	}
	*n = v
	return nil
}

func text(raw []byte, s *string) error {
	if raw[0] != '"' {
		return errors.New("not a string")
	}
	in := raw[1 : len(raw)-1]
	if bytes.IndexByte(in, '\\') >= 0 {
		return json.Unmarshal(raw, s)
	}
	*s = string(in)
	return nil
}

func decodeList[T any](raw []byte, list *[]T, one func([]byte, *T) error) error {
	if raw[0] != '[' {
		return errors.New("not a list")
	}
	for b := skipSpace(raw[1:]); b[0] != ']'; {
		var item []byte
		item, b = cutValue(b)
		if b = skipSpace(b); b[0] == ',' {
			b = skipSpace(b[1:])
		}
		var v T
		if err := one(item, &v); err != nil {
			return fmt.Errorf("item %d: %w", len(*list), err)
		}
		*list = append(*list, v)
	}
	return nil
}
