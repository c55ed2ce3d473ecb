// Package render formats events, results and commands as human-readable lines or as JSON.
package render

import (
	"fmt"
	"strings"

	"parley/cmd/internal/overview"
	"parley/cmd/parley/internal/event"
	"parley/cmd/parley/internal/format"
	"parley/cmd/parley/internal/problem"
	"parley/cmd/parley/internal/safe"
	"parley/core/chat"
	"parley/core/replica"
	"parley/realnet/client"
)

// How things look on a line of their own. The S and R lines are those of the original.

// Line is an event for people.
func (p Painter) Line(e *event.Event) string {
	switch {
	case e.Kind == event.KindUndeliverable && e.Seq == e.To:
		return fmt.Sprintf("-- not delivered to %s: message %d; the account was deleted", p.Name(e.Peer()), e.Seq)
	case e.Kind == event.KindUndeliverable:
		return fmt.Sprintf("-- not delivered to %s: messages %d to %d; the account was deleted",
			p.Name(e.Peer()), e.Seq, e.To)
	case e.Kind == event.KindMembership && e.Erased:
		return "-- " + p.Conversation(e.Peer()) + " was deleted, with all its messages"
	case e.Erased && e.Seq == e.To:
		return fmt.Sprintf("-- %s: message %d is erased", p.Address(e.Peer()), e.Seq)
	case e.Erased:
		return fmt.Sprintf("-- %s: messages %d to %d are erased", p.Address(e.Peer()), e.Seq, e.To)
	case e.Kind == event.KindEdit && e.RemovedBy != "":
		return fmt.Sprintf("-- %s: %s removed message %d of %s",
			p.Address(e.Peer()), p.Name(e.RemovedBy), e.Seq, p.Author(e))
	case e.Kind == event.KindEdit && e.AuthorErased:
		return fmt.Sprintf("-- %s: message %d of %s is erased", p.Address(e.Peer()), e.Seq, p.Author(e))
	case e.Kind == event.KindMembership:
		return "-- " + membershipChanges[e.Change].text + " " + p.Conversation(e.Peer())
	case e.Kind == event.KindSkipped:
		return fmt.Sprintf("-- messages %d to %d are left out: parley read '%s' --since %d%s",
			e.Seq, e.To, safe.Text(e.Peer()), e.Seq-1, p.Flags)
	case e.Kind == event.KindEdit && e.Unsent():
		return fmt.Sprintf("-- %s: %s took back message %d", p.Address(e.Peer()), p.Author(e), e.Seq)
	case e.Kind == event.KindEdit:
		return fmt.Sprintf("-- %s: %s edited message %d: %s",
			p.Address(e.Peer()), p.Author(e), e.Seq, p.Body(e.Body, e.Files))
	case e.Notice && e.Unsent():
		return fmt.Sprintf("-- %s: %s %s", safe.Text(p.short(e.Peer())), p.Author(e), p.body(e))
	case e.Notice:
		return fmt.Sprintf("-- %s: %s %s", safe.Text(p.short(e.Peer())), p.Author(e), safe.Text(e.Body))
	case e.Mine():
		return p.Sent(e.Peer(), "") + p.body(e)
	case e.InRoom():
		return "R[" + p.Conversation(e.Peer()) + " " + p.Author(e) + "] " + p.body(e)
	}
	return "R[" + p.Author(e) + "] " + p.body(e)
}

// body is the text of a message, with what it answers and what became of it.
func (p Painter) body(e *event.Event) string {
	if e.Unsent() {
		return "(" + Fate(e.AsQuote()) + ")"
	}
	body := e.Body
	if p.People && e.FromServers() {
		body = InPlainWords(e, format.Now().Location())
	}
	text := p.withFiles(body, e.Files, e.IsMention())
	if p.People || e.InRoom() {
		text = p.InReplyTo(e.ReplyTo, e.Placement, e.Quote) + text
	}
	if e.Edited && e.Body != chat.ReplacedBody {
		text += " (edited)"
	}
	return text
}

// Fate says how a message has lost its text.
func Fate(q *event.Quote) string {
	switch {
	case q.AuthorErased:
		return "erased"
	case q.RemovedBy != "":
		return "removed by " + safe.Text(q.RemovedBy)
	}
	return "taken back"
}

// OneLine is Line for programs that read lines: a body is as typed, and its newlines are shown as \n.
func (p Painter) OneLine(e *event.Event) string {
	p.formats = false
	return strings.ReplaceAll(p.Line(e), safe.Continuation, `\n`)
}

// Sent is one's own message.
func (p Painter) Sent(to, body string) string { return "S[" + p.Conversation(to) + "] " + p.Text(body) }

// Warning says what is to be known of an event beside what it says; mostly nothing.
func (p Painter) Warning(e *event.Event) string {
	return p.Recreated(e.Peer(), e.Recreated)
}

// Recreated is the warning that goes with the first message to or from a name that was another's until
// date; 0: it was not.
func (p Painter) Recreated(name string, date int64) string {
	if date == 0 {
		return ""
	}
	return fmt.Sprintf("%s is a new account: an earlier one of that name was deleted on %s",
		p.Name(name), format.Day(date))
}

// ConnectionLine is news of the connection for people; empty: not for them.
func ConnectionLine(n client.Note) string {
	switch n.Kind {
	case client.ServerLost:
		if len(n.Trying) == 0 {
			return safe.Text(n.Server) + " lost; trying again"
		}
		return fmt.Sprintf("%s lost; trying %s", safe.Text(n.Server), safe.Text(strings.Join(n.Trying, ", ")))
	case client.ServerBack:
		return fmt.Sprintf("%s, nothing missed", safe.Text(n.Server))
	case client.NoMajority:
		if len(n.Unreachable) > 0 {
			return safe.Text(problem.Reasons(n.Unreachable)) + "; " + KeptLine(n.Kept)
		}
		if p := problem.Obstacle(n.Cause); p != nil {
			return safe.Text(p.Text) + "; " + KeptLine(n.Kept)
		}
		return "no majority; " + KeptLine(n.Kept)
	}
	return ""
}

