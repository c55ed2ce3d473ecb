package coverage

import "parley/sim/plan"

// Coverage points for reactions, pins and threads.
const (
	ActivityContended     plan.Mark = "activity changed by two people within 50 ms"
	ActivityAcrossTerms   plan.Mark = "activity changed under two leaders"
	ActivityNewerThanPage plan.Mark = "page shows an activity that is newer than its position"
	ReactionLimitReached  plan.Mark = "reaction refused by the limit"
	ThreadOnReply         plan.Mark = "thread refused: its root is a reply"
	StoppedBeforeReply    plan.Mark = "first reply spares somebody who has stopped following"
	FollowerNotified      plan.Mark = "follower told of an unread reply"
	RepliesUnread         plan.Mark = "unread replies counted in a conversation"
	RepliesLeftOut        plan.Mark = "page leaves out replies"
	ThreadContinues       plan.Mark = "page of a thread goes on"
	RootHidden            plan.Mark = "thread read by a newcomer, without its root"
	PinHidden             plan.Mark = "pin hidden from a newcomer"
)

// Coverage points for mentions and message lists.
const (
	QuoteMentioned   plan.Mark = "quoted reply mentions whom it answers"
	HereSkipsOffline plan.Mark = "@here spares a member who is not online"
	MentionListed    plan.Mark = "mention listed"
	ManyMentioned    plan.Mark = "mentions listed after one of many members"
	ThreadListed     plan.Mark = "followed thread listed"
	PinListed        plan.Mark = "pin listed"
	ListContinues    plan.Mark = "list of messages goes on"
)

// Coverage points for profiles, guests, group DMs and room settings.
const (
	ProfileShown    plan.Mark = "profile shown"
	TypingRelayed   plan.Mark = "typing passed on by another server"
	GuestSignedUp   plan.Mark = "guest made by an invite"
	PersonHidden    plan.Mark = "person hidden from a guest"
	RoomHidden      plan.Mark = "public room hidden from a guest"
	GuestSearched   plan.Mark = "search of a guest spares a public room"
	GroupFoundAgain plan.Mark = "group found by another member, in other words"
	GroupArchived   plan.Mark = "group archived when a member went"
	GroupAsText     plan.Mark = "message of a group shown to an older client"
	OldNameUsed     plan.Mark = "room found by an old name"
	RoomReopened    plan.Mark = "room unarchived"
	SharedPastRead  plan.Mark = "shared history read by a newcomer"
)

var conversationMarks = []plan.Mark{
	ActivityContended, ActivityAcrossTerms, ActivityNewerThanPage, ReactionLimitReached, ThreadOnReply,
	StoppedBeforeReply, FollowerNotified,
	RepliesUnread, RepliesLeftOut, ThreadContinues, RootHidden, PinHidden,
	QuoteMentioned, HereSkipsOffline, MentionListed, ManyMentioned, ThreadListed, PinListed, ListContinues,
	ProfileShown, TypingRelayed, GuestSignedUp, PersonHidden, RoomHidden, GuestSearched, GroupFoundAgain,
	GroupArchived, GroupAsText,
	OldNameUsed, RoomReopened, SharedPastRead,
}
