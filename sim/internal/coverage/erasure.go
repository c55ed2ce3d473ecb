package coverage

import "parley/sim/plan"

// Coverage points for moderation, retention and erasure.
const (
	MessageRemoved        plan.Mark = "message removed by an owner or an administrator"
	RemovedForReport      plan.Mark = "message removed that only a report shows"
	MessageReported       plan.Mark = "message reported"
	ReportDismissed       plan.Mark = "report dismissed"
	ReportErased          plan.Mark = "report closed by an erasure"
	ReportListed          plan.Mark = "report listed"
	MessageDeletedLate    plan.Mark = "message taken back after more than a day"
	RoomDeleted           plan.Mark = "room deleted"
	AccountErased         plan.Mark = "living account erased"
	DeletedAccountErased  plan.Mark = "deleted account erased"
	ReactionErased        plan.Mark = "reaction erased with its account"
	MessagesExpired       plan.Mark = "messages expired"
	ExpiredByDate         plan.Mark = "imported messages expired by their dates"
	ExpiryOvertaken       plan.Mark = "expiry overtaken by a change of the retention"
	ReplyOutlivesRoot     plan.Mark = "reply outlives its expired root"
	AlertErased           plan.Mark = "waiting notification erased"
	FileErased            plan.Mark = "file removed by a sweep"
	RowsSwept             plan.Mark = "rows deleted by a sweep"
	TextBlanked           plan.Mark = "text of an erased account blanked by a sweep"
	OlderEditBlanked      plan.Mark = "text that was edited below level 7 blanked by a sweep"
	ActivitySwept         plan.Mark = "activity rewritten by a sweep"
	ErasedEventShown      plan.Mark = "event of an erased message replaced in a feed"
	ErasuresListed        plan.Mark = "erasures listed for a device"
	PreviewCountsMessages plan.Mark = "preview of a retention counts messages"
	ActionListed          plan.Mark = "action listed"
)

var erasureMarks = []plan.Mark{
	MessageRemoved, RemovedForReport, MessageReported, ReportDismissed, ReportErased, ReportListed, MessageDeletedLate,
	RoomDeleted, AccountErased,
	DeletedAccountErased, ReactionErased, MessagesExpired, ExpiryOvertaken, ReplyOutlivesRoot, AlertErased, FileErased,
	RowsSwept, TextBlanked,
	OlderEditBlanked, ActivitySwept, ErasedEventShown, ErasuresListed, PreviewCountsMessages,
	ActionListed, ExpiredByDate,
}
