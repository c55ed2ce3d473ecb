package notify

import (
	"parley/core/chat"
	"parley/core/replica/internal/part"
)

// Host is the interface through which the notifier reads the replica's state, proposes entries and sends push
// notifications.
type Host interface {
	part.Host

	// Decides reports whether this replica believes that it is the leader, and may propose entries.
	Decides() bool
	// ConfirmLead requests a read index. The host later calls LeadConfirmed or LeadUnconfirmed.
	ConfirmLead()
	// Broadcasting reports whether the server is busy delivering a message to many clients.
	Broadcasting() bool

	// LocalTime returns this server's date and the UTC offset of a zone in minutes, or fallback if the zone is
	// unknown. If known is false, the clock has to be read first.
	LocalTime(zone string, fallback int) (date int64, offset int, known bool)
	// EndLocalTimes is called after a pass over all subscriptions. If any call to LocalTime had no result, the host
	// reads the wall clock and then calls Wake.
	EndLocalTimes()
	// FetchTexts reads the messages of the alerts from the store, and takes ownership of the slice. The host later
	// calls Wake, and TextFetched for each message that is still valid. It may ignore the request.
	FetchTexts([]chat.Alert)

	// Send passes a request to the shell, which responds with a NotificationDone.
	Send(Notification)
}
