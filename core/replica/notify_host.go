package replica

import (
	"cmp"
	"fmt"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica/internal/notify"
	"parley/core/row"
)

// notifier combines the push notifier with the store read that fetches the texts of its notifications. It implements
// the reader interface.
type notifier struct {
	notify.Notifier
	texts alertTextRead
}

// alertTextRead is a read from the store that fetches the message texts for pending push notifications.
type alertTextRead struct {
	storeRead
	alerts []chat.Alert // never modified, so clones can share it
}

func newNotifier(cfg *Config) notifier { return notifier{Notifier: notify.New(cfg.HoldCalls)} }

func (n *notifier) deposed() {
	n.StepDown()
	n.texts = alertTextRead{}
}

func (n *notifier) installed() {
	n.SnapshotInstalled()
	n.texts = alertTextRead{}
}

func (n *notifier) clone() notifier { return notifier{n.Clone(), n.texts} }

func (n *notifier) summary() string {
	if s := n.Summary(); s != "" {
		return fmt.Sprint(s, " ", n.texts.id)
	}
	return ""
}

// These methods implement the reader interface. needs returns no requirement, because take validates each message
// separately. Any texts that are still missing are requested again in the next round.
func (n *notifier) pending() *storeRead            { return &n.texts.storeRead }
func (n *notifier) needs() need                    { return need{} }
func (n *notifier) overtaken(*Machine, raft.Index) {}

func (n *notifier) take(m *Machine, v view, _ *Output) {
	asked := n.texts.alerts
	n.texts.alerts = nil
	n.Wake()
	for _, alert := range asked {
		own, ok := v.splitOffRanges(m, len(alertRanges(&alert)), need{conversation: alert.Conversation, from: alert.Seq})
		if !ok {
			continue
		}
		msg, err := revisedMessage(m, own.current())
		if err != nil {
			m.stop("read message %d of conversation %d: %v; verify the store", alert.Seq, alert.Conversation, err)
			return
		}
		n.TextFetched(m.notifyHost(), &alert, &msg)
	}
}

// alertRanges returns the ranges that contain an alert's message, followed by those of its latest revision.
func alertRanges(alert *chat.Alert) []row.Range {
	return append([]row.Range{chat.MessageAt(alert.Message)},
		chat.RevisionRanges(alert.Conversation, alert.Seq, alert.Seq)...)
}

// revisedMessage decodes the rows read for alertRanges into the message with its current text.
func revisedMessage(m *Machine, rows []row.Row) (chat.Message, error) {
	if len(rows) == 0 {
		return chat.Message{}, errRowMissing
	}
	msg, err := chat.MessageOf(rows[0])
	revisions, revisionErr := chat.RevisionsOf(rows[1:])
	return m.chat.Edits().WithRevisions(msg, revisions), cmp.Or(err, revisionErr)
}

// notifyHost gives the push notifier access to the replica, by implementing notify.Host.
type notifyHost struct{ host }

func (m *Machine) notifyHost() notifyHost { return notifyHost{host{m}} }

func (h notifyHost) ConfirmLead()        { h.m.askRead(h.m.now, pendingRead{forNotifier: true}) }
func (h notifyHost) Broadcasting() bool  { return h.m.now < h.m.door.broadcastUntil }
func (h notifyHost) EndLocalTimes()      { h.m.wall.EndLocalTimes() }
func (h notifyHost) Send(n Notification) { h.m.out.Notifications = append(h.m.out.Notifications, n) }

func (h notifyHost) LocalTime(zone string, fallback int) (date int64, offset int, known bool) {
	return h.m.wall.LocalTime(h.m.clockHost(), zone, fallback)
}

func (h notifyHost) FetchTexts(alerts []chat.Alert) {
	m := h.m
	if m.notifier.texts.id != 0 {
		return
	}
	var ranges []row.Range
	for i := range alerts {
		ranges = append(ranges, alertRanges(&alerts[i])...)
	}
	m.notifier.texts = alertTextRead{m.startRead(ranges, m.out), alerts}
}

// The following code defines the types that the replica and its shell exchange about push notifications. The shell encrypts and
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
