package check

import (
	"fmt"
	"slices"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	lin "parley/linearizability"
	"parley/sim/internal/proofs"
	"parley/sim/internal/view"
)

// More of the checker "sign-in": who is linked and admitted, removals and outages, and the leader's requests to the provider.

// exchange is a call whose authorization code a leader has sent to the provider.
type exchange struct {
	call *OpenCall
	term raft.Term
}

// refresh is a request of a leader that is under way, or that has used up its token.
type refresh struct {
	id     uint64
	server raft.ID
	life   int
	term   raft.Term
	token  string
}

func (s *signInCheck) setProvider(p chat.Provider) {
	if p.Issuer == s.provider.Issuer && p.ClientID == s.provider.ClientID {
		p.Epoch = s.provider.Epoch
	} else {
		for _, a := range s.k.Ledger.Model.Accounts() {
			s.of(a.UID).grant = nil
		}
	}
	s.provider = p
}

// moveProvider leaves it to the model which identities are taken. Each account keeps its own subject.
func (s *signInCheck) moveProvider(cmd chat.MoveProvider) {
	s.setProvider(cmd.Provider)
	m := s.k.Ledger.Model
	for _, a := range m.Accounts() {
		if c := s.of(a.UID); c.issuer == cmd.From && m.Subject(a) != "" {
			c.issuer = cmd.Provider.Issuer
		}
	}
}

func (s *signInCheck) admits(c chat.Claims) bool {
	p := &s.provider
	return p.Everybody || slices.Contains(p.Domains, c.Domain) || slices.ContainsFunc(c.Groups, func(g string) bool { return slices.Contains(p.Groups, g) })
}

// excludes is false for a provider without rules, at which only invites admit.
func (s *signInCheck) excludes(c chat.Claims) bool {
	return len(s.provider.Domains)+len(s.provider.Groups) > 0 && !s.admits(c)
}

func (s *signInCheck) isConfirmed(g *proofs.Grant) bool {
	confirmed := g != nil && len(g.Told) > 0 && g.Issuer == s.provider.Issuer
	s.demand(confirmed, "a company sign-in works that the present provider has not confirmed")
	return confirmed
}

// claim looks at a company sign-in to an account that was not linked. Whether an invite or a reset link is good is for the model.
func (s *signInCheck) claim(uid chat.UID, g *proofs.Grant) {
	if !s.isConfirmed(g) {
		return
	}
	m, c, at := s.k.Ledger.Model, s.of(uid), uint64(s.entry.Index)
	evidence, _ := replica.EvidenceOf(s.entry.Data)
	switch a := m.Account(uid); {
	case uint64(uid) == at || a == nil:
		s.demand(evidence.Invite != chat.InviteHash{} || s.admits(g.Told[0]), "somebody gets an account whom no rule and no invite admits")
	case a.HadReset(evidence.Invite, at-1):
		s.suffices(uid, passwordOnly, false)
		s.demand(m.Level() < chat.Continuity || !s.excludes(g.Told[0]), "a reset link links an identity outside the rules")
	default:
		s.demand(m.Unclaimed(a, at-1) && c.address != "" && c.address == g.Told[0].Address, "a company sign-in takes an account that is not that person's")
	}
	s.link(c, g)
}

func (s *signInCheck) link(c *credentials, g *proofs.Grant) {
	if s.isConfirmed(g) && !s.isLinked(c) {
		*c = credentials{issuer: g.Issuer, subject: g.Person.Subject}
	}
}

func (s *signInCheck) verifyGrant(c *credentials, g *proofs.Grant) {
	if !s.isConfirmed(g) {
		return
	}
	s.demand(s.isLinked(c) && c.subject == g.Person.Subject, "a company sign-in works for the account of another identity")
	s.demand(!c.admitted || !s.excludes(g.Told[0]), "somebody signs in who has left the allowed domains and groups")
	s.spend("an authorization code", g.Session)
	c.admitted = c.admitted || s.admits(g.Told[0])
	if g.Told[0].RefreshToken != "" {
		c.grant = g
	}
}

