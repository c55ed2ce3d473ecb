package notify

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/replica/internal/part"
)

// Notifier decides which notifications to send, and when. Its state is not persisted.
type Notifier struct {
	holdCalls time.Duration // replica.Config.HoldCalls

	spare    chat.PushKey
	lastID   uint64
	requests []request // that are out, by id
	services []service // by name

	// The rest is the leader's.
	leading
}

type leading struct {
	targets    []target // by subscription
	texts      messageTexts
	confirming bool          // a read index is asked for
	leadsUntil time.Duration // by the last one that was granted
	lookAt     time.Duration
	commitAt   time.Duration
	next       chat.UID // where the next round begins, so that everybody has a turn at a busy service
}

// New returns a Notifier whose leadership lease lasts twice holdCalls.
func New(holdCalls time.Duration) Notifier { return Notifier{holdCalls: holdCalls} }

// request is a Notification that is out.
type request struct {
	id           uint64
	service      string
	account      chat.UID
	subscription uint64
	conversation chat.ConversationID // 0: a summary, or a test
	message      uint64
	short        bool
	testers      []Tester // the calls that wait for a test
}

// target is how far the leader is with one subscription.
type target struct {
	account      chat.UID
	subscription uint64
	through      uint64   // ahead of Subscription.Through until that is committed
	handed       []handed // behind through
	gone         bool

	request  uint64 // that is out; 0: none
	failures int    // in a row
	short    bool
	sendAt   time.Duration // nothing is sent before
}

// handed says that the service has accepted a conversation's alerts up to a message. Older alerts of other
// conversations may still wait.
type handed struct {
	conversation chat.ConversationID
	message      uint64
}

const (
	lookEvery   = 250 * time.Millisecond // at the alerts, while there are any
	lookAgain   = 10 * time.Millisecond  // after an answer. A round looks at all subscribers, so answers share one
	commitEvery = time.Second

	sendEvery    = time.Second // to one device, and the first pause after a failure
	longestRetry = 5 * time.Minute
	longestWish  = time.Hour // of a service's Retry-After

	// maxRequests bounds those that are out to one service. A dead service holds no more, and takes none
	// from the others.
	maxRequests = 128
	// maxInRound bounds those that begin together. Encrypting a burst of them would keep other people's
	// messages waiting.
	maxInRound = 8
)

// notifies says that this replica is the one to send.
func notifies(h Host) bool {
	return h.Decides() && !h.Chat().WebPush().Off && !IsUnconfirmed(h)
}

// IsUnconfirmed reports whether the cluster was restored from a backup and the operator has not yet confirmed that.
func IsUnconfirmed(h Host) bool {
	w := h.Chat().WebPush()
	return w.Key != (chat.PushKey{}) && w.Epoch != h.Epoch()
}

// Deadline returns the time at which Tend next has work.
func (n *Notifier) Deadline(h Host) time.Duration {
	if h.Chat().AlertCount()+len(n.targets) == 0 || !notifies(h) {
		return part.Never
	}
	return max(n.lookAt, h.Now())
}

func (n *Notifier) soon(at time.Duration) { n.lookAt = min(n.lookAt, at) }

// nextRound is when to go on with notifications that are due. They yield to broadcasts, which need the same processors.
func nextRound(h Host) time.Duration {
	if h.Broadcasting() {
		return h.Now() + 5*lookAgain
	}
	return h.Now() + lookAgain
}

// Tend runs a round through all subscriptions, if one is due.
func (n *Notifier) Tend(h Host) {
	now := h.Now()
	if now < n.Deadline(h) {
		return
	}
	n.lookAt = now + lookEvery
	for i := range n.services {
		n.services[i].begun = 0
	}
	subscribers := h.Chat().Subscribers()
	first, _ := slices.BinarySearch(subscribers, n.next)
	for _, uid := range slices.Concat(subscribers[first:], subscribers[:first]) {
		if len(h.Chat().Alerts(uid)) == 0 {
			continue
		}
		silent := IsSilent(h, uid)
		for _, sub := range h.Chat().Subscriptions(uid) {
			n.serveSubscription(h, uid, &sub, silent)
		}
	}
	h.EndLocalTimes()
	n.fetchTexts(h)
	n.commitNotified(h)
}

