package attachments

import (
	"context"
	"errors"
	"io"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"

	"parley/core/chat"
	"parley/realnet/wire"
)

// slowSource is a peer that sends the parts of one file at a fixed interval.
type slowSource struct {
	grpc.ClientConnInterface
	grpc.ClientStream
	ctx      context.Context
	interval time.Duration
	parts    int
}

func (s *slowSource) NewStream(
	ctx context.Context, _ *grpc.StreamDesc, _ string, _ ...grpc.CallOption,
) (grpc.ClientStream, error) {
	s.ctx = ctx
	return s, nil
}

func (s *slowSource) SendMsg(any) error { return nil }
func (s *slowSource) CloseSend() error  { return nil }

func (s *slowSource) RecvMsg(m any) error {
	if s.parts == 0 {
		return io.EOF
	}
	s.parts--
	select {
	case <-time.After(s.interval):
		m.(*wire.Part).Frame.(*wire.FilePart).Data = make([]byte, wire.PartSize)
		return nil
	case <-s.ctx.Done():
		return s.ctx.Err()
	}
}

// Fetches on a crowded link get more time until they complete. A fast fetch restores the usual timeout.
func TestFetchTimeoutGrowsAndShrinks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var stalls atomic.Int32
		for i, c := range []struct {
			seconds time.Duration
			want    error
		}{{50, errFetchStalled}, {50, errFetchStalled}, {50, nil}, {50, nil}, {1, nil}, {50, errFetchStalled}} {
			source := &slowSource{interval: c.seconds * time.Second, parts: 10}
			r, err := FetchAdaptively(t.Context(), source, chat.FileKey{}, 10*wire.PartSize, &stalls)
			if err == nil {
				_, err = io.Copy(io.Discard, r)
				_ = r.Close()
			}
			if !errors.Is(err, c.want) {
				t.Fatalf("fetch %d: %v, want %v", i, err, c.want)
			}
		}
	})
}
