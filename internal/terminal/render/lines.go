// Package render formats events, results and commands as human-readable lines or as JSON.
package render

import (
	"fmt"
	"strings"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/terminal/event"
	"parley/internal/terminal/format"
	"parley/internal/terminal/overview"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/safe"
	"parley/realnet/client"
)

// This file formats events as lines of text. The S[…] (sent) and R[…] (received) formats come from the original client.

// Line formats an event as text.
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
		return fmt.Sprintf("-- messages %d to %d were skipped; to see them, run parley read '%s' --since %d%s",
			e.Seq, e.To, safe.Text(e.Peer()), e.Seq-1, p.Flags)
	case e.Kind == event.KindEdit && e.Unsent():
		return fmt.Sprintf("-- %s: %s deleted message %d", p.Address(e.Peer()), p.Author(e), e.Seq)
	case e.Kind == event.KindEdit:
		return fmt.Sprintf("-- %s: %s edited message %d: %s",
			p.Address(e.Peer()), p.Author(e), e.Seq, p.Body(e.Body, e.Files)+p.buttonRow(e))
	case e.Notice && e.Unsent():
		return fmt.Sprintf("-- %s: %s %s", safe.Text(p.shortName(e.Peer())), p.Author(e), p.body(e))
	case e.Notice:
		return fmt.Sprintf("-- %s: %s %s", safe.Text(p.shortName(e.Peer())), p.Author(e), safe.Text(CurrentWording(e)))
	case e.Mine():
		return p.Sent(e.Peer(), "") + p.body(e)
	case e.InRoom():
		return "R[" + p.Conversation(e.Peer()) + " " + p.Author(e) + "] " + p.body(e)
	}
	return "R[" + p.Author(e) + "] " + p.body(e)
}

// body formats a message's text, with its reply prefix and any marker for an edit or deletion.
func (p Painter) body(e *event.Event) string {
	if e.Unsent() {
		return "(" + RemovalReason(e.AsQuote()) + ")"
	}
	body := CurrentWording(e)
	if p.HumanReadable && e.FromServers() {
		body = ReadableBody(e, format.Now().Location())
	}
	text := p.withFiles(body, e.Files, e.IsMention())
	if p.HumanReadable || e.InRoom() {
		text = p.InReplyTo(e.ReplyTo, e.Placement, e.Quote) + text
	}
	if e.Edited && e.Body != chat.ReplacedBody {
		text += " (edited)"
	}
	return text + p.buttonRow(e)
}

// RemovalReason describes why a message has no text: it was erased, removed by a moderator or deleted by its author.
func RemovalReason(q *event.Quote) string {
	switch {
	case q.AuthorErased:
		return "erased"
	case q.RemovedBy != "":
		return "removed by " + safe.Text(q.RemovedBy)
	}
	return "deleted"
}

// OneLine is like Line, for scripts that read one event per line. Markup is not rendered, and newlines appear as \n.
func (p Painter) OneLine(e *event.Event) string {
	p.formats = false
	line := strings.ReplaceAll(p.Line(e), safe.Continuation, `\n`)
	return strings.Replace(line, "\n"+activityPrefix, `\n`, 1)
}

// Sent formats a message that the user sent.
func (p Painter) Sent(to, body string) string { return "S[" + p.Conversation(to) + "] " + p.Text(body) }

// Warning returns the warning to show with an event, which is usually empty.
func (p Painter) Warning(e *event.Event) string {
	return p.ReusedNameWarning(e.Peer(), e.Recreated)
}

// ReusedNameWarning returns the warning for the first message to or from a name that belonged to another account until date. It
// returns "" if date is 0.
func (p Painter) ReusedNameWarning(name string, date int64) string {
	if date == 0 {
		return ""
	}
	return fmt.Sprintf("%s is a new account: an earlier account with that name was deleted on %s",
		p.Name(name), format.Day(date))
}

// ConnectionLine describes a change in the connection. It returns "" for notes that are not shown to the user.
func ConnectionLine(n client.Note) string {
	switch n.Kind {
	case client.ServerLost:
		if len(n.Trying) == 0 {
			return "Lost the connection to " + safe.Text(n.Server) + ". Reconnecting…"
		}
		return fmt.Sprintf("Lost the connection to %s. Trying %s…", safe.Text(n.Server), safe.Text(strings.Join(n.Trying, ", ")))
	case client.ServerBack:
		return fmt.Sprintf("Reconnected to %s. No messages were missed.", safe.Text(n.Server))
	case client.NoMajority:
		return OutageLine(n) + " " + KeptLine(n.Kept)
	}
	return ""
}

// OutageLine returns a sentence with the cause of a client.NoMajority note.
func OutageLine(n client.Note) string {
	if len(n.Unreachable) > 0 {
		return "Cannot reach any server" + safe.Text(problem.PersistentReasons(n.Unreachable)) + "."
	}
	if p := problem.Obstacle(n.Cause); p != nil {
		return "Cannot use the cluster: " + safe.Text(p.Text) + "."
	}
	return "The cluster has lost its quorum."
}

// KeptLine tells the user that n unacknowledged messages will be sent later.
func KeptLine(n int) string {
	switch n {
	case 0:
		return "Your messages will be sent when the cluster is back."
	case 1:
		return "1 message is waiting in the outbox and will be sent later."
	}
	return fmt.Sprintf("%d messages are waiting in the outbox and will be sent later.", n)
}

