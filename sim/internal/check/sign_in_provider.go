package check

import (
	"slices"
	"strings"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/store"
	"parley/sim/internal/proofs"
	"parley/sim/internal/view"
)

// This file adds SSO rules to the "sign-in" checker. They cover which accounts are linked and admitted, and the
// leader's requests to the identity provider.

// codeExchange is a call whose authorization code a leader has sent to the identity provider.
type codeExchange struct {
	call *OpenCall
	term raft.Term
}

// refreshRequest is a leader's token refresh that is in flight, or that has used up its token.
type refreshRequest struct {
	id          uint64
	server      raft.ID
	incarnation int
	term        raft.Term
	token       string
}

func (s *signInCheck) setProvider(p chat.Provider) {
	if p.Issuer == s.provider.Issuer && p.ClientID == s.provider.ClientID {
		p.Epoch = s.provider.Epoch
	}
	s.provider = p
	for _, t := range s.tokens { //arch:allow map order: each token changes alone
		t.interval = min(t.interval, s.refreshInterval())
	}
}

// moveProvider moves the linked accounts to a new issuer. Each account keeps its subject. The model checks which
// identities are already taken.
func (s *signInCheck) moveProvider(cmd chat.MoveProvider) {
	s.setProvider(cmd.Provider)
	m := s.k.Ledger.Model
	for _, a := range m.Accounts() {
		if c := s.credentialsOf(a.UID); c.issuer == cmd.From && m.Subject(a) != "" {
			c.issuer = cmd.Provider.Issuer
		}
	}
}

func (s *signInCheck) rulesAdmit(c chat.Claims) bool {
	p := &s.provider
	return p.Everybody || slices.Contains(p.Domains, c.Domain) || slices.ContainsFunc(c.Groups, func(g string) bool {
		return slices.Contains(p.Groups, g)
	})
}

// rulesExclude reports whether the provider's rules exclude a user. It returns false for a provider without rules, which
// admits users only by invite.
func (s *signInCheck) rulesExclude(c chat.Claims) bool {
	return len(s.provider.Domains)+len(s.provider.Groups) > 0 && !s.rulesAdmit(c)
}

func (s *signInCheck) checkProviderConfirmed(g *proofs.Grant) bool {
	confirmed := g != nil && len(g.SentClaims) > 0 && g.Issuer == s.provider.Issuer
	s.require(confirmed, "an SSO sign-in succeeded without confirmation from the current provider")
	return confirmed
}

// checkFirstSSOSignIn checks an SSO sign-in to an account that was not linked yet. The model checks whether an invite
// or a reset link is valid.
func (s *signInCheck) checkFirstSSOSignIn(uid chat.UID, g *proofs.Grant) {
	if !s.checkProviderConfirmed(g) {
		return
	}
	m := s.k.Ledger.Model
	c := s.credentialsOf(uid)
	at := uint64(s.entry.Index)
	evidence, _ := store.EvidenceOf(s.entry.Data)
	switch a := m.Account(uid); {
	case uint64(uid) == at || a == nil:
		s.require(evidence.Invite != chat.InviteHash{} || s.rulesAdmit(g.SentClaims[0]),
			"an account was created for somebody whom no SSO rule or invite admits")
	case a.HadReset(evidence.Invite, at-1):
		s.checkStrength(uid, passwordOnly, false)
		s.require(!s.rulesExclude(g.SentClaims[0]),
			"a reset link linked an SSO identity that the rules exclude")
	default:
		s.require(m.Unclaimed(a, at-1) && c.address != "" && c.address == g.SentClaims[0].Address,
			"an SSO sign-in claimed another person's account")
	}
	s.linkAccount(c, g)
}

func (s *signInCheck) linkAccount(c *credentials, g *proofs.Grant) {
	if s.checkProviderConfirmed(g) && !s.isLinked(c) {
		*c = credentials{issuer: g.Issuer, subject: g.Person.Subject}
	}
}

