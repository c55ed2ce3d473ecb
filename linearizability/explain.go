package linearizability

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// conflict returns the response that does not fit the longest valid order of a failed segment, and the state that it
// contradicts.
func (pc *segment) conflict() (*entry, state) {
	at := pc.deepest
	left := slices.DeleteFunc(pc.unorderedEntries(at), func(e *entry) bool { return e.optional })
	if len(left) == 0 { // the budget ran out
		return &entry{call: serverCall(0, 0, 0)}, at.state
	}
	first := slices.MinFunc(left, func(a, b *entry) int { return cmp.Compare(a.call.to, b.call.to) })
	for _, e := range left { // other operations may only be waiting for a page that is wrong
		if e.kind == read && e.seq == at.messageCount && e.from <= first.to && !at.matchesPage(&e.operation) {
			return e, at.state
		}
	}
	if first.kind == edit {
		ok, after := at.step(&first.operation)
		if page := pc.pruner.pageBefore(at, first); ok && page != nil {
			return page, after
		}
	}
	return first, at.state
}

// firstDifference returns the first message in a page that differs from the state, or nil.
func (s state) firstDifference(page *entry) *message {
	for _, m := range page.page() {
		if page.seq >= s.messageCount && m.seq <= s.messageCount && !m.matches(s.messages.at(m.seq)) {
			return m
		}
	}
	return nil
}

// disputedSeq returns the sequence number of the message on which the failing operation contradicts the model.
func (pc *segment) disputedSeq() uint64 {
	e, s := pc.conflict()
	if m := s.firstDifference(e); m != nil {
		return m.seq
	}
	if e.kind == edit {
		return e.seq
	}
	return s.messageCount
}

// conflictingOps returns the operations that conflict with the operation at which a search failed.
func (s *search) conflictingOps() []*entry {
	culprit, at := s.furthestFailure.conflict()
	if s.partition.name != "" {
		for at := s.furthestFailure.deepest; at.last != nil; at = at.previous {
			if at.holder != at.previous.holder {
				return []*entry{at.last}
			}
		}
		return nil
	}
	number := s.furthestFailure.disputedSeq()
	list := []*entry{s.partition.ackedBySeq[number]}
	if want := at.messages.at(number); want.edited {
		for _, e := range s.partition.entries {
			if e.kind == edit && editedRowOf(e) == (editedRow{number, want.text}) && e.from <= culprit.to {
				list[0] = e
			}
		}
	}
	if culprit.kind != edit && culprit.seq > at.messageCount && at.firstDifference(culprit) == nil {
		list = append(list, s.partition.ackedBySeq[at.messageCount+1])
	}
	return slices.DeleteFunc(list, func(e *entry) bool { return e == nil || e.call == culprit.call || e.call.Op == "" })
}

// describer describes operations for a human reader, with names instead of IDs where the history reveals them.
type describer struct {
	known  *conversations
	rename func(string) string // may be nil
}

// explain describes why a search failed, and returns the calls that conflict.
func (n describer) explain(s *search) (string, []*call) {
	e, at := s.furthestFailure.conflict()
	expected := n.describeState(at, s.partition.name != "")
	if m := at.firstDifference(e); m != nil {
		expected = fmt.Sprintf("message %d is %s instead of %s",
			m.seq, n.describeMessage(at.messages.at(m.seq)), n.describeMessage(m))
	} else if e.kind == read && e.seq == at.messageCount {
		expected += ", and the page skips or misplaces a message"
	}
	var text strings.Builder
	fmt.Fprintf(&text, "%s: %s, but at that point %s", n.objectName(s.partition.object), n.describeCall(e), expected)
	calls := []*call{e.call}
	for _, w := range s.conflictingOps() {
		text.WriteString("; " + n.describeCall(w))
		calls = append(calls, w.call)
	}
	return text.String(), calls
}

func (n describer) describeState(s state, isName bool) string {
	switch {
	case s.isHeldByGroup:
		return "it belongs to a user group"
	case s.holder == unknownHolder:
		return "it is taken"
	case s.holder != noHolder:
		return "it belongs to " + n.describeAccount(s.holder)
	case s.messageCount > 0:
		return fmt.Sprintf("the latest message is %s (message %d)", n.describeMessage(s.messages.at(s.messageCount)),
			s.messageCount)
	case isName:
		return "it is free"
	}
	return "it is empty"
}

func (n describer) shownName(name string) string {
	if n.rename == nil {
		return name
	}
	return n.rename(name)
}

// describeAccount returns an account's name, followed by its uid if several accounts have had that name.
func (n describer) describeAccount(uid uint64) string {
	switch name := n.known.names[uid]; {
	case name == "":
		return fmt.Sprintf("account %d", uid)
	case len(n.known.signUps[name]) > 1:
		return fmt.Sprintf("%s (account %d)", n.shownName(name), uid)
	default:
		return n.shownName(name)
	}
}

