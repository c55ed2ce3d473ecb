package chat

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"parley/core/chat/internal/chars"
	"parley/core/chat/internal/codec"
	"parley/core/row"
)

// SSO holds the identity provider's configuration, the accounts that are linked to it, and their refresh tokens.
type SSO struct {
	s *State

	provider         Provider
	links            rowSet[providerLink]
	tokens           rowSet[sessionToken]
	claimAddresses   rowSet[claimAddress]
	blockedAddresses rowSet[blockedAddresses]
	ruleStatuses     rowSet[ssoRuleStatus]
}

// SSO returns the state of single sign-on.
func (s *State) SSO() *SSO { return &s.sso }

// Provider is the SSO configuration: the identity provider and the rules that admit users. The client secret is not
// replicated. The slices are immutable.
type Provider struct {
	Issuer   string // empty: SSO is off
	ClientID string
	Name     string // the name that the web app shows

	// These are the admission rules, one of which must match. Without any rules, users need an invite or an account.
	Domains   []string
	Groups    []string
	Everybody bool

	// Options holds settings that the state machine stores but only the server's SSO client interprets.
	Options    string
	RefreshSec int64 // interval between token refreshes for one account; 0: an hour

	// Epoch identifies the cluster that may refresh tokens. A cluster restored from a backup has another epoch, and
	// must wait for ConfirmRestore.
	Epoch   uint64
	Version uint64 // log index of the entry that set this configuration
}

// Claims is the identity provider's information about a user, which the leader has verified outside the state machine.
type Claims struct {
	Subject       string
	Address       string // empty unless the provider has verified it
	Domain        string // empty unless the provider has verified it
	Groups        []string
	GroupsOmitted bool // the provider omitted Groups because there are too many

	// These are suggestions for a new account.
	Username    string
	DisplayName string

	Session      string // the provider's session ID, used for back-channel logout
	IssuedAt     int64  // Unix seconds
	RefreshToken string // empty if the provider issued none
	OldSession   bool   // the provider reused a browser session without recent authentication

	// TokenLifeSec is the refresh token's lifetime, or 0 if the provider does not state it. It requires feature level
	// 9.
	TokenLifeSec uint64

	// Aliases are additional, unverified usernames and addresses. They can block a departed user, but never admit
	// anyone. They require feature level 9.
	Aliases []string
}

// The errors for SSO.
const (
	// NoProvider means that SSO is not configured.
	// Rejected: use another authentication method, or ask an operator to run `parleyd sso set`.
	NoProvider Code = "E_NO_PROVIDER"
	// ProviderAway means that the leader could not reach the identity provider, or the provider rejected
	// the client secret.
	// Rejected: try again later. Existing sessions keep working, and the leader's log shows the cause.
	ProviderAway Code = "E_PROVIDER_AWAY"
	// NotAdmitted means that the user authenticated with SSO, but has no invite and is not in an allowed domain or
	// group. `Result.Label` can give a more specific reason: `unverified` (the email address is not verified),
	// `groups-omitted` (the provider omitted the groups), `suspended-name` (a suspended, unlinked account has the same
	// name) or `refused-address` (the address was blocked during offboarding).
	// Rejected: use a different SSO account, or ask an administrator for an invite.
	NotAdmitted Code = "E_NOT_ADMITTED"
)

const (
	maxClaim        = 255 // bytes; OpenID Connect's limit for a subject
	maxRefreshToken = 16 << 10
	maxRules        = 100
	maxOptions      = 4 << 10
)

func (p *Provider) isOn() bool { return p.Issuer != "" }

