package service

import (
	"cmp"
	"fmt"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/chatmodel"
	"parley/sim/internal/check"
	"parley/sim/internal/cluster"
	"parley/sim/internal/proofs"
	"parley/sim/internal/tape"
	"parley/sim/internal/timing"
	"parley/sim/plan"
)

// This file simulates a server's handling of authentication proofs and refresh tokens, the identity provider's
// failures, and the proofs that clients present.

// DoSignInFuzz ends the run with simulated users who try every authentication method. Each such operation gives them
// more commands.
const DoSignInFuzz plan.OpKind = "sign-in-crowd"

// Coverage points of the identity provider.
const (
	ValidTokenRejected plan.Mark = "refresh token refused in an outage"
	CodeExchanged      plan.Mark = "authorization code exchanged"
	CodeReused         plan.Mark = "authorization code comes again after its exchange"
	TokenRotated       plan.Mark = "refresh token rotated"
	ProviderSilent     plan.Mark = "request to the provider times out"
)

// SSO simulates the identity provider, and the servers' checks of proofs and refresh tokens.
type SSO struct {
	*cluster.Cluster
	partial          *PartialOutages
	provider         proofs.Provider
	unreachableUntil time.Duration
	losesResponses   bool   // the outage loses responses rather than requests
	checked          uint64 // the number of proofs and refresh tokens that servers have checked

	rejectsUntil time.Duration
	rejection    chat.TokenFailure
}

// Provider returns the simulated identity provider.
func (sso *SSO) Provider() *proofs.Provider { return &sso.provider }

// CutOffProvider makes requests time out for d. If loses is true, the provider performs them and only the responses
// are lost.
func (sso *SSO) CutOffProvider(d time.Duration, loses bool) {
	sso.unreachableUntil = sso.Now() + d
	sso.losesResponses = loses
}

// RejectAllTokens makes the provider reject every refresh token for d.
func (sso *SSO) RejectAllTokens(d time.Duration, with chat.TokenFailure) {
	sso.rejectsUntil = sso.Now() + d
	sso.rejection = with
}

// outageFor returns the provider's current failure for a user, or 0.
func (sso *SSO) outageFor(subject string) chat.TokenFailure {
	if sso.Now() < sso.rejectsUntil {
		return sso.rejection
	}
	ways := []chat.TokenFailure{chat.TokenNoResponse, chat.TokenRejected, chat.TokenInvalid}
	if way, fails := sso.partial.partialOutageFor(PartialProviderOutage, ProviderPartlyAvailable, uint64(len(ways)), subject); fails {
		return ways[way]
	}
	return 0
}

// requestFromProvider sends a request to the identity provider, and passes the replica its response or timedOut. The request
// takes effect even if the server crashes. request receives the outage that currently affects the user's valid tokens,
// or 0.
func (sso *SSO) requestFromProvider(
	s *cluster.Server, subject string, timedOut replica.Input, request func(outage chat.TokenFailure) replica.Input,
) {
	life := s.Life
	sso.After(s.ShellDelay(), "provider", uint64(s.ID), func() {
		answer := timedOut
		delay := timing.ProviderTimeout
		sso.checked++
		outage := sso.outageFor(subject)
		if sso.Now() >= sso.unreachableUntil && outage != chat.TokenNoResponse {
			answer = request(outage)
			delay = time.Duration(sso.Roll("provider", sso.checked).LogUpTo(300)) * time.Millisecond
		} else {
			sso.Mark(ProviderSilent, s.Name)
			if sso.losesResponses && outage != chat.TokenNoResponse {
				request(outage)
			}
		}
		if s.Life == life {
			s.Later(delay, "provider-answer", func() { s.Take(answer) })
		}
	})
}

