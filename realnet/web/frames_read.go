package web

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"math"
	"slices"
	"unicode/utf8"

	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"

	"parley/realnet/wire"
)

// readFrame decodes a ClientFrame from protobuf JSON. Package protojson takes as long to do that as the server takes to
// deliver a message, so there is a fast path for plain JSON, which covers nearly all frames from the web app. The fast
// path transcodes the JSON to binary protobuf and decodes that with wire.Codec. Plain JSON has no whitespace, escapes,
// nulls, enums, signs or unknown fields. FuzzPlainFrame checks that both paths give the same result.
func readFrame(text []byte, f *wire.ClientFrame) error {
	r := plainJSON{rest: text}
	if b := r.readMessage(make([]byte, 0, len(text)), clientFrameFields); !r.failed && len(r.rest) == 0 {
		return wire.Codec{}.Unmarshal(mem.BufferSlice{mem.SliceBuffer(b)}, f)
	}
	return protojson.UnmarshalOptions{DiscardUnknown: true}.Unmarshal(text, f)
}

// plainFields maps the JSON field names of a protobuf message to their descriptions.
type plainFields map[string]plainField

type plainField struct {
	number protowire.Number
	kind   protoreflect.Kind
	list   bool
	// seenBit is the field's index (below 64) in the bitmask that detects duplicate fields. The members of a oneof
	// share a bit, so that only one of them is accepted.
	seenBit int
	fields  plainFields
}

var clientFrameFields = fieldsOf((*wire.ClientFrame)(nil).ProtoReflect().Descriptor())

func fieldsOf(m protoreflect.MessageDescriptor) plainFields {
	all := plainFields{}
	places := map[protoreflect.Descriptor]int{}
	for i := range m.Fields().Len() {
		d := m.Fields().Get(i)
		slot := protoreflect.Descriptor(d)
		if d.ContainingOneof() != nil {
			slot = d.ContainingOneof()
		}
		if _, ok := places[slot]; !ok {
			places[slot] = len(places)
		}
		f := plainField{number: d.Number(), kind: d.Kind(), list: d.IsList(), seenBit: places[slot]}
		if d.Message() != nil {
			f.fields = fieldsOf(d.Message())
		}
		if f.seenBit < 64 {
			all[d.JSONName()] = f
		}
	}
	return all
}

// plainJSON is the fast-path parser for client frames. It sets failed and stops at the first input that it doesn't
// support, such as whitespace, an escape or a null.
type plainJSON struct {
	rest   []byte
	failed bool
}

// consume consumes token if it comes next, and reports whether it did.
func (r *plainJSON) consume(token string) (ok bool) {
	r.rest, ok = bytes.CutPrefix(r.rest, []byte(token))
	return ok
}

func (r *plainJSON) require(ok bool) { r.failed = r.failed || !ok }

// nextMember reports whether an object or array has another member. It consumes the separating comma or the closing
// bracket.
func (r *plainJSON) nextMember(first bool, end string) bool {
	if r.failed || r.consume(end) {
		return false
	}
	r.require(first || r.consume(","))
	return !r.failed
}

func (r *plainJSON) readMessage(b []byte, fields plainFields) []byte {
	r.require(r.consume("{"))
	for seen := uint64(0); r.nextMember(seen == 0, "}"); {
		f, known := fields[string(r.readString())]
		isNewField := known && seen&(1<<f.seenBit) == 0
		r.require(isNewField && r.consume(":") && (!f.list || r.consume("[")))
		seen |= 1 << f.seenBit
		if !f.list {
			b = r.readValue(b, &f)
		}
		for first := true; f.list && r.nextMember(first, "]"); first = false {
			b = r.readValue(b, &f)
		}
	}
	return b
}

func (r *plainJSON) readValue(b []byte, f *plainField) []byte {
	switch f.kind {
	case protoreflect.Uint64Kind, protoreflect.Uint32Kind, protoreflect.Int64Kind:
		n := r.readNumber()
		r.require(n <= math.MaxUint32 || f.kind != protoreflect.Uint32Kind)
		return protowire.AppendVarint(protowire.AppendTag(b, f.number, protowire.VarintType), n)
	case protoreflect.BoolKind:
		is := r.consume("true")
		r.require(is || r.consume("false"))
		return protowire.AppendVarint(protowire.AppendTag(b, f.number, protowire.VarintType), protowire.EncodeBool(is))
	}
	b = protowire.AppendTag(b, f.number, protowire.BytesType)
	start := len(b)
	switch f.kind {
	case protoreflect.MessageKind:
		b = r.readMessage(b, f.fields)
	case protoreflect.StringKind:
		b = append(b, r.readString()...)
	case protoreflect.BytesKind:
		var err error
		b, err = base64.StdEncoding.AppendDecode(b, r.readString())
		r.require(err == nil)
	default:
		r.failed = true
	}
	var length [binary.MaxVarintLen64]byte
	return slices.Insert(b, start, protowire.AppendVarint(length[:0], uint64(len(b)-start))...)
}

// readNumber reads an integer of up to 18 digits, which can't overflow a 64-bit field. The caller checks the range of
// uint32 fields.
func (r *plainJSON) readNumber() (n uint64) {
	digits := 0
	for ; digits < len(r.rest) && '0' <= r.rest[digits] && r.rest[digits] <= '9'; digits++ {
		n = 10*n + uint64(r.rest[digits]-'0')
	}
	r.require(digits == 1 || (1 < digits && digits <= 18 && r.rest[0] != '0'))
	r.rest = r.rest[digits:]
	return n
}

func (r *plainJSON) readString() (text []byte) {
	r.require(r.consume(`"`))
	text, rest, closed := bytes.Cut(r.rest, []byte(`"`))
	r.rest = rest
	for _, c := range text {
		closed = closed && c >= ' ' && c != '\\'
	}
	r.require(closed && utf8.Valid(text))
	return text
}
