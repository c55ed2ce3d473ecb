package chatmodel

import (
	"cmp"
	"slices"

	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/coverage"
	"parley/sim/plan"
)

// This file models which messages notify which users, as specified in docs/internals/rules/notifications.md. The
// "notifications" checker compares what servers send with this model.

// Alert is a pending notification of a message for an account. It ends when the message is read, deleted or erased,
// when the account leaves the conversation or unfollows the thread, when push is turned off, or when newer alerts evict
// it. The email model also uses this type for missed messages, which have their own rules for ending.
type Alert struct {
	*Message
	Member *Membership

	logRange
	mentioned versioned[bool]
	followed  bool
	// maybeSkipped is set if, at some point, the rules forbade sending this notification. A leader that checked at that
	// moment has skipped it permanently.
	maybeSkipped bool
}

// threadRoot returns the sequence number of the thread's root if the message is a thread reply, and otherwise 0.
func (msg *Message) threadRoot() uint64 {
	return valueIf(msg.Placement != chat.InConversation, msg.ReplyTo)
}

// notifiesOnAllMessages reports whether messages without a mention notify the member at a log position.
func (member *Membership) notifiesOnAllMessages(pos uint64) bool {
	level := member.level.at(pos)
	v := member.Conversation
	return level == chat.NotifyEverything || (level == chat.NotifyDefault && (v.IsDirect() || v.IsGroup()))
}

// SuppressionReason returns the reason why an alert must not be sent at a log position, or "" if it may be sent.
func (m *Model) SuppressionReason(alert *Alert, pos uint64) string {
	member := alert.Member
	switch {
	case !alert.has(pos):
		return "it was cleared by entry " + m.entryText(alert.until)
	case !member.has(pos) || alert.Seq < member.Conversation.FirstReadableSeq(member.Account, pos):
		return "the account may no longer read it"
	case member.Account.Blocks(m.Account(alert.Author), pos):
		return "the account blocks its author"
	case member.level.at(pos) == chat.NotifyNothing,
		!alert.mentioned.at(pos) && !alert.followed &&
			(alert.Placement == chat.InThread || !member.notifiesOnAllMessages(pos)):
		return "the conversation's notification level excludes it"
	}
	return ""
}

// Alerts returns the account's alerts, including ended ones, that were raised after the subscription's committed
// position and up to pos.
func (sub *Subscription) Alerts(pos uint64) []*Alert {
	all := sub.Device.Account.alerts
	behind := func(index uint64) int {
		i, _ := slices.BinarySearchFunc(all, index, func(alert *Alert, index uint64) int {
			return cmp.Or(cmp.Compare(alert.Index, index), -1)
		})
		return i
	}
	return all[min(behind(sub.notifiedThrough.at(pos)), behind(pos)):behind(pos)]
}

// IsPending reports whether a notification must still be sent to this push subscription, because no leader can have had a
// reason to skip it.
func (sub *Subscription) IsPending(alert *Alert) bool {
	return alert.until == 0 && !alert.maybeSkipped && alert.Index > sub.displacedAtIndex
}

func (sub *Subscription) hasPending() bool {
	return slices.ContainsFunc(sub.Alerts(Now), sub.IsPending)
}

// PendingAlerts returns the account's alerts that have not ended and that some subscription has yet to process.
func (a *Account) PendingAlerts() (longest []*Alert) {
	for _, d := range a.Devices {
		if sub := d.Subscription(Now); sub != nil {
			if alerts := sub.Alerts(Now); len(alerts) > len(longest) {
				longest = alerts
			}
		}
	}
	return filter(longest, func(alert *Alert) bool { return alert.until == 0 })
}

