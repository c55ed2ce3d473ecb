// Package attentiontest contains the test cases for read state and unread badges that line mode, parley tui and the
// web app must all pass. Run runs each case against a real server and one of these clients.
package attentiontest

// Badge is the state that a client shows for a conversation in its sidebar: the unread badge, the star, and whether the
// conversation is listed.
type Badge struct {
	Unread, Mentions, Threads int

	Personal bool // an unread message is one that triggers a notification
	Added    bool
	Starred  bool
	Unlisted bool
}

// The kinds of conversation that a case runs in. Bob has written the first message of each, and Ada has read it.
const (
	inRoom        = "room"
	inInvitedRoom = "invited" // a room to which Bob added Ada after its first message
	inDM          = "direct"
	inGroupDM     = "group"
	inSelfDM      = "self" // Ada's DM with herself, whose first message is a reminder
)

// Case is a script (Story) and the Sign that Ada's client must show after it. A script consists of the following words,
// in which N numbers the script's messages, starting with 1 for the conversation's first message:
//
//	say, reply, also  Bob posts in the conversation, in the thread of message 1, or in both. @ada or @channel may follow.
//	unsend:N          Bob deletes a message.
//	start             Ada's client starts. Without this word, it starts at the end of the script.
//	open, thread      Ada opens the conversation or the thread in her client.
//	keep:N            Ada marks a message in the open conversation as unread.
//	key               Ada presses a key.
//	away              Ada is idle for some minutes, while the client's window keeps the focus.
//
// The remaining words are actions on Ada's other device, a phone:
//
//	own                        Ada posts a message.
//	remind                     A reminder is delivered to Ada.
//	read, read-thread          Ada marks the conversation or the thread as read.
//	unread:N, unread-thread:N  Ada marks the conversation or the thread as unread from message N.
//	follow, star, close        Ada follows the thread, or stars or closes the conversation.
//	only-unread                Ada filters her sidebar to unread conversations.
//	everything, mentions, mute Ada sets the conversation's notification level.
type Case struct {
	Name, In, Story string
	Want            Badge
}

// Cases lists the test cases.
var Cases = []Case{
	{"a room counts its messages, but not one's own", inRoom, "say own say", Badge{Unread: 2}},
	{"a direct message is personal", inDM, "say", Badge{Unread: 1, Personal: true}},
	{"a mention is personal", inRoom, "say say@ada", Badge{Unread: 2, Mentions: 1, Personal: true}},
	{"what was taken back does not wait", inDM, "say say unsend:2", Badge{Unread: 1, Personal: true}},
	{"nor if the client hears of that", inRoom, "start say@ada unsend:2", Badge{}},
	{"a room to which one was added waits", inInvitedRoom, "", Badge{Added: true}},

	{"one's own reminder is personal, and a note to oneself is not", inSelfDM, "own remind",
		Badge{Unread: 1, Personal: true}},
	{"also if it comes while the client runs", inSelfDM, "start remind", Badge{Unread: 1, Personal: true}},
	{"a reminder is read like any message", inSelfDM, "remind start open key remind key", Badge{}},

	{"everything makes a room personal", inRoom, "everything say", Badge{Unread: 1, Personal: true}},
	{"everything leaves out other people's threads", inRoom, "everything reply", Badge{}},
	{"mentions counts nothing else", inDM, "mentions say", Badge{}},
	{"mentions keeps mentions and threads", inRoom, "mentions follow say say@ada reply",
		Badge{Mentions: 1, Threads: 1, Personal: true}},
	{"mute leaves silent signs", inGroupDM, "mute follow say say@ada reply", Badge{Mentions: 1, Threads: 1}},
	{"a new level holds at once", inRoom, "say start mute", Badge{}},

	{"a room leaves replies to its threads", inRoom, "follow reply reply", Badge{Threads: 1, Personal: true}},
	{"a group counts them, each once", inGroupDM, "follow reply also", Badge{Unread: 2, Threads: 1, Personal: true}},
	{"a reply that was taken back does not wait", inRoom, "follow reply unsend:2", Badge{}},
	{"a reply in both is read in the conversation", inRoom, "follow also start open key", Badge{}},
	{"or in its thread", inRoom, "follow also start thread key", Badge{}},
	{"a conversation does not read its threads", inRoom, "follow reply say start open key",
		Badge{Threads: 1, Personal: true}},
	{"a thread does not read its conversation", inRoom, "follow say reply start thread key", Badge{Unread: 1}},

	{"a mention waits in a followed thread", inRoom, "reply@ada say start open key",
		Badge{Mentions: 1, Threads: 1, Personal: true}},
	{"until that is read, on any device", inRoom, "reply@ada start read-thread", Badge{}},
	{"a mention in another thread stops the mark", inRoom, "reply@channel say start open key say key",
		Badge{Unread: 2, Mentions: 1, Personal: true}},
	{"until it was shown", inRoom, "reply@channel say start open key thread key", Badge{}},
	{"or is taken back", inRoom, "reply@channel say start open key unsend:2 key", Badge{}},
	{"also before anybody has looked", inRoom, "reply@channel start unsend:2", Badge{}},
	{"or the conversation is marked as read", inRoom, "reply@channel say start open key read say key", Badge{}},

	{"what is shown to a person is read", inDM, "say start open key say key", Badge{}},
	{"a person who has walked away reads nothing", inDM, "start open key away say", Badge{Unread: 1, Personal: true}},
	{"nor in a thread", inRoom, "follow start thread key away reply", Badge{Threads: 1, Personal: true}},
	{"until they are back", inDM, "start open key away say key", Badge{}},

	{"marked as unread stays so", inDM, "say start open key unread:2 say key", Badge{Unread: 2, Personal: true}},
	{"until the next visit", inDM, "say start open key unread:2 say key open key", Badge{}},
	{"a thread stays unread too", inRoom, "follow reply start thread key unread-thread:2 reply key",
		Badge{Threads: 1, Personal: true}},
	{"so does a reply in both that was read long ago", inRoom,
		"follow also read read-thread start thread key unread:2 unread-thread:2 key",
		Badge{Unread: 1, Threads: 1, Personal: true}},
	{"and a message behind a mention in a thread", inRoom,
		"reply@channel say start open key keep:3 thread key", Badge{Unread: 1}},

	{"a star holds", inRoom, "start star", Badge{Starred: true}},
	{"a closed conversation leaves the list", inDM, "close", Badge{Unlisted: true}},
	{"but not while something waits", inDM, "say close", Badge{Unread: 1, Personal: true}},
	{"a message brings it back", inDM, "close say read", Badge{}},
	{"the filter hides what is read", inRoom, "only-unread star", Badge{Starred: true, Unlisted: true}},
	{"and keeps what waits", inRoom, "only-unread mute say@ada", Badge{Mentions: 1}},
}
