package linearizability

// For notification commands, the model checks only who may send them. No recorded response shows their effect.

// Kinds of OpAdmin for notifications. Any account may send them, and they have no Name.
const (
	// AdminNotify changes the account's notification settings, requests the cluster's key, or subscribes the device.
	AdminNotify      = "notify"
	AdminUnsubscribe = "unsubscribe" // also allowed for a fenced device, which then takes no lease
)

// RoomNotifyLevel is the kind of OpRoom that sets a member's notification level. It also works in a DM.
const RoomNotifyLevel = "notify-level"

func (o *operation) aboutNotifications() bool {
	return o.adminKind() == AdminNotify || o.unsubscribes()
}
func (o *operation) unsubscribes() bool { return o.adminKind() == AdminUnsubscribe }
