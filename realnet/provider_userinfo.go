package realnet

import (
	"context"

	"parley/core/chat"
	"parley/internal/openid"
)

// checkGap returns the failure of UserInfo if the rules need its claims for this person.
func (w *providerWorkers) checkGap(ctx context.Context, person openid.Person) error {
	gap := person.Gap
	if gap == nil {
		return nil
	}
	needed, err := readChat(ctx, w.server, func(s *chat.State) bool {
		refused := s.Verdict(person.Claims).Code != chat.OK
		return gap.MayAdmit && refused || s.NeedsAddress(person.Claims, gap.Unverified)
	})
	if needed || err != nil {
		return gap.Cause
	}
	return nil
}
