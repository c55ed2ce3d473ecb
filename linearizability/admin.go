package linearizability

import (
	"cmp"
	"fmt"
	"slices"
)

// The specification knows what administrators do to accounts and devices. It does not know who is one, nor which
// invites are good: operators need not record that. Refusals for these reasons are outside it.

// The kinds of OpAdmin. Of these, all but AdminInvite, AdminRevoke, AdminProfile and AdminDropFile have a Name.
const (
	AdminInvite  = "invite"
	AdminPromote = "promote"
	AdminDemote  = "demote"
	AdminSuspend = "suspend" // closes the account's devices, and has its logins refused
	AdminResume  = "resume"
	AdminReset   = "reset"   // of the password; closes the account's devices
	AdminDelete  = "delete"  // as OpDelete by the account itself
	AdminSet     = "set"     // Name is setting=value
	AdminRevoke  = "revoke"  // an invite
	AdminProfile = "profile" // any account changes its own; no recorded answer shows that

	// any account removes an upload of its own. The specification knows files only as lines in a body
	AdminDropFile = "drop-file"
)

// AdminOther is the kind of any command that changes neither the order of messages nor who may read them. To is the
// command's name. The specification knows only that it needs a device that is open and not fenced, and that it uses up
// a number.
const AdminOther = "other"

var adminKinds = [...]string{"", AdminInvite, AdminPromote, AdminDemote, AdminSuspend, AdminResume, AdminReset,
	AdminDelete, AdminSet,
	AdminClean, AdminCleanDeleted, AdminLeaveRooms, AdminRevoke, AdminEndDevice, AdminEndDevices,
	AdminResetLink, AdminManageRoom,
	AdminProfile, AdminMakeGuest, AdminInviteGuest, AdminDropFile, AdminNotify, AdminUnsubscribe,
	AdminErase, AdminDeleteRoom, AdminRetention, AdminRoomRetention, AdminKeepForever, AdminRevokeHook,
	AdminCreateBot, AdminBotToken,
	AdminImportMember, AdminImportGuest, AdminImportBot, AdminImportLabel, AdminImportBegin, AdminImportPrivate,
	AdminImportMessage,
	AdminImportNotice, AdminImportFinish, AdminImportArchived, AdminOther, AdminAgeByDate, AdminAgeFromImport,
	AdminOffboard, AdminTakeHook, AdminImportLate, AdminImportEdit, AdminLink, AdminUnlink,
	RoomAutoJoin, RoomNoAutoJoin,
	AdminCreateUserGroup, AdminRenameUserGroup, AdminDeleteUserGroup, AdminChangeUserGroup}

// adminKindNo is a place in adminKinds, 0 for what is not there.
func adminKindNo(kind string) uint8 { return uint8(max(0, slices.Index(adminKinds[:], kind))) }

// adminKind is empty unless o is an OpAdmin.
func (o *operation) adminKind() string { return adminKinds[o.kind] }

// aboutInvites says that o changes only invites, of which the specification knows nothing.
func (o *operation) aboutInvites() bool {
	return o.adminKind() == AdminInvite || o.adminKind() == AdminRevoke
}

// closesNamed says that o, if it succeeds, closes all devices of the account that it names.
func (o *operation) closesNamed() bool {
	return o.isKind(AdminSuspend, AdminReset, AdminBotToken, AdminOffboard, AdminUnlink) || o.deletesNamed()
}

func (o *operation) deletesNamed() bool {
	return o.adminKind() == AdminDelete || o.adminKind() == AdminErase
}

