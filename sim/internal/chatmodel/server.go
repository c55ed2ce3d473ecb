package chatmodel

import (
	"cmp"
	"fmt"
	"slices"

	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/coverage"
)

// Server watches one life of a server, and checks what it shows to clients at the moment at which it leaves. One step
// may apply many entries, so what has no position of its own must be right at some position of its step.
type Server struct {
	model           *Model
	older           bool // it is the version before
	acks            Acknowledgements
	name            string
	before, applied uint64 // where the present step began and ended
	feeds           []*subscription
	searches        []*search
	fetches         []fetch // that the store has not answered
	fetched         fetch   // that the present step answers; otherwise zero
	losses          []loss

	steps   uint64
	out     *replica.Output // of the present step
	heard   *replica.Typist // from another server, in the present step
	typings []typing
	typists []chat.UID // of the Typings that it was to pass on
}

// fetch is a question to the store, with the positions of the step that asked.
type fetch struct{ id, before, applied uint64 }

// A moment is when a server shows a message. It reads the edits of only those conversations that have any when it asks
// its store. So it misses the first edit of a conversation if that comes while the store works, as if it had shown the
// message a little earlier. The same holds for the first activity.
type moment struct{ pos, asked uint64 }

func (at moment) text(v *Conversation, said *Message) chat.Message {
	if present := said.At(at.pos); v.edited <= at.asked || present.AuthorErased {
		return present
	}
	return said.Message
}

// atSomeMoment is leastDifference for what shows texts.
func (s *Server) atSomeMoment(since uint64, at func(moment) *difference) *difference {
	return s.leastDifference(since, func(pos uint64) *difference {
		diff := at(moment{pos, pos})
		for asked := max(since, s.fetched.before); diff != nil && asked <= s.fetched.applied; asked++ {
			diff = when(at(moment{pos, asked}) != nil, diff)
		}
		return diff
	})
}

// subscription is a feed that a client has asked for.
type subscription struct {
	replica.Attach
	device  *Device      // nil: it is not granted yet
	granted uint64       // at this position
	pushed  uint64       // the number of the last event
	acked   acknowledged // what the log is to learn

	grantedIn    uint64 // this step
	toldActivity uint64 // of this entry last
}

// Watch begins to watch a life of the server of that name.
func (m *Model) Watch(name string, older bool, acks Acknowledgements) *Server {
	return &Server{model: m, name: name, older: older, acks: acks, applied: Now}
}

// Stepped looks at a step after which the server has applied the log up to a position. Its replies come
// next: see Replied.
func (s *Server) Stepped(in replica.Input, out *replica.Output, applied uint64) {
	s.before = min(s.applied, applied)
	s.applied = applied
	s.steps++
	s.out = out
	s.took(in)
	for i := range out.Fetches {
		s.fetches = append(s.fetches, fetch{out.Fetches[i].ID, s.before, applied})
	}
	for _, match := range out.Matches {
		s.searches = append(filter(s.searches, func(x *search) bool { return x.Words != match.Words }),
			&search{Match: match})
	}
	for i := range out.Attached {
		s.attached(&out.Attached[i])
	}
	for i := range out.Pushes {
		s.pushed(&out.Pushes[i])
	}
	for i := range out.Closings {
		s.closed(&out.Closings[i])
	}
	for i := range out.Sends {
		if t := out.Sends[i].Typist; t != nil {
			s.passesOn(t)
		}
	}
	if s.heard != nil {
		s.toldTypist(s.heard, s.before)
	}
	if applied > s.before {
		for _, f := range s.feeds {
			s.goesOn(f)
		}
	}
}

