package check

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/session"
	"parley/sim/internal/chatmodel"
	"parley/sim/internal/describe"
	"parley/sim/internal/view"
	"parley/sim/plan"
)

// The "notifications" checker verifies the notification guarantee (G18). Package chatmodel determines which messages
// notify which users. This file tracks what the push services have accepted and what still has to be sent.
// notifications_requests.go checks each request against the log, and package service enforces the deadlines. The checker
// reads neither core's alerts nor its subscriptions.

const ofNotifications = "notifications"

// Coverage points that simulation runs also use to trigger faults.
const (
	NotificationSent     plan.Mark = "notification sent"
	NotificationAccepted plan.Mark = "notification accepted, and the position not committed yet"
)

const (
	notifiedAgain    plan.Mark = "notification repeated by another leader"
	notifiedLate     plan.Mark = "notification of a message from an earlier term"
	notifiedRetry    plan.Mark = "notification sent after a failure"
	notifiedShort    plan.Mark = "notification shortened"
	notifiedSummary  plan.Mark = "summary sent"
	notifiedHidden   plan.Mark = "notification without its text"
	notifiedEdit     plan.Mark = "notification of an edited message"
	notifiedReply    plan.Mark = "notification of a reply in a thread"
	notifiedSilenced plan.Mark = "notification sent after a pause or quiet hours"
	notifiedDeposed  plan.Mark = "notification sent by a deposed leader"
	notifiedRestored plan.Mark = "notification sent by a restored cluster"
	subscriptionGone plan.Mark = "subscription ends because its push service says so"
	testNotified     plan.Mark = "test notification accepted"
)

// The limits that docs/internals/rules/notifications.md promises. They are not imported from core, where they could be
// wrong.
const (
	alertRetention = 7 * Day
	// If more than this number of conversations have pending notifications, the device gets one summary instead.
	maxSeparateConversations = 3
	// Notifications for several conversations are also merged into a summary once one has waited this many times the
	// push delay.
	summaryAfterDelays = 30
	clockReadingMaxAge = 10 * time.Second
	// minPushInterval is the minimum interval between requests for one subscription, and the first backoff after a
	// failure.
	minPushInterval = time.Second
	maxBackoff      = 5 * time.Minute // the backoff doubles up to this limit
)

func notificationsChecker() Checker {
	return Checker{
		Name:   ofNotifications,
		Demand: "every unread message that is due reaches the push service, and none goes to a closed or unauthorized device",
		Marks: []plan.Mark{NotificationSent, NotificationAccepted, notifiedAgain, notifiedLate, notifiedRetry,
			notifiedShort, notifiedSummary,
			notifiedHidden, notifiedEdit, notifiedReply, notifiedSilenced, notifiedDeposed, notifiedRestored,
			subscriptionGone, testNotified},
		Begin: func(k *Checks) Hooks {
			if !k.w.Plan().HasNotifications() {
				return Hooks{}
			}
			k.notify = &notifyCheck{k: k, acceptedByDevice: map[chat.DeviceID]acceptedNotifications{}}
			return Hooks{Output: k.notify.updateSenderFacts, Replying: k.notify.stepped, Committed: k.notify.committed,
				Answered: k.notify.answered}
		},
	}
}

type notifyCheck struct {
	k       *Checks
	senders [plan.MaxMachines + 1]senderFacts
	// acceptedByDevice holds the push notifications that any server has seen a push service accept. It is never
	// iterated, so map order can't affect determinism.
	acceptedByDevice  map[chat.DeviceID]acceptedNotifications
	goneSubscriptions []uint64 // subscriptions that a push service has reported as gone
}

// acceptedNotifications lists the notifications that a push service has accepted.
type acceptedNotifications []replica.Content

// covers reports whether one of the accepted push notifications already tells the user about an alert's message. That
// can be a summary that includes the message, or a notification for the same or a later message of its conversation.
func (h acceptedNotifications) covers(alert *chatmodel.Alert) bool {
	return slices.ContainsFunc(h, func(c replica.Content) bool {
		return alert.Index <= c.Index && (c.Kind == replica.SummaryContent || c.Conversation == alert.Conversation)
	})
}

// senderFacts is what the checker knows about one server as a sender of push notifications, since that server last
// started. Times are on that server's clock.
type senderFacts struct {
	incarnation      int
	now              time.Duration
	recentLogLengths []logLength // oldest first
	readings         []clockReading
	inFlight         []openPushRequest
	justAccepted     replica.Notification // the notification whose acceptance the current step has received

	applied   raft.Index // the applied index after the current step
	appliedAt time.Duration

	term              raft.Term            // the term that the server leads, or 0
	clusterTimeOffset time.Duration        // cluster time minus the server's clock
	subscriptions     []*subscriptionFacts // state per subscription in the current term
}

