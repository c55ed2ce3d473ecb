package replica

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/feed"
	"parley/core/raft"
	"parley/core/session"
)

// feeds joins the hub, which knows numbers only, to connections on one side and rows on the other.
type feeds struct {
	hub      feed.Hub
	hubOut   feed.Output // reused
	lastSub  feed.Sub
	subs     []subscription      // by sub
	byConn   map[Conn][]feed.Sub // looked up, never ranged over
	byDevice map[chat.DeviceID][]feed.Sub
	waiting  []attaching // not applied far enough, or no leader: tried again

	leaderlessSince time.Duration // meaningful while no leader is known
	anyReads        bool          // some subscription has asked for Push.Read, or had
	anyLive         bool          // the same for Attach.Live
}

type subscription struct {
	sub    feed.Sub
	conn   Conn
	client uint64 // the client's own name for it
	device chat.DeviceID

	told   uint64        // acknowledged, as the leader was last told …
	toldAt time.Duration // … and when
	marks  []chat.Mark   // told or not, but not in the state yet
	risen  bool          // some of them are not told
	waits  bool          // the reader waits until all is decided

	level      uint8 // that the client knows
	reads      bool  // see Attach
	live       bool
	roomEvents int // pushed since an acknowledgement was last hurried
}

type attaching struct {
	in    Attach
	until time.Duration
}

const (
	feedsShare = 64 // an account gets at most one of so many parts of all feeds
)

func (m *Machine) attach(now time.Duration, in Attach, out *Output) {
	switch {
	case m.tryAttach(now, in, out):
	case len(m.feeds.waiting) >= m.cfg.Limits.WaitingAttaches:
		m.decline(in, Resume, out)
	default:
		m.feeds.waiting = append(m.feeds.waiting, attaching{in, now + m.cfg.HoldCalls})
		m.confirmAttach(now, in)
	}
}

// tryAttach answers an Attach, unless this replica has yet to see what the client has seen.
func (m *Machine) tryAttach(now time.Duration, in Attach, out *Output) bool {
	switch {
	case in.Pos.Epoch != 0 && in.Pos.Epoch != m.cfg.Epoch:
		m.decline(in, OtherHistory, out)
		return true
	case m.declineLost(in, false, out):
		return true
	case m.isBelowFloor():
		return false
	case m.role.Leader == 0 || in.Pos.Index > m.applied || m.ahead(in.Anchor, in.Pos) || m.takesNoFeeds() || m.getsNoEntries():
		return false
	}
	if m.sessions.Authenticate(in.Device, in.Token) != session.Known {
		m.decline(in, NoSession, out)
		out.Closings[len(out.Closings)-1].By = m.endedBy(in.Device, in.Token)
		return true
	}
	a, code := m.chat.Attach(chat.DeviceID(in.Device))
	if code == chat.Paused {
		m.decline(in, Resume, out)
		out.Closings[len(out.Closings)-1].By = botPaused
		return true
	}
	if code != chat.OK {
		m.decline(in, Fenced, out)
		return true
	}
	if m.feeds.hub.Readers(uint64(a.UID)) >= min(m.cfg.Feeds, feedsShare*m.cfg.Feeds-len(m.feeds.subs)) {
		m.decline(in, Resume, out) // the client tries elsewhere, and after a while here
		out.Closings[len(out.Closings)-1].By = "this account has too many open feeds on this server (--feeds)"
		return true
	}
	after := in.After
	if in.FromCursor {
		after = a.Cursor
	}
	if after > a.Length {
		m.decline(in, OtherHistory, out)
		return true
	}
	m.subscribe(now, in, a, max(after, a.Floor), out)
	return true
}

// getsNoEntries reports whether feeds here would miss what the cluster commits.
func (m *Machine) getsNoEntries() bool { return m.raft.Starved() || m.raft.Stuck() }

