package ssoworker

import (
	"context"

	"parley/core/chat"
	"parley/internal/auth/openid"
	"parley/realnet/internal/worker"
)

// If the provider's UserInfo endpoint fails, only the claims in the ID token are known (openid.UserInfoFailure). Some
// providers never allow that request, so the failure is an error only if the missing claims could change the decision
// about the user.

// checkMissingClaims returns the UserInfo error if the decision about this user depends on the missing claims, or if
// the replicated state can't be read.
func (w *Worker) checkMissingClaims(ctx context.Context, person openid.Person) error {
	return w.checkMissingClaimsAtSignIn(ctx, person, false)
}

// checkMissingClaimsAtSignIn is checkMissingClaims for a user who may have an invite or a reset link, in which case no
// admission rule has to match.
func (w *Worker) checkMissingClaimsAtSignIn(ctx context.Context, person openid.Person, invited bool) error {
	gap := person.UserInfoFailure
	if gap == nil {
		return nil
	}
	needed, err := worker.Read(ctx, w.host, func(s *chat.State) bool {
		refused := !invited && s.SSO().PreviewSignIn(person.Claims).Code != chat.OK
		return (gap.MayAdmit && refused) || s.SSO().NeedsAddress(person.Claims, gap.Unverified, invited)
	})
	if needed || err != nil {
		return gap.Cause
	}
	return nil
}
