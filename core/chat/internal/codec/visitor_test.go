package codec

import (
	"errors"
	"reflect"
	"testing"
)

// sample has a field of each kind.
type sample struct {
	id      uint64
	offset  int
	on      bool
	name    string
	sum     [2]byte
	members []uint64
	pinned  bool
	note    string
}

func (s *sample) fields(v *Visitor) {
	v.Number(&s.id)
	v.Signed(&s.offset)
	v.Flag(&s.on)
	v.Text(&s.name)
	v.Array(s.sum[:])
	v.NumberList(&s.members)
	hasNote := s.note != ""
	v.OptionalBits(&s.pinned, &hasNote)
	if hasNote {
		v.NonEmptyText(&s.note)
	}
}

const (
	emptySample = "\x00\x00\x00\x00\x00\x00\x00"
	fullSample  = "\xac\x02\x03\x01\x03opsab\x02\x07\x08\x03\x02hi"
)

// One method encodes and decodes a value, and optional fields take no space when they are zero.
func TestFieldsEncodeAndDecode(t *testing.T) {
	for encoded, want := range map[string]sample{
		emptySample: {},
		fullSample:  {300, -2, true, "ops", [2]byte{'a', 'b'}, []uint64{7, 8}, true, "hi"},
	} {
		if got := Encode(want.fields); got != encoded {
			t.Errorf("%+v encodes as %q, want %q", want, got, encoded)
		}
		var got sample
		if err := Decode(encoded, got.fields); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%q decodes as %+v, %v, want %+v", encoded, got, err, want)
		}
	}
}

// Each kind of malformed input has its error.
func TestDecodeRejectsMalformedInput(t *testing.T) {
	for encoded, want := range map[string]error{
		emptySample[:5]:                      ErrTruncated,
		emptySample[:6] + "\xff\xff\xff\x7f": ErrTruncated,
		"\x80" + emptySample:                 ErrNotCanonical,
		"\x00\x00\x02" + emptySample[3:]:     ErrNotCanonical,
		emptySample + "\x02\x00":             ErrNotCanonical,
		emptySample + "\x00":                 ErrTrailing,
		emptySample + "\x04":                 ErrTrailing,
	} {
		if err := Decode(encoded, new(sample).fields); !errors.Is(err, want) {
			t.Errorf("%q: got %v, want %v", encoded, err, want)
		}
	}
}

// Only the encoding of a value decodes as that value.
func FuzzDecode(f *testing.F) {
	f.Add(emptySample)
	f.Add(fullSample)
	f.Fuzz(func(t *testing.T, encoded string) {
		var s sample
		if Decode(encoded, s.fields) == nil && Encode(s.fields) != encoded {
			t.Errorf("%q encodes again as %q", encoded, Encode(s.fields))
		}
	})
}
