package chat

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"parley/core/chat/internal/chars"
	"parley/core/chat/internal/codec"
	"parley/core/row"
)

// A reset link is a single-use link for choosing a new password for one account. As with invites, only the hash of its
// code enters the state machine.

// The errors for reset links.
const (
	// NoSuchReset means that the reset link is invalid, expired, already used or replaced. The response does not say
	// which, because the caller is not authenticated.
	// Rejected: ask an administrator for a new link.
	NoSuchReset Code = "E_NO_SUCH_RESET"
	// BadReset means that a new reset link has no code, or its lifetime is out of range.
	// Rejected: specify at most 7 days, or 30 days for an unclaimed imported account.
	BadReset Code = "E_BAD_RESET"
	// NoPasswords means that reset links are unavailable because the cluster has no passwords (`auth` is `open`).
	// Rejected: sign in with just the account name.
	NoPasswords Code = "E_NO_PASSWORDS"
)

// The maximum lifetimes of a reset link. For an unclaimed account, the link serves as a personal invite and must
// outlast a holiday.
const (
	MaxResetLifeNs = 7 * dayNs
	MaxClaimLifeNs = 30 * dayNs
)

// CreateReset creates a reset link with this code hash that is valid for LifeNs of cluster time, replacing any earlier
// link. The password and devices are unaffected until the link is used.
type CreateReset struct {
	Name   string
	Hash   InviteHash
	LifeNs int64
}

func (CreateReset) info() Info {
	return Info{Kind: 20, Name: "createreset", Level: Teams, From: FromAdmins | FromOperators, Rate: Unlimited}
}

func (c CreateReset) fields(v *codec.Visitor) Command {
	v.Text(&c.Name)
	v.Array(c.Hash[:])
	v.Signed(&c.LifeNs)
	return c
}

func (c CreateReset) apply(s *State, x execution) {
	switch a := s.auth.resetLinkTarget(x, c, MaxClaimLifeNs); {
	case a == nil:
	case s.sso.isLinked(a):
		x.out.Result = Result{Code: CompanySignIn}
	default:
		link := &resetLink{account: a.uid, creator: x.callerUID(), expires: x.at.Time + c.LifeNs, hash: c.Hash}
		s.auth.replaceReset(link)
		s.revocations.recordCreator(x, link.credential())
	}
}

// resetLinkTarget returns the account for a new password reset link or rescue link, or sets an error result and returns
// nil.
func (au *Auth) resetLinkTarget(x execution, c CreateReset, maxLifeNs int64) *account {
	switch a := au.s.admin.findTargetAccount(x.callerUID(), c.Name, x.out); {
	case a == nil:
	case au.s.settings.OpenAuth:
		x.out.Result = Result{Code: NoPasswords}
	case a.program:
		x.out.Result = Result{Code: IsBot}
	case c.Hash == InviteHash{}, c.LifeNs < 1, c.LifeNs > maxLifeNs, c.LifeNs > MaxResetLifeNs && !au.s.isUnclaimed(a):
		x.out.Result = Result{Code: BadReset}
	case a.suspended:
		x.out.Result = Result{Code: Suspended}
	default:
		x.out.Result.Recreated = a.recreated
		return a
	}
	return nil
}

func (c CreateReset) audit(*Outcome) string {
	return fmt.Sprintf("made a reset link for %s, good for %v", c.Name, time.Duration(c.LifeNs))
}

// UseReset redeems a password reset link. It sets the account's password to the hash that the leader attached to the
// log entry, signs out its devices and signs in the calling device, which must be new. The link's code is passed like
// an invite's (see Evidence.Invite). The result is the same as for Login.
type UseReset struct {
	Name  string
	Token Token
	Label string
}

func (c UseReset) info() Info {
	return Info{
		Kind: 21, Name: "usereset", Level: Teams, From: FromAccounts, Rate: Unlimited,
		Account: c.Name, FirstContact: true, Token: c.Token, SetsPassword: true,
		Ways: waysOf(ByCode, ByRecoveryCode, ByNewFactor),
	}
}

func (c UseReset) fields(v *codec.Visitor) Command {
	v.Text(&c.Name, &c.Label)
	v.Array(c.Token[:])
	return c
}

