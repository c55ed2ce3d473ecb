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

// Config is fixed for the life of a Machine.
type Config struct {
	Servers       int
	FollowRestore bool           // as in session.ClientConfig
	LastFed       session.Anchor // what Machine.LastFed gave in the device's last life

	// Session gives the device's present machine for commands, which knows the history that the device
	// follows. It is only read.
	Session func() *session.Client

	// Backwards has feeds try the servers in falling order. Half of all devices do, so that the feeds of a server that
	// fails do not all go to the same other one.
	Backwards bool
}

// Machine runs all feeds of one device.
type Machine struct {
	cfg     Config
	now     time.Duration
	feeds   []*watched
	lastSub uint64

	pos       replica.Pos    // the highest that the device has seen, in replies and in feeds
	crossings uint64         // that the outbox has saved
	lastFed   session.Anchor // of the feed that got something last, in the epoch of pos
}

// New makes a machine without feeds. The session must have been made of its outbox just now.
func New(cfg Config) *Machine {
	s := cfg.Session()
	return &Machine{cfg: cfg, pos: replicaPos(s.Pos()), crossings: s.History().Crossings, lastFed: cfg.LastFed}
}

// Step takes one input. It never blocks and never fails.
func (m *Machine) Step(now time.Duration, in Input, out *Output) {
	m.now = now
	*out = Output{Detaches: out.Detaches[:0], Attaches: out.Attaches[:0], Acks: out.Acks[:0], Notes: out.Notes[:0]}
	switch in := in.(type) {
	case Start:
		m.start(in, out)
	case Stop:
		if f := m.named(in.Feed); f != nil {
			m.remove(f, out)
		}
	case Ack:
		if f := m.named(in.Feed); f != nil {
			f.ack(in, out)
		}
	case Attached:
		if f := m.subscribed(in.Sub); f != nil {
			m.attached(f, replica.Attached(in), out)
		}
	case Push:
		if f := m.subscribed(in.Sub); f != nil {
			m.push(f, (*replica.Push)(&in), out)
		}
	case Closing:
		if f := m.subscribed(in.Sub); f != nil {
			m.closing(f, replica.Closing(in), out)
		}
	case Tick:
		m.tick(out)
	case ServerDown:
		for _, f := range m.dropSubscriptions(in.Server) {
			m.tryNextServer(f, "connection lost", out)
		}
	case Move:
		for _, f := range m.dropSubscriptions(in.From) {
			f.note(Note{Kind: Left, Why: "server silent"}, out)
			f.Server = in.To
			m.attach(f, out)
		}
	case Saw:
		// else it is of a history that went back
		if in.Code != string(replica.WrongEpoch) || in.Pos.Epoch != m.pos.Epoch {
			m.saw(in.Pos)
		}
	case Saved:
		m.saved(in, out)
	}
}

// Deadline is when a Tick is next worth a step, or session.Never.
func (m *Machine) Deadline() time.Duration {
	at := session.Never
	for _, f := range m.feeds {
		at = min(at, f.deadline)
	}
	return at
}

// Subscription is a feed's stay at one server.
type Subscription struct {
	Server  int
	Sub     uint64 // no two of a machine have the same; 0: the feed pauses or has ended
	Granted bool
}

// Subscription says where a feed is.
func (m *Machine) Subscription(feed uint64) Subscription {
	if f := m.named(feed); f != nil {
		return f.Subscription
	}
	return Subscription{}
}

func (m *Machine) named(name uint64) *watched {
	return m.find(func(f *watched) bool { return f.name == name })
}

func (m *Machine) subscribed(sub uint64) *watched {
	return m.find(func(f *watched) bool { return f.Sub == sub && sub != 0 })
}

func (m *Machine) find(is func(*watched) bool) *watched {
	if i := slices.IndexFunc(m.feeds, is); i >= 0 {
		return m.feeds[i]
	}
	return nil
}

// dropSubscriptions forgets those at a server, and gives their feeds.
func (m *Machine) dropSubscriptions(server int) (feeds []*watched) {
	for _, f := range m.feeds {
		if f.Sub != 0 && f.Server == server {
			f.Sub = 0
			f.Granted = false
			feeds = append(feeds, f)
		}
	}
	return feeds
}