func (s *Server) took(in replica.Input) {
	s.fetched = fetch{}
	s.heard = nil
	switch in := in.(type) {
	case replica.Peer:
		s.heard = in.Message.Typist
	case replica.Calls:
		for i := range in.List {
			if q, ok := in.List[i].Query.(replica.Typing); ok {
				s.typings = append(s.typings, typing{q, chat.DeviceID(in.List[i].Device)})
			}
		}
	case replica.Fetched:
		if i := slices.IndexFunc(s.fetches, func(f fetch) bool { return f.id == in.ID }); i >= 0 {
			s.fetched = s.fetches[i]
			s.fetches = slices.Delete(s.fetches, i, i+1)
		}
	case replica.Attach:
		s.feeds = append(s.feeds, &subscription{Attach: in})
	case replica.Ack:
		s.acknowledged(&in)
	case replica.Detach:
		s.feeds = slices.DeleteFunc(s.feeds, func(f *subscription) bool { return f.Conn == in.Conn && f.Sub == in.Sub })
	case replica.Hangup:
		s.feeds = slices.DeleteFunc(s.feeds, func(f *subscription) bool { return f.Conn == in.Conn })
	case replica.Matched:
		if x := first(s.searches, func(x *search) bool { return x.Match.ID == in.ID }); x != nil {
			x.Matched = in
		}
	}
}

// leastDifference is nil if there is no difference at some position of the step, from since on.
func (s *Server) leastDifference(since uint64, at func(pos uint64) *difference) (diff *difference) {
	for pos := max(since, s.before); pos <= max(since, s.applied); pos++ {
		if diff = at(pos); diff == nil {
			break
		}
	}
	return diff
}

func (s *Server) sometime(since uint64, holds func(pos uint64) bool) bool {
	return s.leastDifference(since, func(pos uint64) *difference { return when(!holds(pos), &difference{}) }) == nil
}

func (s *Server) feed(conn replica.Conn, sub uint64, granted bool) *subscription {
	return first(s.feeds, func(f *subscription) bool {
		return f.Conn == conn && f.Sub == sub && (f.device != nil) == granted
	})
}

func (s *Server) wrongFeed(f *subscription, rule string, pos uint64, got, want string) {
	m := s.model
	m.broken(ofFeed, s.name+" "+rule, "entry", m.entryText(pos), "device", m.deviceText(chat.DeviceID(f.Device)), "got",
		got, "expected", want)
}

// attached demands that a feed begins where it was asked to, unless the servers have dropped those events.
func (s *Server) attached(a *replica.Attached) {
	m := s.model
	f := s.feed(a.Conn, a.Sub, false)
	pos := uint64(a.Pos.Index)
	if f == nil {
		m.observer.Broken(ofFeed, s.name+" grants a feed that nobody has asked for")
		return
	}
	d := m.devices[chat.DeviceID(f.Device)]
	if !d.MayRead(pos) {
		s.wrongFeed(f, "grants a feed to a device that is closed or fenced", pos, "a feed", "a refusal")
		return
	}
	type grant struct {
		UID          chat.UID
		Epoch, After uint64
	}
	want := grant{d.Account.UID, d.login.at(pos).epoch, f.After}
	if f.FromCursor {
		want.After = m.cursorOf(d, pos)
	}
	want.After = max(want.After, d.Account.dropped.at(pos))
	if diff := differ(grant{a.UID, a.Epoch, a.After}, want, fields); diff != nil {
		s.wrongFeed(f, "begins a feed at the wrong place", pos, diff.got, diff.want)
	}
	f.device = d
	f.granted = pos
	f.grantedIn = s.steps
	f.pushed = a.After
	s.acks.of(d.ID).add(a.After, nil) // a feed that begins there says as much
}

// knows says that the client of a feed may be told the state of a conversation.
func (f *subscription) knows(v *Conversation) bool { return f.Level >= chat.Teams || !v.IsGroup() }

// ending gives the first entry that ends a granted feed, and why. It is 0 if none does.
func (f *subscription) ending() (uint64, chat.Ending) {
	for _, end := range f.device.endings {
		if end.since > f.granted {
			return end.since, end.value
		}
	}
	return 0, chat.Ending{}
}

