package coverage

import "parley/sim/plan"

// Coverage points for scheduled messages and reminders.
const (
	ItemScheduled        plan.Mark = "message or reminder scheduled"
	ItemScheduledByBot   plan.Mark = "message scheduled by a bot"
	ItemChanged          plan.Mark = "scheduled item changed"
	ItemCancelled        plan.Mark = "scheduled item cancelled"
	ItemGone             plan.Mark = "command comes too late for a scheduled item"
	ItemOvertaken        plan.Mark = "change or cancellation overtakes the entry of a scheduled item"
	ItemSent             plan.Mark = "scheduled item sent when due"
	ItemSentNow          plan.Mark = "scheduled item sent at its writer's request"
	ItemSentToThread     plan.Mark = "scheduled reply sent"
	ItemSentWithFiles    plan.Mark = "scheduled message sent with files"
	ItemSentLate         plan.Mark = "scheduled item sent late"
	ItemFailed           plan.Mark = "scheduled item refused when due"
	ItemOfInactiveAuthor plan.Mark = "scheduled item of a writer who is suspended or removed"
	ItemHeld             plan.Mark = "scheduled item held after a restore"
	ItemHeldForReview    plan.Mark = "scheduled item held for review"
	LeaversItemHeld      plan.Mark = "scheduled item of a bot held by an offboarding"
	InheritedItemSent    plan.Mark = "scheduled item of a backup sent after the restore is confirmed"
	ItemErased           plan.Mark = "scheduled item ends with its account"
	ItemListed           plan.Mark = "scheduled item listed"
	AuthorNotified       plan.Mark = "writer told of a scheduled item"
	OwnReminderSent      plan.Mark = "own reminder sent"
	ReminderRepeated     plan.Mark = "repeating reminder sent again"
	ReminderSnoozed      plan.Mark = "reminder put off"
	ReminderDone         plan.Mark = "reminder marked done"
	ReminderHidesTarget  plan.Mark = "reminder about a message that its owner may no longer read"
	StatusEnded          plan.Mark = "status ends as scheduled"

	ItemMissedSomebody  plan.Mark = "scheduled item cannot alert somebody whom it addresses"
	ItemAddressedAuthor plan.Mark = "scheduled item addresses its own writer"
	ItemFollowedGroup   plan.Mark = "scheduled item follows a renamed user group"
	ItemLostGroup       plan.Mark = "scheduled item loses its user group"
	PostMissedSomebody  plan.Mark = "program's post cannot alert a member of a user group"
	RoomReminderListed  plan.Mark = "room's reminder listed by a manager"
	RoomReminderTaken   plan.Mark = "room's reminder taken over"
	RoomReminderStopped plan.Mark = "room's reminder stops with its writer"
	ReminderSkipped     plan.Mark = "repeating reminder skips a time on request"
	ReminderRewound     plan.Mark = "repeating reminder rewound after a jump of the clocks"

	LeaversHoldAnnounced plan.Mark = "successor or administrator notified of a bot's held items"
	BotHoldAnnounced     plan.Mark = "token holder notified of a bot's held items"
)

// AudienceMarks returns the coverage points for the audience rule and for room reminders, which the chat fuzzer must
// reach.
func AudienceMarks() []plan.Mark {
	return []plan.Mark{ItemMissedSomebody, ItemAddressedAuthor, ItemFollowedGroup, ItemLostGroup, PostMissedSomebody,
		RoomReminderListed, RoomReminderTaken, RoomReminderStopped, ReminderSkipped}
}

var scheduledMarks = append([]plan.Mark{
	ItemScheduled, ItemScheduledByBot, ItemChanged, ItemCancelled, ItemGone, ItemOvertaken, ItemSent,
	ItemSentNow, ItemSentToThread,
	ItemSentWithFiles, ItemSentLate, ItemFailed, ItemOfInactiveAuthor, ItemHeld, InheritedItemSent, ItemErased,
	ItemListed, AuthorNotified,
	OwnReminderSent, ReminderRepeated, ReminderSnoozed, ReminderDone, ReminderHidesTarget, StatusEnded,
	ItemHeldForReview, LeaversItemHeld, ReminderRewound, LeaversHoldAnnounced, BotHoldAnnounced,
}, AudienceMarks()...)
