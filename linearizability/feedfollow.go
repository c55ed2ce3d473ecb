package linearizability

import (
	"fmt"
	"slices"
)

// A follower goes through the feed of an account as its devices were shown it: each event once, in the order
// of the numbers. Where one stream has come to, the next goes on.
type follower struct {
	*feedCheck
	*feedAccount
	due  []*message // the account's, in order of position; those that were due are cut off
	rest *feed      // one that was open when all had come to rest, or nil

	number uint64 // the highest so far
	pos    uint64 // the same, as far as positions rose
	whole  bool   // every conversation is seen from its start
	last   uint64 // position up to which nothing is missing, if
	known  bool   // it is known

	progress map[uint64]roomProgress // by room
	upgrade  bool                    // an event went to a device that does not know rooms, so nobody knows what the feed has of them
}

func (c *feedCheck) follow(a *feedAccount) {
	w := &follower{feedCheck: c, feedAccount: a, whole: true, known: true, progress: map[uint64]roomProgress{}}
	if c.l != nil {
		w.due = c.l.messages[a.uid]
	}
	if i := slices.IndexFunc(a.streams, c.atRest); i >= 0 {
		w.rest = a.streams[i]
	}
	c.round++
	slices.SortStableFunc(a.streams, func(f, g *feed) int { return compare(f.after, g.after) })
	for i, f := range a.streams {
		w.begins(i)
		w.stream(f)
	}
	w.complete()
}

// begins demands that a stream leaves out nothing but what its device was shown before, or said that it has.
func (w *follower) begins(i int) {
	f := w.streams[i]
	someones := w.uid == 0 && len(w.logins[f.device]) > 0 // and nobody knows what it had
	if had := w.had(i); f.after > had && !someones {
		text := fmt.Sprintf("it begins after event %d, but the device had been shown no more than event %d", f.after, had)
		if had == 0 {
			text = fmt.Sprintf("it begins after event %d, but the device had been shown none", f.after)
		}
		var o *operation
		if had == w.number { // so what nobody was shown came next
			if lost, what := w.unshown(f.t, true); lost != nil {
				o, text = lost, what+" never came: "+text
			}
		}
		p := w.add(Illegal, RuleFeedGap, f, nil, "%s", text)
		p.had = had
		p.against(o)
	}
	if f.after > w.number { // nobody was shown what lies between
		w.number, w.whole, w.known = f.after, false, false
		w.round++
	}
}

// had is the last event that a device had when a stream began: it was shown it, said that it has it, or logged in
// behind it.
func (w *follower) had(i int) uint64 {
	f := w.streams[i]
	n, t := f.had, w.later(f.t)
	for _, o := range w.logins[f.device] {
		switch {
		case o.call > t:
		case o.ok():
			n = max(n, o.ans.Cursor)
		default: // behind what others had acknowledged
			for _, g := range w.streams {
				for m := range g.acks() {
					if w.earlier(m.t) <= t {
						n = max(n, m.n)
					}
				}
			}
		}
	}
	for k := range w.streams { // nearly always the one before is enough
		if g := w.streams[(i-k+len(w.streams))%len(w.streams)]; n < f.after && g != f && g.device == f.device && w.earlier(g.t) <= t {
			n = max(n, g.after, g.shown(t, w.record))
		}
	}
	return n
}

// shown is the highest event that a stream had shown by t.
func (f *feed) shown(t uint64, r *record) uint64 {
	if r.earlier(f.last.T) <= t {
		return f.high
	}
	n := uint64(0)
	for e := range f.pushes() {
		if r.earlier(e.T) <= t {
			n = max(n, e.N)
		}
	}
	return n
}

