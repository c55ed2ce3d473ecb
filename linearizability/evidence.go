package linearizability

import (
	"iter"
	"slices"
)

// A place is where a message stands.
type place struct {
	conv convID
	seq  uint64
}

// A sighting is a message as an answer or a push showed it.
type sighting struct {
	seq  uint64
	from uint64 // 0 if not shown
	pos  uint64
	t    uint64     // when at the latest it was there
	op   *operation // that showed it; nil for a push
	conv uint32     // number of the conversation; 0: no sighting at all
	body uint32     // number of the word
}

// evidence is what answers and pushes say about each other, without any order.
type evidence struct {
	*record
	deviceUID []uint64              // by device: whose it is, or 0
	signupOf  map[uint64]*operation // by the uid that was answered
	bodies    []bodySends           // by number of the word
	senders   *senders              // once asked for
	seen      *sightings            // the same
	odd       *feedProof            // of the worst finding about feeds
	lacks     string                // see missing

	resolved     bool
	known, loose []*operation // see resolve
}

// bodySends says how a body was sent.
type bodySends uint8

const (
	sentOnce  bodySends = 1 << iota
	sentAgain           // by several sends, of all
	sentMaybe           // one of them had no answer
)

func newEvidence(r *record) *evidence {
	ev := &evidence{
		record:    r,
		deviceUID: make([]uint64, len(r.devices)),
		signupOf:  map[uint64]*operation{},
		bodies:    make([]bodySends, r.words.len()),
	}
	for _, o := range r.ops {
		if o.makesAccount() && o.ok() {
			ev.signupOf[o.ans.UID] = o
		}
		switch {
		case (o.op == opSignup || o.op == opLogin) && o.ok():
			ev.deviceUID[o.device] = o.ans.UID
		case o.op == opSend:
			ev.sent(o)
		}
	}
	for _, o := range r.denied {
		if o.op == opSend {
			ev.sent(o)
		}
	}
	for word := 0; len(r.scheduled.list) > 0 && word < len(ev.bodies); word++ {
		if text := r.words.at(uint32(word)); isNoticeText(text) || len(r.scheduled.sourcesOf(text)) > 0 {
			ev.bodies[word] |= sentOnce | sentAgain // see onceAndAsWritten
		}
	}
	ev.noteTokens()
	return ev
}

func (ev *evidence) sent(o *operation) {
	b := &ev.bodies[o.body]
	if *b != 0 {
		*b |= sentAgain
	}
	*b |= sentOnce
	if o.unknown() {
		*b |= sentMaybe
	}
}

// senders are the sends that may have had an effect, by body: the first of each, and more.
type senders struct {
	first []*operation
	more  map[uint32][]*operation
}

// sendersOf goes through the sends of a body that may have had an effect. Only what looks wrong asks.
func (ev *evidence) sendersOf(body uint32) iter.Seq[*operation] {
	if ev.senders == nil {
		ev.senders = &senders{make([]*operation, ev.words.len()), map[uint32][]*operation{}}
		for _, o := range ev.ops {
			switch first := &ev.senders.first[o.body]; {
			case o.op != opSend || o.code() != "":
			case *first == nil:
				*first = o
			default:
				ev.senders.more[o.body] = append(ev.senders.more[o.body], o)
			}
		}
	}
	return func(yield func(*operation) bool) {
		for _, o := range ev.scheduled.sends {
			if o.op == opSend && o.said(body) && !yield(o) {
				return
			}
		}
		if o := ev.senders.first[body]; o == nil || !yield(o) {
			return
		}
		for _, o := range ev.senders.more[body] {
			if !yield(o) {
				return
			}
		}
	}
}

// eachSighting calls f for every direct message that was shown with its first text.
func (ev *evidence) eachSighting(f func(*sighting)) {
	var s sighting
	for _, o := range ev.ops {
		if o.op == opSend && o.ok() {
			s = sighting{o.ans.Seq, ev.deviceUID[o.device], o.ans.Pos, o.ret, o, o.ans.conv, o.body}
			f(&s)
		}
	}
	ev.eachRow(f)
	for _, fd := range ev.feeds {
		for e := range fd.pushes() {
			if e.variant == pushMessage && !e.Edited {
				s = sighting{e.Seq, e.From, e.Pos, ev.later(e.T), nil, e.conv, e.body}
				f(&s)
			}
		}
	}
}

