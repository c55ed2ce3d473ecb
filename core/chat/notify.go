package chat

import (
	"cmp"
	"fmt"
	"slices"

	"parley/core/row"
)

// Notifications holds the push configuration and indexes the subscriptions and alerts, which are stored with their
// accounts.
type Notifications struct {
	s *State

	webPush      WebPush
	subscribers  []*account     // those who have a subscription, by uid
	alertCount   int            // of all of them
	sharedAlerts []*sharedAlert // by message
}

// Notifications returns the state of push notifications.
func (s *State) Notifications() *Notifications { return &s.notifications }

// Alert is a pending push notification for one unread message and one account. Apply creates it in the same log entry
// as the message, so it is equally durable. It is removed when the message is read or deleted, when the account leaves
// the conversation, or when all of the account's push subscriptions have handled it (see Subscription.Through).
type Alert struct {
	Message      uint64 // log index of the message
	Time         int64  // cluster time at which the message was sent
	Conversation ConversationID
	Seq          uint64
	Root         uint64 // sequence number of the thread's root; 0 if not a thread reply
	Author       UID
	Reasons      Reasons
}

// The maximum number of pending push notifications per account, and per conversation or thread. A notification shows
// only the newest message of a conversation. The older ones are the fallback if that message is deleted.
const (
	MaxAlerts                = 256
	MaxAlertsPerConversation = 16
)

// AlertLifeNs is how long an alert may wait for a push service to accept it, or for paused notifications to resume.
const AlertLifeNs = 7 * dayNs

// Alerts returns an account's pending push notifications, oldest first. The slice is valid only until the next log
// entry is applied.
func (ns *Notifications) Alerts(uid UID) []Alert { return ns.s.byUID(uid).notifications().alerts }

// AlertCount returns the number of pending push notifications across all accounts.
func (ns *Notifications) AlertCount() int { return ns.alertCount }

// ShouldPush reports whether a pending push notification may still be sent to a device at cluster time now.
func (ns *Notifications) ShouldPush(dev DeviceID, alert *Alert, now int64) bool {
	d := ns.s.devices[dev]
	if d != nil && ns.s.revocations.isPaused(d.owner) {
		return false
	}
	return d != nil && !ns.s.fenced(d) && now-alert.Time < AlertLifeNs && ns.wantsAlert(d.owner, alert)
}

func (ns *Notifications) wantsAlert(a *account, alert *Alert) bool {
	v, code := ns.s.memberView(a, Where{ID: alert.Conversation})
	return code == OK && alert.Seq >= v.firstReadableSeq() && !ns.s.Blocks(a.uid, alert.Author) &&
		a.notifyLevel(alert.Conversation).Notifies(alert.Reasons)
}

// updateAlerts updates the pending push notifications and the missed-message emails after a log entry has changed
// messages or read markers.
func (ns *Notifications) updateAlerts(out *Outcome) {
	ns.s.mail.updateMissedMessages(out)
	if len(ns.subscribers) == 0 || ns.webPush.Off || out.Result.Code != OK {
		return
	}
	if msg := out.Message; msg != nil {
		ns.createAlerts(msg, out)
		ns.dropReadAlerts(msg.Author, msg.Conversation) // sending many messages can advance the author's read mark
	}
	if out.Edited != nil {
		ns.updateAlertsAfterEdit(out.Edited, out.Mentions)
	}
	ns.dropReadAlerts(out.Reader, out.Result.Conversation)
}

// dropReadAlerts removes the pending push notifications for messages that an account has read in a conversation. It
// skips replies in followed threads, which have their own read marker.
func (ns *Notifications) dropReadAlerts(uid UID, id ConversationID) {
	a := lookup(ns.subscribers, uid, compareUID)
	if a == nil || len(a.notifications().alerts) == 0 {
		return
	}
	if v, code := ns.s.memberView(a, Where{ID: id}); code == OK {
		read := ns.s.readMarkerOf(v).lastReadSeq
		ns.dropAlerts(a, func(alert *Alert) bool {
			return alert.Conversation == id && alert.Seq <= read && !(alert.Reasons.InThread && alert.Reasons.Followed)
		})
	}
}

