package coverage

import "parley/sim/plan"

// The marks of ended devices and reset links. The feature "devices" lists them.
const (
	DevicesListed    plan.Mark = "devices listed"
	DeviceEnded      plan.Mark = "device ended from elsewhere"
	ResetLinkUsed    plan.Mark = "reset link used"
	ResetLinkRefused plan.Mark = "reset link refused"
)
