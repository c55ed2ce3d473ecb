package chatmodel

import (
	"cmp"
	"fmt"
	"slices"

	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/coverage"
	"parley/sim/plan"
)

// This file models the lists of mentions, followed threads, pins and files, as specified in
// docs/internals/rules/conversations.md and docs/using/messages.md.

// listItem is a message in a list. Lists are in descending order of sortKey.
type listItem struct {
	sortKey uint64
	*Message
}

// listMention adds a message to an account's mentions list, or removes it. shared means that one row lists the message
// for many accounts.
func (m *Model) listMention(a *Account, msg *Message, mentions, shared bool) {
	switch had := a.mentionIn(msg); {
	case mentions && had == nil:
		a.mentions = append(a.mentions, &mentionListItem{logRange{since: m.stamp.Index}, msg, shared})
	case mentions:
		had.onlyShared = had.onlyShared && shared
	case had != nil:
		had.until = m.stamp.Index
	}
}

// updateMentionLists updates the accounts' lists of mentions after a text changes whom a message mentions. If many
// accounts share one database row for the message, it is listed afresh for the members whose mention counts include it,
// so former members lose it.
func (m *Model) updateMentionLists(v *Conversation, msg *Message, gained, kept, lost []*Account) {
	all := slices.Concat(gained, kept)
	shared := len(all) >= m.sizes.ManyMentioned
	anew := shared || slices.ContainsFunc(lost, func(a *Account) bool {
		return slices.Contains(v.sharedMentionAccounts, a)
	})
	for _, a := range valueIf(anew, v.sharedMentionAccounts) {
		if had := a.mentionIn(msg); had != nil && had.onlyShared && !slices.Contains(all, a) {
			lost = append(lost, a)
		}
	}
	for _, a := range lost {
		m.listMention(a, msg, false, false)
	}
	for _, a := range append(gained, valueIf(anew, kept)...) {
		m.listMention(a, msg, true, shared)
		if shared && !slices.Contains(v.sharedMentionAccounts, a) {
			a.hasSharedMentionRows = true
			v.sharedMentionAccounts = append(v.sharedMentionAccounts, a)
		}
	}
}

type mentionListItem struct {
	logRange
	message    *Message
	onlyShared bool
}

func (a *Account) mentionIn(msg *Message) *mentionListItem {
	return firstMatch(a.mentions, func(x *mentionListItem) bool { return x.message == msg && x.until == 0 })
}

// messageListItems returns the items of a list at a log position, whether or not the account may read them. shrunk
// reports whether the store may hold rows that are not among these items.
func (m *Model) messageListItems(a *Account, q replica.ListMessages, pos uint64) (list []listItem, shrunk bool) {
	// Shared rows also contain other users' mentions.
	if shrunk = q.Kind == replica.Mentions && a.hasSharedMentionRows; shrunk {
		m.observer.RecordMark(coverage.ManyMentioned)
	}
	for _, x := range valueIf(q.Kind == replica.Mentions, a.mentions) {
		shrunk = shrunk || x.until != 0
		if x.has(pos) {
			list = append(list, listItem{x.message.Index, x.message})
		}
	}
	v, _ := m.Find(a, q.In, pos)
	for _, f := range valueIf(q.Kind == replica.Files && v != nil, m.files) {
		msg := f.Message
		standsForMessage := msg != nil && msg.Conversation == v.ID && msg.files[0] == f
		if standsForMessage && msg.Index <= pos && msg.Seq >= v.FirstReadableSeq(a, pos) {
			shrunk = shrunk || f.until != 0
			if f.has(pos) {
				list = append(list, listItem{msg.Seq, msg})
			}
		}
	}
	for _, msg := range valueIf(q.Kind == replica.FollowedThreads || q.Kind == replica.Pins, m.messagesWithActivity) {
		shrunk = shrunk || len(msg.activity) > 1
		switch t := msg.activityAt(pos); {
		case asksForUnread(q) && !m.hasUnread(a, t):
		case q.Kind == replica.FollowedThreads && t.readMark(a) != 0:
			list = append(list, listItem{max(msg.Index, t.lastReply().Index), msg})
		case q.Kind != replica.Pins || t.pinnedBy == nil || v == nil || msg.Conversation != v.ID:
		case msg.Seq < v.FirstReadableSeq(a, pos):
			m.observer.RecordMark(coverage.PinHidden)
		default:
			list = append(list, listItem{msg.Seq, msg})
		}
	}
	all := len(list) // rows of erased messages remain until the sweep
	list = slices.DeleteFunc(list,
		func(x listItem) bool { return x.Seq <= m.Conversation(x.Conversation).ErasedThrough(pos) })
	shrunk = shrunk || len(list) < all
	list = slices.DeleteFunc(list, func(x listItem) bool { return q.Before != 0 && x.sortKey >= q.Before })
	slices.SortFunc(list, func(x, y listItem) int { return cmp.Compare(y.sortKey, x.sortKey) })
	return list, shrunk
}

