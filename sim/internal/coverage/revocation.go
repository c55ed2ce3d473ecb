package coverage

import "parley/sim/plan"

// Coverage points for the rules of feature level 13.
const (
	HookPaused              plan.Mark = "webhook paused"
	BotPaused               plan.Mark = "bot paused"
	PauseAnnounced          plan.Mark = "room told that its webhook is paused"
	PauseEnded              plan.Mark = "paused bot or webhook resumed"
	PausedReadRefused       plan.Mark = "read of a paused bot refused"
	ItemHeldByRevocation    plan.Mark = "scheduled item held because access was revoked"
	AddressRevoked          plan.Mark = "email address removed because access was revoked"
	SharedInviteEnded       plan.Mark = "shared invite revoked at a departure"
	GuestLeftRoom           plan.Mark = "new guest removed from a room"
	PasskeyRevoked          plan.Mark = "passkey removed by a password change"
	WeakerDeviceSignedOut   plan.Mark = "first second factor or SSO link signs out another device"
	DeletedNameRefused      plan.Mark = "name of a deleted account refused"
	BotJoinAnnounced        plan.Mark = "public room told that a bot has joined"
	RoomHiddenFromBot       plan.Mark = "messages of a public room hidden from a bot"
	ReportedTextShown       plan.Mark = "report shows a text that has changed since"
	ReportHiddenFromSubject plan.Mark = "report hidden from the administrator whom it is about"
	EmptyRoomReclaimed      plan.Mark = "emptied private room given an owner"
)

// RevocationMarks returns the coverage points of feature level 13.
func RevocationMarks() []plan.Mark {
	return []plan.Mark{
		HookPaused, BotPaused, PauseAnnounced, PauseEnded, PausedReadRefused, ItemHeldByRevocation, AddressRevoked,
		SharedInviteEnded, GuestLeftRoom, PasskeyRevoked, WeakerDeviceSignedOut,
		DeletedNameRefused, BotJoinAnnounced, RoomHiddenFromBot,
		ReportedTextShown, ReportHiddenFromSubject, EmptyRoomReclaimed,
	}
}
