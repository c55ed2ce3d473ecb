package linearizability

import (
	"fmt"
	"slices"
)

// This file models erasure, as specified in docs/internals/rules/erasure.md: removing and reporting a message, deleting a
// room, and erasing an account. A message whose text was erased is treated like one that its author deleted.
// retention.go models messages that expire.

// Kinds of OpRoom for moderation. They also work in a DM. The response has the same Seq as the call.
const (
	RoomRemoveMessage = "remove-message" // removes message Seq
	RoomReport        = "report"         // reports message Seq
	RoomDismiss       = "dismiss"        // closes the reports on message Seq
)

// Kinds of OpAdmin for erasure.
const (
	// AdminErase erases the account with Name and UID, which may already be deleted. It has the same effect as an
	// OpDelete with Erase by the account itself.
	AdminErase      = "erase"
	AdminDeleteRoom = "delete-room" // deletes Room; To is the name that was typed as confirmation
)

const (
	codeNoSuchReport = "E_NO_SUCH_REPORT"
	codeNotConfirmed = "E_NOT_CONFIRMED"

	// warningRoom is the room in which servers notify administrators of reports and faults. It is not modelled.
	warningRoom = "#parley"
)

func (c roomCall) moderates() bool { return c.is(RoomRemoveMessage, RoomReport, RoomDismiss) }

func (o *operation) erasesAccount() bool { return o.erase || o.adminKind() == AdminErase }

// erasesInBulk reports whether o erases more than one message, either immediately or later through retention.
func (o *operation) erasesInBulk() bool {
	return o.erasesAccount() || o.adminKind() == AdminDeleteRoom || o.setsRetention()
}

// modelsErasure reports whether o is a bulk erasure that was rejected with an error code that the model can verify.
func (o *operation) modelsErasure() bool {
	return o.erasesInBulk() && (o.code() == codeNoSuchRoom || o.code() == codeNotConfirmed)
}

// hasNoText reports whether a message was deleted or removed, or its author's account was erased.
func (r *room) hasNoText(s *state, m *message) bool {
	e := r.edited(m.count())
	return s.author(m.author).erased || (e != nil && e.body == 0)
}

// report is a user's report of a message. It allows administrators to remove the message even if they can't read the
// conversation.
type report struct {
	seq        uint64
	author, by int32
}

func (p report) hash() key { return salt.with(p.seq).with(uint64(p.author)).with(uint64(p.by)) }

// isReported reports whether message seq has an open report. A report ends when the message, its author or the reporter
// is erased.
func (r *room) isReported(s *state, seq uint64) bool {
	return seq > r.erased && slices.ContainsFunc(r.reports, func(p report) bool {
		return p.seq == seq && !s.author(p.author).erased && !s.accounts[p.by].erased
	})
}

func (r *room) addReport(p report) {
	if !slices.Contains(r.reports, p) {
		r.reports = append(slices.Clip(r.reports), p)
		r.detailsHash = r.detailsHash.xor(p.hash())
	}
}

func (r *room) closeReports(seq uint64) {
	r.reports = slices.DeleteFunc(slices.Clone(r.reports), func(p report) bool {
		if p.seq == seq {
			r.detailsHash = r.detailsHash.xor(p.hash())
		}
		return p.seq == seq
	})
}

// moderate applies a RoomRemoveMessage, RoomReport or RoomDismiss, and returns its error code or "".
func (x *roomStep) moderate() string {
	r := &x.room
	st := x.st
	x.seq = st.seq
	code := x.find()
	// The model does not check E_NOT_ADMIN, so any caller of RoomDismiss is assumed to be an administrator.
	seesReports := (x.admin && st.verb == RoomRemoveMessage) || st.verb == RoomDismiss
	reported := seesReports && ((code == "" && r.isReported(x.s, st.seq)) || x.findReported())
	switch {
	case st.verb == RoomDismiss:
		return x.dismissReports(reported)
	case reported:
	case code != "":
		return code
	case !r.has(x.me, st.seq):
		return codeNoSuchMessage
	case st.verb == RoomRemoveMessage && !x.mayRemoveMessages():
		return codeNotAllowed
	}
	switch m := r.last.at(st.seq); {
	case r.hasNoText(x.s, m):
		return codeUnsent
	case st.verb == RoomRemoveMessage:
		r.edit(st.seq, 0)
		r.closeReports(st.seq)
	case m.signer() == x.me.account:
		return codeYourself
	default:
		r.addReport(report{st.seq, m.author, x.me.account})
	}
	return ""
}

