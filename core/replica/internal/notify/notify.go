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
	// callTimeout is how long the replica lets a call wait (replica.Config.HoldCalls). The leader lease lasts twice as
	// long.
	callTimeout time.Duration

	spareKey chat.PushKey
	lastID   uint64
	requests []request      // open requests, sorted by ID
	services []serviceStats // sorted by name

	// The remaining state is used only by the leader.
	leaderState
}

type leaderState struct {
	subs            []subscriptionState // sorted by subscription ID
	texts           textCache
	isRenewingLease bool          // a read index has been requested to renew the lease
	leaseUntil      time.Duration // end of the lease from the last granted read index
	nextRoundAt     time.Duration
	nextCommitAt    time.Duration
	// nextAccount is the account at which the next pass over the subscriptions starts, so that all accounts get a turn
	// at a busy push service.
	nextAccount chat.UID
}

// New returns a Notifier whose leadership lease lasts twice holdCalls.
func New(holdCalls time.Duration) Notifier { return Notifier{callTimeout: holdCalls} }

// request is a push notification that has been passed to the I/O layer and has no result yet.
type request struct {
	id             uint64
	service        string
	account        chat.UID
	subscription   uint64
	conversation   chat.ConversationID // 0 for a summary or a test
	message        uint64
	isShortPayload bool
	testCallers    []TestCaller // the calls that are waiting for the result of a test
}

// subscriptionState is the leader's delivery progress for one subscription.
type subscriptionState struct {
	account      chat.UID
	subscription uint64
	// handledThrough is the log index up to which the subscription's alerts have been sent or skipped. It is ahead of
	// the replicated Subscription.Through until it is committed.
	handledThrough uint64
	// acceptedAhead records the alerts beyond handledThrough that the push service has already accepted.
	acceptedAhead []acceptedAlerts
	isExpired     bool

	openRequestID     uint64 // ID of the open request, or 0
	failures          int    // number of consecutive failures
	needsShortPayload bool
	sendAt            time.Duration // earliest time for the next request
}

// acceptedAlerts records that the service has accepted a conversation's alerts up to a message. Older alerts of other
// conversations may still be pending.
type acceptedAlerts struct {
	conversation     chat.ConversationID
	lastMessageIndex uint64
}

const (
	// roundEvery is the interval between passes over all subscriptions while there are pending alerts.
	roundEvery = 250 * time.Millisecond
	// roundDelay is the time from a push service's response to the next pass over the subscriptions. A pass examines
	// all subscribers, so several responses should share one.
	roundDelay  = 10 * time.Millisecond
	commitEvery = time.Second

	// minSendInterval is the minimum interval between notifications to one device, and the first backoff after a
	// failure.
	minSendInterval = time.Second
	maxBackoff      = 5 * time.Minute
	maxRetryAfter   = time.Hour // upper bound for a service's Retry-After

)

// isSender reports whether this replica is responsible for sending notifications.
func isSender(h Host) bool {
	return h.MayPropose() && !h.Chat().Notifications().WebPush().Off && !IsUnconfirmed(h)
}

// IsUnconfirmed reports whether the cluster was restored from a backup and the operator has not yet confirmed that.
func IsUnconfirmed(h Host) bool {
	w := h.Chat().Notifications().WebPush()
	return w.Key != (chat.PushKey{}) && w.Epoch != h.Epoch()
}

// Deadline returns the time at which RunDue next has work.
func (n *Notifier) Deadline(h Host) time.Duration {
	if h.Chat().Notifications().AlertCount()+len(n.subs) == 0 || !isSender(h) {
		return part.Never
	}
	return max(n.nextRoundAt, h.Now())
}

func (n *Notifier) runRoundBy(at time.Duration) { n.nextRoundAt = min(n.nextRoundAt, at) }

// nextRoundTime returns when to continue with the notifications that are due. The delay is longer while a message is
// being delivered to a large room, because that competes for the same CPUs.
func nextRoundTime(h Host) time.Duration {
	if h.Broadcasting() {
		return h.Now() + 5*roundDelay
	}
	return h.Now() + roundDelay
}

