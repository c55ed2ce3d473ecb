package verbs

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"parley/cmd/parley/internal/linemode"
	"parley/core/chat"
	"parley/core/replica"
	"parley/core/session"
	"parley/internal/terminal/app"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/event"
	"parley/internal/terminal/exit"
	"parley/internal/terminal/format"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/render"
	"parley/internal/terminal/shell"
	"parley/internal/terminal/textinput"
)

func editCommand(a *app.App) *cobra.Command {
	return &cobra.Command{
		Args: args(cobra.MinimumNArgs(3)),
		Long: `Edit one of your messages. You can edit a message for one day after sending it,
or at any time if the cluster's "edit" setting is "always". Attachments are
kept.

CONV is a conversation, such as alice or '#ops'. SEQ is the message number shown
by parley history, or "last" for your latest message in that conversation. Pass
- as the text to read it from standard input.`,
		Annotations: map[string]string{takesText: "CONV SEQ"},
		RunE: func(cmd *cobra.Command, list []string) error {
			seq, err := parseSeq(list[1])
			if err != nil {
				return err
			}
			body, err := messageText(a, list[2:])
			if err == nil {
				err = textinput.CheckBody(body)
			}
			if err != nil {
				return err
			}
			return runSingle(cmd.Context(), a, editOrDelete(messageRef{name: format.Bare(list[0]), seq: seq}, body))
		},
	}
}

func unsendCommand(a *app.App) *cobra.Command {
	return &cobra.Command{
		Args: args(cobra.ExactArgs(2)),
		Long: `Delete one of your messages. You can delete a message for one day after sending
it, or at any time if the cluster's "take-back" setting is "always".

The text, attachments and reactions are erased, but the message keeps its
number. Other people may already have read the message, and it remains in
backups until they are pruned.`,
		RunE: func(cmd *cobra.Command, list []string) error {
			seq, err := parseSeq(list[1])
			if err != nil {
				return err
			}
			return runSingle(cmd.Context(), a, editOrDelete(messageRef{name: format.Bare(list[0]), seq: seq}, ""))
		},
	}
}

