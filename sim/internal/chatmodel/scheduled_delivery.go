package chatmodel

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"parley/core/chat"
	"parley/sim/internal/coverage"
	"parley/sim/plan"
)

// This file models what happens when a scheduled item is due: it is sent, fails or is held, and its author is notified.
// The model takes the date and the next due time from the leader's entry. The "later" checker compares those with the
// servers' clocks and the calendar.

// scheduledItemStatus is the phrase that a notice must contain about an item.
type scheduledItemStatus string

const (
	wasLate    scheduledItemStatus = "was sent late"
	wasNotSent scheduledItemStatus = "was not sent"
	isHeld     scheduledItemStatus = "is held"
	isInReview scheduledItemStatus = "is held for review"
)

// linesInNotice is the maximum number of its reader's own items that one notice lists. The same limit applies
// separately to its expectedNotice lines.
const linesInNotice = 5

// NextDueItem returns the first scheduled message, reminder or status expiry that the leader must act on at a date, or
// nil. It is either due or has a pending notice.
func (m *Model) NextDueItem(date int64) (next *ScheduledItem) {
	if len(m.scheduler.notices) > 0 {
		return m.scheduler.notices[0].item
	}
	since := func(it *ScheduledItem) int64 {
		return cmp.Or(valueIf[int64](it.pendingNotice != "", -1), it.At(Now).Due)
	}
	for _, it := range m.scheduler.items {
		awaits := it.exists() && since(it) != 0 && since(it) <= date
		if awaits && (next == nil || since(it) < since(next)) {
			next = it
		}
	}
	return next
}

// SendRate returns how many of one account's scheduled messages and reminders may be sent per second, or 0 for no
// limit.
func (m *Model) SendRate() int { return m.settings.sendRate }

// confirmItems applies a ConfirmRestore to the scheduled items.
func (m *Model) confirmItems(epoch uint64) {
	if len(m.ScheduledItems()) > 0 && epoch != m.scheduler.confirmedEpoch {
		m.scheduler.confirmedAt = m.stamp.Index
		m.scheduler.confirmedDate = m.stamp.Date
		m.scheduler.confirmedEpoch = epoch
	}
}

func (m *Model) applyDueItem(e *Entry, c chat.Fire, got *chat.Outcome) (r chat.Result) {
	it := m.ScheduledItem(c.ID)
	if it == nil || it.Author.UID != c.Account {
		return r
	}
	t := it.At(Now)
	isOutdated := !it.exists() || t.Version != c.Version || t.Due != c.Due
	if isOutdated || t.Due == 0 || m.stamp.Date < t.Due {
		m.markIf(t.Version != c.Version || (!it.exists() && it.sentTexts == nil), coverage.ItemOvertaken)
		return r
	}
	if it.Kind == chat.StatusExpiry {
		m.observer.RecordMark(coverage.StatusEnded)
		return m.setProfile(it.Author, chat.SetProfile{Parts: chat.ProfileStatus})
	}
	inherited := t.Version <= c.Fork
	released := m.scheduler.confirmedAt > c.Fork && t.Due > m.scheduler.confirmedDate
	after := t.pendingAt(valueIf(t.Repeats(), c.Next))
	after.lastDue = t.Due
	after.forwardJump = m.clockJumpOf(it)
	e.Evidence, _ = chat.DecodeEvidence([]byte(c.Evidence))
	switch {
	case t.Repeats() && c.Next <= m.stamp.Date:
		r = chat.Result{Code: chat.BadTime, Label: "zone"}
	case inherited && !released:
		m.observer.RecordMark(coverage.ItemHeld)
		after.State = chat.Held
		m.setScheduledFields(it, after)
		it.queueNotice(isHeld)
		if it.Author.IsIntegration() {
			m.expectNotice(usersResponsibleFor(it.Author), it, it.title(), string(isHeld))
		}
		return r
	default:
		r = m.checkAuthorMaySend(it.Author)
		m.markIf(r.Code != chat.OK, coverage.ItemOfInactiveAuthor)
	}
	if r.Code == chat.OK {
		r = m.deliverItem(e, it, got)
	}
	switch r.Code {
	case chat.Retry:
	case chat.OK:
		m.observer.RecordMark(coverage.ItemSent)
		m.markIf(inherited, coverage.InheritedItemSent)
		m.markIf(t.Repeats() && t.sentSeq != 0, coverage.ReminderRepeated)
		m.checkRecipientsAlerted(it, got)
		m.recordSent(it, after, r, m.stamp.Date-t.Due > int64(m.sizes.LateAfterMs))
	default:
		m.recordFailure(it, after, r)
	}
	return r
}

// halfDayMs is the smallest clock jump after which a repeating reminder is rewound.
const halfDayMs = dayMs / 2

