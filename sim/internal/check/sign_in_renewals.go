package check

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/sim/internal/chatmodel"
	"parley/sim/internal/proofs"
)

// This file adds the SSO guarantee (G22) to the "sign-in" checker: a user who is removed at the identity provider is
// signed out, and an outage of the provider locks nobody out. The checker knows which tokens are really revoked, and
// takes from the model only which tokens the cluster holds.

// storedRefreshToken is a refresh token that the cluster holds, with what has happened since it last worked.
type storedRefreshToken struct {
	grant             *proofs.Grant
	owner             *credentials
	signInEntry       raft.Index // the entry of the sign-in that created the token
	expires           int64      // cluster time of the expiry that the provider announced; 0 if none
	firstFailureIndex raft.Index // the entry of its first failure, or 0
	// wasOnlyToken is true if, at some time, no other account had a refresh token.
	wasOnlyToken bool
	version      uint64 // version of the provider's configuration at the last renewal, or 0
	// interval is the shortest refresh interval that has been configured since the token was last renewed.
	interval int64
}

func (s *signInCheck) recordHeldToken(g *proofs.Grant, owner *credentials, claims chat.Claims) *storedRefreshToken {
	t := &storedRefreshToken{grant: g, owner: owner, signInEntry: s.entry.Index, interval: s.refreshInterval()}
	if claims.TokenLifeSec != 0 {
		t.expires = int64(s.entry.Time) + int64(claims.TokenLifeSec)*int64(time.Second)
	}
	g.RecordStored(s.entry.Index)
	s.tokens[uint64(s.entry.Index)] = t
	return t
}

func (s *signInCheck) newestToken(a *chatmodel.Account) *storedRefreshToken {
	if a == nil || !a.HasRefreshToken() {
		return nil
	}
	return s.tokens[a.NewestToken()]
}

// unconfirmedSince returns the cluster time since which a token's renewals have been failing, or 0.
func (s *signInCheck) unconfirmedSince(t *storedRefreshToken) int64 {
	if t.firstFailureIndex <= t.owner.lastSSOSignIn {
		return 0
	}
	return int64(s.k.Log[t.firstFailureIndex-1].Time)
}

func (s *signInCheck) isOverdue(t *storedRefreshToken, now int64) bool {
	return s.unconfirmedSince(t) != 0 && now-s.unconfirmedSince(t) >= s.k.Ledger.Model.UnconfirmedMax()
}

// countTokens returns how many accounts have a valid newest token and how many have a revoked one, along with the last
// token that it counted.
func (s *signInCheck) countTokens() (good, dead int, last *storedRefreshToken) {
	for _, a := range s.k.Ledger.Model.Accounts() {
		if t := s.newestToken(a); t != nil && t.grant.Revoked {
			dead++
			last = t
		} else if t != nil {
			good++
			last = t
		}
	}
	return good, dead, last
}

func (s *signInCheck) recordSoleTokenHolder() {
	if len(s.tokens) == 0 {
		return
	}
	if good, dead, t := s.countTokens(); good+dead == 1 {
		t.wasOnlyToken = true
	}
}

// takeToken removes and returns the token that an entry refers to. It returns nil if an earlier entry has already
// replaced the token.
func (s *signInCheck) takeToken(version uint64, out *chat.Outcome) *storedRefreshToken {
	t := s.tokens[version]
	delete(s.tokens, version)
	s.require(t != nil || len(out.Closed) == 0, "the SSO provider's response about a replaced token signed out devices")
	return t
}