// logLength records how long the committed log was, and the time of the server's last step at which it had that length.
type logLength struct {
	entries int
	until   time.Duration
}

// clockReading is a wall clock reading that a server's I/O layer has passed to its replica.
type clockReading struct {
	date int64
	at   time.Duration
}

type openPushRequest struct {
	replica.Notification
	subscription *subscriptionFacts // nil for a test notification
}

// subscriptionFacts records the requests that one leader has sent for one push subscription, and their results.
type subscriptionFacts struct {
	subscription            uint64
	requestInFlight, failed bool
	wasTooLong              bool // the push service has rejected a payload as too long
	notBefore               time.Duration
	accepted                acceptedNotifications
	backoff                 time.Duration // the backoff after the last request, if that request failed
	failedMessageIndex      uint64        // the log index of the message in the failed request
}

func (s *senderFacts) subscriptionFor(subscription uint64) *subscriptionFacts {
	i := slices.IndexFunc(s.subscriptions, func(t *subscriptionFacts) bool { return t.subscription == subscription })
	if i < 0 {
		i = len(s.subscriptions)
		s.subscriptions = append(s.subscriptions, &subscriptionFacts{subscription: subscription})
	}
	return s.subscriptions[i]
}

// updateSenderFacts records a step's input. It runs before the entries that the step commits are added to the log.
func (n *notifyCheck) updateSenderFacts(step view.Step) {
	v := step.Server
	s := &n.senders[v.ID]
	if s.incarnation != v.Life {
		*s = senderFacts{incarnation: v.Life}
	}
	s.now = n.k.w.LocalTime(v)
	s.justAccepted = replica.Notification{}
	if last := len(s.recentLogLengths) - 1; last >= 0 && s.recentLogLengths[last].entries == len(n.k.Log) {
		s.recentLogLengths = s.recentLogLengths[:last]
	}
	s.recentLogLengths = append(s.recentLogLengths, logLength{len(n.k.Log), s.now})
	for s.now-s.recentLogLengths[0].until > maxLeaderStaleness {
		s.recentLogLengths = s.recentLogLengths[1:]
	}
	if s.applied != v.Status.Applied {
		s.applied = v.Status.Applied
		s.appliedAt = s.now
	}
	if s.term != v.LeaderTerm() {
		s.term = v.LeaderTerm()
		s.clusterTimeOffset = time.Duration(v.Status.Raft.Last.Time) - s.now
		s.subscriptions = nil
	}
	switch in := step.In.(type) {
	case replica.ClockRead:
		s.readings = slices.DeleteFunc(append(s.readings, clockReading{in.Date, s.now}), func(r clockReading) bool {
			return s.now-r.at > clockReadingMaxAge
		})
	case replica.NotificationDone:
		n.recordResult(v, s, &in)
	}
}

// recordResult records a push service's response.
func (n *notifyCheck) recordResult(v *view.Server, s *senderFacts, in *replica.NotificationDone) {
	i := slices.IndexFunc(s.inFlight, func(r openPushRequest) bool { return r.ID == in.ID })
	// The request violated a rule and was not recorded, but the run continues because this checker is disabled.
	if i < 0 {
		return
	}
	r := s.inFlight[i]
	t := s.inFlight[i].subscription
	s.inFlight = slices.Delete(s.inFlight, i, i+1)
	if in.Outcome == replica.Accepted {
		s.justAccepted = r.Notification
	}
	if t == nil {
		return
	}
	t.requestInFlight = false
	t.failed = in.Outcome == replica.Failed
	t.wasTooLong = t.wasTooLong || in.Outcome == replica.TooLong
	switch in.Outcome {
	case replica.Accepted:
		n.k.reporter.Mark(NotificationAccepted, v.Name)
		t.accepted = append(t.accepted, r.Content)
		n.acceptedByDevice[r.Device] = append(n.acceptedByDevice[r.Device], r.Content)
		t.notBefore = s.now + minPushInterval
		t.backoff = 0
	case replica.Gone:
		n.goneSubscriptions = append(n.goneSubscriptions, t.subscription)
		t.notBefore = s.now + alertRetention
	case replica.Failed:
		// The leader may have had nothing to send in the meantime, which resets its backoff.
		if t.failedMessageIndex != r.Content.Index {
			t.backoff = 0
		}
		t.failedMessageIndex = r.Content.Index
		t.backoff = min(max(minPushInterval, 2*t.backoff), maxBackoff)
		t.notBefore = s.now + max(t.backoff, in.RetryAfter)
	}
}

