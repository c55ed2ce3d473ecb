// Package verbs implements all of parley's commands. table.go assembles the command table, which has one row per verb.
// Each of the other files implements one feature: its one-shot commands, its line-mode verbs and the operations that
// they share. Some features also define their table rows in their own file.
package verbs

import (
	"slices"

	"parley/cmd/parley/internal/linemode"
	"parley/core/chat"
)

// table has every verb. The single commands, line mode, both kinds of help and both kinds of completion are made from it.
// Rows stand in the order in which \help and Tab show them; parley --help sorts by name.
var table = slices.Concat(mainVerbs, peopleVerbs, choiceVerbs, laterVerbs, notifyVerbs, erasureVerbs, hookVerbs, botVerbs,
	userGroupVerbs, emojiVerbs)

// The arguments of the commands that are about a message.
var (
	oneMessage      = []argument{argConversation, argNumber}
	messageAndEmoji = []argument{argConversation, argNumber, argEmoji}
)

// mainVerbs are the rows that do not stand in the file of their feature.
var mainVerbs = []verb{
	{use: "send TO [TEXT…]", short: "Send a message or files", group: groupMessages, arguments: []argument{argConversation, argText}, command: sendCommand,
		line: `\send [NAME [TEXT]]`, help: "send a message; asks for what is missing", section: linemode.InPipes, typed: (*linemode.Dialogue).Send, multiline: true},
	{line: `@NAME [TEXT]`, help: "the same, and plain lines go to NAME from then on; @ alone ends that", section: linemode.InPipes},
	{use: "list [PREFIX]", short: "List usernames", group: groupMessages, arguments: []argument{argPerson}, command: listCommand,
		line: `\list [PREFIX]`, help: "names that begin with PREFIX", section: linemode.InPipes, typed: (*linemode.Dialogue).List},
	{use: "history CONV", short: "Show the latest messages in a conversation", group: groupMessages, arguments: []argument{argConversation}, command: historyCommand,
		line: `\history [NAME [N]]`, help: "the last messages with NAME", section: linemode.InPipes, typed: (*linemode.Dialogue).History},
	{use: "outbox", short: "List commands that the cluster has not confirmed yet", group: groupMessages, command: outboxCommand,
		line: `\outbox`, help: "what is not acknowledged yet", section: linemode.InPipes, typed: (*linemode.Dialogue).Outbox},
	{use: "status", short: "Show which servers are reachable and which is the leader", group: groupServers, command: statusCommand,
		line: `\status`, help: "the servers", section: linemode.InPipes, typed: (*linemode.Dialogue).Status},
	{use: "logout", short: "Sign out on this device", group: groupAccount, command: logoutCommand,
		line: `\logout`, help: "log out", section: linemode.InPipes, typed: (*linemode.Dialogue).Logout},
	{use: "delete-account", short: "Permanently delete your account", group: groupAccount, command: deleteCommand,
		line: `\delete`, help: "delete the account", section: linemode.InPipes, typed: typedDelete},
	{line: `\help`, help: "this", section: linemode.InPipes, typed: (*linemode.Dialogue).Help},
	{line: `\quit`, help: "leave, and stay logged in", section: linemode.InPipes, typed: (*linemode.Dialogue).Quit},

	{use: "passwd", short: "Change your password", group: groupAccount, command: passwdCommand,
		line: `\passwd`, help: "change your password", section: linemode.ForAccount, typed: (*linemode.Dialogue).Passwd},
	{use: "device list", short: "List the devices where you are signed in", command: listDevicesCommand,
		line: `\devices`, help: "list your devices", section: linemode.ForAccount, typed: typedDevices},
	{use: "device end ID|others", short: "Sign out one or all of your other devices", command: endDeviceCommand,
		line: `\end ID|others`, help: "sign out one or all of your other devices", section: linemode.ForAccount, typed: typedEndDevice},
	{line: `\notify HOW`, help: "set new message alerts: off, bell or desktop", section: linemode.ForAccount, words: choices["notify"], typed: (*linemode.Dialogue).Notify},

	{line: `@NAME,NAME [TEXT]`, help: "like @NAME, for a group DM", section: linemode.Anywhere},
	{line: `#ROOM [TEXT]`, help: "like @NAME, for a room you belong to", section: linemode.Anywhere},
	{use: "room list", short: "List public rooms and your private rooms", command: listRoomsCommand,
		line: `\rooms`, help: "list rooms", section: linemode.Anywhere, typed: typedRooms},
	roomRow(chat.JoinRoom, "joined", "You are a member of {room}.", verb{
		use: "room join ROOM", short: "Join a public room", arguments: []argument{argRoom},
		line: `\join #ROOM`, help: "join a room", section: linemode.Anywhere}),
	roomRow(chat.CreateRoom, "created", "{room} is created.", verb{
		use: "room create ROOM [TOPIC…]", short: "Create a room and become its owner", arguments: []argument{argNewRoom, argText},
		line: `\create #ROOM`, help: "create a room; optionally add --private and a topic", section: linemode.Anywhere}),
	roomRow(chat.ArchiveRoom, "archived", "{room} is archived.", verb{
		use: "room archive ROOM", short: "Archive a room and release its name (owner)", arguments: []argument{argRoom},
		line: `\archive #ROOM`, help: "archive a room", section: linemode.Anywhere}),
	{use: "unread [CONV]", short: "Count your unread messages", group: groupMessages, arguments: []argument{argConversation}, command: unreadCommand,
		line: `\unread`, help: "count your unread messages", section: linemode.Anywhere, typed: typedUnread},
	{use: "search WORDS…", short: "Search messages", group: groupMessages, command: searchCommand,
		line: `\search WORDS`, help: "search messages; supports from:, in:, before:, after:", section: linemode.Anywhere, typed: typedSearch},
	{use: "threads", short: "List followed threads that have unread replies", group: groupMessages, command: threadsCommand,
		line: `\threads [all]`, help: "list unread threads, or all followed threads", section: linemode.Anywhere, typed: typedThreads},
	{use: "mentions", short: "List messages that mention you", group: groupMessages, command: mentionsCommand,
		line: `\mentions`, help: "list messages that mention you", section: linemode.Anywhere, typed: typedMentions},

	{line: `\reply [N] TEXT`, help: "reply with a quote; no arguments shows message numbers", section: linemode.InConversation, typed: typedAboutMessage},
	{use: "edit CONV SEQ|last TEXT…", short: "Edit one of your messages", group: groupMessages, arguments: []argument{argConversation}, command: editCommand,
		line: `\edit [N] TEXT`, help: "edit your message", section: linemode.InConversation, typed: typedAboutMessage},
	{use: "unsend CONV SEQ|last", short: "Delete one of your messages", group: groupMessages, arguments: []argument{argConversation}, command: unsendCommand,
		line: `\unsend N`, help: "delete your message", section: linemode.InConversation, typed: typedAboutMessage},
	{use: "mark", short: "Mark messages as read or unread on all your devices", group: groupMessages, command: parentCommand,
		line: `\mark unread [N]`, help: `mark as unread; also \mark read`, section: linemode.InConversation, typed: typedMark},
	{use: "react CONV NUMBER EMOJI", short: "React to a message with an emoji", group: groupMessages, arguments: messageAndEmoji, command: reactCommand,
		line: `\react [N] EMOJI`, help: "react with an emoji or its name, such as tada", section: linemode.InConversation, typed: typedReact},
	{line: `\unreact [N] EMOJI`, help: "remove your reaction", section: linemode.InConversation, arguments: messageAndEmoji, typed: typedReact},
	{line: `\thread N [TEXT]`, help: `reply in or enter a thread; \thread alone leaves it`, section: linemode.InConversation, typed: typedThread},
	{line: `\also N TEXT`, help: "reply in a thread and in the conversation", section: linemode.InConversation, typed: typedThread},
	{use: "follow CONV NUMBER", short: "Follow a thread so that new replies count as unread", group: groupMessages, arguments: oneMessage, command: messageCommand(follow),
		line: `\follow [N]`, help: "follow a thread", section: linemode.InConversation, typed: typedFollow},
	{use: "unfollow CONV NUMBER", short: "Stop following a thread", group: groupMessages, arguments: oneMessage, command: messageCommand(unfollow),
		line: `\unfollow [N]`, help: "stop following a thread", section: linemode.InConversation, typed: typedFollow},
	{use: "pin CONV NUMBER", short: "Pin a message for all members", group: groupMessages, arguments: oneMessage, command: messageCommand(pin),
		line: `\pin N`, help: "pin a message for all members", section: linemode.InConversation, typed: typedPin},
	{use: "unpin CONV NUMBER", short: "Unpin a message", group: groupMessages, arguments: oneMessage, command: messageCommand(unpin),
		line: `\unpin N`, help: "unpin a message", section: linemode.InConversation, typed: typedPin},
	{use: "pins CONV", short: "List pinned messages, newest first", group: groupMessages, arguments: []argument{argConversation}, command: pinsCommand,
		line: `\pins`, help: "list pinned messages", section: linemode.InConversation, typed: typedPins},
	{line: `\upload FILE…`, help: "send files; add a message after --", section: linemode.InConversation, arguments: []argument{argPaths}, typed: typedUpload},
	{use: "download CONV NUMBER [NAME…]", short: "Download a message's attachments", group: groupMessages, arguments: oneMessage, command: downloadCommand,
		line: `\download [N]`, help: "download message N's attachments, or the latest", section: linemode.InConversation, typed: typedDownload},
	{use: "files CONV", short: "List a conversation's attachments", group: groupMessages, arguments: []argument{argConversation}, command: filesCommand,
		line: `\files`, help: "list attachments with their message numbers", section: linemode.InConversation, typed: typedFiles},

	roomRow(0, "", "", verb{
		use: "room members ROOM", short: "List a room's members", arguments: []argument{argRoom},
		line: `\members`, help: "list members", section: linemode.InRoom}),
	roomRow(chat.SetTopic, "topic set", "The topic of {room} is changed.", verb{
		use: "room topic ROOM [TEXT…]", short: "Show the topic; owners can set it, or clear it with ''", arguments: []argument{argRoom, argText},
		line: `\topic [TEXT]`, help: "show or set the topic", section: linemode.InRoom}),
	roomRow(chat.InviteMember, "invited", "{bare} is invited to {room}.", verb{
		use: "room invite ROOM NAME", short: "Add a user to a room you belong to", arguments: []argument{argRoom, argPerson},
		line: `\invite NAME`, help: "add a member", section: linemode.InRoom}),
	roomRow(chat.RemoveMember, "removed", "{bare} is removed from {room}.", verb{
		use: "room remove ROOM NAME", short: "Remove a member from a room (owner)", arguments: []argument{argRoom, argPerson},
		line: `\remove NAME`, help: "remove a member", section: linemode.InRoom}),
	roomRow(chat.SetMemberRole, "role set", "In {room}, {bare} has the role ", verb{
		use: "room role ROOM NAME owner|member", short: "Change a member's role in a room (owner)", arguments: []argument{argRoom, argPerson, argRole},
		line: `\role NAME ROLE`, help: "set a member's role to owner or member", section: linemode.InRoom}),
	roomRow(chat.LeaveRoom, "left", "You have left {room}.", verb{
		use: "room leave ROOM", short: "Leave a room", arguments: []argument{argRoom},
		line: `\leave`, help: "leave the room", section: linemode.InRoom}),

	{use: "user list", short: "List all accounts with their role, state and device count", command: listUsersCommand,
		line: `\users`, help: `list accounts; see also \devices NAME and \rooms all`, section: linemode.ForAdministrators, typed: typedUsers},
	{use: "user logout NAME [ID]", short: "Sign a user out on one or all devices", arguments: []argument{argPerson}, command: userLogoutCommand,
		line: `\kick NAME [ID]`, help: "sign a user out on one or all devices", section: linemode.ForAdministrators, typed: typedLogOutUser},
	{use: "user reset NAME", short: "Create a password reset link for a user", arguments: []argument{argPerson}, command: resetLinkCommand,
		line: `\reset NAME`, help: "create a password reset link", section: linemode.ForAdministrators, typed: typedResetLink},
	{use: "settings [NAME [VALUE]]", short: "Show or change cluster settings (admin)", group: groupAdministration, command: setCommand,
		line: `\set [NAME [VALUE]]`, help: "show or change cluster settings", section: linemode.ForAdministrators, typed: typedSet},

	// Only as single commands.
	{use: "tui [CONV]", short: "Open the full-screen terminal UI", group: groupMessages,
		arguments: []argument{argConversation}, command: tuiCommand},
	{use: "read [CONV]", short: "Show new messages", group: groupMessages, arguments: []argument{argConversation}, command: readCommand},
	{use: "watch [CONV…]", short: "Stream messages as they arrive", group: groupMessages, arguments: []argument{argConversations}, command: watchCommand},
	{use: "outbox retry", short: "Retry pending commands until their results are known", command: retryCommand},
	{use: "outbox resend", short: "Resend unconfirmed messages from your last session", command: resendCommand},
	{use: "outbox void", short: "Cancel pending commands, or show their results if already applied", command: voidCommand},
	{use: "audit", short: "Check that no acknowledged message is missing", group: groupMessages, command: auditCommand},
	{use: "block [NAME]", short: "Block a user, or list blocked users", group: groupMessages, command: blockCommand},
	{use: "unblock NAME", short: "Unblock a user", group: groupMessages, command: unblockCommand},
	{use: "room", short: "Create, join and manage rooms", group: groupMessages, command: roomCommand},
	{use: "room leave-all [NAME]", short: "Leave all rooms that a user invited you to, or archived rooms", command: leaveRoomsCommand},
	{use: "room clean [NAME]", short: "Archive all rooms created by a user (admin)", command: cleanRoomsCommand},
	{use: "mark read CONV [SEQ]", short: "Mark a conversation or thread as read, optionally only up to SEQ",
		arguments: []argument{argConversation}, command: markReadCommand},
	{use: "mark unread CONV [SEQ]", short: "Mark a conversation as unread from SEQ or the last received message",
		arguments: []argument{argConversation}, command: markCommand(markUnread)},
	{use: "mark all-read", short: "Mark every conversation and thread as read", command: markAllCommand},

	{use: "export FILE", short: "Export your conversations in Slack's format", group: groupMessages, command: exportCommand},

	{use: "join [INVITE]", short: "Sign up with an invite", group: groupAccount, command: joinCommand},
	{use: "signup NAME", short: "Create an account and sign in", group: groupAccount, command: signupCommand},
	{use: "login [NAME]", short: "Sign in", group: groupAccount, command: loginCommand},
	{use: "reset [LINK]", short: "Reset your password with a reset link and sign in", group: groupAccount, command: useResetCommand},
	{use: "device", short: "List and sign out your devices", group: groupAccount, command: parentCommand},
	{use: "factor", short: "Manage two-factor authentication (2FA)", group: groupAccount, command: parentCommand},
	{use: "factor list", short: "List your authenticator app and passkeys", command: listFactorsCommand},
	{use: "factor add", short: "Add or replace an authenticator app", command: addFactorCommand},
	{use: "factor remove ID", short: "Remove your authenticator app or a passkey", command: removeFactorCommand},
	{use: "factor recovery-codes", short: "Replace your recovery codes", command: renewRecoveryCommand},
	{use: "whoami", short: "Show which account you are signed in to", group: groupAccount, command: whoamiCommand},

	{use: "invite", short: "Create and manage invites", group: groupAdministration, command: inviteCommand},
	{use: "invite list", short: "List active invites", command: listInvitesCommand},
	{use: "invite revoke ID", short: "Revoke an invite", command: revokeInviteCommand},
	{use: "user", short: "Manage user accounts, roles and passwords (admin)", group: groupAdministration, command: userCommand},
	{use: "user devices NAME", short: "List the devices where a user is signed in", arguments: []argument{argPerson}, command: userDevicesCommand},
	{use: "user suspend NAME", short: "Suspend a user and sign them out everywhere", command: suspendCommand},
	{use: "user offboard NAME", short: "Suspend a departing user and transfer or revoke what they own", arguments: []argument{argPerson}, command: offboardCommand},
	{use: "user resume NAME", short: "Reactivate a suspended user", command: resumeCommand},
	{use: "user passwd NAME", short: "Set a user's password and sign them out everywhere", command: resetPasswordCommand},
	{use: "user reset-factors NAME", short: "Reset 2FA for a user who is locked out", arguments: []argument{argPerson}, command: resetFactorsCommand},
	{use: "user unlink NAME", short: "Unlink a user from their SSO identity", arguments: []argument{argPerson}, command: unlinkCommand},
	{use: "user role NAME admin|member|guest", short: "Change a user's role", command: roleCommand},

	{use: "check FILE…", short: "Check that recorded histories are linearizable", group: groupServers, arguments: []argument{argHistories}, command: checkCommand},
	{use: "demo", short: "Run a failover demo on a temporary three-server cluster", group: groupServers, command: demoCommand},
	{use: "demo-replica DIR", group: groupOther, command: replicaCommand},
	{use: "version", short: "Print the version", group: groupOther, command: versionCommand},
}
