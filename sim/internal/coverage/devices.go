package coverage

import "parley/sim/plan"

// Coverage points for device sign-outs and reset links. The "devices" feature lists them, so Marks doesn't.
const (
	DevicesListed    plan.Mark = "devices listed"
	DeviceEnded      plan.Mark = "device ended from elsewhere"
	ResetLinkUsed    plan.Mark = "reset link used"
	ResetLinkRefused plan.Mark = "reset link refused"
)
