package realnet

import (
	"context"
	"fmt"
	"io"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/realnet/internal/attachments"
	"parley/realnet/serverdir"
)

func openFiles(s *Server) (*attachments.Service, error) {
	limits := s.guests.limits
	return attachments.Open(fileHost{workerHost{s}}, attachments.Config{
		Dir: s.cfg.Dir, Disk: s.cfg.disk(), LogFilter: &s.refusals,
		Uploads: limits.Uploads, Downloads: limits.Downloads, StallTimeout: limits.Stall,
		Applied: func() uint64 {
			applied, _, _, _ := s.machine.Progress()
			return uint64(applied)
		},
	})
}

// fileHost implements attachments.Host.
type fileHost struct{ workerHost }

func (h fileHost) Call(ctx context.Context, call replica.Call) (replica.Reply, bool) {
	return h.server.callForClient(ctx, call)
}

func (h fileHost) FileRows(after chat.FileID, limit int) ([]chat.FileRow, chat.Bucket) {
	var bucket chat.Bucket
	page := make(chan []chat.FileRow, 1)
	h.server.post(happening{reached: func() {
		var rows []chat.FileRow
		rows, bucket = h.server.fileRows(after, limit)
		page <- rows
	}})
	select {
	case rows := <-page:
		return rows, bucket
	case <-h.server.over:
		return nil, chat.Bucket{}
	}
}

// fileRows returns a page of attachment rows and the current bucket setting. It must be called on the event loop's
// goroutine.
func (s *Server) fileRows(after chat.FileID, limit int) (rows []chat.FileRow, bucket chat.Bucket) {
	if s.machine.Settings() == (chat.Settings{}) { // the replica has discarded its state
		return nil, bucket
	}
	for row := range s.machine.Chat().Files().After(after) {
		if rows = append(rows, *row); len(rows) == limit {
			break
		}
	}
	return rows, s.machine.Chat().Files().Bucket()
}

func (h fileHost) IsSoleVoter() bool { return h.server.roster.now().IsSoleVoter(h.ID()) }

func (h fileHost) FetchFrom(ctx context.Context, peer raft.ID, key chat.FileKey, size int64) (io.ReadCloser, error) {
	return h.server.fetchFrom(ctx, peer, key, size)
}

func (h fileHost) OpenBucket(url string) (attachments.Bucket, error) {
	if h.server.cfg.OpenBucket == nil {
		return nil, fmt.Errorf("the program that runs %s doesn't support buckets", serverdir.NodeName(h.ID()))
	}
	return h.server.cfg.OpenBucket(url)
}

func (h fileHost) WithNetwork(ctx context.Context) context.Context { return h.server.onHost(ctx) }

func (h fileHost) ConnOf(ctx context.Context) attachments.Conn { return transferConn{connOf(ctx)} }

func (h fileHost) Go(read func()) { h.server.streams.Go(read) }

func (h fileHost) MinFreeBytes(total int64, separate bool) int64 {
	if separate {
		return min(h.server.space.soft, total/ofDisk)
	}
	return h.server.space.soft
}

func (h fileHost) LowSpaceWarning(path string, free, total int64) string {
	return lowSpace(path, free, total, "uploads")
}

// transferConn implements attachments.Conn. conn is nil for a stream that didn't arrive on the server's port.
type transferConn struct{ conn *guestConn }

func (c transferConn) Throttle(ctx context.Context) { c.conn.keepPace(ctx, 1) }
func (c transferConn) ChargeMemory(bytes int)       { c.conn.hold(bytes) }
func (c transferConn) Close() error                 { return c.conn.Close() }

func (c transferConn) SignedIn() {
	if c.conn != nil {
		c.conn.guests.markConnSignedIn(c.conn)
	}
}

func (c transferConn) Consumed(bytes int) {
	c.conn.account(func(b *buffered) { b.unread -= messageHead + bytes })
}

// Bucket is a folder in an object store, such as S3. parleyd supplies the implementation, so that other importers of
// realnet don't have to link one. Methods may be called concurrently and must time out if the store hangs. Errors are
// shown to users, so they must not contain credentials.
type Bucket interface {
	// Put stores size bytes from r under name. It returns nil only after the store has verified and acknowledged all of
	// them. It wraps any error from r.
	Put(ctx context.Context, name string, size int64, r io.Reader) error

	// Get reads an object. It returns fs.ErrNotExist only if the store is working and the object doesn't exist.
	Get(ctx context.Context, name string) (io.ReadCloser, error)

	// Remove deletes an object. Removing an object that doesn't exist is not an error.
	Remove(ctx context.Context, name string) error

	// List returns the size of every object whose name starts with prefix, keyed by name. It never returns a partial
	// list.
	List(ctx context.Context, prefix string) (map[string]int64, error)
}