// checkProofs checks proofs and refreshes tokens for the replica.
func (sso *SSO) checkProofs(s *cluster.Server, out *replica.Output) {
	for _, ask := range out.Proofs {
		p := cmp.Or(s.PasswordsOf(ask.Conn, ask.Call).Proof, &proofs.Proof{Mistyped: true})
		if ask.Way != chat.ByProvider {
			sso.checked++
			s.Later(s.ShellDelay(), "proof", func() { s.Take(replica.ProofChecked{ID: ask.ID, Proof: p.Check(&ask)}) })
			continue
		}
		subject := ""
		if p.Grant != nil {
			subject = p.Grant.Person.Subject
		}
		timedOut := replica.ProofChecked{ID: ask.ID, Proof: chat.Proof{Refusal: chat.ProviderAway}}
		sso.requestFromProvider(s, subject, timedOut, func(chat.TokenFailure) replica.Input {
			sso.MarkIf(p.Grant != nil && len(p.Grant.SentClaims) > 0, CodeReused, s.Name)
			sso.Mark(CodeExchanged, s.Name)
			return replica.ProofChecked{ID: ask.ID, Proof: p.Grant.Exchange(ask.Provider.Issuer),
				ConfirmName: p.Grant != nil && p.Grant.ConfirmsName}
		})
	}
	for _, ask := range out.Refreshes {
		sso.Say(tape.Node(s.ID), "sends the provider the refresh token %s of %q", ask.Token, ask.Subject)
		asked := int64(sso.Checks.Log[s.Status.Applied-1].Time)
		timedOut := replica.RefreshDone{ID: ask.ID, Trouble: "the provider does not answer"}
		sso.requestFromProvider(s, ask.Subject, timedOut, func(outage chat.TokenFailure) replica.Input {
			sso.MarkIf(outage != 0, ValidTokenRejected, s.Name)
			done := sso.Provider().Refresh(ask.Token, outage, asked)
			done.ID = ask.ID
			done.Date = s.Date()
			sso.MarkIf(done.Claims.RefreshToken != "", TokenRotated, s.Name)
			return done
		})
	}
}

// Show adds a credential other than the account's password, such as a 2FA code or an SSO grant, to a call
// and to the call's secrets.
func (sso *SSO) Show(in *replica.Call, p *proofs.Proof, typed *cluster.Passwords) {
	if p == nil || p.Method == chat.ByPassword {
		return
	}
	sso.Checks.RecordProof(in, p)
	in.Secret = true
	in.Way = p.Method
	typed.Proof = p
	switch p.Method {
	case chat.BySinglePassword:
		in.Way = chat.ByPassword
		typed.Old = check.BotSecretFor(p.Secret)
	case chat.ByRescue:
		in.Invite = p.Secret
	case chat.ByPasskey:
		in.Passkey = p.Passkey.Credential
	}
}

// UsualProof returns the credential, other than a password, that a client presents with a command, or nil. A retry
// presents the same one, unless the account has lost that authentication method.
func (sso *SSO) UsualProof(in *replica.Call) *proofs.Proof {
	m := sso.Model()
	unique := plan.HashText(string(in.Device[:]))>>40<<16 + in.DSeq
	a := m.AccountFor(chat.DeviceID(in.Device), in.Command)
	way := m.UsualAuthMethod(a, in.Command, unique>>16%3 == 0)
	pos := uint64(len(sso.Checks.Log))
	if way == chat.ByPassword {
		return nil
	}
	switch p := sso.Checks.RecordedProof(in, way); {
	case p != nil && p.Secret == a.Grant(way):
		return p
	case p != nil:
		return &proofs.Proof{Method: chat.ByFreshProof} // the cluster rejects this proof, and the client starts again
	case way == chat.ByProvider:
		return sso.Provider().Authorize(sso.PersonOf(a), m.Provider().Issuer)
	case way == chat.ByNewFactor:
		return proofs.Enrolment(unique, plan.Mix(unique)%3 == 0, pos)
	}
	return proofs.Next(a, way, pos, 0)
}

// PersonOf returns the provider's identity for a client's account.
func (sso *SSO) PersonOf(a *chatmodel.Account) *proofs.Person {
	who := sso.Provider().Person(fmt.Sprint("p", a.UID))
	who.RevokedTokenError = chat.TokenRejected + chat.TokenFailure(a.UID%2)
	return who
}

// AwaitSignOuts requires devices to be signed out if their user was removed at the provider or their session is too
// old. The limit allows for the rest of an outage, a failed refresh and the next one.
func (sso *SSO) AwaitSignOuts() {
	m := sso.Model()
	if sso.Failed() || sso.Atlas.Excused() {
		return
	}
	end := int64(sso.Checks.Log[len(sso.Checks.Log)-1].Time)
	outage := sso.rejectsUntil > sso.Now()+time.Minute // a long outage, which the sign-in epilogue ends itself
	owed := func() string { return cmp.Or(sso.Checks.PendingSSOSignOut(end, outage), m.OverdueSession(end)) }
	for limit := max(sso.Now(), sso.unreachableUntil) + time.Minute; !sso.Failed() && owed() != "" &&
		!sso.Atlas.Excused(); sso.Run(sso.Now() + timing.Heartbeat) {
		if sso.Now() > limit {
			sso.Fail("sign-in", "%s", owed())
		}
	}
}

// ProofsChecked returns the number of proofs and refresh tokens that servers have checked.
func (sso *SSO) ProofsChecked() uint64 { return sso.checked }
