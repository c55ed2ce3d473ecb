package main

import (
	"fmt"
	"strings"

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

// paintLetter is a message that line mode sends.
func paintLetter(p painter, l letter) string {
	return p.sent(l.to, "") + inReplyTo(l.replyTo, l.quote) + safe(l.body)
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

// shapeOf is news of the connection as JSON; nil: not for programs.
func shapeOf(n realnet.Note) any {
	c := jsonConn{V: 1, T: "conn", Server: n.Server, Trying: n.Trying, Kept: n.Kept}
	switch n.Kind {
	case realnet.ServerLost:
		c.State = "lost"
	case realnet.ServerBack:
		c.State = "back"
	case realnet.NoMajority:
		c.State = "no majority"
		if p := obstacle(n.Cause); p != nil {
			c.Error = p.text
		}
	default:
		return nil
	}
	return c
}
