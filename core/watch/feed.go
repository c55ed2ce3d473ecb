package watch

import (
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/feed"
	"parley/core/replica"
	"parley/core/session"
)

// This file keeps a feed running across server failures.
//
// A subscription exists only in the memory of one server. When that server fails, the last events and acknowledgements
// may be lost in transit, and the next server does not know what the client has received.
//
// The client therefore keeps the cursor. Events are numbered consecutively when log entries are applied, so every
// replica has the same event under the same number. The client attaches to a server with the number of the last event
// that it received and the highest log position that it has seen. If the connection is lost, or the server does not
// grant the subscription in time or asks the client to resume elsewhere, the client tries the next server, and backs
// off once it has tried them all.
//
// Delivery does not depend on servers resuming at exactly the right place. Each attempt has a new subscription ID, and
// messages for earlier IDs are ignored. The client drops an event at or below its cursor and delivers only the event
// directly after the cursor. Any higher number ends the feed with a feed.Gap, because continuing would hide a loss.
//
// The client acknowledges only events that the reader has stored, and events of an unknown kind that directly follow
// them. Acknowledgements are cumulative, so the client can repeat the latest one after every reconnection. Pushes that
// are not events have no numbers and are not replayed. After a reconnection, the client tells the reader to fetch that
// state again.

// attachTimeout is how long a server has to grant a subscription before the client tries another server. The shell
// leaves an unresponsive server much sooner (see Failover), so this timeout can be long enough for any connection. It
// doubles after as many timeouts as there are servers, until a subscription is granted.
const (
	attachTimeout      = 10 * time.Second
	maxAttachDoublings = 2
)

// BackOff returns how long a client waits after it has tried all servers without success the given number of times.
// rounds must be at least 1.
func BackOff(rounds int) time.Duration {
	return min(50*time.Millisecond<<min(rounds-1, 5), time.Second)
}

// feedState is the client's state for one event feed, including its cursor and its subscription at the current server.
type feedState struct {
	id   uint64
	from From

	Subscription
	// serversTried counts the servers that have been tried since one last granted the subscription.
	serversTried int
	// timeouts counts the subscription attempts that have timed out since the last successful one.
	timeouts int
	// deadline is when the current subscription attempt times out, or when the backoff before the next one ends.
	deadline time.Duration

	// wasGranted is true once a server has granted the subscription in this epoch, so that the reader's cursor is
	// valid.
	wasGranted   bool
	reader       feed.Reader
	skips        feed.Skips
	ackedThrough uint64
	marks        []chat.Mark // the highest acknowledged position in each conversation

	pos             replica.Pos // the highest log position seen in the reader's epoch
	anchor          session.Anchor
	followedRestore bool // the feed has moved to the epoch of a restored cluster
}

func (m *Machine) start(in Start, out *Output) {
	f := &feedState{id: in.Feed, from: in.From}
	f.Server = in.Server
	f.reader.Cursor = in.From.After
	f.pos.Epoch = in.From.Epoch
	m.feeds = append(m.feeds, f)
	if !f.from.Cursor {
		// The acknowledgement for a skipped event must not cover the events before the start of the feed.
		f.skips.Shown(f.from.After)
		f.anchor = f.from.Anchor
	}
	if m.cfg.FollowRestore && m.Outdated(f.pos.Epoch) {
		m.restartInEpoch(f, m.pos, out)
		return
	}
	m.attach(f, out)
}

