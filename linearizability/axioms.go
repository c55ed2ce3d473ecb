package linearizability

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// The axioms are necessary conditions, checked without any order. They run first because they
// give a failure its name; no legal history breaks one. This file has those about messages,
// sessions.go those about devices, names and uids.
func (ev *evidence) axioms(r *Report) {
	ev.onePlace(r)
	ev.noPhantom(r)
	ev.onceAndAsWritten(r)
	ev.denseRows(r)
	ev.noHole(r)
	ev.rising(r)
	ev.burnt(r)
	ev.oneSession(r)
	ev.honestNames(r)
	ev.resurrection(r)
	ev.fallingCursors(r)
}

func illegal(r *Report, rule string, pos uint64, ops []uint64, text string, args ...any) {
	r.add(Finding{Illegal, rule, ops, pos, fmt.Sprintf(text, args...)})
}

func (p place) String() string {
	return fmt.Sprintf("message %d of %v", p.seq, conversationName(p.conv.uids()))
}

func (ev *evidence) place(s *sighting) place { return place{ev.convs[s.conv], s.seq} }

// onePlace: a place has one body and a body one place.
func (ev *evidence) onePlace(r *Report) {
	seen := ev.sightings()
	if !seen.disputed {
		return
	}
	ev.eachSighting(func(s *sighting) {
		at := seen.earliest(s.conv, s.seq)
		if at.body != s.body || at.from != s.from && at.from != 0 && s.from != 0 {
			illegal(r, RuleDuplicate, s.pos, ids(s.op, at.op), "%v is %d:%s and also %d:%s", ev.place(s),
				at.from, quoted(ev.words.at(at.body)), s.from, quoted(ev.words.at(s.body)))
		}
		if seen.first[s.body] != (firstPlace{s.seq, s.conv}) && ev.bodies[s.body]&sentAgain == 0 {
			other := seen.firstOf(s.body)
			illegal(r, RuleDuplicate, s.pos, ids(s.op, other.op), "%s is %v and also %v", quoted(ev.words.at(s.body)),
				ev.place(&other), ev.place(s))
		}
	})
}

// noPhantom: what a read shows comes from a send that could have put it there. Pushes are held to
// the same by the feed check.
func (ev *evidence) noPhantom(r *Report) {
	ev.eachRow(func(s *sighting) {
		sent, early, foreign := false, true, true
		for o := range ev.sendersOf(s.body) {
			uid := ev.deviceUID[o.device]
			sent = true
			isUnsigned := o.unsigned && s.from == 0
			foreign = foreign && uid != 0 && uid != s.from && !isUnsigned
			early = early && o.call > s.t
		}
		switch {
		case !sent || early:
			why, o := ev.unsent(s.body)
			illegal(r, RulePhantom, s.pos, ids(s.op, o), "%v is %s, %s", ev.place(s), quoted(ev.words.at(s.body)), why)
		case foreign:
			illegal(r, RulePhantom, s.pos, ids(s.op), "%v is %s by %d, who never sent it", ev.place(s), quoted(ev.words.at(s.body)), s.from)
		case !ev.mayWriteIn(ev.convs[s.conv], s.from):
			illegal(r, RulePhantom, s.pos, ids(s.op), "%v is by %d, who is not in it", ev.place(s), s.from)
		}
	})
}

// mayWriteIn says that an author is in a direct conversation. The servers, whose uid is 0, write reminders into that with oneself.
func (r *record) mayWriteIn(conv convID, author uint64) bool {
	return conv.has(author) || (author == 0 && conv[1] == 0 && len(r.scheduled.list) > 0)
}

// onceAndAsWritten: an item that does not repeat is delivered or cancelled once, and with no text that a change has replaced.
func (ev *evidence) onceAndAsWritten(r *Report) {
	for _, c := range ev.scheduled.list {
		used := slices.DeleteFunc(slices.Clone(c.commands), func(o *operation) bool { return !usesTime(o) })
		if !c.ok() || c.mayRepeat() || c.verb == RoomEndStatus {
			continue
		}
		if n := len(used); uint64(n) > c.times() {
			a := used[n-2]
			b := used[n-1]
			rule := RuleDuplicate
			if a.verb == RoomCancel || b.verb == RoomCancel {
				rule = RulePhantom
			}
			illegal(r, rule, b.pos(), ids(b, a), "%s %s → %s, and %s %s → %s",
				a.who(), a.deed(), a.answer(), b.who(), b.deed(), b.answer())
		}
		for _, o := range used {
			if change := c.replacement(o); change != nil && c.times() == 1 {
				illegal(r, RulePhantom, o.pos(), ids(o, change), "%s %s, though %s %s", o.who(), o.deed(), change.who(), change.deed())
			}
		}
	}
}

