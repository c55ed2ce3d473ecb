package linearizability

import (
	"cmp"
	"slices"
	"strings"
)

// This file models offboarding, as specified in docs/admin/offboarding.md. It assumes that bot tokens were issued at
// feature level 8 or later, because servers don't know who holds an older token.

// Kinds of OpAdmin for offboarding.
const (
	// AdminOffboard offboards the account with Name and UID. To names the successor. Body may contain the options
	// end-hooks, keep-tokens and archive-rooms.
	AdminOffboard = "offboard"
	// AdminTakeHook takes over the webhook with UID. To is the new token, or empty to keep the current one. The room's
	// owners may also send it.
	AdminTakeHook = "take-hook"
)

// hasOption reports whether the Body of an OpAdmin contains the given word.
func (o *operation) hasOption(word string) bool {
	return slices.Contains(strings.Fields(o.choices), word)
}

// hasOwner reports whether the room has an owner who is not suspended, which is the rule from feature level 8 on. Below
// that level, servers reject an administrator like any other member, and the checker accepts that too.
func (r *room) hasOwner(s *state) bool {
	return slices.ContainsFunc(r.activeMembers(s), func(m member) bool { return m.owner && !s.accounts[m.account].suspended })
}

// mayFollowSuspension reports whether an unrecorded suspension of a room's creator could explain o. That is the case if
// o manages a room that another user created, no earlier command changed the room's owners, and the creator's device is
// not used afterwards. Clients don't record suspensions by an operator.
func (ev *evidence) mayFollowSuspension(o *operation) bool {
	created := ev.rooms.began[o.ans.Room]
	if !o.requiresOwner() || created == nil || !created.creates() || ev.deviceUID[o.device] == ev.deviceUID[created.device] {
		return false
	}
	return !slices.ContainsFunc(ev.ops, func(p *operation) bool {
		changesOwners := p.is(RoomPromote, RoomDemote) || (p.is(RoomLeave) && p.device == created.device)
		changesOwnersBefore := changesOwners && p.ans.Room == o.ans.Room && before(p, o)
		creatorActsAfter := p.device == created.device && before(o, p)
		return p.ok() && (changesOwnersBefore || creatorActsAfter)
	})
}

// holder returns the account that receives the token that a step issues for a bot. If an operator issues the token, the
// holder is the bot itself.
func (sp *spec) holder(s *state, st *step, bot int32) int32 {
	switch caller := s.devices[st.dev].account; {
	case st.byOperator():
		return bot
	case sp.isBot(caller):
		return s.accounts[caller].maker
	default:
		return caller
	}
}

func (sp *spec) offboard(s *state, st *step) outcome {
	acct := sp.withUID(s, st, func(acct int32) bool {
		return s.accounts[acct].life != unborn && sp.signups[acct].key == st.key && !sp.signups[acct].makesLabel()
	})
	to := sp.successor(s, st)
	switch {
	case acct == nobody:
		return outcome{code: codeNoSuchUser}
	case acct == s.devices[st.dev].account && !st.byOperator():
		return outcome{code: codeYourself}
	case st.text() != "" && (to == nobody || to == acct):
		return outcome{code: "E_BAD_HANDOVER"}
	}
	if a := s.accounts[acct]; a.life == alive {
		a.suspended = true
		s.setAccount(acct, a)
		sp.closeWhere(s, acct, func(int32) bool { return true })
		transferOwnerlessRooms(s, st, acct, to)
	}
	sp.handOverPrograms(s, st, acct, to)
	return outcome{account: acct}
}

// successor returns the account that To names, or nobody if that account is not eligible to take over.
func (sp *spec) successor(s *state, st *step) int32 {
	for i, a := range s.accounts {
		isNamed := a.life == alive && fold(sp.signups[i].userName()) == fold(st.text())
		if isNamed && !a.suspended && a.role != guest && !sp.isBot(int32(i)) {
			return int32(i)
		}
	}
	return nobody
}

// transferOwnerlessRooms transfers the rooms that the offboarded account leaves without an owner. If the account that
// takes over is not a member of such a room, the option archive-rooms archives it.
func transferOwnerlessRooms(s *state, st *step, from, to int32) {
	for r := range s.eachRoom {
		if m, _ := r.member(from); !m.owner || !r.isActive(s) || r.hasOwner(s) {
			continue
		}
		if m, isMember := r.member(to); isMember {
			m.owner = true
			r.put(m)
		} else {
			r.archived = st.hasOption("archive-rooms") && r.name != general
		}
		s.setRoom(r)
	}
}

// handOverPrograms revokes or transfers the offboarded account's webhooks and bot tokens, according to the options.
func (sp *spec) handOverPrograms(s *state, st *step, from, to int32) {
	for acct := range int32(len(s.accounts)) {
		switch p, bot := s.accounts[acct], sp.isBot(acct); {
		case p.maker != from || acct == from || !sp.hasValidToken(s, acct):
		case bot && !st.hasOption("keep-tokens"), !bot && st.hasOption("end-hooks"):
			p.token = 0
			s.setAccount(acct, p)
			sp.closeWhere(s, acct, func(int32) bool { return true })
		case !bot && to != nobody:
			p.maker = to
			s.setAccount(acct, p)
		}
	}
}

func (sp *spec) takeHook(s *state, st *step) outcome {
	hook := sp.managedWebhook(s, st)
	me := s.devices[st.dev].account
	if hook == nobody {
		return outcome{code: codeNoSuchHook}
	}
	a := s.accounts[hook]
	if _, isMember := s.room(a.room).member(me); st.byOperator() ||
		(st.body != 0 && s.room(a.room).private && !isMember) {
		return outcome{code: codeNotAllowed}
	}
	a.maker = me
	a.token = cmp.Or(st.body, a.token)
	s.setAccount(hook, a)
	return outcome{}
}

// endRevoked ends the sessions of every bot that no longer has an open device.
func (w *ledgerWriter) endRevoked(at uint64) {
	for acct := range int32(len(w.active)) {
		if w.sp.isBot(acct) && len(w.sp.openDevices(w.l.s, acct)) == 0 {
			w.end(acct, nobody, at)
		}
	}
}
