package cluster

import (
	"context"

	"parley/cmd/parley/internal/exit"
	"parley/cmd/parley/internal/problem"
	"parley/core/replica"
)

// Email returns the account's email address and settings.
func (s *Session) Email(ctx context.Context) (replica.EmailState, error) {
	reply, err := s.Query(ctx, replica.ShowEmail{}, problem.Details{})
	if err != nil {
		return replica.EmailState{}, err
	}
	if reply.Email == nil {
		return replica.EmailState{}, &problem.Error{Exit: exit.Protocol, Text: "the response has no email settings"}
	}
	return *reply.Email, nil
}