// subscribersIn returns the members of a conversation who have a push subscription.
func (ns *Notifications) subscribersIn(id ConversationID) (list []view) {
	if r := ns.s.rooms.byID(id); r != nil {
		for _, m := range r.members {
			if len(m.account.notifications().subscriptions) > 0 {
				list = append(list, view{m.account, &r.thread, r, m})
			}
		}
		return list
	}
	c := ns.s.byID[id]
	for i, a := range c.members {
		if c.sideOf(a) == i && len(a.notifications().subscriptions) > 0 {
			list = append(list, view{viewer: a, thread: c})
		}
	}
	return list
}

func (ns *Notifications) createAlerts(msg *Message, out *Outcome) {
	alert := Alert{Message: msg.Index, Time: msg.Time, Conversation: msg.Conversation, Seq: msg.Seq, Author: msg.Author}
	thread := &threadOfReplies{}
	if msg.Placement != InConversation {
		alert.Root = msg.ReplyTo
		thread = &out.Activity.activity.threadOfReplies
	}
	var accounts []UID
	for _, v := range ns.subscribersIn(msg.Conversation) {
		f := thread.follower(v.viewer.uid)
		alert.Reasons = Reasons{
			InRoom: v.isNamedRoom(), Mentioned: v.isMentioned(msg, ns.s.level, out.Mentions),
			Followed: f != nil && !f.stopped, InThread: msg.Placement == InThread,
		}
		if v.viewer.uid != msg.Author && !msg.Notice && ns.wantsAlert(v.viewer, &alert) {
			ns.addAlert(v.viewer, alert)
			accounts = append(accounts, v.viewer.uid)
		}
	}
	if len(accounts) > 1 && ns.s.level >= levelSharedAlerts {
		slices.Sort(accounts)
		ns.addSharedAlert(msg.Index, accounts)
	}
	for _, uid := range accounts {
		ns.touchAlert(ns.s.byUID(uid), msg.Index)
	}
}

// isMentioned reports whether the current text of a message mentions the viewer. In a room, system messages (author 0)
// mention every member.
func (v view) isMentioned(msg *Message, level uint8, mentions *StoredMentions) bool {
	if v.room == nil {
		return mentionsAt(level, msg.Body, v.viewer.name) || mentions.has(v.viewer.uid)
	}
	return msg.Author == 0 || v.member.mentions.has(msg.Seq)
}

func (ns *Notifications) addAlert(a *account, alert Alert) {
	n := a.mutableNotifications()
	neighbours := make([]Alert, 0, MaxAlertsPerConversation)
	for i := range n.alerts {
		if other := &n.alerts[i]; other.Conversation == alert.Conversation && other.Root == alert.Root {
			neighbours = append(neighbours, *other)
		}
	}
	if len(neighbours) >= ns.s.sizes.AlertsInPlace {
		ns.dropAlert(a, n.alertToEvict(neighbours))
	} else if len(n.alerts) >= ns.s.sizes.Alerts {
		ns.dropAlert(a, n.alertToEvict(n.alerts))
	}
	n.alerts = append(n.alerts, alert)
	ns.alertCount++
}

// alertToEvict chooses the pending notification to evict from a full list, and returns its message's log index. It
// prefers the oldest alert that has a newer one in the same conversation. It never picks the oldest alert, or the
// oldest that no subscription has handled, because a steady stream of messages could otherwise keep any alert from
// becoming due.
func (n *notifying) alertToEvict(alerts []Alert) uint64 {
	var through, first uint64
	for _, sub := range n.subscriptions {
		through = max(through, sub.Through)
	}
	for i := 1; i < len(alerts); i++ {
		alert := &alerts[i]
		if alerts[i-1].Message <= through && through < alert.Message {
			continue
		}
		if slices.ContainsFunc(alerts[i+1:], func(newer Alert) bool {
			return newer.Conversation == alert.Conversation
		}) {
			return alert.Message
		}
		first = cmp.Or(first, alert.Message)
	}
	return first
}

