package check

import (
	"fmt"
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/chatmodel"
	"parley/sim/internal/describe"
	"parley/sim/internal/timing"
	"parley/sim/internal/view"
	"parley/sim/plan"
)

// This file adds a rule to the "notifications" checker: each request must be correct for the entries that its server
// has applied, and those entries must be recent enough.

// maxLeaderStaleness is how long, on its own clock, a deposed leader may be unaware of entries that its successor has
// committed.
const maxLeaderStaleness = 2 * timing.HoldCalls

// outgoingPushRequest is a push request that is about to leave a server, with the context needed to check it.
type outgoingPushRequest struct {
	*notifyCheck
	*replica.Notification
	m      *chatmodel.Model
	server *view.Server
	s      *senderFacts
	pos    uint64
	sub    *chatmodel.Subscription
}

func (n *notifyCheck) stepped(step view.Step) {
	v := step.Server
	for i := 0; i < len(v.Out.Notifications) && !n.k.reporter.Failed(); i++ {
		n.k.Looked(ofNotifications)
		x := outgoingPushRequest{notifyCheck: n, Notification: &v.Out.Notifications[i], m: n.k.Ledger.Model, server: v,
			s: &n.senders[v.ID], pos: uint64(v.Status.Applied)}
		if rule, why := x.findViolation(); rule != "" {
			n.k.fail(ofNotifications, "n%d %s\nit has applied %d entries, and sent %s\n%s",
				v.ID, rule, x.pos, describe.Notification(x.Notification), why)
		}
	}
}

// findViolation returns the first rule that the request violates, and the evidence. If there is none, it records the
// request.
func (x *outgoingPushRequest) findViolation() (rule, why string) {
	d := x.m.AnyDevice(x.Device)
	switch x.sub = d.Subscription(x.pos); {
	case x.m.PushOff(x.pos):
		return "sent a notification while the push setting is off", ""
	case x.m.PushUnconfirmed(x.pos, x.k.w.Epoch()):
		return "sent a notification from a restored cluster before an operator confirmed the restore", ""
	case !d.MayRead(x.pos):
		return "notified a device that is closed or fenced", ""
	case x.sub == nil:
		return "notified a device that has no push subscription", ""
	}
	service := x.m.PushService(x.sub.Endpoint, x.pos)
	want := replica.Notification{ID: x.ID, Account: d.Account.UID, Device: d.ID, Service: service.Name,
		Trusted: service.Added, Endpoint: x.sub.Endpoint,
		PublicKey: x.sub.PublicKey, Auth: x.sub.Auth, Page: x.sub.Page, Key: x.m.PushKey(x.pos),
		Short: x.Short, Content: x.Content}
	want.Content.Badge = x.m.BadgeCount(d.Account, x.pos)
	if *x.Notification != want {
		return "sent a notification with the wrong address, key or badge", describe.Mismatch(*x.Notification, want)
	}
	if x.Content.Kind == replica.TrialContent {
		x.s.inFlight = append(x.s.inFlight, openPushRequest{Notification: *x.Notification})
		return "", ""
	}
	for _, check := range []func() (string, string){x.checkTiming, x.checkContent, x.checkAgainstPendingAlerts} {
		if rule, why = check(); rule != "" {
			return rule, why
		}
	}
	x.record()
	return "", ""
}

func (x *outgoingPushRequest) checkTiming() (rule, why string) {
	s := x.s
	t := x.s.subscriptionFor(x.sub.ID)
	a := x.sub.Device.Account
	settings := a.NotifySettings(x.pos)
	switch {
	case s.term == 0:
		return "sent a notification, although it is not the leader", ""
	case int(x.pos) < s.recentLogLengths[0].entries:
		return "sent a notification based on stale state",
			fmt.Sprintf("%d entries were already committed %v earlier, by its own clock",
				s.recentLogLengths[0].entries, maxLeaderStaleness)
	case t.requestInFlight:
		return "has two concurrent requests for one push subscription", ""
	case s.now < t.notBefore:
		return "sent a notification too soon after the push service's last response",
			fmt.Sprint("it should have waited another ", t.notBefore-s.now)
	case s.isInQuietPeriod(a, x.pos):
		return "sent a notification while notifications were paused or during quiet hours",
			fmt.Sprintf("the settings are %s, and its wall clock read %v", describe.Value(settings), s.readings)
	}
	return "", ""
}

// isInQuietPeriod reports whether an account has a pause or quiet hours that no recent clock reading rules out.
func (s *senderFacts) isInQuietPeriod(a *chatmodel.Account, pos uint64) bool {
	settings := a.NotifySettings(pos)
	awake := func(r clockReading) bool {
		return s.now-r.at <= clockReadingMaxAge && !a.IsInQuietPeriod(pos, r.date+(s.now-r.at).Milliseconds())
	}
	return (settings.PausedUntil != 0 || settings.QuietFrom != settings.QuietTo || settings.QuietDays != 0) &&
		!slices.ContainsFunc(s.readings, awake)
}

// age returns bounds for the age of a message, in cluster time, as the server may compute it. The server extrapolates
// from the last entry that it has applied.
func (x *outgoingPushRequest) age(alert *chatmodel.Alert) (least, most time.Duration) {
	s := x.s
	sentAt := time.Duration(alert.Time)
	return time.Duration(x.k.Log[x.pos-1].Time) + s.now - s.appliedAt - sentAt, s.now + s.clusterTimeOffset - sentAt
}

// alert returns the newest alert that the request covers, or nil.
func (x *outgoingPushRequest) alert() *chatmodel.Alert {
	list := x.sub.Alerts(x.pos)
	if i := slices.IndexFunc(list, func(alert *chatmodel.Alert) bool {
		return alert.Index == x.Content.Index
	}); i >= 0 {
		return list[i]
	}
	return nil
}

