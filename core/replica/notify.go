package replica

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"parley/core/chat"
)

// The leader sends the chat's alerts to push services (core/chat/rules/notifications.md). Two rules give guarantee G18:
//
//   - It moves a subscription's position with chat.Notified only after the service has accepted. The next leader goes on from there, so
//     a notification may be repeated, but is not lost.
//   - It decides from the state at the moment of sending, and only while a recent read index shows that it still leads.

// notifier is all that a replica remembers of notifications. None of it is stored.
type notifier struct {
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

// request is a Notification that is out.
type request struct {
	id           uint64
	service      string
	account      chat.UID
	subscription uint64
	conversation chat.ConversationID // 0: a summary, or a test
	message      uint64
	short        bool
	testers      []key // the calls that wait for a test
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

// handed says that the service has accepted a conversation's alerts up to a message. Older alerts of other conversations may still wait.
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

	// maxRequests bounds those that are out to one service. A dead service holds no more, and takes none from the others.
	maxRequests = 128
	// maxInRound bounds those that begin together. Encrypting a burst of them would keep other people's messages waiting.
	maxInRound = 8
)

// notifies says that this replica is the one to send.
func notifies(m *Machine) bool {
	return m.decides() && !m.chat.WebPush().Off && !pushUnconfirmed(m)
}

// pushUnconfirmed says that the cluster was restored, and that the key is still its ancestor's.
func pushUnconfirmed(m *Machine) bool {
	w := m.chat.WebPush()
	return w.Key != (chat.PushKey{}) && w.Epoch != m.cfg.Epoch
}

func (n *notifier) deadline(m *Machine) time.Duration {
	if m.chat.AlertCount()+len(n.targets) == 0 || !notifies(m) {
		return never
	}
	return max(n.lookAt, m.now)
}

func (n *notifier) soon(at time.Duration) { n.lookAt = min(n.lookAt, at) }

// nextRound is when to go on with notifications that are due. They yield to broadcasts, which need the same processors.
func nextRound(m *Machine) time.Duration {
	if m.now < m.door.broadcastUntil {
		return m.now + 5*lookAgain
	}
	return m.now + lookAgain
}

// tend makes a round through all subscriptions, if one is due.
func (n *notifier) tend(m *Machine, now time.Duration, out *Output) {
	if now < n.deadline(m) {
		return
	}
	n.lookAt = now + lookEvery
	for i := range n.services {
		n.services[i].begun = 0
	}
	subscribers := m.chat.Subscribers()
	first, _ := slices.BinarySearch(subscribers, n.next)
	for _, uid := range slices.Concat(subscribers[first:], subscribers[:first]) {
		if len(m.chat.Alerts(uid)) == 0 {
			continue
		}
		silent := isSilent(m, uid)
		for _, sub := range m.chat.Subscriptions(uid) {
			n.serveSubscription(m, uid, &sub, silent, out)
		}
	}
	m.wall.endLocalTimes()
	n.fetchTexts(m, out)
	n.commitNotified(m, out)
}

// serveSubscription sends the next notification to a device, if there is one and nothing is in the way.
func (n *notifier) serveSubscription(m *Machine, uid chat.UID, sub *chat.Subscription, silent bool, out *Output) {
	alerts := m.chat.Alerts(uid)
	if alerts[len(alerts)-1].Message <= sub.Through {
		return
	}
	t := n.target(uid, sub)
	if t.gone || t.request != 0 {
		return
	}
	service := n.service(sub.Service.Name)
	blocked := silent || m.now < t.sendAt || service.out >= maxRequests || service.begun == maxInRound
	due := dueAlerts(m, t, sub.Device, alerts, blocked)
	if len(due) == 0 || blocked {
		return
	}
	content, complete := n.contentOf(m, uid, due)
	if n.stillLeads(m) && complete {
		t.request = n.startNotification(m, uid, sub, content, t.short, nil, out)
		n.next = uid + 1
		if service.begun++; service.begun == maxInRound {
			n.soon(nextRound(m))
		}
	}
}

func compareTarget(t target, subscription uint64) int {
	return cmp.Compare(t.subscription, subscription)
}

// target finds or makes the one of a subscription.
func (n *notifier) target(uid chat.UID, sub *chat.Subscription) *target {
	i, found := slices.BinarySearchFunc(n.targets, sub.ID, compareTarget)
	if !found {
		n.targets = slices.Insert(n.targets, i, target{account: uid, subscription: sub.ID})
	}
	t := &n.targets[i]
	t.through = max(t.through, sub.Through)
	return t
}

// dueAlerts lists what is to be sent to a device now, the oldest first. It moves t.through up to the first alert that needs sending.
// With onlyFirst it stops there: a round must not go through all that waits for a dead service.
func dueAlerts(m *Machine, t *target, dev chat.DeviceID, alerts []chat.Alert, onlyFirst bool) (due []*chat.Alert) {
	now := m.clusterNow(m.now)
	delay := m.chat.WebPush().DelayNs()
	i, _ := slices.BinarySearchFunc(alerts, t.through+1, func(a chat.Alert, message uint64) int { return cmp.Compare(a.Message, message) })
	for ; i < len(alerts) && now-alerts[i].Time >= delay && !(onlyFirst && len(due) > 0); i++ {
		if alert := &alerts[i]; !t.hasHanded(alert) && m.chat.Notifies(dev, alert, now) {
			due = append(due, alert)
		} else if len(due) == 0 {
			t.through = alert.Message
		}
	}
	t.handed = slices.DeleteFunc(t.handed, func(h handed) bool { return h.message <= t.through })
	return due
}

func (t *target) hasHanded(alert *chat.Alert) bool {
	return slices.ContainsFunc(t.handed, func(h handed) bool { return h.conversation == alert.Conversation && alert.Message <= h.message })
}

// stillLeads says that a majority has lately taken this replica for the leader. A leader that is cut off has an old state: it might
// send to a device that has ended. It asks again before the last answer is too old.
func (n *notifier) stillLeads(m *Machine) bool {
	if !n.confirming && m.now+m.cfg.HoldCalls >= n.leadsUntil {
		n.confirming = true
		m.askRead(m.now, pendingRead{forNotifier: true})
	}
	return m.now < n.leadsUntil
}

// leadConfirmed takes the read index that stillLeads has asked for. It counts for twice Config.HoldCalls from the asking.
func (n *notifier) leadConfirmed(m *Machine, p *pendingRead) {
	if n.confirming {
		n.confirming = false
		n.leadsUntil = p.until + m.cfg.HoldCalls
		n.lookAt = 0
	}
}

// leadUnconfirmed notes that no read index has come. The next round asks again.
func (n *notifier) leadUnconfirmed() { n.confirming = false }

func (n *notifier) startNotification(m *Machine, uid chat.UID, sub *chat.Subscription, content Content, short bool, testers []key, out *Output) uint64 {
	n.lastID++
	n.service(sub.Service.Name).out++
	n.requests = append(n.requests, request{n.lastID, sub.Service.Name, uid, sub.ID, content.Conversation, content.Index, short, testers})
	content.Badge = m.chat.Badge(uid)
	out.Notifications = append(out.Notifications, Notification{
		ID: n.lastID, Account: uid, Device: sub.Device, Service: sub.Service.Name, Trusted: sub.Service.Added,
		Endpoint: sub.Endpoint, PublicKey: sub.PublicKey, Auth: sub.Auth, Page: sub.Page, Key: m.chat.WebPush().Key,
		Short: short, Content: content,
	})
	return n.lastID
}

func (n *notifier) done(m *Machine, in NotificationDone, out *Output) {
	i, found := slices.BinarySearchFunc(n.requests, in.ID, func(r request, id uint64) int { return cmp.Compare(r.id, id) })
	invariant(found, "notification %d is not out", in.ID)
	r := n.requests[i]
	n.requests = slices.Delete(n.requests, i, i+1)
	if in.Outcome == TooLong && r.short {
		in.Outcome = Failed
	}
	n.service(r.service).count(r.account, &in, m.now)
	for _, tester := range r.testers {
		testDone(m, tester, &in, out)
	}
	if i, found := slices.BinarySearchFunc(n.targets, r.subscription, compareTarget); found && n.targets[i].request == r.id {
		n.targets[i].take(&r, &in, m.now)
	}
	n.soon(nextRound(m))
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
func (n *notifier) commitNotified(m *Machine, out *Output) {
	if m.now < n.commitAt {
		return
	}
	var items []chat.NotifiedItem
	n.targets = slices.DeleteFunc(n.targets, func(t target) bool {
		list := m.chat.Subscriptions(t.account)
		alerts := m.chat.Alerts(t.account)
		i := slices.IndexFunc(list, func(sub chat.Subscription) bool { return sub.ID == t.subscription })
		if i >= 0 && (t.gone || t.through > list[i].Through) {
			items = append(items, chat.NotifiedItem{Account: t.account, Subscription: t.subscription, Through: t.through, Gone: t.gone})
			return false
		}
		caughtUp := len(alerts) == 0 || alerts[len(alerts)-1].Message <= t.through
		return i < 0 || (t.request == 0 && m.now >= t.sendAt && caughtUp)
	})
	n.commitAt = m.now + commitEvery
	for part := range slices.Chunk(items, chat.MaxItems) {
		m.proposeOwn(m.now, chat.Notified{Items: part}, out)
	}
}

// applied follows the entry just applied.
func (n *notifier) applied(m *Machine, out *Output) {
	pushNotifyChanged(m, out)
	n.texts.forget(m.outcome.Edited)
	if m.outcome.ErasedChanged {
		n.texts.list = nil
	}
}

// installed forgets all texts, because the snapshot may have edited or erased them.
func (n *notifier) installed() { n.texts = messageTexts{} }

// deposed forgets what only a leader knows. Its requests stay out until the shell answers them.
func (n *notifier) deposed() {
	n.leading = leading{}
	for i := range n.services {
		n.services[i].failure = ""
	}
}

func (n *notifier) clone() notifier {
	c := *n
	c.requests = slices.Clone(n.requests)
	c.services = slices.Clone(n.services)
	c.targets = slices.Clone(n.targets)
	for i := range c.targets {
		c.targets[i].handed = slices.Clone(c.targets[i].handed)
	}
	c.texts.list = slices.Clone(n.texts.list)
	c.texts.asked = slices.Clone(n.texts.asked)
	c.texts.wanted = slices.Clone(n.texts.wanted)
	return c
}

// summary is for Machine.Hash. It is empty as long as there was nothing to send.
func (n *notifier) summary() string {
	if n.lastID == 0 && n.lookAt == 0 {
		return ""
	}
	return fmt.Sprint(n.lastID, len(n.requests), n.targets, n.lookAt, n.commitAt, n.leadsUntil, len(n.texts.list), n.texts.read.id)
}
