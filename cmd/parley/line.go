package main

import (
	"fmt"
	"strings"

	"parley/core/chat"
	"parley/core/replica"
	"parley/realnet"
)

// How things look on a line of their own. The S and R lines are those of the original.

// line is an event for people.
func (p painter) line(e *event) string {
	switch {
	case e.Kind == kindUndeliverable && e.Seq == e.To:
		return fmt.Sprintf("-- not delivered to %s: message %d; the account was deleted", p.name(e.peer()), e.Seq)
	case e.Kind == kindUndeliverable:
		return fmt.Sprintf("-- not delivered to %s: messages %d to %d; the account was deleted", p.name(e.peer()), e.Seq, e.To)
	case e.Kind == kindMembership:
		return "-- " + membershipChanges[e.Change].text + " " + p.name(e.peer())
	case e.Kind == kindSkipped:
		return fmt.Sprintf("-- messages %d to %d are left out: parley read '%s' --since %d", e.Seq, e.To, safe(e.peer()), e.Seq-1)
	case e.Kind == kindEdit && e.unsent():
		return fmt.Sprintf("-- %s: %s took back message %d", safe(address(e.peer())), p.name(e.author()), e.Seq)
	case e.Kind == kindEdit:
		return fmt.Sprintf("-- %s: %s edited message %d: %s", safe(address(e.peer())), p.name(e.author()), e.Seq, safe(e.Body))
	case e.Notice:
		return fmt.Sprintf("-- %s: %s %s", safe(e.peer()), p.name(e.author()), safe(e.Body))
	case e.mine():
		return p.sent(e.peer(), "") + p.body(e)
	case e.inRoom():
		return "R[" + p.name(e.peer()) + " " + p.name(e.author()) + "] " + p.body(e)
	}
	return "R[" + p.name(e.author()) + "] " + p.body(e)
}

// body is the text of a message, with what it answers and what became of it.
func (p painter) body(e *event) string {
	if e.unsent() {
		return "(taken back)"
	}
	text := safe(e.Body)
	if e.Mention {
		text = p.bold(text)
	}
	if p.quotes || e.inRoom() {
		text = inReplyTo(e.ReplyTo, e.Quote) + text
	}
	if e.Edited {
		text += " (edited)"
	}
	return text
}

// oneLine is line for programs that read lines: a body's newlines are shown as \n.
func (p painter) oneLine(e *event) string { return strings.ReplaceAll(p.line(e), continuation, `\n`) }

func (p painter) sent(to, body string) string { return "S[" + p.name(to) + "] " + safe(body) }

// news says what is to be known of an event beside what it says; mostly nothing.
func (p painter) news(e *event) string {
	return p.recreated(e.peer(), e.Recreated)
}

// recreated is the warning that goes with the first message to or from a name that was another's until date; 0: it was not.
func (p painter) recreated(name string, date int64) string {
	if date == 0 {
		return ""
	}
	return fmt.Sprintf("%s is a new account: an earlier one of that name was deleted on %s", p.name(name), day(date))
}

// connection is news of the connection for people; empty: not for them.
func connection(n realnet.Note) string {
	switch n.Kind {
	case realnet.ServerLost:
		return fmt.Sprintf("%s lost; trying %s", safe(n.Server), safe(strings.Join(n.Trying, ", ")))
	case realnet.ServerBack:
		return fmt.Sprintf("%s, nothing missed", safe(n.Server))
	case realnet.NoMajority:
		if len(n.Unreachable) > 0 {
			return safe(troubles(n.Unreachable)) + "; " + kept(n.Kept)
		}
		if p := obstacle(n.Cause); p != nil {
			return safe(p.text) + "; " + kept(n.Kept)
		}
		return "no majority; " + kept(n.Kept)
	}
	return ""
}

// kept says what becomes of messages without an answer.
func kept(n int) string {
	switch n {
	case 0:
		return "waiting for one"
	case 1:
		return "1 message kept, will be sent once"
	}
	return fmt.Sprintf("%d messages kept, each will be sent once", n)
}

func (p painter) historyLine(e *event) string {
	return fmt.Sprintf("%4d  %s  %s", e.Seq, clock(e.Date), p.line(e))
}

// quoteRunes is how much of a quote is shown.
const quoteRunes = 40

// inReplyTo is what stands before the text of a reply to message seq; q is nil if that cannot be read.
func inReplyTo(seq uint64, q *quote) string {
	switch {
	case seq == 0:
		return ""
	case q == nil:
		return fmt.Sprintf("(re message %d) ", seq)
	case q.Body == "":
		return fmt.Sprintf("(re %s, taken back) ", safe(q.From))
	}
	return fmt.Sprintf(`(re %s: "%s") `, safe(q.From), noticeText(q.Body, quoteRunes))
}

// called is the name of the account that a command named: as it spells it itself, if the servers know that.
func called(asked string, r *replica.Reply) string {
	if r.Name != "" {
		return r.Name
	}
	return asked
}

// aboutRoom describes a room on one line.
func aboutRoom(c chat.Summary) string {
	text := counted(c.Members, "member")
	for _, fact := range []struct {
		holds bool
		word  string
	}{{c.Private, "private"}, {c.Archived, "archived"}, {c.Owner, "you own it"}, {c.Member && !c.Owner, "joined"}} {
		if fact.holds {
			text += ", " + fact.word
		}
	}
	if c.Topic != "" {
		text += "; topic: " + noticeText(c.Topic, chat.MaxTopic)
	}
	return text
}

func statusLine(s *realnet.ServerStatus) string {
	if obstacle(s.Err) != nil {
		return fmt.Sprintf("%-21s  not used: %s", s.Address, trouble(s.Err))
	}
	if s.Err != nil {
		return fmt.Sprintf("%-21s  down: %s", s.Address, safe(cause(s.Err)))
	}
	leader := "nobody leads"
	if s.Leader != 0 {
		leader = nodeName(s.Leader) + " leads"
	}
	return fmt.Sprintf("%-21s  %s  %-9s  %s, term %d, applied %d", s.Address, nodeName(s.Node), safe(s.Role), leader, s.Term, s.Applied)
}

func pendingLine(line realnet.PendingLine) string {
	text := fmt.Sprintf("%4d  %s", line.DSeq, safe(describe(line.Command)))
	if send, ok := line.Command.(chat.Send); ok {
		text += "  " + safe(send.Body)
	}
	if line.Secret {
		text += "  (waits for its password)"
	}
	return text
}

// The words that line mode and single commands share. Scripts compare them byte for byte.
const (
	askDelete      = "Are you sure you want to delete your account? [y]: "
	signupDone     = "Signup successful!"
	loginDone      = "Login successful!"
	logoutDone     = "Logout successful!"
	accountDeleted = "Account deleted."
	noUser         = "No user found."
)

// membershipChanges has the words for what can happen to one's membership.
var membershipChanges = map[chat.EventKind]struct{ state, role, text string }{
	chat.JoinedEvent:  {"joined", "", "you are now a member of"},
	chat.LeftEvent:    {"left", "", "you have left"},
	chat.RemovedEvent: {"removed", "", "you were removed from"},
	chat.OwnerEvent:   {"role set", "owner", "you are now an owner of"},
	chat.MemberEvent:  {"role set", "member", "you are no longer an owner of"},
}
