package main

import (
	"context"
	"fmt"

	"parley/core/chat"
	"parley/core/replica"
	"parley/realnet"
)

// eachPending yields the lines of the outbox. It begins anew if a restore changes their numbers meanwhile.
func (s *seat) eachPending(yield func(realnet.PendingLine) bool) {
	epoch := s.link.Pos().Epoch
	for _, line := range s.link.Pending() {
		if epoch != 0 && s.link.Pos().Epoch != epoch {
			s.eachPending(yield)
			return
		}
		if !yield(line) {
			return
		}
	}
}

// settled does what a late answer asks for, and tells it.
func (s *seat) settled(line realnet.PendingLine, reply replica.Reply, err error) error {
	if err != nil {
		s.note("%d %s: %s", line.DSeq, safe(describe(line.Command)), safe(asProblem(err).text))
		return err
	}
	switch c := line.Command.(type) {
	case chat.Send:
		s.sent(c.To, c.Body, reply)
	case chat.Signup:
		_, err := s.entered(contact{signup: true, name: c.Name}, reply, nil)
		s.told(s.account("signed up", 0), signupDone)
		return err
	case chat.Login:
		_, err := s.entered(contact{name: c.Name}, reply, nil)
		s.told(s.account("logged in", reply.Result.Queued), loginDone)
		return err
	case chat.Logout:
		s.told(s.account("logged out", 0), logoutDone)
		s.warn("the files of this device stay", s.profile.forget())
	case chat.DeleteAccount:
		s.told(s.account("deleted", 0), accountDeleted)
		s.warn("the files of this device stay", s.profile.forget())
	default:
		s.told(pendingShape(line, "settled"), fmt.Sprintf("%4d  %s  done", line.DSeq, safe(describe(line.Command))))
	}
	return nil
}

// sent keeps the receipt and tells.
func (s *seat) sent(to, body string, r replica.Reply) {
	s.warn("the message was sent, but its receipt is not kept", s.profile.keepReceipt(to, body, r))
	if news := s.painter().recreated(to, r.Result.Recreated); news != "" && !s.settings.json {
		s.note("%s", news)
	}
	line := "S[" + s.painter().name(called(to, &r)) + "] " + safe(body)
	if s.settings.quiet {
		line = ""
	}
	s.told(sentShape(to, r), line)
}

// stopped is why a wait for the cluster ended.
func (s *seat) stopped(ctx context.Context) error {
	u := &unsettled{cause: ctx.Err()}
	for _, line := range s.link.Pending() {
		if !line.Void && !isReadMark(line) {
			u.lines = append(u.lines, line)
		}
	}
	if len(u.lines) == 0 {
		return u.cause
	}
	return u
}

// isReadMark reports whether a line of the outbox only notes what was read. Nobody is told what becomes of it.
func isReadMark(line realnet.PendingLine) bool {
	c, ok := line.Command.(chat.MarkRead)
	return ok && !c.Back
}
