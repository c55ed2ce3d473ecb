package coverage

import "parley/sim/plan"

// Coverage points for buttons, slash commands and the events that only bots receive.
const (
	ButtonClicked            plan.Mark = "click accepted"
	SlashCommandRun          plan.Mark = "slash command accepted"
	ClickRepeated            plan.Mark = "double click counted once"
	ClickOnChangedMessage    plan.Mark = "click on a changed message rejected"
	InteractionClaimed       plan.Mark = "interaction claimed"
	ClaimedAcrossTerms       plan.Mark = "interaction accepted under one leader, and claimed under another"
	SecondClaimRejected      plan.Mark = "second claim of an interaction rejected"
	LateClaimRejected        plan.Mark = "late claim of an interaction rejected"
	InteractionDropped       plan.Mark = "user told that an interaction was dropped"
	InteractionUnanswered    plan.Mark = "user told that a bot did not answer"
	RepliedPrivately         plan.Mark = "private reply shown in place"
	RespondedFromOutside     plan.Mark = "bot responded in a room that it is not in"
	FormSubmitted            plan.Mark = "form submitted"
	SecondSubmissionRejected plan.Mark = "form used while it awaits the bot's answer"
	FormAccepted             plan.Mark = "form accepted"
	ReactionReported         plan.Mark = "reaction reported to a bot"
	MentionAddedByEdit       plan.Mark = "bot told that an edit mentions it"
)

// InteractionMarks returns the coverage points that this file declares.
func InteractionMarks() []plan.Mark {
	return []plan.Mark{ButtonClicked, SlashCommandRun, ClickRepeated, ClickOnChangedMessage, InteractionClaimed,
		ClaimedAcrossTerms, SecondClaimRejected, LateClaimRejected, InteractionDropped, InteractionUnanswered,
		RepliedPrivately, RespondedFromOutside, FormSubmitted, SecondSubmissionRejected, FormAccepted,
		ReactionReported, MentionAddedByEdit}
}