// mayRemoveMessages reports whether the caller may remove messages that have not been reported.
func (x *roomStep) mayRemoveMessages() bool {
	return !x.room.isDirect() && !x.room.isGroup() && (x.admin || x.me.owner)
}

// findReported searches all conversations, regardless of membership, for one that has the call's room ID and an open
// report on the call's message. If it finds one, it stores it in x.room and returns true.
func (x *roomStep) findReported() bool {
	for _, stored := range x.s.rooms {
		if stored == nil || x.st.roomID == 0 || !stored.isReported(x.s, x.st.seq) {
			continue
		}
		r := *stored
		if r.isDirect() {
			r = x.sp.direct(x.s, r.reports[0].author, r.reports[0].by)
		}
		if r.id == x.st.roomID || (r.id == 0 && x.st.ok() && x.sp.rooms.began[x.st.roomID] == nil) {
			x.room = r
			return true
		}
	}
	return false
}

func (x *roomStep) dismissReports(reported bool) string {
	if !reported || (x.st.code() == codeNoSuchReport && x.sp.expireThrough(x.s, x.st, &x.room, x.st.seq)) {
		return codeNoSuchReport
	}
	x.room.closeReports(x.st.seq)
	return ""
}

func (sp *spec) deleteRoom(s *state, st *step) outcome {
	r, found := sp.byID(s, st)
	switch name := fold(normaliseRoomName(st.text())); {
	case name == warningRoom && sp.rooms.began[st.roomID] == nil:
		return outcome{code: st.code()}
	case !found && !r.deleted, r.isDirect(), r.isGroup():
		return outcome{code: codeNoSuchRoom}
	case r.name == general && r.isActive(s):
		return outcome{code: codeNotAllowed}
	case name != r.name:
		return outcome{code: codeNotConfirmed}
	}
	for _, m := range r.members {
		r.remove(m.account)
	}
	r.id = st.roomID
	r.archived = true
	r.deleted = true
	r.erased = r.last.count()
	s.setRoom(r)
	return outcome{}
}

// eraseUser applies an AdminErase.
func (sp *spec) eraseUser(s *state, st *step) outcome {
	acct := sp.withUID(s, st, func(acct int32) bool {
		return s.accounts[acct].life != unborn && sp.signups[acct].key == st.key
	})
	switch {
	case acct == nobody:
		return outcome{code: codeNoSuchUser}
	case acct == s.devices[st.dev].account && !st.byOperator():
		return outcome{code: codeYourself}
	case s.accounts[acct].life == alive:
		sp.closeWhere(s, acct, func(int32) bool { return true })
		sp.endAccount(s, acct)
	}
	s.eraseAccount(acct)
	return outcome{account: acct}
}

func (s *state) eraseAccount(acct int32) {
	a := s.accounts[acct]
	a.erased = true
	s.setAccount(acct, a)
}

// erasureDeed describes a bulk erasure or retention command for failure reports.
func (o *operation) erasureDeed() string {
	switch o.adminKind() {
	case AdminErase:
		return fmt.Sprintf("erases %s, uid %d", o.userName(), o.uid)
	case AdminDeleteRoom:
		return "deletes " + o.roomName()
	case AdminRetention:
		return fmt.Sprintf("sets the cluster's retention to %d s", o.seconds)
	case AdminAgeByDate:
		return "lets imported messages age by their dates"
	case AdminAgeFromImport:
		return "lets imported messages age from their import"
	case AdminRoomRetention:
		return fmt.Sprintf("sets the retention of %s to %d s", o.roomName(), o.seconds)
	}
	return "lets " + o.roomName() + " keep everything"
}
