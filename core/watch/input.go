package watch

import (
	"parley/core/chat"
	"parley/core/feed"
	"parley/core/replica"
	"parley/core/session"
)

// Input is one thing that happens to the feeds of a device. Servers are named by their place, as in session.Client.
type Input interface{ isInput() }

// From says where a feed begins, and what its reader knows. WatchFrom in realnet/client describes the fields.
type From struct {
	Cursor bool
	After  uint64
	Rooms  bool
	Reads  bool
	Epoch  uint64
	Level  uint8
	Anchor session.Anchor
	Live   bool
}

// What a reader does.
type (
	// Start begins a feed, and asks Server for it first. The shell chooses its name, which no other
	// running feed may have.
	Start struct {
		Feed   uint64
		From   From
		Server int
	}

	// Stop ends a feed. No Note follows.
	Stop struct{ Feed uint64 }

	// Ack says that the reader has stored all events up to N, and the messages that Marks name.
	Ack struct {
		Feed, N uint64
		Marks   []chat.Mark
		Now     bool   // the reader waits until the cluster has decided that. No Note follows
		Epoch   uint64 // of these events; 0: not known
	}
)

// What a server says. It is ignored if its subscription has ended.
type (
	// Attached grants a subscription.
	Attached replica.Attached
	// Push is an event, or news that is no event.
	Push replica.Push
	// Closing refuses or ends a subscription.
	Closing replica.Closing
)

// What the shell notices.
type (
	// Tick says that time has passed.
	Tick struct{}

	// ServerDown says that the connection to a server has ended, and with it all subscriptions there.
	ServerDown struct{ Server int }

	// Move says that the shell has ended all subscriptions at a silent server, and knows one that answers.
	Move struct{ From, To int }

	// Saw gives the position and the code of a reply to the device, or the position of an outbox that was loaded again.
	Saw struct {
		Pos  replica.Pos
		Code string
	}

	// Saved says what the outbox durably holds now, through this process or another.
	Saved struct {
		Pos       session.Pos
		Crossings uint64 // as in session.History
	}
)

func (Start) isInput()      {}
func (Stop) isInput()       {}
func (Ack) isInput()        {}
func (Attached) isInput()   {}
func (Push) isInput()       {}
func (Closing) isInput()    {}
func (Tick) isInput()       {}
func (ServerDown) isInput() {}
func (Move) isInput()       {}
func (Saw) isInput()        {}
func (Saved) isInput()      {}

// Output is what a step asks of the shell. Step empties it first, and uses its slices again.
type Output struct {
	// In these three, Conn is the server's place. The shell adds the device and its secret to an Attach.
	Detaches []replica.Detach
	Attaches []replica.Attach
	Acks     []replica.Ack

	Notes []Note

	Read     bool // send any query through the session, so that it notices the other history too
	PassOver bool // after Closing: end the connection, because that server's cluster was superseded
	Crossed  bool // after Saved: the device has gone on with another history
}

// Note is news of one feed, for its reader or for a recorder.
type Note struct {
	Kind   NoteKind
	Feed   uint64
	Server int
	Anchor session.Anchor // of all events so far. The reader stores it with its cursor

	Attached *replica.Attached // Began, Resumed
	Push     replica.Push      // Delivered, Skipped
	N        uint64            // Acked
	Why      string            // Left
	Closing  *replica.Closing  // Limited; Ended, unless there is a Gap
	Gap      *feed.Gap         // Ended
}

// NoteKind says what a Note tells.
type NoteKind uint8

// The kinds of notes.
const (
	Began     NoteKind = iota + 1 // the feed is granted for the first time in this epoch
	Resumed                       // it is granted again
	Delivered                     // give Push to the reader
	Skipped                       // Push is an event that the reader does not know
	Acked                         // all events up to N are stored or skipped
	Limited                       // the server takes no more feeds of this account
	Left                          // the feed has left its server, and goes on at another
	Ended                         // for good
)
