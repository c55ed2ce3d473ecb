// Package attentiontest contains the test cases for read state and unread badges that line mode, parley tui and the
// web app must all pass. Play runs each case against a real server and one of these clients.
package attentiontest

// Sign is the state that a client shows for a conversation in its sidebar: the unread badge, the star, and whether the
// conversation is listed.
type Sign struct {
	Unread, Mentions, Threads int

	Personal bool // an unread message is one that triggers a notification
	Added    bool
	Starred  bool
	Unlisted bool
}

// The kinds of conversation that a case runs in. Bob has written the first message of each, and Ada has read it.
const (
	room    = "room"
	invited = "invited" // a room to which Bob added Ada after its first message
	direct  = "direct"
	group   = "group"
	self    = "self" // Ada's DM with herself, whose first message is a reminder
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
	Want            Sign
}

// Cases lists the test cases.
var Cases = []Case{
	{"a room counts its messages, but not one's own", room, "say own say", Sign{Unread: 2}},
	{"a direct message is personal", direct, "say", Sign{Unread: 1, Personal: true}},
	{"a mention is personal", room, "say say@ada", Sign{Unread: 2, Mentions: 1, Personal: true}},
	{"what was taken back does not wait", direct, "say say unsend:2", Sign{Unread: 1, Personal: true}},
	{"nor if the client hears of that", room, "start say@ada unsend:2", Sign{}},
	{"a room to which one was added waits", invited, "", Sign{Added: true}},

	{"one's own reminder is personal, and a note to oneself is not", self, "own remind",
		Sign{Unread: 1, Personal: true}},
	{"also if it comes while the client runs", self, "start remind", Sign{Unread: 1, Personal: true}},
	{"a reminder is read like any message", self, "remind start open key remind key", Sign{}},

	{"everything makes a room personal", room, "everything say", Sign{Unread: 1, Personal: true}},
	{"everything leaves out other people's threads", room, "everything reply", Sign{}},
	{"mentions counts nothing else", direct, "mentions say", Sign{}},
	{"mentions keeps mentions and threads", room, "mentions follow say say@ada reply",
		Sign{Mentions: 1, Threads: 1, Personal: true}},
	{"mute leaves silent signs", group, "mute follow say say@ada reply", Sign{Mentions: 1, Threads: 1}},
	{"a new level holds at once", room, "say start mute", Sign{}},

	{"a room leaves replies to its threads", room, "follow reply reply", Sign{Threads: 1, Personal: true}},
	{"a group counts them, each once", group, "follow reply also", Sign{Unread: 2, Threads: 1, Personal: true}},
	{"a reply that was taken back does not wait", room, "follow reply unsend:2", Sign{}},
	{"a reply in both is read in the conversation", room, "follow also start open key", Sign{}},
	{"or in its thread", room, "follow also start thread key", Sign{}},
	{"a conversation does not read its threads", room, "follow reply say start open key",
		Sign{Threads: 1, Personal: true}},
	{"a thread does not read its conversation", room, "follow say reply start thread key", Sign{Unread: 1}},

	{"a mention waits in a followed thread", room, "reply@ada say start open key",
		Sign{Mentions: 1, Threads: 1, Personal: true}},
	{"until that is read, on any device", room, "reply@ada start read-thread", Sign{}},
	{"a mention in another thread stops the mark", room, "reply@channel say start open key say key",
		Sign{Unread: 2, Mentions: 1, Personal: true}},
	{"until it was shown", room, "reply@channel say start open key thread key", Sign{}},
	{"or is taken back", room, "reply@channel say start open key unsend:2 key", Sign{}},
	{"also before anybody has looked", room, "reply@channel start unsend:2", Sign{}},
	{"or the conversation is marked as read", room, "reply@channel say start open key read say key", Sign{}},

	{"what is shown to a person is read", direct, "say start open key say key", Sign{}},
	{"a person who has walked away reads nothing", direct, "start open key away say", Sign{Unread: 1, Personal: true}},
	{"nor in a thread", room, "follow start thread key away reply", Sign{Threads: 1, Personal: true}},
	{"until they are back", direct, "start open key away say key", Sign{}},

	{"marked as unread stays so", direct, "say start open key unread:2 say key", Sign{Unread: 2, Personal: true}},
	{"until the next visit", direct, "say start open key unread:2 say key open key", Sign{}},
	{"a thread stays unread too", room, "follow reply start thread key unread-thread:2 reply key",
		Sign{Threads: 1, Personal: true}},
	{"so does a reply in both that was read long ago", room,
		"follow also read read-thread start thread key unread:2 unread-thread:2 key",
		Sign{Unread: 1, Threads: 1, Personal: true}},
	{"and a message behind a mention in a thread", room,
		"reply@channel say start open key keep:3 thread key", Sign{Unread: 1}},

	{"a star holds", room, "start star", Sign{Starred: true}},
	{"a closed conversation leaves the list", direct, "close", Sign{Unlisted: true}},
	{"but not while something waits", direct, "say close", Sign{Unread: 1, Personal: true}},
	{"a message brings it back", direct, "close say read", Sign{}},
	{"the filter hides what is read", room, "only-unread star", Sign{Starred: true, Unlisted: true}},
	{"and keeps what waits", room, "only-unread mute say@ada", Sign{Mentions: 1}},
}
