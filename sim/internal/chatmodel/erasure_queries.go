package chatmodel

import (
	"cmp"
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/coverage"
	"parley/sim/internal/describe"
)

// This file checks the responses to erasure queries: what a device must drop, previews, reports and the audit log.

func (m *Model) erasedDifference(a *Account, q replica.ListErased, got *replica.ErasedList, pos uint64) *difference {
	want := replica.ErasedList{RetentionSec: m.retention.at(pos), UnsendAlways: m.mayAlwaysDelete(pos)}
	after := uint64(q.After)
	for _, v := range m.conversations {
		if v.Deleted(pos) && !v.Deleted(after) {
			want.Rooms = append(want.Rooms, v.ID)
		} else if v.ErasedThrough(pos) > v.ErasedThrough(after) && v.showsMessagesTo(a, pos) {
			want.Conversations = append(want.Conversations,
				chat.ErasedSpan{Conversation: v.ID, Through: v.ErasedThrough(pos)})
		}
	}
	for _, other := range filter(m.accounts, func(other *Account) bool {
		return other.Erased(pos) && !other.Erased(after)
	}) {
		want.Accounts = append(want.Accounts, other.UID)
	}
	m.markIf(len(want.Rooms)+len(want.Conversations)+len(want.Accounts) > 0, coverage.ErasuresListed)
	return contentsDiffer(got, &want)
}

func (m *Model) mayAlwaysDelete(pos uint64) bool {
	return m.settings.displayValues["take-back"].at(pos) == "always"
}

// checkErasurePushes checks that a feed is notified of each entry in the current step that erases messages in bulk, or
// changes a retention period or the take-back setting.
func (s *Server) checkErasurePushes(f *observedFeed) {
	for pos := max(s.appliedBefore, f.grantedAt) + 1; pos <= s.applied && f.Live; pos++ {
		tells := func(p *replica.Push) bool { return p.Erased && uint64(p.Pos.Index) == pos }
		if cmp.Or(s.model.entry(pos), &appliedEntry{}).changesErasure && !s.hasPush(f, tells) {
			s.reportFeedViolation(f, "did not notify a device of an erasure", pos, "nothing", "a push")
		}
	}
}

// erasurePreview returns the expected preview of what an erasure would remove. The server's scan started at the log
// position began and the cluster time now, and ended at pos. by is nil for an operator.
func (m *Model) erasurePreview(
	by *Account, q replica.PreviewErasure, began uint64, now int64, pos uint64,
) (p chat.Preview, code chat.Code) {
	if by != nil && !by.admin.at(began) {
		return p, chat.NotAdmin
	}
	if q.Kind == replica.PreviewAccount {
		return m.previewAccount(by, q, pos)
	}
	room := m.findRoom(parseWhere(q.Name), began)
	if room != nil {
		p = chat.Preview{Room: room.ID, Name: room.name.at(began), Seconds: room.retention.at(began)}
	}
	if q.Kind == replica.PreviewRoom {
		if code = validateRoomDeletion(room, pos); code == chat.OK {
			m.countErasure(&p, room, room.lastAt(pos), pos)
		}
		return p, code
	}
	if q.Name == "" {
		p.Seconds = m.retention.at(began)
	} else if room == nil {
		return p, chat.NoSuchRoom
	}
	_, code = m.retentionTarget(chat.SetRetention{Cluster: room == nil, Room: p.Room, Seconds: q.Seconds}, began)
	keep := cmp.Or(q.Seconds, valueIf(room != nil, m.retention.at(began)))
	today := m.CurrentDate(began, now)
	p.ByDate = today != 0
	for _, v := range valueIf(code == chat.OK && keep > 0, m.conversations) {
		if (v == room || (room == nil && v.retention.at(began) == 0)) && !v.Importing(began) {
			old := count(v.Messages[:v.lastAt(began)], func(msg *Message) bool {
				return msg.Time <= now-keep*int64(time.Second)
			})
			dated := v.CountOlderThan(cmp.Or(today, q.DateMs), time.Duration(keep)*time.Second, began)
			through := max(uint64(old), valueIf(p.ByDate, dated))
			m.countErasure(&p, v, through, pos)
			for _, msg := range valueIf(q.Pins, v.Messages[min(v.ErasedThrough(pos), through):through]) {
				p.Pins += valueIf(msg.activityAt(pos).pinnedBy != nil, uint64(1))
			}
			p.Imported += dated - min(dated, max(through, v.ErasedThrough(pos)))
		}
	}
	return p, code
}