// RunDue makes a pass over all push subscriptions and sends the notifications that are due, if it is time for one.
func (n *Notifier) RunDue(h Host) {
	now := h.Now()
	if now < n.Deadline(h) {
		return
	}
	n.nextRoundAt = now + roundEvery
	for i := range n.services {
		n.services[i].startedInRound = 0
	}
	subscribers := h.Chat().Notifications().Subscribers()
	first, _ := slices.BinarySearch(subscribers, n.nextAccount)
	for _, uid := range slices.Concat(subscribers[first:], subscribers[:first]) {
		if len(h.Chat().Notifications().Alerts(uid)) == 0 {
			continue
		}
		silent := IsSilent(h, uid)
		for _, sub := range h.Chat().Notifications().Subscriptions(uid) {
			n.serveSubscription(h, uid, &sub, silent)
		}
	}
	h.EndLocalTimes()
	n.fetchTexts(h)
	n.commitNotified(h)
}

// serveSubscription sends the next notification to a device, if one is due and no limit, backoff or quiet period
// prevents it.
func (n *Notifier) serveSubscription(h Host, uid chat.UID, sub *chat.Subscription, silent bool) {
	alerts := h.Chat().Notifications().Alerts(uid)
	if alerts[len(alerts)-1].Message <= sub.Through {
		return
	}
	t := n.findOrAddState(uid, sub)
	if t.isExpired || t.openRequestID != 0 {
		return
	}
	service := n.findOrAddService(sub.Service.Name)
	blocked := silent || h.Now() < t.sendAt || service.inFlight >= h.Limits().PushesPerService ||
		service.startedInRound == h.Limits().PushesPerRound
	due := dueAlerts(h, t, sub.Device, alerts, blocked)
	if len(due) == 0 || blocked {
		return
	}
	content, complete := n.contentOf(h, uid, due)
	if n.HoldsLease(h) && complete {
		t.openRequestID = n.startNotification(h, uid, sub, content, t.needsShortPayload, nil)
		n.nextAccount = uid + 1
		if service.startedInRound++; service.startedInRound == h.Limits().PushesPerRound {
			n.runRoundBy(nextRoundTime(h))
		}
	}
}

func compareSubscription(t subscriptionState, subscription uint64) int {
	return cmp.Compare(t.subscription, subscription)
}

// findOrAddState returns the leader's state for a subscription, and creates it if necessary.
func (n *Notifier) findOrAddState(uid chat.UID, sub *chat.Subscription) *subscriptionState {
	i, found := slices.BinarySearchFunc(n.subs, sub.ID, compareSubscription)
	if !found {
		n.subs = slices.Insert(n.subs, i, subscriptionState{account: uid, subscription: sub.ID})
	}
	t := &n.subs[i]
	t.handledThrough = max(t.handledThrough, sub.Through)
	return t
}

// dueAlerts returns the alerts to send to a device now, oldest first. It advances t.handledThrough to just before the
// first alert that needs sending. With onlyFirst it stops at that alert, so that a round doesn't scan the whole backlog
// of an unavailable service.
func dueAlerts(h Host, t *subscriptionState, dev chat.DeviceID, alerts []chat.Alert, onlyFirst bool) (due []*chat.Alert) {
	now := h.ClusterNow()
	delay := h.Chat().Notifications().WebPush().DelayNs()
	i, _ := slices.BinarySearchFunc(alerts, t.handledThrough+1, func(a chat.Alert, message uint64) int {
		return cmp.Compare(a.Message, message)
	})
	for ; i < len(alerts) && now-alerts[i].Time >= delay && !(onlyFirst && len(due) > 0); i++ {
		if alert := &alerts[i]; !t.hasAccepted(alert) && h.Chat().Notifications().ShouldPush(dev, alert, now) {
			due = append(due, alert)
		} else if len(due) == 0 {
			t.handledThrough = alert.Message
		}
	}
	t.acceptedAhead = slices.DeleteFunc(t.acceptedAhead, func(done acceptedAlerts) bool {
		return done.lastMessageIndex <= t.handledThrough
	})
	return due
}

func (t *subscriptionState) hasAccepted(alert *chat.Alert) bool {
	return slices.ContainsFunc(t.acceptedAhead, func(done acceptedAlerts) bool {
		return done.conversation == alert.Conversation && alert.Message <= done.lastMessageIndex
	})
}

