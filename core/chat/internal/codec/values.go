package codec

import (
	"encoding/binary"
	"errors"
	"strings"
)

// The errors for malformed input.
var (
	ErrTruncated    = errors.New("ends too early")
	ErrTrailing     = errors.New("bytes behind the end")
	ErrNotCanonical = errors.New("not in canonical form")
	ErrTooLong      = errors.New("too long")
	ErrUnknownKind  = errors.New("unknown kind")
)

// Reader decodes values from the start of its input. It keeps the first error, and returns only zero values after it.
type Reader struct {
	Rest  []byte       // the input that has not been read yet
	Arena *StringArena // allocates the decoded texts, unless it is nil

	err error
	// copied is a copy of the input that remained at the first text. All texts are substrings of it, so decoding a value
	// copies only once.
	copied string
}

// Fail records an error, unless there already is one, and discards the remaining input.
func (r *Reader) Fail(err error) {
	if r.err == nil {
		r.err = err
	}
	r.Rest = nil
}

// Err returns the first error.
func (r *Reader) Err() error { return r.err }

// End returns the first error, or ErrTrailing if input remains.
func (r *Reader) End() error {
	if r.err == nil && len(r.Rest) != 0 {
		r.err = ErrTrailing
	}
	return r.err
}

// Take returns the next n bytes, or nil if the input is too short.
func (r *Reader) Take(n int) []byte {
	if n > len(r.Rest) {
		r.Fail(ErrTruncated)
		return nil
	}
	b := r.Rest[:n]
	r.Rest = r.Rest[n:]
	return b
}

// SkipPrefix consumes prefix if the input starts with it, and reports whether it did.
func (r *Reader) SkipPrefix(prefix string) bool {
	if len(r.Rest) < len(prefix) || string(r.Rest[:len(prefix)]) != prefix {
		return false
	}
	r.Rest = r.Rest[len(prefix):]
	return true
}

// Byte reads one byte.
func (r *Reader) Byte() byte {
	if b := r.Take(1); b != nil {
		return b[0]
	}
	return 0
}

// AppendOptionalByte appends a byte unless it is zero. See Visitor.OptionalByte.
func AppendOptionalByte(b []byte, value byte) []byte {
	if value == 0 {
		return b
	}
	return append(b, value)
}

// OptionalByte reads the next byte if it is between 1 and limit. Otherwise it returns 0, and End rejects the byte.
func (r *Reader) OptionalByte(limit byte) byte {
	if len(r.Rest) == 0 || r.Rest[0] == 0 || r.Rest[0] > limit {
		return 0
	}
	return r.Byte()
}

// AppendNumber appends an unsigned number.
func AppendNumber(b []byte, n uint64) []byte { return binary.AppendUvarint(b, n) }

// Number reads an unsigned number.
func (r *Reader) Number() uint64 {
	n, width := binary.Uvarint(r.Rest)
	switch {
	case width == 0:
		r.Fail(ErrTruncated)
		return 0
	case width < 0, width > 1 && r.Rest[width-1] == 0:
		r.Fail(ErrNotCanonical)
		return 0
	}
	r.Rest = r.Rest[width:]
	return n
}

// Zigzag maps a signed number to an unsigned one that is small if the absolute value is small.
func Zigzag(n int64) uint64 { return uint64(n)<<1 ^ uint64(n>>63) }

// Unzigzag is the inverse of Zigzag.
func Unzigzag(n uint64) int64 { return int64(n>>1) ^ -int64(n&1) }

// count reads the length of a list, which must fit into the remaining input.
func (r *Reader) count(minItemBytes int) int {
	n := r.Number()
	if n > uint64(len(r.Rest)/minItemBytes) {
		r.Fail(ErrTruncated)
		return 0
	}
	return int(n)
}

// AppendText appends a text.
func AppendText(b []byte, text string) []byte {
	return append(AppendNumber(b, uint64(len(text))), text...)
}

// Text reads a text, which does not alias the input.
func (r *Reader) Text() string {
	n := r.Number()
	switch {
	case n > uint64(len(r.Rest)):
		r.Fail(ErrTruncated)
		return ""
	case r.copied != "":
	case r.Arena != nil:
		r.copied = r.Arena.Copy(r.Rest)
	default:
		r.copied = string(r.Rest)
	}
	start := len(r.copied) - len(r.Rest)
	r.Rest = r.Rest[n:]
	return r.copied[start : start+int(n)]
}

// NonEmptyText reads a text that is only encoded if it is not empty.
func (r *Reader) NonEmptyText() string {
	text := r.Text()
	if text == "" {
		r.Fail(ErrNotCanonical)
	}
	return text
}

// StringArena allocates many strings from one block, so that a message needs no allocation of its own. Each string keeps
// its whole block alive, so clone any string that is kept for long.
type StringArena struct{ block strings.Builder }

// arenaBlockBytes is the size of a block, unless a single string is longer.
const arenaBlockBytes = 16 << 10

// Copy returns b as a string. The string stays valid because a Builder only appends.
func (a *StringArena) Copy(b []byte) string {
	if a.block.Cap()-a.block.Len() < len(b) {
		a.block.Reset()
		a.block.Grow(max(arenaBlockBytes, len(b)))
	}
	start := a.block.Len()
	a.block.Write(b)
	return a.block.String()[start:]
}
