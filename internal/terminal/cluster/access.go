package cluster

import (
	"context"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/terminal/departure"
)

// Access returns the connection that package departure uses to report a change to an account's access.
func (s *Session) Access() departure.Cluster {
	return departure.Cluster{Belongings: s.Belongings, Command: func(words string) string { return "parley " + words }}
}

// Belongings returns what an account owns, such as rooms and webhooks, or nil if the server is slow.
func (s *Session) Belongings(ctx context.Context, name string) *chat.Belongings {
	ctx, cancel := context.WithTimeout(ctx, min(s.Settings.Timeout, s.Settings.Scaled(departure.QueryTimeout)))
	defer cancel()
	reply, _ := s.Link.Ask(ctx, replica.ListBelongings{Name: name}, false)
	return reply.Belongings
}
