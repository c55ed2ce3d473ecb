package cluster

import (
	"context"
	"slices"

	"parley/core/chat"
)

// OfferHold returns a note that warns an interactive user, after revoking access to an account, that its scheduled
// messages will still be sent. The note suggests command, which holds them for review. An empty name means the user's
// own account.
func (s *Session) OfferHold(ctx context.Context, name, command string) (notes []string) {
	if !s.CanAsk() {
		return nil
	}
	ctx, cancel := s.Briefly(ctx)
	defer cancel()
	if name == "" {
		items, _ := s.Scheduled(ctx) // best effort
		if !slices.ContainsFunc(items, func(it chat.Scheduled) bool {
			return it.Due != 0 && it.Kind != chat.StatusEnd
		}) {
			return nil
		}
	}
	if server, err := s.AnyServerOf(ctx, s.Link); err != nil || server.Level < chat.Safeguards {
		return nil
	}
	return []string{
		"scheduled messages will still be sent. If someone else had access, hold them for review: " + command,
	}
}
