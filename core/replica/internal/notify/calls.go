package notify

import (
	"slices"

	"parley/core/chat"
)

// KeepSpare stores a pre-generated random key, which ProposeKey can later propose as the cluster's Web Push key.
func (n *Notifier) KeepSpare(key chat.PushKey) { n.spareKey = key }

// NeedsKey reports whether the cluster has no push key yet and this replica can propose one.
func (n *Notifier) NeedsKey(h Host) bool {
	return isSender(h) && h.Chat().WebPush().Key == (chat.PushKey{}) && n.spareKey != (chat.PushKey{})
}

// ProposeKey proposes the spare key as the cluster's push key. NeedsKey must be true.
func (n *Notifier) ProposeKey(h Host) { h.Propose(chat.SetPushKey{Key: n.spareKey, Epoch: h.Epoch()}) }

// TestCaller identifies a call that is waiting for the result of a test notification.
type TestCaller struct{ Conn, ID uint64 }

// JoinTest adds a call to the test that is already running for a subscription. It returns false if there is no such
// test, or if too many calls are waiting for it.
func (n *Notifier) JoinTest(h Host, sub *chat.Subscription, t TestCaller) bool {
	i := slices.IndexFunc(n.requests, func(r request) bool { return r.subscription == sub.ID && r.testers != nil })
	if i < 0 || len(n.requests[i].testers) >= h.Limits().PushTesters {
		return false
	}
	n.requests[i].testers = append(slices.Clip(n.requests[i].testers), t)
	return true
}

// IsSaturated reports whether a push service has reached the limit for open requests.
func (n *Notifier) IsSaturated(h Host, service string) bool {
	return n.findOrAddService(service).inFlight >= h.Limits().PushesPerService
}

// StartTest sends a test notification. Unlike alerts, tests are sent by any replica.
func (n *Notifier) StartTest(h Host, uid chat.UID, sub *chat.Subscription, t TestCaller) {
	n.startNotification(h, uid, sub, Content{Kind: TrialContent}, true, []TestCaller{t})
}
