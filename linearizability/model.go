package linearizability

import (
	"cmp"
	"maps"
	"math"
	"regexp"
	"strings"
)

// This file contains the whole model: how a single correct server responds if it handles one request at a time. There
// are two kinds of object, names and conversations, and each operation affects one object.

type kind uint8

const (
	signUp        kind = iota // the name was free and now belongs to uid
	findTaken                 // a sign-up was rejected, or a sign-in found uid
	findFree                  // a sign-in found no such account
	deleteAccount             // the name was taken and is now free
	eraseAccount              // uid is deleted, unless it already was
	rename                    // the name was free or belonged to the user group uid, and now belongs to that group

	send // the messages were appended, and the last one got the sequence number
	fill // the messages after the sequence number after, up to number, were posted without a recorded call
	edit // the message with the sequence number has a new text; an empty text deletes it
	read // a page returned the messages and gave the conversation's last sequence number

	schedule // a message was scheduled and is now pending
	change   // a pending scheduled message got a new text or time
	cancel   // a pending scheduled message was cancelled
	deliver  // a pending scheduled message was appended with the sequence number
	snooze   // a reminder was snoozed and is pending again
	markDone // a reminder was completed and is gone, unless it recurs
)

// operation is a call together with its response.
type operation struct {
	uid      uint64 // 0 if it appears in no response
	item     uint64 // identifies a scheduled message or reminder
	seq      uint64
	messages []*message

	// A page must contain every message whose sequence number is greater than after, or at least limit of them.
	// Filtered pages, such as a thread's, are exempt.
	after, limit   uint64
	isFilteredPage bool

	kind              kind
	isUserGroup       bool // uid is the ID of a user group, which reserves a name as an account does
	unanswered        bool // the send got no response, so it may have any sequence number
	setsTime, repeats bool
}

type message struct {
	seq             uint64 // set only in a page or a fill
	author          uint64 // 0 if it appears in no response
	text            string
	edited          bool
	anyText         bool // the history does not determine the text, as for a notice
	isReminderAbout bool // the message is aboutPrefix, then words that the server generated, and then text
	renamed         bool // the message was scheduled, and user groups that it mentions may have been renamed
}

// aboutPrefix starts a reminder about another message.
const aboutPrefix = "Reminder about "

// state is the state of one object. Porcupine backtracks to earlier states, so a step must not modify data that states
// share.
type state struct {
	holder        uint64 // owner of a name: a uid, noHolder or unknownHolder
	isHeldByGroup bool   // the holder is a user group

	messageCount uint64          // number of messages in a conversation
	messages     messageList     // with their current text
	items        map[uint64]item // scheduled messages and reminders that still exist
}

type item struct {
	*message
	repeats  bool
	reminded bool // a personal reminder that was delivered and is no longer pending
}

const (
	noHolder      = 0
	unknownHolder = math.MaxUint64    // the account's uid has not appeared in a response yet
	serverAuthor  = unknownHolder - 1 // author of personal reminders, which pages show with author 0
)

// step reports whether the operation and its response are possible in this state, and returns the next state.
func (s state) step(o *operation) (bool, state) {
	switch o.kind {
	case signUp:
		return s.holder == noHolder, state{holder: cmp.Or(o.uid, unknownHolder), isHeldByGroup: o.isUserGroup}
	case rename:
		return s.holder == noHolder || (s.isHeldByGroup && s.isHeldBy(o.uid)),
			state{holder: cmp.Or(o.uid, s.holder, unknownHolder), isHeldByGroup: true}
	case findTaken:
		return s.isHeldBy(o.uid) && (o.uid == 0 || !s.isHeldByGroup),
			state{holder: cmp.Or(o.uid, s.holder), isHeldByGroup: s.isHeldByGroup}
	case findFree:
		return s.holder == noHolder || s.isHeldByGroup, s
	case deleteAccount:
		return s.isHeldBy(o.uid) && s.isHeldByGroup == o.isUserGroup, state{}
	case eraseAccount:
		if s.holder == o.uid && s.isHeldByGroup == o.isUserGroup {
			return true, state{}
		}
		return true, s
	case send:
		return s.send(o)
	case fill:
		return s.appendUnrecorded(o)
	case edit:
		return s.edit(o)
	case read:
		return s.matchesPage(o), s
	}
	return s.changeItem(o)
}

