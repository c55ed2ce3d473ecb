package linearizability

import (
	"cmp"
	"fmt"
	"slices"
)

// This file models the administrative commands that act on accounts and devices. The model tracks neither who is an
// administrator nor which invites are valid, because operators don't have to record that. Rejections for those reasons
// are not checked.

// These are kinds of administrative command (OpAdmin). All except AdminInvite, AdminRevoke, AdminProfile and
// AdminDropFile name their target in the Name field.
const (
	AdminInvite  = "invite"
	AdminPromote = "promote"
	AdminDemote  = "demote"
	AdminSuspend = "suspend" // signs out the account's devices and rejects its sign-ins
	AdminResume  = "resume"
	AdminReset   = "reset"  // resets the password and signs out the account's devices
	AdminDelete  = "delete" // same effect as an OpDelete by the account itself
	AdminSet     = "set"    // changes a cluster setting; Name is "setting=value"
	AdminRevoke  = "revoke" // revokes an invite
	// AdminProfile changes the caller's own profile, which no recorded response shows. Any account may send it.
	AdminProfile = "profile"

	// AdminDropFile removes one of the caller's own uploads. Any account may send it. The model represents attachments
	// only as lines in a message body.
	AdminDropFile = "drop-file"
)

// AdminOther is the kind of any command that changes neither the order of messages nor who may read them. To is the
// command's name. The model checks only that the command comes from an open, unfenced device and consumes one of the
// device's sequence numbers.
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

// adminKindNo returns the index of kind in adminKinds, or 0 if the kind is unknown.
func adminKindNo(kind string) uint8 { return uint8(max(0, slices.Index(adminKinds[:], kind))) }

// adminKind returns the kind of an OpAdmin, or "" for any other operation.
func (o *operation) adminKind() string { return adminKinds[o.kind] }

// aboutInvites reports whether the operation changes only invites, which the model does not track.
func (o *operation) aboutInvites() bool {
	return o.adminKind() == AdminInvite || o.adminKind() == AdminRevoke
}

// closesNamed reports whether the operation, if it succeeds, signs out all devices of the account that it names.
func (o *operation) closesNamed() bool {
	return o.isKind(AdminSuspend, AdminReset, AdminBotToken, AdminOffboard, AdminUnlink) || o.deletesNamed()
}

func (o *operation) deletesNamed() bool {
	return o.adminKind() == AdminDelete || o.adminKind() == AdminErase
}

// administer applies an OpAdmin to the state and returns the model's response.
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
		return sp.setAutoJoinAsOperator(s, st)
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

// adminDeed describes an OpAdmin for failure reports, as a verb phrase such as "revokes an invite".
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