// HistoryLine is like Line, but adds the message's sequence number, time and ActivityRow.
func (p Painter) HistoryLine(e *event.Event) string {
	line := fmt.Sprintf("%4d  %s  %s", e.Seq, format.Clock(e.Date), p.Line(e))
	if row := p.ActivityRow(e); row != "" {
		line += "\n" + row
	}
	return line
}

// maxQuoteRunes is the length to which a quote is truncated.
const maxQuoteRunes = 40

// InReplyTo returns the prefix for a reply to message seq. q is nil if that message cannot be read. For scripts, a
// thread reply is formatted as a quote of the root.
func (p Painter) InReplyTo(seq uint64, placement chat.Placement, q *event.Quote) string {
	switch {
	case seq == 0:
		return ""
	case placement != chat.InConversation && p.HumanReadable:
		return p.threadPrefix(seq, q)
	case q == nil:
		return fmt.Sprintf("(re message %d) ", seq)
	}
	return "(re " + p.quote(q) + ") "
}

func (p Painter) quote(q *event.Quote) string {
	if q.Body == "" {
		return safe.Text(q.From) + ", " + RemovalReason(q)
	}
	return fmt.Sprintf(`%s: "%s"`, safe.Text(q.From), safe.Line(p.Excerpt(q.Body), maxQuoteRunes))
}

// NameIn returns an account's name in its own spelling, if the server's reply includes it. Otherwise it returns the
// name as the user typed it.
func NameIn(asked string, r *replica.Reply) string {
	if r.Name != "" {
		return r.Name
	}
	return asked
}

// RoomLine describes a room on one line.
func RoomLine(c chat.Summary) string {
	var text strings.Builder
	text.WriteString(format.Count(c.Members, "member"))
	if c.Guests > 0 {
		text.WriteString(" (" + format.Count(c.Guests, "guest") + ")")
	}
	for _, fact := range []struct {
		holds bool
		word  string
	}{{c.Private, "private"}, {c.SharedHistory, "shared history"}, {c.OwnersOnly, "only owners can post"},
		{c.AutoJoin, "auto-join"},
		{c.Archived, "archived"}, {c.Owner, "you own it"}, {c.Member && !c.Owner, "joined"}} {
		if fact.holds {
			text.WriteString(", " + fact.word)
		}
	}
	if c.RetentionSec > 0 {
		text.WriteString(", messages are kept for " + overview.Retention(c.RetentionSec))
	}
	if c.Topic != "" {
		text.WriteString("; topic: " + safe.Line(c.Topic, chat.MaxTopic))
	}
	return text.String()
}

// StatusLine formats a server's status, or the reason why it is unavailable.
func StatusLine(s *client.ServerStatus) string {
	if problem.Obstacle(s.Err) != nil {
		return fmt.Sprintf("%-21s  not used: %s", s.Address, problem.Reason(s.Err))
	}
	if s.Err != nil {
		return fmt.Sprintf("%-21s  down (%s)", s.Address, safe.Text(problem.Reason(s.Err)))
	}
	leader := "no leader"
	if s.Leader != 0 {
		leader = "leader " + format.Node(s.Leader)
	}
	return fmt.Sprintf("%-21s  %s  %-9s  %s, term %d, applied %d",
		s.Address, format.Node(s.Node), safe.Text(s.Role), leader, s.Term, s.Applied)
}

// PendingLine formats an outbox entry.
func PendingLine(line client.PendingLine) string {
	text := fmt.Sprintf("%4d  %s", line.DSeq, safe.Text(Describe(line.Command)))
	if body := BodyOf(line.Command); body != "" {
		text += "  " + safe.Text(body)
	}
	if line.Secret {
		text += "  (needs your password)"
	}
	return text
}

// OutboxLine is PendingLine, with a marker on withdrawn messages.
func OutboxLine(line client.PendingLine) string {
	if line.Withdrawn {
		return PendingLine(line) + "  (withdrawn, awaiting confirmation)"
	}
	return PendingLine(line)
}

// Line mode and the one-shot commands share these strings.
const (
	AskDelete      = "Are you sure you want to delete your account? [y/N]: "
	SignupDone     = "Signup successful!"
	LoginDone      = "Login successful!"
	ResetDone      = "Your password is set. You are signed in here and signed out everywhere else."
	LogoutDone     = "Logout successful!"
	AccountDeleted = "Account deleted."
	AccountErased  = "Account deleted, and its messages erased."
	NoUser         = "No user found."
)

// membershipChanges holds the JSON values and the text for each change to the user's room membership.
var membershipChanges = map[chat.EventKind]struct{ state, role, text string }{
	chat.JoinedEvent:  {"joined", "", "you are now a member of"},
	chat.LeftEvent:    {"left", "", "you have left"},
	chat.RemovedEvent: {"removed", "", "you were removed from"},
	chat.OwnerEvent:   {"role set", "owner", "you are now an owner of"},
	chat.MemberEvent:  {"role set", "member", "you are no longer an owner of"},
}

// SuspendedNote returns the note that some recipients are suspended and cannot read a message. names is the Label of the
// send's result.
func SuspendedNote(names string) string {
	if strings.Contains(names, ",") {
		return safe.Text(strings.ReplaceAll(names, ",", ", ")) + " are suspended and cannot read this."
	}
	return safe.Text(names) + " is suspended and cannot read this."
}

// NoNames returns the note for a list of account names that has no matches for prefix.
func NoNames(prefix string) string {
	if strings.ContainsAny(prefix, "*?[") {
		return "No matching users. Wildcards are not supported: type only the first letters of a name."
	}
	return "No matching users."
}