func (s *signInCheck) verifyGrant(c *credentials, g *proofs.Grant) {
	if !s.checkProviderConfirmed(g) {
		return
	}
	s.require(s.isLinked(c) && c.subject == g.Person.Subject,
		"an SSO sign-in succeeded for an account that is linked to a different identity")
	s.require(!c.admittedByRule || !s.rulesExclude(g.SentClaims[0]),
		"somebody signed in who is no longer in an allowed domain or group")
	s.markProofUsed("an authorization code", g.Session)
	c.admittedByRule = c.admittedByRule || s.rulesAdmit(g.SentClaims[0])
	c.lastSSOSignIn = s.entry.Index
	if g.SentClaims[0].RefreshToken != "" {
		s.recordHeldToken(g, c, g.SentClaims[0])
	}
}

// stepped verifies that a leader uses no authorization code or refresh token twice, because the provider would then
// revoke that session. Only a change of leader or a lost response may cause such a reuse.
func (s *signInCheck) stepped(step view.Step) {
	k := s.k
	n := step.Server
	if done, ok := step.In.(replica.RefreshDone); ok && done.Claims.RefreshToken == "" {
		s.refreshes = slices.DeleteFunc(s.refreshes, func(r *refreshRequest) bool {
			return r.server == n.ID && r.incarnation == n.Life && r.id == done.ID
		})
	}
	if _, ok := step.In.(replica.RefreshDone); ok {
		s.checkWarning(n)
	}
	for _, ask := range n.Out.Refreshes {
		k.Looked(ofSignIn)
		switch term, replaced := s.tokenReplacedInTerm[ask.Token]; {
		case s.provider.Epoch != k.w.Epoch() && s.provider.Issuer != "":
			k.fail(ofSignIn, "n%d refreshed an SSO token before an operator confirmed the restore\nit is that of %q",
				n.ID, ask.Subject)
		case n.LeaderTerm() == 0, replaced && term <= n.LeaderTerm(),
			slices.ContainsFunc(s.refreshes, func(r *refreshRequest) bool {
				return r.term == n.LeaderTerm() && r.token == ask.Token
			}):
			k.fail(ofSignIn, "n%d sent a refresh token that it should consider used\nit is %s of %q",
				n.ID, ask.Token, ask.Subject)
		}
		s.refreshes = append(s.refreshes, &refreshRequest{ask.ID, n.ID, n.Life, n.LeaderTerm(), ask.Token})
	}
	for i := range n.Out.Proofs {
		if ask := &n.Out.Proofs[i]; ask.Way == chat.ByProvider {
			s.checkCodeExchange(n, ask)
		}
	}
}

func (s *signInCheck) checkWarnings() {
	if lead := s.k.w.Leader(); lead != nil {
		s.checkWarning(lead)
	}
}

// checkWarning verifies that a leader warns operators while accounts are not being checked at the identity provider.
func (s *signInCheck) checkWarning(n *view.Server) {
	k := s.k
	if n.LeaderTerm() == 0 || int(n.Status.Applied) != len(k.Log) || n.Status.Quarantine != "" || s.provider.Issuer == "" {
		return
	}
	k.Looked(ofSignIn)
	warning := n.Machine.ProviderTrouble()
	if s.provider.Epoch != k.w.Epoch() {
		if warning == "" {
			k.fail(ofSignIn, "n%d does not warn that a restored cluster renews no SSO tokens", n.ID)
		}
		return
	}
	for _, a := range k.Ledger.Model.Accounts() {
		if a.LastRefreshFailed() && !strings.Contains(warning, a.Name) && !strings.Contains(warning, " more. ") {
			k.fail(ofSignIn, "n%d does not warn about an account whose SSO token it cannot renew\nit is %s", n.ID, a.Name)
		}
	}
}

func (s *signInCheck) checkCodeExchange(n *view.Server, ask *replica.CheckProof) {
	open := s.k.Calls[n.ID]
	c := open[slices.IndexFunc(open, func(c *OpenCall) bool { return c.Conn == ask.Conn && c.ID == ask.Call })]
	underWay := func(e codeExchange) bool {
		return e.term == n.LeaderTerm() && e.call.command == c.command && slices.Contains(open, e.call)
	}
	if was := s.k.Ledger.Devices[c.Device].Decided(c.DSeq); (was != nil && was.At <= c.clientKnownIndex) ||
		slices.ContainsFunc(s.exchanges, underWay) {
		s.k.fail(ofSignIn,
			"n%d resent an authorization code for a command that is already applied or in progress\nrequest: %s",
			n.ID, c)
	}
	s.exchanges = append(s.exchanges, codeExchange{c, n.LeaderTerm()})
}
