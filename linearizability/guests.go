package linearizability

import (
	"slices"
	"strings"
)

// The specification of guests, written from core/chat/rules/conversations.md.
//
// No history says which invite a signup has used. So once there is an invite for guests, a new account's role is in
// doubt, and so is its place in the rooms that newcomers join. It is taken for a member until an answer fits only one
// of the two. From then on it is held to that.

// More kinds of OpAdmin. AdminPromote and AdminDemote end the role of a guest.
const (
	AdminMakeGuest   = "make-guest"
	AdminInviteGuest = "invite-guest" // has no Name
)

// A role says whether an account is a guest. Who is an administrator is outside the specification.
type role uint8

const (
	noGuest role = iota
	guest
	maybeGuest
)

func (o *operation) makesGuests() bool {
	return o.isKind(AdminMakeGuest, AdminInviteGuest, AdminImportGuest)
}

func (x *roomStep) isGuest() bool { return x.s.accounts[x.me.account].role == guest }

// removesOwnGuest says that the caller removes a guest whom it has added. That takes feature level 8, so
// a refusal is believed.
func (x *roomStep) removesOwnGuest(m member) bool {
	mayRemove := x.st.is(RoomRemove) && x.st.code() != codeNotAllowed
	addedByCaller := m.invited && m.inviter == x.me.account
	return mayRemove && addedByCaller && !m.owner && x.s.accounts[m.account].role != noGuest
}

// seen is the account that has the name with that key, or nobody if the caller sees none.
func (sp *spec) seen(s *state, st *step, key int32) int32 {
	if other := s.names[key]; other != nobody && sp.sees(s, st, other, st.code() != codeNoSuchUser) {
		return other
	}
	return nobody
}

// sees says whether the caller may know of another account. If that depends on a membership in doubt, it
// returns answered.
func (sp *spec) sees(s *state, st *step, other int32, answered bool) (sees bool) {
	me := s.devices[st.dev].account
	if s.accounts[me].role != guest || me == other {
		return true
	}
	if no, known := sp.pairs[both(me, other)]; known && s.conv(no) != nil {
		return true
	}
	for r := range s.eachRoom {
		mine, in := r.member(me)
		if theirs, too := r.member(other); in && too && s.accounts[other].life == alive {
			sees = sees || answered || (!mine.doubted && !theirs.doubted)
		}
	}
	return sees || (answered && sp.mayBeWarned(s, me) && sp.mayBeWarned(s, other))
}

// mayBeWarned says whether an account may be in the warningRoom. Below feature level 9, an administrator who is made a
// guest stays there until the next warning, and a history names no level.
// No other guest gets there, because the specification allows no invite to that room.
func (sp *spec) mayBeWarned(s *state, acct int32) bool {
	makesGuest := func(o *operation) bool { return o.isKind(AdminMakeGuest) && o.key == sp.signups[acct].operation.key }
	return sp.rooms.warns && (s.accounts[acct].role != guest || slices.ContainsFunc(sp.rooms.guests, makesGuest))
}

// refusesPartner says that a guest reads its conversation with an account that it does not see. other is nobody if no
// account is known to have the uid.
func (sp *spec) refusesPartner(s *state, st *step, other int32) bool {
	refused := st.code() == codeNoSuchUser
	if other == nobody {
		return s.accounts[s.devices[st.dev].account].role == guest && (refused || len(sp.unsure) == 0)
	}
	return !sp.sees(s, st, other, !refused)
}

// A doubt is an open question about an account.
type doubt struct {
	account int32
	room    int32 // whether it is in the room of this number; nobody: whether it is a guest
}

// settle answers the question, unless it is answered. While nothing has changed the role or a membership,
// each tells the others.
func (d doubt) settle(s *state, yes bool) {
	a := s.accounts[d.account]
	linked := a.role == maybeGuest
	isGuest := yes
	if d.room != nobody {
		m, _ := s.room(d.room).member(d.account)
		linked = m.doubted && !m.vague
		isGuest = !yes
	}
	if a.role == maybeGuest && linked {
		a.role = noGuest
		if isGuest {
			a.role = guest
		}
	}
	for r := range s.eachRoom {
		m, _ := r.member(d.account)
		if !m.doubted || (r.no != d.room && (!linked || m.vague)) {
			continue
		}
		m.doubted = false
		if isGuest {
			r.remove(d.account)
			a.outsider = a.outsider || !m.vague
		} else {
			r.put(m)
		}
		s.setRoom(r)
	}
	s.setAccount(d.account, a)
}

