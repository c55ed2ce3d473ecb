package cluster

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/terminal/app"
	"parley/internal/terminal/event"
	"parley/internal/terminal/format"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/render"
	"parley/internal/terminal/safe"
	"parley/realnet/client"
)

// EachPending yields the outbox entries that have not been voided. It restarts from the beginning if a restore or
// rollback renumbers them during the iteration.
func (s *Session) EachPending(yield func(client.PendingLine) bool) {
	crossings := s.Link.Crossings()
	for _, line := range s.Link.Pending() {
		if s.Link.Crossings() != crossings {
			s.EachPending(yield)
			return
		}
		if !line.Void && !yield(line) {
			return
		}
	}
}

// ShowSettled handles the response to an outbox entry from an earlier process: it updates the profile and prints the
// result.
func (s *Session) ShowSettled(line client.PendingLine, reply replica.Reply, err error) error {
	if err != nil {
		s.noteFailure(line, problem.From(err))
		// A scheduled message can be rejected because its due time passed while it was in the outbox. Print its text so
		// that it is not lost.
		if c, ok := line.Command.(chat.Schedule); ok && c.Body != "" {
			s.Note("its text was: %s", safe.Text(c.Body))
		}
		return err
	}
	switch c := line.Command.(type) {
	case chat.Send:
		s.ShowSent(c, reply)
	case chat.Schedule:
		s.ShowLine(s.NewlyScheduled(c, reply, format.Now().Location()))
	case chat.Signup:
		_, err := s.finishLogin(Login{Signup: true, Name: c.Name}, reply, nil)
		s.ShowDone(s.AccountObject("signed up", 0), render.SignupDone)
		return err
	case chat.SignIn:
		return s.ShowSettled(client.PendingLine{Command: chat.Login{Name: reply.Result.Label}}, reply, nil)
	case chat.Login:
		_, err := s.finishLogin(Login{Name: c.Name}, reply, nil)
		s.ShowDone(s.AccountObject("logged in", reply.Result.Queued), render.LoginDone)
		return err
	case chat.UseReset:
		_, err := s.finishLogin(Login{Name: c.Name}, reply, nil)
		s.ShowDone(s.AccountObject("logged in", reply.Result.Queued), render.ResetDone)
		return err
	case chat.Logout:
		s.ShowDone(s.AccountObject("logged out", 0), render.LogoutDone)
		s.Warn("could not delete this device's files", s.Profile.Forget())
	case chat.DeleteAccount:
		s.ShowDone(s.AccountObject("deleted", 0), render.AccountDeleted)
		uid := s.Profile.Device.UID
		s.Warn("could not delete this device's files", s.Profile.Forget())
		if c.Erase {
			s.DropAccount(uid, nil)
		}
	default:
		s.ShowDone(render.PendingObject(line, "settled"),
			fmt.Sprintf("%4d  %s  done", line.DSeq, safe.Text(render.Describe(line.Command))))
	}
	return nil
}

// ShowSent stores the receipt of an acknowledged message and prints it. files lists the message's attachments, if
// known.
func (s *Session) ShowSent(sent chat.Send, r replica.Reply, files ...event.File) {
	to := sent.To
	p := s.Painter()
	s.Warn("the message was sent, but its receipt could not be saved", s.Profile.KeepReceipt(sent, r))
	if news := p.ReusedNameWarning(to, r.Result.Recreated); news != "" && !s.Settings.JSON {
		s.Note("%s", news)
	}
	if r.Result.Label != "" && !s.Settings.JSON {
		s.Note("%s", render.SuspendedNote(r.Result.Label))
	}
	s.WarnNotNotified(render.NameIn(to, &r), r.Result)
	line := p.Sent(render.NameIn(to, &r), "")
	if p.HumanReadable && sent.Placement != chat.InConversation {
		line += p.InReplyTo(sent.ReplyTo, sent.Placement, nil)
	}
	line += p.Body(sent.Body, files)
	if s.Settings.Quiet {
		line = ""
	}
	receipt := render.SentObject(to, r).Placed(sent.ReplyTo, sent.Placement)
	receipt.Files = files
	s.ShowDone(receipt, line)
}

// Unanswered returns the user's commands that still await a response. It omits read marks and voided or withdrawn
// entries.
func (s *Session) Unanswered() []client.PendingLine {
	return slices.DeleteFunc(s.Link.Pending(), func(line client.PendingLine) bool {
		return line.Void || line.Withdrawn || IsReadMark(line)
	})
}

// Stopped returns the error for a cancelled wait: an *app.UnconfirmedError if commands are still pending, and otherwise
// ctx.Err().
func (s *Session) Stopped(ctx context.Context) error {
	u := &app.UnconfirmedError{Cause: ctx.Err(), Lines: s.Unanswered()}
	if len(u.Lines) == 0 {
		return u.Cause
	}
	return u
}

// IsReadMark reports whether an outbox entry only advances a read mark. The outcome of such an entry is not reported to
// the user.
func IsReadMark(line client.PendingLine) bool {
	if mark, isPrivate := line.Command.(chat.MarkPrivate); isPrivate {
		return !mark.Dismiss
	}
	c, _ := line.Command.(chat.MarkRead)
	return chat.InfoOf(line.Command).Background && !c.Back
}

// noteFailure says why an outbox entry failed or is still unconfirmed.
func (s *Session) noteFailure(line client.PendingLine, p *problem.Error) {
	what := safe.Text(render.Describe(line.Command))
	if recipient, isSend := strings.CutPrefix(what, "send "); isSend {
		what = "message to " + recipient
	}
	s.Note("outbox entry %d (%s): %s", line.DSeq, what, safe.Text(p.Text))
}