func (m *Machine) decline(in Attach, why Why, out *Output) {
	out.Closings = append(out.Closings, Closing{Conn: in.Conn, Sub: in.Sub, Why: why, Pos: m.pos(m.applied)})
}

func (m *Machine) subscribe(now time.Duration, in Attach, a chat.Attachment, after uint64, out *Output) {
	f := &m.feeds
	f.lastSub++
	s := subscription{sub: f.lastSub, conn: in.Conn, client: in.Sub, device: chat.DeviceID(in.Device), level: in.knows(), reads: in.Reads, live: in.Live}
	f.anyReads, f.anyLive = f.anyReads || in.Reads, f.anyLive || in.Live
	f.subs = append(f.subs, s)
	if f.byConn == nil {
		f.byConn, f.byDevice = map[Conn][]feed.Sub{}, map[chat.DeviceID][]feed.Sub{}
	}
	f.byConn[s.conn] = append(slices.Clip(f.byConn[s.conn]), s.sub)
	f.byDevice[s.device] = append(slices.Clip(f.byDevice[s.device]), s.sub)
	out.Attached = append(out.Attached, Attached{
		Conn: in.Conn, Sub: in.Sub, UID: a.UID, Epoch: a.Epoch, After: after, Pos: m.pos(m.applied), Check: m.checkAt(m.applied),
	})
	m.stepHub(feed.Attach{Sub: s.sub, Account: uint64(a.UID), After: after, Length: a.Length}, nil, out)
}

// retryAttaches answers those who wait, or sends them elsewhere.
func (m *Machine) retryAttaches(now time.Duration, out *Output) {
	f := &m.feeds
	if len(f.subs) > 0 && (m.role.Leader == 0 && now >= m.losses.feedsEndAt(m) || m.getsNoEntries()) {
		f.closeAll(m, Resume, out)
	}
	if len(f.waiting) == 0 {
		return
	}
	waiting := f.waiting
	f.waiting = f.waiting[:0]
	for _, w := range waiting {
		switch {
		case m.tryAttach(now, w.in, out):
		case now >= w.until || m.takesNoFeeds():
			m.decline(w.in, Resume, out)
		default:
			f.waiting = append(f.waiting, w)
		}
	}
}

func (f *feeds) deadline(m *Machine) time.Duration {
	d := never
	if len(f.waiting) > 0 {
		d = f.waiting[0].until
	}
	if m.role.Leader == 0 && len(f.subs) > 0 {
		d = min(d, m.losses.feedsEndAt(m))
	}
	return d
}

// stepHub steps the hub; at hand are the events that it may push.
func (m *Machine) stepHub(in feed.Input, atHand []Push, out *Output) {
	f := &m.feeds
	f.hubOut.Reset()
	f.hub.Step(in, &f.hubOut)
	for _, p := range f.hubOut.Pushes {
		i := slices.IndexFunc(atHand, func(h Push) bool { return h.Event.N == p.N })
		invariant(i >= 0, "event %d of subscription %d is not at hand", p.N, p.Sub)
		s := f.find(p.Sub)
		if atHand[i].level() >= chat.Rooms {
			s.roomEvents++
		}
		push := m.forClient(atHand[i], s.level)
		push.Conn, push.Sub = s.conn, s.client
		out.Pushes = append(out.Pushes, push)
	}
	loads := f.hubOut.Loads
	f.hubOut.Loads = nil // what is at hand already steps the hub again
	for _, l := range loads {
		m.turns.queueLoad(chat.UID(l.Account), &load{load: l})
	}
}

// grow hands the hub the events of the entry just applied.
func (f *feeds) grow(m *Machine, out *Output) {
	var shared *chat.Message // by all pushes; the outcome's own is used again
	var copies mentionCopies
	for _, e := range m.outcome.Events {
		if f.hub.Readers(uint64(e.Account)) == 0 {
			continue
		}
		if msg := cmp.Or(m.outcome.Message, m.outcome.Edited); shared == nil && msg != nil {
			shared = new(*msg)
		}
		own := copies.copyFor(e.Account, shared, m.outcome.Mentions)
		m.stepHub(feed.Grown{Account: uint64(e.Account), N: e.N}, []Push{m.whole(e, own)}, out)
	}
}