// closed demands that a feed is told the true reason for its end. A server may always send it elsewhere.
func (s *Server) closed(c *replica.Closing) {
	f := cmp.Or(s.feed(c.Conn, c.Sub, true), s.feed(c.Conn, c.Sub, false))
	pos := uint64(c.Pos.Index)
	s.feeds = slices.DeleteFunc(s.feeds, func(other *subscription) bool { return other == f })
	switch {
	case f == nil, c.Why == replica.Resume, c.Why == replica.OtherHistory, c.Why == replica.NoSession:
	case f.device == nil:
		if s.model.devices[chat.DeviceID(f.Device)].MayRead(pos) {
			s.wrongFeed(f, "refuses a feed to a device that may read", pos, "a refusal", "a feed")
		}
	default:
		reasons := [...]replica.Why{chat.LoggedOut: replica.LoggedOut, chat.TakenOver: replica.TakenOver,
			chat.AccountDeleted: replica.AccountDeleted, chat.DeviceClosed: replica.DeviceClosed}
		if at, end := f.ending(); at != pos || reasons[end.Reason] != c.Why || end.By != c.By {
			s.wrongFeed(f, "ends a feed for a reason that is not true",
				pos, endText(chat.EndReason(slices.Index(reasons[:], c.Why)), c.By),
				endText(when(at == pos, end.Reason), end.By))
		}
	}
}

// goesOn looks at a feed that goes on after a step that has applied entries. It must not have ended, and it has all new
// counts and activities.
func (s *Server) goesOn(f *subscription) {
	if f.device == nil {
		return
	}
	if at, end := f.ending(); at != 0 && at <= s.applied {
		s.wrongFeed(f, "keeps a feed open that has ended", at, endText(0, ""), endText(end.Reason, end.By))
	}
	s.toldActivities(f)
	s.toldNotifyChanges(f)
	s.toldItemChanges(f)
	s.toldErasures(f)
	s.toldUserGroups(f)
	for pos := max(s.before, f.granted) + 1; pos <= s.applied && f.Reads; pos++ {
		for _, c := range cmp.Or(s.model.entry(pos), &entry{}).changed {
			tells := func(p *replica.Push) bool {
				return p.Read != nil && p.Read.ID == c.conversation && uint64(p.Pos.Index) == pos
			}
			if c.account == f.device.Account && f.knows(s.model.Conversation(c.conversation)) && !s.pushes(f, tells) {
				s.wrongFeed(f, "does not tell a device a new unread count",
					pos, "nothing", "the count of "+s.model.conversationText(c.conversation))
			}
		}
	}
}

func (s *Server) pushed(p *replica.Push) {
	m := s.model
	f := s.feed(p.Conn, p.Sub, true)
	pos := uint64(p.Pos.Index)
	if f == nil {
		m.observer.Broken(ofFeed, s.name+" pushes to a feed that is not open")
		return
	}
	a := f.device.Account
	if at, _ := f.ending(); at != 0 && at < pos {
		s.wrongFeed(f, "pushes to a feed that has ended", at, fmt.Sprint("news of entry ", pos), "nothing")
	}
	if p.Activity != nil {
		s.pushedActivity(f, p.Activity, pos)
		return
	}
	if p.NotifyChanged {
		if !f.Live {
			s.wrongFeed(f, "tells a device of its settings for notifications unasked", pos, "a push", "nothing")
		}
		return
	}
	if p.UserGroupsChanged {
		if !m.hearsOfUserGroups(f, pos) {
			s.wrongFeed(f, "tells a device of user groups when that is not due", pos, "a push", "nothing")
		}
		return
	}
	if p.Erased {
		if !f.Live || !cmp.Or(m.entry(pos), &entry{}).erases {
			s.wrongFeed(f, "tells a device of an erasure that is not due", pos, "a push", "nothing")
		}
		return
	}
	if p.Typist != nil {
		s.pushedTypist(f, p.Typist, pos)
		return
	}
	if p.Read != nil {
		want := chat.Summary{ID: p.Read.ID} // and nothing else, of a private room that the account has left
		if v, code := m.Find(a, chat.Where{ID: want.ID}, pos); code == chat.OK {
			want = m.summary(v, a, pos)
		}
		if !f.Reads || (want.Group && f.Level < chat.Teams) ||
			!slices.Contains(cmp.Or(m.entry(pos), &entry{}).changed, counter{a, want.ID}) {
			s.wrongFeed(f, "tells a device of a conversation unasked", pos, m.summaryText(p.Read), "nothing")
		} else if *p.Read != want {
			s.wrongFeed(f, "tells a device a wrong state of a conversation",
				pos, m.summaryText(p.Read), m.summaryText(&want))
		}
		return
	}
	f.pushed++
	e := m.Event(a.UID, f.pushed)
	if e == nil || e.Index > s.applied || e.Index != pos || p.Event.N != e.N {
		m.wrongEvent(s.name+" pushes an event that is not the next of its feed", &p.Event, e)
		return
	}
	got := shownBy(p)
	s.showsFiles(&got.message, when(p.Event.Conversation != 0, m.MessageOf(got.message.Index))) // a substitute has none
	got.message.Files = nil
	s.tellsMention(ofFeed, a, &got.message)
	got.message = withoutMention(got.message)
	if diff := s.atSomeMoment(e.Index, func(at moment) *difference {
		return differ(got, s.shown(f, e, at), m.shownText)
	}); diff != nil {
		m.broken(ofFeed, s.name+" shows an account another event or text than it may see", "entry",
			m.entryText(e.Index),
			"feed", m.feedText(a.UID), "since", m.sinceText(e, s.applied), "got", diff.got, "expected", diff.want)
	}
}

