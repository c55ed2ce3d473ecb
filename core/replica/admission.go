package replica

import "time"

// When a server fails, all its clients come to the others, and a handshake takes as long as twenty deliveries.
// Two rules spread that work. The shell measures what they need, and does the waiting.

// Pressure is how busy a server is at one moment.
type Pressure struct {
	Sessions   int
	Runnable   int // goroutines that wait for a processor
	Processors int
	Queued     int // inputs of clients that wait for the replica
}

const (
	// Below acceptCrowd sessions, a connection waits only during a flood. A server that has just started has none, and
	// hundreds of handshakes at once would keep it from its peers for longer than an election timeout.
	acceptCrowd   = 200
	floodRunnable = 16 // for each processor

	busyRunnable = 4 // for each processor
	busyQueued   = 32
	acceptAgain  = time.Millisecond

	// Those behind a connection wait too. If they wait for long, they give up and search, which takes several
	// connections. So even two busy servers must together accept them about as fast as they return.
	acceptWithin = 6 * time.Millisecond
)

// AcceptPause lets the work of connected clients go before a new connection, which has waited so long at the head of
// the queue. The shell pauses, measures and asks again, until the answer is 0.
func AcceptPause(p Pressure, waited time.Duration) time.Duration {
	busy := p.Runnable > busyRunnable*p.Processors || p.Queued >= busyQueued
	crowded := p.Sessions >= acceptCrowd || p.Runnable > floodRunnable*p.Processors
	if !crowded || !busy || waited >= acceptWithin {
		return 0
	}
	return min(acceptAgain, acceptWithin-waited)
}

const (
	returnPerFeed = 2 * time.Millisecond
	returnCrowd   = 700 // feeds. Further ones count twice, because the other servers are as busy with their own
	returnStep    = 100 * time.Millisecond
	returnWithin  = 10 * time.Second
)

// ReturnWindow is the time over which clients that nobody looks at spread their return, if a server with so many feeds
// fails. The server tells them beforehand. The window grows in steps, so that it seldom has to.
func ReturnWindow(feeds int) time.Duration {
	window := time.Duration(feeds+max(0, feeds-returnCrowd)) * returnPerFeed
	return min(window.Truncate(returnStep), returnWithin)
}
