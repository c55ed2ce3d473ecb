package chat

import (
	"cmp"
	"fmt"
	"slices"

	"parley/core/row"
)

// Alert is an unread message that waits to be sent to the subscriptions of an account. Apply makes it with the message,
// so it is as durable. It goes when the message is read or taken back, when the account leaves, or when all
// subscriptions are Through.
type Alert struct {
	Message      uint64 // its position
	Time         int64  // when it was said, in cluster time
	Conversation ConversationID
	Seq          uint64
	Root         uint64 // of the thread that it is a reply in; 0: it is none
	Author       UID
	Reasons      Reasons
}

// An account keeps so many alerts, and so many of them for one conversation or thread. A notification shows only the
// newest message of a conversation. The others serve if that is taken back.
const (
	MaxAlerts        = 256
	MaxAlertsInPlace = 16
)

// AlertLifeNs is how long an alert may wait for a push service, or for the end of a pause.
const AlertLifeNs = 7 * dayNs

// Alerts gives those of an account, the oldest first. The list is lent until the next entry.
func (s *State) Alerts(uid UID) []Alert { return s.byUID(uid).notifying().alerts }

// AlertCount is how many alerts all accounts have.
func (s *State) AlertCount() int { return s.alertCount }

// Notifies says whether an alert may be sent to a device, at a cluster time.
func (s *State) Notifies(dev DeviceID, alert *Alert, now int64) bool {
	d := s.devices[dev]
	return d != nil && !s.fenced(d) && now-alert.Time < AlertLifeNs && s.wants(d.owner, alert)
}

func (s *State) wants(a *account, alert *Alert) bool {
	v, code := s.memberView(a, Where{ID: alert.Conversation})
	return code == OK && alert.Seq >= v.first() && !s.Blocks(a.uid, alert.Author) &&
		a.notifyLevel(alert.Conversation).Notifies(alert.Reasons)
}

// updateAlerts follows what an entry has done to messages and read marks.
func (s *State) updateAlerts(out *Outcome) {
	s.Mail().update(out)
	if len(s.subscribers) == 0 || s.webPush.Off || out.Result.Code != OK {
		return
	}
	if msg := out.Message; msg != nil {
		s.raiseAlerts(msg, out)
		s.dropReadAlerts(msg.Author, msg.Conversation) // writing much moves the mark
	}
	if out.Edited != nil {
		s.reviseAlerts(out.Edited, out.Mentions)
	}
	s.dropReadAlerts(out.Reader, out.Result.Conversation)
}

// dropReadAlerts follows the read mark of a conversation. A thread that the account follows has a mark of its own.
func (s *State) dropReadAlerts(uid UID, id ConversationID) {
	a := lookup(s.subscribers, uid, compareUID)
	if a == nil || len(a.notifying().alerts) == 0 {
		return
	}
	if v, code := s.memberView(a, Where{ID: id}); code == OK {
		read := s.mark(v).read
		s.dropAlerts(a, func(alert *Alert) bool {
			return alert.Conversation == id && alert.Seq <= read && !(alert.Reasons.InThread && alert.Reasons.Followed)
		})
	}
}

// subscribersIn gives the members of a conversation who have a subscription.
func (s *State) subscribersIn(id ConversationID) (list []view) {
	if r := s.roomByID(id); r != nil {
		for _, m := range r.members {
			if len(m.account.notifying().subscriptions) > 0 {
				list = append(list, view{m.account, &r.thread, r, m})
			}
		}
		return list
	}
	c := s.byID[id]
	for i, a := range c.members {
		if c.sideOf(a) == i && len(a.notifying().subscriptions) > 0 {
			list = append(list, view{viewer: a, thread: c})
		}
	}
	return list
}

