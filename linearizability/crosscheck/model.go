package crosscheck

import (
	"cmp"
	"maps"
	"math"
)

// This file is the whole model: what one correct server answers, if it does one thing at a time.
// There are two kinds of objects, names of accounts and conversations, and each operation is about one object.

type kind uint8

const (
	signUp        kind = iota // the name was free, and now belongs to uid
	findTaken                 // a sign-up was refused, or a login has found uid
	findFree                  // a login has found no such account
	deleteAccount             // the name was taken, and is free now
	eraseAccount              // uid is deleted, unless it was already

	send // the messages were added, and the last one got the number
	edit // the message of that number has another text. An empty text takes it back
	read // a page has shown the messages, and has said that the conversation's last one has the number
)

// An operation is a call together with its answer.
type operation struct {
	kind       kind
	uid        uint64 // 0 if no answer shows it
	number     uint64
	messages   []message
	unanswered bool // a send may have got any number

	// Unless a page is filtered, as that of a thread is, it has all messages behind after, or at least limit of them.
	filtered     bool
	after, limit uint64
}

type message struct {
	number  uint64
	author  uint64 // 0 if no answer shows it
	text    string
	edited  bool
	anyText bool // the server has worded it, or has erased it with its author
}

// A state is that of one object. Porcupine goes back to earlier states, so a step changes nothing that they share.
type state struct {
	holder uint64 // of a name: a uid, nobody or somebody

	count  uint64            // of a conversation's messages
	newest *sent             // the messages as they were sent
	edits  map[uint64]string // the texts that have replaced theirs, by number
}

const (
	nobody   = 0
	somebody = math.MaxUint64 // whose uid no answer has shown yet
)

type sent struct {
	message
	previous *sent
}

// step says whether the operation can happen in this state with its answer, and returns the next state.
func (s state) step(o *operation) (bool, state) {
	switch o.kind {
	case signUp:
		return s.holder == nobody, state{holder: cmp.Or(o.uid, somebody)}
	case findTaken:
		return s.isHeldBy(o.uid), state{holder: cmp.Or(o.uid, s.holder)}
	case findFree:
		return s.holder == nobody, s
	case deleteAccount:
		return s.isHeldBy(o.uid), state{}
	case eraseAccount:
		if s.holder == o.uid {
			return true, state{}
		}
		return true, s
	case send:
		return s.send(o)
	case edit:
		return s.edit(o)
	}
	return s.shows(o), s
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
		m.anyText = false
	}
	return m
}

// matches compares a message on a page with the one that should be there.
func (m message) matches(want message) bool {
	authorFits := want.author == 0 || m.author == want.author
	textFits := m.anyText || (m.edited == want.edited && (want.anyText || m.text == want.text))
	return authorFits && textFits
}

func (s state) equal(t state) bool {
	if s.holder != t.holder || s.count != t.count {
		return false
	}
	for a, b := s.newest, t.newest; a != b; a, b = a.previous, b.previous {
		if a.message != b.message {
			return false
		}
	}
	return maps.Equal(s.edits, t.edits)
}
