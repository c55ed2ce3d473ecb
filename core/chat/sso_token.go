package chat

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"parley/core/chat/internal/codec"
	"parley/core/row"
)

// From feature level 9 on, an account has one refresh token for each of its sessions at the provider, because a token
// may expire with its session. The newest token determines the user's status. The others are fallbacks in case it is
// rejected.

// sessionToken is the refresh token of one session at the provider. Except for issuedAt, its times are cluster times,
// and 0 means unset.
type sessionToken struct {
	account UID
	// signInIndex is the log index of the sign-in that issued the token. It is 0 for a token from before feature level
	// 9.
	signInIndex  uint64
	version      uint64 // log index of the sign-in, or of the provider's last response
	refreshToken string

	// session and issuedAt identify the sign-in at the provider. The devices of that session have the same values in
	// their authOrigin.
	session   string
	issuedAt  int64
	loggedOut bool // the provider has ended the session, and has not renewed the token since

	lastAccepted int64 // time at which the provider last accepted the token
	renewBy      int64 // refresh deadline, if earlier than the normal interval
	expires      int64 // expiry announced by the provider

	// failingSince is the time of the first failed refresh since the provider last accepted the token.
	failingSince int64
	// rejectedSince is the time of the first rejected refresh since the provider last accepted the token.
	rejectedSince int64
}

// RefreshToken contains what the leader needs to confirm a user with the provider.
type RefreshToken struct {
	Account UID
	Subject string
	Token   string
	Version uint64 // changes with each refresh, and with each sign-in that issues a token
	Due     int64  // cluster time

	Name string // account name

	// The remaining fields are zero below feature level 9. Times are cluster times, and 0 means unset.
	Place         uint64 // distinguishes the tokens of one account
	IsSuperseded  bool   // the account has a newer token
	LoggedOut     bool   // the provider has sent a logout for its session
	Expires       int64
	FailingSince  int64 // refreshes have failed since this time
	RejectedSince int64 // the provider has rejected the token since this time
}

// RefreshTokens yields the refresh tokens of the linked accounts, ordered by UID and Place.
func (sso *SSO) RefreshTokens(yield func(RefreshToken) bool) {
	every := sso.provider.RefreshNs()
	for _, l := range sso.links {
		if l.issuer != sso.provider.Issuer {
			continue
		}
		a := sso.s.byUID(l.account)
		list := rowsOf(sso.tokens, a)
		if l.token != "" {
			list = []sessionToken{l.sessionToken()}
		}
		for i, t := range list {
			due := t.lastAccepted + every
			if t.renewBy != 0 {
				due = min(due, t.renewBy)
			}
			if !yield(RefreshToken{
				Account: l.account, Subject: l.subject, Token: t.refreshToken, Version: t.version, Due: due, Name: a.name,
				Place: t.signInIndex, IsSuperseded: i < len(list)-1, LoggedOut: t.loggedOut,
				Expires: t.expires, FailingSince: t.failingSince, RejectedSince: t.rejectedSince,
			}) {
				return
			}
		}
	}
}

const (
	minRenewalNs    = 2 * second // otherwise a token with a fixed expiry would be refreshed ever more often
	maxTokenLifeSec = 3650 * daySec
)

// RenewWithinNs returns how soon the refresh token must be renewed, which is half its lifetime but at least
// minRenewalNs. It returns 0 if the lifetime is unknown.
func (c Claims) RenewWithinNs() int64 {
	if c.TokenLifeSec == 0 {
		return 0
	}
	return max(c.tokenLifeNs()/2, minRenewalNs)
}

func (c Claims) tokenLifeNs() int64 { return int64(min(c.TokenLifeSec, maxTokenLifeSec)) * second }

// recordAccepted records that the provider has just issued or renewed the token.
func (t *sessionToken) recordAccepted(at Stamp, c Claims) {
	if c.RefreshToken != "" {
		t.refreshToken = strings.Clone(c.RefreshToken)
	}
	t.version = at.Index
	t.lastAccepted = at.Time
	t.renewBy = 0
	t.loggedOut = false
	t.failingSince = 0
	t.rejectedSince = 0
	if c.TokenLifeSec != 0 {
		t.renewBy = at.Time + c.RenewWithinNs()
		t.expires = at.Time + c.tokenLifeNs()
	} else if t.expires < at.Time-minRenewalNs {
		// In a token's last second, the provider rounds its remaining lifetime to 0, so clear only an older expiry.
		t.expires = 0
	}
}

