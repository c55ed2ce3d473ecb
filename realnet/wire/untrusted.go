package wire

import (
	"fmt"

	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
)

// Untrusted is a frame on its way through RecvMsg that anybody may have sent. Its parts are counted before they are
// decoded: two bytes on the wire can become hundreds in memory.
type Untrusted struct {
	Frame proto.Message
	Most  int // bytes that it may have

	Bytes  int   // that it has
	Memory int   // bytes that it takes when it is decoded, about
	Err    error // it is too large, and is not decoded
}

const (
	mostParts = 4*MaxItems + 1 // of a ClientFrame: its four lists, and a hello
	mostMarks = 16 * MaxMarks  // in all its acks

	partMemory = 512
	markMemory = 80
	acksField  = 4
)

func (u *Untrusted) read(data mem.BufferSlice) error {
	if u.Bytes = data.Len(); u.Bytes > u.Most {
		u.Err = fmt.Errorf("a frame of %d bytes, at most %d", u.Bytes, u.Most)
		return nil
	}
	b := data.Materialize()
	marks := 0
	parts := countFields(b, func(field protowire.Number, value []byte) {
		if field == acksField {
			marks += countFields(value, func(protowire.Number, []byte) {})
		}
	})
	if parts > mostParts || marks > mostMarks {
		u.Err = fmt.Errorf("a frame of %d parts with %d marks, at most %d and %d", parts, marks, mostParts, mostMarks)
		return nil
	}
	u.Memory = u.Bytes + parts*partMemory + marks*markMemory
	return readFrame(b, u.Frame)
}

// countFields counts and visits the fields of a message that have a length. It stops at a fault, as decoding will.
func countFields(b []byte, visit func(protowire.Number, []byte)) (count int) {
	for {
		field, kind, n := protowire.ConsumeField(b)
		if n < 0 {
			return count
		}
		if kind == protowire.BytesType {
			_, _, tag := protowire.ConsumeTag(b)
			value, _ := protowire.ConsumeBytes(b[tag:])
			visit(field, value)
			count++
		}
		b = b[n:]
	}
}
