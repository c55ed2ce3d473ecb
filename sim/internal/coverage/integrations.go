package coverage

import "parley/sim/plan"

// Coverage points for imports, webhooks and bots.
const (
	AccountImported      plan.Mark = "account imported"
	ImportMatchedAccount plan.Mark = "imported person tied to a living account"
	AccountClaimed       plan.Mark = "imported account claimed"
	MessageImported      plan.Mark = "message imported"
	ImportRepeated       plan.Mark = "imported message comes again, and does nothing"
	ImportedOfErased     plan.Mark = "imported message of an erased account"
	FileImported         plan.Mark = "file imported"
	RoomImported         plan.Mark = "room imported"
	GroupImported        plan.Mark = "group imported"
	DirectImported       plan.Mark = "direct conversation imported"
	GeneralReplaced      plan.Mark = "imported #general replaces the cluster's"
	ImportNameTaken      plan.Mark = "import finds its name or its partners taken"
	ImportHidden         plan.Mark = "unfinished import hidden from a reader"
	ImportAbandoned      plan.Mark = "unfinished import deleted"
	ImportedChanged      plan.Mark = "imported message gets another text or activity"
	LateImported         plan.Mark = "late message imported"
	ImportAmended        plan.Mark = "imported message amended"
	UpdateOutdated       plan.Mark = "step of an import comes after its update has ended"
	HookCreated          plan.Mark = "webhook created"
	HookRevoked          plan.Mark = "webhook revoked"
	HookListed           plan.Mark = "webhook listed"
	BotTokenReplaced     plan.Mark = "token of a bot replaced or revoked"
	BotLoggedIn          plan.Mark = "bot logs in"
	HookPosted           plan.Mark = "post of a webhook stored"
	BotPosted            plan.Mark = "post of a bot stored"
	BotCommanded         plan.Mark = "command of a bot without a device"
	BotRead              plan.Mark = "read of a bot without a device"
	PostRefusedInLog     plan.Mark = "post refused by its entry"

	RoomHandedOver      plan.Mark = "room handed over at a departure"
	HookHandedOver      plan.Mark = "webhook handed over at a departure"
	LeaversTokenRevoked plan.Mark = "token of a bot revoked at a departure"
)

var integrationMarks = []plan.Mark{
	AccountImported, ImportMatchedAccount, AccountClaimed, MessageImported, ImportRepeated, ImportedOfErased, FileImported,
	RoomImported, GroupImported,
	DirectImported, GeneralReplaced, ImportNameTaken, ImportHidden, ImportAbandoned, ImportedChanged, HookCreated,
	HookRevoked, HookListed,
	BotTokenReplaced, BotLoggedIn, HookPosted, BotPosted, BotCommanded, BotRead, PostRefusedInLog, RoomHandedOver,
	HookHandedOver, LeaversTokenRevoked,
	LateImported, ImportAmended, UpdateOutdated,
}