func (s *signInCheck) checkTokenRefreshed(cmd chat.Refreshed, out *chat.Outcome) {
	if cmd.Revoked {
		s.refreshFailed(chat.RefreshFailed{Account: cmd.Account, TokenVersion: cmd.TokenVersion}, out)
		return
	}
	t := s.takeToken(cmd.TokenVersion, out)
	if t == nil {
		return
	}
	claims := t.grant.SentClaims
	next := cmd.Claims.RefreshToken
	if i := slices.IndexFunc(claims, func(c chat.Claims) bool { return c.RefreshToken == next }); i > 0 && next != "" {
		s.tokenReplacedInTerm[claims[i-1].RefreshToken] = s.entry.Term
	}
	renewed := s.recordHeldToken(t.grant, t.owner, cmd.Claims)
	renewed.signInEntry = t.signInEntry
	renewed.version = cmd.Version
	if who := t.grant.Person; len(out.Closed) > 0 && who.RenamedTo != "" && cmd.Claims.Domain == who.RenamedTo {
		s.renameSignOuts = append(s.renameSignOuts,
			&renameSignOut{account: cmd.Account, person: who, version: t.version, at: s.entry.Index})
	}
	renewed.expires = cmp.Or(renewed.expires, t.expires)
	if len(out.Closed) > 0 {
		s.require(slices.ContainsFunc(claims, s.rulesExclude),
			"devices were signed out, although the SSO provider confirmed the user")
		s.checkRemoval(cmd.Account, out)
		left, code := s.k.Ledger.Chat.Admin().PreviewOffboarding(0, s.k.Ledger.Model.Account(cmd.Account).Name,
			int64(s.entry.Time))
		s.require(code == chat.OK && left.ResetLinks == 0, "somebody whom no SSO rule admits still has a reset link")
	}
}

// refreshFailed verifies that the failure of a valid token signs out devices only in the cases that the SSO guarantee
// (G22) allows.
func (s *signInCheck) refreshFailed(cmd chat.RefreshFailed, out *chat.Outcome) {
	t := s.takeToken(cmd.TokenVersion, out)
	now := int64(s.entry.Time)
	if t == nil {
		return
	}
	s.tokens[uint64(s.entry.Index)] = t
	overdue := s.isOverdue(t, now)
	if s.unconfirmedSince(t) == 0 {
		t.firstFailureIndex = s.entry.Index
	}
	s.require(t.grant.UserRemoved || !s.offersOffboarding(out, cmd.Account),
		"the SSO provider's rejection was reported as the user leaving, although it gave no such reason")
	if len(out.Closed) == 0 {
		return
	}
	outages := t.grant.Outages()
	expired := t.expires != 0 && now >= t.expires
	alone := t.wasOnlyToken && cmd.Failure != chat.TokenRejected
	outagesSuffice := outages > 1 || (outages == 1 && (alone || expired))
	s.require(t.grant.Denied || overdue || outagesSuffice, "an outage of the SSO provider signed out devices")
	if !t.grant.Denied && !overdue {
		s.checkGaveUpAfterOutage(t, cmd.Failure)
	}
	left := s.newestToken(s.k.Ledger.Model.Account(cmd.Account))
	hasAnother := left != nil
	s.require(!hasAnother || left.signInEntry < t.signInEntry,
		"devices were signed out, although the SSO provider did not reject the latest sign-in")
	s.require(!hasAnother || !s.offersOffboarding(out, cmd.Account),
		"the expiry of one SSO session was reported as the user's removal")
	if !hasAnother && !overdue && !expired && cmd.Failure != chat.TokenExpired {
		s.checkRemoval(cmd.Account, out)
	}
}

// The intervals that docs/admin/sso.md promises.
const (
	defaultRefreshInterval = int64(time.Hour)
	maxRetryPause          = int64(time.Minute) // longest wait after a failed renewal
)

func (s *signInCheck) refreshInterval() int64 {
	return cmp.Or(s.provider.RefreshSec*int64(time.Second), defaultRefreshInterval)
}

// checkGaveUpAfterOutage checks the decision to give up a valid token. An unspecific error (chat.TokenRejected) may be
// trusted only after it has persisted for a refresh interval. The same applies to any error if the leader has just seen
// all accounts rejected. A token that is about to expire is exempt.
func (s *signInCheck) checkGaveUpAfterOutage(t *storedRefreshToken, failure chat.TokenFailure) {
	now := int64(s.entry.Time)
	if t.expires != 0 && t.expires-now <= 2*maxRetryPause {
		return
	}
	lasted := now-t.grant.RejectedSince() >= t.interval
	s.require(lasted || failure != chat.TokenRejected,
		"an SSO provider error signed out devices before it had lasted for a full interval")
	s.require(lasted || t.grant.Person.OutageSeenInTerm != uint64(s.entry.Term),
		"devices were signed out only because the SSO provider recovered later for them than for others")
}

func (s *signInCheck) offersOffboarding(out *chat.Outcome, uid chat.UID) bool {
	a := s.k.Ledger.Model.Account(uid)
	return a != nil && out.Message != nil && strings.Contains(out.Message.Body, "user offboard "+a.Name+"`")
}