// coversSignIn reports whether a sign-in belongs to the token's session. If the provider sends no session ID, each
// sign-in is its own session.
func (t sessionToken) coversSignIn(o authOrigin) bool {
	return o.method == ByProvider && o.session == t.session && (t.session != "" || o.issuedAt == t.issuedAt)
}

func (t sessionToken) origin() authOrigin {
	return authOrigin{method: ByProvider, session: t.session, issuedAt: t.issuedAt}
}

func (l providerLink) sessionToken() sessionToken {
	return sessionToken{account: l.account, version: l.version, refreshToken: l.token, lastAccepted: l.lastRefreshedAt}
}

// migrateAndListTokens returns a copy of an account's SSO refresh tokens, oldest first. If the account's SSO link still
// holds a token from before feature level 9, it first moves that token to the list. Its session was not
// stored, so it is assigned to the latest sign-in that could have issued it.
func (sso *SSO) migrateAndListTokens(a *account) []sessionToken {
	if l, _ := sso.linkOf(a); l.token != "" {
		t := l.sessionToken()
		for _, in := range sso.s.auth.signInsOf(a) {
			if in.method == ByProvider && in.sessionStart <= l.lastRefreshedAt && in.issuedAt > t.issuedAt {
				t.session = in.session
				t.issuedAt = in.issuedAt
			}
		}
		sso.dropRefreshTokens(a.uid)
		putRow(sso.s, &sso.tokens, t)
	}
	return slices.Clone(rowsOf(sso.tokens, a))
}

// tokenForResponse returns the token that a provider's response refers to, unless the token has changed since.
func (sso *SSO) tokenForResponse(uid UID, version uint64) (sessionToken, bool) {
	if a := sso.s.byUID(uid); a != nil && sso.s.level >= levelSessionTokens && sso.isLinked(a) {
		for _, t := range sso.migrateAndListTokens(a) {
			if t.version == version {
				return t, true
			}
		}
	}
	return sessionToken{}, false
}

// newestToken returns an account's newest token, or the zero value.
func (sso *SSO) newestToken(a *account) sessionToken {
	if list := rowsOf(sso.tokens, a); len(list) > 0 {
		return list[len(list)-1]
	}
	return sessionToken{}
}

// hasSessionTokens reports whether an account has a refresh token other than the one in its link.
func (sso *SSO) hasSessionTokens(a *account) bool { return len(rowsOf(sso.tokens, a)) > 0 }

// recordSignIn marks an account as confirmed and stores the sign-in's refresh token. Older tokens are kept only
// for other sessions that still have a device.
func (sso *SSO) recordSignIn(at Stamp, a *account, c Claims) {
	s := sso.s
	if s.level >= levelSessionTokens {
		next := sessionToken{account: a.uid, signInIndex: at.Index, session: strings.Clone(c.Session), issuedAt: c.IssuedAt}
		next.recordAccepted(at, c)
		for _, t := range sso.migrateAndListTokens(a) {
			inUse := slices.ContainsFunc(s.auth.signInsOf(a),
				func(in deviceSignIn) bool { return t.coversSignIn(in.authOrigin) })
			if next.refreshToken != "" && (!inUse || t.coversSignIn(next.origin()) || t.refreshToken == next.refreshToken) {
				removeRow(s, &sso.tokens, t.key())
			} else if t.failingSince != 0 {
				t.failingSince = 0
				t.rejectedSince = 0
				putRow(s, &sso.tokens, t)
			}
		}
		if next.refreshToken != "" {
			putRow(s, &sso.tokens, next)
		}
		c.RefreshToken = ""
	}
	l, _ := sso.linkOf(a)
	sso.renewLink(at, l, c)
	sso.recordAdmittingRules(a, c, 0)
	s.revocations.clearSSORejection(a)
}

// dropSessionToken drops one of an account's several SSO refresh tokens. The user may have left, so the newest
// remaining token is refreshed immediately.
func (sso *SSO) dropSessionToken(at Stamp, a *account, t sessionToken) {
	removeRow(sso.s, &sso.tokens, t.key())
	next := sso.newestToken(a)
	next.renewBy = at.Time
	putRow(sso.s, &sso.tokens, next)
}

// logOutToken handles the logout of one session. An account's only token is kept, because it may outlive its session.
func (sso *SSO) logOutToken(at Stamp, a *account, ends func(authOrigin) bool) {
	list := sso.migrateAndListTokens(a)
	switch i := slices.IndexFunc(list, func(t sessionToken) bool { return ends(t.origin()) }); {
	case i < 0:
	case len(list) > 1:
		sso.dropSessionToken(at, a, list[i])
	default:
		list[i].loggedOut = true
		putRow(sso.s, &sso.tokens, list[i])
	}
}