func (c UseReset) apply(s *State, x execution) {
	switch {
	case !s.auth.HasReset(c.Name, x.evidence.Invite, x.at.Time):
		x.out.Result.Code = NoSuchReset
		return
	case x.device != nil:
		x.out.Result.Code = DeviceInUse
		return
	}
	a := s.names[chars.Fold(c.Name)]
	if x.out.Result = a.refusal(x.at, s.auth.refuseEntry(x, a)); x.out.Result.Code != OK {
		return
	}
	address := s.mail.invitedAddress(x.evidence.Invite)
	s.revocations.recordResetLinkUse(a, x.evidence.Invite)
	r := revocation{event: OnReset, account: a, extraKeptKinds: kindsOf(AddressCredential)}
	wasEmailed := s.mail.hasReset(a.uid, x.evidence.Invite, x.at.Time)
	if !wasEmailed {
		s.mail.revokeAddress(x, a) // an attacker with the old password may have added the address
	}
	s.setPassword(x.at, a, x.evidence.Hash)
	s.signOutAllDevices(x.at, a, "a password reset", x.out)
	s.revocations.revoke(x, r)
	s.enter(x, a, c.Label)
	if wasEmailed {
		s.revocations.recordPasskeyOrEmailUse(x, a, addressID)
	}
	s.mail.offerAddress(x.at, a, address)
}

func (UseReset) audit(*Outcome) string { return "set a new password with a reset link" }

// resetLink is an account's latest reset link. It is immutable. Each account has at most one, so expired links need no
// cleanup. Invariant: the account is live and not suspended.
type resetLink struct {
	account UID
	creator UID   // the creator: an unsuspended administrator, or 0 for an operator
	expires int64 // cluster time
	hash    InviteHash
}

func compareReset(l *resetLink, uid UID) int { return cmp.Compare(l.account, uid) }

// HasReset reports whether the code with this hash resets the password of the account called name, at a cluster time.
func (au *Auth) HasReset(name string, hash InviteHash, now int64) bool {
	uid, _ := au.s.Lookup(name)
	if au.s.mail.hasReset(uid, hash, now) {
		return true
	}
	l := lookup(au.resets, uid, compareReset)
	return l != nil && l.hash == hash && now < l.expires
}

// resetOf returns an account's reset link, or nil.
func (au *Auth) resetOf(uid UID) *resetLink { return lookup(au.resets, uid, compareReset) }

// findOpenReset returns the reset link with this hash, or nil if there is none or it has expired.
func (au *Auth) findOpenReset(hash InviteHash, now int64) *resetLink {
	for _, l := range au.resets {
		if l.hash == hash && now < l.expires {
			return l
		}
	}
	return nil
}

// countOpenResetsBy counts the unexpired reset links that an account has created.
func (au *Auth) countOpenResetsBy(creator UID, now int64) int {
	return count(au.resets, func(l *resetLink) bool { return l.creator == creator && now < l.expires })
}

// eachReset iterates over the reset links, by account.
func (au *Auth) eachReset(yield func(*resetLink) bool) { slices.Values(au.resets)(yield) }

func (au *Auth) putReset(l *resetLink) {
	if i, found := slices.BinarySearchFunc(au.resets, l.account, compareReset); found {
		au.resets[i] = l
	} else {
		au.resets = slices.Insert(au.resets, i, l)
	}
}

// replaceReset gives an account a new reset link, which revokes its previous one.
func (au *Auth) replaceReset(l *resetLink) {
	if old := lookup(au.resets, l.account, compareReset); old != nil {
		au.s.mail.eraseInvitation(old.hash, old.account)
	}
	au.putReset(l)
	au.s.touchRow(resetLinkTable, rowKey{uint64(l.account)})
}

// endResets revokes the password reset links that an account created for others. If own is set, it also revokes the
// link for the account itself.
func (au *Auth) endResets(a *account, own bool) {
	au.revokeResets(func(l *resetLink) bool { return l.creator == a.uid })
	if own {
		au.deleteResets(func(l *resetLink) bool { return l.account == a.uid })
	}
}

// revokeResets deletes the matching password reset links because their creator has lost access, and lists the unexpired
// ones in the command's response.
func (au *Auth) revokeResets(matches func(*resetLink) bool) {
	for _, l := range au.resets {
		if matches(l) {
			au.s.revocations.recordRevokedResetLink(l)
		}
	}
	au.deleteResets(matches)
}