// whyNotSendable returns the rule that forbids sending an alert now, or "" if the server may send it.
func (x *outgoingPushRequest) whyNotSendable(alert *chatmodel.Alert) (rule, why string) {
	switch least, most := x.age(alert); {
	case x.m.SuppressionReason(alert, x.pos) != "":
		return "sent a notification for a message that is read, deleted or not for that account",
			x.m.SuppressionReason(alert, x.pos)
	case most < x.m.PushDelay(x.pos):
		return "sent a notification before the message's delay had passed",
			fmt.Sprintf("the message is %v old, and the delay is %v",
				most, x.m.PushDelay(x.pos))
	case least >= alertRetention:
		return "sent a notification for a message that is too old", fmt.Sprintf("the message is %v old", least)
	case x.s.subscriptionFor(x.sub.ID).accepted.covers(alert):
		return "resent a notification that it saw accepted in this term", ""
	}
	return "", ""
}

func (x *outgoingPushRequest) checkContent() (rule, why string) {
	alert := x.alert()
	got := x.Content
	if alert == nil {
		return "sent a notification for a message that is not pending for that subscription",
			"the message never called for a notification, or the subscription has advanced past it"
	}
	if rule, why = x.whyNotSendable(alert); rule != "" {
		return rule, "the message is " + x.m.AlertText(alert) + "\n" + why
	}
	if x.Short && !x.s.subscriptionFor(x.sub.ID).wasTooLong {
		return "shortened a notification, although the push service has rejected none as too long", ""
	}
	want := x.m.NotificationContent(alert, x.pos)
	if got.Kind == replica.SummaryContent {
		want = replica.Content{Kind: replica.SummaryContent, Index: alert.Index}
	}
	want.Messages = got.Messages
	want.Conversations = got.Conversations
	want.Badge = got.Badge
	if got != want {
		return "sent a notification whose text differs from what the account may see", describe.Mismatch(got, want)
	}
	return "", ""
}

// checkAgainstPendingAlerts verifies that a push request covers the right messages, and is a summary exactly when it
// should be. Some pending alerts are certainly due. Others are only possibly due, because they may have been skipped,
// or accepted in an earlier term.
func (x *outgoingPushRequest) checkAgainstPendingAlerts() (rule, why string) {
	got := &x.Content
	delay := x.m.PushDelay(x.pos)
	var surely, possibly dueAlerts
	for _, alert := range x.sub.Alerts(x.pos) {
		if rule, _ := x.whyNotSendable(alert); rule != "" {
			continue
		}
		least, most := x.age(alert)
		if got.Kind == replica.SummaryContent || alert.Conversation == got.Conversation {
			possibly.add(alert, most >= summaryAfterDelays*delay)
		}
		if least >= delay && most < alertRetention && x.sub.IsPending(alert) {
			surely.add(alert, least >= summaryAfterDelays*delay)
			if alert.Index > got.Index && (got.Kind == replica.SummaryContent || alert.Conversation == got.Conversation) {
				return "omitted a newer message that is due from a notification", "it is " + x.m.AlertText(alert)
			}
		}
	}
	switch {
	case got.Kind == replica.MessageContent && surely.needsSummary():
		return "sent individual notifications, expected one summary", fmt.Sprintf("pending conversations: %d",
			surely.conversations)
	case got.Kind == replica.SummaryContent && !possibly.needsSummary():
		return "sent a summary, expected individual notifications", fmt.Sprintf("pending conversations: %d",
			possibly.conversations)
	case got.Conversations < 1 || got.Conversations > len(possibly.conversations) || got.Messages < got.Conversations ||
		got.Messages > possibly.messages:
		return "sent a notification with wrong counts",
			fmt.Sprintf("at most %d messages are pending, in conversations %d",
				possibly.messages, possibly.conversations)
	}
	return "", ""
}

type dueAlerts struct {
	messages      int
	conversations []chat.ConversationID
	isOverdue     bool
}

func (b *dueAlerts) add(alert *chatmodel.Alert, late bool) {
	b.messages++
	b.isOverdue = b.isOverdue || late
	if !slices.Contains(b.conversations, alert.Conversation) {
		b.conversations = append(b.conversations, alert.Conversation)
	}
}

func (b *dueAlerts) needsSummary() bool {
	return len(b.conversations) > maxSeparateConversations || (len(b.conversations) > 1 && b.isOverdue)
}

// record stores a valid push request as in flight, and records the coverage points that it reaches.
func (x *outgoingPushRequest) record() {
	t := x.s.subscriptionFor(x.sub.ID)
	alert := x.alert()
	c := &x.Content
	t.requestInFlight = true
	x.s.inFlight = append(x.s.inFlight, openPushRequest{*x.Notification, t})
	mark := func(condition bool, m plan.Mark) { x.k.markOn(condition, m, x.server.Name) }
	mark(true, NotificationSent)
	mark(x.acceptedByDevice[x.Device].covers(alert), notifiedAgain)
	mark(x.k.Log[alert.Index-1].Term < x.s.term, notifiedLate)
	mark(t.failed, notifiedRetry)
	mark(x.Short, notifiedShort)
	mark(c.Kind == replica.SummaryContent, notifiedSummary)
	mark(c.Kind == replica.MessageContent && c.Text == "", notifiedHidden)
	mark(c.Text != "" && c.Text != alert.Body, notifiedEdit)
	mark(c.Root != 0, notifiedReply)
	mark(x.sub.Device.Account.IsInQuietPeriod(alert.Index, alert.Date), notifiedSilenced)
	mark(x.k.Log[len(x.k.Log)-1].Term > x.s.term, notifiedDeposed)
	mark(x.k.w.Epoch() > 1, notifiedRestored)
}
