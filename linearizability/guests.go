package linearizability

import (
	"slices"
	"strings"
)

// This file models guest accounts, as specified in docs/internals/rules/conversations.md.
//
// A history does not record which invite a sign-up used. Once a guest invite exists, a new account's role is therefore
// unknown, and so is its membership of the rooms that new users join automatically. The model treats the account as a
// member until a response is consistent with only one of the two roles. All later responses must then agree with that
// role.

// Kinds of OpAdmin for guests. AdminPromote and AdminDemote remove the guest role.
const (
	AdminMakeGuest   = "make-guest"
	AdminInviteGuest = "invite-guest" // has no Name
)

// role records whether an account is a guest. The model does not track who is an administrator.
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

// removesOwnGuest reports whether the caller is removing a guest whom the caller invited. This is allowed only from
// feature level 8 on, so the checker also accepts a rejection.
func (x *roomStep) removesOwnGuest(m member) bool {
	mayRemove := x.st.is(RoomRemove) && x.st.code() != codeNotAllowed
	addedByCaller := m.invited && m.inviter == x.me.account
	return mayRemove && addedByCaller && !m.owner && x.s.accounts[m.account].role != noGuest
}

// seen returns the account whose name has the given key, or nobody if there is none or the caller can't see
// it.
func (sp *spec) seen(s *state, st *step, key int32) int32 {
	if other := s.names[key]; other != nobody && sp.sees(s, st, other, st.code() != codeNoSuchUser) {
		return other
	}
	return nobody
}

// sees reports whether the other account is visible to the caller. If that depends on an unknown membership, it returns
// answered, the visibility that the recorded response implies.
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
			sees = sees || answered || (!mine.uncertain && !theirs.uncertain)
		}
	}
	return sees || (answered && sp.mayBeInWarningRoom(s, me) && sp.mayBeInWarningRoom(s, other))
}

// mayBeInWarningRoom reports whether an account may be a member of warningRoom. Below feature level 9, an administrator
// who becomes a guest stays in that room until the next warning, and histories don't record the level. No other guest
// can be a member, because the model allows no invites to that room.
func (sp *spec) mayBeInWarningRoom(s *state, acct int32) bool {
	makesGuest := func(o *operation) bool { return o.isKind(AdminMakeGuest) && o.key == sp.signups[acct].operation.key }
	return sp.rooms.warns && (s.accounts[acct].role != guest || slices.ContainsFunc(sp.rooms.guests, makesGuest))
}

// refusesPartner reports whether a read of a DM must be rejected because the caller is a guest who can't see the other
// participant. other is nobody if no account is known to have the requested uid.
func (sp *spec) refusesPartner(s *state, st *step, other int32) bool {
	refused := st.code() == codeNoSuchUser
	if other == nobody {
		return s.accounts[s.devices[st.dev].account].role == guest && (refused || len(sp.unsure) == 0)
	}
	return !sp.sees(s, st, other, !refused)
}

// unknownFact is a yes-or-no question about an account that the history has not yet answered: whether the account is a
// guest, or whether it is a member of a room.
type unknownFact struct {
	account int32
	room    int32 // number of the room in question, or nobody if the question is about the role
}

// resolve records whether the account is a guest or a member of the room, unless that is already known. As long as no
// command has changed the account's role or memberships, the answer to one such question also determines the others.
func (d unknownFact) resolve(s *state, yes bool) {
	a := s.accounts[d.account]
	linked := a.role == maybeGuest
	isGuest := yes
	if d.room != nobody {
		m, _ := s.room(d.room).member(d.account)
		linked = m.uncertain && !m.markUnknown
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
		if !m.uncertain || (r.no != d.room && (!linked || m.markUnknown)) {
			continue
		}
		m.uncertain = false
		if isGuest {
			r.remove(d.account)
			a.outsider = a.outsider || !m.markUnknown
		} else {
			r.put(m)
		}
		s.setRoom(r)
	}
	s.setAccount(d.account, a)
}

