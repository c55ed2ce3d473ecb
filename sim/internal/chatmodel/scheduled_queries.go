package chatmodel

import (
	"cmp"
	"fmt"
	"slices"

	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/coverage"
)

// This file models what an author sees of their scheduled items, and which item texts must be erased.
// scheduled_rooms.go covers what other users see.

// listScheduled returns the expected page of an account's scheduled messages and reminders.
func (m *Model) listScheduled(a *Account, q replica.ListScheduled, pos uint64) *replica.ScheduledList {
	items, more := pageOf(filter(m.itemsOf(a, pos), func(it *ScheduledItem) bool { return it.ID > q.After }), q.Limit, 100, 500)
	list := &replica.ScheduledList{More: more}
	bytes := 0
	for _, it := range items {
		if bytes >= m.sizes.ListedScheduledBytes {
			list.More = true
			break
		}
		list.List = append(list.List, m.shownItem(it, pos))
		bytes += len(it.At(pos).Body)
	}
	return list
}

func (m *Model) shownItem(it *ScheduledItem, pos uint64) chat.Scheduled {
	t := it.At(pos)
	s := chat.Scheduled{ID: it.ID, Kind: it.Kind, State: t.State, Due: t.Due, Repeat: t.Repeat,
		Created: it.created, To: it.to,
		ToUID: it.Partner.uid(), Body: t.Body, ReplyTo: it.replyTo, Placement: it.placement,
		Cause: t.cause, Label: t.label,
		LastDue: t.lastDue, SentIn: t.sentIn, SentSeq: t.sentSeq}
	if v := it.Room; v != nil {
		s.To = cmp.Or(valueIf(v.readableBy(it.Author, pos), v.name.at(pos)), it.to)
		s.ToUID = chat.UID(v.ID)
	}
	if it.subjectConversation != nil {
		s.About = chat.Where{ID: it.subjectConversation.ID, Name: it.subjectConversationName(pos)}
		s.AboutSeq = it.subjectSeq
	}
	for _, id := range t.Files.List() {
		s.Files = cmp.Or(s.Files, &chat.Attachments{})
		s.Files.List = append(s.Files.List, m.File(id).At(pos))
	}
	return s
}

// subjectConversationName returns the name of the conversation that contains the message that a reminder refers to, or
// "" if the reminder's author may not read that message.
func (it *ScheduledItem) subjectConversationName(pos uint64) string {
	v := it.subjectConversation
	switch {
	case !v.readableBy(it.Author, pos), it.subjectSeq < v.FirstReadableSeq(it.Author, pos), it.subjectSeq > v.lastAt(pos):
		return ""
	case v.IsDirect():
		return v.Partner(it.Author).displayedName(pos)
	}
	return v.name.at(pos)
}

func sameItem(a, b chat.Scheduled) bool {
	sameFiles := slices.Equal(cmp.Or(a.Files, &chat.Attachments{}).List, cmp.Or(b.Files, &chat.Attachments{}).List)
	a.Files = b.Files
	return sameFiles && a == b
}

func (m *Model) scheduledDifference(got, want *replica.ScheduledList) *difference {
	m.markIf(len(want.List) > 0, coverage.ItemListed)
	return cmp.Or(listsDifferBy(sameItem, got.List, want.List, formatFields),
		valueDifference(got.More, want.More, describeMore))
}

// CompareItems reports whether the last entry changed any account's scheduled messages or reminders, and checks that
// the real state has the same ones as the model. List queries alone would reveal a wrong one only if a client asked in
// time.
func (m *Model) CompareItems(s *chat.State) bool {
	for _, a := range m.expected.itemsChanged {
		m.compareItemsOf(a, s)
	}
	m.comparePrivateItems(s)
	m.compareNotices(s)
	return len(m.expected.itemsChanged) > 0
}

func (m *Model) compareItemsOf(a *Account, s *chat.State) {
	const page = 500
	got, more := s.Schedules().ScheduledOf(a.UID, 0, page)
	for more {
		var next []chat.Scheduled
		next, more = s.Schedules().ScheduledOf(a.UID, got[len(got)-1].ID, page)
		got = append(got, next...)
	}
	var want []chat.Scheduled
	for _, it := range m.itemsOf(a, Now) {
		want = append(want, m.shownItem(it, Now))
	}
	if diff := listsDifferBy(sameItem, got, want, formatFields); diff != nil {
		m.mismatch(ofLater, "the scheduled items after an entry differ from the chat model", diff,
			"entry", m.entryText(m.stamp.Index),
			"account", m.accountText(a.UID))
	}
	// Check the purge request directly. A later erasure would purge this text too, so searching the disks would rarely
	// reveal a missing request.
	if s.Erasure().LastIndex() != m.stamp.Index && slices.ContainsFunc(m.erasedItemTexts(), func(t ErasedText) bool {
		return t.Gone == m.stamp.Index
	}) {
		m.fail(ofErasure, "an entry deleted a scheduled item's text without requesting a purge",
			"entry", m.entryText(m.stamp.Index))
	}
}

// checkItemPushes checks that a feed is notified of each entry in the current step that changes its account's items.
func (s *Server) checkItemPushes(f *observedFeed) {
	for pos := max(s.appliedBefore, f.grantedAt) + 1; pos <= s.applied && f.Live; pos++ {
		tells := func(p *replica.Push) bool { return p.NotifyChanged && uint64(p.Pos.Index) == pos }
		if e := s.model.entry(pos); e != nil && slices.Contains(e.itemsChanged, f.device.Account) &&
			!s.hasPush(f, tells) {
			s.reportFeedViolation(f, "did not notify a device that its account's scheduled items changed",
				pos, "nothing", "a push")
		}
	}
}

// erasedItemTexts returns the item texts that were never sent, and were replaced, cancelled or deleted with their
// account.
func (m *Model) erasedItemTexts() (list []ErasedText) {
	for _, it := range filter(m.scheduler.items, func(it *ScheduledItem) bool { return it.Kind != chat.StatusExpiry }) {
		for i, t := range it.fields {
			gone := it.until
			if i+1 < len(it.fields) {
				// If the version is unchanged, the text differs only by a renamed user group.
				next := it.fields[i+1]
				gone = valueIf(next.value.Body != t.value.Body && next.value.Version != t.value.Version, next.since)
			}
			if gone != 0 && t.value.Body != "" && !slices.Contains(it.sentTexts, t.value.Body) {
				list = append(list, ErasedText{Text: t.value.Body, Gone: gone})
			}
		}
	}
	return list
}

// ItemText describes an item and its state for a failure report.
func (m *Model) ItemText(it *ScheduledItem) string {
	t := it.At(Now)
	return join(fmt.Sprintf("%d, a %s of %s", it.ID, formatFields(&it.Kind), m.accountText(it.Author.UID)),
		unlessZero("to %q", it.to),
		formatFields(&t.State), unlessZero("due at %d", t.Due),
		unlessZero("with its writer yet to be told that it %s", it.pendingNotice))
}
