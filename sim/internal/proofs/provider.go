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

// The domain and the group of the company's staff.
const (
	Domain = "corp.example"
	Group  = "staff"
)

// Provider is the company's OpenID Connect provider, under any issuer. It is as strict as real ones can be: a code or a
// rotated refresh token that comes a second time revokes its grant.
type Provider struct {
	people   []*Person
	grants   []*Grant
	renewals int // that have worked
}

// Person is an account at the provider.
type Person struct {
	Subject, Name  string
	Unverified     bool   // the address
	Outsider       bool   // is neither in Domain nor in Group
	NoRefreshToken bool   // further sign-ins get none
	OneSession     bool   // all sign-ins belong to one session, so the cluster keeps one token
	TokenLifeSec   uint64 // that answers announce
	RenamedTo      string // the name that Domain and Group have for now; see Provider.Rename

	Refusal chat.TokenFailure // how the provider refuses their dead tokens; 0: with invalid_grant
	Outage  chat.TokenFailure // how it refuses all their tokens for now; 0: it does not

	// OutageSeenIn is the term whose leader has seen everybody refused, less than an interval ago; 0: there is none.
	OutageSeenIn uint64
}

// Grant is one sign-in at the provider, with its authorization code and its refresh tokens.
type Grant struct {
	Person   *Person
	Issuer   string
	Session  string
	IssuedAt int64
	Revoked  bool
	Denied   bool          // a refresh was refused, and rightly so
	Disowned bool          // such a refusal has said that the person is gone
	Told     []chat.Claims // to servers: first for the code, then for each refresh

	OldSession bool // the person was not asked to sign in again

	// outages tells apart those in which its token was wrongly refused: each has the number of renewals that had worked
	// before. They are listed by the entry that had stored the token last, because checkers read the log again after a
	// rollback.
	outages map[raft.Index][]int
	heldBy  raft.Index
	// refusedSince is no later than the cluster time of the first of those refusals. It is listed in the same way.
	refusedSince map[raft.Index]int64

	token string // the refresh token that works
}

// Person finds somebody by subject, or adds them under that name.
func (p *Provider) Person(subject string) *Person {
	if i := slices.IndexFunc(p.people, func(who *Person) bool { return who.Subject == subject }); i >= 0 {
		return p.people[i]
	}
	p.people = append(p.people, &Person{Subject: subject, Name: subject})
	return p.people[len(p.people)-1]
}

// Authorize signs a person in, and returns the code that the browser brings back.
func (p *Provider) Authorize(who *Person, issuer string) *Proof {
	n := len(p.grants)
	p.grants = append(p.grants,
		&Grant{Person: who, Issuer: issuer, Session: fmt.Sprint("s", n), IssuedAt: int64(n + 1)})
	return &Proof{Way: chat.ByProvider, Grant: p.grants[n]}
}

// Remove revokes all codes and tokens of a person. A later Authorize stands for being hired again.
func (p *Provider) Remove(who *Person) {
	for _, g := range p.grants {
		g.Revoked = g.Revoked || g.Person == who
	}
}

// Rename gives the company's domain and group another name, for all present people. With "" they get their own again.
func (p *Provider) Rename(to string) {
	for _, who := range p.people {
		who.RenamedTo = to
	}
}

// Exchange redeems the code of a grant, which may be nil.
func (g *Grant) Exchange(issuer string) chat.Proof {
	switch {
	case g == nil || g.Issuer != issuer:
		return chat.Proof{Refusal: chat.ProofSpent}
	case g.Revoked || len(g.Told) > 0:
		g.Revoked = true
		return chat.Proof{Refusal: chat.ProofSpent}
	}
	return chat.Proof{Claims: g.tell(!g.Person.NoRefreshToken)}
}

// Refresh redeems a refresh token. Two grants in three rotate theirs. Unless outage is 0, every token is refused so.
// The server that asks has reached the cluster time now.
func (p *Provider) Refresh(token string, outage chat.TokenFailure, now int64) replica.RefreshDone {
	i := slices.IndexFunc(p.grants, func(g *Grant) bool { return strings.HasPrefix(token, g.Session+".") })
	if i < 0 {
		return replica.RefreshDone{Revoked: true}
	}
	g := p.grants[i]
	outage = cmp.Or(outage, g.Person.Outage)
	switch {
	case g.Revoked || g.token != token:
		g.Revoked = true
		g.Denied = true
		failure := cmp.Or(outage, g.Person.Refusal, chat.TokenInvalid)
		g.Disowned = g.Disowned || failure == chat.TokenDisowned
		return replica.RefreshDone{Failure: failure, Trouble: "it is dead"}
	case outage != 0:
		g.noteOutage(p.renewals, now)
		return replica.RefreshDone{Failure: outage, Trouble: "it is wrongly refused"}
	default:
		p.renewals++
		return replica.RefreshDone{Claims: g.tell(i%3 != 0)}
	}
}

// Hold notes that an entry stores the grant's token.
func (g *Grant) Hold(entry raft.Index) { g.heldBy = entry }

// Outages counts those that the token has met since then.
func (g *Grant) Outages() int { return len(g.outages[g.heldBy]) }

// RefusedSince is a cluster time before which none of them had begun for this token.
func (g *Grant) RefusedSince() int64 { return g.refusedSince[g.heldBy] }

func (g *Grant) noteOutage(renewals int, now int64) {
	if g.outages == nil {
		g.outages = map[raft.Index][]int{}
		g.refusedSince = map[raft.Index]int64{}
	}
	if g.Outages() == 0 || now < g.RefusedSince() {
		g.refusedSince[g.heldBy] = now
	}
	g.outages[g.heldBy] = slices.Compact(append(g.outages[g.heldBy], renewals))
}

// Claims are what the provider would say of the person now.
func (who *Person) Claims() chat.Claims {
	c := chat.Claims{Subject: who.Subject, Username: who.Name, Domain: cmp.Or(who.RenamedTo, Domain),
		Groups: []string{"all", cmp.Or(who.RenamedTo, Group)}}
	if who.Outsider {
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

func (g *Grant) tell(newToken bool) chat.Claims {
	c := g.Person.Claims()
	c.OldSession = g.OldSession
	c.Session = g.Session
	c.IssuedAt = g.IssuedAt
	c.TokenLifeSec = g.Person.TokenLifeSec
	if g.Person.OneSession {
		c.Session = g.Person.Subject
	}
	if newToken {
		g.token = fmt.Sprint(g.Session, ".", len(g.Told))
		c.RefreshToken = g.token
	}
	g.Told = append(g.Told, c)
	c.Groups = slices.Clone(c.Groups) // the replica owns what it gets
	return c
}