// whole makes an event what a client can show.
func (m *Machine) whole(e chat.Event, msg *chat.Message) Push {
	p := Push{Event: e, Pos: m.pos(raft.Index(e.Index)), Check: m.checkAt(raft.Index(e.Index))}
	if e.MessageIndex() != 0 {
		if msg == nil || msg.Seq != e.From || msg.Conversation != e.Conversation {
			invariant(false, "event %d of account %d without its message", e.N, e.Account)
		}
		p.Message = msg
		if blocks := msg.BlocksFor(e.Account); blocks != msg.Blocks {
			p.Message = new(*msg) // other pushes share msg
			p.Message.Blocks = blocks
		}
	}
	if e.Kind == chat.InteractionEvent {
		p.Interaction = m.chat.Interactions().Waiting(e.Index)
		return p
	}
	if e.Actor != 0 {
		p.Author = m.chat.ShownName(e.Actor)
		if m.chat.Erasure().IsErased(e.Actor) {
			p.Event.Emoji = ""
		}
	}
	var direct bool
	if p.Members, direct = m.chat.Members(e.Conversation); !direct {
		if p.Room = m.chat.RoomName(e.Conversation); p.Message != nil {
			p.Author = m.chat.ShownName(msg.Author)
		}
		return p
	}
	p.Names = m.names(p.Members)
	if e.Kind == chat.MessageEvent {
		p.Recreated = m.chat.Warning(e.Account, e.Conversation, e.From)
	}
	return p
}

func (m *Machine) ack(now time.Duration, in Ack, out *Output) {
	for _, sub := range m.feeds.byConn[in.Conn] {
		s := m.feeds.find(sub)
		if s.client != in.Sub {
			continue
		}
		m.stepHub(feed.Acked{Sub: sub, N: in.N}, nil, out)
		s.waits = s.waits || in.Now
		m.forgetDecided(s)
		if s.roomEvents >= cmp.Or(m.cfg.Sizes.RoomQueue, chat.RoomQueue)/2 { // else a busy room would defer what this reader could take
			s.waits, s.roomEvents = true, 0
		}
		m.heard.hurry = m.heard.hurry || s.waits || m.feeds.hub.Acknowledged(sub) >= s.told+uint64(m.cfg.Limits.UrgentAcks)
		uid, _, _ := m.chat.DeviceState(s.device)
		for _, mark := range in.Marks {
			if members, ok := m.chat.Members(mark.Conversation); ok && (members[0] == uid || members[1] == uid) {
				s.raise(mark, m.cfg.Limits.FeedMarks)
			}
		}
		return
	}
}

// forgetDecided stops counting the room events that have left the queue. The reports of each second see to that unless
// a room is very busy, and a hurried acknowledgement costs a commit of its own.
func (m *Machine) forgetDecided(s *subscription) {
	if s.roomEvents == 0 {
		return
	}
	if a, code := m.chat.Attach(s.device); code == chat.OK {
		s.roomEvents = min(s.roomEvents, int(a.Length-a.Cursor))
	}
}

func (s *subscription) raise(mark chat.Mark, maxMarks int) {
	for i := range s.marks {
		if s.marks[i].Conversation == mark.Conversation {
			s.risen = s.risen || mark.Seq > s.marks[i].Seq
			s.marks[i].Seq = max(s.marks[i].Seq, mark.Seq)
			return
		}
	}
	if len(s.marks) < maxMarks {
		s.marks, s.risen = append(slices.Clip(s.marks), mark), true
	}
}

