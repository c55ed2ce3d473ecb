package cluster

import (
	"context"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/terminal/departure"
)

// Belongings returns what an account owns, such as rooms and webhooks, or nil if the server is slow.
func (s *Session) Belongings(ctx context.Context, name string) *chat.Belongings {
	return s.PreviewRevocation(ctx, replica.ListBelongings{Name: name})
}

// PreviewRevocation is like Belongings, but takes the whole query, which says what AtRisk lists.
func (s *Session) PreviewRevocation(ctx context.Context, q replica.ListBelongings) *chat.Belongings {
	ctx, cancel := context.WithTimeout(ctx, min(s.Settings.Timeout, s.Settings.Scaled(departure.QueryTimeout)))
	defer cancel()
	reply, _ := s.Link.Ask(ctx, q, false)
	return reply.Belongings
}
