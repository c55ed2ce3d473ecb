package notify

import (
	"time"

	"parley/core/chat"
	"parley/core/replica/internal/part"
)

// Host is the interface through which the notifier reads the replica's state, proposes entries and sends push
// notifications.
type Host interface {
	part.Host

	// MayPropose reports whether this replica believes that it is the leader, and may propose entries.
	MayPropose() bool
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

// The types in this file are exchanged with the shell, which encrypts and sends, and makes no decisions.

// NotificationDone is the result of a Notification.
type NotificationDone struct {
	ID         uint64
	Outcome    NotificationOutcome
	RetryAfter time.Duration // the delay that the service has requested, or 0
	Why        string        // human-readable reason; never contains the endpoint's path
}

// Notification asks the shell for one request to a push service. The shell must start the request immediately, because
// permissions were only just checked, and must abort it after Timeout. Only the replica retries.
type Notification struct {
	ID      uint64
	Account chat.UID
	Device  chat.DeviceID

	Service         string // the name of the push service
	Endpoint        string
	PublicKey, Auth string
	Page            string
	Key             chat.PushKey
	Trusted         bool // the operator has allowed the host, so it may have a private address
	Short           bool // use a short payload, because the service has rejected a longer one

	Content Content
}

// Timeout returns how long the shell waits for the push service. It is shorter for a test, because a user is waiting
// for the result.
func (n *Notification) Timeout() time.Duration {
	if n.Content.Kind == TrialContent {
		return 3 * time.Second
	}
	return 10 * time.Second
}

// Content is the payload of a notification.
type Content struct {
	Kind ContentKind

	// The following fields describe the newest message that the notification covers. A summary sets only Index.
	Conversation chat.ConversationID
	Seq          uint64
	// Root is the sequence number of the thread's first message if the message appears only in that thread, and 0
	// otherwise.
	Root   uint64
	Index  uint64
	Date   int64  // 0 if the text is hidden
	Room   string // the name of the room or group; empty in a direct conversation
	Author string // the author's name as shown in the notification
	Text   string // the start of the message; empty if the text is hidden

	// Messages and Conversations count the messages and conversations that the notification covers.
	Messages, Conversations int
	Badge                   uint64
}

// ContentKind is the type of a notification.
type ContentKind uint8

// The kinds of Content.
const (
	MessageContent ContentKind = iota + 1
	SummaryContent             // summarises several conversations
	TrialContent
)

// NotificationOutcome is the result of a request to a push service.
type NotificationOutcome uint8

// The possible results of a request to a push service.
const (
	Accepted NotificationOutcome = iota + 1
	Gone                         // the subscription is no longer valid
	TooLong
	Failed  // any other error; the service may still have accepted the request
	Dropped // the service has discarded the notification, so it counts as failed but is not retried
)

// WebPushStatus describes the state of Web Push on one replica.
type WebPushStatus struct {
	Off         bool
	Unconfirmed bool // the cluster was restored, and sends nothing until chat.ConfirmRestore
	Waiting     int  // number of pending alerts across all accounts
	Services    []ServiceStatus
}

// ServiceStatus describes one push service. Except for Subscriptions, its fields cover only the requests that this
// replica has made since it started, mostly as the leader.
type ServiceStatus struct {
	Name          string
	Subscriptions int

	Accepted, Gone, Failed uint64

	// FailingFor is the time from the first to the last failure since the last success, and Failure is the last reason.
	// Both are reset once nothing has failed for a while. FailingFor is also zero if only one of several accounts at
	// the service has had failures.
	FailingFor time.Duration
	Failure    string
}
