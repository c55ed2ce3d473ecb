package realnet

import (
	"context"

	"parley/core/chat"
)

// FactorsOf lists an account's second factors, so that a page can ask for one that the person has. The caller must
// have seen the account's password or reset link accepted. The list is empty if no majority answers.
func (g *Gateway) FactorsOf(ctx context.Context, name string) []chat.Factor {
	list, _ := readChat(ctx, g.server, func(s *chat.State) []chat.Factor {
		if uid, found := s.Lookup(name); found {
			return s.Factors(uid).List
		}
		return nil
	})
	return list
}
