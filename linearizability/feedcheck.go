package linearizability

import (
	"fmt"
	"slices"
	"sort"
)

// A feedCheck looks at the feeds of one history.
type feedCheck struct {
	*evidence
	l *ledger // nil if the order is not certified
	r *Report

	accounts []*feedAccount
	byUID    map[uint64]*feedAccount
	logins   map[int32][]*operation // that may have succeeded, by device

	// Without a ledger, once asked for:
	messages map[uint64][]*operation // sends whose place is known, by uid of a member
	places   map[placeNo]*operation  // the same, by place
	changed  map[uint64]uint64       // see changes

	blocked map[[2]uint64][]blocking // by uid of who blocks, and whom; in order of position
	unsure  map[uint64]bool          // uids of those who may have blocked somebody or ended that, nobody knows when; 0: of anybody

	commands roomCommands

	reached []reachedSeq // by number of the conversation
	round   uint32       // which of them count
}

// A feedAccount has the streams of one feed: those of one account or, if nothing says whose it is, of one device.
type feedAccount struct {
	uid      uint64
	streams  []*feed
	events   firstEvents
	deferred []catchUp
	upgraded bool // a stream has words in place of an event; known only if messages expire
}

// A placeNo is a place by the number of its conversation.
type placeNo struct {
	conv uint32
	seq  uint64
}

// A catchUp names messages that were deferred.
type catchUp struct {
	conv     convID
	from, to uint64
}

// reachedSeq is how far a feed has come in a conversation, if it is of this round.
type reachedSeq struct {
	round uint32
	seq   uint64
}

func (ev *evidence) checkFeeds(l *ledger, r *Report) {
	if len(ev.feeds) == 0 {
		return // not recorded
	}
	c := &feedCheck{evidence: ev, l: l, r: r, byUID: map[uint64]*feedAccount{}, logins: map[int32][]*operation{},
		reached: make([]reachedSeq, len(ev.convs)), commands: ev.roomCommands()}
	for _, o := range ev.ops {
		if o.op == opLogin && o.code() == "" {
			c.logins[o.device] = append(c.logins[o.device], o)
		}
	}
	c.noteBlocks()
	c.group()
	for _, a := range c.accounts {
		c.agreeing(a)
		c.follow(a)
	}
	c.cursors()
}

// group finds out whose each stream is.
func (c *feedCheck) group() {
	const nobodys = 1 << 63 // beyond what a file can hold
	for _, f := range c.feeds {
		c.r.Stats.Pushes += f.count
		uid := c.owner(f)
		key := uid
		if uid == 0 {
			key = nobodys | uint64(f.device)
		}
		a := c.byUID[key]
		if a == nil {
			a = &feedAccount{uid: uid}
			c.byUID[key] = a
			c.accounts = append(c.accounts, a)
		}
		a.streams = append(a.streams, f)
	}
}

// add reports a finding. What it returns takes what else it rests on.
func (c *feedCheck) add(v Verdict, rule string, f *feed, e *push, text string, args ...any) *feedProof {
	p := &feedProof{verdict: v, rule: rule, text: fmt.Sprintf(text, args...), f: f}
	pos := uint64(0)
	if e != nil {
		it := *e // the next takes its place
		p.e, pos = &it, e.Pos
	}
	c.r.add(Finding{v, rule, nil, pos, fmt.Sprintf("feed %d of %s: ", f.sub, shortened(f.dev)) + p.text})
	if c.odd == nil || v > c.odd.verdict || p.tellsMoreThan(c.odd) {
		c.odd = p
	}
	return p
}

func (c *feedCheck) feed(sub uint64) *feed {
	return c.feeds[slices.IndexFunc(c.feeds, func(f *feed) bool { return f.sub == sub })]
}

// owner is the uid whose feed it is, or 0 if nothing says so.
func (c *feedCheck) owner(f *feed) uint64 {
	if uid := c.deviceUID[f.device]; uid != 0 {
		return uid
	}
	if c.l != nil && len(c.l.sessions[f.device]) > 0 {
		return c.l.sessions[f.device][0].uid
	}
	return 0
}

// firstEvents is what the streams of an account first showed under those numbers that several may have.
type firstEvents struct {
	asked []span    // in order, apart
	at    numbering // number of the event → its place in list
	list  blocks[firstEvent]
}

type span struct{ from, to uint64 }

func (f *firstEvents) isAsked(n uint64) bool {
	i := sort.Search(len(f.asked), func(i int) bool { return f.asked[i].to >= n })
	return i < len(f.asked) && f.asked[i].from <= n
}

// A firstEvent is known by a hash; two with one hash are taken for the same.
// Of an erased message only the number is left to compare.
type firstEvent struct {
	hash, pos, sub uint64
	seq            uint32 // of a message or an edit
	erased         bool
}

// agreeing demands that every stream of an account shows the same event under one number, and notes
// what catch-ups name.
func (c *feedCheck) agreeing(a *feedAccount) {
	a.events.asked = askedTwice(a.streams)
	for _, f := range a.streams {
		if !f.catchUps && len(a.events.asked) == 0 && !c.rooms.expires {
			continue
		}
		for e := range f.pushes() {
			if e.Kind != PushSkipped && e.Kind != PushUpgrade && a.events.isAsked(e.N) {
				c.same(f, &a.events, e)
			}
			a.upgraded = a.upgraded || e.Kind == PushUpgrade
			if e.variant == pushCatchUp {
				a.deferred = append(a.deferred, catchUp{f.conv(e), e.Seq, e.ToSeq})
			}
		}
	}
}

