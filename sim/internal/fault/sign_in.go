package fault

import (
	"time"

	"parley/core/chat"
	"parley/sim/internal/coverage"
	"parley/sim/internal/service"
	"parley/sim/internal/world"
	"parley/sim/plan"
)

// providerUnreachable makes requests to the identity provider time out. If Arg is odd, the provider performs them and
// only the responses are lost.
const providerUnreachable plan.FaultKind = "provider-away"

// providerRefuses makes the identity provider reject every refresh token: with invalid_grant if Arg is odd, and
// otherwise with another error.
const providerRefuses plan.FaultKind = "provider-refuses"

// ProviderFaults returns the feature that makes the identity provider fail.
func ProviderFaults() world.Feature {
	marks := []plan.Mark{service.CodeExchanged, service.CodeReused, service.TokenRotated, service.ProviderSilent,
		service.ValidTokenRejected}
	return world.Feature{Name: "provider faults", Marks: marks, Faults: []world.FaultType{
		{Spec: plan.FaultSpec{Kind: providerUnreachable, Aim: Nobody, ByHand: true, AddedByMutator: true},
			Inject: func(w *world.World, f plan.Fault) {
				w.SSO.CutOffProvider(time.Duration(f.For), f.Arg%2 == 1)
			}},
		{Spec: plan.FaultSpec{Kind: providerRefuses, Aim: Nobody, ByHand: true, AddedByMutator: true},
			Inject: func(w *world.World, f plan.Fault) {
				w.SSO.RejectAllTokens(time.Duration(f.For), chat.TokenRejected+chat.TokenFailure(f.Arg%2))
			}},
	}}
}

// AddSignInFaults adds identity provider outages, and faults that crash or isolate the leader between the provider's
// response and the commit.
func AddSignInFaults(p *plan.Plan, r *plan.Roll) {
	for range r.UpTo(3) {
		p.Faults = append(p.Faults, plan.Fault{Kind: providerUnreachable, At: plan.Span(r.Between(0, time.Duration(p.Chaos))),
			For: plan.Span(r.Between(100*time.Millisecond, 2*time.Second)), Arg: uint64(r.UpTo(3))})
	}
	for range r.UpTo(3) {
		p.Faults = append(p.Faults,
			plan.Fault{Kind: providerRefuses, At: plan.Span(r.Between(0, time.Duration(p.Chaos))),
				For: plan.Span(r.Between(500*time.Millisecond, 5*time.Second)), Arg: uint64(r.UpTo(2))})
	}
	addLeaderFaultsAt(p, r, service.CodeExchanged, service.CodeExchanged, service.TokenRotated,
		service.ValidTokenRejected, coverage.FactorUsed)
}