// handleMessageActionLine handles \edit, \unsend and \reply in line mode's current conversation. Without arguments,
// each lists recent messages with their numbers.
func handleMessageActionLine(d *linemode.Dialogue, c linemode.Call) []linemode.Action {
	rest := strings.TrimLeft(c.Rest, " ")
	how := `\` + c.Verb + " N TEXT; omit N or use . for the latest message"
	if c.Verb == "unsend" {
		how = `\unsend N deletes message N, and \unsend . deletes your latest message`
	}
	first, text := linemode.CutWord(rest)
	seq, err := parseSeq(first)
	if first != "." && err != nil {
		text = rest
	}
	switch bad := textinput.CheckBody(text); {
	case d.Conversation() == "":
		return d.Invalid(c.Line, noConversationHint)
	case rest == "":
		return d.Run(listNumberedMessages(d, how))
	case (c.Verb == "unsend") != (text == ""):
		return d.Invalid(c.Line, how)
	case startsWithAddress(rest):
		return d.Invalid(c.Line, `\`+c.Verb+` works only in the current conversation, so switch to the other one first. `+
			`If these words are text, put the message number or . before them`)
	case text != "" && bad != nil:
		return d.Refuse(bad)
	case c.Verb == "reply" && d.Thread() != 0:
		return d.Invalid(c.Line,
			`you cannot quote in a thread: type only the text, or leave the thread with \thread`)
	case c.Verb == "reply":
		return d.Reply(seq, text)
	case seq == cluster.LastMessage && d.HasPendingSends():
		// While a send is pending, "last" would select the message before it.
		return d.Refuse(errLastMessagePending)
	}
	return d.Run(editOrDelete(messageRef{d.Conversation(), seq, d.Thread()}, text))
}

// startsWithAddress reports whether a command's arguments start with #ROOM or "@NAME N", which is how other commands
// name a message in another conversation.
func startsWithAddress(rest string) bool {
	name, words := cutConversation(strings.Fields(rest))
	if name == "" || chat.IsRoom(name) {
		return format.ValidRoom(name)
	}
	if len(words) == 0 {
		return false
	}
	_, err := parseSeq(words[0])
	return words[0] == "." || (err == nil && words[0] != "last")
}

// errLastMessagePending rejects a command on the user's last message while a send is still unconfirmed.
var errLastMessagePending = &problem.Error{Exit: exit.NotApplied, Text: "your last message is still being sent",
	Hint: "try again when it is sent"}

// listNumberedMessages returns a job that lists the latest messages of the current conversation or thread with their
// numbers, followed by the given usage text.
func listNumberedMessages(d *linemode.Dialogue, how string) cluster.Job {
	q := replica.History{With: d.Conversation(), Root: d.Thread(), Latest: true}
	return func(ctx context.Context, s *cluster.Session) (r cluster.JobResult, _ error) {
		list, err := s.Messages(ctx, q, 10)
		r.AddMessages(s.Painter(), list)
		r.Notes = []string{how}
		return r, err
	}
}

func parseSeq(word string) (uint64, error) {
	if word == "last" {
		return cluster.LastMessage, nil
	}
	seq, err := strconv.ParseUint(word, 10, 63)
	if err != nil || seq == 0 {
		return 0, &problem.Error{Exit: exit.Usage, Text: fmt.Sprintf("%q is not a message number", word),
			Hint: "run parley history CONV to see message numbers, or pass last for the latest message"}
	}
	return seq, nil
}

// findMessageToEdit fetches a message if its sequence number or attachments are needed. A missing numbered message is
// not an error here, because the command that follows will report it.
func findMessageToEdit(ctx context.Context, s *cluster.Session, m messageRef, body string) (event.Event, error) {
	switch {
	case m.seq == cluster.LastMessage:
		// Deleted messages count too, so that running unsend twice doesn't delete two messages.
		return s.LastOf(ctx, m.name, m.root, "of yours", (*event.Event).Own)
	case body == "":
		return event.Event{}, nil
	}
	e, err := s.MessageToAnswer(ctx, m.name, m.seq)
	if err != nil && isDefiniteRejection(problem.From(err)) {
		err = nil
	}
	return e, err
}

// isDefiniteRejection reports whether the cluster responded that the message is missing or inaccessible. After any
// other failure, the message may exist and have attachments.
func isDefiniteRejection(p *problem.Error) bool {
	return p.Code != "" && p.Exit != exit.NotApplied &&
		(p.Class == "" || p.Class == problem.ClassName(session.Rejected))
}

// editOrDelete returns a job that edits a message, or deletes it if body is empty.
func editOrDelete(m messageRef, body string) cluster.Job {
	return func(ctx context.Context, s *cluster.Session) (cluster.JobResult, error) {
		if err := s.CheckAddress(ctx, m.name); err != nil {
			return cluster.JobResult{}, err
		}
		name := s.WholeName(m.name)
		seq := m.seq
		in := chat.ParseWhere(name)
		sameHistory := s.SameHistory()
		e, err := findMessageToEdit(ctx, s, messageRef{name, seq, m.root}, body)
		if err = cmp.Or(err, sameHistory()); err != nil {
			return cluster.JobResult{}, err
		}
		if seq == cluster.LastMessage {
			seq = e.Seq
			in.ID = e.Conversation
		}
		body, notes := s.WithAccountNames(ctx, name, body, e.Body)
		body, files := e.EditedBody(body)
		var cmd chat.Command = chat.Edit{In: in, Seq: seq, Body: body}
		state := "edited"
		where := s.Painter().WithoutNameColours().Conversation(name)
		text := fmt.Sprintf("Message %d to %s is now: %s", seq, where, s.Painter().Body(body, files))
		if body == "" {
			cmd = chat.Unsend{In: in, Seq: seq}
			state = "unsent"
			text = fmt.Sprintf("Deleted message %d in %s.", seq, where)
		}
		reply, err := s.SubmitAndWait(ctx, cmd, problem.Details{Name: name, Seq: seq})
		if err == nil {
			s.DropReplaced(ctx, reply, e, body, "")
		} else if problem.HasCode(err, string(chat.TooLate)) {
			explainTooLate(ctx, s, problem.From(err), messageRef{name: name, seq: seq}, body == "")
		}
		receipt := render.ReceiptJSON{V: 1, T: "receipt", State: state, Pos: uint64(reply.Pos.Index),
			Conv: format.Address(name), Seq: seq}
		receipt.UnreachedFields = render.UnreachedOf(reply.Result)
		s.WarnNotNotified(name, reply.Result)
		r := cluster.CommittedResult(reply, receipt, text)
		r.Notes = notes
		return r, err
	}
}

// explainTooLate rewrites the error for editing or deleting a message that is more than a day old, so that it lists the
// user's remaining options.
func explainTooLate(ctx context.Context, s *cluster.Session, p *problem.Error, m messageRef, unsend bool) {
	const always = "; an operator can lift this limit with the take-back setting"
	if unsend {
		p.Text = "messages can only be deleted within 24 hours"
	}
	switch rules, err := erasureRules(ctx, s); {
	case err != nil: // keep the default hint
	case !unsend && rules.UnsendAlways:
		p.Text = "messages can only be edited within 24 hours"
		p.Hint = fmt.Sprintf("send a correction as a reply, or delete it: parley unsend %s %d",
			shell.Word(m.name), m.seq)
	case !unsend:
		p.Hint += "; an operator can lift this limit with the edit setting"
	case unsend && chat.IsRoom(m.name):
		p.Hint = fmt.Sprintf("an owner of the room or an administrator can remove it: parley remove %s %d",
			shell.Word(m.name), m.seq) + always
	case unsend:
		p.Hint = "ask a recipient to report it, so that an administrator can remove it" + always
	}
}