// serveSubscription sends the next notification to a device, if there is one and nothing is in the way.
func (n *Notifier) serveSubscription(h Host, uid chat.UID, sub *chat.Subscription, silent bool) {
	alerts := h.Chat().Alerts(uid)
	if alerts[len(alerts)-1].Message <= sub.Through {
		return
	}
	t := n.target(uid, sub)
	if t.gone || t.request != 0 {
		return
	}
	service := n.service(sub.Service.Name)
	blocked := silent || h.Now() < t.sendAt || service.out >= maxRequests || service.begun == maxInRound
	due := dueAlerts(h, t, sub.Device, alerts, blocked)
	if len(due) == 0 || blocked {
		return
	}
	content, complete := n.contentOf(h, uid, due)
	if n.HoldsLease(h) && complete {
		t.request = n.startNotification(h, uid, sub, content, t.short, nil)
		n.next = uid + 1
		if service.begun++; service.begun == maxInRound {
			n.soon(nextRound(h))
		}
	}
}

func compareTarget(t target, subscription uint64) int {
	return cmp.Compare(t.subscription, subscription)
}

// target finds or makes the one of a subscription.
func (n *Notifier) target(uid chat.UID, sub *chat.Subscription) *target {
	i, found := slices.BinarySearchFunc(n.targets, sub.ID, compareTarget)
	if !found {
		n.targets = slices.Insert(n.targets, i, target{account: uid, subscription: sub.ID})
	}
	t := &n.targets[i]
	t.through = max(t.through, sub.Through)
	return t
}

// dueAlerts lists what is to be sent to a device now, the oldest first. It moves t.through up to the first alert that
// needs sending. With onlyFirst it stops there: a round must not go through all that waits for a dead service.
func dueAlerts(h Host, t *target, dev chat.DeviceID, alerts []chat.Alert, onlyFirst bool) (due []*chat.Alert) {
	now := h.ClusterNow()
	delay := h.Chat().WebPush().DelayNs()
	i, _ := slices.BinarySearchFunc(alerts, t.through+1, func(a chat.Alert, message uint64) int {
		return cmp.Compare(a.Message, message)
	})
	for ; i < len(alerts) && now-alerts[i].Time >= delay && !(onlyFirst && len(due) > 0); i++ {
		if alert := &alerts[i]; !t.hasHanded(alert) && h.Chat().Notifies(dev, alert, now) {
			due = append(due, alert)
		} else if len(due) == 0 {
			t.through = alert.Message
		}
	}
	t.handed = slices.DeleteFunc(t.handed, func(done handed) bool { return done.message <= t.through })
	return due
}

func (t *target) hasHanded(alert *chat.Alert) bool {
	return slices.ContainsFunc(t.handed, func(done handed) bool {
		return done.conversation == alert.Conversation && alert.Message <= done.message
	})
}

// HoldsLease says that a majority has lately taken this replica for the leader. A leader that is cut off has an old
// state: it might send to a device that has ended. It asks again before the last answer is too old.
func (n *Notifier) HoldsLease(h Host) bool {
	if !n.confirming && h.Now()+n.holdCalls >= n.leadsUntil {
		n.confirming = true
		h.ConfirmLead()
	}
	return h.Now() < n.leadsUntil
}

// LeadConfirmed renews the lease after Host.ConfirmLead has succeeded. The lease starts when Raft was first asked.
func (n *Notifier) LeadConfirmed(askedAt time.Duration) {
	if n.confirming {
		n.confirming = false
		n.leadsUntil = askedAt + 2*n.holdCalls
		n.lookAt = 0
	}
}

// LeadUnconfirmed notes that Host.ConfirmLead has failed. The next round asks again.
func (n *Notifier) LeadUnconfirmed() { n.confirming = false }

func (n *Notifier) startNotification(
	h Host, uid chat.UID, sub *chat.Subscription, content Content, short bool, testers []Tester,
) uint64 {
	n.lastID++
	n.service(sub.Service.Name).out++
	n.requests = append(n.requests,
		request{n.lastID, sub.Service.Name, uid, sub.ID, content.Conversation, content.Index, short, testers})
	content.Badge = h.Chat().Badge(uid)
	h.Send(Notification{
		ID: n.lastID, Account: uid, Device: sub.Device, Service: sub.Service.Name, Trusted: sub.Service.Added,
		Endpoint: sub.Endpoint, PublicKey: sub.PublicKey, Auth: sub.Auth, Page: sub.Page, Key: h.Chat().WebPush().Key,
		Short: short, Content: content,
	})
	return n.lastID
}

