package linearizability

import "slices"

// This file lists the values of an event's Kind. A history may contain others, which the model treats like AdminOther.

// Devices that belong to no account.
const (
	Operator    = "operator" // sends an operator's commands, and those that the servers run by themselves
	TokenPrefix = "token-"   // starts the device name of a webhook or bot post, whose Dseq is its idempotency key
)

// Kinds of OpAdmin that the model has rules for.
const (
	AdminDelete = "delete" // deletes the account Name
	AdminErase  = "erase"  // deletes the account with Name and UID, unless it is already deleted, and erases its messages
	AdminSet    = "set"    // changes a cluster setting; Name is "setting=value"

	// These create the account Name. The response has a UID unless the call is a retry.
	AdminCreateBot    = "create-bot"
	AdminImportMember = "import-member"
	AdminImportGuest  = "import-guest"
	AdminImportBot    = "import-bot"
	AdminImportLabel  = "import-label" // an author that cannot sign in and reserves no name

	// These identify a user group by its ID in Room, or else by its name in To. The response has the ID in Room.
	AdminCreateUserGroup = "create-user-group" // creates the group Name
	AdminRenameUserGroup = "rename-user-group" // renames the group to Name
	AdminDeleteUserGroup = "delete-user-group"

	AdminImportBegin    = "import-begin"           // creates the hidden room To → Room, unless the call is a retry
	AdminImportPrivate  = "import-begin-private"   // the same for a private room, or for the DM in Conv
	AdminImportMessage  = "import-message"         // adds message Seq to the hidden Room: UID (the author) Body Edited
	AdminImportNotice   = "import-notice"          // the same for a notice
	AdminImportFinish   = "import-finish"          // makes Room visible, under the name To unless it is a DM or group DM
	AdminImportArchived = "import-finish-archived" // the same for an archived room
	AdminImportLate     = "import-late"            // like AdminImportMessage, but appends to a visible Room
	AdminImportEdit     = "import-edit"            // replaces the text of message Seq in Room with Body
)

// Kinds of OpAdmin that audits read.
const (
	AdminInvite        = "invite"         // creates an invite; Body lists the rooms that it leads to
	AdminInviteGuest   = "invite-guest"   // the same for a guest
	AdminManageRoom    = "manage-room"    // makes Name an owner of Room, or archives Room if Name is empty
	AdminDeleteRoom    = "delete-room"    // deletes Room
	AdminRetention     = "retention"      // sets the cluster's retention to Seconds; 0 keeps everything
	AdminRoomRetention = "room-retention" // sets Room's retention to Seconds; 0 uses the cluster's
)

// Kinds of OpAdmin that only describe a command to the reader of a history. Name is the account that it affects.
const (
	AdminOther = "other" // any command without a kind of its own; To is the command's name

	AdminRevoke          = "revoke"
	AdminPromote         = "promote"
	AdminDemote          = "demote"
	AdminMakeGuest       = "make-guest"
	AdminSuspend         = "suspend"
	AdminResume          = "resume"
	AdminOffboard        = "offboard"
	AdminReset           = "reset"
	AdminResetLink       = "reset-link"
	AdminEndDevice       = "end-device"
	AdminEndDevices      = "end-devices"
	AdminLink            = "link"
	AdminUnlink          = "unlink"
	AdminProfile         = "profile"
	AdminDropFile        = "drop-file"
	AdminNotify          = "notify"
	AdminUnsubscribe     = "unsubscribe"
	AdminClean           = "clean"
	AdminCleanDeleted    = "clean-deleted"
	AdminLeaveRooms      = "leave-rooms"
	AdminKeepForever     = "keep-forever"
	AdminAgeByDate       = "age-by-date"
	AdminAgeFromImport   = "age-from-import"
	AdminRevokeHook      = "revoke-hook"
	AdminTakeHook        = "take-hook"
	AdminBotToken        = "bot-token"
	AdminChangeUserGroup = "change-user-group"
)

