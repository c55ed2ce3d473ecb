package linearizability

import (
	"cmp"
	"slices"
	"strings"
)

// The specification of departures, written from docs/admin/offboarding.md. It assumes that administrators got the
// tokens of bots at feature level 8: of older ones a server does not know the holder.

// More kinds of OpAdmin.
const (
	// AdminOffboard has Name and UID, and To, who takes over. Body has some of the words end-hooks, keep-tokens and
	// archive-rooms.
	AdminOffboard = "offboard"
	AdminTakeHook = "take-hook" // UID, and To, the new token or none; the room's owners may give it too
)

// chose says that the Body of an OpAdmin has a word.
func (o *operation) chose(word string) bool { return slices.Contains(strings.Fields(o.choices), word) }

// hasOwner leaves out suspended owners, as servers do from level 8 on. Below that level an administrator is refused
// like any member, which the judge accepts too.
func (r *room) hasOwner(s *state) bool {
	return slices.ContainsFunc(r.living(s), func(m member) bool { return m.owner && !s.accounts[m.account].suspended })
}

// mayFollowSuspension says that o manages another's room, that no command has changed its owners, and that the
// creator's device is not used afterwards. An operator may have suspended the creator, which no client records.
func (ev *evidence) mayFollowSuspension(o *operation) bool {
	created := ev.rooms.began[o.ans.Room]
	if !o.manages() || created == nil || !created.creates() || ev.deviceUID[o.device] == ev.deviceUID[created.device] {
		return false
	}
	return !slices.ContainsFunc(ev.ops, func(p *operation) bool {
		changesOwners := p.is(RoomPromote, RoomDemote) || (p.is(RoomLeave) && p.device == created.device)
		changesOwnersBefore := changesOwners && p.ans.Room == o.ans.Room && before(p, o)
		creatorActsAfter := p.device == created.device && before(o, p)
		return p.ok() && (changesOwnersBefore || creatorActsAfter)
	})
}

// holder is who gets the token that a step gives to a bot. For an operator that is the bot itself.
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
	to := sp.takesOver(s, st)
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
		handOverRooms(s, st, acct, to)
	}
	sp.handOverPrograms(s, st, acct, to)
	return outcome{account: acct}
}

// takesOver is the account that To names, or nobody if that cannot take over.
func (sp *spec) takesOver(s *state, st *step) int32 {
	for i, a := range s.accounts {
		isNamed := a.life == alive && fold(sp.signups[i].userName()) == fold(st.text())
		if isNamed && !a.suspended && a.role != guest && !sp.isBot(int32(i)) {
			return int32(i)
		}
	}
	return nobody
}

func handOverRooms(s *state, st *step, from, to int32) {
	for r := range s.eachRoom {
		if m, _ := r.member(from); !m.owner || !r.isLive(s) || r.hasOwner(s) {
			continue
		}
		if m, isMember := r.member(to); isMember {
			m.owner = true
			r.put(m)
		} else {
			r.archived = st.chose("archive-rooms") && r.name != general
		}
		s.setRoom(r)
	}
}

func (sp *spec) handOverPrograms(s *state, st *step, from, to int32) {
	for acct := range int32(len(s.accounts)) {
		switch p, bot := s.accounts[acct], sp.isBot(acct); {
		case p.maker != from || acct == from || !sp.works(s, acct):
		case bot && !st.chose("keep-tokens"), !bot && st.chose("end-hooks"):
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
	hook := sp.managedHook(s, st)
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

// endRevoked ends the sessions of the bots that have lost their devices.
func (w *ledgerWriter) endRevoked(at uint64) {
	for acct := range int32(len(w.active)) {
		if w.sp.isBot(acct) && len(w.sp.openDevices(w.l.s, acct)) == 0 {
			w.end(acct, nobody, at)
		}
	}
}
