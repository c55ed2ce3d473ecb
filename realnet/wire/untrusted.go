package wire

import (
	"fmt"

	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
)

// Untrusted wraps a frame from an untrusted sender for RecvMsg. It counts the frame's parts before decoding them,
// because two bytes on the wire can take hundreds in memory.
type Untrusted struct {
	Frame proto.Message
	Most  int // maximum size in bytes

	Bytes  int   // actual size in bytes
	Memory int   // estimated size in bytes after decoding
	Err    error // set if the frame was too large to decode
}

const (
	maxFrameParts = 4*MaxItems + 1 // a ClientFrame's four lists, plus a hello
	// maxFrameReceipts limits the delivery receipts in all the acknowledgements of one frame.
	maxFrameReceipts = 16 * MaxMarks

	partMemory    = 512
	receiptMemory = 80
	acksField     = 4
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
	if parts > maxFrameParts || marks > maxFrameReceipts {
		u.Err = fmt.Errorf("a frame of %d parts with %d marks, at most %d and %d", parts, marks, maxFrameParts, maxFrameReceipts)
		return nil
	}
	u.Memory = u.Bytes + parts*partMemory + marks*receiptMemory
	return readFrame(b, u.Frame)
}

// countFields visits and counts the length-delimited fields of an encoded message. It stops at malformed input, as
// decoding will.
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