// unknownMemberships returns the account's undetermined memberships of #general and of any room that the step may refer
// to.
func (s *state) unknownMemberships(acct int32, st *step) (list []unknownFact) {
	for r := range s.eachRoom {
		mayHaveID := st.roomID != 0 && (r.id == st.roomID || r.id == 0)
		if r.name == general || r.hasName(st.where) || mayHaveID {
			if m, _ := r.member(acct); m.uncertain {
				list = append(list, unknownFact{acct, r.no})
			}
		}
	}
	return list
}

// unknownFacts returns what is still undetermined about the caller and about the account that the step names: whether
// they are guests, and which rooms they belong to.
func (sp *spec) unknownFacts(s *state, st *step) (list []unknownFact) {
	me := int32(nobody)
	if d := s.devices[st.dev]; d.life == alive {
		me = d.account
	}
	if me != nobody && s.accounts[me].role == maybeGuest {
		list = append(list, unknownFact{me, nobody})
	}
	if me != nobody {
		list = append(list, s.unknownMemberships(me, st)...)
	}
	if st.namesMember() || st.adminKind() == AdminManageRoom {
		if other := s.names[st.key]; other != nobody && other != me {
			list = append(list, s.unknownMemberships(other, st)...)
		}
	}
	return list
}

// settleDoubts uses the step's recorded response to determine unknown guest roles and room memberships, wherever only
// one possibility is consistent with it.
func (sp *spec) settleDoubts(s *state, st *step) {
	doubts := sp.unknownFacts(s, st)
	for i, d := range doubts {
		if yes := sp.isResponsePossibleIf(s, st, d, true, doubts[i+1:]); yes !=
			sp.isResponsePossibleIf(s, st, d, false, doubts[i+1:]) {
			d.resolve(s, yes)
		}
	}
}

// isResponsePossibleIf reports whether the step's recorded response is possible if the unknown role or membership d has
// the value yes, for some combination of values for the other unknowns. It does not modify the state.
func (sp *spec) isResponsePossibleIf(s *state, st *step, d unknownFact, yes bool, others []unknownFact) bool {
	s = s.clone()
	s.journal = nil
	d.resolve(s, yes)
	if len(others) > 0 {
		return sp.isResponsePossibleIf(s, st, others[0], true, others[1:]) ||
			sp.isResponsePossibleIf(s, st, others[0], false, others[1:])
	}
	_, fits := sp.happen(s, st)
	return fits
}

// resolveMembers uses a recorded member list to resolve the room's unknown memberships.
func (x *roomStep) resolveMembers() {
	for _, m := range x.room.activeMembers(x.s) {
		if m.uncertain {
			name := x.sp.signups[m.account].userName()
			listed := slices.ContainsFunc(x.st.ans.Names, func(shown string) bool {
				return strings.TrimPrefix(shown, "@") == name
			})
			unknownFact{m.account, x.room.no}.resolve(x.s, listed)
		}
	}
	x.room = *x.s.room(x.room.no)
}

// didNotJoinGeneral reports whether the feed's account definitely did not join #general when it was created. For a
// possible guest, this requires a certified log in which every command has a position. Otherwise, a command with an
// unknown outcome might explain the responses that suggested a guest.
func (w *follower) didNotJoinGeneral() bool {
	if signup := w.signupOf[w.uid]; signup != nil && !signup.joinsGeneral() {
		return true
	}
	return w.l != nil && w.l.complete && len(w.rooms.guests) > 0 &&
		slices.ContainsFunc(w.l.s.accounts, func(a account) bool { return a.outsider && a.uid == w.uid && w.uid != 0 })
}

// mayBeGuest reports whether the account with the given uid is a guest at some point in some possible order. A uid of 0
// matches any account.
func (ev *evidence) mayBeGuest(uid uint64) bool {
	signup := ev.signupOf[uid]
	return slices.ContainsFunc(ev.rooms.guests, func(o *operation) bool {
		return signup == nil || o.key == signup.key || (o.adminKind() == AdminInviteGuest && !before(signup, o))
	})
}

// mayList reports whether a list response contains the name or could have left it for the next page.
func (o *operation) mayList(name string) bool {
	names := o.ans.Names
	return slices.Contains(names, name) || (o.ans.More && len(names) > 0 && fold(name) > fold(names[len(names)-1]))
}