var sessionTokenTable = &row.Table{
	Name: "provider_token", Key: 2, Hot: true, Later: true, Columns: columnsOf(new(sessionToken)),
}

var sessionTokenState = func() *table {
	t := rowSetTable(sessionTokenTable, func(s *State) *rowSet[sessionToken] { return &s.sso.tokens },
		validatingDecoder(func(s *State, t sessionToken) bool { return s.sso.isValidSessionToken(t) }))
	t.salvage = salvagedAt(Level9, t.loadRow)
	return t.onRestore(restoresPasswords)
}()

func (sso *SSO) isValidSessionToken(t sessionToken) bool {
	l, linked := findRow(sso.links, rowKey{uint64(t.account)})
	return linked && l.token == "" && t.refreshToken != ""
}

func (t sessionToken) key() rowKey { return rowKey{uint64(t.account), t.signInIndex} }

func (t *sessionToken) columns(c *columnVisitor) {
	c.number("account", &t.account)
	c.number("place", &t.signInIndex)
	c.number("version", &t.version)
	c.number("issued_at", &t.issuedAt)
	c.flag("logged_out", &t.loggedOut)
	c.number("checked", &t.lastAccepted)
	c.number("renew_by", &t.renewBy)
	c.number("expires", &t.expires)
	c.number("doubt_since", &t.failingSince)
	c.number("refused_since", &t.rejectedSince)
	c.blob("session", &t.session)
	c.blob("token", &t.refreshToken)
}

func (t sessionToken) row() row.Row { return rowOf(sessionTokenTable, &t) }

// A failed token refresh makes an account unconfirmed. That state ends when the provider confirms the user, when the
// leader concludes that the rejection is not an outage (core/replica/internal/refresh), or after the unconfirmed-max
// setting has elapsed.

// TokenFailure is the reason why a token refresh failed, or 0 if it did not fail.
type TokenFailure uint8

// The refresh failures. All except the first are rejections by the provider.
const (
	TokenNoResponse      TokenFailure = iota + 1 // a timeout, a connection failure or HTTP status 429
	TokenRejected                                // an error that no other value covers
	TokenInvalid                                 // the OAuth error invalid_grant
	TokenExpired                                 // the provider says that the user only needs to sign in again
	TokenAccountDisabled                         // the provider says that the user's account is disabled or deleted
)

// IsRejection reports whether the provider rejected the token, so that the failure may concern the user.
func (f TokenFailure) IsRejection() bool { return f > TokenNoResponse }

const defaultUnconfirmedSec = 3 * daySec // long enough to cover a weekend

// UnconfirmedNs returns how long an account's SSO token refreshes may keep failing before it is signed out.
func (s Settings) UnconfirmedNs() int64 {
	return int64(cmp.Or(s.UnconfirmedMaxSec, defaultUnconfirmedSec)) * second
}

func (sso *SSO) hasFailingRefresh(a *account) bool { return sso.newestToken(a).failingSince != 0 }

// RefreshFailed is the leader command that records a token refresh that did not confirm the user. It does nothing if
// the token has changed since.
type RefreshFailed struct {
	Account UID
	// TokenVersion is the RefreshToken.Version of the token that the leader tried to refresh.
	TokenVersion uint64
	Failure      TokenFailure
	Final        bool   // the leader has concluded that the rejection is not an outage
	Token        string // the new token, if the provider rotated it but returned no claims
	Reason       string // the provider's error description
	// Date is the wall-clock time, which the leader otherwise learns only from client calls.
	Date int64
}

func (RefreshFailed) info() Info {
	return Info{Kind: 109, Name: "refreshfailed", Level: Level9, From: FromLeader, Rate: Unlimited}
}

func (c RefreshFailed) fields(v *codec.Visitor) Command {
	v.Number(&c.Account)
	v.Number(&c.TokenVersion)
	v.Byte(&c.Failure)
	v.Flag(&c.Final)
	v.Text(&c.Token, &c.Reason)
	v.Signed(&c.Date)
	return c
}