// eachRow calls f for every message that a read showed, unless it was edited or imported.
func (ev *evidence) eachRow(f func(*sighting)) {
	for _, o := range ev.ops {
		if o.op != opHistory || !o.ok() {
			continue
		}
		imported, late := ev.rooms.importedDirect[convOf(o.Conv)], ev.rooms.late.direct[convOf(o.Conv)]
		for i := range o.ans.Rows {
			row := &o.ans.Rows[i]
			if !row.Edited && row.Seq > imported && !late[row.Seq] {
				f(&sighting{row.Seq, row.From, row.Pos, o.ret, o, o.conv, o.ans.words[i]})
			}
		}
	}
}

// resolve turns unknown outcomes into known ones where something shows them. That is what makes
// them cheap: an unknown that is left has to be searched over. It returns the commands that stay
// unknown and may have been left out of every order. The lists are shared: append to them, but change
// nothing in them.
func (ev *evidence) resolve() (known, loose []*operation) {
	if !ev.resolved {
		ev.known, ev.loose = ev.resolveAll()
		ev.resolved = true
	}
	return slices.Clip(ev.known), slices.Clip(ev.loose)
}

func (ev *evidence) resolveAll() (known, loose []*operation) {
	if !slices.ContainsFunc(ev.ops, (*operation).unknown) {
		return ev.ops, nil
	}
	known = make([]*operation, 0, len(ev.ops))
	openers := map[int32][]*operation{}
	signups, logins := map[int32]int{}, map[int32][]*operation{} // by key: unknown signups, and logins to such accounts
	for _, o := range ev.ops {
		if (o.op == opSignup || o.op == opLogin) && o.Dseq == 1 {
			openers[o.device] = append(openers[o.device], o)
		}
		switch {
		case o.makesAccount() && o.unknown():
			signups[o.key]++
		case o.op == opLogin && o.ok() && ev.signupOf[o.ans.UID] == nil:
			logins[o.key] = append(logins[o.key], o)
		}
	}
	opened, shown := ev.firstSuccesses(), ev.doubtful()
	for _, o := range ev.ops {
		if !o.unknown() {
			known = append(known, o)
			continue
		}
		r := *o
		switch o.op {
		case opSend:
			ev.resolveSend(&r, shown[o.body])
		case opSignup:
			if signups[o.key] == 1 {
				ev.resolveSignup(&r, logins[o.key])
			}
		}
		if len(openers[o.device]) == 1 && openers[o.device][0] == o {
			if t, ok := opened[o.device]; ok {
				r.ret = min(r.ret, t)
			}
		}
		if r.ret == forever {
			loose = append(loose, o)
		} else {
			known = append(known, &r)
		}
	}
	return known, loose
}

// doubtful finds, by body, where messages were first shown that some unknown send may have been.
func (ev *evidence) doubtful() map[uint32]sighting {
	first := map[uint32]sighting{}
	if !slices.ContainsFunc(ev.ops, func(o *operation) bool { return o.op == opSend && o.unknown() }) {
		return first
	}
	ev.eachSighting(func(s *sighting) {
		if ev.bodies[s.body]&sentMaybe != 0 {
			if old, seen := first[s.body]; !seen || s.t < old.t {
				first[s.body] = *s
			}
		}
	})
	return first
}

// resolveSend takes the result of an unknown send from whatever showed its body.
func (ev *evidence) resolveSend(o *operation, s sighting) {
	if s.conv == 0 || ev.bodies[o.body]&sentAgain != 0 || s.t < o.call {
		return
	}
	o.ans = answer{answerDetails: &answerDetails{Conv: ev.convs[s.conv].uids()}, Pos: s.pos, Seq: s.seq, conv: s.conv}
	o.ret, o.settled = s.t, true
}

// resolveSignup takes the uid of the only unknown signup of a name from logins to that name.
func (ev *evidence) resolveSignup(o *operation, logins []*operation) {
	if len(logins) == 0 {
		return
	}
	first := logins[0]
	for _, l := range logins {
		if l.ans.UID != first.ans.UID {
			return
		}
		if l.ret < first.ret {
			first = l
		}
	}
	if first.ret < o.call {
		return
	}
	o.ans = answer{answerDetails: &answerDetails{UID: first.ans.UID}}
	if ev.meta.Positions == PositionsEvery {
		o.ans.Pos = first.ans.UID
	}
	o.ret, o.settled = first.ret, true
}

// firstSuccesses returns when devices with an unknown first contact are first known to have been
// open.
func (ev *evidence) firstSuccesses() map[int32]uint64 {
	first := map[int32]uint64{}
	for _, o := range ev.ops {
		if o.unknown() && (o.op == opSignup || o.op == opLogin) && o.Dseq == 1 {
			first[o.device] = forever
		}
	}
	if len(first) == 0 {
		return first
	}
	for _, o := range ev.ops {
		if t, asked := first[o.device]; asked && o.ok() {
			first[o.device] = min(t, o.ret)
		}
	}
	return first
}