// updateAlertsAfterEdit updates the pending push notifications after a message is edited or deleted. An edit can remove a
// mention, but never creates a notification.
func (ns *Notifications) updateAlertsAfterEdit(msg *Message, mentions *StoredMentions) {
	for _, v := range ns.subscribersIn(msg.Conversation) {
		switch alert := v.viewer.alert(msg.Index); {
		case alert == nil:
		case msg.Unsent():
			ns.dropAlert(v.viewer, msg.Index)
		case alert.Reasons.Mentioned && !v.isMentioned(msg, ns.s.level, mentions):
			alert.Reasons.Mentioned = false
			ns.touchAlert(v.viewer, msg.Index)
		}
	}
}

// dropThreadAlerts removes the viewer's alerts for a thread's replies up to seq, after the viewer has read them or
// unfollowed the thread.
func (ns *Notifications) dropThreadAlerts(root *activityTarget, seq uint64) {
	isRead := func(alert *Alert) bool {
		return alert.Conversation == root.thread.id && alert.Root == root.message.Seq && alert.Seq <= seq
	}
	ns.dropAlerts(root.viewer, isRead)
	ns.s.mail.dropMissed(root.viewer.email(), isRead)
}

// clearNotifications clears the notification level, alerts and missed messages of an account that leaves a conversation.
func (ns *Notifications) clearNotifications(a *account, id ConversationID, out *Outcome) {
	if ns.putLevel(a, id, NotifyDefault) {
		out.notifyChanged(a)
	}
	ns.dropAlerts(a, func(alert *Alert) bool { return alert.Conversation == id })
	ns.s.mail.dropMissed(a.email(), func(alert *Alert) bool { return alert.Conversation == id })
}

// dropDeliveredAlerts removes the pending notifications that every push subscription of the account has already handled.
func (ns *Notifications) dropDeliveredAlerts(a *account) {
	through := ^uint64(0)
	for _, sub := range a.notifications().subscriptions {
		through = min(through, sub.Through)
	}
	ns.dropAlerts(a, func(alert *Alert) bool { return alert.Message <= through })
}

func (ns *Notifications) dropAlert(a *account, message uint64) {
	n := a.notifications()
	n.alerts = without(n.alerts, message, compareAlert)
	ns.onAlertDropped(a, message)
}

func (ns *Notifications) onAlertDropped(a *account, message uint64) {
	ns.alertCount--
	ns.touchAlert(a, message)
	ns.removeFromSharedAlert(a.uid, message)
}

func (ns *Notifications) dropAlerts(a *account, drops func(*Alert) bool) {
	n := a.notifications()
	kept := 0
	for i := range n.alerts {
		if alert := &n.alerts[i]; drops(alert) {
			ns.onAlertDropped(a, alert.Message)
		} else {
			n.alerts[kept] = *alert
			kept++
		}
	}
	n.alerts = n.alerts[:kept]
	if kept == 0 {
		n.alerts = nil
	}
}

// dropAllAlerts is dropAlerts for every account.
func (ns *Notifications) dropAllAlerts(drops func(*Alert) bool) {
	for _, a := range ns.subscribers {
		ns.dropAlerts(a, drops)
	}
}

func compareAlert(alert Alert, message uint64) int { return cmp.Compare(alert.Message, message) }

func (a *account) alert(message uint64) *Alert {
	list := a.notifications().alerts
	if i, found := slices.BinarySearchFunc(list, message, compareAlert); found {
		return &list[i]
	}
	return nil
}

func (ns *Notifications) touchAlert(a *account, message uint64) {
	if ns.sharedAlert(message) != nil {
		ns.s.touchRow(sharedAlertTable, rowKey{message})
	} else {
		ns.s.touchRow(alertTable, rowKey{message, uint64(a.uid)})
	}
}

// alertTable stores pending push notifications, one row per account and message. When a message notifies several
// accounts, they may share a row in sharedAlertTable instead.
var alertTable = &row.Table{Name: "alert", Key: 2, Hot: true, Later: true, Columns: columnsOf(new(storedAlert))}