// shown is what a client reads of a push.
type shown struct {
	event        chat.Event
	message      chat.Message
	members      [2]chat.UID
	names        [2]string
	room, author string
	recreated    int64
}

func shownBy(p *replica.Push) shown {
	got := shown{event: p.Event, members: p.Members, names: p.Names, room: p.Room, author: p.Author,
		recreated: p.Recreated}
	if p.Message != nil {
		got.message = *p.Message
	}
	// the substitute of an event without a message has the server's date
	if p.Event.Conversation == 0 && got.message.Time == 0 {
		got.message.Date = 0
	}
	return got
}

// shown is an event as a feed is to get it at a moment.
func (s *Server) shown(f *subscription, e *chat.Event, at moment) shown {
	m := s.model
	a := f.device.Account
	v := s.model.Conversation(e.Conversation)
	pos := at.pos
	want := shown{event: *e, room: v.name.at(pos)}
	if hasText := e.Kind == chat.MessageEvent || e.Kind == chat.EditEvent; hasText && e.From <= v.Erased(pos) {
		m.observer.Met(coverage.ErasedEventShown)
		e = &want.event
		e.Kind = chat.ErasedEvent
		e.Said = 0
	} else if hasText {
		want.message = m.textInFeed(a, v, e, at)
		want.author = when(!v.IsDirect(), m.authorName(want.message.Author, pos))
	}
	if v.IsDirect() {
		want.members = v.pair()
		want.names = m.shownNames(v.pair(), pos)
		if e.Kind == chat.MessageEvent && e.From == 1 {
			want.recreated = cmp.Or(warning(v, a), when(s.older, a.recreated))
		}
	}
	if byNumber := e.Kind == chat.CatchUpEvent || e.Kind == chat.UndeliverableEvent; byNumber && v.IsDirect() &&
		f.Level < chat.Teams {
		if e.To <= v.Erased(pos) { // an older client would ask for them, and stop
			return m.asMessage(a, &want, fmt.Sprintf("messages %d to %d of a direct conversation are erased",
				e.From, e.To), pos)
		}
		want.event.From = max(e.From, v.Erased(pos)+1)
	}
	if !f.knows(v) {
		m.observer.Met(coverage.GroupAsText)
		return m.substitute(a, &want, "to see this", pos)
	}
	if e.Kind == chat.ErasedEvent && f.Level < chat.Teams {
		return m.substitute(a, &want, "to see this", pos)
	}
	if knowsRooms := f.Rooms || f.Level >= chat.Rooms; !knowsRooms && (!v.IsDirect() || e.Kind == chat.EditEvent) {
		return m.substitute(a, &want, "to use rooms and edits", pos)
	}
	showsNotice := want.message.Notice && want.message.Body != ""
	// A client of level Rooms knows no renames, so it gets the notice of one under the name that it knows.
	if said := want.message.Index; f.Level < chat.Teams && showsNotice && v.exists(said-1) &&
		v.name.at(said-1) != v.name.at(said) {
		want.room = v.name.at(said - 1)
	}
	return want
}

