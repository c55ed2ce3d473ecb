package watch

import (
	"parley/core/chat"
	"parley/core/feed"
	"parley/core/replica"
	"parley/core/session"
)

// Input is an event that affects the feeds of a device. As in session.Client, servers are identified by their index in
// the server list.
type Input interface{ isInput() }

// From specifies where a feed starts and which events its reader understands. WatchFrom in realnet/client describes the
// fields.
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

// Inputs from the reader.
type (
	// Start starts a feed, and tries Server first. The shell chooses the ID Feed, which must be unique among the
	// running feeds.
	Start struct {
		Feed   uint64
		From   From
		Server int
	}

	// Stop ends a feed. No Note follows.
	Stop struct{ Feed uint64 }

	// Ack reports that the reader has stored all events up to N, and the messages that Marks refers to.
	Ack struct {
		Feed, N uint64
		Marks   []chat.Mark
		Now     bool   // the reader waits for the cluster to commit the ack; no Note follows
		Epoch   uint64 // epoch of the acknowledged events; 0 if unknown
	}
)

// Inputs from a server. They are ignored if their subscription has ended.
type (
	// Attached grants a subscription.
	Attached replica.Attached
	// Push is a numbered event, or an unnumbered update such as a typing indicator.
	Push replica.Push
	// Closing rejects or ends a subscription.
	Closing replica.Closing
)

// Inputs from the shell.
type (
	// Tick reports that time has passed.
	Tick struct{}

	// ServerDown reports that the connection to a server has closed, which ends all subscriptions there.
	ServerDown struct{ Server int }

	// Failover reports that the shell has ended all subscriptions at the unresponsive server From, and that server To is
	// responding.
	Failover struct{ From, To int }

	// Saw reports the position and error code of a response to the device, or the position of a reloaded outbox.
	Saw struct {
		Pos  replica.Pos
		Code string
	}

	// Saved reports the durable state of the outbox, which this process or another one may have written.
	Saved struct {
		Pos session.Pos
		// Crossings counts how often the outbox has followed a restore or rollback of the cluster.
		Crossings uint64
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
func (Failover) isInput()   {}
func (Saw) isInput()        {}
func (Saved) isInput()      {}

// Output lists the actions that the shell must perform after a step. Step clears it first, and reuses its slices.
type Output struct {
	// In Detaches, Attaches and Acks, Conn is the server's index. The shell adds the device ID and secret to each
	// Attach.
	Detaches []replica.Detach
	Attaches []replica.Attach
	Acks     []replica.Ack

	Notes []Note

	// Read asks the caller to send any query through the session client, so that the session also detects the restore
	// or rollback.
	Read bool
	// PassOver may be set after Closing. It asks the shell to close the connection, because that server's cluster was
	// superseded.
	PassOver bool
	// SwitchedHistory may be set after Saved. It means that the device has followed a restore or rollback of the cluster.
	SwitchedHistory bool
}

// Note is a notification about one feed, for its reader or for a recorder.
type Note struct {
	Kind   NoteKind
	Feed   uint64
	Server int
	// Anchor is a log position and checksum that covers all events so far. The reader stores it with its cursor, to
	// detect a rollback later.
	Anchor session.Anchor

	Attached *replica.Attached // set for Began and Resumed
	Push     replica.Push      // set for Delivered and Skipped
	// N is the event number up to which events have been acknowledged. It is set only for Acked.
	N uint64
	// Why is the reason why the feed left its server. It is set only for Left.
	Why     string
	Closing *replica.Closing // set for Limited, and for Ended unless Gap is set
	Gap     *feed.Gap        // set for Ended if events were missing
}

// NoteKind is the type of a Note.
type NoteKind uint8

// The kinds of notes.
const (
	Began     NoteKind = iota + 1 // the subscription was granted for the first time in this epoch
	Resumed                       // the subscription was granted again after an interruption
	Delivered                     // the shell must pass Push to the reader
	Skipped                       // Push is an event that the reader does not understand
	Acked                         // all events up to N are stored or skipped
	Limited                       // the server accepts no more feeds for this account
	Left                          // the feed has left its server and continues at another
	Ended                         // the feed has ended permanently
)
