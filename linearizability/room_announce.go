package linearizability

import "slices"

// From feature level 7 on, a private room announces each membership change with a notice, provided that it has a member
// other than the caller and the affected user. Histories don't record when the cluster reached that level. A response
// reveals it by giving the notice's sequence number in Last. For a command without a response, the level may have been
// reached just before it. From level 13 on, the room needs no such third member, which a response reveals likewise.

// These pseudo-verbs are used by no real call. They represent the cluster reaching feature level 7 or 13, as observed by
// one room.
const (
	roomRaise    = "raise"
	roomRaiseAll = "raise-13"
)

func (c roomCall) mayAnnounce() bool { return c.is(RoomInvite, RoomRemove, RoomLeave) }

// hasMemberNotice reports whether the response to o includes the sequence number of a membership notice.
func (o *operation) hasMemberNotice() bool { return o.mayAnnounce() && o.ok() && o.ans.Last != 0 }

// raises returns pseudo-operations that raise the feature level, with an unknown outcome, for each command that got no
// response and may have posted a membership notice. A valid order may omit them.
func (ev *evidence) raises() (list []*operation) {
	if !ev.rooms.used {
		return nil
	}
	for _, o := range ev.ops {
		if !o.mayAnnounce() || !o.unknown() || !ev.rooms.mayBePrivate(o) {
			continue
		}
		for _, verb := range []string{roomRaise, roomRaiseAll} {
			raise := *o
			call := *o.callDetails
			call.verb = verb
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

// postMembershipNotice posts the notice for a membership change, if one is due. Members who had read everything also
// have the notice marked as read.
func (x *roomStep) postMembershipNotice() {
	r := &x.room
	isThird := func(m member) bool { return m.account != x.me.account && m.account != x.concerned }
	hasThird := slices.ContainsFunc(r.activeMembers(x.s), isThird)
	isAnnounced := r.announcesAll || (r.announces && hasThird) || x.st.hasMemberNotice()
	if !r.private || !r.isActive(x.s) || !isAnnounced {
		return
	}
	for _, m := range r.activeMembers(x.s) {
		r.advanceMarkIfRead(x.st, m)
	}
	before := x.seq
	x.postMessage()
	r.announces = true
	r.announcesAll = r.announcesAll || !hasThird
	x.notice = x.seq
	x.seq = before
}
