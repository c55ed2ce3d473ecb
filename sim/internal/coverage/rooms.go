package coverage

import "parley/sim/plan"

// Coverage points for rooms.
const (
	RoomCatchUp                plan.Mark = "catch-up event of a room"
	RoomJoinDeferred           plan.Mark = "event of a join deferred"
	RoomLeftBehind             plan.Mark = "room left with messages deferred"
	MembershipEndedUnannounced plan.Mark = "membership ended while its join was deferred"
	RoomPastHidden             plan.Mark = "private room read by a newcomer"
	RoomAdministered           plan.Mark = "room without an owner managed by an administrator"
	MembersAnnounced           plan.Mark = "change of members announced in a private room"
	RoomOnOldDevice            plan.Mark = "event of a room shown to a released device"
	EditShown                  plan.Mark = "edited message shown"
	EditTooLate                plan.Mark = "edit refused after its day"
	EditOfUnsent               plan.Mark = "edit refused: the message was taken back"
	MentionCounted             plan.Mark = "unread mention counted"
	ReadMarkForcedForward      plan.Mark = "read mark moved by the 33rd own message"
	JoinedByInvite             plan.Mark = "room joined through an invite"
	InviteRoomMissed           plan.Mark = "invite used that could not add its user to a room"
	KeywordMentioned           plan.Mark = "member mentioned only by a keyword"
)

// Coverage points for withheld edits and unread counts.
const (
	BlockedEditHidden        plan.Mark = "feed shows a message without its edit from after a block"
	DeletedEditHidden        plan.Mark = "feed shows a message without the edit of a deleted partner"
	EditHiddenAfterLeaving   plan.Mark = "feed of a former member shows a message without its edit"
	EditHiddenAfterRejoining plan.Mark = "feed shows a message of an earlier membership without its edit"
	OlderOwnCounted          plan.Mark = "read mark put before own messages that are not kept"
)

// Coverage points for limits and room clean-up.
const (
	RoomLimitReached  plan.Mark = "room or membership refused by a limit"
	DailyLimitReached plan.Mark = "text refused by the daily limit"
	RoomsCleaned      plan.Mark = "room archived by cleaning up"
	InvitationUndone  plan.Mark = "membership ended by cleaning up"
)

var roomMarks = []plan.Mark{
	RoomCatchUp, RoomJoinDeferred, RoomLeftBehind, MembershipEndedUnannounced, RoomPastHidden, RoomAdministered,
	MembersAnnounced, RoomOnOldDevice, EditShown, EditTooLate, EditOfUnsent, MentionCounted, ReadMarkForcedForward,
	BlockedEditHidden, DeletedEditHidden, EditHiddenAfterLeaving, EditHiddenAfterRejoining, OlderOwnCounted,
	RoomLimitReached, DailyLimitReached, RoomsCleaned, InvitationUndone, JoinedByInvite, InviteRoomMissed,
	KeywordMentioned,
}