// askedTwice are the numbers that more than one stream may have shown, or one twice.
func askedTwice(list []*feed) []span {
	type edge struct {
		at    uint64
		depth int
	}
	var edges []edge
	for _, f := range list {
		depth := 1
		if f.falls {
			depth = 2
		}
		if f.count > 0 {
			edges = append(edges, edge{f.low, depth}, edge{f.high + 1, -depth})
		}
	}
	slices.SortFunc(edges, func(a, b edge) int { return compare(a.at, b.at) })
	var asked []span
	for i, depth := 0, 0; i < len(edges); {
		at, before := edges[i].at, depth
		for ; i < len(edges) && edges[i].at == at; i++ {
			depth += edges[i].depth
		}
		switch {
		case before < 2 && depth >= 2:
			asked = append(asked, span{from: at})
		case before >= 2 && depth < 2:
			asked[len(asked)-1].to = at - 1
		}
	}
	return asked
}

func (c *feedCheck) same(f *feed, events *firstEvents, e *push) {
	shown := *e
	if len(c.commands.edits[e.Seq]) > 0 || c.mayBeErased(e.From, forever) { // the text may have changed between two pushes
		shown.body = 0
	}
	if e.variant == pushCatchUp && c.rooms.expires { // see mayBeLeftOut
		shown.Seq = 0
	}
	now := firstEvent{hash: shown.hash(), pos: e.Pos, sub: f.sub, erased: e.isErased()}
	if e.From != 0 || e.variant == pushMessage || now.erased || e.Edited {
		now.seq = uint32(e.Seq)
	}
	i, seen := events.at.get(e.N)
	if !seen {
		events.at.put(e.N, uint32(events.list.len()))
		events.list.add(now)
		return
	}
	switch other := events.list.at(int(i)); {
	case other.hash != now.hash && (other.erased == now.erased || other.seq != now.seq):
		c.add(Illegal, RuleFeedAgreement, f, e, "feed %d shows another event %d", other.sub, e.N).other = c.feed(other.sub)
	case other.pos != e.Pos:
		c.add(PositionContract, RuleFeedAgreement, f, e, "event %d stands at %d by feed %d", e.N, other.pos, other.sub).other = c.feed(other.sub)
	}
}

// hash is over what an event is, without its number and position.
func (e *push) hash() uint64 {
	h := mix(mix(uint64(e.conv), uint64(e.body)), e.Seq)
	h = mix(mix(mix(h, e.From), e.ToSeq), e.Room)
	return mix(h, uint64(e.kind)<<8|uint64(e.variant))
}

// logged finds the message in the certified log.
func (c *feedCheck) logged(e *push) *message {
	if c.l == nil || e.variant != pushMessage {
		return nil
	}
	return c.l.find(e.conv, e.Seq)
}

// truePos is where the certified log has an event, or what the push claims.
func truePos(m *message, e *push) uint64 {
	if m != nil && m.pos != 0 {
		return m.pos
	}
	return e.Pos
}

// cursors demands that a login's cursor never exceeds what was acknowledged before.
func (c *feedCheck) cursors() {
	logins := map[uint64][]*operation{} // by uid, in order of return
	for _, o := range c.ops {
		if o.op == opLogin && o.ok() {
			logins[o.ans.UID] = append(logins[o.ans.UID], o)
		}
	}
	for uid, list := range logins {
		slices.SortStableFunc(list, func(a, b *operation) int { return compare(a.ret, b.ret) })
		top := make([]uint64, len(list)+1)
		for _, f := range c.feeds {
			if of := c.owner(f); of == uid || of == 0 { // 0: nobody knows whose it is
				c.acknowledged(f, list, top)
			}
		}
		for i, o := range list {
			if i > 0 {
				top[i] = max(top[i], top[i-1])
			}
			if o.ans.Cursor > top[i] {
				c.r.add(Finding{Illegal, RuleCursor, ids(o), o.pos(), fmt.Sprintf(
					"%s got cursor %d, but only %d was acknowledged", o.name(), o.ans.Cursor, top[i])})
			}
		}
	}
}

// acknowledged notes by the first login that each acknowledgement precedes what it says.
func (c *feedCheck) acknowledged(f *feed, logins []*operation, top []uint64) {
	t := c.earlier(f.t)
	i, _ := slices.BinarySearchFunc(logins, t, func(o *operation, t uint64) int { return compare(o.ret, t) })
	top[i] = max(top[i], f.after)
	for m := range f.acks() {
		for i < len(logins) && logins[i].ret < c.earlier(m.t) {
			i++
		}
		top[i] = max(top[i], m.n)
	}
}

// find returns the message at a place.
func (l *ledger) find(conv uint32, seq uint64) *message {
	if list := l.places[conv]; seq-1 < uint64(len(list)) {
		return list[seq-1]
	}
	return nil
}
