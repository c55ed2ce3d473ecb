package wire

import (
	"sync/atomic"

	"google.golang.org/protobuf/proto"
)

// Meter counts what gRPC has taken from a stream and not written yet. It takes 64 KiB before a Send waits, so while the
// meter has shown less than AtOnce, who must not wait may send.
type Meter struct {
	Drained func() // told when it shows less than AtOnce again, if there is one; it must not wait
	bytes   atomic.Int64
	Holds   func(bytes int) // told of memory that frames without Written take and give back, if there is one; it must not wait
}

// AtOnce is far enough from those 64 KiB for the few bytes that gRPC adds to each message.
const AtOnce = 16 << 10

// Metered is a frame on its way through SendMsg, by a stream that has a meter.
type Metered struct {
	Frame   proto.Message
	Meter   *Meter
	Written *func() // if not nil, is told when the frame is written, or never will be; it must not wait for anything
}

// written is a Meter that also tells of one frame.
type written struct {
	*Meter
	tell func()
}

// Put implements mem.BufferPool.
func (w *written) Put(b *[]byte) {
	w.free(b)
	w.tell()
}

// Unwritten tells how many bytes wait.
func (m *Meter) Unwritten() int { return int(m.bytes.Load()) }

// Get implements mem.BufferPool.
func (m *Meter) Get(room int) *[]byte { return buffers.Get(room) }

// Put implements mem.BufferPool: gRPC gives a buffer back when its bytes are written, or never will be.
func (m *Meter) Put(b *[]byte) {
	if m.Holds != nil {
		m.Holds(-cap(*b))
	}
	m.free(b)
}

func (m *Meter) free(b *[]byte) {
	n := int64(len(*b))
	buffers.Put(b)
	if now := m.bytes.Add(-n); now < AtOnce && now+n >= AtOnce && m.Drained != nil {
		m.Drained()
	}
}