func isPerConversation(kind replica.ListKind) bool {
	return kind == replica.Pins || kind == replica.Files
}

func (m *Model) validateListMessages(a *Account, q replica.ListMessages, pos uint64) chat.Code {
	_, code := m.findToRead(a, q.In, pos)
	// Ignore NoSuchMessage, which findToRead returns for a DM without messages, because such a DM has an empty list.
	return valueIf(isPerConversation(q.Kind) && code != chat.NoSuchMessage, code)
}

// listDifference checks a page's items against the response's log position, and their content against the moment at
// which the response is sent.
func (s *Server) listDifference(d *Device, c Call, r *replica.Reply) *difference {
	q := c.Query.(replica.ListMessages)
	diff := s.pageDifference(d, c, r, q)
	if diff == nil || !asksForUnread(q) {
		return diff
	}
	// Until the unread threads are indexed, a server picks them from a page of all followed threads.
	q.Unread = false
	return valueIf(s.pageDifference(d, c, r, q) != nil, diff)
}

func asksForUnread(q replica.ListMessages) bool { return q.Kind == replica.FollowedThreads && q.Unread }

// hasUnread reports whether an account follows a thread and has unread replies in it.
func (m *Model) hasUnread(a *Account, t *activity) bool {
	counted := t.replies[max(0, len(t.replies)-m.sizes.KeptNumbers):]
	return t.readMark(a) != 0 && slices.ContainsFunc(counted, func(r *Message) bool {
		return r.Seq > t.readMark(a) && r.Author != a.UID
	})
}

// pageDifference compares a server's page of a message list (mentions, followed threads, pins or files) with the model,
// assuming that the server read the list that the query names.
func (s *Server) pageDifference(d *Device, c Call, r *replica.Reply, q replica.ListMessages) *difference {
	m := s.model
	pos := uint64(r.Pos.Index)
	got := r.Found
	table := [...]string{replica.Mentions: "mention", replica.FollowedThreads: "followed", replica.Pins: "pin",
		replica.Files: "shared_file"}[q.Kind]
	if asksForUnread(q) {
		table = "unread_thread"
	}
	all, shrunk := m.messageListItems(d.Account, q, pos)
	owner := uint64(d.Account.UID)
	if v, _ := m.Find(d.Account, q.In, pos); isPerConversation(q.Kind) && v != nil {
		owner = uint64(v.ID)
	}
	lost := s.rowsLostDuring(c, table, owner)
	for _, v := range valueIf(q.Kind == replica.Mentions, m.Conversations()) {
		lost = append(lost, s.rowsLostDuring(c, "shared_mention", uint64(v.ID))...)
	}
	return compareAllowingLostRows(lost, func(lost []uint64) *difference {
		list := slices.DeleteFunc(slices.Clone(all), func(x listItem) bool { return slices.Contains(lost, x.Index) })
		page, more := pageOf(list, q.Limit, 20, 100)
		next := uint64(0)
		if more {
			m.observer.RecordMark(coverage.ListContinues)
			next = page[len(page)-1].sortKey
		}
		// The store may still have had rows for removed items. The page then ends early, at the sort key of one of
		// them. It may also end once it has used up its index rows.
		n := count(list, func(x listItem) bool { return x.sortKey >= got.Next })
		mayEndEarly := shrunk || n > m.sizes.ListedIndexRows
		if mayEndEarly && got.Next != 0 && got.Next < cmp.Or(q.Before, Now) && n <= len(page) {
			page = page[:n]
			next = got.Next
		}
		return cmp.Or(valueDifference(got.Next, next, func(n *uint64) string {
			return fmt.Sprint("the next page begins before ", *n)
		}),
			s.differenceAtAnyReadPosition(pos, func(at readPositions) *difference {
				if !d.MayRead(at.pos) {
					return textDifference("a list", "an error, because the device was closed or fenced in the meantime")
				}
				hits := m.listedHits(d.Account, q.Kind, page, at)
				if asksForUnread(c.Query.(replica.ListMessages)) {
					hits = slices.DeleteFunc(hits, func(h replica.Hit) bool { return h.Message.Activity.Unread == 0 })
				}
				return listsDifferBy(sameHit, got.Hits, hits, m.hitText)
			}))
	})
}