// updateAlerts adds and ends pending push notifications after each command. The command's expected result must already
// be in m.expected.
func (m *Model) updateAlerts(cmd chat.Command) {
	if len(m.push.subscriptions) == 0 {
		return
	}
	m.endSubscriptions("", func(sub *Subscription) bool {
		m.markIf(sub.Device.until != 0 && sub.hasPending(), coverage.SubscriberEnded)
		return sub.Device.until != 0
	})
	if m.expected.result.Code == chat.OK && !m.expected.silent {
		m.applyCommandToAlerts(cmd)
	}
	for _, sub := range m.push.subscriptions {
		if sub.Device.fenced.now() {
			m.markIf(sub.hasPending(), coverage.SubscriberFenced)
			sub.displacedAtIndex = m.stamp.Index
		}
		m.endAlerts(sub.Device.Account, coverage.AlertUnwanted, func(alert *Alert) bool {
			return !alert.Member.has(Now)
		})
		m.endAlerts(sub.Device.Account, coverage.AlertRead, (*Alert).isRead)
		for _, alert := range sub.Alerts(Now) {
			if alert.until == 0 && !alert.maybeSkipped && m.SuppressionReason(alert, Now) != "" {
				m.observer.RecordMark(coverage.AlertUnwanted)
				alert.maybeSkipped = true
			}
		}
	}
}

func (m *Model) applyCommandToAlerts(cmd chat.Command) {
	by := m.expected.caller
	r := m.expected.result
	inThread := func(root, upTo uint64) func(*Alert) bool {
		return func(alert *Alert) bool {
			return alert.Conversation == r.Conversation && alert.threadRoot() == root && alert.Seq <= upTo
		}
	}
	if post, ok := cmd.(chat.Post); ok && by != nil { // a retried post has no caller
		cmd = EmbeddedCommand(post)
	}
	switch c := cmd.(type) {
	case chat.MarkThread:
		m.endAlerts(by, coverage.AlertRead, inThread(c.Root, valueIf(!c.Back, c.Seq)))
	case chat.Follow:
		m.endAlerts(by, coverage.AlertUnwanted, inThread(c.Seq, valueIf[uint64](c.Stop, Now)))
	case chat.Edit, chat.Unsend, chat.RemoveMessage:
		m.updateAlertsAfterEdit(m.Conversation(r.Conversation), r.Seq)
	}
	if msg := m.expected.message; msg != nil && !msg.Notice && !m.PushOff(Now) {
		for _, member := range m.Conversation(msg.Conversation).Members {
			m.addAlert(member, msg)
		}
	}
}

// isRead reports whether the conversation's read marker covers the alert. Followed threads have their own read markers.
func (alert *Alert) isRead() bool {
	return alert.Seq <= alert.Member.read && !(alert.followed && alert.Placement == chat.InThread)
}

// isMentioned reports whether the current text of a message mentions the member. A server warning in a room always
// does.
func (member *Membership) isMentioned(msg *Message) bool {
	if member.Conversation.IsDirect() {
		text := msg.At(Now)
		isInGroup := groupsReach(msg.mentionsAt(max(text.Index, text.Edited)).groups, member.Account)
		return isInGroup || slices.Contains(mentionedNames(stripCodeAndLinks(text.Body)), member.Account.lowerName)
	}
	return msg.Author == 0 || slices.Contains(member.mentions, msg.Seq)
}

func (m *Model) newAlert(member *Membership, msg *Message) *Alert {
	alert := &Alert{Message: msg, Member: member, logRange: logRange{since: msg.Index}}
	alert.mentioned.set(msg.Index, member.isMentioned(msg))
	alert.followed = msg.threadRoot() != 0 &&
		member.Conversation.Messages[msg.threadRoot()-1].activityAt(Now).readMark(member.Account) != 0
	return alert
}

func (m *Model) addAlert(member *Membership, msg *Message) {
	a := member.Account
	if a.UID == msg.Author || firstMatch(a.Devices, func(d *Device) bool { return d.Subscription(Now) != nil }) == nil {
		return
	}
	alert := m.newAlert(member, msg)
	if m.SuppressionReason(alert, Now) != "" {
		return
	}
	if old := m.alertToEvict(a, alert); old != nil {
		m.observer.RecordMark(coverage.AlertQueueOverflow)
		old.until = msg.Index
	}
	m.observer.RecordMark(coverage.AlertRaised)
	a.alerts = append(a.alerts, alert)
}

