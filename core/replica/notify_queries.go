package replica

import (
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/replica/internal/notify"
	"parley/core/session"
)

// ShowNotify asks for the account's notification settings and the device's push subscription. The response is
// Reply.Notify.
type ShowNotify struct{}

// NotifyState is the response to ShowNotify. Push.NotifyChanged tells the client when to ask again.
type NotifyState struct {
	Settings chat.NotifySettings
	Levels   []chat.ConversationLevel

	// ServerKey is the cluster's public Web Push key. It is empty until a client first requests one with
	// chat.AskPushKey.
	ServerKey string
	// Endpoint is the URL of this device's push subscription, or empty if it has none.
	Endpoint string
	Off      bool
	// Unconfirmed is true if the cluster was restored from a backup and sends no notifications until an operator
	// confirms the restore.
	Unconfirmed bool
	DelayMs     int64
}

func (ShowNotify) price(*Machine) (messages, bytes int) { return 0, 0 }

func (ShowNotify) answer(m *Machine, a asking) {
	w := m.chat.Notifications().WebPush()
	sub, _ := m.chat.Notifications().SubscriptionOf(chat.DeviceID(a.call.Device))
	m.respondNow(a, Reply{Notify: &NotifyState{
		Settings: m.chat.Notifications().Settings(a.uid), Levels: m.chat.Notifications().Levels(a.uid),
		ServerKey: w.Key.Public, Endpoint: sub.Endpoint, Off: w.Off, DelayMs: w.DelayNs() / 1e6,
		Unconfirmed: notify.IsUnconfirmed(m.notifyHost()),
	}})
}

// pushNotifyChanged notifies the accounts whose NotifyState was changed by the last applied entry.
func pushNotifyChanged(m *Machine, out *Output) {
	if !m.feeds.anyLive {
		return
	}
	for _, uid := range slices.Compact(m.outcome.NotifyChanged) {
		m.pushLive(uid, Push{NotifyChanged: true}, out)
	}
	for i := 0; m.outcome.WebPushChanged && i < len(m.feeds.subs); i++ {
		if s := &m.feeds.subs[i]; s.live {
			out.Pushes = append(out.Pushes,
				Push{Conn: s.conn, Sub: s.client, Pos: m.pos(m.applied), NotifyChanged: true})
		}
	}
}

// offerPushKey proposes a pre-generated random key as the cluster's Web Push key, if the cluster has none and a command
// in the batch asks for one. The key's entry then precedes those commands in the log.
func (m *Machine) offerPushKey(batch []waiting) {
	if !m.notifier.NeedsKey(m.notifyHost()) {
		return
	}
	for i := range batch {
		if _, asks := batch[i].call.Command.(chat.AskPushKey); asks {
			m.notifier.ProposeKey(m.notifyHost())
			return
		}
	}
}

// TryNotify asks this server to send a test notification to the device, regardless of the account's settings. The
// response is sent once the push service has responded. If the test fails, Reply.Why gives the reason.
type TryNotify struct{}

// The errors of TryNotify, in addition to chat.PushOff.
const (
	// NotSubscribed means that the device requested a test notification, but its push subscription is missing or has
	// expired.
	// Rejected: turn on notifications in the web app.
	NotSubscribed Code = "E_NOT_SUBSCRIBED"
	// PushFailed means that the push service did not accept a test notification. `Reply.Why` contains the reason.
	// Rejected: try again later. Operators can see the service's responses in `parleyd status`.
	PushFailed Code = "E_PUSH_FAILED"
)

// Each server limits an account's test notifications with a token bucket of this capacity and refill interval.
const (
	pushTestBurst    = 3
	pushTestInterval = 10 * time.Second
)

func (TryNotify) price(*Machine) (messages, bytes int) { return 0, 0 }

func (TryNotify) answer(m *Machine, a asking) {
	refuse := func(code Code, why string) {
		m.reply(a.call, Reply{Class: session.Rejected, Code: string(code), Pos: m.pos(m.applied), Why: why}, a.out)
	}
	n := &m.notifier
	caller := notify.TestCaller{Conn: uint64(a.call.Conn), ID: a.call.ID}
	sub, subscribed := m.chat.Notifications().SubscriptionOf(chat.DeviceID(a.call.Device))
	switch {
	case a.call.Stale:
		// A stale read might not show that the device has been signed out.
		refuse(Code(session.Misuse), "a test cannot be a stale read")
	case m.chat.Notifications().WebPush().Off:
		refuse(Code(chat.PushOff), "the push setting is off")
	case notify.IsUnconfirmed(m.notifyHost()):
		refuse(Code(chat.PushOff),
			"the cluster was restored from a backup, and sends no notifications until an operator confirms the restore")
	case !subscribed:
		refuse(NotSubscribed, "this device has no subscription")
	case n.JoinTest(m.notifyHost(), &sub, caller):
		// Clients retry a query after a short timeout, so a retry joins the test that is in progress.
	case n.IsSaturated(m.notifyHost(), sub.Service.Name):
		refuse(PushFailed, sub.Service.Name+" has not responded to the server's earlier requests yet")
	default:
		if after := m.door.spend(m.now, usage{a.uid, testingPush}, pushTestInterval, pushTestBurst); after != 0 {
			m.refuseFor(a.call, Rate, after, a.out)
			return
		}
		n.StartTest(m.notifyHost(), a.uid, &sub, caller)
	}
}

// notificationDone passes a result to the notifier, and responds to the calls that were waiting for it.
func (m *Machine) notificationDone(in NotificationDone, out *Output) {
	for _, tester := range m.notifier.Done(m.notifyHost(), notify.NotificationDone(in)) {
		respondToPushTest(m, key{Conn(tester.Conn), tester.ID}, &in, out)
	}
}

func respondToPushTest(m *Machine, caller key, in *NotificationDone, out *Output) {
	reply := Reply{Conn: caller.conn, ID: caller.id, Class: session.Rejected, Code: string(PushFailed),
		Pos: m.pos(m.applied), Why: in.Why}
	switch in.Outcome {
	case Accepted:
		reply.Class = session.Applied
		reply.Code = ""
	case Gone:
		reply.Code = string(NotSubscribed)
	}
	m.turns.deliver(m, reply, out)
}