// countErasure adds to a preview what would be lost by erasing a conversation's messages up to through.
func (m *Model) countErasure(p *chat.Preview, v *Conversation, through, pos uint64) {
	if through <= v.ErasedThrough(pos) {
		return
	}
	p.Messages += through - v.ErasedThrough(pos)
	p.Conversations++
	for _, msg := range v.Messages[v.ErasedThrough(pos):through] {
		for _, f := range msg.filesAt(pos) {
			p.Files.Files++
			p.Files.Bytes += f.Size
		}
	}
}

func (m *Model) previewAccount(by *Account, q replica.PreviewErasure, pos uint64) (p chat.Preview, code chat.Code) {
	list := filter(m.authorsNamed(q.Name), func(a *Account) bool {
		return a.since <= pos && !(q.Deleted && (a.has(pos) || a.Erased(pos)))
	})
	if len(list) == 0 || list[len(list)-1].Erased(pos) {
		return p, chat.NoSuchUser
	}
	a := list[len(list)-1]
	p = chat.Preview{UID: a.UID, Name: a.Name, Deleted: !a.has(pos)}
	for _, f := range m.files {
		owns := f.ownerAt(pos) == a && f.has(pos)
		if owns && (f.Message == nil || f.IsPending(pos) || !m.IsErased(f.Message, pos)) {
			p.Files.Files++
			p.Files.Bytes += f.file.Size
		}
	}
	return p, valueIf(a == by, chat.Yourself)
}

// checkPreview checks a preview. Cluster time advances between entries, so the counts must lie between those for the
// earliest and the latest possible time.
func (s *Server) checkPreview(by *Account, q replica.PreviewErasure, c Call, r *replica.Reply) {
	m := s.model
	pos := uint64(r.Pos.Index)
	got := *cmp.Or(r.Preview, &chat.Preview{})
	var least, most chat.Preview
	var code chat.Code
	for began := min(c.Applied, pos); began <= pos; began++ {
		least, code = m.erasurePreview(by, q, began, c.TimeAt(began), pos)
		most, _ = m.erasurePreview(by, q, began, c.TimeAt(began)+int64(c.Elapsed), pos)
		// Pins are read a few conversations at a time, and those of an erased author count until the sweep.
		unsure := uint64(count(valueIf(q.Pins, m.messagesWithActivity), func(msg *Message) bool {
			return msg.activity.changed() > began || msg.At(pos).AuthorErased
		}))
		least.Pins -= min(least.Pins, unsure)
		most.Pins += unsure
		if r.Code == string(code) && (code != chat.OK || isBetween(least, got, most)) {
			m.markIf(q.Kind == replica.PreviewRetention && got.Messages > 0, coverage.PreviewCountsMessages)
			return
		}
	}
	m.mismatch(ofErasure, s.name+" returned an erasure preview that differs from what would be erased",
		textDifference(cmp.Or(r.Code, formatFields(&got)),
			cmp.Or(string(code), describe.Value(least)+" to "+describe.Value(most))),
		"query", m.queryText(nil, q, pos))
}

