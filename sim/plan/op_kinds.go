package plan

import "slices"

// What clients do. Names refer to the accounts of all clients: "u0", "u1", …
const (
	DoSend     OpKind = "send"
	DoList     OpKind = "list"
	DoHistory  OpKind = "history"
	DoWhoami   OpKind = "whoami"
	DoLogout   OpKind = "logout"   // and log in again on a new device
	DoDelete   OpKind = "delete"   // and sign up again
	DoTakeover OpKind = "takeover" // of somebody else's account, for a while
	DoPasswd   OpKind = "passwd"
	DoRepeat   OpKind = "repeat" // ask once more what was answered already
	DoRest     OpKind = "rest"

	DoDouble    OpKind = "double"     // send what is under way to other servers as well
	DoPeek      OpKind = "peek"       // read an old view on purpose
	DoBrowse    OpKind = "browse"     // read a conversation backwards, or by the name of the other
	DoReadTwice OpKind = "read-twice" // read the feed a second time from an earlier cursor, or end that
	DoMoveFeed  OpKind = "move-feed"  // detach, and attach somewhere
	DoHurry     OpKind = "hurry"      // send, and do not wait: then take it up again, or burn its number
	DoBlock     OpKind = "block"      // somebody, or end that
	DoSquat     OpKind = "squat"      // sign up under somebody else's name, if it is free; else visit
	DoOverclaim OpKind = "overclaim"  // claim to have events, answers or a device, and not have them
	DoQuit      OpKind = "quit"       // send, and log out without waiting for the answers
	DoMistype   OpKind = "mistype"    // log in, change the password or delete the account with a wrong password
)

// What people do in the worlds that have rooms. Mostly they know which rooms they are in and what they have said: they
// take it from the ledger. Now and then they try what they may not do.
const (
	DoRoomSend OpKind = "room-send" // some messages, with mentions and replies
	DoRoom     OpKind = "room"      // create, join, leave, invite, remove, give a role, set a topic or archive
	DoRoomRead OpKind = "room-read" // a page, an unread count, a list, or what a catch-up event has named
	DoEdit     OpKind = "edit"      // edit a message or take it back, in a room or a direct conversation
	DoMarkRead OpKind = "mark-read" // or unread
)

// DoLimit is to make a room and invite somebody, to clean up after somebody, or to leave many rooms. An operator may
// set a limit meanwhile.
const DoLimit OpKind = "limit"

// What people do in the worlds that have administration. Registration begins open, so that the other
// workloads need no invites.
const (
	DoOperate OpKind = "operate" // as an operator, on any server: give a role, or make or revoke an invite
	// invite, revoke, give a role, suspend, resume or reset a password; members mostly ask for the role
	DoAdminister OpKind = "administer"
	DoJoin       OpKind = "join" // sign up as a guest with a recent invite, for a while
)

// What administrators and operators do in the worlds that change settings.
const (
	DoSet    OpKind = "set"    // change a setting, as an administrator or else as an operator
	DoManage OpKind = "manage" // as an operator: suspend, resume or delete an account, or set its password
)

// DoSearch searches on any server.
const DoSearch OpKind = "search"

// What people do in the worlds that have notifications.
const (
	DoSubscribe OpKind = "subscribe" // again, at another endpoint or at a bad one; or unsubscribe
	DoAlert     OpKind = "alert"     // write to somebody who has a subscription
	DoEmail     OpKind = "email"     // manage an address, request a link or send a direct message
)

// HasNotifications says that servers get a key for Web Push, and that there are push services.
func (p *Plan) HasNotifications() bool {
	return p.AllRules || slices.ContainsFunc(p.Ops, func(o Op) bool {
		return o.Kind == DoSubscribe || o.Kind == DoAlert || o.Kind == DoEmail
	})
}

// HasRooms says that some operation is about rooms.
func (p *Plan) HasRooms() bool {
	kinds := []OpKind{DoRoomSend, DoRoom, DoRoomRead, DoEdit, DoMarkRead, DoLimit, DoAlert}
	return slices.ContainsFunc(p.Ops, func(o Op) bool { return slices.Contains(kinds, o.Kind) })
}
