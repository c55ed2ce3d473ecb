package check

import (
	"parley/core/chat"
	"parley/core/session"
	"parley/sim/internal/describe"
)

const ofIncarnation = "incarnation"

// incarnationChecker has no hooks. Simulated clients call CheckDeviceOwner with the account that a server has named as theirs.
func incarnationChecker() Checker {
	return Checker{
		Name:   ofIncarnation,
		Demand: "a device always belongs to the same account, even if the account's name is reused",
	}
}

// CheckDeviceOwner verifies that a device always belongs to the same incarnation of the same account, because event numbers
// and cursors are meaningless otherwise. source says where the information came from.
func (k *Checks) CheckDeviceOwner(dev session.DeviceID, uid chat.UID, source string) {
	k.Looked(ofIncarnation)
	switch was, known := k.Owners[dev]; {
	case uid == 0:
		k.fail(ofIncarnation, "%s gave device %s no account ID", source, describe.Device(dev))
	case known && was != uid:
		k.fail(ofIncarnation, "%s gave device %s uid %d, but it had uid %d before",
			source, describe.Device(dev), uid, was)
	case !known:
		k.Owners[dev] = uid
	}
}