// unsentAlerts returns the alerts that still have to be sent to a push subscription, except for those that have expired
// by the given cluster time.
func (n *notifyCheck) unsentAlerts(sub *chatmodel.Subscription, pos uint64, now time.Duration) (list []*chatmodel.Alert) {
	for _, alert := range sub.Alerts(pos) {
		if sub.IsPending(alert) && now-time.Duration(alert.Time) < alertRetention && !n.acceptedByDevice[sub.Device.ID].covers(alert) {
			list = append(list, alert)
		}
	}
	return list
}

// committed verifies that a push subscription's stored position in the log advances only past alerts that no longer
// need sending, because no later leader looks at alerts before that position.
func (n *notifyCheck) committed(e *raft.Entry) {
	k := n.k
	m := n.k.Ledger.Model
	req, _ := k.RequestAt(e.Index)
	c, ok := req.Command.(chat.Notified)
	if !ok || k.rewinding {
		return
	}
	k.Looked(ofNotifications)
	for _, item := range c.Items {
		i := slices.IndexFunc(m.Subscriptions(), func(sub *chatmodel.Subscription) bool {
			return sub.ID == item.Subscription
		})
		if i < 0 {
			continue
		}
		sub := m.Subscriptions()[i]
		if owed := n.unsentAlerts(sub, chatmodel.Now, time.Duration(e.Time)); len(owed) > 0 && owed[0].Index <= item.Through {
			k.fail(ofNotifications,
				"a push subscription skipped a message that no push service accepted\nentry %d advanced the subscription of device %s to %d\nthe message is %s",
				e.Index, deviceText(sub.Device.ID),
				item.Through, m.AlertText(owed[0]))
		}
		k.markIf(item.Gone, subscriptionGone)
		if item.Gone && !slices.Contains(n.goneSubscriptions, sub.ID) {
			k.fail(ofNotifications,
				"a push subscription was removed, although its push service did not report it as gone\nentry %d removed the subscription of device %s",
				e.Index, deviceText(sub.Device.ID))
		}
	}
}

// answered verifies that a test notification succeeds if and only if its push service has accepted it.
func (n *notifyCheck) answered(a Response) {
	if _, test := a.Call.Query.(replica.TryNotify); !test {
		return
	}
	done := &n.senders[a.Server.ID].justAccepted
	accepted := done.Content.Kind == replica.TrialContent && done.Device == chat.DeviceID(a.Call.Device)
	n.k.markOn(accepted, testNotified, a.Server.Name)
	if applied := a.Reply.Class == session.Applied; applied != accepted && a.Reply.Class != session.NotApplied {
		n.k.fail(ofNotifications,
			"n%d reported a different result for a test notification from the push service\nresponse: %s; accepted by the service: %t",
			a.Server.ID, cmp.Or(a.Reply.Code, "done"), accepted)
	}
}

// PendingNotification describes a message up to the entry upTo that still has to be sent to a push service, or returns "".
// It ignores the service or endpoint named by except, and accounts that have paused notifications or are in quiet hours
// at one of the dates.
func (k *Checks) PendingNotification(upTo uint64, except string, dates ...int64) string {
	m := k.Ledger.Model
	if m.PushUnconfirmed(chatmodel.Now, k.w.Epoch()) {
		return ""
	}
	for _, sub := range m.Subscriptions() {
		// Allow for cluster time advancing after the last entry.
		owed := k.notify.unsentAlerts(sub, chatmodel.Now, time.Duration(k.Log[len(k.Log)-1].Time)+10*time.Minute)
		silent := slices.ContainsFunc(dates, func(date int64) bool {
			return sub.Device.Account.IsInQuietPeriod(chatmodel.Now, date)
		})
		service := m.PushService(sub.Endpoint, chatmodel.Now).Name
		excepted := service == except || sub.Endpoint == except
		if len(owed) > 0 && owed[0].Index <= upTo && !excepted && !silent {
			return fmt.Sprintf("the message is %s\nit is due for device %s, at %s",
				m.AlertText(owed[0]), deviceText(sub.Device.ID), service)
		}
	}
	return ""
}

func deviceText(id chat.DeviceID) string { return describe.Device(session.DeviceID(id)) }
