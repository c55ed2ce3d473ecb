package attachments

import (
	"context"
	"fmt"
	"io"

	"parley/internal/sys/disk"
	"parley/realnet/internal/blob"
	"parley/realnet/internal/worker"
)

// A stalled disk returns no error, so blob.DiskMonitor times each operation. While an operation is overdue, the server
// shows a warning and rejects the transfers that need the disk, so that clients retry on another server. The replica's
// jobs keep waiting.

const stalledTopic = "files disk stalled"

// watchStalls keeps the stall warning up to date until ctx is done. It never touches the disk, so it can't stall
// itself.
func (s *Service) watchStalls(ctx context.Context) {
	for worker.Sleep(ctx, pollInterval) {
		s.updateStallWarning()
	}
}

func (s *Service) updateStallWarning() {
	text := ""
	if s.store.IO.Stalled() {
		text = fmt.Sprintf("this server cannot store attachments, because the disk of %s is not responding. Check that disk (see dmesg), and whether its file system is frozen",
			s.folder())
	}
	s.host.Warn(stalledTopic, text)
}

// stallMonitorFor returns m, or nil if the client has no other server to try and is better off waiting.
func (s *Service) stallMonitorFor(c requester, m *blob.DiskMonitor) *blob.DiskMonitor {
	if c.byOperator || s.host.IsSoleVoter() {
		return nil
	}
	return m
}

// receiveUnlessStalled is like blob.Store.Receive, but fails with blob.ErrStalled if the disk stalls. The abandoned
// write continues in the background, but never reads body after this function has returned.
func (s *Service) receiveUnlessStalled(
	ctx context.Context, c requester, size int64, body io.Reader,
) (*blob.TempFile, error) {
	r := &detachableReader{from: body}
	defer r.detach()
	receive := func() (*blob.TempFile, error) { return s.store.Receive(ctx, size, r) }
	return blob.Await(s.stallMonitorFor(c, &s.store.IO), receive, (*blob.TempFile).Discard)
}

// detachableReader forwards reads until detach is called. detach waits for a read that is in progress.
type detachableReader struct {
	mu   disk.Mutex
	from io.Reader // nil after detach
}

func (r *detachableReader) Read(b []byte) (int, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.from == nil {
		return 0, blob.ErrStalled
	}
	return r.from.Read(b)
}

func (r *detachableReader) detach() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.from = nil
}

// diskSpace returns the free and total bytes of the files' disk. The system call can block on a network file system, in
// which case diskSpace fails with blob.ErrStalled.
func (s *Service) diskSpace() (free, total int64, err error) {
	space, err := blob.Await(&s.store.Reads, func() ([2]int64, error) {
		defer s.store.BeginRead()()
		free, total, err := s.cfg.Disk.Space(s.folder())
		return [2]int64{free, total}, err
	}, nil)
	return space[0], space[1], err
}