func (s *State) raiseAlerts(msg *Message, out *Outcome) {
	alert := Alert{Message: msg.Index, Time: msg.Time, Conversation: msg.Conversation, Seq: msg.Seq, Author: msg.Author}
	thread := &threadOfReplies{}
	if msg.Placement != InConversation {
		alert.Root = msg.ReplyTo
		thread = &out.Activity.activity.threadOfReplies
	}
	var accounts []UID
	for _, v := range s.subscribersIn(msg.Conversation) {
		f := thread.follower(v.viewer.uid)
		alert.Reasons = Reasons{
			InRoom: v.inRoom(), Mentioned: v.isMentioned(msg, s.level, out.Mentions),
			Followed: f != nil && !f.stopped, InThread: msg.Placement == InThread,
		}
		if v.viewer.uid != msg.Author && !msg.Notice && s.wants(v.viewer, &alert) {
			s.addAlert(v.viewer, alert)
			accounts = append(accounts, v.viewer.uid)
		}
	}
	if len(accounts) > 1 && s.level >= Upkeep {
		slices.Sort(accounts)
		s.shareAlert(msg.Index, accounts)
	}
	for _, uid := range accounts {
		s.touchAlert(s.byUID(uid), msg.Index)
	}
}

// isMentioned says whether a message, as it is now, mentions the viewer. Only the servers write as account 0.
func (v view) isMentioned(msg *Message, level uint8, mentions *StoredMentions) bool {
	if v.room == nil {
		return mentionsAt(level, msg.Body, v.viewer.name) || mentions.has(v.viewer.uid)
	}
	return msg.Author == 0 || v.member.mentions.has(msg.Seq)
}

func (s *State) addAlert(a *account, alert Alert) {
	n := a.editNotifying()
	neighbours := make([]Alert, 0, MaxAlertsInPlace)
	for i := range n.alerts {
		if other := &n.alerts[i]; other.Conversation == alert.Conversation && other.Root == alert.Root {
			neighbours = append(neighbours, *other)
		}
	}
	if len(neighbours) >= s.sizes.AlertsInPlace {
		s.dropAlert(a, n.leastNeeded(neighbours))
	} else if len(n.alerts) >= s.sizes.Alerts {
		s.dropAlert(a, n.leastNeeded(n.alerts))
	}
	n.alerts = append(n.alerts, alert)
	s.alertCount++
}