func isBetween(least, p, most chat.Preview) bool {
	within := p
	within.Messages = min(max(p.Messages, least.Messages), most.Messages)
	within.Conversations = min(max(p.Conversations, least.Conversations), most.Conversations)
	within.Files.Files = min(max(p.Files.Files, least.Files.Files), most.Files.Files)
	within.Files.Bytes = min(max(p.Files.Bytes, least.Files.Bytes), most.Files.Bytes)
	least.Messages = within.Messages
	least.Conversations = within.Conversations
	least.Files = within.Files
	least.Imported = min(max(p.Imported, most.Imported), least.Imported) // this count falls as time passes
	least.Pins = min(max(p.Pins, least.Pins), most.Pins)
	return p == least
}

func (s *Server) checkOperatorReports(q replica.ReportsForOperator, r *replica.Reply) {
	pos := uint64(r.Pos.Index)
	if diff := s.reportsDifference(nil, replica.ListReports(q), cmp.Or(r.Reports, &replica.ReportList{}), pos); diff != nil {
		s.model.mismatch(ofAnswers, s.name+" gave an operator reports that differ from the chat model", diff,
			"query", s.model.queryText(nil, q, pos))
	}
}

// reportsDifference compares a page of reports. by is nil for an operator.
func (s *Server) reportsDifference(by *Account, q replica.ListReports, got *replica.ReportList, pos uint64) *difference {
	m := s.model
	open := filter(m.openReports(pos), func(r *moderationReport) bool { return !r.isAbout(by) })
	m.markIf(len(open) < len(m.openReports(pos)), coverage.ReportHiddenFromSubject)
	page := filter(open, func(r *moderationReport) bool { return r.since > q.After })
	more := truncate(&page, m.sizes.ListedReports)
	next := uint64(0)
	m.markIf(len(page) > 0, coverage.ReportListed)
	if more {
		next = page[len(page)-1].since
	}
	same := func(a, b replica.Report) bool {
		a.Message = withoutMention(a.Message)
		a.Message.Files = nil
		b.Message.Blocks = "" // a report shows the text without its buttons
		return a == b
	}
	for i := range got.Reports {
		if msg := m.MessageOf(got.Reports[i].Message.Index); msg == nil || !m.IsErased(msg, pos) {
			s.checkFiles(&got.Reports[i].Message, msg)
		}
	}
	texts := s.differenceAtAnyReadPosition(0, func(at readPositions) *difference {
		var want []replica.Report
		for _, r := range page {
			v := m.Conversation(r.message.Conversation)
			hit := replica.Hit{Message: readPositions{pos, at.requestPos}.text(v, r.message), In: v.neutralName(pos),
				Author: m.authorName(r.message.Author, pos)}
			if msg := r.message; m.IsErased(msg, pos) {
				hit.Message = chat.Message{Index: msg.Index, Conversation: v.ID, Seq: msg.Seq, Author: msg.Author, Edited: r.since}
			}
			reported := valueIf(r.text != hit.Message.Body, r.text)
			m.markIf(reported != "", coverage.ReportedTextShown)
			want = append(want, replica.Report{Hit: hit, ID: r.since, By: r.by.displayedName(pos), Date: r.date,
				Reason: r.reason.at(pos), ReportedText: reported})
		}
		return listsDifferBy(same, got.Reports, want, formatFields)
	})
	return cmp.Or(texts, valueDifference([2]uint64{got.Next, uint64(got.Open)}, [2]uint64{next, uint64(len(open))},
		formatFields))
}

func (m *Model) auditLogDifference(q replica.ListActions, got *replica.ActionList, pos uint64) *difference {
	list := slices.DeleteFunc(slices.Clone(m.auditLog), func(a chat.Action) bool {
		return a.Index > pos || a.Index >= cmp.Or(q.Before, Now)
	})
	slices.Reverse(list)
	page, more := pageOf(list, q.Limit, 100, 500)
	next := uint64(0)
	m.markIf(len(page) > 0, coverage.ActionListed)
	if more {
		next = page[len(page)-1].Index
	}
	return cmp.Or(listsDiffer(got.Actions, page, formatFields),
		valueDifference(got.Next, next, formatFields).inField("Next"))
}
