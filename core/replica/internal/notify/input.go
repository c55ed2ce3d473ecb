package notify

import (
	"time"

	"parley/core/chat"
)

// The types in this file are exchanged with the shell, which encrypts and sends, and makes no decisions.

// NotificationDone is the result of a Notification.
type NotificationDone struct {
	ID         uint64
	Outcome    NotificationOutcome
	RetryAfter time.Duration // that the service has asked for; 0: none
	Why        string        // for people. It never has the endpoint's path
}

// Notification asks the shell for one request to a push service. The shell begins it at once, because rights were
// checked just now. It gives up after Timeout. Trying again is left to the replica.
type Notification struct {
	ID      uint64
	Account chat.UID
	Device  chat.DeviceID

	Service         string // see chat.PushService
	Endpoint        string
	PublicKey, Auth string
	Page            string
	Key             chat.PushKey
	Trusted         bool // the operator has named the host, so its address may be private
	Short           bool // the service has refused a longer one

	Content Content
}

// Timeout is how long the shell waits for the push service. Somebody waits for a test.
func (n *Notification) Timeout() time.Duration {
	if n.Content.Kind == OfTest {
		return 3 * time.Second
	}
	return 10 * time.Second
}

// Content is what a notification tells.
type Content struct {
	Kind ContentKind

	// The newest message that it stands for. A summary has only Index.
	Conversation chat.ConversationID
	Seq          uint64
	Root         uint64 // 0 unless the message is shown only in its thread
	Index        uint64
	Date         int64  // 0 if the text is hidden
	Room         string // the name of the room or group; empty in a direct conversation
	Author       string // see chat.State.AuthorLabel
	Text         string // its beginning; empty if it is hidden

	Messages, Conversations int // how many it stands for
	Badge                   uint64
}

// ContentKind says what a notification is of.
type ContentKind uint8

// The kinds of Content.
const (
	OfMessage ContentKind = iota + 1
	OfSummary             // of several conversations
	OfTest
)

// NotificationOutcome says how a request to a push service has ended.
type NotificationOutcome uint8

// The outcomes.
const (
	Accepted NotificationOutcome = iota + 1
	Gone                         // the subscription is of no use any more
	TooLong
	Failed // for any other reason. The service may have taken it all the same
)

// WebPushStatus is what a replica knows of Web Push.
type WebPushStatus struct {
	Off         bool
	Unconfirmed bool // the cluster was restored, and sends nothing until chat.ConfirmRestore
	Waiting     int  // alerts of all accounts
	Services    []ServiceStatus
}

// ServiceStatus is about one push service. All but Subscriptions is what this replica has met in this
// life, mostly as the leader.
type ServiceStatus struct {
	Name          string
	Subscriptions int

	Accepted, Gone, Failed uint64

	// FailingFor is the time from the first to the last of the failures since the last success. Failure is the last
	// reason. Both are zero again once nothing has failed for a while. FailingFor is also zero if only one of several
	// accounts at the service has failed.
	FailingFor time.Duration
	Failure    string
}