// roomDoubts are the open questions about an account's place in #general, and in the room that a step may name.
func (s *state) roomDoubts(acct int32, st *step) (list []doubt) {
	for r := range s.eachRoom {
		mayHaveID := st.roomID != 0 && (r.id == st.roomID || r.id == 0)
		if r.name == general || r.isCalled(st.where) || mayHaveID {
			if m, _ := r.member(acct); m.doubted {
				list = append(list, doubt{acct, r.no})
			}
		}
	}
	return list
}

// doubts are the open questions about the caller and the account that it names.
func (sp *spec) doubts(s *state, st *step) (list []doubt) {
	me := int32(nobody)
	if d := s.devices[st.dev]; d.life == alive {
		me = d.account
	}
	if me != nobody && s.accounts[me].role == maybeGuest {
		list = append(list, doubt{me, nobody})
	}
	if me != nobody {
		list = append(list, s.roomDoubts(me, st)...)
	}
	if st.namesMember() || st.adminKind() == AdminManageRoom {
		if other := s.names[st.key]; other != nobody && other != me {
			list = append(list, s.roomDoubts(other, st)...)
		}
	}
	return list
}

// settleDoubts answers the questions to which only one answer lets the step fit.
func (sp *spec) settleDoubts(s *state, st *step) {
	doubts := sp.doubts(s, st)
	for i, d := range doubts {
		if yes := sp.fitsIf(s, st, d, true, doubts[i+1:]); yes != sp.fitsIf(s, st, d, false, doubts[i+1:]) {
			d.settle(s, yes)
		}
	}
}

// fitsIf says whether a step fits with this answer to d, and any answers to the others. It leaves s as it is.
func (sp *spec) fitsIf(s *state, st *step, d doubt, yes bool, others []doubt) bool {
	s = s.clone()
	s.journal = nil
	d.settle(s, yes)
	if len(others) > 0 {
		return sp.fitsIf(s, st, others[0], true, others[1:]) || sp.fitsIf(s, st, others[0], false, others[1:])
	}
	_, fits := sp.happen(s, st)
	return fits
}

// settleMembers learns from a list of members which of those in doubt are there.
func (x *roomStep) settleMembers() {
	for _, m := range x.room.living(x.s) {
		if m.doubted {
			name := x.sp.signups[m.account].userName()
			listed := slices.ContainsFunc(x.st.ans.Names, func(shown string) bool {
				return strings.TrimPrefix(shown, "@") == name
			})
			doubt{m.account, x.room.no}.settle(x.s, listed)
		}
	}
	x.room = *x.s.room(x.room.no)
}

// isOutsider says that the account of the feed surely did not join #general at its signup. That takes a certified log
// in which every command has its place: else one without an answer may explain what looked like a guest.
func (w *follower) isOutsider() bool {
	if signup := w.signupOf[w.uid]; signup != nil && !signup.joinsGeneral() {
		return true
	}
	return w.l != nil && w.l.complete && len(w.rooms.guests) > 0 &&
		slices.ContainsFunc(w.l.s.accounts, func(a account) bool { return a.outsider && a.uid == w.uid && w.uid != 0 })
}

// mayBeGuest says whether the account with that uid is a guest at some time in some order. 0 stands for any account.
func (ev *evidence) mayBeGuest(uid uint64) bool {
	signup := ev.signupOf[uid]
	return slices.ContainsFunc(ev.rooms.guests, func(o *operation) bool {
		return signup == nil || o.key == signup.key || (o.adminKind() == AdminInviteGuest && !before(signup, o))
	})
}

// mayList says that the answer to a list has a name, or leaves it to the next page.
func (o *operation) mayList(name string) bool {
	names := o.ans.Names
	return slices.Contains(names, name) || (o.ans.More && len(names) > 0 && fold(name) > fold(names[len(names)-1]))
}
