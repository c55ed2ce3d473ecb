package cluster

import (
	"context"
	"slices"

	"parley/core/chat"
)

// OfferHold returns a note for a person at a terminal who has revoked access to an account, but has not held its
// scheduled items. An empty name means their own account, and command is how they can hold the items.
func (s *Session) OfferHold(ctx context.Context, name, command string) (notes []string) {
	if !s.CanAsk() {
		return nil
	}
	ctx, cancel := s.Briefly(ctx)
	defer cancel()
	if name == "" {
		items, _ := s.Scheduled(ctx) // only for a note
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