// renameSignOut is a user who was signed out only because their domain and group were renamed at the identity provider.
type renameSignOut struct {
	account           chat.UID
	person            *proofs.Person
	version           uint64 // version of the provider's configuration that had admitted the user
	at                raft.Index
	wasReportedAsLeft bool
}

// checkRenameSignOuts verifies that at most one user is reported as having left because a domain or group was renamed
// at the identity provider. One is allowed, because a rename that affects a single user is indistinguishable from a
// departure.
func (s *signInCheck) checkRenameSignOuts(out *chat.Outcome) {
	m := s.k.Ledger.Model
	offers := 0
	for _, loss := range s.renameSignOuts {
		if loss.person.RenamedTo != "" && loss.version == m.Provider().Version {
			loss.wasReportedAsLeft = loss.wasReportedAsLeft || s.offersOffboarding(out, loss.account)
			if loss.wasReportedAsLeft {
				offers++
			}
		}
	}
	s.require(offers <= 1, "the renaming of an SSO group was reported as its members leaving")
}

// checkRuleWarningEnd verifies that the message which ends a warning about the SSO rules lists the affected users who
// have not signed in again.
func (s *signInCheck) checkRuleWarningEnd(cmd chat.Warn, out *chat.Outcome) {
	if cmd.Topic != chat.RuleWarningTopic || cmd.Text != "" || out.Message == nil ||
		s.k.Ledger.Chat.SSO().RuleWarning() != "" {
		return
	}
	warning, absent, _ := strings.Cut(out.Message.Body, "Not signed in again so far:")
	for _, loss := range s.renameSignOuts {
		a := s.k.Ledger.Model.Account(loss.account)
		c := s.credentialsOf(loss.account)
		names := func(text string) bool {
			return strings.Contains(text, " "+a.Name+",") || strings.Contains(text, " "+a.Name+".")
		}
		isBack := c.lastSSOSignIn >= loss.at || a.HasRefreshToken()
		isOut := a.Exists() && !a.Suspended && s.isLinked(c) && !isBack
		if isOut && names(warning) {
			s.require(names(absent) || strings.Contains(absent, " more."),
				"a warning was cleared without mentioning %q, who has not signed in again",
				a.Name)
		}
	}
}

// checkRemoval verifies that an account has lost all of its devices after a removal at the provider.
func (s *signInCheck) checkRemoval(uid chat.UID, out *chat.Outcome) {
	c := s.credentialsOf(uid)
	isLeft := func(d *Device) bool { return !slices.Contains(out.Closed, chat.DeviceID(d.ID)) }
	s.require(!slices.ContainsFunc(s.k.Ledger.SignedInDevices(uid), isLeft),
		"a user who was removed at the SSO provider still has a signed-in device")
	c.authorizations[chat.ByApproval] = timedAuthorization{}
	c.authorizations[chat.BySinglePassword] = timedAuthorization{}
}

// PendingSSOSignOut describes a user whom the leader has yet to sign out or mark as unconfirmed, or returns "". now is a
// cluster time. During an outage, it reports only users who have been unconfirmed for too long.
func (k *Checks) PendingSSOSignOut(now int64, outage bool) string {
	s := k.signIn
	good, dead, _ := s.countTokens()
	for _, a := range k.Ledger.Model.Accounts() {
		t := s.newestToken(a)
		if t == nil || s.provider.Epoch != k.w.Epoch() || len(k.Ledger.SignedInDevices(a.UID)) == 0 {
			continue
		}
		g := t.grant
		fewAreDead := good > 0 && (dead < 3 || dead <= good)
		canTell := fewAreDead || (good+dead == 1 && g.Person.RevokedTokenError != chat.TokenRejected)
		switch {
		case s.isOverdue(t, now):
			return fmt.Sprintf("a user has remained unconfirmed for longer than unconfirmed-max\nthe user is %q",
				a.Name)
		case outage:
		case g.Revoked && canTell, !g.Revoked && t.owner.admittedByRule && s.rulesExclude(g.Person.Claims()):
			return fmt.Sprintf("a user who was removed at the SSO provider is still signed in\nthe user is %q", a.Name)
		case g.Revoked && s.unconfirmedSince(t) == 0:
			return fmt.Sprintf("a user who was removed at the SSO provider is not marked as unconfirmed\nthe user is %q",
				a.Name)
		}
	}
	return ""
}