var alertState = &table{
	Table: alertTable, loadRow: func(s *State, v []row.Value) error { return s.notifications.loadAlert(v) },
	salvage: (*mender).salvageAlerts,
	// Rows are validated when they are created or loaded, so the consistency check skips this table.
	check:  checkedElsewhere,
	forget: func(s *State, d deletion) { s.notifications.dropDeliveredAlerts(d.account) },
	rowAt: func(s *State, key rowKey) (row.Row, bool) {
		if alert := s.byUID(UID(key[1])).alert(key[0]); alert != nil {
			return alert.row(UID(key[1])), true
		}
		return row.Row{}, false
	},
	rows: func(s *State, each func(row.Row)) {
		for _, a := range s.notifications.subscribers {
			for _, alert := range a.notifications().alerts {
				if s.notifications.sharedAlert(alert.Message) == nil {
					each(alert.row(a.uid))
				}
			}
		}
	},
	restore: restoresNothingPending,
}

// storedAlert is an alert together with its recipient.
type storedAlert struct {
	account UID
	Alert
}

func (a *storedAlert) columns(c *columnVisitor) {
	c.number("message", &a.Message)
	c.number("account", &a.account)
	c.number("time", &a.Time)
	c.number("conversation", &a.Conversation)
	c.number("seq", &a.Seq)
	c.number("root", &a.Root)
	c.number("author", &a.Author)
	c.flag("mentioned", &a.Reasons.Mentioned)
	c.flag("followed", &a.Reasons.Followed)
	c.flag("in_thread", &a.Reasons.InThread)
}

func (alert *Alert) row(uid UID) row.Row { return rowOf(alertTable, &storedAlert{uid, *alert}) }

func (ns *Notifications) loadAlert(v []row.Value) error {
	var stored storedAlert
	readRow(v, &stored)
	return ns.loadAccountAlert(stored.account, stored.Alert)
}

func (ns *Notifications) loadAccountAlert(uid UID, alert Alert) error {
	in, isMember := ns.s.memberViewByID(uid, alert.Conversation)
	hasMessage := isMember && alert.Seq != 0 && alert.Seq <= in.thread.last
	if !hasMessage || len(in.viewer.notifications().subscriptions) == 0 || in.viewer.alert(alert.Message) != nil {
		return fmt.Errorf("account %d cannot wait for message %d of conversation %d",
			uid, alert.Seq, alert.Conversation)
	}
	alert.Reasons.InRoom = in.isNamedRoom()
	n := in.viewer.mutableNotifications()
	n.alerts = insert(n.alerts, alert, alert.Message, compareAlert)
	ns.alertCount++
	return nil
}

func (m *mender) salvageAlerts(rows []row.Row) {
	standing := rowsWhere(rows, func(a storedAlert) bool { return m.hasMessageForAlert(a.Alert) })
	m.loadValidRows(Teams, m.s.notifications.loadAlert, standing)
}

// hasMessageForAlert reports whether the message of a pending notification was recovered from the corrupt store. Otherwise
// the notification must be dropped, because the leader reads the message to send it.
func (m *mender) hasMessageForAlert(alert Alert) bool {
	msg := m.salvagedMessage(alert.Message)
	return msg != nil && !msg.Unsent() && msg.Conversation == alert.Conversation && msg.Seq == alert.Seq
}

// From feature level Upkeep on, the pending push notifications (alerts) of a message that notifies several accounts are
// stored as one database row. In memory, each account still has its own Alert.

// sharedAlert lists the accounts that still have an alert for one message. It is removed with the last of those alerts.
type sharedAlert struct {
	message  uint64
	accounts []UID // ascending
}

func compareSharedAlert(shared *sharedAlert, message uint64) int {
	return cmp.Compare(shared.message, message)
}

func (ns *Notifications) sharedAlert(message uint64) *sharedAlert {
	return lookup(ns.sharedAlerts, message, compareSharedAlert)
}

func (ns *Notifications) addSharedAlert(message uint64, accounts []UID) {
	ns.sharedAlerts = insert(ns.sharedAlerts, &sharedAlert{message, accounts}, message, compareSharedAlert)
}