// attach asks f.Server for a new subscription that starts at the reader's cursor.
func (m *Machine) attach(f *feedState, out *Output) {
	m.lastSubscriptionID++
	f.Sub = m.lastSubscriptionID
	f.deadline = m.now + attachTimeout<<min(f.timeouts/m.cfg.Servers, maxAttachDoublings)
	if !m.cfg.FollowRestore || f.pos.Epoch == 0 || (f.pos.Epoch == m.pos.Epoch && f.pos.Index < m.pos.Index) {
		f.pos = m.pos
	}
	a := replica.Attach{Conn: replica.Conn(f.Server), Sub: f.Sub, After: f.reader.Cursor, Pos: f.pos,
		Anchor: m.anchorForAttach(f),
		Rooms:  f.from.Rooms || f.from.Level >= chat.Rooms, Reads: f.from.Reads, Level: f.from.Level, Live: f.from.Live}
	if f.isAwaitingCursor() {
		a.FromCursor = true
		a.After = 0
	}
	out.Attaches = append(out.Attaches, a)
}

// isAwaitingCursor reports whether the feed is still waiting for the cluster to supply its starting cursor.
func (f *feedState) isAwaitingCursor() bool { return f.from.Cursor && !f.wasGranted }

func (m *Machine) handleAttached(f *feedState, a replica.Attached, out *Output) {
	m.advancePos(a.Pos)
	f.pos = a.Pos
	m.advanceAnchor(f, a.Pos, a.Check)
	if f.isAwaitingCursor() {
		f.reader.Cursor = a.After
	}
	if a.After > f.reader.Cursor {
		m.endAtGap(f, a.After+1, out)
		return
	}
	f.Granted = true
	f.serversTried = 0
	f.timeouts = 0
	f.deadline = session.Never
	if f.wasGranted {
		f.notifyResumed(&a, out)
	} else {
		f.wasGranted = true
		f.emitNote(Note{Kind: Began, Attached: &a}, out)
	}
	if f.ackedThrough > 0 {
		f.sendAck(false, out) // the previous server may have failed before the last ack arrived
	}
}

// notifyResumed tells the reader to fetch the state that it may have missed, because servers replay only events.
func (f *feedState) notifyResumed(a *replica.Attached, out *Output) {
	f.emitNote(Note{Kind: Resumed, Attached: a}, out)
	if f.from.Reads {
		f.emitNote(Note{Kind: Delivered, Push: replica.Push{Pos: a.Pos, Read: &chat.Summary{}}}, out)
	}
	if f.from.Live {
		f.emitNote(Note{Kind: Delivered,
			Push: replica.Push{Pos: a.Pos, NotifyChanged: true, Erased: true, UserGroupsChanged: true}}, out)
	}
}

// handlePush delivers a push to the reader, and drops duplicate events. A push of an unknown type that is not an event
// looks like event 0, so it is dropped too.
func (m *Machine) handlePush(f *feedState, p *replica.Push, out *Output) {
	if !p.IsEvent() {
		m.advancePos(p.Pos)
		f.emitNote(Note{Kind: Delivered, Push: *p}, out)
		return
	}
	switch fresh, err := f.reader.Take(p.Event.N); {
	case err != nil:
		m.endAtGap(f, p.Event.N, out)
	case fresh:
		m.advancePos(p.Pos)
		f.pos.Index = max(f.pos.Index, p.Pos.Index)
		m.advanceAnchor(f, p.Pos, p.Check)
		f.deliver(p, out)
	}
}

// deliver passes a new event to the reader. An event of an unknown kind is skipped, unless the reader has specified a
// feature level.
func (f *feedState) deliver(p *replica.Push, out *Output) {
	if p.Event.Kind != 0 || f.from.Level != 0 {
		f.skips.Shown(p.Event.N)
		f.emitNote(Note{Kind: Delivered, Push: *p}, out)
		return
	}
	f.skips.Skipped(p.Event.N)
	f.emitNote(Note{Kind: Skipped, Push: *p}, out)
	if f.skips.Extend(f.ackedThrough) > f.ackedThrough {
		f.ack(Ack{N: f.ackedThrough}, out)
	}
}

