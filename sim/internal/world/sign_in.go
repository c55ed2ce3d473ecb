package world

import (
	"cmp"
	"fmt"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/chatmodel"
	"parley/sim/internal/check"
	"parley/sim/internal/coverage"
	"parley/sim/internal/proofs"
	"parley/sim/internal/timing"
	"parley/sim/plan"
)

// This file simulates a server's handling of authentication proofs and refresh tokens, the identity provider's
// failures, and the proofs that clients present.

// providerAway makes requests to the identity provider time out. If Arg is odd, the provider performs them and only the
// responses are lost.
const providerAway plan.FaultKind = "provider-away"

// providerRefuses makes the identity provider reject every refresh token: with invalid_grant if Arg is odd, and
// otherwise with another error.
const providerRefuses plan.FaultKind = "provider-refuses"

// DoSignInCrowd ends the run with simulated users who try every authentication method. Each such operation gives them
// more commands.
const DoSignInCrowd plan.OpKind = "sign-in-crowd"

const (
	wronglyRefused plan.Mark = "refresh token refused in an outage"
	codeExchanged  plan.Mark = "authorization code exchanged"
	codeSpent      plan.Mark = "authorization code comes again after its exchange"
	tokenRotated   plan.Mark = "refresh token rotated"
	providerSilent plan.Mark = "request to the provider times out"
)

type signIns struct {
	provider         proofs.Provider
	unreachableUntil time.Duration
	losesResponses   bool   // the outage loses responses rather than requests
	checked          uint64 // the number of proofs and refresh tokens that servers have checked

	rejectsUntil time.Duration
	rejection    chat.TokenFailure
}

// ProviderFaults returns the feature that makes the identity provider fail.
func ProviderFaults() Feature {
	marks := []plan.Mark{codeExchanged, codeSpent, tokenRotated, providerSilent, wronglyRefused}
	return Feature{Name: "provider faults", Marks: marks, Faults: []FaultType{
		{plan.FaultSpec{Kind: providerAway, Aim: nobody, ByHand: true, Mixed: true}, func(w *World, f plan.Fault) {
			w.cutOffProvider(time.Duration(f.For), f.Arg%2 == 1)
		}},
		{plan.FaultSpec{Kind: providerRefuses, Aim: nobody, ByHand: true, Mixed: true}, func(w *World, f plan.Fault) {
			w.rejectAllTokens(time.Duration(f.For), chat.TokenRejected+chat.TokenFailure(f.Arg%2))
		}},
	}}
}

// AddSignInFaults adds identity provider outages, and faults that crash or isolate the leader between the provider's
// response and the commit.
func AddSignInFaults(p *plan.Plan, r *plan.Roll) {
	for range r.UpTo(3) {
		p.Faults = append(p.Faults, plan.Fault{Kind: providerAway, At: plan.Span(r.Between(0, time.Duration(p.Chaos))),
			For: plan.Span(r.Between(100*time.Millisecond, 2*time.Second)), Arg: uint64(r.UpTo(3))})
	}
	for range r.UpTo(3) {
		p.Faults = append(p.Faults,
			plan.Fault{Kind: providerRefuses, At: plan.Span(r.Between(0, time.Duration(p.Chaos))),
				For: plan.Span(r.Between(500*time.Millisecond, 5*time.Second)), Arg: uint64(r.UpTo(2))})
	}
	addLeaderFaultsAt(p, r, codeExchanged, codeExchanged, tokenRotated, wronglyRefused, coverage.FactorUsed)
}

// Provider returns the simulated identity provider.
func (w *World) Provider() *proofs.Provider { return &w.signIns.provider }

func (w *World) cutOffProvider(d time.Duration, loses bool) {
	w.signIns.unreachableUntil = w.now + d
	w.signIns.losesResponses = loses
}

func (w *World) rejectAllTokens(d time.Duration, with chat.TokenFailure) {
	w.signIns.rejectsUntil = w.now + d
	w.signIns.rejection = with
}

// outageFor returns the provider's current failure for a user, or 0.
func (w *World) outageFor(subject string) chat.TokenFailure {
	if w.now < w.signIns.rejectsUntil {
		return w.signIns.rejection
	}
	ways := []chat.TokenFailure{chat.TokenNoResponse, chat.TokenRejected, chat.TokenInvalid}
	if way, fails := w.partialOutageFor(providerUneven, providerServesSome, uint64(len(ways)), subject); fails {
		return ways[way]
	}
	return 0
}

// askProvider sends a request to the identity provider, and passes the replica its response or timedOut. The request
// takes effect even if the server crashes. request receives the outage that currently affects the user's valid tokens,
// or 0.
func (s *Server) askProvider(
	subject string, timedOut replica.Input, request func(outage chat.TokenFailure) replica.Input,
) {
	w := s.w
	life := s.Life
	w.After(s.shellDelay(), "provider", uint64(s.ID), func() {
		answer := timedOut
		delay := timing.ProviderTimeout
		w.signIns.checked++
		outage := w.outageFor(subject)
		if w.now >= w.signIns.unreachableUntil && outage != chat.TokenNoResponse {
			answer = request(outage)
			delay = time.Duration(w.Roll("provider", w.signIns.checked).LogUpTo(300)) * time.Millisecond
		} else {
			w.Mark(providerSilent, s.Name)
			if w.signIns.losesResponses && outage != chat.TokenNoResponse {
				request(outage)
			}
		}
		if s.Life == life {
			s.later(delay, "provider-answer", func() { s.take(answer) })
		}
	})
}