// removeFromSharedAlert removes an account from the recipients of a message's shared notification row, after the
// account's own notification was dropped.
func (ns *Notifications) removeFromSharedAlert(uid UID, message uint64) {
	if shared := ns.sharedAlert(message); shared != nil {
		if shared.accounts = without(shared.accounts, uid, cmp.Compare); len(shared.accounts) == 0 {
			ns.sharedAlerts = without(ns.sharedAlerts, message, compareSharedAlert)
		}
	}
}

// storedSharedAlert is the row that stores the common fields of a message's alerts, and their recipients.
type storedSharedAlert struct {
	Alert
	// accounts is a numberSet with one element per recipient: uid<<2, plus 2 if the message mentions the recipient,
	// plus 1 if the recipient follows the thread.
	accounts string
}

func (a *storedSharedAlert) columns(c *columnVisitor) {
	c.number("message", &a.Message)
	c.number("time", &a.Time)
	c.number("conversation", &a.Conversation)
	c.number("seq", &a.Seq)
	c.number("root", &a.Root)
	c.number("author", &a.Author)
	c.flag("in_thread", &a.Reasons.InThread)
	c.blob("accounts", &a.accounts)
}

var sharedAlertTable = &row.Table{
	Name: "shared_alert", Key: 1, Hot: true, Later: true, Columns: columnsOf(new(storedSharedAlert)),
}

var sharedAlertState = &table{
	Table: sharedAlertTable, salvage: (*mender).salvageSharedAlerts,
	// Rows are validated when they are created or loaded, so the consistency check skips this table.
	loadRow: func(s *State, v []row.Value) error { return s.notifications.loadSharedAlert(v) }, check: checkedElsewhere,
	// Deleting an account needs no work here, because dropping its notifications also updates the shared rows.
	forget: outlivesAccounts,
	rowAt: func(s *State, key rowKey) (row.Row, bool) {
		if shared := s.notifications.sharedAlert(key[0]); shared != nil {
			return s.notifications.sharedAlertRow(shared), true
		}
		return row.Row{}, false
	},
	rows: func(s *State, each func(row.Row)) {
		for _, shared := range s.notifications.sharedAlerts {
			each(s.notifications.sharedAlertRow(shared))
		}
	},
	restore: restoresNothingPending,
}

func (ns *Notifications) sharedAlertRow(shared *sharedAlert) row.Row {
	var alert *Alert
	list := make([]uint64, len(shared.accounts))
	for i, uid := range shared.accounts {
		alert = ns.s.byUID(uid).alert(shared.message)
		list[i] = uint64(uid)<<2 | bit(alert.Reasons.Mentioned)<<1 | bit(alert.Reasons.Followed)
	}
	return rowOf(sharedAlertTable, &storedSharedAlert{*alert, string(encodeNumberSet(list, len(list)))})
}

// loadSharedAlert loads one row into a pending notification for each listed account. It skips accounts for which the
// notification is invalid. Load still reports such a row, because it checks that the loaded state encodes to the same
// rows.
func (ns *Notifications) loadSharedAlert(v []row.Value) error {
	var stored storedSharedAlert
	readRow(v, &stored)
	alert := stored.Alert
	var accounts []UID
	for _, n := range numberSet(stored.accounts).list() {
		alert.Reasons.Mentioned = n&2 != 0
		alert.Reasons.Followed = n&1 != 0
		if uid := UID(n >> 2); ns.loadAccountAlert(uid, alert) == nil {
			accounts = insert(accounts, uid, uid, cmp.Compare)
		}
	}
	if len(accounts) == 0 {
		return fmt.Errorf("nobody can wait for message %d of conversation %d", alert.Seq, alert.Conversation)
	}
	ns.addSharedAlert(alert.Message, accounts)
	return nil
}

func (m *mender) salvageSharedAlerts(rows []row.Row) {
	standing := rowsWhere(rows, func(a storedSharedAlert) bool { return m.hasMessageForAlert(a.Alert) })
	m.loadValidRows(Upkeep, m.s.notifications.loadSharedAlert, standing)
}
