package wire

import (
	"bytes"
	"testing"

	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/encoding/protowire"
)

// No frame becomes more parts than were counted before it was decoded, or than may be.
func FuzzUntrusted(f *testing.F) {
	call := []byte{2<<3 | 2, 0}
	mark := []byte{3<<3 | 2, 0}
	for _, n := range []int{3, maxFrameReceipts + 1} {
		f.Add(bytes.Repeat(call, n))
		f.Add(protowire.AppendBytes([]byte{acksField<<3 | 2}, bytes.Repeat(mark, n)))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		frame := &ClientFrame{}
		in := Untrusted{Frame: frame, Most: MaxFrame}
		if (Codec{}).Unmarshal(mem.BufferSlice{mem.SliceBuffer(b)}, &in) != nil {
			return
		}
		parts := len(frame.Calls) + len(frame.Attaches) + len(frame.Acks) + len(frame.Detaches)
		marks := 0
		for _, a := range frame.Acks {
			marks += len(a.Marks)
		}
		if parts > maxFrameParts || marks > maxFrameReceipts || parts*partMemory+marks*receiptMemory > in.Memory {
			t.Errorf("%d parts and %d marks count as %d bytes", parts, marks, in.Memory)
		}
	})
}
