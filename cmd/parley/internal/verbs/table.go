// Package verbs has all that parley can be told to do. table.go has one row for each verb; each other file holds one
// feature, with its single commands, its verbs for line mode, and the jobs that both share.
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
	{use: "send TO [TEXT…]", short: "Send a message, or files", group: groupMessages, arguments: []argument{argConversation, argText}, command: sendCommand,
		line: `\send [NAME [TEXT]]`, help: "send a message; asks for what is missing", section: linemode.InPipes, typed: (*linemode.Dialogue).Send, multiline: true},
	{line: `@NAME [TEXT]`, help: "the same, and plain lines go to NAME from then on; @ alone ends that", section: linemode.InPipes},
	{use: "list [PREFIX]", short: "Print the names that begin with PREFIX", group: groupMessages, arguments: []argument{argPerson}, command: listCommand,
		line: `\list [PREFIX]`, help: "names that begin with PREFIX", section: linemode.InPipes, typed: (*linemode.Dialogue).List},
	{use: "history CONV", short: "Print the last messages of a conversation", group: groupMessages, arguments: []argument{argConversation}, command: historyCommand,
		line: `\history [NAME [N]]`, help: "the last messages with NAME", section: linemode.InPipes, typed: (*linemode.Dialogue).History},
	{use: "outbox", short: "Print the commands whose outcome is not known yet", group: groupMessages, command: outboxCommand,
		line: `\outbox`, help: "what is not acknowledged yet", section: linemode.InPipes, typed: (*linemode.Dialogue).Outbox},
	{use: "status", short: "Print which servers answer, and which one leads", group: groupServers, command: statusCommand,
		line: `\status`, help: "the servers", section: linemode.InPipes, typed: (*linemode.Dialogue).Status},
	{use: "logout", short: "Log this device out", group: groupAccount, command: logoutCommand,
		line: `\logout`, help: "log out", section: linemode.InPipes, typed: (*linemode.Dialogue).Logout},
	{use: "delete-account", short: "Delete the account, for good", group: groupAccount, command: deleteCommand,
		line: `\delete`, help: "delete the account", section: linemode.InPipes, typed: typedDelete},
	{line: `\help`, help: "this", section: linemode.InPipes, typed: (*linemode.Dialogue).Help},
	{line: `\quit`, help: "leave, and stay logged in", section: linemode.InPipes, typed: (*linemode.Dialogue).Quit},

	{use: "passwd", short: "Change the password", group: groupAccount, command: passwdCommand,
		line: `\passwd`, help: "change the password", section: linemode.ForAccount, typed: (*linemode.Dialogue).Passwd},
	{use: "device list", short: "Print the devices on which you are logged in", command: listDevicesCommand,
		line: `\devices`, help: "where you are logged in", section: linemode.ForAccount, typed: typedDevices},
	{use: "device end ID|others", short: "Log out another device of yours, or all others", command: endDeviceCommand,
		line: `\end ID|others`, help: "log out another device, or all others", section: linemode.ForAccount, typed: typedEndDevice},
	{line: `\notify HOW`, help: "tell of new messages: off, bell or desktop", section: linemode.ForAccount, words: choices["notify"], typed: (*linemode.Dialogue).Notify},

	{line: `@NAME,NAME [TEXT]`, help: "like @NAME, for a group of you and those people", section: linemode.Anywhere},
	{line: `#ROOM [TEXT]`, help: "like @NAME, for a room that you are in", section: linemode.Anywhere},
	{use: "room list", short: "Print the public rooms and your private ones", command: listRoomsCommand,
		line: `\rooms`, help: "the rooms", section: linemode.Anywhere, typed: typedRooms},
	roomRow(chat.JoinRoom, "joined", "You are a member of {room}.", verb{
		use: "room join ROOM", short: "Become a member of a public room", arguments: []argument{argRoom},
		line: `\join #ROOM`, help: "become a member", section: linemode.Anywhere}),
	roomRow(chat.CreateRoom, "created", "{room} is created.", verb{
		use: "room create ROOM [TOPIC…]", short: "Make a room, and be its owner", arguments: []argument{argNewRoom, argText},
		line: `\create #ROOM`, help: "make a room; --private and a topic may follow", section: linemode.Anywhere}),
	roomRow(chat.ArchiveRoom, "archived", "{room} is archived.", verb{
		use: "room archive ROOM", short: "For owners: close a room, and free its name", arguments: []argument{argRoom},
		line: `\archive #ROOM`, help: "close a room", section: linemode.Anywhere}),
	{use: "unread [CONV]", short: "Count your unread messages", group: groupMessages, arguments: []argument{argConversation}, command: unreadCommand,
		line: `\unread`, help: "count what you have read on no device", section: linemode.Anywhere, typed: typedUnread},
	{use: "search WORDS…", short: "Find messages, newest first", group: groupMessages, command: searchCommand,
		line: `\search WORDS`, help: "find messages; knows from:, in:, before:, after:", section: linemode.Anywhere, typed: typedSearch},
	{use: "threads", short: "Print the threads that you follow and that have news", group: groupMessages, command: threadsCommand,
		line: `\threads [all]`, help: "followed threads with news, or all", section: linemode.Anywhere, typed: typedThreads},
	{use: "mentions", short: "Print the messages that mention you, newest first", group: groupMessages, command: mentionsCommand,
		line: `\mentions`, help: "the messages that mention you", section: linemode.Anywhere, typed: typedMentions},

	{line: `\reply [N] TEXT`, help: "answer with a quote; alone, show the numbers", section: linemode.InConversation, typed: typedAboutMessage},
	{use: "edit CONV SEQ|last TEXT…", short: "Change a message of yours, within a day", group: groupMessages, arguments: []argument{argConversation}, command: editCommand,
		line: `\edit [N] TEXT`, help: "change your message", section: linemode.InConversation, typed: typedAboutMessage},
	{use: "unsend CONV SEQ|last", short: "Take a message of yours back, and erase its text", group: groupMessages, arguments: []argument{argConversation}, command: unsendCommand,
		line: `\unsend N`, help: "take your message back", section: linemode.InConversation, typed: typedAboutMessage},
	{use: "mark", short: "Mark messages as read or unread, on all your devices", group: groupMessages, command: parentCommand,
		line: `\mark unread [N]`, help: `mark as unread; also \mark read`, section: linemode.InConversation, typed: typedMark},
	{use: "react CONV NUMBER EMOJI", short: "React to a message with an emoji", group: groupMessages, arguments: messageAndEmoji, command: reactCommand,
		line: `\react [N] EMOJI`, help: "react with an emoji, or its name: tada", section: linemode.InConversation, typed: typedReact},
	{line: `\unreact [N] EMOJI`, help: "take your reaction back", section: linemode.InConversation, arguments: messageAndEmoji, typed: typedReact},
	{line: `\thread N [TEXT]`, help: `reply in a thread, or enter it; \thread leaves it`, section: linemode.InConversation, typed: typedThread},
	{line: `\also N TEXT`, help: "reply in a thread, and in the conversation too", section: linemode.InConversation, typed: typedThread},
	{use: "follow CONV NUMBER", short: "Follow a thread: its new replies count as unread", group: groupMessages, arguments: oneMessage, command: messageCommand(follow),
		line: `\follow [N]`, help: "follow a thread", section: linemode.InConversation, typed: typedFollow},
	{use: "unfollow CONV NUMBER", short: "Stop following a thread", group: groupMessages, arguments: oneMessage, command: messageCommand(unfollow),
		line: `\unfollow [N]`, help: "stop following it", section: linemode.InConversation, typed: typedFollow},
	{use: "pin CONV NUMBER", short: "Pin a message for all members", group: groupMessages, arguments: oneMessage, command: messageCommand(pin),
		line: `\pin N`, help: "pin a message for all members", section: linemode.InConversation, typed: typedPin},
	{use: "unpin CONV NUMBER", short: "Take a pin away", group: groupMessages, arguments: oneMessage, command: messageCommand(unpin),
		line: `\unpin N`, help: "take a pin away", section: linemode.InConversation, typed: typedPin},
	{use: "pins CONV", short: "Print the pinned messages, newest first", group: groupMessages, arguments: []argument{argConversation}, command: pinsCommand,
		line: `\pins`, help: "the pinned messages", section: linemode.InConversation, typed: typedPins},
	{line: `\upload FILE…`, help: "send files; a text may follow behind --", section: linemode.InConversation, arguments: []argument{argPaths}, typed: typedUpload},
	{use: "download CONV NUMBER [NAME…]", short: "Save the files of a message in the current folder", group: groupMessages, arguments: oneMessage, command: downloadCommand,
		line: `\download [N]`, help: "save the files of a message, or the last ones", section: linemode.InConversation, typed: typedDownload},
	{use: "files CONV", short: "Print the files of a conversation, newest first", group: groupMessages, arguments: []argument{argConversation}, command: filesCommand,
		line: `\files`, help: "its files, with their numbers", section: linemode.InConversation, typed: typedFiles},

	roomRow(0, "", "", verb{
		use: "room members ROOM", short: "Print who is in a room", arguments: []argument{argRoom},
		line: `\members`, help: "who is in it", section: linemode.InRoom}),
	roomRow(chat.SetTopic, "topic set", "The topic of {room} is changed.", verb{
		use: "room topic ROOM [TEXT…]", short: "Print the topic; owners set it, or remove it with ''", arguments: []argument{argRoom, argText},
		line: `\topic [TEXT]`, help: "show or set the topic", section: linemode.InRoom}),
	roomRow(chat.InviteMember, "invited", "{bare} is invited to {room}.", verb{
		use: "room invite ROOM NAME", short: "Add NAME to a room that you are in", arguments: []argument{argRoom, argPerson},
		line: `\invite NAME`, help: "add somebody", section: linemode.InRoom}),
	roomRow(chat.RemoveMember, "removed", "{bare} is removed from {room}.", verb{
		use: "room remove ROOM NAME", short: "For owners: take NAME out of a room", arguments: []argument{argRoom, argPerson},
		line: `\remove NAME`, help: "take somebody out", section: linemode.InRoom}),
	roomRow(chat.SetMemberRole, "role set", "In {room}, {bare} has the role ", verb{
		use: "room role ROOM NAME owner|member", short: "For owners: make NAME an owner, or a plain member", arguments: []argument{argRoom, argPerson, argRole},
		line: `\role NAME ROLE`, help: "make somebody an owner or a member", section: linemode.InRoom}),
	roomRow(chat.LeaveRoom, "left", "You have left {room}.", verb{
		use: "room leave ROOM", short: "Leave a room", arguments: []argument{argRoom},
		line: `\leave`, help: "leave it", section: linemode.InRoom}),

	{use: "user list", short: "Print all accounts, with role, state and the number of devices", command: listUsersCommand,
		line: `\users`, help: `all accounts; also \devices NAME and \rooms all`, section: linemode.ForAdministrators, typed: typedUsers},
	{use: "user logout NAME [ID]", short: "Log NAME out everywhere, or on one device", arguments: []argument{argPerson}, command: userLogoutCommand,
		line: `\kick NAME [ID]`, help: "log NAME out everywhere, or on one device", section: linemode.ForAdministrators, typed: typedLogOutUser},
	{use: "user reset NAME", short: "Print a link with which NAME chooses a new password", arguments: []argument{argPerson}, command: resetLinkCommand,
		line: `\reset NAME`, help: "a link with which NAME chooses a new password", section: linemode.ForAdministrators, typed: typedResetLink},
	{use: "settings [NAME [VALUE]]", short: "For administrators: print or change the cluster's settings", group: groupAdministration, command: setCommand,
		line: `\set [NAME [VALUE]]`, help: "show or change the settings", section: linemode.ForAdministrators, typed: typedSet},

	// Only as single commands.
	{use: "tui [CONV]", short: "Chat in a client that fills the terminal", group: groupMessages,
		arguments: []argument{argConversation}, command: tuiCommand},
	{use: "read [CONV]", short: "Print new messages", group: groupMessages, arguments: []argument{argConversation}, command: readCommand},
	{use: "watch [CONV…]", short: "Print messages as they arrive", group: groupMessages, arguments: []argument{argConversations}, command: watchCommand},
	{use: "outbox retry", short: "Send the waiting commands again, until their outcome is known", command: retryCommand},
	{use: "outbox resend", short: "Send the messages that had no answer when your last session ended", command: resendCommand},
	{use: "outbox void", short: "Cancel the waiting commands, or print the result of those that were already applied", command: voidCommand},
	{use: "audit", short: "Check that the cluster has each message that it acknowledged", group: groupMessages, command: auditCommand},
	{use: "block [NAME]", short: "Block messages from NAME; without NAME, list who is blocked", group: groupMessages, command: blockCommand},
	{use: "unblock NAME", short: "Stop blocking NAME", group: groupMessages, command: unblockCommand},
	{use: "room", short: "Create, join and manage rooms", group: groupMessages, command: roomCommand},
	{use: "room leave-all [NAME]", short: "Leave the rooms that NAME has invited you to, or the archived ones", command: leaveRoomsCommand},
	{use: "room clean [NAME]", short: "For administrators: archive all rooms that NAME has created", command: cleanRoomsCommand},
	{use: "mark read CONV [SEQ]", short: "Mark a conversation or a thread as read, to its end or up to SEQ",
		arguments: []argument{argConversation}, command: markReadCommand},
	{use: "mark unread CONV [SEQ]", short: "Mark a conversation as unread, from SEQ or from the last message that you received",
		arguments: []argument{argConversation}, command: markCommand(markUnread)},
	{use: "mark all-read", short: "Mark every conversation and thread as read", command: markAllCommand},

	{use: "export FILE", short: "Save all that you may read as a zip in Slack's format", group: groupMessages, command: exportCommand},

	{use: "join [INVITE]", short: "Sign up with an invite", group: groupAccount, command: joinCommand},
	{use: "signup NAME", short: "Make an account, and log in", group: groupAccount, command: signupCommand},
	{use: "login [NAME]", short: "Log in", group: groupAccount, command: loginCommand},
	{use: "reset [LINK]", short: "Choose a new password with a reset link, and log in", group: groupAccount, command: useResetCommand},
	{use: "device", short: "List your devices, and log them out", group: groupAccount, command: parentCommand},
	{use: "factor", short: "Protect your account with one-time codes", group: groupAccount, command: parentCommand},
	{use: "factor list", short: "Print your authenticator app and passkeys", command: listFactorsCommand},
	{use: "factor add", short: "Add an authenticator app, or replace it", command: addFactorCommand},
	{use: "factor remove ID", short: "Remove your authenticator app or a passkey", command: removeFactorCommand},
	{use: "factor recovery-codes", short: "Replace your recovery codes", command: renewRecoveryCommand},
	{use: "whoami", short: "Print which account this device is logged in to", group: groupAccount, command: whoamiCommand},

	{use: "invite", short: "Print a string with which somebody can join", group: groupAdministration, command: inviteCommand},
	{use: "invite list", short: "Print the invites with which people can still sign up", command: listInvitesCommand},
	{use: "invite revoke ID", short: "End an invite", command: revokeInviteCommand},
	{use: "user", short: "For administrators: list, suspend, resume and erase people, reset passwords, give roles", group: groupAdministration, command: userCommand},
	{use: "user devices NAME", short: "Print the devices on which NAME is logged in", arguments: []argument{argPerson}, command: userDevicesCommand},
	{use: "user suspend NAME", short: "Log NAME out everywhere, and refuse new logins", command: suspendCommand},
	{use: "user offboard NAME", short: "Suspend somebody who leaves, and hand over or end what they have", arguments: []argument{argPerson}, command: offboardCommand},
	{use: "user resume NAME", short: "Let NAME log in again", command: resumeCommand},
	{use: "user passwd NAME", short: "Give NAME a new password, and log NAME out everywhere", command: resetPasswordCommand},
	{use: "user reset-factors NAME", short: "Remove the second factors of NAME, who has lost them", arguments: []argument{argPerson}, command: resetFactorsCommand},
	{use: "user unlink NAME", short: "Unlink NAME's account from its company account", arguments: []argument{argPerson}, command: unlinkCommand},
	{use: "user role NAME admin|member|guest", short: "Make NAME an administrator, a member or a guest", command: roleCommand},

	{use: "check FILE…", short: "Check that recorded histories are linearizable", group: groupServers, arguments: []argument{argHistories}, command: checkCommand},
	{use: "demo", short: "Three servers, two people, kill -9, and a check of what they saw", group: groupServers, command: demoCommand},
	{use: "demo-replica DIR", group: groupOther, command: replicaCommand},
	{use: "version", short: "Print the version", group: groupOther, command: versionCommand},
}