// alertToEvict returns the alert to drop to make room for a new one, or nil. It never picks the oldest alert, or the
// oldest that no device has received.
func (m *Model) alertToEvict(a *Account, next *Alert) *Alert {
	waiting := a.PendingAlerts()
	full := filter(waiting, func(other *Alert) bool {
		return other.Member == next.Member && other.threadRoot() == next.threadRoot()
	})
	if len(full) < m.sizes.AlertsInPlace {
		if full = waiting; len(full) < m.sizes.Alerts {
			return nil
		}
	}
	unsent := firstMatch(full, func(old *Alert) bool {
		return firstMatch(a.Devices, func(d *Device) bool {
			return d.Subscription(Now) != nil && d.Subscription(Now).notifiedThrough.now() >= old.Index
		}) == nil
	})
	spare := filter(full[1:], func(old *Alert) bool { return old != unsent })
	hasNewer := func(old *Alert) bool {
		return firstMatch(full, func(other *Alert) bool {
			return other.Member == old.Member && other.Index > old.Index
		}) != nil
	}
	return cmp.Or(firstMatch(spare, hasNewer), spare[0])
}

// updateAlertsAfterEdit updates alerts after an edit or a deletion. An edit can remove an alert's mention but can't add
// one.
func (m *Model) updateAlertsAfterEdit(v *Conversation, seq uint64) {
	msg := v.Messages[seq-1]
	for _, member := range v.Members {
		m.endAlerts(member.Account, coverage.AlertMessageDeleted, func(alert *Alert) bool {
			return alert.Message == msg && msg.At(Now).Body == ""
		})
		if alert := firstMatch(
			member.Account.PendingAlerts(), func(alert *Alert) bool { return alert.Message == msg },
		); alert != nil {
			alert.mentioned.set(m.stamp.Index, alert.mentioned.now() && member.isMentioned(msg))
		}
	}
}

// endAlerts ends the account's matching alerts. It records the coverage point for each, unless mark is empty.
func (m *Model) endAlerts(a *Account, mark plan.Mark, ends func(*Alert) bool) {
	for _, alert := range filter(a.PendingAlerts(), ends) {
		alert.until = m.stamp.Index
		m.markIf(mark != "", mark)
	}
}

// NotificationContent returns the content of an alert's notification at a log position, without the counts. Simulated
// texts are never long enough to be truncated.
func (m *Model) NotificationContent(alert *Alert, pos uint64) replica.Content {
	c := replica.Content{Kind: replica.MessageContent, Conversation: alert.Conversation, Seq: alert.Seq, Index: alert.Index,
		Root: valueIf(alert.Placement == chat.InThread, alert.ReplyTo), Room: alert.Member.Conversation.name.at(pos),
		Author: m.authorName(alert.Author, pos)}
	if alert.Author == 0 && alert.Member.Conversation.IsDirect() {
		c.Author = "Parley"
	}
	if author := m.Account(alert.Author); author != nil && author.has(pos) && author.profile.at(pos).displayName != "" {
		chosen := author.profile.at(pos).displayName
		c.Author = chosen + valueIf(lowerASCII(chosen) != author.lowerName, " (@"+author.Name+")")
	}
	if !alert.Member.Account.notifySettings.at(pos).HideText {
		c.Text = withoutPreview(alert.At(pos).Body)
		c.Date = alert.Date
	}
	return c
}

// BadgeCount returns the number on an account's app icon at a log position.
func (m *Model) BadgeCount(a *Account, pos uint64) (n uint64) {
	for _, v := range m.conversations {
		switch member := v.Member(a, pos); {
		case member == nil, member.level.at(pos) == chat.NotifyNothing, v.IsDirect() && a.Blocks(v.Partner(a), pos):
		case member.notifiesOnAllMessages(pos):
			n += max(member.unread(pos)-m.unreadReplies(member, pos), member.counts.at(pos).mentions)
		default:
			n += member.counts.at(pos).mentions
		}
	}
	return n
}

// AlertText describes an alert's message for a failure report.
func (m *Model) AlertText(alert *Alert) string {
	return "entry " + m.entryText(alert.Index) + ", for " + m.accountText(alert.Member.Account.UID)
}

// AnyDevice returns an open or closed device, or nil.
func (m *Model) AnyDevice(id chat.DeviceID) *Device { return m.devices[id] }
