package pagerules

import "time"

// Never is a time that does not come. Any timeout can be added to it without an overflow.
const Never time.Duration = 1 << 62

// Input is one thing that happens to a page. Once a socket is closed, the shell gives no more inputs about it.
type Input interface{ isInput() }

type (
	// Connect opens the first socket.
	Connect struct{}

	// Tick says that time has passed.
	Tick struct{}

	// Opened says that the server has accepted the socket. The shell then calls whoami, and after that
	// asks for the feed.
	Opened struct{}

	// Closed says that the socket was refused, or has ended without a reason.
	Closed struct{}

	// Frame is any frame on the socket.
	Frame struct {
		Attached bool    // it grants the feed
		Ended    bool    // it has an error, closes the feed, or refuses the first whoami
		Probe    Verdict // its answer to a probe
	}

	// Beat is the beat of a frame. It comes before that frame's Busy and Frame.
	Beat struct {
		Current bool
		Return  time.Duration
		Lost    int // how many servers it names
	}

	// Lost says that a beat on the inquiry names the page's server as lost.
	Lost struct{}

	// Busy says when the oldest open call was made, or Never. It comes before the Frame that has answered a call.
	// A probe does not count as a call.
	Busy struct{ Since time.Duration }

	// Answered ends a request of a search.
	Answered struct {
		Request Request
		Verdict Verdict
	}
)

func (Connect) isInput()  {}
func (Tick) isInput()     {}
func (Opened) isInput()   {}
func (Closed) isInput()   {}
func (Frame) isInput()    {}
func (Beat) isInput()     {}
func (Lost) isInput()     {}
func (Busy) isInput()     {}
func (Answered) isInput() {}

// Verdict is what a server says of itself.
type Verdict uint8

// The verdicts, from worst to best.
const (
	NoAnswer Verdict = iota
	NotReady         // it reaches no majority
	Ready
)

// Request is a GET of /api/session.
type Request struct {
	Server int
	search int
	asked  time.Duration
}

// Output is what a step asks of the shell, in this order. Step empties it first.
type Output struct {
	EndSearch  bool // give up all open requests
	EndInquiry bool // close the inquiry
	Close      bool // close the socket, and forget its calls
	Dial       bool // open a socket to Page.Server
	Adopt      bool // the inquiry is the socket now: go on as after Opened
	// open a second socket to Page.Standby, the inquiry, and ask there for a beat every VisibleBeat
	Inquire bool
	Beats   time.Duration // ask for beats at this interval; 0: do not ask
	Probe   bool
	Ask     []Request
}