// clockJump is the range of dates over which the clocks may have jumped forward, taking a reminder with them. The zero
// value means no jump.
type clockJump struct{ from, to int64 }

// clockJumpOf returns the forward clock jump to remember for a repeating reminder once the log entry has handled its
// current due time.
func (m *Model) clockJumpOf(it *ScheduledItem) clockJump {
	t := it.At(Now)
	if t.forwardJump == (clockJump{}) {
		isLeap := t.Repeats() && m.stamp.Date >= t.Due+halfDayMs
		return valueIf(isLeap, clockJump{max(it.created, valueIf(t.lastDue < t.Due, t.lastDue)), m.stamp.Date})
	}
	return clockJump{t.forwardJump.from, m.stamp.Date}
}

// rewindReminder moves a repeating reminder's due time back after a forward clock jump has been undone. It trusts the
// date and the next due time in the leader's entry.
func (m *Model) rewindReminder(c chat.Rewind) {
	it := m.ScheduledItem(c.ID)
	if !it.exists() || it.Author.UID != c.Account {
		return
	}
	t := it.At(Now)
	isCurrent := t.Version == c.Version && t.Due == c.Due && t.Due != 0
	isBack := t.forwardJump != clockJump{} && t.forwardJump.from <= m.stamp.Date+halfDayMs &&
		m.stamp.Date+halfDayMs <= t.forwardJump.to
	if isCurrent && isBack {
		m.observer.RecordMark(coverage.ReminderRewound)
		t.forwardJump = clockJump{}
		t.Due = min(t.Due, max(c.Next, m.stamp.Date))
		m.setScheduledFields(it, t)
	}
}

// NoticeOmitsOwnItems reports whether the last entry wrote a notice that lists none of its reader's own failed, held or
// late scheduled messages. Such a notice has only other lines, for example about users whom a message failed to alert.
func (m *Model) NoticeOmitsOwnItems() bool { return m.expected.omitsOwnItems }

func (m *Model) holdScheduled(by *Account, c chat.HoldScheduled) chat.Result {
	a, code := m.targetAccount(c.Name, by, Now)
	if code != chat.OK {
		return errorResult(code)
	}
	held := m.holdForReview(a, coverage.ItemHeldForReview)
	m.expected.auditPrefix = valueIf(held > 0 && a != by, "held the scheduled messages of "+a.Name)
	return chat.Result{UID: a.UID, Discarded: held}
}

// holdForReview is like holdItems. If the account is a bot, its holder is told, unless they are the caller.
func (m *Model) holdForReview(a *Account, why plan.Mark) uint64 {
	held := m.holdItems(a, why)
	if held > 0 {
		m.announceBotItemsHeld(a)
	}
	return held
}

func (m *Model) announceBotItemsHeld(a *Account) {
	others := filter(usersResponsibleFor(a), func(holder *Account) bool { return holder != m.expected.caller })
	m.expectHoldNotice(valueIf(a.IsIntegration(), others), a, coverage.BotHoldAnnounced)
}

// expectHoldNotice requires that the given users are told how many of a bot's items are held for review, if any are.
func (m *Model) expectHoldNotice(to []*Account, bot *Account, why plan.Mark) {
	held := filter(m.itemsOf(bot, Now), func(it *ScheduledItem) bool {
		return it.At(Now).State == chat.Held && it.At(Now).label == "review"
	})
	if len(held) > 0 && len(to) > 0 {
		m.observer.RecordMark(why)
		m.expectNotice(to, held[0], "the bot "+bot.Name+" ", fmt.Sprintf("held for review (%d in total)", len(held)))
	}
}

// holdItems suspends, pending review, every scheduled message and reminder that an account would still send, and
// returns their number.
func (m *Model) holdItems(a *Account, why plan.Mark) uint64 { return m.holdAll(m.itemsOf(a, Now), why) }

func (m *Model) holdAll(items []*ScheduledItem, why plan.Mark) (held uint64) {
	for _, it := range items {
		if before := it.At(Now); before.Due != 0 && it.Kind != chat.StatusExpiry {
			m.observer.RecordMark(why)
			t := before.pendingAt(0)
			t.State = chat.Held
			t.label = "review"
			t.lastDue = before.Due
			m.setScheduledFields(it, t)
			it.queueNotice(isInReview)
			held++
		}
	}
	return held
}

