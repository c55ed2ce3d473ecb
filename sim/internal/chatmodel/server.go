package chatmodel

import (
	"cmp"
	"fmt"
	"slices"

	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/coverage"
)

// Server observes one incarnation of a server, and checks everything that it sends to clients at the moment of sending.
// One step may apply many entries, so output without its own log position must be correct at some position within the
// step.
type Server struct {
	model                  *Model
	acks                   Acknowledgements
	name                   string
	appliedBefore, applied uint64 // applied index before and after the current step
	feeds                  []*observedFeed
	searches               []*pendingSearch
	pendingStoreReads      []storeRead // outstanding store reads
	completedStoreRead     storeRead   // the read that the current step completes, or zero
	lostRows               []lostRow

	steps          uint64
	out            *replica.Output // output of the current step
	peerTypist     *replica.Typist // received from a peer in the current step
	typingRequests []typingRequest
	typists        []chat.UID // the sender of each Typing request that was due for forwarding
}

// storeRead is a store read, with the applied indexes before and after the step that issued it.
type storeRead struct{ id, before, applied uint64 }

// readPositions holds the log position at which a server returns a message (pos), and the position at which it issued
// the store read (requestPos). A server reads edits only for conversations that have any at requestPos. It therefore
// misses a conversation's first edit if that commits during the read, as if it had responded slightly earlier. The same
// applies to the first activity.
type readPositions struct{ pos, requestPos uint64 }

func (at readPositions) text(v *Conversation, source *Message) chat.Message {
	if present := source.At(at.pos); v.firstEdit <= at.requestPos || present.AuthorErased {
		return present
	}
	return source.Message
}

// differenceAtAnyReadPosition compares output that contains message texts with the model. It returns nil if they match
// for some log position within the current step, and some position at which the store read may have been issued.
func (s *Server) differenceAtAnyReadPosition(since uint64, at func(readPositions) *difference) *difference {
	return s.differenceInStep(since, func(pos uint64) *difference {
		diff := at(readPositions{pos, pos})
		for asked := max(since, s.completedStoreRead.before); diff != nil && asked <= s.completedStoreRead.applied; asked++ {
			diff = valueIf(at(readPositions{pos, asked}) != nil, diff)
		}
		return diff
	})
}

// observedFeed is the checker's record of an event feed that a client has requested from the server.
type observedFeed struct {
	replica.Attach
	device     *Device  // nil until the feed is granted
	grantedAt  uint64   // log position at which the feed was granted
	lastPushed uint64   // number of the last event pushed
	acked      ackState // acknowledgements that must reach the log

	grantStep    uint64 // the step in which the feed was granted
	lastActivity uint64 // log position of the last activity push
}

// ObserveServer starts observing a new incarnation of the named server.
func (m *Model) ObserveServer(name string, acks Acknowledgements) *Server {
	return &Server{model: m, name: name, acks: acks, applied: Now}
}

// Stepped checks a step after which the server has applied the log up to applied. Call Replied afterwards for each of
// the step's replies.
func (s *Server) Stepped(in replica.Input, out *replica.Output, applied uint64) {
	s.appliedBefore = min(s.applied, applied)
	s.applied = applied
	s.steps++
	s.out = out
	s.recordInput(in)
	for i := range out.Fetches {
		s.pendingStoreReads = append(s.pendingStoreReads, storeRead{out.Fetches[i].ID, s.appliedBefore, applied})
	}
	for _, match := range out.Matches {
		s.searches = append(filter(s.searches, func(x *pendingSearch) bool { return x.Words != match.Words }),
			&pendingSearch{Match: match})
	}
	for i := range out.Attached {
		s.checkAttached(&out.Attached[i])
	}
	for i := range out.Pushes {
		s.checkPush(&out.Pushes[i])
	}
	for i := range out.Closings {
		s.checkClosing(&out.Closings[i])
	}
	for i := range out.Sends {
		if t := out.Sends[i].Typist; t != nil {
			s.checkTypistSource(t)
		}
	}
	if s.peerTypist != nil {
		s.checkTypistSent(s.peerTypist, s.appliedBefore)
	}
	if applied > s.appliedBefore {
		for _, f := range s.feeds {
			s.checkOpenFeed(f)
		}
	}
}

