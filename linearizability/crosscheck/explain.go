package crosscheck

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/anishathalye/porcupine"
)

// Explanation describes the first illegal finding for a human reader, with account names instead of ids. It is empty if
// there is no such finding. Unlike the text of a finding, its wording may change between releases.
func (r Report) Explanation() string {
	if len(r.failed) == 0 {
		return ""
	}
	p := r.failed[0]
	e, s, _ := p.conflict()
	expected := s.describe(p.name != "")
	if s.count > 0 {
		expected = fmt.Sprintf("the latest message is %v (message %d)", s.current(s.newest.message), s.count)
	}
	return fmt.Sprintf("%s: %s, but at that point %s",
		r.withAccountNames(p.String()), r.action(e), r.withAccountNames(expected+s.difference(e)))
}

// explain is the text of a failed partition's finding. Scripts read it, so its wording is fixed.
func (p *partition) explain() (text string, calls []uint64) {
	e, s, after := p.conflict()
	return fmt.Sprintf("%v: after %d operations %s, but %v%s", p, after, s.describe(p.name != ""), e, s.difference(e)),
		[]uint64{e.call.ID}
}

// conflict returns the first response that does not fit the longest valid order of a failed partition, the state that
// it contradicts, and the number of operations that lead to that state.
func (p *partition) conflict() (*entry, state, int) {
	ops := p.history()
	model := newModel()
	// No timeout: the same search already finished within the budget.
	_, info := porcupine.CheckOperationsVerbose(model, ops, 0)
	longest := slices.MaxFunc(append(info.PartialLinearizations()[0], nil), func(a, b []int) int {
		return cmp.Or(len(a)-len(b), slices.Compare(a, b))
	})
	s := state{}
	placed := make([]bool, len(ops))
	states := []state{s}
	for _, i := range longest {
		_, s = s.step(&ops[i].Input.(*entry).operation)
		placed[i] = true
		states = append(states, s)
	}
	first := -1 // the unplaced operation with the earliest response
	for i, o := range ops {
		if !placed[i] && (first < 0 || o.Return < ops[first].Return) {
			first = i
		}
	}
	e := ops[first].Input.(*entry)
	after := len(longest)
	// If no earlier state matches the page either, it is wrong rather than stale. Compare it with the state that it
	// claims to show.
	if e.kind == read && !slices.ContainsFunc(states, func(s state) bool { return s.shows(&e.operation) }) {
		for after > 0 && states[after].count > e.number {
			after--
		}
		s = states[after]
	}
	return e, s, after
}

// difference describes the first message in a page that differs from state s.
func (s state) difference(e *entry) string {
	if e.kind != read || e.number != s.count {
		return ""
	}
	want := map[uint64]message{}
	for m := s.newest; m != nil; m = m.previous {
		want[m.number] = s.current(m.message)
	}
	for _, m := range e.messages {
		if w, exists := want[m.number]; exists && !m.matches(w) {
			return fmt.Sprintf(": number %d is %v instead of %v", m.number, m, w)
		}
	}
	return ": a message is missing or out of place"
}

func (s state) describe(isName bool) string {
	switch {
	case s.group:
		return "it belongs to a user group"
	case s.holder == unknownHolder:
		return "it is taken"
	case s.holder != noHolder:
		return fmt.Sprintf("it belongs to account %d", s.holder)
	case s.count > 0:
		return fmt.Sprintf("its last message is number %d, %v", s.count, s.current(s.newest.message))
	case isName:
		return "it is free"
	}
	return "it is empty"
}

func (o object) String() string {
	switch {
	case o.room != 0:
		return fmt.Sprintf("room %d", o.room)
	case o.low != 0:
		return fmt.Sprintf("the conversation of accounts %d and %d", o.low, o.high)
	}
	return "the name " + quote(o.name)
}

func (m message) String() string {
	text := quote(m.text)
	switch {
	case m.prefix != "":
		text = quote(m.prefix + "…" + m.text)
	case m.edited && m.text == "":
		text = "a message without text"
	case m.edited:
		text += " (edited)"
	case m.anyText:
		text = "a notice"
	}
	return text + uidText(" by", m.author)
}

func uidText(word string, uid uint64) string {
	if uid == 0 || uid == serverAuthor {
		return ""
	}
	return fmt.Sprintf("%s account %d", word, uid)
}

func (e *entry) String() string {
	text := fmt.Sprintf("call %d of %.12s ", e.call.ID, strings.Trim(quote(e.call.Dev), `"`))
	if e.optional {
		text += "perhaps "
	}
	return text + e.describe()
}

func (o *operation) describe() string {
	switch {
	case o.group && (o.kind == signUp || o.kind == rename):
		return "gives the name to a user group"
	case o.group:
		return "takes the name from a user group"
	case o.kind >= schedule:
		return o.describeItem()
	case o.kind == signUp:
		return "signs up" + uidText(" as", o.uid)
	case o.kind == findTaken:
		return "finds the name taken" + uidText(" by", o.uid)
	case o.kind == findFree:
		return "finds no such account"
	case o.kind == deleteAccount, o.kind == eraseAccount:
		return "deletes" + cmp.Or(uidText("", o.uid), " the account")
	case o.kind == send && o.unanswered:
		return fmt.Sprintf("sends %v", o.messages[0])
	case o.kind == send:
		return fmt.Sprintf("gets number %d for %v", o.number, o.messages[len(o.messages)-1])
	case o.kind == edit && o.messages[0].text == "":
		return fmt.Sprintf("takes back number %d", o.number)
	case o.kind == edit:
		return fmt.Sprintf("changes number %d to %s", o.number, quote(o.messages[0].text))
	}
	return fmt.Sprintf("reads %d messages, and that the last is number %d", len(o.messages), o.number)
}

// describePlainly is like describe, but worded for a human reader.
func (o *operation) describePlainly() string {
	switch {
	case o.kind == read && o.number == 0 && len(o.messages) == 0:
		return "sees no messages"
	case o.kind == read:
		return fmt.Sprintf("sees a history that ends at message %d", o.number)
	case o.kind == send && !o.unanswered:
		sent := o.messages[len(o.messages)-1]
		sent.author = 0 // the sentence already names the caller
		return fmt.Sprintf("sends %v, which is stored as message %d", sent, o.number)
	}
	return o.describe()
}

// describeItem describes an operation on a scheduled message or reminder, identifying it by the call that created it.
func (o *operation) describeItem() string {
	switch {
	case o.kind == schedule:
		return fmt.Sprintf("schedules %v", o.messages[0])
	case o.kind == change && len(o.messages) > 0:
		return fmt.Sprintf("changes what call %d has scheduled to %v", o.item, o.messages[0])
	case o.kind == deliver && !o.unanswered:
		return fmt.Sprintf("delivers what call %d has scheduled, as number %d", o.item, o.number)
	}
	verbs := map[kind]string{change: "moves", cancel: "cancels", deliver: "delivers", putOff: "puts off",
		markDone: "marks as done"}
	return fmt.Sprintf("%s what call %d has scheduled", verbs[o.kind], o.item)
}

// quote truncates and quotes user-supplied text, escaping unprintable characters.
func quote(text string) string { return fmt.Sprintf("%.40q", text) }
