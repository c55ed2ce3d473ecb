package ssoworker

import (
	"context"

	"parley/core/chat"
	"parley/internal/openid"
	"parley/realnet/internal/worker"
)

// checkGap returns the failure of UserInfo if the rules need its claims for this person.
func (w *Worker) checkGap(ctx context.Context, person openid.Person) error {
	return w.checkGapOfSignIn(ctx, person, false)
}

// checkGapOfSignIn is checkGap for somebody who may have an invite or a reset link, and then needs no rule.
func (w *Worker) checkGapOfSignIn(ctx context.Context, person openid.Person, invited bool) error {
	gap := person.Gap
	if gap == nil {
		return nil
	}
	needed, err := worker.Read(ctx, w.host, func(s *chat.State) bool {
		refused := !invited && s.Verdict(person.Claims).Code != chat.OK
		return (gap.MayAdmit && refused) || s.NeedsAddress(person.Claims, gap.Unverified, invited)
	})
	if needed || err != nil {
		return gap.Cause
	}
	return nil
}