func (s *Server) recordInput(in replica.Input) {
	s.completedStoreRead = storeRead{}
	s.peerTypist = nil
	switch in := in.(type) {
	case replica.Peer:
		s.peerTypist = in.Message.Typist
	case replica.Calls:
		for i := range in.List {
			if q, ok := in.List[i].Query.(replica.Typing); ok {
				s.typingRequests = append(s.typingRequests, typingRequest{q, chat.DeviceID(in.List[i].Device)})
			}
		}
	case replica.Fetched:
		if i := slices.IndexFunc(s.pendingStoreReads, func(f storeRead) bool { return f.id == in.ID }); i >= 0 {
			s.completedStoreRead = s.pendingStoreReads[i]
			s.pendingStoreReads = slices.Delete(s.pendingStoreReads, i, i+1)
		}
	case replica.Attach:
		s.feeds = append(s.feeds, &observedFeed{Attach: in})
	case replica.Ack:
		s.recordAck(&in)
	case replica.Detach:
		s.feeds = slices.DeleteFunc(s.feeds, func(f *observedFeed) bool { return f.Conn == in.Conn && f.Sub == in.Sub })
	case replica.Hangup:
		s.feeds = slices.DeleteFunc(s.feeds, func(f *observedFeed) bool { return f.Conn == in.Conn })
	case replica.Matched:
		if x := firstMatch(s.searches, func(x *pendingSearch) bool { return x.Match.ID == in.ID }); x != nil {
			x.Matched = in
		}
	}
}

// differenceInStep returns nil if there is no difference at some position of the step that is at least since.
func (s *Server) differenceInStep(since uint64, at func(pos uint64) *difference) (diff *difference) {
	for pos := max(since, s.appliedBefore); pos <= max(since, s.applied); pos++ {
		if diff = at(pos); diff == nil {
			break
		}
	}
	return diff
}

func (s *Server) isTrueDuringStep(since uint64, holds func(pos uint64) bool) bool {
	return s.differenceInStep(since, func(pos uint64) *difference { return valueIf(!holds(pos), &difference{}) }) == nil
}

func (s *Server) feed(conn replica.Conn, sub uint64, granted bool) *observedFeed {
	return firstMatch(s.feeds, func(f *observedFeed) bool {
		return f.Conn == conn && f.Sub == sub && (f.device != nil) == granted
	})
}

func (s *Server) reportFeedViolation(f *observedFeed, rule string, pos uint64, got, want string) {
	s.feedMismatch(f, rule, pos, textDifference(got, want))
}

func (s *Server) feedMismatch(f *observedFeed, rule string, pos uint64, diff *difference) {
	m := s.model
	m.mismatch(ofFeed, s.name+" "+rule, diff, "entry", m.entryText(pos), "device", m.deviceText(chat.DeviceID(f.Device)))
}

