package realnet

import (
	"runtime"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"testing"

	"google.golang.org/grpc"

	"parley/realnet/internal/socket"
	"parley/realnet/wire"
)

type deliveringStream struct {
	grpc.BidiStreamingServer[wire.ClientFrame, wire.ServerFrame]
	deliver func(*wire.ServerFrame) error
}

func (s deliveringStream) SendMsg(m any) error {
	return s.deliver(m.(*wire.Metered).Frame.(*wire.ServerFrame))
}

// While 1,000 sessions send a burst, another goroutine waits for only a small part of it. This counts pushes, not time.
func TestBurstLeavesRoomInTheRunQueue(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	defer debug.SetGCPercent(debug.SetGCPercent(-1))
	const (
		members = 1000
		burst   = 20
	)
	push := &wire.Push{Message: &wire.Message{Body: make([]byte, 16<<10)}}
	var sent atomic.Int64
	deliver := func(f *wire.ServerFrame) error {
		sent.Add(int64(len(f.Pushes)))
		return nil
	}
	for name, send := range map[string]func(*chatSession) error{
		"web app": func(c *chatSession) error {
			return (&GatewaySession{session: c, conn: socket.NewBufferedConn(nil, nil), deliver: deliver}).deliverAll()
		},
		"gRPC": func(c *chatSession) error {
			return (&streamSession{chatSession: c, stream: deliveringStream{deliver: deliver}}).drainOutbox()
		},
	} {
		s := &Server{}
		start := make(chan struct{})
		var sessions sync.WaitGroup
		var finished atomic.Int64
		for range members {
			c := &chatSession{server: s, out: outbox{all: &s.unsent, mostInAll: 1 << 30}}
			for range burst {
				c.out.push(push, true, untimed)
			}
			sessions.Go(func() {
				defer finished.Add(1)
				<-start
				if err := send(c); err != nil {
					t.Error(err)
				}
			})
		}
		close(start)
		var longest, total int64
		for more := true; more; runtime.Gosched() {
			more = finished.Load() < members
			n := sent.Swap(0)
			longest = max(longest, n)
			total += n
		}
		sessions.Wait()
		if total != members*burst || longest > total/20 {
			t.Errorf("%s: waited for %d of %d pushes", name, longest, total)
		}
	}
}