// Kinds of OpRoom. Each comment lists the fields of the call and, after the arrow, those of the response.
//
// A call identifies its conversation by To ("#ops", "ada,bob" for a group DM, or the other participant of a DM) or by
// its ID in Room. Every response has the ID in Room, except for a page of a DM that has no messages.
const (
	RoomSend          = "send"           // Body Root Both → Seq
	RoomEdit          = "edit"           // replaces the text of message Seq with Body
	RoomUnsend        = "unsend"         // deletes the caller's message Seq
	RoomRemoveMessage = "remove-message" // deletes any message Seq

	// These post a notice → Seq.
	RoomCreate        = "create"
	RoomCreatePrivate = "create-private"
	RoomTopic         = "topic"
	RoomArchive       = "archive"
	RoomCreateHook    = "create-hook" // the response also has the webhook's UID

	// These post a notice if they change something → Seq of the room's last message.
	RoomRename     = "rename" // to Name
	RoomUnarchive  = "unarchive"
	RoomShare      = "share-history"
	RoomHide       = "hide-history"
	RoomOwnersOnly = "owners-only"
	RoomAllWrite   = "all-write"

	// These change a membership → UID of the member, Seq of the last message before, and Last if a notice was posted.
	RoomJoin   = "join"
	RoomLeave  = "leave"
	RoomInvite = "invite" // adds Name
	RoomRemove = "remove" // removes Name

	// These only read.
	RoomMessages       = "messages"        // After Limit → Rows First Last
	RoomThread         = "thread"          // Root After Before Limit → Rows First Last More
	RoomWithoutReplies = "without-replies" // After Before Limit → Rows First Last More
	RoomSummary        = "summary"         // → First Last Unread Seq (the read position)
	RoomMembers        = "members"         // → Names, with "@" before each owner

	// These create an item, which is a scheduled message, a reminder or the expiry of a status → its ID in Seq.
	RoomSchedule  = "schedule"  // with the fields of a send
	RoomRemind    = "remind"    // a conversation's reminder: Body Repeats, and Seq if it replaces that item
	RoomRemindMe  = "remind-me" // a personal reminder: Body Repeats, and Seq if it is about that message
	RoomEndStatus = "end-status"

	// These act on the item Seq.
	RoomChangeText = "change-text" // Body
	RoomChangeTime = "change-time" // Repeats
	RoomChangeBoth = "change-both" // Body Repeats
	RoomCancel     = "cancel"
	RoomPutOff     = "put-off"
	RoomDone       = "done"
	RoomSendNow    = "send-now" // → Room and Seq of the message
	RoomDeliver    = "deliver"  // the same when the item is due, with Body and a DM's Conv; only the simulator sees it

	// These only describe a command to the reader of a history.
	RoomPromote     = "promote"
	RoomDemote      = "demote"
	RoomFreeName    = "free-name"
	RoomAutoJoin    = "auto-join"
	RoomNoAutoJoin  = "no-auto-join"
	RoomMarkRead    = "mark-read"
	RoomMarkUnread  = "mark-unread"
	RoomMarkThread  = "mark-thread"
	RoomReact       = "react"
	RoomUnreact     = "unreact"
	RoomPin         = "pin"
	RoomUnpin       = "unpin"
	RoomFollow      = "follow"
	RoomUnfollow    = "unfollow"
	RoomNotifyLevel = "notify-level"
	RoomReport      = "report"
	RoomDismiss     = "dismiss"
)

// Kinds of push, in addition to those in history.go.
const (
	PushRoomMessage = "room-message"  // Room Seq From Body Edited
	PushRoomEdit    = "room-edit"     // the same for an edited or deleted message
	PushEdit        = "edit"          // the same in the DM whose ID is Room
	PushRoomCatchUp = "room-catch-up" // Room Seq ToSeq: a range of deferred messages
	PushJoined      = "joined"        // Room Seq: the account is a member for the messages after Seq
	PushLeft        = "left"          // Room Seq: the account left or was removed after message Seq
	PushErased      = "erased"        // Conv Seq: replaces a message or an edit that has been erased
	PushRoomErased  = "room-erased"   // Room Seq: the same in a room
	PushUpgrade     = "upgrade"       // replaces an event that the client is too old for
)

// IsRead reports whether a call is read-only and therefore has no Dseq.
func (e *Event) IsRead() bool {
	reads := []string{RoomMessages, RoomThread, RoomWithoutReplies, RoomSummary, RoomMembers}
	return e.Op == OpHistory || e.Op == OpList || (e.Op == OpRoom && slices.Contains(reads, e.Kind))
}

func pushShape(kind string) shape[Event] {
	switch kind {
	case PushMessage:
		return messagePush
	case PushCatchUp:
		return catchUpPush
	case PushErased:
		return erasedPush
	case PushRoomMessage, PushRoomEdit, PushEdit, PushRoomCatchUp, PushJoined, PushLeft, PushRoomErased:
		return roomPush
	}
	return otherPush
}
