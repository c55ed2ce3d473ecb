package coverage

import "parley/sim/plan"

// Coverage points for signing in, which the chat model records.
const (
	FactorUsed             plan.Mark = "code, recovery code or passkey used"
	CodeRepeated           plan.Mark = "one-time code refused as used"
	CodesLocked            plan.Mark = "one-time code refused after too many wrong ones"
	AuthMethodTooWeak      plan.Mark = "way in refused as too weak"
	ApprovalUsed           plan.Mark = "approval of a terminal used"
	SinglePasswordUsed     plan.Mark = "single-use password used"
	Rescued                plan.Mark = "rescue link used"
	JoinedByProvider       plan.Mark = "account made by a company sign-in"
	LeaverRefused          plan.Mark = "company sign-in refused for the name of a suspended account"
	AddressRefused         plan.Mark = "company sign-in refused for the address of a leaver"
	AdmissionAnnounced     plan.Mark = "administrators told of a company sign-in"
	DemotedAdminRemoved    plan.Mark = "room of administrators lost with the role"
	LinkMoved              plan.Mark = "link moved to a new issuer"
	LinkedByInvite         plan.Mark = "account linked by a personal invite"
	ClaimedByAddress       plan.Mark = "imported account claimed by its address"
	RemovedAtProvider      plan.Mark = "sign-in ended by a refresh"
	DisabledAtProvider     plan.Mark = "account called disabled by the provider"
	LeftGroup              plan.Mark = "lost group reported as a departure"
	RuleLostByAll          plan.Mark = "group lost by several reported as one warning"
	RejectedTokenRenewed   plan.Mark = "refused token renewed after all"
	OlderRefreshTokenUsed  plan.Mark = "newest of several refresh tokens ended"
	UnconfirmedMaxExceeded plan.Mark = "sign-in ended by unconfirmed-max"
	RefreshOvertaken       plan.Mark = "refresh overtaken by a sign-in or a change"
	ProviderLogout         plan.Mark = "device ended by a logout at the provider"
	SessionTooOld          plan.Mark = "device ended by a time limit for sessions"
)

// SignInMarks returns the coverage points for signing in.
func SignInMarks() []plan.Mark {
	return []plan.Mark{FactorUsed, CodeRepeated, CodesLocked, AuthMethodTooWeak, ApprovalUsed, SinglePasswordUsed, Rescued,
		JoinedByProvider, LinkedByInvite,
		AddressRefused, AdmissionAnnounced, DemotedAdminRemoved, LinkMoved,
		RejectedTokenRenewed, OlderRefreshTokenUsed, UnconfirmedMaxExceeded, DisabledAtProvider, LeftGroup, RuleLostByAll,
		ClaimedByAddress, RemovedAtProvider, RefreshOvertaken, ProviderLogout, SessionTooOld, LeaverRefused}
}