func (n describer) objectName(o object) string {
	switch {
	case n.known.roomNames[o.room] != "":
		return fmt.Sprintf("%s (room %d)", n.known.roomNames[o.room], o.room)
	case o.room != 0:
		return fmt.Sprintf("room %d", o.room)
	case o.isDirect():
		return fmt.Sprintf("the conversation of %s and %s", n.describeAccount(o.lowUID), n.describeAccount(o.highUID))
	}
	return "the name " + quote(n.shownName(o.name))
}

func (n describer) describeMessage(m *message) string {
	if m.author == 0 || m.author == serverAuthor {
		return m.quoted()
	}
	return m.quoted() + " by " + n.describeAccount(m.author)
}

func (m *message) quoted() string {
	switch {
	case m.isReminderAbout:
		return quote(aboutPrefix + "…" + m.text)
	case m.edited && m.text == "":
		return "a message without text"
	case m.edited:
		return quote(m.text) + " (edited)"
	case m.anyText:
		return "a notice"
	}
	return quote(m.text)
}

func (n describer) describeCaller(c *call) string {
	switch names := n.known.deviceNames[c.Dev]; {
	case len(names) == 1:
		return n.shownName(names[0])
	case c.Op == OpSignup || c.Op == OpLogin:
		return n.shownName(lowerASCII(c.Name))
	case c.isIntegrationPost():
		return "an integration"
	case c.Op == "" || c.isRoomOp(RoomDeliver):
		return "a server"
	case c.Dev == Operator:
		return "an operator"
	}
	return fmt.Sprintf("device %.12s", strings.Trim(quote(c.Dev), `"`))
}

// describeCall describes who made a call and what it did.
func (n describer) describeCall(e *entry) string {
	who := n.describeCaller(e.call)
	if e.optional {
		who += " perhaps"
	}
	if e.call.Op == "" {
		return who + " " + n.describeAction(&e.operation)
	}
	return fmt.Sprintf("%s %s (call %d)", who, n.describeAction(&e.operation), e.call.ID)
}

func (n describer) describeAction(o *operation) string {
	switch {
	case o.kind < send:
		return n.describeNameAction(o)
	case o.kind >= schedule:
		return describeItemAction(o)
	case o.kind == fill:
		return fmt.Sprintf("posts messages %d to %d, which have no recorded call", o.after+1, o.seq)
	case o.kind == send && o.unanswered:
		return "sends " + o.messages[0].quoted()
	case o.kind == send:
		return fmt.Sprintf("sends %s, which is stored as message %d", o.messages[len(o.messages)-1].quoted(), o.seq)
	case o.kind == edit && o.messages[0].text == "":
		return fmt.Sprintf("deletes message %d", o.seq)
	case o.kind == edit:
		return fmt.Sprintf("changes message %d to %s", o.seq, quote(o.messages[0].text))
	case o.seq == 0 && len(o.messages) == 0:
		return "sees no messages"
	}
	return fmt.Sprintf("sees a history that ends at message %d", o.seq)
}

func (n describer) describeNameAction(o *operation) string {
	account := "an account"
	if o.uid != 0 {
		account = fmt.Sprintf("account %d", o.uid)
	}
	switch {
	case o.isUserGroup && (o.kind == signUp || o.kind == rename):
		return "gives the name to a user group"
	case o.isUserGroup:
		return "takes the name from a user group"
	case o.kind == signUp:
		return "creates " + account
	case o.kind == findTaken:
		return "finds the name taken by " + account
	case o.kind == findFree:
		return "finds no such account"
	}
	return "deletes " + account
}

// describeItemAction describes an operation on a scheduled message or reminder, identifying it by the call that created
// it.
func describeItemAction(o *operation) string {
	switch {
	case o.kind == schedule:
		return "schedules " + o.messages[0].quoted()
	case o.kind == change && len(o.messages) > 0:
		return fmt.Sprintf("changes what call %d scheduled to %s", o.item, o.messages[0].quoted())
	case o.kind == deliver && !o.unanswered:
		return fmt.Sprintf("delivers what call %d scheduled, as message %d", o.item, o.seq)
	}
	verbs := map[kind]string{change: "moves", cancel: "cancels", deliver: "delivers", snooze: "snoozes",
		markDone: "marks as done"}
	return fmt.Sprintf("%s what call %d scheduled", verbs[o.kind], o.item)
}

// quote truncates and quotes user-supplied text, escaping unprintable characters.
func quote(text string) string { return fmt.Sprintf("%.40q", text) }