// refreshed demands that only the provider's word about an account's newest sign-in ends its devices, and then all of them.
func (s *signInCheck) refreshed(cmd chat.Refreshed, out *chat.Outcome) {
	c, l := s.of(cmd.Account), &s.k.Ledger
	if c.grant != nil && cmd.Claims.RefreshToken != "" {
		if i := slices.IndexFunc(c.grant.Told, func(told chat.Claims) bool { return told.RefreshToken == cmd.Claims.RefreshToken }); i > 0 {
			s.replaced[c.grant.Told[i-1].RefreshToken] = s.entry.Term
		}
	}
	if len(out.Closed) == 0 {
		return
	}
	s.demand(c.grant != nil && (c.grant.Denied || slices.ContainsFunc(c.grant.Told, s.excludes)), "devices end although the provider has not refused the newest sign-in")
	s.demand(len(out.Closed) == len(l.Open(cmd.Account)), "somebody who is removed at the provider keeps a device")
	c.permits[chat.ByApproval], c.permits[chat.BySinglePassword] = permit{}, permit{}
	call := lin.Event{Op: lin.OpAdmin, Kind: lin.AdminEndDevices, Name: l.Model.Account(cmd.Account).Name, Dev: lin.Operator, Dseq: importedFrom + uint64(s.entry.Index)}
	s.k.operated = append(s.k.operated, OperatorCommand{Call: call, At: s.entry.Index})
}

// StillSignedIn names somebody who has a device although the provider would refuse the next refresh, or nobody.
func (k *Checks) StillSignedIn() string {
	s := k.signIn
	for _, a := range k.Ledger.Model.Accounts() {
		c := s.of(a.UID)
		if g := c.grant; g != nil && s.provider.Epoch == k.w.Epoch() && (g.Revoked || c.admitted && s.excludes(g.Person.Claims())) &&
			a.HasRefreshToken() && len(k.Ledger.Open(a.UID)) > 0 {
			return fmt.Sprintf("somebody who is removed at the provider stays signed in\nit is %q", a.Name)
		}
	}
	return ""
}

// stepped demands that a leader spends no code or token twice, because the provider would then end that sign-in. Only a change of
// leaders, or an answer that is lost, may have that price.
func (s *signInCheck) stepped(step view.Step) {
	k, n := s.k, step.Server
	if done, ok := step.In.(replica.RefreshDone); ok && done.Claims.RefreshToken == "" {
		s.refreshes = slices.DeleteFunc(s.refreshes, func(r *refresh) bool { return r.server == n.ID && r.life == n.Life && r.id == done.ID })
	}
	for _, ask := range n.Out.Refreshes {
		k.Looked(ofSignIn)
		switch term, replaced := s.replaced[ask.Token]; {
		case s.provider.Epoch != k.w.Epoch() && s.provider.Issuer != "":
			k.fail(ofSignIn, "n%d refreshes a token before the restore is confirmed", n.ID)
		case n.Leads() == 0, replaced && term <= n.Leads(),
			slices.ContainsFunc(s.refreshes, func(r *refresh) bool { return r.term == n.Leads() && r.token == ask.Token }):
			k.fail(ofSignIn, "n%d sends a refresh token that it must take for spent\nit is %s of %q", n.ID, ask.Token, ask.Subject)
		}
		s.refreshes = append(s.refreshes, &refresh{ask.ID, n.ID, n.Life, n.Leads(), ask.Token})
	}
	for i := range n.Out.Proofs {
		if ask := &n.Out.Proofs[i]; ask.Way == chat.ByProvider {
			s.exchanging(n, ask)
		}
	}
}

func (s *signInCheck) exchanging(n *view.Server, ask *replica.CheckProof) {
	open := s.k.Calls[n.ID]
	c := open[slices.IndexFunc(open, func(c *OpenCall) bool { return c.Conn == ask.Conn && c.ID == ask.Call })]
	underWay := func(e exchange) bool {
		return e.term == n.Leads() && e.call.command == c.command && slices.Contains(open, e.call)
	}
	if was := s.k.Ledger.Devices[c.Device].Decided(c.DSeq); was != nil && was.At <= c.told || slices.ContainsFunc(s.exchanges, underWay) {
		s.k.fail(ofSignIn, "n%d sends an authorization code again for a command that is decided or under way\nit is %s", n.ID, c)
	}
	s.exchanges = append(s.exchanges, exchange{c, n.Leads()})
}
