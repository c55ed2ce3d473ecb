package linearizability

import "slices"

// From feature level 7 on, a private room announces a change of its members with a notice, if it has a third person to
// tell. No history says when that level came into force. An answer shows it: its Last is the number of the notice.
// Before each command without an answer it may have come.

// roomRaise is the verb of no call. It stands for level 7 coming into force, as far as one room can tell.
const roomRaise = "raise"

func (c roomCall) mayAnnounce() bool { return c.is(RoomInvite, RoomRemove, RoomLeave) }

// announced says that the answer to o names a notice.
func (o *operation) announced() bool { return o.mayAnnounce() && o.ok() && o.ans.Last != 0 }

// raises has an unknown roomRaise for each unanswered command that may have written a notice. An order
// may leave them out.
func (ev *evidence) raises() (list []*operation) {
	if !ev.rooms.used {
		return nil
	}
	for _, o := range ev.ops {
		if o.mayAnnounce() && o.unknown() && ev.rooms.mayBePrivate(o) {
			raise := *o
			call := *o.callDetails
			call.verb = roomRaise
			call.Pos = 0
			raise.callDetails = &call
			list = append(list, &raise)
		}
	}
	return list
}

func (f *roomFacts) mayBePrivate(o *operation) bool {
	if began := f.began[o.roomID]; began != nil {
		return began.verb == RoomCreatePrivate || f.imports[o.roomID].isPrivate()
	}
	return f.private[o.where] || ((o.roomID != 0 || f.renamed[o.where]) && len(f.private) > 0)
}

// announce follows a change of the members. Who had nothing unread has read the notice, too.
func (x *roomStep) announce() {
	r := &x.room
	isThird := func(m member) bool { return m.account != x.me.account && m.account != x.concerned }
	isSilent := !r.announces && !x.st.announced()
	if !r.private || !r.isLive(x.s) || !slices.ContainsFunc(r.living(x.s), isThird) || isSilent {
		return
	}
	for _, m := range r.living(x.s) {
		r.passNext(x.st, m)
	}
	before := x.seq
	x.say()
	r.announces = true
	x.notice = x.seq
	x.seq = before
}
