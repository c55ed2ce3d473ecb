package replica

import (
	"parley/core/chat"
	"parley/core/replica/internal/notify"
)

// This file defines the types that the replica and its shell exchange about push notifications. The shell encrypts and
// sends them, and makes no decisions.

// SpareKey is a random key that the shell provides after each start. It becomes the cluster's push key if the cluster
// needs its first one.
type SpareKey struct{ Key chat.PushKey }

// NotificationDone reports the Outcome of the Notification with the same ID. RetryAfter is the delay that the service
// requested, or 0. Why is a human-readable explanation of a failure, and never contains the endpoint's path.
type NotificationDone notify.NotificationDone

func (SpareKey) isInput()         {}
func (NotificationDone) isInput() {}

// Notification asks the shell to send Content to a push service. The shell starts the request immediately, because
// permissions have just been checked, and gives up after the duration that the Timeout method returns. It responds with
// a NotificationDone and leaves retries to the replica.
//
// Trusted means that the operator configured the service's host, so its address may be private. Short means that the
// service has rejected a longer payload.
type Notification = notify.Notification

// Content is the payload of a notification. It describes the newest message that the notification represents, and
// counts the Messages and Conversations. For a summary, only the message's Index is set. Text and Date are empty if the
// user hides message texts.
type Content = notify.Content

// ContentKind is the kind of a notification.
type ContentKind = notify.ContentKind

// The kinds of Content.
const (
	MessageContent = notify.MessageContent // messages in one conversation
	SummaryContent = notify.SummaryContent // messages in several conversations
	TrialContent   = notify.TrialContent   // the result of TryNotify
)

// NotificationOutcome is the result of a request to a push service.
type NotificationOutcome = notify.NotificationOutcome

// The results of a request to a push service.
const (
	Accepted = notify.Accepted // the service will deliver the notification
	Gone     = notify.Gone     // the subscription is no longer valid
	TooLong  = notify.TooLong  // the payload is too large
	Failed   = notify.Failed   // any other error. The service may still have accepted the notification
	Dropped  = notify.Dropped  // the service has discarded the notification. It counts as failed, but is not retried
)

// WebPushStatus reports whether Web Push is Off, how many alerts are Waiting, and the state of the push Services.
// Unconfirmed means that the cluster was restored and sends nothing until chat.ConfirmRestore.
type WebPushStatus = notify.WebPushStatus

// ServiceStatus describes one push service. Except for Subscriptions, it covers only the requests that this replica
// has sent since it started.
//
// FailingFor is the time from the first to the last failure since the last success, and Failure is the last reason.
// Both are reset once nothing has failed for a while. FailingFor is also zero if only one of several accounts at the
// service is affected.
type ServiceStatus = notify.ServiceStatus