// Check returns an error if the cluster would reject the configuration.
func (p Provider) Check() error {
	badDomain := func(d string) bool {
		return d == "" || len(d) > maxClaim || strings.Trim(chars.Fold(d), "abcdefghijklmnopqrstuvwxyz0123456789.-") != ""
	}
	badGroup := func(g string) bool { return g == "" || len(g) > maxClaim || !chars.ValidLine(g) }
	switch {
	case !p.isOn():
	case len(p.Issuer) > 1000 || !chars.PrintableASCII(p.Issuer):
		return errors.New("the issuer must be a URL of at most 1000 bytes, in ASCII without spaces")
	case p.ClientID == "" || len(p.ClientID) > maxClaim || !chars.ValidLine(p.ClientID):
		return fmt.Errorf("the client id must be one line of 1 to %d bytes", maxClaim)
	case len(p.Name) > maxLabel || !chars.ValidLine(p.Name):
		return fmt.Errorf("the provider's name must be one line of at most %d bytes", maxLabel)
	case len(p.Domains)+len(p.Groups) > maxRules:
		return fmt.Errorf("there are more than %d domains and groups", maxRules)
	case slices.ContainsFunc(p.Domains, badDomain):
		return errors.New("a domain must look like example.org: ASCII letters, digits, dots and hyphens")
	case slices.ContainsFunc(p.Groups, badGroup):
		return fmt.Errorf("a group must be one line of 1 to %d bytes", maxClaim)
	case len(p.Options) > maxOptions:
		return fmt.Errorf("the provider's options have %d bytes, at most %d", len(p.Options), maxOptions)
	case p.RefreshSec < 0 || p.RefreshSec > daySec:
		return errors.New("the time between refreshes must be at most a day")
	}
	return nil
}

// matches reports whether an admission rule matches the claims.
func (p *Provider) matches(c Claims) bool {
	return p.Everybody ||
		slices.ContainsFunc(p.Domains, func(d string) bool { return chars.Fold(d) == chars.Fold(c.Domain) }) ||
		slices.ContainsFunc(p.Groups, func(g string) bool { return slices.Contains(c.Groups, g) })
}

// MatchesRules reports whether the claims match an allowed domain or group, or no such rules exist. That is sufficient
// for a user who already has an account.
func (p Provider) MatchesRules(c Claims) bool {
	return len(p.Domains)+len(p.Groups) == 0 || p.matches(c)
}

// notAdmittedResult returns a NotAdmitted result, labelled with the cause if the user could not guess it.
func (p *Provider) notAdmittedResult(c Claims) Result {
	switch {
	case len(p.Groups) > 0 && c.GroupsOmitted:
		return Result{Code: NotAdmitted, Label: "groups-omitted"}
	case len(p.Domains) > 0 && c.Domain == "":
		return Result{Code: NotAdmitted, Label: "unverified"}
	}
	return Result{Code: NotAdmitted}
}

// TrimClaims reduces claims to what the log needs. It keeps only the groups that a rule names, and drops strings that
// are too long.
func (p Provider) TrimClaims(c Claims) Claims {
	all := c.Groups
	c.Groups = nil
	for _, g := range p.Groups {
		if slices.Contains(all, g) {
			c.Groups = append(c.Groups, g)
		}
	}
	for _, text := range []*string{&c.Subject, &c.Address, &c.Domain, &c.Username, &c.DisplayName, &c.Session} {
		if len(*text) > maxClaim {
			*text = ""
		}
	}
	c.Aliases = slices.DeleteFunc(slices.Clone(c.Aliases), func(alias string) bool { return len(alias) > maxClaim })
	if len(c.RefreshToken) > maxRefreshToken {
		c.RefreshToken = ""
	}
	return c
}

// refuseClaims returns an error code unless the proof contains valid SSO claims from the currently configured identity
// provider.
func (sso *SSO) refuseClaims(p Proof) Code {
	switch {
	case !sso.provider.isOn():
		return NoProvider
	case p.Way != ByProvider:
		return BadProof
	case p.Refusal != OK:
		return p.Refusal
	case p.Version != sso.provider.Version:
		return ProofSpent
	case p.Claims.Subject == "" || len(p.Claims.Subject) > maxClaim:
		return BadProof
	}
	return OK
}

// Provider returns the SSO configuration, or the zero value if SSO is off.
func (sso *SSO) Provider() Provider { return sso.provider }

func (sso *SSO) isOn() bool { return sso.provider.isOn() }

// SetProvider configures SSO, or turns it off if Issuer is empty. It signs out no devices. Links to a former issuer are
// ignored, but kept in case that issuer is configured again. Apply assigns the Version.
type SetProvider struct{ Provider Provider }

