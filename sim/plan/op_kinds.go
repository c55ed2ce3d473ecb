package plan

import "slices"

// The basic client operations. The clients' accounts are named "u0", "u1" and so on.
const (
	DoSend     OpKind = "send"
	DoList     OpKind = "list"
	DoHistory  OpKind = "history"
	DoWhoami   OpKind = "whoami"
	DoLogout   OpKind = "logout"   // sign out, then sign in on a new device
	DoDelete   OpKind = "delete"   // delete the account, then sign up again
	DoTakeover OpKind = "takeover" // sign in to another client's account for a while
	DoPasswd   OpKind = "passwd"
	DoRepeat   OpKind = "repeat" // resend a request that already got a response
	DoRest     OpKind = "rest"

	DoDouble    OpKind = "double"     // also send the pending requests to other servers
	DoPeek      OpKind = "peek"       // make a deliberately stale read
	DoBrowse    OpKind = "browse"     // read a conversation backwards, or by the other user's name
	DoReadTwice OpKind = "read-twice" // start or stop a second feed from an earlier cursor
	DoMoveFeed  OpKind = "move-feed"  // detach the feed and attach it to a random server
	DoHurry     OpKind = "hurry"      // send without waiting, then resume the command or void its sequence number
	DoBlock     OpKind = "block"      // block or unblock a user
	// Sign up with another client's name if it is free, and otherwise visit that account.
	DoSquat     OpKind = "squat"
	DoOverclaim OpKind = "overclaim" // falsely claim to have events, responses or a device
	DoQuit      OpKind = "quit"      // send, then sign out without waiting for the responses
	DoMistype   OpKind = "mistype"   // use a wrong password to sign in, change the password or delete the account
)

// Operations in runs with rooms. Clients mostly act on their real memberships and messages, which they look up in the
// ledger, but occasionally attempt something forbidden.
const (
	DoRoomSend OpKind = "room-send" // send a few messages, with mentions and replies
	DoRoom     OpKind = "room"      // create, join, leave, invite, remove, assign a role, set a topic or archive
	DoRoomRead OpKind = "room-read" // read a history page, an unread count, a list, or the range in a catch-up event
	DoEdit     OpKind = "edit"      // edit or delete a message in a room or a direct conversation
	DoMarkRead OpKind = "mark-read" // mark a conversation as read or unread
)

// DoLimit lowers a room limit, or sends a command that counts against one. Only saved plans have it.
const DoLimit OpKind = "limit"

// Operations in runs with administration. Registration is initially open, so that other workloads need no invites.
const (
	DoOperate OpKind = "operate" // as an operator on any server, assign a role, or create or revoke an invite
	// DoAdminister creates an invite while an operator revokes it or resets the password. An ordinary member usually
	// requests the administrator role instead.
	DoAdminister OpKind = "administer"
	DoJoin       OpKind = "join" // sign up as a guest with a recent invite, for a while
)

// Operations of administrators and operators that only saved plans have.
const (
	DoSet    OpKind = "set"    // change a setting
	DoManage OpKind = "manage" // change an account, its devices or its invites
)

// DoSearch searches on any server.
const DoSearch OpKind = "search"

// Operations in runs with notifications.
const (
	DoSubscribe OpKind = "subscribe" // subscribe again, at another endpoint or at an invalid one, or unsubscribe
	DoAlert     OpKind = "alert"     // send a message to a user who has a push subscription
	DoEmail     OpKind = "email"     // manage an address, request a link or send a direct message
)

// HasNotifications reports whether the run has push services and gives its servers a Web Push key.
func (p *Plan) HasNotifications() bool {
	return p.AllRules || slices.ContainsFunc(p.Ops, func(o Op) bool {
		return o.Kind == DoSubscribe || o.Kind == DoAlert || o.Kind == DoEmail
	})
}

// HasRooms reports whether any operation involves rooms.
func (p *Plan) HasRooms() bool {
	kinds := []OpKind{DoRoomSend, DoRoom, DoRoomRead, DoEdit, DoMarkRead, DoLimit, DoAlert}
	return slices.ContainsFunc(p.Ops, func(o Op) bool { return slices.Contains(kinds, o.Kind) })
}
