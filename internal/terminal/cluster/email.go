package cluster

import (
	"context"

	"parley/core/replica"
	"parley/internal/terminal/exit"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/safe"
)

// Email returns the account's email address and settings.
func (s *Session) Email(ctx context.Context) (replica.EmailState, error) {
	reply, err := s.Query(ctx, replica.ShowEmail{}, problem.Details{})
	if err != nil {
		return replica.EmailState{}, err
	}
	if reply.Email == nil {
		return replica.EmailState{}, &problem.Error{Exit: exit.Protocol, Text: "the server's response is missing the email settings"}
	}
	return *reply.Email, nil
}

// ResetAddressNotes returns a note naming the email address that can reset the password, because an intruder may have
// added it.
func (s *Session) ResetAddressNotes(ctx context.Context) []string {
	ctx, cancel := s.Briefly(ctx)
	defer cancel()
	if policy, _ := s.Policy(ctx); !policy.MailResets {
		return nil
	}
	email, _ := s.Email(ctx) // best effort
	if email.Address == "" {
		return nil
	}
	return []string{"password reset links go to " + safe.Text(email.Address) +
		s.Complete(". If that address isn't yours, run parley email remove")}
}
