package chat

import (
	"cmp"
	"fmt"
	"strings"
)

// A renewal that fails puts its account in doubt. The doubt ends when the provider confirms the person, when the leader
// finds that the refusal is meant (core/replica/internal/refresh), or after the setting unconfirmed-max.

// TokenFailure says how a renewal has failed. 0 means that it has not.
type TokenFailure uint8

// The failures of a renewal. All but the first are refusals.
const (
	TokenUnanswered TokenFailure = iota + 1 // a time-out, no connection, or status 429
	TokenRefused                            // any error that is none of the others
	TokenInvalid                            // invalid_grant
	TokenExpired                            // the provider says that the person need only sign in again
	TokenDisowned                           // the provider says that the person's account is disabled or deleted
)

// IsRefusal says whether the failure may be about the person.
func (f TokenFailure) IsRefusal() bool { return f > TokenUnanswered }

const defaultUnconfirmedSec = 3 * daySec // from Friday evening to Monday evening

// UnconfirmedNs is how long an account may be in doubt.
func (s Settings) UnconfirmedNs() int64 {
	return int64(cmp.Or(s.UnconfirmedMaxSec, defaultUnconfirmedSec)) * second
}

func (s *State) isInDoubt(a *account) bool { return s.newestToken(a).doubtSince != 0 }

// RefreshFailed is the leader's: a renewal has not confirmed the person. It does nothing if the token has
// changed since.
type RefreshFailed struct {
	Account      UID
	TokenVersion uint64 // RefreshToken.Version
	Failure      TokenFailure
	Final        bool   // the leader has found that the refusal is no outage
	Token        string // the next one, if the provider has rotated it and then given no claims
	Reason       string // in the provider's words
	Date         int64  // as in Refreshed
}

func (RefreshFailed) info() Info {
	return Info{Kind: 109, Name: "refreshfailed", Level: Continuity, From: FromLeader, Rate: Unlimited}
}

func (c RefreshFailed) appendTo(b []byte) []byte {
	b = append(appendNumber(appendNumber(b, uint64(c.Account)), c.TokenVersion), byte(c.Failure))
	return appendNumber(appendText(appendText(appendFlag(b, c.Final), c.Token), c.Reason), zigzag(c.Date))
}

func (RefreshFailed) decode(r *reader) Command {
	return RefreshFailed{
		UID(r.number()), r.number(), TokenFailure(r.byte()), r.flag(), r.text(), r.text(), unzigzag(r.number()),
	}
}

func (c RefreshFailed) apply(s *State, x execution) {
	t, found := s.answeredToken(c.Account, c.TokenVersion)
	if !found {
		return
	}
	a := s.byUID(c.Account)
	now := x.at.Time
	x.at.Date = cmp.Or(c.Date, x.at.Date)
	t.version = x.at.Index
	t.text = cmp.Or(strings.Clone(c.Token), t.text)
	t.doubtSince = cmp.Or(t.doubtSince, now)
	if c.Failure.IsRefusal() {
		t.refusedSince = cmp.Or(t.refusedSince, now)
	}
	s.tokens.put(s, t)
	switch overdue := now-t.doubtSince >= s.settings.UnconfirmedNs(); {
	case t.place != s.newestToken(a).place:
		if c.Final || overdue { // no device ends, because some providers keep only a person's newest token
			s.retireToken(x.at, a, t)
		}
	case c.Final:
		c.endToken(s, x, a, t)
	case overdue:
		c.endDoubt(s, x, a, t)
	default:
		s.endGrants(a)
	}
	s.judgeLosses(x, true)
}

// endToken acts on the final refusal of an account's newest token.
func (c RefreshFailed) endToken(s *State, x execution, a *account, t sessionToken) {
	switch {
	case len(s.tokens.of(a)) > 1:
		s.retireToken(x.at, a, t)
		s.endSignIns(x, a, t.covers)
	case t.loggedOut: // its devices have ended. Any others now have no token, and so a day
		s.dropToken(a.uid)
		s.restartAges(x.at, a)
	case s.isDeparture(c.Failure):
		s.removeByProvider(x, a, knownToBeGone+quoteReason(c.Reason))
	case c.isExpiry(t, x.at.Time):
		s.askForSignIn(x, a)
	case s.level < Everyday:
		s.removeByProvider(x, a, removedThere+quoteReason(c.Reason))
	default:
		s.signOutByProvider(x, a)
		s.markUnexplained(a)
		s.tellAdministrators(x.at, fmt.Sprintf("The identity provider has signed %[1]s out on all devices, "+
			"and does not renew the sign-in%[2]s. "+
			"That can follow a new password, a new policy or the end of a session, so %[1]s may only need to sign in again. "+
			"Invites by %[1]s have ended. If %[1]s does not come back, look at the account at the provider.",
			a.name, quoteReason(c.Reason)), x.out)
	}
}

// isDeparture says whether a refusal shows that the person has left. Below level Everyday, it is a
// refusal like any other.
func (s *State) isDeparture(f TokenFailure) bool { return s.level >= Everyday && f == TokenDisowned }

// markUnexplained ends what markRemoved ends, because many providers refuse a leaver as they refuse an old token.
// But the account is not shown as removed.
func (s *State) markUnexplained(a *account) {
	s.markRemoved(a)
	if l, _ := s.linkOf(a); s.level >= Everyday {
		s.setSignOutState(s.standingOf(l), unexplained)
	}
}

// endDoubt signs out an account that was in doubt for too long. Administrators were warned once for all such accounts.
// Somebody whom the provider has refused may have left, so their invites end too.
func (c RefreshFailed) endDoubt(s *State, x execution, a *account, t sessionToken) {
	s.askForSignIn(x, a)
	if s.isDeparture(c.Failure) {
		s.markRemoved(a)
	} else if t.refusedSince != 0 && !c.isExpiry(t, t.refusedSince) {
		s.markUnexplained(a)
	}
}

func (c RefreshFailed) isExpiry(t sessionToken, refusedAt int64) bool {
	return c.Failure == TokenExpired || (t.expires != 0 && refusedAt >= t.expires)
}

// askForSignIn ends an account's tokens and devices. It spares those of a rescue link, which is meant for outages.
func (s *State) askForSignIn(x execution, a *account) {
	s.dropToken(a.uid)
	s.endSignIns(x, a, func(o origin) bool { return o.way != ByRescue })
	s.watchAges(a)
}

// quoteReason makes the provider's words a piece of code, in which nothing is a link or a mention.
func quoteReason(reason string) string {
	const most = 300 // bytes
	words := strings.FieldsFunc(reason[:min(len(reason), most)], func(r rune) bool {
		return r <= ' ' || r > '~' || r == '`'
	})
	if len(words) == 0 {
		return ""
	}
	return " (`" + strings.Join(words, " ") + "`)"
}

func (RefreshFailed) audit(out *Outcome) string {
	if out.Name == "" {
		return ""
	}
	return "ended " + countOf(int64(len(out.Closed)), "device") + " of " + out.Name
}
