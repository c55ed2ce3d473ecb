package cluster

import (
	"context"
	"fmt"

	"parley/core/chat"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/profile"
	"parley/internal/terminal/render"
	"parley/internal/terminal/safe"
	"parley/realnet/client"
)

// A device can be signed out while messages are still in its outbox. The next device has its own sequence numbers, so
// the cluster could not deduplicate a retry. These messages are therefore saved, and are resent only when the user
// asks.

// ForgetEnded is like Forget, for a device that was signed out remotely. It first saves the device's unacknowledged
// messages.
func (s *Session) ForgetEnded() error {
	if d := s.Profile.Device; d.Known() && s.Link != nil {
		for _, line := range s.Unanswered() {
			switch line.Command.(type) {
			case chat.Send, chat.Schedule:
				if err := s.Profile.KeepUnsent(d.UID, profile.NewUnsent(d, line.DSeq, line.Command)); err != nil {
					return fmt.Errorf("cannot save the unsent messages: %w", err)
				}
			}
		}
	}
	return s.Forget()
}

// UnsentLine returns the output line for an unsent message from an earlier session.
func UnsentLine(u profile.UnsentMessage, state string) JobLine {
	c := u.Message()
	text := state + ": " + render.Describe(c) + "  " + render.BodyOf(c)
	return JobLine{render.PendingObject(client.PendingLine{Command: c}, state), safe.Text(text)}
}

// TellUnsent reminds the signed-in user of unsent messages from an earlier session.
func (s *Session) TellUnsent() {
	list, err := s.Profile.Unsent(s.Profile.Device.UID)
	s.Warn("cannot show the unsent messages from an earlier session", err)
	for _, u := range list {
		s.Note("%s", UnsentLine(u, "unsent").Text)
	}
	if len(list) > 0 {
		s.Note("Your last session ended before the above was confirmed. Check the history. If it is missing, run parley outbox resend to send it, or parley outbox void to discard it.")
	}
}

// ResendUnsent is the Job that sends the unsent messages from earlier sessions. A rejected message stays in the list.
func ResendUnsent(ctx context.Context, s *Session) (r JobResult, _ error) {
	uid := s.Profile.Device.UID
	list, err := s.Profile.Unsent(uid)
	if len(list) == 0 {
		r.Notes = []string{"There are no unsent messages from an earlier session."}
	}
	for _, u := range list {
		c := u.Message()
		reply, err := s.Await(ctx, client.Request{Command: c, Key: u.Key, Patient: true}, render.DetailsOf(c), nil)
		if err == nil {
			err = s.ShowSettled(client.PendingLine{Command: c}, reply, nil)
		}
		if err == nil {
			err = s.Profile.DropUnsent(uid, u)
		}
		if err != nil {
			r.Failed = err
			if problem.From(err).Class != "rejected" {
				break
			}
		}
	}
	return r, err
}
