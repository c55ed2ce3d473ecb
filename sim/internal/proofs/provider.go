package proofs

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
)

// The domain and the group to which the company's staff belong.
const (
	Domain = "corp.example"
	Group  = "staff"
)

// Provider is a simulated OpenID Connect provider, which can serve any issuer. It is as strict as real providers can
// be: reusing a code or a rotated refresh token revokes its grant.
type Provider struct {
	people   []*Person
	grants   []*Grant
	renewals int // number of successful renewals
}

// Person is a user's account at the provider.
type Person struct {
	Subject, Name    string
	Unverified       bool   // the email address is not verified
	IsOutsideCompany bool   // the user is in neither Domain nor Group
	NoRefreshToken   bool   // further sign-ins get no refresh token
	TokenLifetimeSec uint64 // the token lifetime that responses announce
	RenamedTo        string // the temporary name of Domain and Group; see Provider.Rename

	RevokedTokenError chat.TokenFailure // the error for the user's revoked tokens; 0 means invalid_grant
	OutageError       chat.TokenFailure // if not 0, the error with which all of the user's tokens are rejected

	// OutageSeenInTerm is the term whose leader has seen all accounts rejected less than one refresh interval ago, or 0.
	OutageSeenInTerm uint64
}

// Grant is one sign-in at the provider, with its authorization code and its refresh tokens.
type Grant struct {
	Person      *Person
	Issuer      string
	Session     string
	IssuedAt    int64
	Revoked     bool
	Denied      bool          // a refresh was correctly rejected
	UserRemoved bool          // such a rejection has said that the user was removed
	SentClaims  []chat.Claims // the claims sent to servers, for the code and then for each refresh

	ReusedSession bool // the user was not asked to authenticate again
	ConfirmsName  bool // the user wants to accept the name of a new account first

	// outages lists the distinct outages in which the token was wrongly rejected. Each is identified by the number of
	// successful renewals before it. The map is keyed by the entry that last stored the token, because checkers replay
	// the log after a rollback.
	outages  map[raft.Index][]int
	storedAt raft.Index
	// rejectedSince is a lower bound for the cluster time of the first wrong rejection. It has the same keys as outages.
	rejectedSince map[raft.Index]int64

	token string // the currently valid refresh token
}

// Person returns the user with the given subject, and creates the user if necessary.
func (p *Provider) Person(subject string) *Person {
	if i := slices.IndexFunc(p.people, func(who *Person) bool { return who.Subject == subject }); i >= 0 {
		return p.people[i]
	}
	p.people = append(p.people, &Person{Subject: subject, Name: subject})
	return p.people[len(p.people)-1]
}

// Authorize signs a user in, and returns the authorization code that the browser passes to the server.
func (p *Provider) Authorize(who *Person, issuer string) *Proof {
	n := len(p.grants)
	p.grants = append(p.grants,
		&Grant{Person: who, Issuer: issuer, Session: fmt.Sprint("s", n), IssuedAt: int64(n + 1)})
	return &Proof{Method: chat.ByProvider, Grant: p.grants[n]}
}

// Remove revokes all of a user's codes and tokens. A later Authorize simulates rehiring the user.
func (p *Provider) Remove(who *Person) {
	for _, g := range p.grants {
		g.Revoked = g.Revoked || g.Person == who
	}
}

// Rename renames the company's domain and group for all existing users. An empty name restores the original names.
func (p *Provider) Rename(to string) {
	for _, who := range p.people {
		who.RenamedTo = to
	}
}

// Exchange redeems the authorization code of a grant. g may be nil.
func (g *Grant) Exchange(issuer string) chat.Proof {
	switch {
	case g == nil || g.Issuer != issuer:
		return chat.Proof{Refusal: chat.ProofSpent}
	case g.Revoked || len(g.SentClaims) > 0:
		g.Revoked = true
		return chat.Proof{Refusal: chat.ProofSpent}
	}
	return chat.Proof{Claims: g.issueClaims(!g.Person.NoRefreshToken)}
}

// Refresh redeems a refresh token. Two grants in three rotate their tokens. If outage is not 0, every token is rejected
// with that error. now is the cluster time at the requesting server.
func (p *Provider) Refresh(token string, outage chat.TokenFailure, now int64) replica.RefreshDone {
	i := slices.IndexFunc(p.grants, func(g *Grant) bool { return strings.HasPrefix(token, g.Session+".") })
	if i < 0 {
		return replica.RefreshDone{Revoked: true}
	}
	g := p.grants[i]
	outage = cmp.Or(outage, g.Person.OutageError)
	switch {
	case g.Revoked || g.token != token:
		g.Revoked = true
		g.Denied = true
		failure := cmp.Or(outage, g.Person.RevokedTokenError, chat.TokenInvalid)
		g.UserRemoved = g.UserRemoved || failure == chat.TokenAccountDisabled
		return replica.RefreshDone{Failure: failure, Trouble: "it is dead"}
	case outage != 0:
		g.recordOutage(p.renewals, now)
		return replica.RefreshDone{Failure: outage, Trouble: "it is wrongly refused"}
	default:
		p.renewals++
		return replica.RefreshDone{Claims: g.issueClaims(i%3 != 0)}
	}
}

// RecordStored records that an entry stores the grant's token.
func (g *Grant) RecordStored(entry raft.Index) { g.storedAt = entry }

// Outages returns the number of outages in which the token was rejected since the last Hold.
func (g *Grant) Outages() int { return len(g.outages[g.storedAt]) }

// RejectedSince returns a lower bound for the cluster time at which the token was first rejected in those outages.
func (g *Grant) RejectedSince() int64 { return g.rejectedSince[g.storedAt] }

func (g *Grant) recordOutage(renewals int, now int64) {
	if g.outages == nil {
		g.outages = map[raft.Index][]int{}
		g.rejectedSince = map[raft.Index]int64{}
	}
	if g.Outages() == 0 || now < g.RejectedSince() {
		g.rejectedSince[g.storedAt] = now
	}
	g.outages[g.storedAt] = slices.Compact(append(g.outages[g.storedAt], renewals))
}

// Claims returns the claims that the provider would issue for the user now.
func (who *Person) Claims() chat.Claims {
	c := chat.Claims{Subject: who.Subject, Username: who.Name, Domain: cmp.Or(who.RenamedTo, Domain),
		Groups: []string{"all", cmp.Or(who.RenamedTo, Group)}}
	if who.IsOutsideCompany {
		c.Domain = "not" + Domain
		c.Groups = c.Groups[:1]
	}
	c.Address = who.Name + "@" + c.Domain
	if who.Unverified {
		c.Aliases = []string{c.Address}
		c.Address = ""
		c.Domain = ""
	}
	return c
}

func (g *Grant) issueClaims(newToken bool) chat.Claims {
	c := g.Person.Claims()
	c.OldSession = g.ReusedSession
	c.Session = g.Session
	c.IssuedAt = g.IssuedAt
	c.TokenLifeSec = g.Person.TokenLifetimeSec
	if newToken {
		g.token = fmt.Sprint(g.Session, ".", len(g.SentClaims))
		c.RefreshToken = g.token
	}
	g.SentClaims = append(g.SentClaims, c)
	c.Groups = slices.Clone(c.Groups) // the replica takes ownership of the claims
	return c
}