func (au *Auth) deleteResets(matches func(*resetLink) bool) {
	au.resets = slices.DeleteFunc(au.resets, func(l *resetLink) bool {
		ends := matches(l)
		if ends {
			au.s.mail.eraseInvitation(l.hash, l.account)
			au.s.touchRow(resetLinkTable, rowKey{uint64(l.account)})
			au.s.revocations.deleteKnowers(l.credential())
		}
		return ends
	})
}

var resetLinkTable = &row.Table{
	Name: "reset_link", Key: 1, Hot: true, Later: true,
	Columns: columnsOf(new(resetLink)),
}

func (l *resetLink) columns(c *columnVisitor) {
	c.number("account", &l.account)
	c.number("maker", &l.creator)
	c.number("expires", &l.expires)
	c.array("hash", l.hash[:])
}

var resetLinkState = &table{
	Table: resetLinkTable, loadRow: func(s *State, v []row.Value) error { return s.auth.loadReset(v) },
	check:   func(s *State) error { return s.auth.checkResets() },
	salvage: (*mender).salvageResetLinks,
	forget:  func(s *State, d deletion) { s.auth.endResets(d.account, true) },
	rows: func(s *State, each func(row.Row)) {
		for _, l := range s.auth.resets {
			each(l.row())
		}
	},
	rowAt: func(s *State, key rowKey) (row.Row, bool) {
		if l := s.auth.resetOf(UID(key[0])); l != nil {
			return l.row(), true
		}
		return row.Row{}, false
	},
	restore: restoresLinks,
}

func (l *resetLink) row() row.Row { return rowOf(resetLinkTable, l) }

// loadReset loads a reset link. It leaves roles and suspensions for checkResets to validate, because they are loaded
// after all tables.
func (au *Auth) loadReset(v []row.Value) error {
	l := new(resetLink)
	if hashFits := readRow(v, l); !hashFits || l.hash == (InviteHash{}) {
		return fmt.Errorf("the reset link of account %d has no hash", l.account)
	}
	au.putReset(l)
	return nil
}

func (au *Auth) checkResets() error {
	for _, l := range au.resets {
		if a := au.s.byUID(l.account); a == nil || a.ended != 0 || a.suspended {
			return fmt.Errorf("a reset link for account %d, which cannot log in", l.account)
		}
		if by := au.s.byUID(l.creator); l.creator != 0 && (by == nil || !by.admin || by.suspended) {
			return fmt.Errorf("a reset link made by account %d, which may not make one", l.creator)
		}
	}
	return nil
}

// salvageResetLinks recovers from a corrupt store the password reset links whose account and creator are still valid.
// Roles and suspensions are not loaded yet, so it reads their rows.
func (m *mender) salvageResetLinks(rows []row.Row) {
	is := func(prefix string, uid UID) bool {
		return slices.ContainsFunc(m.rowsByTable[settingTable], func(r row.Row) bool {
			return compareSettings(r, accountFlagRow(prefix, uid, true)) == 0
		})
	}
	active := func(uid UID) bool {
		a := m.s.byUID(uid)
		return a != nil && a.ended == 0 && !is(suspendedPrefix, uid)
	}
	m.loadValidRows(Teams, m.s.auth.loadReset, rowsWhere(rows, func(l resetLink) bool {
		return active(l.account) && (l.creator == 0 || (active(l.creator) && is(rolePrefix, l.creator)))
	}))
}

// LinkKind says what the secret code of a link is for.
type LinkKind uint8

// The kinds of links that work without signing in first.
const (
	InviteLink LinkKind = iota + 1
	ResetLink           // includes invites that claim an imported account
	RescueLink
)

// Link identifies a link, so that a client can find out that it no longer works before asking for a name or password.
type Link struct {
	Kind LinkKind
	Name string // the account in a reset link or rescue link
	Hash InviteHash
}

// IsOpen reports whether a link is unused and valid at a cluster time. It makes the same test as the command that
// redeems the link, and doesn't distinguish an unknown account from a wrong code.
func (l Link) IsOpen(s *State, now int64) bool {
	switch l.Kind {
	case InviteLink:
		v := s.invites.byHash(l.Hash)
		return v != nil && now < v.expires
	case ResetLink:
		return s.auth.HasReset(l.Name, l.Hash, now)
	case RescueLink:
		return s.auth.accountWithGrant(l.Name, ByRescue, l.Hash, now) != nil
	}
	return false
}
