package realnet

import (
	"cmp"
	"time"
)

// Limits are what a server takes of people who connect, logged in or not. A zero is the default.
// docs/reference/limits.md has all.
type Limits struct {
	Connections int           // with a session each; never more than the file descriptors of the process allow
	OfOne       int           // of these, from one address
	Login       time.Duration // a connection on which nobody is logged in ends after so long
	Calls       int           // and may ask so many things a second, after the first callsAtOnce
	Buffers     int           // bytes that gRPC keeps for all clients (buffers.go), and as many in their outboxes

	Uploads   int           // in progress; a quarter of them for one person. Never more than the file descriptors allow
	Downloads int           // the same; an eighth of them for one person
	Stall     time.Duration // an upload or a download ends if its client pauses for so long
}

const (
	mostConnections = 16384
	loginWithin     = 2 * time.Minute
	bufferBytes     = 64 << 20
	timeShare       = 10 // replica.Config.Share
	callsASecond    = 100
	callsAtOnce     = 4096 // a program that serves many people may bring them all in one frame
	mostUploads     = 32
	mostDownloads   = 256
	stallWithin     = 30 * time.Second

	// Descriptors for the store, backups and tools; and for each other server's links, also while they are made anew.
	ownFiles  = 64
	peerFiles = 8
	// … and for the copies of files that servers fetch from each other, check and remove.
	jobFiles = 64
	// Connections may be there beside those that the limit allows: of other servers, and of parleyd status, which show
	// who they are within a moment.
	mostKnocks = 32
)

// within fills in the defaults, for a process that may have so many files open (0: nobody knows), in a cluster with so
// many peers. It says how many may knock.
func (l Limits) within(files, peers int) (_ Limits, knocks int) {
	room := cmp.Or(l.Connections, mostConnections)
	knocks = mostKnocks
	l.Uploads = cmp.Or(l.Uploads, mostUploads)
	l.Downloads = cmp.Or(l.Downloads, mostDownloads)
	if files > 0 {
		wanted := l.Uploads + l.Downloads + jobFiles
		transfers := min(wanted, files/8)
		l.Uploads = max(1, l.Uploads*transfers/wanted)
		l.Downloads = max(1, l.Downloads*transfers/wanted)
		knocks = min(knocks, files/16)
		room = min(room, max(files-ownFiles-peerFiles*peers-knocks-transfers, files/8))
	}
	l.Connections = room
	l.OfOne = min(cmp.Or(l.OfOne, max(1, room*3/4)), room)
	l.Login = cmp.Or(l.Login, loginWithin)
	l.Calls = cmp.Or(l.Calls, callsASecond)
	l.Buffers = cmp.Or(l.Buffers, bufferBytes)
	l.Stall = cmp.Or(l.Stall, stallWithin)
	return l, knocks
}
