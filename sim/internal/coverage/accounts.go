package coverage

import "parley/sim/plan"

// Coverage points for administration.
const (
	OperatedOnFollower   plan.Mark = "operator's command done through a follower"
	OperatorUnconfirmed  plan.Mark = "operator's command left in doubt"
	OperatorCopyLate     plan.Mark = "late copy of an operator's command"
	InviteUsed           plan.Mark = "signed up with an invite"
	InviteRefused        plan.Mark = "invite refused"
	LoginSuspended       plan.Mark = "login of a suspended account"
	PasswordReset        plan.Mark = "password reset by an administrator"
	AdministratorsWarned plan.Mark = "administrators warned in their room"
	WarningsRepeated     plan.Mark = "open warnings repeated for a new administrator"
	NameReuseWarned      plan.Mark = "history warns of a namesake"
	UnusedDeviceReplaced plan.Mark = "device replaced after 30 unused days"

	IdlestDeviceReplaced  plan.Mark = "idlest device replaced by a takeover"
	GuestRemovedByInviter plan.Mark = "guest removed by its inviter"
	GuestOverDailyFiles   plan.Mark = "guest's upload over the daily limit"
)

// Coverage points for settings, and for operators' changes to accounts.
const (
	SettingChanged    plan.Mark = "setting changed"
	PolicyEndedDevice plan.Mark = "device fenced or closed by a new login policy"
	DeletedByOperator plan.Mark = "account deleted by an operator"
)

// SearchHit marks a search that found a message.
const SearchHit plan.Mark = "message found by a search"

var accountMarks = []plan.Mark{
	OperatedOnFollower, OperatorUnconfirmed, OperatorCopyLate, InviteUsed, InviteRefused, LoginSuspended,
	PasswordReset, AdministratorsWarned, WarningsRepeated, NameReuseWarned, UnusedDeviceReplaced,
	IdlestDeviceReplaced, GuestRemovedByInviter, GuestOverDailyFiles,
	SettingChanged, PolicyEndedDevice, DeletedByOperator, SearchHit,
}