func (sp *spec) administer(s *state, st *step) outcome {
	switch {
	case st.asksForAccount():
		return sp.makeAccount(s, st, program{token: st.body, maker: sp.holder(s, st, st.account)})
	case st.importsConversation():
		return sp.importConversation(s, st)
	case st.concernsUserGroup():
		return sp.changeUserGroup(s, st)
	}
	switch st.adminKind() {
	case AdminRevokeHook:
		return sp.revokeHook(s, st)
	case AdminTakeHook:
		return sp.takeHook(s, st)
	case AdminOffboard:
		return sp.offboard(s, st)
	case AdminLink:
		return sp.link(s, st)
	case AdminSet:
		sp.set(s, st)
		return outcome{}
	case AdminClean, AdminCleanDeleted, AdminLeaveRooms:
		return sp.cleanRooms(s, st)
	case AdminInvite, AdminRevoke, AdminProfile, AdminDropFile, AdminNotify, AdminUnsubscribe, AdminOther:
		return outcome{}
	case AdminInviteGuest:
		next := s.settings
		next.guestInvite = true
		s.setSettings(next)
		return outcome{}
	case AdminEndDevice, AdminEndDevices:
		return sp.endDevices(s, st)
	case AdminManageRoom:
		return sp.manageRoom(s, st)
	case RoomAutoJoin, RoomNoAutoJoin:
		return sp.operateAutoJoin(s, st)
	case AdminErase:
		return sp.eraseUser(s, st)
	case AdminDeleteRoom:
		return sp.deleteRoom(s, st)
	case AdminRetention, AdminRoomRetention, AdminKeepForever, AdminAgeByDate, AdminAgeFromImport:
		return sp.setRetention(s, st)
	}
	acct := s.names[st.key]
	switch {
	case acct == nobody:
		return outcome{code: codeNoSuchUser}
	case acct == s.devices[st.dev].account && !st.byOperator():
		return outcome{code: codeYourself}
	case st.adminKind() == AdminBotToken && !sp.isBot(acct):
		return outcome{code: codeNotBot}
	case st.adminKind() == AdminBotToken && s.accounts[acct].token == st.body,
		st.isKind(AdminUnlink) && !s.accounts[acct].linked:
		return outcome{account: nobody}
	case st.isKind(AdminReset, AdminResetLink) && sp.isBot(acct):
		return outcome{code: codeIsBot}
	case st.adminKind() == AdminResetLink && s.accounts[acct].suspended:
		return outcome{code: codeSuspended}
	}
	a := s.accounts[acct]
	if st.closesNamed() {
		a.lease = nobody
		for _, dev := range sp.openDevices(s, acct) {
			s.close(dev)
		}
	}
	switch st.adminKind() {
	case AdminPromote, AdminDemote:
		a.role = noGuest
	case AdminMakeGuest:
		a.role = guest
	case AdminSuspend:
		a.suspended = true
	case AdminUnlink:
		a.linked = false
	case AdminResume:
		a.suspended = false
	case AdminBotToken:
		a.token = st.body
		a.maker = sp.holder(s, st, acct)
	}
	s.setAccount(acct, a)
	if st.adminKind() == AdminDelete {
		sp.endAccount(s, acct)
	}
	return outcome{account: acct}
}

func (o *operation) adminDeed() string {
	if o.erasesInBulk() {
		return o.erasureDeed()
	}
	if o.concernsUserGroup() {
		return o.userGroupDeed()
	}
	if deed := cmp.Or(o.programDeed(), o.importDeed()); deed != "" {
		return deed
	}
	switch o.adminKind() {
	case AdminInvite:
		return "makes an invite"
	case AdminInviteGuest:
		return "makes an invite for guests"
	case AdminMakeGuest:
		return "makes " + o.userName() + " a guest"
	case AdminLink:
		return "links its account to the provider"
	case AdminOther:
		return "gives the command " + quoted(o.text())
	case AdminProfile:
		return "changes the profile"
	case AdminDropFile:
		return "drops a file"
	case AdminNotify:
		return "sets up notifications"
	case AdminUnsubscribe:
		return "ends its notifications"
	case AdminRevoke:
		return "revokes an invite"
	case AdminReset:
		return "resets the password of " + o.userName()
	case AdminResetLink:
		return "makes a reset link for " + o.userName()
	case AdminEndDevice:
		return fmt.Sprintf("ends the device %s of %s", shortened(o.text()), cmp.Or(o.userName(), "its own account"))
	case AdminEndDevices:
		return "ends the other devices of " + cmp.Or(o.userName(), "its own account")
	case AdminManageRoom:
		if o.userName() == "" {
			return fmt.Sprintf("archives room %d", o.roomID)
		}
		return fmt.Sprintf("makes %s an owner of room %d", o.userName(), o.roomID)
	case RoomAutoJoin, RoomNoAutoJoin:
		return fmt.Sprintf("sets room %d to %s", o.roomID, o.adminKind())
	case AdminClean, AdminCleanDeleted, AdminLeaveRooms:
		return "cleans up after " + quoted(o.userName())
	}
	return o.adminKind() + "s " + o.userName()
}