// listedHits returns the messages of a page that an account may see at the given log positions.
func (m *Model) listedHits(a *Account, kind replica.ListKind, page []listItem, at readPositions) (hits []replica.Hit) {
	for _, x := range page {
		v := m.Conversation(x.Conversation)
		switch msg := at.text(v, x.Message); {
		case !v.showsMessagesTo(a, at.pos), msg.Seq < v.FirstReadableSeq(a, at.pos):
		case kind != replica.FollowedThreads && msg.Body == "":
		case kind == replica.FollowedThreads &&
			(v.Member(a, at.pos) == nil || (v.IsDirect() && a.Blocks(v.Partner(a), at.pos))):
		default:
			m.observer.RecordMark([...]plan.Mark{replica.Mentions: coverage.MentionListed,
				replica.FollowedThreads: coverage.ThreadListed,
				replica.Pins:            coverage.PinListed, replica.Files: coverage.FileListed}[kind])
			hits = append(hits, m.newSearchHit(a, v, msg, at))
		}
	}
	return hits
}

// A lostRow is a row that a fault has removed from a server's disk.
type lostRow struct {
	table string
	owner uint64 // the conversation or account that the list belongs to
	entry uint64 // log index of the listed message
	until uint64 // the server's position when the row was last seen missing
}

// RecordMissingRow records that the server is missing a row that lists a message, as of the current step. A list, or
// either end of a thread page, may then omit that message.
func (s *Server) RecordMissingRow(table string, owner, entry uint64) {
	if msg := s.model.MessageOf(entry); msg != nil && table == "mentioned" {
		msg.mentionsLost = true
	} else if msg != nil && table == "mentioned_key" {
		msg.groupMentionCopyLost = true
	}
	s.lostRows = slices.DeleteFunc(s.lostRows, func(l lostRow) bool { return l == lostRow{table, owner, entry, l.until} })
	s.lostRows = append(s.lostRows, lostRow{table, owner, entry, s.applied})
}

// rowsLostDuring returns the entries whose rows have been missing from a list at some time since a call arrived.
func (s *Server) rowsLostDuring(c Call, table string, owner uint64) (entries []uint64) {
	for _, l := range s.lostRows {
		if l.table == table && l.owner == owner && l.until >= c.Applied {
			entries = append(entries, l.entry)
		}
	}
	return entries
}

// compareAllowingLostRows runs a comparison that tolerates database rows lost to disk faults. It returns nil if
// omitting some subset of the lost entries removes the difference.
func compareAllowingLostRows(lost []uint64, without func(lost []uint64) *difference) *difference {
	diff := without(nil)
	sets := [][]uint64{nil}
	for _, entry := range valueIf(diff != nil, lost) {
		for _, set := range sets {
			if set = append(slices.Clip(set), entry); without(set) == nil {
				return nil
			}
			sets = append(sets, set)
		}
	}
	return diff
}
