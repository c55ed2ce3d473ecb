package realnet

import (
	"cmp"
	"time"
)

// Limits restricts the resources that clients can use, whether or not they are signed in. A zero field selects the
// default. docs/reference/limits.md lists all limits.
type Limits struct {
	// Connections limits the connections, each with one session. It is capped by the process's file descriptor limit.
	Connections int
	// OfOne limits the connections from a single address.
	OfOne int
	// Login is how long a connection may stay open without signing in.
	Login time.Duration
	// Calls limits the calls per second on a connection that hasn't signed in, after an initial burst.
	Calls int
	// Buffers limits the bytes that gRPC buffers for all clients (see buffers.go). The same limit applies separately to
	// their outboxes.
	Buffers int

	// Uploads limits concurrent uploads. One user may have a quarter of them. It is capped by the file descriptor
	// limit.
	Uploads int
	// Downloads is like Uploads, but one user may have an eighth of them.
	Downloads int
	// Stall is how long a client may pause an upload or download before it is aborted.
	Stall time.Duration
}

const (
	defaultMaxConnections = 16384
	loginWithin           = 2 * time.Minute
	defaultBufferBytes    = 64 << 20
	defaultCallRate       = 100
	callBurst             = 4096 // large, because a client that serves many users may sign them all in with one frame
	defaultMaxUploads     = 32
	defaultMaxDownloads   = 256
	defaultStallTimeout   = 30 * time.Second

	// reservedFDs is the number of file descriptors set aside for the store, backups and tools. fdsPerPeer covers the
	// links with one peer, including while they reconnect.
	reservedFDs = 64
	fdsPerPeer  = 8
	// fileJobFDs is the number of file descriptors for fetching, verifying and removing attachments in the background.
	fileJobFDs = 64
	// maxUnidentified is the number of connections allowed beyond the limit. It leaves room for other servers and for
	// `parleyd status`, which identify themselves right after they connect.
	maxUnidentified = 32
)

// withDefaults fills in the defaults and caps the limits to fit the file descriptor limit, files (0 if unknown), in a
// cluster with the given number of peers. knocks is the number of extra connections allowed: see maxUnidentified.
func (l Limits) withDefaults(files, peers int) (_ Limits, knocks int) {
	room := cmp.Or(l.Connections, defaultMaxConnections)
	knocks = maxUnidentified
	l.Uploads = cmp.Or(l.Uploads, defaultMaxUploads)
	l.Downloads = cmp.Or(l.Downloads, defaultMaxDownloads)
	if files > 0 {
		wanted := l.Uploads + l.Downloads + fileJobFDs
		transfers := min(wanted, files/8)
		l.Uploads = max(1, l.Uploads*transfers/wanted)
		l.Downloads = max(1, l.Downloads*transfers/wanted)
		knocks = min(knocks, files/16)
		room = min(room, max(files-reservedFDs-fdsPerPeer*peers-knocks-transfers, files/8))
	}
	l.Connections = room
	l.OfOne = min(cmp.Or(l.OfOne, max(1, room*3/4)), room)
	l.Login = cmp.Or(l.Login, loginWithin)
	l.Calls = cmp.Or(l.Calls, defaultCallRate)
	l.Buffers = cmp.Or(l.Buffers, defaultBufferBytes)
	l.Stall = cmp.Or(l.Stall, defaultStallTimeout)
	return l, knocks
}