// leastNeeded chooses the message that goes from a full list: the first that has a newer one in its conversation, if
// there is one. Two stay, or steady writing would keep all from becoming due: the oldest, and the oldest that no
// subscription has passed.
func (n *notifying) leastNeeded(alerts []Alert) uint64 {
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

// reviseAlerts follows an Edit or an Unsend. An edit can end a mention, but it notifies nobody anew.
func (s *State) reviseAlerts(msg *Message, mentions *StoredMentions) {
	for _, v := range s.subscribersIn(msg.Conversation) {
		switch alert := v.viewer.alert(msg.Index); {
		case alert == nil:
		case msg.Unsent():
			s.dropAlert(v.viewer, msg.Index)
		case alert.Reasons.Mentioned && !v.isMentioned(msg, s.level, mentions):
			alert.Reasons.Mentioned = false
			s.touchAlert(v.viewer, msg.Index)
		}
	}
}

// dropThreadAlerts is for the replies up to seq that an account has read, or no longer wants to hear of.
func (s *State) dropThreadAlerts(root *subject, seq uint64) {
	isRead := func(alert *Alert) bool {
		return alert.Conversation == root.thread.id && alert.Root == root.message.Seq && alert.Seq <= seq
	}
	s.dropAlerts(root.viewer, isRead)
	s.Mail().dropMissed(root.viewer.email(), isRead)
}

// stopNotifying is for an account that leaves a conversation.
func (s *State) stopNotifying(a *account, id ConversationID, out *Outcome) {
	if s.putNotifyLevel(a, id, NotifyDefault) {
		out.notifyChanged(a)
	}
	s.dropAlerts(a, func(alert *Alert) bool { return alert.Conversation == id })
	s.Mail().dropMissed(a.email(), func(alert *Alert) bool { return alert.Conversation == id })
}

// dropSettledAlerts removes those that no subscription waits for.
func (s *State) dropSettledAlerts(a *account) {
	through := ^uint64(0)
	for _, sub := range a.notifying().subscriptions {
		through = min(through, sub.Through)
	}
	s.dropAlerts(a, func(alert *Alert) bool { return alert.Message <= through })
}

func (s *State) dropAlert(a *account, message uint64) {
	n := a.notifying()
	n.alerts = without(n.alerts, message, compareAlert)
	s.alertDropped(a, message)
}

func (s *State) alertDropped(a *account, message uint64) {
	s.alertCount--
	s.touchAlert(a, message)
	s.unshareAlert(a.uid, message)
}

func (s *State) dropAlerts(a *account, drops func(*Alert) bool) {
	n := a.notifying()
	kept := 0
	for i := range n.alerts {
		if alert := &n.alerts[i]; drops(alert) {
			s.alertDropped(a, alert.Message)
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

func compareAlert(alert Alert, message uint64) int { return cmp.Compare(alert.Message, message) }

func (a *account) alert(message uint64) *Alert {
	list := a.notifying().alerts
	if i, found := slices.BinarySearchFunc(list, message, compareAlert); found {
		return &list[i]
	}
	return nil
}

func (s *State) touchAlert(a *account, message uint64) {
	if s.sharedAlert(message) != nil {
		s.touchRow(sharedAlertTable, rowKey{message})
	} else {
		s.touchRow(alertTable, rowKey{message, uint64(a.uid)})
	}
}

// alertTable has the alerts that are not shared: see alert_shared.go.
var alertTable = &row.Table{Name: "alert", Key: 2, Hot: true, Later: true, Columns: columnsOf(new(storedAlert))}

var alertState = &table{
	Table: alertTable, loadRow: (*State).loadAlert, salvage: (*mender).alerts,
	check:  checkedElsewhere, // when they are made or loaded
	forget: func(s *State, d deletion) { s.dropSettledAlerts(d.account) },
	rowAt: func(s *State, key rowKey) (row.Row, bool) {
		if alert := s.byUID(UID(key[1])).alert(key[0]); alert != nil {
			return alert.row(UID(key[1])), true
		}
		return row.Row{}, false
	},
	rows: func(s *State, each func(row.Row)) {
		for _, a := range s.subscribers {
			for _, alert := range a.notifying().alerts {
				if s.sharedAlert(alert.Message) == nil {
					each(alert.row(a.uid))
				}
			}
		}
	},
}

// storedAlert is an alert with the account that waits for it.
type storedAlert struct {
	account UID
	Alert
}

func (a *storedAlert) columns(c *columns) {
	numberColumn(c, "message", &a.Message)
	numberColumn(c, "account", &a.account)
	numberColumn(c, "time", &a.Time)
	numberColumn(c, "conversation", &a.Conversation)
	numberColumn(c, "seq", &a.Seq)
	numberColumn(c, "root", &a.Root)
	numberColumn(c, "author", &a.Author)
	c.flag("mentioned", &a.Reasons.Mentioned)
	c.flag("followed", &a.Reasons.Followed)
	c.flag("in_thread", &a.Reasons.InThread)
}

func (alert *Alert) row(uid UID) row.Row { return rowOf(alertTable, &storedAlert{uid, *alert}) }

func (s *State) loadAlert(v []row.Value) error {
	var stored storedAlert
	readRow(v, &stored)
	return s.loadAlertOf(stored.account, stored.Alert)
}

func (s *State) loadAlertOf(uid UID, alert Alert) error {
	in, isMember := s.livingMember(uid, alert.Conversation)
	hasMessage := isMember && alert.Seq != 0 && alert.Seq <= in.thread.last
	if !hasMessage || len(in.viewer.notifying().subscriptions) == 0 || in.viewer.alert(alert.Message) != nil {
		return fmt.Errorf("account %d cannot wait for message %d of conversation %d",
			uid, alert.Seq, alert.Conversation)
	}
	alert.Reasons.InRoom = in.inRoom()
	n := in.viewer.editNotifying()
	n.alerts = insert(n.alerts, alert, alert.Message, compareAlert)
	s.alertCount++
	return nil
}

func (m *mender) alerts(rows []row.Row) {
	standing := rowsWhere(rows, func(a storedAlert) bool { return m.hasMessageOf(a.Alert) })
	salvagedAtTeams((*State).loadAlert)(m, standing)
}

// hasMessageOf says whether the message of an alert stands. It must, because the leader reads it.
func (m *mender) hasMessageOf(alert Alert) bool {
	msg := m.standing(alert.Message)
	return msg != nil && !msg.Unsent() && msg.Conversation == alert.Conversation && msg.Seq == alert.Seq
}
