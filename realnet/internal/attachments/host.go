// Package attachments stores and transfers the contents of attached files.
//
// The log contains only a file's metadata. The replica decides which servers need a copy of the contents, and when to
// fetch, verify or delete one (core/replica/internal/files). This package performs that I/O, using package blob for the
// local copies, and serves uploads and downloads. A problem with the files' disk or the bucket produces a warning but
// never stops the server.
//
// Start with service.go. The other files are:
//   - jobs.go: the replica's jobs.
//   - transfers.go, emoji.go: uploads and downloads, independent of the protocol.
//   - grpc.go, operator.go: their gRPC streams, for clients and for operators.
//   - fetch.go: copying a file from one server to another.
//   - bucket.go: probing the object store.
//   - disk.go, stall.go: a disk that is unmounted, full, read-only or unresponsive.
//   - check.go: verifying all copies at an operator's request.
//   - folder_owner.go: keeping a copied data directory from deleting the original's files.
package attachments

import (
	"context"
	"io"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/internal/sys/disk"
	"parley/realnet/internal/logfilter"
	"parley/realnet/internal/worker"
)

// Host contains the operations that the service needs from its server. All of them are safe for concurrent use.
type Host interface {
	worker.Host

	// Call submits a client's call to the replica, once. It returns false if ctx is done or the event loop has exited.
	Call(context.Context, replica.Call) (replica.Reply, bool)
	// FileRows returns up to limit rows of files whose IDs follow after, and the current bucket. The read may be stale.
	// It returns no rows if the replica has discarded its state or the event loop has exited.
	FileRows(after chat.FileID, limit int) ([]chat.FileRow, chat.Bucket)

	// IsSoleVoter reports whether this server is the cluster's only voter.
	IsSoleVoter() bool
	// FetchFrom calls FetchAdaptively on a connection to a peer.
	FetchFrom(ctx context.Context, peer raft.ID, key chat.FileKey, size int64) (io.ReadCloser, error)
	// OpenBucket returns a client for a bucket.
	OpenBucket(url string) (Bucket, error)
	// WithNetwork returns a context that makes connections use the server's network.
	WithNetwork(context.Context) context.Context

	// ConnOf returns the connection of the gRPC stream that has the given context.
	ConnOf(context.Context) Conn
	// Go runs a stream's reader on a goroutine that the server waits for when it stops.
	Go(func())

	// MinFreeBytes returns the free space in bytes below which the server rejects commands. If the files have a separate
	// disk, the result is capped at a fraction of that disk's total size.
	MinFreeBytes(total int64, separate bool) int64
	// LowSpaceWarning returns a warning if the disk of path is nearly too full for uploads, and otherwise "".
	LowSpaceWarning(path string, free, total int64) string
}

// Conn is the connection that carries a transfer. The server uses it to limit the calls and memory of each client.
type Conn interface {
	// Throttle waits until the client may make another call, or ctx is done. It doesn't wait after SignedIn.
	Throttle(context.Context)
	// SignedIn records that the replica has accepted the client's credentials.
	SignedIn()
	// Consumed records that a received message of the given size has left gRPC's buffers.
	Consumed(bytes int)
	// ChargeMemory adds to the count of bytes that are buffered for sending. A negative number releases them.
	ChargeMemory(bytes int)
	// Close closes the connection, including its other streams.
	Close() error
}

// Config is fixed for the life of a Service.
type Config struct {
	Dir  string // the server's data directory
	Disk disk.Disk

	Uploads, Downloads int           // the maximum numbers of concurrent transfers
	StallTimeout       time.Duration // how long a client may pause a transfer

	// Applied returns the last applied log index. It is called on the event loop.
	Applied func() uint64

	LogFilter *logfilter.News // suppresses repeated log messages
}