func (SetProvider) info() Info {
	return Info{Kind: 211, Name: "setprovider", Level: Upkeep, From: FromOperators, Rate: Unlimited,
		WhenDiskIsShort: true}
}

func (c SetProvider) fields(v *codec.Visitor) Command {
	c.Provider.fields(v)
	return c
}

func (c SetProvider) apply(s *State, x execution) { s.sso.setProvider(x, c.Provider, false) }

// setProvider replaces the SSO configuration. Turning SSO off makes it optional. Below feature level 13, so
// does a change of issuer, unless linksMove is set.
func (sso *SSO) setProvider(x execution, next Provider, linksMove bool) {
	s := sso.s
	was := sso.provider
	sameClient := next.Issuer == was.Issuer && next.ClientID == was.ClientID
	next.Version = was.Version
	// Keep the epoch. Otherwise, changing a rule in a test restore would start rotating the live cluster's tokens.
	if sameClient {
		next.Epoch = was.Epoch
	}
	switch {
	case next.Check() != nil:
		x.out.Result.Code = BadSetting
		return
	case !next.isOn() && !was.isOn(), codec.Encode(next.fields) == codec.Encode(was.fields):
		return
	case s.settings.OpenAuth:
		x.out.Result.Code = NoPasswords
		return
	}
	if !sameClient {
		for _, l := range sso.links {
			sso.dropRefreshTokens(l.account)
			if l.issuer == next.Issuer {
				s.auth.resetSessionAges(x.at, s.byUID(l.account))
			}
		}
	}
	staysRequired := linksMove || (s.level >= levelSSOStaysRequired && next.isOn())
	if next.Issuer != was.Issuer && s.settings.RequireProvider && !staysRequired {
		s.set(x.at, Set{requireProviderName, "optional"}, x.out)
	}
	next.Version = x.at.Index
	if !next.isOn() {
		next = Provider{}
	}
	// Copy the provider, so that it shares no memory with the entry.
	sso.provider = Provider{}
	sso.provider.fields(codec.Decoder([]byte(codec.Encode(next.fields))))
	s.touchRow(providerTable, rowKey{})
	s.auth.initSessionAges(x.at)
	x.out.Name = cmp.Or(next.Issuer, was.Issuer)
}

func (c SetProvider) audit(out *Outcome) string {
	switch {
	case out.Name == "":
		return ""
	case !c.Provider.isOn():
		return "turned company sign-in off"
	}
	return "set company sign-in to " + out.Name
}

// confirmProviderAfterRestore allows a restored cluster to use the refresh tokens that it inherited.
func (sso *SSO) confirmProviderAfterRestore(epoch uint64) {
	if sso.provider.isOn() {
		sso.provider.Epoch = epoch
		sso.s.touchRow(providerTable, rowKey{})
	}
}

const requireProviderName = "company-sign-in"

// refuseMandatory prevents making SSO mandatory before it has worked for an administrator.
func (sso *SSO) refuseMandatory(next Settings) Code {
	hasUsedIt := func(a *account) bool {
		l, linked := sso.linkOf(a)
		return a.admin && !a.suspended && linked && !l.signedOutByProvider
	}
	switch {
	case !next.RequireProvider || sso.s.settings.RequireProvider:
	case !sso.provider.isOn():
		return NoProvider
	case !slices.ContainsFunc(sso.s.byKey, hasUsedIt):
		return LinkNeeded
	}
	return OK
}

func (p *Provider) fields(v *codec.Visitor) {
	v.Text(&p.Issuer, &p.ClientID, &p.Name)
	v.TextList(&p.Domains)
	v.TextList(&p.Groups)
	v.Flag(&p.Everybody)
	v.Text(&p.Options)
	v.Signed(&p.RefreshSec)
	v.Number(&p.Epoch, &p.Version)
}

