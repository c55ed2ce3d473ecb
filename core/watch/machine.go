// Package watch implements the client side of feeds. It delivers each event to a reader once and in order, even when
// servers fail.
//
// Its [Machine] chooses the server to subscribe to, acknowledges stored events, and handles restores and rollbacks of
// the cluster. The Go client and the simulator both run it. Applications should use Client.Watch in realnet/client
// instead.
package watch

import (
	"slices"
	"time"

	"parley/core/replica"
	"parley/core/session"
)

// Config contains the settings that are fixed for the lifetime of a Machine.
type Config struct {
	Servers int
	// FollowRestore makes feeds continue in a cluster that was restored from a backup, as
	// session.ClientConfig.FollowRestore does for commands.
	FollowRestore bool
	// LastFed is the newest log position and checksum that any feed had received before the client restarted
	// (Machine.LastAnchor).
	LastFed session.Anchor

	// Session returns the device's current session client, which tracks the history that the device follows. The
	// Machine only reads from it.
	Session func() *session.Client

	// Backwards makes feeds try the servers in descending order. Half of all devices set it, so that the feeds of a
	// failed server don't all move to the same server.
	Backwards bool
}

// Machine runs all feeds of one device.
type Machine struct {
	cfg                Config
	now                time.Duration
	feeds              []*feedState
	lastSubscriptionID uint64

	pos replica.Pos // the highest position that the device has seen in responses and feeds
	// historySwitches counts the restores and rollbacks that the saved outbox has followed.
	historySwitches uint64
	// lastFeedAnchor is the log position and checksum that a feed in the device's current epoch has received most
	// recently.
	lastFeedAnchor session.Anchor
}

// New returns a Machine without feeds. The session must have just been created from its outbox.
func New(cfg Config) *Machine {
	s := cfg.Session()
	return &Machine{cfg: cfg, pos: replicaPos(s.Pos()), historySwitches: s.History().Crossings, lastFeedAnchor: cfg.LastFed}
}

// Step handles one input. It never blocks and never fails.
func (m *Machine) Step(now time.Duration, in Input, out *Output) {
	m.now = now
	*out = Output{Detaches: out.Detaches[:0], Attaches: out.Attaches[:0], Acks: out.Acks[:0], Notes: out.Notes[:0]}
	switch in := in.(type) {
	case Start:
		m.start(in, out)
	case Stop:
		if f := m.feedByID(in.Feed); f != nil {
			m.remove(f, out)
		}
	case Ack:
		if f := m.feedByID(in.Feed); f != nil {
			f.ack(in, out)
		}
	case Attached:
		if f := m.feedBySub(in.Sub); f != nil {
			m.handleAttached(f, replica.Attached(in), out)
		}
	case Push:
		if f := m.feedBySub(in.Sub); f != nil {
			m.handlePush(f, (*replica.Push)(&in), out)
		}
	case Closing:
		if f := m.feedBySub(in.Sub); f != nil {
			m.handleClosing(f, replica.Closing(in), out)
		}
	case Tick:
		m.tick(out)
	case ServerDown:
		for _, f := range m.dropSubscriptions(in.Server) {
			m.tryNextServer(f, "connection lost", out)
		}
	case Failover:
		for _, f := range m.dropSubscriptions(in.From) {
			f.emitNote(Note{Kind: Left, Why: "server silent"}, out)
			f.Server = in.To
			m.attach(f, out)
		}
	case Saw:
		// A WrongEpoch error within the same epoch indicates a rollback, so its position must be ignored.
		if in.Code != string(replica.WrongEpoch) || in.Pos.Epoch != m.pos.Epoch {
			m.advancePos(in.Pos)
		}
	case Saved:
		m.handleOutboxSaved(in, out)
	}
}

// Deadline returns the time at which the next Tick is due, or session.Never.
func (m *Machine) Deadline() time.Duration {
	at := session.Never
	for _, f := range m.feeds {
		at = min(at, f.deadline)
	}
	return at
}

// Subscription is a feed's attachment to one server.
type Subscription struct {
	Server  int
	Sub     uint64 // unique within the Machine; 0 if the feed is backing off or has ended
	Granted bool
}

// Subscription returns a feed's current subscription, or the zero value if the feed is not running.
func (m *Machine) Subscription(feed uint64) Subscription {
	if f := m.feedByID(feed); f != nil {
		return f.Subscription
	}
	return Subscription{}
}

func (m *Machine) feedByID(name uint64) *feedState {
	return m.find(func(f *feedState) bool { return f.id == name })
}

func (m *Machine) feedBySub(sub uint64) *feedState {
	return m.find(func(f *feedState) bool { return f.Sub == sub && sub != 0 })
}

func (m *Machine) find(is func(*feedState) bool) *feedState {
	if i := slices.IndexFunc(m.feeds, is); i >= 0 {
		return m.feeds[i]
	}
	return nil
}

// dropSubscriptions forgets the subscriptions at a server, and returns their feeds.
func (m *Machine) dropSubscriptions(server int) (feeds []*feedState) {
	for _, f := range m.feeds {
		if f.Sub != 0 && f.Server == server {
			f.Sub = 0
			f.Granted = false
			feeds = append(feeds, f)
		}
	}
	return feeds
}