// stream goes through one stream; what another has shown before it is no news about the account.
func (w *follower) stream(f *feed) {
	number := f.after
	erased := seenErased{map[streamPlace]bool{}, map[streamPlace]uint64{}, map[uint64]bool{}}
	for e := range f.pushes() {
		m := w.logged(e)
		pos := truePos(m, e)
		w.numbers(f, e, number)
		w.agreement(f, e, m)
		w.early(f, e, m)
		if e.variant == pushRoom || e.variant == pushErased || e.Edited {
			w.caused(f, e)
		}
		if w.rooms.edited {
			w.staysErased(f, e, &erased)
		}
		if w.l != nil {
			w.pastEnd(f, e, pos)
		}
		if e.N > w.number {
			w.order(f, e, pos)
			w.roomOrder(f, e)
			if w.l != nil {
				w.gaps(f, e, pos)
			}
			w.number = e.N
		}
		number = max(number, e.N)
	}
}

// numbers run after+1, after+2, ….
func (w *follower) numbers(f *feed, e *push, last uint64) {
	switch {
	case e.N <= last:
		w.add(Illegal, RuleFeedRepeat, f, e, "event %d came after event %d", e.N, last)
	case e.N > last+1 && !(e.Kind == PushSkipped && w.mayBe(LoginMulti)):
		w.add(Illegal, RuleFeedGap, f, e, "event %d came right after event %d", e.N, last)
	}
}

// order demands that positions do not fall and that the numbers of each conversation rise by one,
// unless a catch-up names what is left out.
func (w *follower) order(f *feed, e *push, pos uint64) {
	if pos != 0 && pos < w.pos {
		w.add(w.fall(e), RuleFeedOrder, f, e, "event %d falls back behind position %d", e.N, w.pos)
	} else {
		w.pos = max(w.pos, pos)
	}
	if e.Kind == PushSkipped {
		w.round++
		w.whole = false
	}
	if e.variant != pushMessage && e.variant != pushErased {
		return
	}
	conv, before := f.conv(e), &w.reached[e.conv]
	seen := before.round == w.round
	if e.variant == pushErased && (seen && e.Seq <= before.seq || !seen && !w.whole) { // it may stand for an edit
		return
	}
	if !seen {
		*before = reachedSeq{round: w.round}
	}
	switch {
	case e.Seq == before.seq && seen:
		w.add(Illegal, RuleFeedRepeat, f, e, "message %d of %v came twice", e.Seq, conversationName(conv.uids()))
	case e.Seq < before.seq:
		w.add(Illegal, RuleFeedOrder, f, e, "message %d of %v came after message %d", e.Seq, conversationName(conv.uids()), before.seq)
	case seen || w.whole:
		if seq := w.nextSaid(f, e, before.seq+1); seq < e.Seq {
			p := w.add(Illegal, RuleFeedGap, f, e, "message %d of %v is missing before message %d", seq, conversationName(conv.uids()), e.Seq)
			if m := w.sent(e.conv, seq); m != nil {
				p.against(m)
			}
		}
	}
	before.seq = max(before.seq, e.Seq)
}

// sent is what is known to have put a message in its place, or nil.
func (w *follower) sent(conv uint32, seq uint64) *operation {
	if w.l == nil {
		w.answered()
		return w.places[placeNo{conv, seq}]
	}
	if m := w.l.find(conv, seq); m != nil {
		return m.op
	}
	return nil
}

// nextSaid is the first message from seq on, up to that of a push, that has to come.
func (w *follower) nextSaid(f *feed, e *push, seq uint64) uint64 {
	for seq = w.nextDue(f.conv(e), seq); seq < e.Seq; seq = w.nextDue(f.conv(e), seq+1) {
		if o := w.sent(e.conv, seq); o == nil || !w.mayYetCome(o) {
			break
		}
	}
	return seq
}

// fall is how bad it is that an event's position falls: without a certified log only the claim is
// known to be wrong.
func (c *feedCheck) fall(e *push) Verdict {
	if c.l != nil && e.variant == pushMessage {
		return Illegal
	}
	return PositionContract
}

// nextDue is the first message of a conversation from seq on that no catch-up names, and that was not imported.
func (w *follower) nextDue(conv convID, seq uint64) uint64 {
	for seq = max(seq, w.rooms.importedDirect[conv]+1); ; {
		for w.rooms.late.direct[conv][seq] {
			seq++
		}
		i := slices.IndexFunc(w.deferred, func(d catchUp) bool { return d.conv == conv && d.from <= seq && seq <= d.to })
		if i < 0 {
			return seq
		}
		seq = w.deferred[i].to + 1
	}
}

