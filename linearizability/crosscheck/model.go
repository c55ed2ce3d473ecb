package crosscheck

import (
	"cmp"
	"maps"
	"math"
	"regexp"
	"strings"
)

// This file is the whole model: what one correct server answers, if it does one thing at a time.
// There are two kinds of objects, names and conversations, and each operation is about one object.

type kind uint8

const (
	signUp        kind = iota // the name was free, and now belongs to uid
	findTaken                 // a sign-up was refused, or a login has found uid
	findFree                  // a login has found no such account
	deleteAccount             // the name was taken, and is free now
	eraseAccount              // uid is deleted, unless it was already
	rename                    // the name was free or belonged to the user group uid, and now belongs to it

	send // the messages were added, and the last one got the number
	edit // the message of that number has another text. An empty text takes it back
	read // a page has shown the messages, and has said that the conversation's last one has the number

	schedule // the item waits with the message
	change   // it waited, and has got the message, if there is one, or another time
	cancel   // it waited, and is gone
	deliver  // it waited, and its message was added with the number
	putOff   // it was there, and waits again
	markDone // it was there, and is gone unless it repeats
)

// An operation is a call together with its answer.
type operation struct {
	kind       kind
	uid        uint64 // 0 if no answer shows it
	group      bool   // uid is the id of a user group, which holds a name as an account does
	number     uint64
	messages   []message
	unanswered bool // a send may have got any number

	item              uint64 // a scheduled message or a reminder
	setsTime, repeats bool

	// Unless a page is filtered, as that of a thread is, it has all messages behind after, or at least limit of them.
	filtered     bool
	after, limit uint64
}

type message struct {
	number  uint64
	author  uint64 // 0 if no answer shows it
	text    string
	prefix  string // if there is one, the server has put words between it and the text
	edited  bool
	anyText bool // the server has worded it, or has erased it with its author
	renamed bool // it was scheduled, and the user groups in its text may have been renamed since
}

// A state is that of one object. Porcupine goes back to earlier states, so a step changes nothing that they share.
type state struct {
	holder uint64 // of a name: a uid, nobody or somebody
	group  bool   // the holder is a user group

	count  uint64            // of a conversation's messages
	newest *sent             // the messages as they were sent
	edits  map[uint64]string // the texts that have replaced theirs, by number
	items  map[uint64]item   // that are not gone
}

type item struct {
	message
	repeats  bool
	reminded bool // it is an own reminder that was delivered, and does not wait
}

const (
	nobody   = 0
	somebody = math.MaxUint64 // whose uid no answer has shown yet
	servers  = somebody - 1   // write own reminders, which show the author 0
)

type sent struct {
	message
	previous *sent
}

// step says whether the operation can happen in this state with its answer, and returns the next state.
func (s state) step(o *operation) (bool, state) {
	switch o.kind {
	case signUp:
		return s.holder == nobody, state{holder: cmp.Or(o.uid, somebody), group: o.group}
	case rename:
		return s.holder == nobody || (s.group && s.isHeldBy(o.uid)),
			state{holder: cmp.Or(o.uid, s.holder, somebody), group: true}
	case findTaken:
		return s.isHeldBy(o.uid) && (o.uid == 0 || !s.group), state{holder: cmp.Or(o.uid, s.holder), group: s.group}
	case findFree:
		return s.holder == nobody || s.group, s
	case deleteAccount:
		return s.isHeldBy(o.uid) && s.group == o.group, state{}
	case eraseAccount:
		if s.holder == o.uid && s.group == o.group {
			return true, state{}
		}
		return true, s
	case send:
		return s.send(o)
	case edit:
		return s.edit(o)
	case read:
		return s.shows(o), s
	}
	return s.changeItem(o)
}

func (s state) isHeldBy(uid uint64) bool {
	return s.holder != nobody && (uid == 0 || s.holder == uid || s.holder == somebody)
}

// send gives each message the next number.
func (s state) send(o *operation) (bool, state) {
	if !o.unanswered && o.number != s.count+uint64(len(o.messages)) {
		return false, s
	}
	for _, m := range o.messages {
		s.count++
		m.number = s.count
		s.newest = &sent{m, s.newest}
	}
	return true, s
}

// edit needs a message that is there, and was not taken back.
func (s state) edit(o *operation) (bool, state) {
	if text, edited := s.edits[o.number]; o.number == 0 || o.number > s.count || (edited && text == "") {
		return false, s
	}
	edits := make(map[uint64]string, len(s.edits)+1)
	maps.Copy(edits, s.edits)
	edits[o.number] = o.messages[0].text
	s.edits = edits
	return true, s
}

// changeItem is step for a scheduled message or a reminder.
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
	case putOff:
		ok = there
		it.reminded = false
	case markDone:
		ok = there
		there = it.repeats
	case deliver:
		var fits bool
		fits, s = s.send(&operation{number: o.number, messages: []message{it.message}, unanswered: o.unanswered})
		ok = ok && fits && (len(o.messages) == 0 || it.hasText(o.messages[0].text))
		it.reminded = !it.repeats
		there = it.repeats || it.author == servers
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

// shows says whether a page has messages of this state, in their order, and with their newest texts.
func (s state) shows(page *operation) bool {
	if page.number != s.count || (!page.filtered && !page.isComplete()) {
		return false
	}
	left := page.messages
	for m := s.newest; m != nil && len(left) > 0; m = m.previous {
		if shown := left[len(left)-1]; shown.number == m.number {
			if !shown.matches(s.current(m.message)) {
				return false
			}
			left = left[:len(left)-1]
		}
	}
	return len(left) == 0
}

// isComplete says that a page leaves no number out.
func (o *operation) isComplete() bool {
	last := o.after
	for _, m := range o.messages {
		if last++; m.number != last {
			return false
		}
	}
	return last >= o.number || last >= o.after+o.limit
}

func (s state) current(m message) message {
	if text, edited := s.edits[m.number]; edited {
		m.text = text
		m.edited = true
		m.prefix = ""
		m.anyText = false
	}
	return m
}

// matches compares a message on a page with the one that should be there.
func (m message) matches(want message) bool {
	authorFits := want.author == 0 || cmp.Or(m.author, servers) == want.author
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
	return strings.HasPrefix(text, m.prefix) && strings.HasSuffix(text, m.text) && (m.prefix != "" || text == m.text)
}

func (s state) equal(t state) bool {
	if s.holder != t.holder || s.group != t.group || s.count != t.count {
		return false
	}
	for a, b := s.newest, t.newest; a != b; a, b = a.previous, b.previous {
		if a.message != b.message {
			return false
		}
	}
	return maps.Equal(s.edits, t.edits) && maps.Equal(s.items, t.items)
}