// Done handles the result of a Notification. If that was a test, Done returns the calls that are waiting for it.
func (n *Notifier) Done(h Host, in NotificationDone) []Tester {
	i, found := slices.BinarySearchFunc(n.requests, in.ID, func(r request, id uint64) int {
		return cmp.Compare(r.id, id)
	})
	if !found {
		panic(fmt.Sprintf("replica: notification %d is not out", in.ID))
	}
	r := n.requests[i]
	n.requests = slices.Delete(n.requests, i, i+1)
	if in.Outcome == TooLong && r.short {
		in.Outcome = Failed
	}
	n.service(r.service).count(r.account, &in, h.Now())
	if i, found := slices.BinarySearchFunc(n.targets, r.subscription, compareTarget); found &&
		n.targets[i].request == r.id {
		n.targets[i].take(&r, &in, h.Now())
	}
	n.soon(nextRound(h))
	return r.testers
}

// take notes what has come of a target's request.
func (t *target) take(r *request, in *NotificationDone, now time.Duration) {
	t.request = 0
	switch in.Outcome {
	case Accepted:
		t.failures = 0
		t.sendAt = now + sendEvery
		if r.conversation == 0 {
			t.through = max(t.through, r.message)
		} else {
			t.handed = append(t.handed, handed{r.conversation, r.message})
		}
	case Gone:
		t.gone = true
	case TooLong:
		t.short = true
	default:
		t.sendAt = now + max(min(sendEvery<<min(t.failures, 16), longestRetry), min(in.RetryAfter, longestWish))
		t.failures++
	}
}

// commitNotified proposes the positions that have moved, and forgets the targets that have nothing left to remember.
func (n *Notifier) commitNotified(h Host) {
	if h.Now() < n.commitAt {
		return
	}
	var items []chat.NotifiedItem
	n.targets = slices.DeleteFunc(n.targets, func(t target) bool {
		list := h.Chat().Subscriptions(t.account)
		alerts := h.Chat().Alerts(t.account)
		i := slices.IndexFunc(list, func(sub chat.Subscription) bool { return sub.ID == t.subscription })
		if i >= 0 && (t.gone || t.through > list[i].Through) {
			items = append(items,
				chat.NotifiedItem{Account: t.account, Subscription: t.subscription, Through: t.through, Gone: t.gone})
			return false
		}
		caughtUp := len(alerts) == 0 || alerts[len(alerts)-1].Message <= t.through
		return i < 0 || (t.request == 0 && h.Now() >= t.sendAt && caughtUp)
	})
	n.commitAt = h.Now() + commitEvery
	for chunk := range slices.Chunk(items, chat.MaxItems) {
		h.Propose(chat.Notified{Items: chunk})
	}
}

// Applied discards the cached texts that a log entry has just edited or erased.
func (n *Notifier) Applied(outcome *chat.Outcome) {
	n.texts.forget(outcome.Edited)
	if outcome.ErasedChanged {
		n.texts.list = nil
	}
}

// Installed discards all cached texts, because a snapshot may have edited or erased them.
func (n *Notifier) Installed() { n.texts = messageTexts{} }

// Deposed discards the state that only a leader needs. Requests remain open until the shell responds to them.
func (n *Notifier) Deposed() {
	n.leading = leading{}
	for i := range n.services {
		n.services[i].failure = ""
	}
}

// Clone returns a copy that shares no mutable state with n.
func (n *Notifier) Clone() Notifier {
	c := *n
	c.requests = slices.Clone(n.requests)
	c.services = slices.Clone(n.services)
	c.targets = slices.Clone(n.targets)
	for i := range c.targets {
		c.targets[i].handed = slices.Clone(c.targets[i].handed)
	}
	c.texts.list = slices.Clone(n.texts.list)
	c.texts.wanted = slices.Clone(n.texts.wanted)
	return c
}

// Summary describes the state for the replica's hash. It is empty until there has been something to send.
func (n *Notifier) Summary() string {
	if n.lastID == 0 && n.lookAt == 0 {
		return ""
	}
	return fmt.Sprint(n.lastID, len(n.requests), n.targets, n.lookAt, n.commitAt, n.leadsUntil, len(n.texts.list))
}