func (c *Claims) fields(v *codec.Visitor) {
	v.Text(&c.Subject, &c.Address, &c.Domain)
	v.TextList(&c.Groups)
	hasTokenLife := c.TokenLifeSec != 0
	hasAliases := len(c.Aliases) > 0
	v.Bits(&c.GroupsOmitted, &c.OldSession, &hasTokenLife, &hasAliases)
	if hasTokenLife {
		v.Number(&c.TokenLifeSec)
		v.Require(c.TokenLifeSec != 0, codec.ErrNotCanonical)
	}
	if hasAliases {
		v.TextList(&c.Aliases)
		v.Require(len(c.Aliases) > 0, codec.ErrNotCanonical)
	}
	v.Text(&c.Username, &c.DisplayName, &c.Session)
	v.Signed(&c.IssuedAt)
	v.Text(&c.RefreshToken)
}

var providerTable = &row.Table{Name: "provider", Key: 1, Hot: true, Later: true,
	Columns: columnsOf(new(storedProvider))}

// storedProvider is a row of providerTable.
type storedProvider struct{ config string }

func (v *storedProvider) columns(c *columnVisitor) {
	c.singletonKey("id")
	c.blob("config", &v.config)
}

var providerState = &table{
	// Rows are validated when they are set or loaded, so the consistency check skips this table.
	Table: providerTable, forget: outlivesAccounts, check: checkedElsewhere,
	rowAt:   func(s *State, key rowKey) (row.Row, bool) { return s.sso.providerRow(key) },
	loadRow: func(s *State, v []row.Value) error { return s.sso.loadProvider(v) }, level: Upkeep,
	rows:    singleRow(func(s *State, key rowKey) (row.Row, bool) { return s.sso.providerRow(key) }),
	restore: restoresSSO,
}

func (sso *SSO) providerRow(rowKey) (row.Row, bool) {
	return rowOf(providerTable, &storedProvider{codec.Encode(sso.provider.fields)}), sso.provider.isOn()
}

func (sso *SSO) loadProvider(v []row.Value) error {
	var stored storedProvider
	readRow(v, &stored)
	var p Provider
	malformed := codec.Decode(stored.config, p.fields)
	if err := errors.Join(malformed, p.Check()); err != nil {
		return fmt.Errorf("the identity provider: %w", err)
	}
	sso.provider = p
	return nil
}

// MoveProvider is SetProvider for a provider that has a new issuer but the same subjects. It moves the links from the
// issuer From to the new issuer, even if that is already configured. Refresh tokens are not moved, because the provider
// may reject tokens from its old address, which would look as if all users had been removed.
//
// Result.Seq counts the moved links. Result.Queued counts the links that stay because another account has the identity
// at the new issuer. Repeating the command moves links whose identity has become free.
type MoveProvider struct {
	Provider Provider
	From     string
}

func (MoveProvider) info() Info {
	return Info{
		Kind: 142, Name: "moveprovider", Level: Level9, From: FromOperators, Rate: Unlimited, WhenDiskIsShort: true,
	}
}

func (c MoveProvider) fields(v *codec.Visitor) Command {
	v.Text(&c.From)
	c.Provider.fields(v)
	return c
}

func (c MoveProvider) apply(s *State, x execution) {
	if !c.Provider.isOn() || c.From == "" || c.From == c.Provider.Issuer {
		x.out.Result.Code = BadSetting
		return
	}
	s.sso.setProvider(x, c.Provider, c.From == s.sso.provider.Issuer)
	if x.out.Result.Code != OK {
		return
	}
	x.out.Result = Result{}
	for _, l := range slices.Clone(s.sso.links) {
		switch {
		case l.issuer != c.From:
		case s.sso.accountOfSubject(l.subject) != nil:
			x.out.Result.Queued++
		default:
			l.issuer = s.sso.provider.Issuer
			s.sso.putLink(l)
			s.auth.resetSessionAges(x.at, s.byUID(l.account))
			x.out.Result.Seq++
		}
	}
}

func (c MoveProvider) audit(out *Outcome) string {
	if out.Result.Seq == 0 {
		return SetProvider{c.Provider}.audit(out)
	}
	return fmt.Sprintf("moved %s from %s to %s", formatCount(int64(out.Result.Seq), "link"), c.From, c.Provider.Issuer)
}