func (f *feedState) ack(in Ack, out *Output) {
	if in.Epoch != 0 && in.Epoch != max(f.pos.Epoch, 1) { // the reader has not noticed the restore yet
		return
	}
	if f.followedRestore && in.N > f.reader.Cursor { // the ack is for events of the previous epoch
		return
	}
	for _, mark := range in.Marks {
		if i := slices.IndexFunc(f.marks, func(had chat.Mark) bool {
			return had.Conversation == mark.Conversation
		}); i >= 0 {
			f.marks[i].Seq = max(f.marks[i].Seq, mark.Seq)
		} else {
			f.marks = append(f.marks, mark)
		}
	}
	n := f.skips.Extend(in.N)
	f.ackedThrough = max(f.ackedThrough, n)
	if !in.Now {
		f.emitNote(Note{Kind: Acked, N: n}, out)
	}
	if f.Granted {
		f.sendAck(in.Now, out)
	}
}

// sendAck sends a cumulative acknowledgement, which may replace an earlier one that has not been sent yet.
func (f *feedState) sendAck(now bool, out *Output) {
	out.Acks = append(out.Acks,
		replica.Ack{Conn: replica.Conn(f.Server), Sub: f.Sub, N: f.ackedThrough, Marks: slices.Clone(f.marks), Now: now})
}

func (m *Machine) handleClosing(f *feedState, c replica.Closing, out *Output) {
	f.Sub = 0
	f.Granted = false
	switch {
	case c.WentBack:
		m.handleRollback(f, &c, out)
	case c.Why == replica.OtherHistory && m.cfg.FollowRestore && f.pos.Epoch != 0 && c.Pos.Epoch != f.pos.Epoch:
		m.handleOtherEpoch(f, c.Pos, out)
	case c.Why == replica.Resume:
		if c.By != "" {
			f.emitNote(Note{Kind: Limited, Closing: &c}, out)
		}
		m.tryNextServer(f, "resume", out)
	default:
		m.advancePos(c.Pos)
		m.end(f, &c, out)
	}
}

// tryNextServer moves the feed to the next server. It attaches immediately, or after a backoff if all servers have been
// tried.
func (m *Machine) tryNextServer(f *feedState, why string, out *Output) {
	f.detach(out)
	f.emitNote(Note{Kind: Left, Why: why}, out)
	f.serversTried++
	f.Server = m.serverAfter(f.Server)
	if rounds := f.serversTried / m.cfg.Servers; rounds > 0 {
		f.deadline = m.now + BackOff(rounds)
		return
	}
	m.attach(f, out)
}

func (m *Machine) serverAfter(server int) int {
	if m.cfg.Backwards {
		return (server + m.cfg.Servers - 1) % m.cfg.Servers
	}
	return (server + 1) % m.cfg.Servers
}

func (m *Machine) tick(out *Output) {
	for _, f := range m.feeds {
		switch {
		case m.now < f.deadline:
		case f.Sub != 0:
			f.timeouts++
			m.tryNextServer(f, "no answer", out)
		default:
			m.attach(f, out)
		}
	}
}

func (f *feedState) detach(out *Output) {
	if f.Sub != 0 {
		out.Detaches = append(out.Detaches, replica.Detach{Conn: replica.Conn(f.Server), Sub: f.Sub})
	}
	f.Sub = 0
	f.Granted = false
}

func (m *Machine) end(f *feedState, c *replica.Closing, out *Output) {
	m.remove(f, out)
	f.emitNote(Note{Kind: Ended, Closing: c}, out)
}

func (m *Machine) endAtGap(f *feedState, got uint64, out *Output) {
	m.remove(f, out)
	f.emitNote(Note{Kind: Ended, Gap: &feed.Gap{Want: f.reader.Cursor + 1, Got: got}}, out)
}

func (m *Machine) remove(f *feedState, out *Output) {
	f.detach(out)
	m.feeds = slices.DeleteFunc(m.feeds, func(other *feedState) bool { return other == f })
}

func (f *feedState) emitNote(n Note, out *Output) {
	n.Feed = f.id
	n.Server = f.Server
	n.Anchor = f.anchor
	out.Notes = append(out.Notes, n)
}