// checkAttached checks that a feed starts at the requested event, unless the servers have already dropped it.
func (s *Server) checkAttached(a *replica.Attached) {
	m := s.model
	f := s.feed(a.Conn, a.Sub, false)
	pos := uint64(a.Pos.Index)
	if f == nil {
		m.observer.Fail(ofFeed, s.name+" opened a feed that nobody requested")
		return
	}
	d := m.devices[chat.DeviceID(f.Device)]
	if !d.MayRead(pos) {
		s.reportFeedViolation(f, "opened a feed for a device that is closed or fenced", pos, "a feed", "a refusal")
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
	if diff := valueDifference(grant{a.UID, a.Epoch, a.After}, want, formatFields); diff != nil {
		s.feedMismatch(f, "started a feed at the wrong position", pos, diff)
	}
	f.device = d
	f.grantedAt = pos
	f.grantStep = s.steps
	f.lastPushed = a.After
	// Starting a feed after an event implicitly acknowledges that event.
	s.acks.of(d.ID).add(a.After, nil)
}

// supports reports whether the feed's client is new enough to receive the state of a conversation.
func (f *observedFeed) supports(v *Conversation) bool {
	return f.Level >= levelGroupDMs || !v.IsGroup()
}

// findEnd returns the index of the first entry that ends a granted feed, and the reason. The index is 0 if there is
// none.
func (f *observedFeed) findEnd() (uint64, chat.Ending) {
	for _, end := range f.device.feedEndings {
		if end.since > f.grantedAt {
			return end.since, end.value
		}
	}
	return 0, chat.Ending{}
}

// checkClosing checks that a feed is closed for the true reason. A server may always redirect the client elsewhere.
func (s *Server) checkClosing(c *replica.Closing) {
	f := cmp.Or(s.feed(c.Conn, c.Sub, true), s.feed(c.Conn, c.Sub, false))
	pos := uint64(c.Pos.Index)
	s.feeds = slices.DeleteFunc(s.feeds, func(other *observedFeed) bool { return other == f })
	switch {
	case f == nil, c.Why == replica.Resume, c.Why == replica.OtherHistory, c.Why == replica.NoSession:
	case f.device == nil:
		if s.model.devices[chat.DeviceID(f.Device)].MayRead(pos) {
			s.reportFeedViolation(f, "rejected the feed of a device that may read", pos, "a refusal", "a feed")
		}
	default:
		reasons := [...]replica.Why{chat.LoggedOut: replica.LoggedOut, chat.TakenOver: replica.TakenOver,
			chat.AccountDeleted: replica.AccountDeleted, chat.DeviceClosed: replica.DeviceClosed,
			chat.BotPaused: replica.Resume}
		if at, end := f.findEnd(); at != pos || reasons[end.Reason] != c.Why || end.By != c.By {
			s.reportFeedViolation(f, "closed a feed with the wrong reason",
				pos, describeEndReason(chat.EndReason(slices.Index(reasons[:], c.Why)), c.By),
				describeEndReason(valueIf(at == pos, end.Reason), end.By))
		}
	}
}

// checkOpenFeed checks a feed that is still open after a step that applied entries. The feed must not have ended, and
// must have received all new counts and activities.
func (s *Server) checkOpenFeed(f *observedFeed) {
	if f.device == nil {
		return
	}
	if at, end := f.findEnd(); at != 0 && at <= s.applied {
		s.reportFeedViolation(f, "kept a feed open that should have been closed", at, describeEndReason(0, ""),
			describeEndReason(end.Reason, end.By))
	}
	s.checkActivitiesSent(f)
	s.checkNotifyPushes(f)
	s.checkItemPushes(f)
	s.checkRolePushes(f)
	s.checkPrivatePushes(f)
	s.checkErasurePushes(f)
	s.checkGroupPushes(f)
	for pos := max(s.appliedBefore, f.grantedAt) + 1; pos <= s.applied && f.Reads; pos++ {
		for _, c := range cmp.Or(s.model.entry(pos), &appliedEntry{}).changedCounts {
			tells := func(p *replica.Push) bool {
				return p.Read != nil && p.Read.ID == c.conversation && uint64(p.Pos.Index) == pos
			}
			if c.account == f.device.Account && f.supports(s.model.Conversation(c.conversation)) && !s.hasPush(f, tells) {
				s.reportFeedViolation(f, "did not push a new unread count to a device",
					pos, "nothing", "the count of "+s.model.conversationText(c.conversation))
			}
		}
	}
}

func (s *Server) checkPush(p *replica.Push) {
	m := s.model
	f := s.feed(p.Conn, p.Sub, true)
	pos := uint64(p.Pos.Index)
	if f == nil {
		m.observer.Fail(ofFeed, s.name+" pushed to a feed that is not open")
		return
	}
	a := f.device.Account
	if at, _ := f.findEnd(); at != 0 && at < pos {
		s.reportFeedViolation(f, "pushed to a feed that should have been closed",
			at, fmt.Sprint("a push for entry ", pos), "nothing")
	}
	if p.Activity != nil {
		s.checkActivityPush(f, p.Activity, pos)
		return
	}
	if p.NotifyChanged {
		if !f.Live {
			s.reportFeedViolation(f, "pushed notification settings to a device that did not subscribe to them",
				pos, "a push", "nothing")
		}
		return
	}
	if p.UserGroupsChanged {
		if !m.wantsGroupPush(f, pos) {
			s.reportFeedViolation(f, "pushed an unexpected user group update to a device", pos, "a push", "nothing")
		}
		return
	}
	if p.Erased {
		if !f.Live || !cmp.Or(m.entry(pos), &appliedEntry{}).changesErasure {
			s.reportFeedViolation(f, "pushed an unexpected erasure notice to a device", pos, "a push", "nothing")
		}
		return
	}
	if p.Typist != nil {
		s.checkTypistPush(f, p.Typist, pos)
		return
	}
	if p.Read != nil {
		// Only the ID is sent for a private room that the account has left.
		want := chat.Summary{ID: p.Read.ID}
		if v, code := m.Find(a, chat.Where{ID: want.ID}, pos); code == chat.OK {
			want = m.summary(v, a, pos)
		}
		if !f.Reads || (want.Group && f.Level < levelGroupDMs) ||
			!slices.Contains(cmp.Or(m.entry(pos), &appliedEntry{}).changedCounts, unreadKey{a, want.ID}) {
			s.reportFeedViolation(f, "pushed an unexpected conversation summary to a device",
				pos, m.summaryText(p.Read), "nothing")
		} else if *p.Read != want {
			s.feedMismatch(f, "pushed a conversation summary that differs from the chat model",
				pos, valueDifference(*p.Read, want, m.summaryText))
		}
		return
	}
	f.lastPushed++
	e := m.Event(a.UID, f.lastPushed)
	if e == nil || e.Index > s.applied || e.Index != pos || p.Event.N != e.N {
		m.reportWrongEvent(s.name+" pushed an event that is not the next one in its feed", &p.Event, e)
		return
	}
	got := visiblePartOf(p)
	// The substitute event that an older client gets has no files.
	s.checkFiles(&got.message, valueIf(p.Event.Conversation != 0, m.MessageOf(got.message.Index)))
	got.message.Files = nil
	s.checkMention(ofFeed, a, &got.message)
	got.message = withoutMention(got.message)
	if diff := s.differenceAtAnyReadPosition(e.Index, func(at readPositions) *difference {
		return valueDifference(got, s.expectedPush(f, e, at), m.describePush)
	}); diff != nil {
		m.mismatch(ofFeed, s.name+" pushed an event or text that differs from what the account should see", diff,
			"entry", m.entryText(e.Index),
			"feed", m.feedText(a.UID), "since", m.describeLaterChanges(e, s.applied))
	}
}

// visiblePush is the part of a push that a client sees.
type visiblePush struct {
	event        chat.Event
	message      chat.Message
	members      [2]chat.UID
	names        [2]string
	room, author string
	recreated    int64
	interaction  chat.Interaction
}

func visiblePartOf(p *replica.Push) visiblePush {
	got := visiblePush{event: p.Event, members: p.Members, names: p.Names, room: p.Room, author: p.Author,
		recreated: p.Recreated, interaction: *cmp.Or(p.Interaction, &chat.Interaction{})}
	if p.Message != nil {
		got.message = *p.Message
	}
	// Ignore the date in the substitute for an event without a message, because it comes from the server's clock.
	if p.Event.Conversation == 0 && got.message.Time == 0 {
		got.message.Date = 0
	}
	return got
}

// expectedPush returns an event as a feed should receive it at the given log positions.
func (s *Server) expectedPush(f *observedFeed, e *chat.Event, at readPositions) visiblePush {
	m := s.model
	a := f.device.Account
	pos := at.pos
	if e.Kind == chat.InteractionEvent {
		if f.Level < levelBotEvents {
			return m.legacySubstitute(a, &visiblePush{event: *e}, "to see this", pos)
		}
		return visiblePush{event: *e, interaction: m.shownInteraction(e.Index, pos)}
	}
	v := s.model.Conversation(e.Conversation)
	want := visiblePush{event: *e, room: v.name.at(pos)}
	if e.Actor != 0 {
		want.author = m.authorName(e.Actor, pos)
		want.event.Emoji = valueIf(!m.Account(e.Actor).Erased(pos), e.Emoji)
	}
	if hasText := e.Kind == chat.MessageEvent || e.Kind == chat.EditEvent; hasText && e.From <= v.ErasedThrough(pos) {
		m.observer.RecordMark(coverage.ErasedEventShown)
		e = &want.event
		e.Kind = chat.ErasedEvent
		e.Said = 0
	} else if hasText {
		want.message = withoutLayout(m.textInFeed(a, v, e, at))
		want.author = valueIf(!v.IsDirect(), m.authorName(want.message.Author, pos))
	}
	if v.IsDirect() {
		want.members = v.memberUIDs()
		want.names = m.shownNames(v.memberUIDs(), pos)
		if e.Kind == chat.MessageEvent && e.From == 1 {
			want.recreated = nameReuseDate(v, a)
		}
	}
	if byNumber := e.Kind == chat.CatchUpEvent || e.Kind == chat.UndeliverableEvent; byNumber && v.IsDirect() &&
		f.Level < levelErasure {
		// An older client would request the erased messages and then stall.
		if e.To <= v.ErasedThrough(pos) {
			return m.asMessage(a, &want, fmt.Sprintf("messages %d to %d of a direct conversation are erased",
				e.From, e.To), pos)
		}
		want.event.From = max(e.From, v.ErasedThrough(pos)+1)
	}
	if !f.supports(v) {
		m.observer.RecordMark(coverage.GroupAsText)
		return m.legacySubstitute(a, &want, "to see this", pos)
	}
	if (e.Kind == chat.ErasedEvent && f.Level < levelErasure) || (e.Actor != 0 && f.Level < levelBotEvents) {
		return m.legacySubstitute(a, &want, "to see this", pos)
	}
	if knowsRooms := f.Rooms || f.Level >= chat.Rooms; !knowsRooms && (!v.IsDirect() || e.Kind == chat.EditEvent) {
		return m.legacySubstitute(a, &want, "to use rooms and edits", pos)
	}
	showsNotice := want.message.Notice && want.message.Body != ""
	// A client at level Rooms doesn't support renames, so it gets a rename notice under the room's previous name.
	if index := want.message.Index; f.Level < levelRoomRenames && showsNotice && v.exists(index-1) &&
		v.name.at(index-1) != v.name.at(index) {
		want.room = v.name.at(index - 1)
	}
	return want
}

// textInFeed implements "Which text is shown" in docs/reference/protocol.md. A feed normally has the current text. A
// text that is newer than the event is withheld from a user who may no longer read the message. In a direct
// conversation, it is also withheld if the user blocks the author, or can no longer do so because the author's account
// is deleted. A deletion is always shown.
func (m *Model) textInFeed(a *Account, v *Conversation, e *chat.Event, at readPositions) chat.Message {
	source := v.Messages[e.From-1]
	pos := at.pos
	present := at.text(v, source)
	author := m.Account(source.Author)
	withheld := source.Message
	withheld.Body = chat.ReplacedBody // the original text has been erased
	withheld.Edited = present.Edited
	withheld.Blocks = ""
	switch {
	case present.Edited == 0:
	case present.Edited <= e.Index || present.Body == "":
		m.observer.RecordMark(coverage.EditShown)
	case !v.showsMessagesTo(a, pos):
		m.observer.RecordMark(coverage.EditHiddenAfterLeaving)
		return withheld
	case source.Seq < v.FirstReadableSeq(a, pos):
		m.observer.RecordMark(coverage.EditHiddenAfterRejoining)
		return withheld
	case v.IsDirect() && a.Blocks(author, pos):
		m.observer.RecordMark(coverage.BlockedEditHidden)
		return withheld
	case v.IsDirect() && !author.has(pos):
		m.observer.RecordMark(coverage.DeletedEditHidden)
		return withheld
	}
	return present
}

// legacySubstitute returns the direct message that an older client gets in place of an event.
func (m *Model) legacySubstitute(a *Account, of *visiblePush, why string, pos uint64) visiblePush {
	e := &of.event
	msg := &of.message
	author := m.authorName(msg.Author, pos)
	words := author + ": " + msg.Body
	switch {
	case e.Kind == chat.CatchUpEvent:
		words = fmt.Sprintf("you missed messages %d to %d", e.From, e.To)
	case e.Kind == chat.ErasedEvent:
		words = "a message was erased before it reached you"
	case e.Kind == chat.InteractionEvent:
		words = "someone used a button or slash command"
	case e.Actor != 0:
		words = of.author + " changed a reaction"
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
		words = author + " edited a message" + valueIf(msg.Edited != 0 && msg.Body != chat.ReplacedBody, ": "+msg.Body)
	case msg.Notice:
		words = author + " " + msg.Body
	}
	return m.asMessage(a, of, words+" [upgrade parley "+why+"]", pos)
}

// asMessage returns a direct message with the given words, numbered as the event that it replaces.
func (m *Model) asMessage(a *Account, of *visiblePush, words string, pos uint64) visiblePush {
	e := &of.event
	msg := &of.message
	from := chat.UID(of.event.Conversation)
	old := visiblePush{
		event: chat.Event{Account: a.UID, N: e.N, Kind: chat.MessageEvent, Index: e.Index, From: e.N, To: e.N},
		message: chat.Message{Index: e.Index, Seq: e.N, Author: cmp.Or(valueIf(msg.Author == a.UID, a.UID), from),
			Time: msg.Time, Date: valueIf(msg.Time != 0, msg.Date), Body: words},
		members: [2]chat.UID{from, a.UID}, names: [2]string{cmp.Or(of.room, "system"), a.displayedName(pos)},
	}
	if from > a.UID {
		slices.Reverse(old.members[:])
		slices.Reverse(old.names[:])
	}
	return old
}