// agreement demands that the log has the message, and the account is in the conversation.
func (w *follower) agreement(f *feed, e *push, m *message) {
	if w.meta.Positions == PositionsEvery && e.Pos == 0 {
		w.add(PositionContract, RuleMissingPos, f, e, "event %d has no position", e.N)
	}
	if e.variant != pushMessage {
		return
	}
	conv := f.conv(e)
	if (w.uid != 0 && !conv.has(w.uid)) || !w.mayWriteIn(conv, e.From) {
		w.add(Illegal, RuleFeedAgreement, f, e, "event %d is a message by %d in %v, shown to %d", e.N, e.From, conversationName(conv.uids()), w.uid)
		return
	}
	if o := w.sent(e.conv, e.Seq); o != nil && len(w.blocked) > 0 {
		if _, mustNot := w.hears(w.uid, o); mustNot {
			w.add(Illegal, RuleFeedBlocked, f, e, "event %d is by %d, whom %d had blocked", e.N, e.From, w.uid).against(o)
			return
		}
	}
	again := w.bodies[e.body]&sentAgain != 0 // by several, of which the log may have left this one out
	switch {
	case e.Edited: // see editShown
	case w.l == nil && w.sent(e.conv, e.Seq) != nil && !w.sent(e.conv, e.Seq).said(e.body):
		o := w.sent(e.conv, e.Seq)
		w.add(Illegal, RuleFeedAgreement, f, e, "event %d shows %s as message %d of %v, but that is %s",
			e.N, quoted(f.body(e)), e.Seq, conv.uids(), quoted(o.text())).against(o)
	case w.l == nil && e.From == 0 && w.sent(e.conv, e.Seq) != nil && !w.sent(e.conv, e.Seq).unsigned:
		o := w.sent(e.conv, e.Seq)
		w.add(Illegal, RuleFeedAgreement, f, e, "event %d shows the servers as the author of message %d of %v, but %s has sent it",
			e.N, e.Seq, conv.uids(), o.who()).against(o)
	case m == nil && again && len(w.scheduled.list) > 0 && w.wentElsewhere(e):
		w.add(Illegal, RuleFeedAgreement, f, e, "event %d shows %s as message %d of %v, but each send of that text has another place",
			e.N, quoted(f.body(e)), e.Seq, conv.uids())
	case w.l == nil && !again:
		for o := range w.sendersOf(e.body) {
			if o.ok() && (o.ans.conv != e.conv || o.ans.Seq != e.Seq) {
				w.add(Illegal, RuleFeedAgreement, f, e, "event %d shows %s as message %d of %v, but its send was answered %s",
					e.N, quoted(o.text()), e.Seq, conv.uids(), o.answer()).against(o)
			}
		}
	case w.l == nil, m == nil && again:
	case m == nil:
		for range w.sendersOf(e.body) { // else see early
			w.add(Illegal, RuleFeedAgreement, f, e, "event %d: the log has no message %d of %v", e.N, e.Seq, conversationName(conv.uids()))
			break
		}
	case !m.op.said(e.body) || w.l.from(m) != e.From:
		w.add(Illegal, RuleFeedAgreement, f, e, "event %d is %d:%s, in the log it is %d:%s", e.N, e.From, quoted(f.body(e)),
			w.l.from(m), quoted(m.op.text())).against(m.op)
	case m.pos != 0 && e.Pos != 0 && m.pos != e.Pos:
		w.add(PositionContract, RuleFeedAgreement, f, e, "event %d stands at %d in the log", e.N, m.pos).against(m.op)
	}
}

// wentElsewhere says that the text of a push has sends, and that each is known to have another place. The text of a scheduled item
// or a notice always counts as sent again, so no other rule compares its places.
func (w *follower) wentElsewhere(e *push) (hasSends bool) {
	for o := range w.sendersOf(e.body) {
		if o.op != opSend || !o.ok() || (o.ans.conv == e.conv && o.ans.Seq == e.Seq) {
			return false
		}
		hasSends = true
	}
	return hasSends
}

