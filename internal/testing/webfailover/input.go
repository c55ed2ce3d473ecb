package webfailover

import "time"

// Never is a time that is never reached. Any timeout can be added to it without overflow.
const Never time.Duration = 1 << 62

// Input is an event for a Tab. The caller must not deliver inputs for a socket after it is closed.
type Input interface{ isInput() }

type (
	// Connect opens the first socket.
	Connect struct{}

	// Tick reports that time has passed.
	Tick struct{}

	// Opened reports that the server accepted the socket. The caller then calls whoami, and after that requests the
	// feed.
	Opened struct{}

	// Closed reports that the socket was refused, or was closed without a reason.
	Closed struct{}

	// Frame reports any frame that arrives on the socket.
	Frame struct {
		Attached bool      // the frame starts the feed
		Ended    bool      // the frame has an error, closes the feed, or rejects the first whoami
		Probe    Readiness // the frame's response to a probe, if any
	}

	// Heartbeat is the heartbeat in a frame. It is delivered before that frame's PendingCalls and Frame.
	Heartbeat struct {
		Current bool
		Return  time.Duration
		Lost    int // number of servers that the heartbeat reports as lost
	}

	// ServerLost reports that a heartbeat on the inquiry socket (see Output.Inquire) lists the tab's server as lost.
	ServerLost struct{}

	// PendingCalls reports when the oldest pending call was made, or Never. It is delivered before the Frame that contains a
	// call's response. A probe does not count as a call.
	PendingCalls struct{ Since time.Duration }

	// SearchResponse completes one of the requests of a search for a server.
	SearchResponse struct {
		Request   Request
		Readiness Readiness
	}
)

func (Connect) isInput()        {}
func (Tick) isInput()           {}
func (Opened) isInput()         {}
func (Closed) isInput()         {}
func (Frame) isInput()          {}
func (Heartbeat) isInput()      {}
func (ServerLost) isInput()     {}
func (PendingCalls) isInput()   {}
func (SearchResponse) isInput() {}

// Readiness is a server's readiness, as reported by the server itself.
type Readiness uint8

// Values of Readiness, from worst to best.
const (
	NoResponse Readiness = iota
	NotReady             // the server can't reach a majority
	Ready
)

// Request is a GET of /api/session.
type Request struct {
	Server int
	search int
	asked  time.Duration
}

// Output lists the I/O that the caller must perform after a step, in this order. Step resets it first.
type Output struct {
	EndSearch  bool // cancel all pending requests
	EndInquiry bool // close the inquiry socket
	Close      bool // close the socket and drop its pending calls
	Dial       bool // open a socket to Tab.Server
	Adopt      bool // make the inquiry socket the main socket, and continue as after Opened
	// Inquire tells the caller to open a second socket, the inquiry socket, to Tab.Standby, and to request a heartbeat
	// there every VisibleHeartbeat.
	Inquire           bool
	HeartbeatInterval time.Duration // request heartbeats at this interval, unless it is 0
	Probe             bool
	Ask               []Request
}