// KeptLine says what becomes of messages without an answer.
func KeptLine(n int) string {
	switch n {
	case 0:
		return "waiting for one"
	case 1:
		return "1 message kept, will be sent once"
	}
	return fmt.Sprintf("%d messages kept, each will be sent once", n)
}

// HistoryLine is Line with the number and the time of the message, and for people with its ActivityRow.
func (p Painter) HistoryLine(e *event.Event) string {
	line := fmt.Sprintf("%4d  %s  %s", e.Seq, format.Clock(e.Date), p.Line(e))
	if row := p.ActivityRow(e); row != "" {
		line += "\n" + row
	}
	return line
}

// quoteRunes is how much of a quote is shown.
const quoteRunes = 40

// InReplyTo is what stands before the text of a reply to message seq; q is nil if that cannot be read. Scripts get a
// reply in a thread as one that quotes the root.
func (p Painter) InReplyTo(seq uint64, placement chat.Placement, q *event.Quote) string {
	switch {
	case seq == 0:
		return ""
	case placement != chat.InConversation && p.People:
		return p.inThread(seq, q)
	case q == nil:
		return fmt.Sprintf("(re message %d) ", seq)
	}
	return "(re " + p.quote(q) + ") "
}

func (p Painter) quote(q *event.Quote) string {
	if q.Body == "" {
		return safe.Text(q.From) + ", " + Fate(q)
	}
	return fmt.Sprintf(`%s: "%s"`, safe.Text(q.From), safe.Line(p.Excerpt(q.Body), quoteRunes))
}

// NameIn is the name of the account that a command named: as it spells it itself, if the servers know that.
func NameIn(asked string, r *replica.Reply) string {
	if r.Name != "" {
		return r.Name
	}
	return asked
}

// RoomLine describes a room on one line.
func RoomLine(c chat.Summary) string {
	text := format.Count(c.Members, "member")
	if c.Guests > 0 {
		text += " (" + format.Count(c.Guests, "guest") + ")"
	}
	for _, fact := range []struct {
		holds bool
		word  string
	}{{c.Private, "private"}, {c.SharedHistory, "shared history"}, {c.OwnersOnly, "only owners begin messages"},
		{c.AutoJoin, "newcomers join"},
		{c.Archived, "archived"}, {c.Owner, "you own it"}, {c.Member && !c.Owner, "joined"}} {
		if fact.holds {
			text += ", " + fact.word
		}
	}
	if c.RetentionSec > 0 {
		text += ", messages are kept for " + overview.Retention(c.RetentionSec)
	}
	if c.Topic != "" {
		text += "; topic: " + safe.Line(c.Topic, chat.MaxTopic)
	}
	return text
}

// StatusLine is what a server said of itself, or why it did not.
func StatusLine(s *client.ServerStatus) string {
	if problem.Obstacle(s.Err) != nil {
		return fmt.Sprintf("%-21s  not used: %s", s.Address, problem.Reason(s.Err))
	}
	if s.Err != nil {
		return fmt.Sprintf("%-21s  down: %s", s.Address, safe.Text(problem.Cause(s.Err)))
	}
	leader := "nobody leads"
	if s.Leader != 0 {
		leader = format.Node(s.Leader) + " leads"
	}
	return fmt.Sprintf("%-21s  %s  %-9s  %s, term %d, applied %d",
		s.Address, format.Node(s.Node), safe.Text(s.Role), leader, s.Term, s.Applied)
}

// PendingLine is a line of the outbox.
func PendingLine(line client.PendingLine) string {
	text := fmt.Sprintf("%4d  %s", line.DSeq, safe.Text(Describe(line.Command)))
	if body := BodyOf(line.Command); body != "" {
		text += "  " + safe.Text(body)
	}
	if line.Secret {
		text += "  (waits for its password)"
	}
	return text
}

// OutboxLine is PendingLine, with a marker on withdrawn messages at a terminal. Scripts use the JSON field instead.
func (p Painter) OutboxLine(line client.PendingLine) string {
	if p.People && line.Withdrawn {
		return PendingLine(line) + "  (withdrawn, awaiting confirmation)"
	}
	return PendingLine(line)
}

// The words that line mode and single commands share. Scripts compare them byte for byte.
const (
	AskDelete      = "Are you sure you want to delete your account? [y]: "
	SignupDone     = "Signup successful!"
	LoginDone      = "Login successful!"
	ResetDone      = "The password is set. You are logged in here, and nowhere else."
	LogoutDone     = "Logout successful!"
	AccountDeleted = "Account deleted."
	AccountErased  = "Account deleted, and its messages erased."
	NoUser         = "No user found."
)

// membershipChanges has the words for what can happen to one's membership.
var membershipChanges = map[chat.EventKind]struct{ state, role, text string }{
	chat.JoinedEvent:  {"joined", "", "you are now a member of"},
	chat.LeftEvent:    {"left", "", "you have left"},
	chat.RemovedEvent: {"removed", "", "you were removed from"},
	chat.OwnerEvent:   {"role set", "owner", "you are now an owner of"},
	chat.MemberEvent:  {"role set", "member", "you are no longer an owner of"},
}

// Suspended says that some recipients cannot read a message. names is the Label of its result.
func Suspended(names string) string {
	if strings.Contains(names, ",") {
		return safe.Text(strings.ReplaceAll(names, ",", ", ")) + " are suspended, and cannot read this"
	}
	return safe.Text(names) + " is suspended, and cannot read this"
}