// early demands that the send had begun.
func (w *follower) early(f *feed, e *push, m *message) {
	t := w.later(e.T)
	isLogged := m != nil && m.op.op == opSend && m.op.said(e.body) && m.op.call <= t
	if e.variant != pushMessage || e.Edited || isLogged {
		return
	}
	for o := range w.sendersOf(e.body) {
		if o.call <= t {
			return
		}
	}
	why, o := w.unsent(e.body)
	w.add(Illegal, RuleFeedEarly, f, e, "%s was pushed, %s", quoted(f.body(e)), why).against(o)
}

// pastEnd demands that nothing follows what closed or fenced the device.
func (w *follower) pastEnd(f *feed, e *push, pos uint64) {
	end, t := uint64(0), w.later(e.T)
	open := slices.ContainsFunc(w.logins[f.device], (*operation).unknown)
	for i := range w.l.sessions[f.device] {
		if s := &w.l.sessions[f.device][i]; s.call <= t {
			open = open || s.end == 0 || s.guess
			end = max(end, s.end)
		}
	}
	switch {
	case open:
	case end == 0:
		w.add(Illegal, RuleFeedEnd, f, e, "event %d for a device that was in no session", e.N)
	case pos > end:
		w.add(Illegal, RuleFeedEnd, f, e, "event %d, at %d, after the device's session ended at %d", e.N, pos, end).end = end
	}
}

// gaps demands that between two events no message of the log is missing.
func (w *follower) gaps(f *feed, e *push, pos uint64) {
	if w.known && pos > w.last {
		if m := w.missing(pos, forever); m != nil {
			w.add(Illegal, RuleFeedGap, f, e, "%s, at %d, is missing before event %d", quoted(m.op.text()), m.pos, e.N).against(m.op)
		}
	}
	w.last, w.known = max(w.last, pos), e.Kind != PushSkipped && (w.known || pos != 0)
}

// missing returns a message of the account, sent before t, strictly between the last position and another, unless
// it is deferred.
func (w *follower) missing(to, t uint64) *message {
	for len(w.due) > 0 && w.due[0].pos <= w.last {
		w.due = w.due[1:]
	}
	for _, m := range w.due {
		if m.pos >= to {
			break
		}
		if len(w.deferred) > 0 && w.nextDue(w.l.conv(m), uint64(m.seq)) != uint64(m.seq) {
			continue
		}
		isSent := m.op.call < t && (!m.op.later || m.op.ret < t) // a delivery may come long after its call
		if isSent && !m.op.updatesImport() && !w.mayYetCome(m.op) {
			return m
		}
	}
	return nil
}

// mayYetCome says that a message may be deferred although no catch-up names it: what an account says
// itself waits while its queue is full, and if no stream of it was open when all had come to rest,
// nobody saw whether the catch-up came. What is said by somebody who is blocked never comes.
func (w *follower) mayYetCome(o *operation) bool {
	if must, _ := w.hears(w.uid, o); !must || w.mayBeLeftOut(o) {
		return true
	}
	return w.rest == nil && w.deviceUID[o.device] == w.uid
}

// complete demands that streams open when all had come to rest have everything.
func (w *follower) complete() {
	if w.rest == nil {
		return
	}
	w.roomsComplete()
	furthest := w.rest
	for _, f := range w.streams {
		if f.high > furthest.high && f.last.T <= w.drained {
			furthest = f
		}
	}
	for _, f := range w.streams {
		if came := max(f.after, f.high); came < furthest.high && w.atRest(f) {
			w.add(Illegal, RuleFeedComplete, f, nil, "it came to event %d and no further, but feed %d of %s showed event %d",
				came, furthest.sub, shortened(furthest.dev), furthest.high)
		}
	}
	if o, what := w.unshown(w.drained, false); o != nil {
		w.add(Illegal, RuleFeedComplete, w.rest, nil, "%s never came", what).against(o)
	}
}