// textInFeed is "Which text is shown" in docs/reference/protocol.md. A feed has the present text. But it withholds one
// that is newer than the event from who may not read the message any more, and from who blocks its author or cannot
// block it any more. Taking back always shows.
func (m *Model) textInFeed(a *Account, v *Conversation, e *chat.Event, at moment) chat.Message {
	said := v.Messages[e.From-1]
	pos := at.pos
	present := at.text(v, said)
	author := m.Account(said.Author)
	withheld := said.Message
	if m.level.at(pos) >= chat.Teams { // the first text is erased
		withheld.Body = chat.ReplacedBody
		withheld.Edited = present.Edited
	}
	switch {
	case present.Edited == 0:
	case present.Edited <= e.Index || present.Body == "":
		m.observer.Met(coverage.EditShown)
	case !v.readableBy(a, pos):
		m.observer.Met(coverage.EditHiddenAfterLeaving)
		return withheld
	case said.Seq < v.FirstFor(a, pos):
		m.observer.Met(coverage.EditHiddenAfterRejoining)
		return withheld
	case v.IsDirect() && a.Blocks(author, pos):
		m.observer.Met(coverage.BlockedEditHidden)
		return withheld
	case v.IsDirect() && !author.has(pos):
		m.observer.Met(coverage.DeletedEditHidden)
		return withheld
	}
	return present
}

// substitute is the direct message that an older client gets in place of an event.
func (m *Model) substitute(a *Account, of *shown, why string, pos uint64) shown {
	e := &of.event
	msg := &of.message
	author := m.authorName(msg.Author, pos)
	words := author + ": " + msg.Body
	switch {
	case e.Kind == chat.CatchUpEvent:
		words = fmt.Sprintf("you missed messages %d to %d", e.From, e.To)
	case e.Kind == chat.ErasedEvent:
		words = "a message was erased before it reached you"
	case msg.Index == 0:
		words = [...]string{chat.JoinedEvent: "you are a member now", chat.LeftEvent: "you are no longer a member",
			chat.RemovedEvent: "you are no longer a member", chat.OwnerEvent: "you are an owner now",
			chat.MemberEvent: "you are no longer an owner"}[e.Kind]
	case msg.RemovedBy != "":
		words = msg.RemovedBy + " removed a message of " + author
	case msg.AuthorErased:
		words = "a message of " + author + " was erased"
	case msg.Body == "":
		words = author + " took back a message"
	case e.Kind == chat.EditEvent:
		words = author + " edited a message" + when(msg.Edited != 0 && msg.Body != chat.ReplacedBody, ": "+msg.Body)
	case msg.Notice:
		words = author + " " + msg.Body
	}
	return m.asMessage(a, of, words+" [upgrade parley "+why+"]", pos)
}

// asMessage is a direct message with some words, under the number of an event.
func (m *Model) asMessage(a *Account, of *shown, words string, pos uint64) shown {
	e := &of.event
	msg := &of.message
	from := chat.UID(of.event.Conversation)
	old := shown{
		event: chat.Event{Account: a.UID, N: e.N, Kind: chat.MessageEvent, Index: e.Index, From: e.N, To: e.N},
		message: chat.Message{Index: e.Index, Seq: e.N, Author: cmp.Or(when(msg.Author == a.UID, a.UID), from),
			Time: msg.Time, Date: when(msg.Time != 0, msg.Date), Body: words},
		members: [2]chat.UID{from, a.UID}, names: [2]string{cmp.Or(of.room, "system"), a.shownName(pos)},
	}
	if from > a.UID {
		slices.Reverse(old.members[:])
		slices.Reverse(old.names[:])
	}
	return old
}