// checkAuthorMaySend rejects sending on behalf of an account that is suspended, was removed at the identity provider, has
// lost its token or is paused.
func (m *Model) checkAuthorMaySend(a *Account) chat.Result {
	switch {
	case a.Suspended:
		return errorResult(chat.Suspended)
	case a.ssoIdentity.now().removed:
		return chat.Result{Code: chat.Suspended, Label: "provider"}
	case a.IsIntegration() && !a.HasToken(Now):
		return chat.Result{Code: chat.Suspended, Label: "token"}
	case a.integration.pausedAt(Now) != 0:
		return chat.Result{Code: chat.Suspended, Label: "paused"}
	}
	return chat.Result{}
}

// queueNotice records what the item's author must be told. Bots get no notices.
func (it *ScheduledItem) queueNotice(what scheduledItemStatus) {
	it.pendingNotice = valueIf(!it.Author.IsIntegration(), what)
}

// recordFailure records a rejected delivery. t holds the fields for the next occurrence, which stays scheduled if the
// error is transient.
func (m *Model) recordFailure(it *ScheduledItem, t ScheduledFields, r chat.Result) {
	m.observer.RecordMark(coverage.ItemFailed)
	passes := r.Code == chat.QueueFull || r.Code == chat.DailyLimit || (r.Label == "paused" && m.usesStopList())
	if isOldNews := passes && it.At(Now).State == chat.Failed; !isOldNews {
		it.queueNotice(wasNotSent)
		m.expectNotice(valueIf(it.Author.IsIntegration(), usersResponsibleFor(it.Author)), it, it.title(),
			string(wasNotSent), string(r.Code))
	}
	if !passes {
		m.notifyManagers(it)
	}
	t.State = chat.Failed
	t.Due = valueIf(passes, t.Due)
	t.cause = r.Code
	t.label = r.Label
	m.setScheduledFields(it, t)
}

// recordSent records a successful delivery with result r. t holds the fields for the next occurrence.
func (m *Model) recordSent(it *ScheduledItem, t ScheduledFields, r chat.Result, late bool) {
	it.sentTexts = append(it.sentTexts, t.Body)
	t.sentIn = r.Conversation
	t.sentSeq = r.Seq
	if late {
		m.observer.RecordMark(coverage.ItemSentLate)
		it.queueNotice(wasLate)
	}
	switch {
	case it.IsOwnReminder():
		t.State = chat.Reminded
	case t.Repeats():
	case it.pendingNotice == wasLate:
		t.State = chat.SentLate
		t.Body = ""
		t.Files = ""
	default:
		m.endItem(it)
	}
	m.setScheduledFields(it, t)
}

func (m *Model) sendNow(e *Entry, it *ScheduledItem, got *chat.Outcome) chat.Result {
	r := m.deliverItem(e, it, got)
	// Only a leader that has applied the entry that scheduled the message knows which stored data to attach to this
	// command.
	if m.expected.evidenceAvailableAt != 0 {
		m.expected.evidenceAvailableAt = max(m.expected.evidenceAvailableAt, it.since)
	}
	if r.Code != chat.OK {
		return r
	}
	m.observer.RecordMark(coverage.ItemSentNow)
	t := it.At(Now)
	if staysFailed := t.Repeats() && t.Due == 0 && !it.IsOwnReminder(); !staysFailed {
		t = t.pendingAt(valueIf(t.Repeats(), t.Due))
	}
	it.pendingNotice = ""
	m.recordSent(it, t, r, false)
	return r
}

// deliverItem sends the item's message under the rules for a Send by its author.
func (m *Model) deliverItem(e *Entry, it *ScheduledItem, got *chat.Outcome) chat.Result {
	t := it.At(Now)
	if it.IsOwnReminder() {
		return m.sendPersonalReminder(it, t.Body)
	}
	target, code := it.target()
	for _, id := range t.Files.List() {
		state := m.File(id).State(Now)
		code = cmp.Or(code, valueIf(state == 0, chat.NoSuchFile), valueIf(state == chat.FileLost, chat.LostFile))
	}
	if code != chat.OK {
		return errorResult(code)
	}
	d := &Device{Account: it.Author}
	c := it.asSend(target, t.Body, t.Files)
	m.expected.caller = it.Author
	m.expected.actor = it.Author
	m.expected.deliveredItem = it
	r := m.withDailyLimit(d, c, func() chat.Result { return m.execute(e, d, c, got) })
	if r.Code == chat.OK {
		m.markIf(c.Placement != chat.InConversation, coverage.ItemSentToThread)
		m.markIf(c.Files != "", coverage.ItemSentWithFiles)
		r.Label = m.suspendedRecipients(m.Conversation(r.Conversation))
	}
	return r
}

// target returns a Send addressed to the current name of the item's recipient, and never to a new holder of the old
// name.
func (it *ScheduledItem) target() (chat.Send, chat.Code) {
	if v := it.Room; v != nil {
		return chat.Send{To: v.Name}, valueIf(!v.Active(Now) || !v.readableBy(it.Author, Now), chat.NoSuchRoom)
	}
	isDeleted := func(a *Account) bool { return a != nil && !a.Exists() }
	return chat.Send{To: it.to},
		valueIf(isDeleted(it.Partner) || slices.ContainsFunc(it.futureGroupMembers, isDeleted), chat.NoSuchUser)
}