func (s state) isHeldBy(uid uint64) bool {
	return s.holder != noHolder && (uid == 0 || s.holder == uid || s.holder == unknownHolder)
}

// send appends the messages, giving each the next sequence number.
func (s state) send(o *operation) (bool, state) {
	if !o.unanswered && o.seq != s.messageCount+uint64(len(o.messages)) {
		return false, s
	}
	for _, m := range o.messages {
		s.messageCount++
		s.messages = s.messages.with(s.messageCount, m)
	}
	return true, s
}

// appendUnrecorded appends messages of which only those that a page shows are known.
func (s state) appendUnrecorded(o *operation) (bool, state) {
	if s.messageCount != o.after {
		return false, s
	}
	s.messageCount = o.seq
	for _, m := range o.messages {
		s.messages = s.messages.with(m.seq, m)
	}
	return true, s
}

// edit replaces the text of a message, which must exist and must not be deleted.
func (s state) edit(o *operation) (bool, state) {
	was := s.messages.at(o.seq)
	if o.seq == 0 || o.seq > s.messageCount || (was.edited && was.text == "") {
		return false, s
	}
	s.messages = s.messages.with(o.seq, &message{author: was.author, text: o.messages[0].text, edited: true})
	return true, s
}

// changeItem implements step for operations on a scheduled message or reminder.
func (s state) changeItem(o *operation) (ok bool, _ state) {
	it, there := s.items[o.item]
	ok = there && !it.reminded
	switch o.kind {
	case schedule:
		ok = true
		there = true
		it = item{message: o.messages[0], repeats: o.repeats}
	case change:
		it.repeats = (o.setsTime && o.repeats) || (!o.setsTime && it.repeats)
		if len(o.messages) > 0 {
			it.message = o.messages[0]
		}
	case cancel:
		there = false
	case snooze:
		ok = there
		it.reminded = false
	case markDone:
		ok = there
		there = it.repeats
	case deliver:
		if !ok {
			break
		}
		ok, s = s.send(&operation{seq: o.seq, messages: []*message{it.message}, unanswered: o.unanswered})
		ok = ok && (len(o.messages) == 0 || it.hasText(o.messages[0].text))
		it.reminded = !it.repeats
		there = it.repeats || it.author == serverAuthor
	}
	if !ok {
		return false, s
	}
	items := make(map[uint64]item, len(s.items)+1)
	maps.Copy(items, s.items)
	items[o.item] = it
	if !there {
		delete(items, o.item)
	}
	s.items = items
	return true, s
}

// matchesPage reports whether a page contains only messages of this state, in order and with their current text.
func (s state) matchesPage(page *operation) bool {
	if page.seq != s.messageCount || (!page.isFilteredPage && !page.isComplete()) {
		return false
	}
	previous := uint64(0)
	for _, m := range page.messages {
		if m.seq <= previous || m.seq > s.messageCount || !m.matches(s.messages.at(m.seq)) {
			return false
		}
		previous = m.seq
	}
	return true
}

// isComplete reports whether a page skips no sequence number and does not end early.
func (o *operation) isComplete() bool {
	last := o.after
	for _, m := range o.messages {
		last++
		if m.seq != last {
			return false
		}
	}
	return last >= o.seq || last >= o.after+o.limit
}

// matches reports whether a message in a page matches the expected one.
func (m *message) matches(want *message) bool {
	authorFits := want.author == 0 || cmp.Or(m.author, serverAuthor) == want.author
	textFits := m.anyText || (m.edited == want.edited && (want.anyText || want.hasText(m.text)))
	return authorFits && textFits
}

// mentions matches a run of names, with the spaces and punctuation that a rename may change.
var mentions = regexp.MustCompile(`(@[\w.-]+( [._-]+)* ?)+`)

func (m message) hasText(text string) bool {
	if m.renamed {
		m.text = mentions.ReplaceAllString(m.text, "@")
		text = mentions.ReplaceAllString(text, "@")
	}
	if m.isReminderAbout {
		return strings.HasPrefix(text, aboutPrefix) && strings.HasSuffix(text, m.text)
	}
	return text == m.text
}

func (s state) equal(t state) bool {
	isSameName := s.holder == t.holder && s.isHeldByGroup == t.isHeldByGroup
	return isSameName && s.messageCount == t.messageCount && s.messages.equal(t.messages) && maps.Equal(s.items, t.items)
}
