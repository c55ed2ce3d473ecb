package attachments

import (
	"context"
	"fmt"
	"io"

	"parley/internal/disk"
	"parley/realnet/internal/blob"
	"parley/realnet/internal/worker"
)

// A stalled disk returns no error, so blob.Monitor times each operation. While one is overdue, the server warns and
// rejects the transfers that need the disk, and clients continue on another server. The replica's jobs keep waiting.

const stalledTopic = "files disk stalled"

// reportStalls keeps the warning up to date until ctx ends. It never touches the disk.
func (f *Service) reportStalls(ctx context.Context) {
	for worker.Sleep(ctx, lookEvery) {
		f.reportStall()
	}
}

func (f *Service) reportStall() {
	text := ""
	if f.store.IO.Stalled() {
		text = fmt.Sprintf("it cannot store files, because the disk of %s does not respond. "+
			"Check that disk (see dmesg), and whether its file system is frozen", f.folder())
	}
	f.host.Warn(stalledTopic, text)
}

// monitorFor returns m, or nil if the client has no other server to try and is better off waiting.
func (f *Service) monitorFor(c fileClient, m *blob.Monitor) *blob.Monitor {
	if c.byOperator || f.host.IsAlone() {
		return nil
	}
	return m
}

// receiveUnlessStalled is Store.Receive that can fail with blob.ErrStalled. It never reads body after it has returned.
func (f *Service) receiveUnlessStalled(
	ctx context.Context, c fileClient, size int64, body io.Reader,
) (*blob.Draft, error) {
	r := &detachableReader{from: body}
	defer r.detach()
	receive := func() (*blob.Draft, error) { return f.store.Receive(ctx, size, r) }
	return blob.Await(f.monitorFor(c, &f.store.IO), receive, (*blob.Draft).Discard)
}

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

// diskSpace measures the disk. That can block on a network file system.
func (f *Service) diskSpace() (free, total int64, err error) {
	space, err := blob.Await(&f.store.Reads, func() ([2]int64, error) {
		defer f.store.BeginRead()()
		free, total, err := f.cfg.Disk.Space(f.folder())
		return [2]int64{free, total}, err
	}, nil)
	return space[0], space[1], err
}
