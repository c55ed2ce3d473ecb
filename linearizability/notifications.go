package linearizability

// Of the commands for notifications the specification knows only who may give them. No recorded answer
// shows what they change.

// More kinds of OpAdmin. They are for any account, and have no Name.
const (
	// changes the account's settings, asks for the cluster's key, or subscribes the device
	AdminNotify      = "notify"
	AdminUnsubscribe = "unsubscribe" // a fenced device may give it too, and then takes no lease
)

// RoomNotifyLevel is a kind of OpRoom with which a member chooses what notifies. It also works in a direct
// conversation.
const RoomNotifyLevel = "notify-level"

func (o *operation) aboutNotifications() bool {
	return o.adminKind() == AdminNotify || o.unsubscribes()
}
func (o *operation) unsubscribes() bool { return o.adminKind() == AdminUnsubscribe }