// end closes the feeds that the entry just applied ends.
func (f *feeds) end(m *Machine, endings []chat.Ending, out *Output) {
	for _, e := range endings {
		for _, sub := range slices.Clone(f.byDevice[e.Device]) {
			f.close(m, sub, whyOf(e.Reason), e.By, out)
		}
	}
}

func whyOf(r chat.EndReason) Why {
	switch r {
	case chat.LoggedOut:
		return LoggedOut
	case chat.TakenOver:
		return TakenOver
	case chat.AccountDeleted:
		return AccountDeleted
	}
	return DeviceClosed
}

func (f *feeds) closeAll(m *Machine, why Why, out *Output) {
	for n := len(f.subs); n > 0; n-- {
		f.close(m, f.subs[n-1].sub, why, "", out)
	}
}

func (f *feeds) close(m *Machine, sub feed.Sub, why Why, by string, out *Output) {
	s := f.find(sub)
	out.Closings = append(out.Closings, Closing{Conn: s.conn, Sub: s.client, Why: why, By: by, Pos: m.pos(m.applied)})
	f.remove(sub)
}

func (m *Machine) detach(conn Conn, client uint64) {
	for _, sub := range slices.Clone(m.feeds.byConn[conn]) {
		if s := m.feeds.find(sub); s.client == client {
			m.leaves(s)
			uid, _, _ := m.chat.DeviceState(s.device)
			m.feeds.remove(sub)
			m.turns.dropClosedFeeds(m, uid)
		}
	}
	m.feeds.waiting = slices.DeleteFunc(m.feeds.waiting, func(a attaching) bool {
		return a.in.Conn == conn && a.in.Sub == client
	})
}

func (m *Machine) hangup(conn Conn) {
	f := &m.feeds
	if subs := f.byConn[conn]; len(subs) > 0 { // in one go: many people may share a connection, and all others wait meanwhile
		for _, sub := range subs {
			m.leaves(f.find(sub))
		}
		f.hub.Step(feed.DetachAll{Subs: subs}, &f.hubOut)
		f.subs = slices.DeleteFunc(f.subs, func(s subscription) bool {
			if s.conn == conn {
				unlink(f.byDevice, s.device, s.sub)
			}
			return s.conn == conn
		})
		delete(f.byConn, conn)
	}
	f.waiting = slices.DeleteFunc(f.waiting, func(a attaching) bool { return a.in.Conn == conn })
}

func (f *feeds) find(sub feed.Sub) *subscription {
	i, ok := f.search(sub)
	if !ok {
		return nil
	}
	return &f.subs[i]
}

func (f *feeds) search(sub feed.Sub) (int, bool) {
	return slices.BinarySearchFunc(f.subs, sub, func(s subscription, id feed.Sub) int {
		return compareUint(uint64(s.sub), uint64(id))
	})
}

func (f *feeds) remove(sub feed.Sub) {
	i, ok := f.search(sub)
	if !ok {
		return
	}
	s := f.subs[i]
	f.subs = slices.Delete(f.subs, i, i+1)
	unlink(f.byConn, s.conn, sub)
	unlink(f.byDevice, s.device, sub)
	f.hub.Step(feed.Detach{Sub: sub}, &f.hubOut)
}

func unlink[K comparable](lists map[K][]feed.Sub, k K, sub feed.Sub) {
	rest := slices.DeleteFunc(slices.Clone(lists[k]), func(s feed.Sub) bool { return s == sub })
	if len(rest) == 0 {
		delete(lists, k)
		return
	}
	lists[k] = rest
}

func (f *feeds) clone() feeds {
	c := *f
	c.hub, c.hubOut = *f.hub.Clone(), feed.Output{}
	c.subs, c.waiting = slices.Clone(f.subs), slices.Clone(f.waiting)
	for i := range c.subs {
		c.subs[i].marks = slices.Clone(c.subs[i].marks)
	}
	c.byConn, c.byDevice = maps.Clone(f.byConn), maps.Clone(f.byDevice)
	return c
}