// sendPersonalReminder sends a personal reminder. The reminder identifies the message that it refers to, but quotes
// none of its text.
func (m *Model) sendPersonalReminder(it *ScheduledItem, body string) chat.Result {
	if it.Author.Waiting() >= uint64(m.settings.maxQueue) {
		return errorResult(chat.QueueFull)
	}
	text := "Reminder"
	switch name := it.subjectConversationName(Now); {
	case it.subjectConversation == nil:
	case name == "":
		m.observer.RecordMark(coverage.ReminderHidesTarget)
		text += " about a message that you cannot read any more"
	case isRoomName(name):
		text += fmt.Sprintf(" about message %d in %s", it.subjectSeq, name)
	default:
		text += fmt.Sprintf(" about message %d with %s", it.subjectSeq, name)
	}
	text += unlessZero(": %s", body)
	return m.withDailyLimit(&Device{Account: it.Author}, chat.Send{Body: text}, func() chat.Result {
		m.observer.RecordMark(coverage.OwnReminderSent)
		return m.writeToSelf(it.Author, text)
	})
}

// writeToSelf adds a system message to an account's conversation with itself.
func (m *Model) writeToSelf(a *Account, text string) chat.Result {
	v := findDirectConversation(a, a, Now)
	if v == nil {
		v = &Conversation{ID: chat.ConversationID(m.stamp.Index)}
		m.conversations = append(m.conversations, v)
		m.addMembership(v, a)
	}
	r := m.appendMessage(v, &Account{}, chat.Message{Body: text})
	v.Member(a, Now).lastSeqInFeed = r.Seq
	m.addEvent(a, v, chat.MessageEvent, r.Seq, r.Seq)
	r.Members = v.memberUIDs()
	r.Sent = false
	return r
}

// ownerOf returns the account whose erasure also erases a message: its author, or the recipient of a personal reminder
// or of a notice about scheduled items. It returns nil for a server warning.
func (m *Model) ownerOf(msg *Message) *Account {
	if v := m.Conversation(msg.Conversation); msg.Author == 0 && v.IsDirect() {
		return v.Members[0].Account
	}
	return m.Account(msg.Author)
}

// notifyAuthor sends an account its pending notice. It uses core's wording, after checking that it contains everything
// required.
func (m *Model) notifyAuthor(a *Account, got *chat.Outcome) {
	if a != nil && m.isIntegrationLabel(a.UID) {
		m.announcePause(a.integration, got)
		return
	}
	text := cmp.Or(got.Message, &chat.Message{}).Body
	lines := strings.Split(text, "\n")
	pending := filter(m.itemsOf(a, Now), func(it *ScheduledItem) bool { return it.pendingNotice != "" })
	debts := m.takeNotices(a, lines)
	if len(pending)+len(debts) == 0 {
		return
	}
	m.expected.omitsOwnItems = len(pending) == 0
	m.observer.RecordMark(coverage.AuthorNotified)
	m.checkNoticeLines(debts, lines)
	for i, it := range pending {
		want := fmt.Sprintf("Scheduled %s %d", cmp.Or(valueIf(it.Kind == chat.Reminder, "reminder"), "message"), it.ID)
		isNamed := i < len(lines) && (strings.HasPrefix(lines[i], want+" ") || strings.HasPrefix(lines[i], want+","))
		isTold := isNamed && strings.Contains(lines[i], string(it.pendingNotice))
		if i == linesInNotice {
			want = fmt.Sprintf("And %d more.", len(pending)-i)
			isTold = slices.Contains(lines, want)
		}
		if i <= linesInNotice && !isTold {
			m.mismatch(ofLater, "an author was not told what happened to a scheduled item",
				textDifference(fmt.Sprintf("%q", text), fmt.Sprintf("a line that begins with %q", want)),
				"entry", m.entryText(m.stamp.Index),
				"item", m.ItemText(it))
		}
		it.pendingNotice = ""
		if it.At(Now).State == chat.SentLate {
			m.endItem(it)
		}
	}
	m.writeToSelf(a, text)
}

// MayRepeat reports whether another message may have the same text, because this one is a reminder or was scheduled
// before a restore. The model itself checks that each occurrence of an item creates one message.
func (msg *Message) MayRepeat(fork uint64) bool {
	return msg.scheduledItem != nil && (msg.scheduledItem.Kind == chat.Reminder || msg.scheduledItem.since <= fork)
}