// replacement is an answered change that surely came after all calls that wrote the text of a delivery, or nil.
func (c *scheduled) replacement(delivery *operation) *operation {
	for _, change := range c.texts[1:] {
		mayOutlast := func(o *operation) bool { return c.isDeliveredAs(delivery.text(), o.text()) && !before(o, change) }
		if delivery.body != 0 && change.ok() && !slices.ContainsFunc(c.texts, mayOutlast) {
			return change
		}
	}
	return nil
}

// denseRows: a page runs after+1, after+2, … and stops only at its limit or at the last message.
func (ev *evidence) denseRows(r *Report) {
	for _, o := range ev.ops {
		if o.op != opHistory || !o.ok() {
			continue
		}
		n, after := uint64(len(o.ans.Rows)), max(o.After, max(o.ans.First, 1)-1)
		for i, row := range o.ans.Rows {
			if want := after + uint64(i) + 1; row.Seq != want {
				illegal(r, RuleHole, o.pos(), ids(o), "%s shows message %d where %d should be", o.name(), row.Seq, want)
				break
			}
		}
		switch end := after + n; {
		case n > 0 && end > o.ans.Last:
			illegal(r, RuleHole, o.pos(), ids(o), "%s shows message %d, but says the last is %d", o.name(), end, o.ans.Last)
		case end < o.ans.Last && !fullPage(n, o.Limit, o.in.rowsPerPage()):
			illegal(r, RuleHole, o.pos(), ids(o), "%s stops at %d of %d", o.name(), end, o.ans.Last)
		}
	}
}

// noHole: below the highest number known, each was taken by a message that was shown or by one
// whose fate is unknown.
func (ev *evidence) noHole(r *Report) {
	seen, hidden := ev.sightings(), map[uint64]uint64{} // uid, or 0 if not known → unknown sends that may fill a place
	for _, o := range ev.ops {
		if o.op == opSend && o.unknown() && (seen.first[o.body].conv == 0 || ev.bodies[o.body]&sentAgain != 0) {
			hidden[ev.deviceUID[o.device]]++
		}
	}
	for _, o := range ev.scheduled.sends {
		if o.op == opSend && (!o.ok() || seen.earliest(o.ans.conv, o.ans.Seq).conv == 0) { // an answer alone is no sighting
			hidden[ev.deviceUID[o.device]]++
		}
	}
	convs := slices.SortedFunc(maps.Keys(seen.top), func(a, b convID) int { return slices.Compare(a[:], b[:]) })
	for _, conv := range convs {
		room := hidden[0] + hidden[conv[0]] + ev.rooms.importedDirect[conv] + uint64(len(ev.rooms.late.direct[conv]))
		if conv[1] != 0 && conv[1] != conv[0] {
			room += hidden[conv[1]]
		}
		if top, filled := seen.top[conv], seen.filled[conv]; filled+room < top {
			illegal(r, RuleHole, 0, nil, "%v exists, but the conversation can have no more than %d", place{conv, top}, filled+room)
		}
	}
}

// A fact is that a conversation has at least n messages from t on.
type fact struct {
	t, n uint64
	op   *operation // that says so; nil: a push
}

// rising: once a message is known to be there, every later read that could see it counts it, and
// every later send comes behind it.
func (ev *evidence) rising(r *Report) {
	counts := make([]count, len(ev.convs))
	for conv := range counts {
		counts[conv].shown(&ev.sightings().shown[conv])
	}
	for _, o := range ev.ops {
		if conv, n, ok := o.count(); ok && o.op == opHistory {
			counts[conv].facts = append(counts[conv].facts, fact{o.ret, n, o})
		}
	}
	for conv := range counts {
		slices.SortFunc(counts[conv].facts, func(a, b fact) int { return cmp.Or(cmp.Compare(a.t, b.t), cmp.Compare(a.n, b.n)) })
	}
	for _, o := range ev.ops { // in order of their calls
		conv, n, ok := o.count()
		if !ok {
			continue
		}
		switch top := counts[conv].before(o.call); {
		case o.op == opSend && n <= top.n:
			illegal(r, RuleReorder, o.pos(), ids(o, top.op), "%s got %d, though %d had been there when it was called at %d",
				o.name(), n, top.n, o.call)
		case o.op == opHistory && n < top.n:
			illegal(r, staleness(o, top.op), o.pos(), ids(o, top.op), "%s, called at %d, ends at %d, though %d had been there",
				o.name(), o.call, n, top.n)
		}
	}
}

