package replica

import "time"

// This file spreads out the load of reconnecting clients.
//
// When a server fails, all of its clients reconnect to the other servers, and each handshake costs as much as
// delivering twenty messages. AcceptDelay lets a busy server delay new connections briefly, and ReconnectWindow tells idle
// clients to spread their reconnections over time. The shell takes the measurements and does the waiting.

// LoadSample is a sample of a server's load.
type LoadSample struct {
	Sessions   int
	Runnable   int // goroutines that are waiting for a CPU
	Processors int
	Queued     int // client inputs that are waiting for the replica
}

const (
	// With fewer than paceAboveSessions sessions, new connections are delayed only during a flood. A server that has
	// just started has no sessions, but hundreds of concurrent handshakes would keep it from responding to its peers
	// for longer than an election timeout.
	paceAboveSessions = 200
	floodRunnable     = 16 // runnable goroutines per CPU that indicate a flood

	busyRunnable          = 4 // runnable goroutines per CPU that indicate a busy server
	busyQueued            = 32
	acceptRecheckInterval = time.Millisecond

	// maxAcceptDelay limits the delay of one connection, which also delays all those queued after it. A client that
	// waits too long gives up and looks for another server, which takes several more connections. Even two busy servers
	// must therefore together accept clients about as fast as they reconnect.
	maxAcceptDelay = 6 * time.Millisecond
)

// AcceptDelay returns how long to delay a new connection so that connected clients are served first. waited is the time
// that the connection has already spent at the head of the queue. The shell sleeps, measures the load and calls
// AcceptDelay again until it returns 0.
func AcceptDelay(p LoadSample, waited time.Duration) time.Duration {
	busy := p.Runnable > busyRunnable*p.Processors || p.Queued >= busyQueued
	crowded := p.Sessions >= paceAboveSessions || p.Runnable > floodRunnable*p.Processors
	if !crowded || !busy || waited >= maxAcceptDelay {
		return 0
	}
	return min(acceptRecheckInterval, maxAcceptDelay-waited)
}

const (
	reconnectTimePerFeed = 2 * time.Millisecond
	// When the reconnect window is computed, event feeds beyond this number count twice, because the other servers are
	// equally busy with their own feeds.
	reconnectSurgeFeeds = 700
	reconnectWindowStep = 100 * time.Millisecond
	maxReconnectWindow  = 10 * time.Second
)

// ReconnectWindow returns the period over which background clients should spread their reconnections if a server with this
// many feeds fails. The server tells its clients in advance. The result is rounded down so that it rarely changes.
func ReconnectWindow(feeds int) time.Duration {
	window := time.Duration(feeds+max(0, feeds-reconnectSurgeFeeds)) * reconnectTimePerFeed
	return min(window.Truncate(reconnectWindowStep), maxReconnectWindow)
}