// HoldsLease reports whether a majority has recently confirmed this replica as the leader, and requests a renewal
// before the lease expires. Without the lease, a partitioned leader with stale state could notify a device that has
// been signed out.
func (n *Notifier) HoldsLease(h Host) bool {
	if !n.isRenewingLease && h.Now()+n.callTimeout >= n.leaseUntil {
		n.isRenewingLease = true
		h.ConfirmLead()
	}
	return h.Now() < n.leaseUntil
}

// LeadConfirmed renews the lease after Host.ConfirmLead has succeeded. The lease starts when Raft was first asked.
func (n *Notifier) LeadConfirmed(askedAt time.Duration) {
	if n.isRenewingLease {
		n.isRenewingLease = false
		n.leaseUntil = askedAt + 2*n.callTimeout
		n.nextRoundAt = 0
	}
}

// LeadUnconfirmed records that the read index for renewing the leader lease has failed. The notifier asks again when it
// next needs the lease.
func (n *Notifier) LeadUnconfirmed() { n.isRenewingLease = false }

func (n *Notifier) startNotification(
	h Host, uid chat.UID, sub *chat.Subscription, content Content, short bool, testers []TestCaller,
) uint64 {
	n.lastID++
	n.findOrAddService(sub.Service.Name).inFlight++
	n.requests = append(n.requests,
		request{n.lastID, sub.Service.Name, uid, sub.ID, content.Conversation, content.Index, short, testers})
	content.Badge = h.Chat().Notifications().Badge(uid)
	h.Send(Notification{
		ID: n.lastID, Account: uid, Device: sub.Device, Service: sub.Service.Name, Trusted: sub.Service.Added,
		Endpoint: sub.Endpoint, PublicKey: sub.PublicKey, Auth: sub.Auth, Page: sub.Page,
		Key:   h.Chat().Notifications().WebPush().Key,
		Short: short, Content: content,
	})
	return n.lastID
}

// Done handles the result of a Notification. If that was a test, Done returns the calls that are waiting for it.
func (n *Notifier) Done(h Host, in NotificationDone) []TestCaller {
	i, found := slices.BinarySearchFunc(n.requests, in.ID, func(r request, id uint64) int {
		return cmp.Compare(r.id, id)
	})
	if !found {
		panic(fmt.Sprintf("replica: notification %d is not out", in.ID))
	}
	r := n.requests[i]
	n.requests = slices.Delete(n.requests, i, i+1)
	if in.Outcome == TooLong && r.isShortPayload {
		in.Outcome = Failed
	}
	n.findOrAddService(r.service).recordOutcome(r.account, &in, h.Now())
	if i, found := slices.BinarySearchFunc(n.subs, r.subscription, compareSubscription); found &&
		n.subs[i].openRequestID == r.id {
		n.subs[i].recordResult(&r, &in, h.Now())
	}
	n.runRoundBy(nextRoundTime(h))
	return r.testCallers
}

// recordResult updates the subscription's progress and backoff from the result of its request.
func (t *subscriptionState) recordResult(r *request, in *NotificationDone, now time.Duration) {
	t.openRequestID = 0
	switch in.Outcome {
	case Accepted, Dropped:
		t.failures = 0
		t.sendAt = now + minSendInterval
		if r.conversation == 0 {
			t.handledThrough = max(t.handledThrough, r.message)
		} else {
			t.acceptedAhead = append(t.acceptedAhead, acceptedAlerts{r.conversation, r.message})
		}
	case Gone:
		t.isExpired = true
	case TooLong:
		t.needsShortPayload = true
	default:
		t.sendAt = now + max(min(minSendInterval<<min(t.failures, 16), maxBackoff), min(in.RetryAfter, maxRetryAfter))
		t.failures++
	}
}

// commitNotified proposes an entry that records how far each subscription's alerts have been handled. It also discards
// the state of subscriptions that are idle or deleted.
func (n *Notifier) commitNotified(h Host) {
	if h.Now() < n.nextCommitAt {
		return
	}
	var items []chat.NotifiedItem
	n.subs = slices.DeleteFunc(n.subs, func(t subscriptionState) bool {
		list := h.Chat().Notifications().Subscriptions(t.account)
		alerts := h.Chat().Notifications().Alerts(t.account)
		i := slices.IndexFunc(list, func(sub chat.Subscription) bool { return sub.ID == t.subscription })
		if i >= 0 && (t.isExpired || t.handledThrough > list[i].Through) {
			items = append(items,
				chat.NotifiedItem{Account: t.account, Subscription: t.subscription, Through: t.handledThrough, Gone: t.isExpired})
			return false
		}
		caughtUp := len(alerts) == 0 || alerts[len(alerts)-1].Message <= t.handledThrough
		return i < 0 || (t.openRequestID == 0 && h.Now() >= t.sendAt && caughtUp)
	})
	n.nextCommitAt = h.Now() + commitEvery
	for chunk := range slices.Chunk(items, chat.MaxItems) {
		h.Propose(chat.Notified{Items: chunk})
	}
}