func (c RefreshFailed) apply(s *State, x execution) {
	t, found := s.sso.tokenForResponse(c.Account, c.TokenVersion)
	if !found {
		return
	}
	a := s.byUID(c.Account)
	now := x.at.Time
	x.at.Date = cmp.Or(c.Date, x.at.Date)
	t.version = x.at.Index
	t.refreshToken = cmp.Or(strings.Clone(c.Token), t.refreshToken)
	t.failingSince = cmp.Or(t.failingSince, now)
	if c.Failure.IsRejection() {
		t.rejectedSince = cmp.Or(t.rejectedSince, now)
	}
	putRow(s, &s.sso.tokens, t)
	switch overdue := now-t.failingSince >= s.settings.UnconfirmedNs(); {
	case t.signInIndex != s.sso.newestToken(a).signInIndex:
		if c.Final || overdue { // do not sign out any device, because some providers keep only a user's newest token
			s.sso.dropSessionToken(x.at, a, t)
		}
	case c.Final:
		c.handleFinalRejection(s, x, a, t)
	case overdue:
		c.expireUnconfirmed(s, x, a, t)
	default:
		s.auth.revokeSignInGrants(a)
	}
	s.sso.reportRuleMismatches(x, true)
}

// handleFinalRejection handles the final rejection of an account's newest token.
func (c RefreshFailed) handleFinalRejection(s *State, x execution, a *account, t sessionToken) {
	switch {
	case len(rowsOf(s.sso.tokens, a)) > 1:
		s.sso.dropSessionToken(x.at, a, t)
		s.sso.signOutMatching(x, a, t.coversSignIn)
	// The session's devices are already signed out. Dropping the token makes any other devices expire within a day.
	case t.loggedOut:
		s.sso.dropRefreshTokens(a.uid)
		s.auth.resetSessionAges(x.at, a)
	case s.sso.isDeparture(c.Failure):
		s.sso.removeByProvider(x, a, reasonDisabled+quoteReason(c.Reason))
	case c.isExpiry(t, x.at.Time):
		s.sso.forceNewSignIn(x, a)
	case s.level < levelDisabledAccounts:
		s.sso.removeByProvider(x, a, reasonRemoved+quoteReason(c.Reason))
	default:
		s.sso.signOutByProvider(x, a)
		s.sso.handleUnexplainedSignOut(x, a, t)
		s.notifyAdmins(x.at, fmt.Sprintf("The identity provider has signed %[1]s out on all devices, "+
			"and does not renew the sign-in%[2]s. "+
			"That can follow a new password, a new policy or the end of a session, so %[1]s may only need to sign in again. "+
			"Invites by %[1]s have ended. If %[1]s does not come back, look at the account at the provider.",
			a.name, quoteReason(c.Reason))+s.revocations.describeStillActiveHooks(a), x.out)
	}
}

// isDeparture reports whether a failure shows that the user has left. Below feature level 10, TokenAccountDisabled is
// treated like any other rejection.
func (sso *SSO) isDeparture(f TokenFailure) bool {
	return sso.s.level >= levelDisabledAccounts && f == TokenAccountDisabled
}

// handleUnexplainedSignOut revokes the invites, reset links and grants of a user whom the identity provider rejected
// without a clear reason, because many providers use the same error for a departed user and an expired token. From
// feature level 10 on, the account is not shown as removed. The user's bots are paused until the next sign-in.
func (sso *SSO) handleUnexplainedSignOut(x execution, a *account, t sessionToken) {
	sso.revokeRejectedUser(a)
	sso.s.revocations.handleUnexplainedRejection(x, a, t.failingSince, 0)
	if l, _ := sso.linkOf(a); sso.s.level >= levelDisabledAccounts {
		sso.setSignOutState(sso.ruleStatusOf(l), unexplained)
	}
}

// expireUnconfirmed signs out an account whose SSO token refreshes have been failing for too long. Administrators were
// already warned once for all such accounts. A user whom the provider rejected may have left, so that user's invites
// are revoked too.
func (c RefreshFailed) expireUnconfirmed(s *State, x execution, a *account, t sessionToken) {
	s.sso.forceNewSignIn(x, a)
	if s.sso.isDeparture(c.Failure) {
		s.sso.revokeRemovedUser(x, a)
	} else if t.rejectedSince != 0 && !c.isExpiry(t, t.rejectedSince) {
		s.sso.handleUnexplainedSignOut(x, a, t)
	}
}

func (c RefreshFailed) isExpiry(t sessionToken, refusedAt int64) bool {
	return c.Failure == TokenExpired || (t.expires != 0 && refusedAt >= t.expires)
}

// forceNewSignIn drops an account's tokens and signs out its devices. It spares devices that used a rescue link,
// because those links are meant for outages.
func (sso *SSO) forceNewSignIn(x execution, a *account) {
	sso.dropRefreshTokens(a.uid)
	sso.signOutMatching(x, a, func(o authOrigin) bool { return o.method != ByRescue })
	sso.s.auth.scheduleExpiryCheck(a)
}

// quoteReason formats the provider's error description as inline code, so that it cannot contain links or mentions.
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
	return "ended " + formatCount(int64(len(out.Closed)), "device") + " of " + out.Name
}