// A count follows what is known of how many messages a conversation has, as time goes by.
type count struct {
	dense []sighting // of the messages, and
	since []uint64   // by number, from 1: since when that or a later one is known to be there
	facts []fact     // of reads, and far beyond; in order of time
	top   fact
}

func (c *count) shown(s *shownConv) {
	c.dense, c.since = s.dense, make([]uint64, len(s.dense))
	t := uint64(forever)
	for i := range slices.Backward(s.dense) {
		if s.dense[i].conv != 0 {
			t = min(t, s.dense[i].t)
		}
		c.since[i] = t
	}
	for seq, s := range s.far {
		c.facts = append(c.facts, fact{s.t, seq, s.op})
	}
}

// before is the most that was known before t, which does not fall from call to call.
func (c *count) before(t uint64) fact {
	n := len(c.dense) - len(c.since)
	for ; len(c.since) > 0 && c.since[0] < t; c.since = c.since[1:] {
		n++
	}
	if n > 0 && uint64(n) > c.top.n {
		c.top = fact{c.dense[n-1].t, uint64(n), c.dense[n-1].op}
	}
	for ; len(c.facts) > 0 && c.facts[0].t < t; c.facts = c.facts[1:] {
		if c.facts[0].n > c.top.n {
			c.top = c.facts[0]
		}
	}
	return c.top
}

// staleness names what a read broke that did not see what another had.
func staleness(read, earlier *operation) string {
	switch {
	case earlier == nil || earlier.device != read.device && earlier.op == opSend:
		return RuleLostAck
	case earlier.op == opSend:
		return RuleOwnWrites
	}
	return RuleMonotonic
}

// count is what an answer says about how many messages a conversation has.
func (o *operation) count() (conv uint32, n uint64, ok bool) {
	switch {
	case !o.ok():
	case o.op == opSend:
		return o.ans.conv, o.ans.Seq, true
	case o.op == opHistory:
		return o.conv, o.ans.Last, true
	}
	return 0, 0, false
}

// burnt: a number that a void took has no effect of its own, and neither has a post whose key is taken.
func (ev *evidence) burnt(r *Report) {
	ev.onceForKey(r)
	for _, o := range ev.ops {
		if void := ev.voids[o.request()]; void != nil && o.op != opVoid && o.ok() && !o.isRead() {
			illegal(r, RuleBurnt, o.pos(), ids(o, void), "%s took effect, though its number was voided", o.name())
		}
	}
}

// honestNames: a page is as defined, with all names that were surely there and none that was
// surely gone.
func (ev *evidence) honestNames(r *Report) {
	known := ev.nameTable()
	for _, o := range ev.ops {
		if o.op != opList || !o.ok() {
			continue
		}
		prefix, last := fold(o.Prefix), fold(o.AfterKey)
		for _, name := range o.ans.Names {
			key := fold(name)
			if key <= last || !strings.HasPrefix(key, prefix) {
				illegal(r, RuleHonestNames, o.pos(), ids(o), "%s shows %s, which is out of order or does not belong", o.name(), name)
			}
			if n := known.find(key); n == nil || n.gone(o.call, o.ret) {
				illegal(r, RuleHonestNames, o.pos(), ids(o), "%s shows %s, which was surely not there", o.name(), name)
			}
			last = max(last, key)
		}
		if !ev.mayBeGuest(ev.deviceUID[o.device]) {
			ev.absent(r, o, known, last)
		}
	}
}

// absent looks for names that the page should have shown: up to its last, or to the end.
func (ev *evidence) absent(r *Report, o *operation, known nameTable, last string) {
	shown := map[string]bool{}
	for _, name := range o.ans.Names {
		shown[fold(name)] = true
	}
	prefix, after := fold(o.Prefix), fold(o.AfterKey)
	for _, n := range known.from(max(prefix, after)) {
		if !strings.HasPrefix(n.key, prefix) && n.key > after || o.ans.More && n.key > last {
			return
		}
		if n.key > after && !shown[n.key] && n.there(o.call, o.ret) {
			illegal(r, RuleHonestNames, o.pos(), ids(o), "%s lacks %s, which was surely there", o.name(), n.key)
		}
	}
}