// checkProofs checks proofs and refreshes tokens for the replica. It must run before Server.handlePasswords, which
// discards a call's secrets.
func (s *Server) checkProofs(out *replica.Output) {
	w := s.w
	for _, ask := range out.Proofs {
		p := cmp.Or(s.passwords[call{ask.Conn, ask.Call}].proof, &proofs.Proof{Mistyped: true})
		if ask.Way != chat.ByProvider {
			w.signIns.checked++
			s.later(s.shellDelay(), "proof", func() { s.take(replica.ProofChecked{ID: ask.ID, Proof: p.Check(&ask)}) })
			continue
		}
		subject := ""
		if p.Grant != nil {
			subject = p.Grant.Person.Subject
		}
		timedOut := replica.ProofChecked{ID: ask.ID, Proof: chat.Proof{Refusal: chat.ProviderAway}}
		s.askProvider(subject, timedOut, func(chat.TokenFailure) replica.Input {
			w.MarkIf(p.Grant != nil && len(p.Grant.SentClaims) > 0, codeSpent, s.Name)
			w.Mark(codeExchanged, s.Name)
			return replica.ProofChecked{ID: ask.ID, Proof: p.Grant.Exchange(ask.Provider.Issuer),
				ConfirmName: p.Grant != nil && p.Grant.ConfirmsName}
		})
	}
	for _, ask := range out.Refreshes {
		s.noteServiceRequest("provider about %q", ask.Subject)
		asked := int64(w.Checks.Log[s.Status.Applied-1].Time)
		timedOut := replica.RefreshDone{ID: ask.ID, Trouble: "the provider does not answer"}
		s.askProvider(ask.Subject, timedOut, func(outage chat.TokenFailure) replica.Input {
			w.MarkIf(outage != 0, wronglyRefused, s.Name)
			done := w.Provider().Refresh(ask.Token, outage, asked)
			done.ID = ask.ID
			done.Date = s.date()
			w.MarkIf(done.Claims.RefreshToken != "", tokenRotated, s.Name)
			return done
		})
	}
}

// show adds a credential other than the account's password, such as a 2FA code or an SSO grant, to a call
// and to the call's secrets.
func (w *World) show(in *replica.Call, p *proofs.Proof, typed *passwords) {
	if p == nil || p.Method == chat.ByPassword {
		return
	}
	w.Checks.RecordProof(in, p)
	in.Secret = true
	in.Way = p.Method
	typed.proof = p
	switch p.Method {
	case chat.BySinglePassword:
		in.Way = chat.ByPassword
		typed.old = check.BotSecretFor(p.Secret)
	case chat.ByRescue:
		in.Invite = p.Secret
	case chat.ByPasskey:
		in.Passkey = p.Passkey.Credential
	}
}

// usualProof returns the credential, other than a password, that a client presents with a command, or nil. A retry
// presents the same one, unless the account has lost that authentication method.
func (w *World) usualProof(in *replica.Call) *proofs.Proof {
	m := w.model()
	unique := plan.HashText(string(in.Device[:]))>>40<<16 + in.DSeq
	a := m.AccountFor(chat.DeviceID(in.Device), in.Command)
	way := m.UsualAuthMethod(a, in.Command, unique>>16%3 == 0)
	pos := uint64(len(w.Checks.Log))
	if way == chat.ByPassword {
		return nil
	}
	switch p := w.Checks.RecordedProof(in, way); {
	case p != nil && p.Secret == a.Grant(way):
		return p
	case p != nil:
		return &proofs.Proof{Method: chat.ByFreshProof} // the cluster rejects this proof, and the client starts again
	case way == chat.ByProvider:
		return w.Provider().Authorize(w.PersonOf(a), m.Provider().Issuer)
	case way == chat.ByNewFactor:
		return proofs.Enrolment(unique, plan.Mix(unique)%3 == 0, pos)
	}
	return proofs.Next(a, way, pos, 0)
}

// PersonOf returns the provider's identity for a client's account.
func (w *World) PersonOf(a *chatmodel.Account) *proofs.Person {
	who := w.Provider().Person(fmt.Sprint("p", a.UID))
	who.RevokedTokenError = chat.TokenRejected + chat.TokenFailure(a.UID%2)
	return who
}

// NextToken returns the token of the client's next device.
func (c *Client) NextToken() chat.Token { return chat.Token(c.drawDevice(c.dev.count + 1).token) }

// settleSignIns requires devices to be signed out if their user was removed at the provider or their session is too
// old. The limit allows for the rest of an outage, a failed refresh and the next one.
func (w *World) settleSignIns() {
	m := w.model()
	if w.failure != nil || w.atlas.excused() {
		return
	}
	end := int64(w.Checks.Log[len(w.Checks.Log)-1].Time)
	outage := w.signIns.rejectsUntil > w.now+time.Minute // a long outage, which the sign-in epilogue ends itself
	owed := func() string { return cmp.Or(w.Checks.PendingSSOSignOut(end, outage), m.OverdueSession(end)) }
	for limit := max(w.now, w.signIns.unreachableUntil) + time.Minute; w.failure == nil && owed() != "" &&
		!w.atlas.excused(); w.run(w.now + timing.Heartbeat) {
		if w.now > limit {
			w.fail("sign-in", "%s", owed())
		}
	}
}

// confirmProvider confirms a restore, so that the cluster refreshes tokens again. The old cluster has already used some
// of them.
func (w *World) confirmProvider() {
	if w.model().Provider().Issuer != "" && w.failure == nil {
		w.operate(chat.ConfirmRestore{Epoch: w.epoch})
		w.run(w.now + time.Second)
		w.settleSignIns()
	}
}