// Applied discards the cached texts that a log entry has just edited or erased.
func (n *Notifier) Applied(outcome *chat.Outcome) {
	n.texts.evict(outcome.Edited)
	if outcome.ErasedChanged {
		n.texts.list = nil
	}
}

// SnapshotInstalled discards all cached texts, because a snapshot may have edited or erased them.
func (n *Notifier) SnapshotInstalled() { n.texts = textCache{} }

// StepDown discards the state that only a leader needs. Requests remain open until the shell responds to them.
func (n *Notifier) StepDown() {
	n.leaderState = leaderState{}
	for i := range n.services {
		n.services[i].lastFailure = ""
	}
}

// Clone returns a copy that shares no mutable state with n.
func (n *Notifier) Clone() Notifier {
	c := *n
	c.requests = slices.Clone(n.requests)
	c.services = slices.Clone(n.services)
	c.subs = slices.Clone(n.subs)
	for i := range c.subs {
		c.subs[i].acceptedAhead = slices.Clone(c.subs[i].acceptedAhead)
	}
	c.texts.list = slices.Clone(n.texts.list)
	c.texts.alertsToFetch = slices.Clone(n.texts.alertsToFetch)
	return c
}

// Summary describes the state for the replica's hash. It is empty until there has been something to send.
func (n *Notifier) Summary() string {
	if n.lastID == 0 && n.nextRoundAt == 0 {
		return ""
	}
	return fmt.Sprint(n.lastID, len(n.requests), n.subs, n.nextRoundAt, n.nextCommitAt, n.leaseUntil, len(n.texts.list))
}

// AddUsage adds the requests and texts that have a limit.
func (n *Notifier) AddUsage(u *part.Usages, l *part.Limits) {
	var requests, testers int
	for i := range n.services {
		requests = max(requests, n.services[i].inFlight)
	}
	for i := range n.requests {
		testers = max(testers, len(n.requests[i].testCallers))
	}
	u.Add("requests to one push service", requests, l.PushesPerService)
	u.Add("calls that wait for one test notification", testers, l.PushTesters)
	u.Add("cached notification texts", len(n.texts.list), l.PushTexts)
	u.Add("notification texts to fetch", len(n.texts.alertsToFetch), l.PushTexts)
}

// KeepSpare stores a pre-generated random key, which ProposeKey can later propose as the cluster's Web Push key.
func (n *Notifier) KeepSpare(key chat.PushKey) { n.spareKey = key }

// NeedsKey reports whether the cluster has no push key yet and this replica can propose one.
func (n *Notifier) NeedsKey(h Host) bool {
	return isSender(h) && h.Chat().Notifications().WebPush().Key == (chat.PushKey{}) && n.spareKey != (chat.PushKey{})
}

// ProposeKey proposes the spare key as the cluster's push key. NeedsKey must be true.
func (n *Notifier) ProposeKey(h Host) { h.Propose(chat.SetPushKey{Key: n.spareKey, Epoch: h.Epoch()}) }

// TestCaller identifies a call that is waiting for the result of a test notification.
type TestCaller struct{ Conn, ID uint64 }

// JoinTest adds a call to the test that is already running for a subscription. It returns false if there is no such
// test, or if too many calls are waiting for it.
func (n *Notifier) JoinTest(h Host, sub *chat.Subscription, t TestCaller) bool {
	i := slices.IndexFunc(n.requests, func(r request) bool { return r.subscription == sub.ID && r.testCallers != nil })
	if i < 0 || len(n.requests[i].testCallers) >= h.Limits().PushTesters {
		return false
	}
	n.requests[i].testCallers = append(slices.Clip(n.requests[i].testCallers), t)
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
