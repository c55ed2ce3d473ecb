package chat

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"parley/core/row"
)

// A reset link lets its holder choose a new password for one account, once. As with an invite, only the hash of its
// code enters a machine.

// The refusals of reset links.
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

// How long a reset link may last. For an account without a password it is a personal invite, which must
// outlast a holiday.
const (
	MaxResetLifeNs = 7 * dayNs
	MaxClaimLifeNs = 30 * dayNs
)

// CreateReset makes the code with this hash the account's reset link, for LifeNs of cluster time. An earlier link ends.
// The password and the devices stay until the link is used.
type CreateReset struct {
	Name   string
	Hash   InviteHash
	LifeNs int64
}

func (CreateReset) info() Info {
	return Info{Kind: 20, Name: "createreset", Level: Teams, From: FromAdmins | FromOperators, Rate: Unlimited}
}

func (c CreateReset) appendTo(b []byte) []byte {
	return appendNumber(append(appendText(b, c.Name), c.Hash[:]...), zigzag(c.LifeNs))
}

func (CreateReset) decode(r *reader) Command {
	return CreateReset{Name: r.text(), Hash: InviteHash(r.token()), LifeNs: unzigzag(r.number())}
}

func (c CreateReset) apply(s *State, x execution) {
	switch a := s.linkTarget(x, c, MaxClaimLifeNs); {
	case a == nil:
	case s.isLinked(a):
		x.out.Result = Result{Code: CompanySignIn}
	default:
		s.putReset(&resetLink{account: a.uid, by: x.by(), expires: x.at.Time + c.LifeNs, hash: c.Hash})
		s.touchRow(resetLinkTable, rowKey{uint64(a.uid)})
	}
}

// linkTarget finds the account that a reset link or a rescue link is for, or refuses.
func (s *State) linkTarget(x execution, c CreateReset, maxLifeNs int64) *account {
	switch a := s.target(x.by(), c.Name, x.out); {
	case a == nil:
	case s.settings.OpenAuth:
		x.out.Result = Result{Code: NoPasswords}
	case a.program:
		x.out.Result = Result{Code: IsBot}
	case c.Hash == InviteHash{}, c.LifeNs < 1, c.LifeNs > maxLifeNs, c.LifeNs > MaxResetLifeNs && !s.isUnclaimed(a):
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

// UseReset gives an account the credential in the evidence, closes its devices, and logs the calling device in. First
// contact. The link's code travels as an invite's does: see Evidence.Invite. The result is that of a Login.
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

func (c UseReset) appendTo(b []byte) []byte {
	return append(appendText(appendText(b, c.Name), c.Label), c.Token[:]...)
}

func (UseReset) decode(r *reader) Command {
	return UseReset{Name: r.text(), Label: r.text(), Token: r.token()}
}

func (c UseReset) apply(s *State, x execution) {
	switch {
	case !s.HasReset(c.Name, x.evidence.Invite, x.at.Time):
		x.out.Result.Code = NoSuchReset
		return
	case x.device != nil:
		x.out.Result.Code = DeviceInUse
		return
	}
	a := s.names[fold(c.Name)]
	if x.out.Result = a.refusal(x.at, s.refuseEntry(x, a)); x.out.Result.Code != OK {
		return
	}
	if !s.Mail().hasReset(a.uid, x.evidence.Invite, x.at.Time) {
		s.Mail().revokeAddress(x, a) // whoever stole the old password may have added it
	}
	s.setPassword(x.at, a, x.evidence.Hash)
	s.endAllDevices(x.at, a, "a password reset", x.out)
	s.enter(x, a, c.Label)
}

func (UseReset) audit(*Outcome) string { return "set a new password with a reset link" }

// resetLink is the newest link of an account. It stays when it expires, as there is one at most. It is never changed.
// Invariant: the account lives and is not suspended.
type resetLink struct {
	account UID
	by      UID   // an administrator who is not suspended; 0: an operator
	expires int64 // cluster time
	hash    InviteHash
}

func compareReset(l *resetLink, uid UID) int { return cmp.Compare(l.account, uid) }

// HasReset says whether the code with this hash resets the password of the account called name, at a cluster time.
func (s *State) HasReset(name string, hash InviteHash, now int64) bool {
	uid, _ := s.Lookup(name)
	if s.Mail().hasReset(uid, hash, now) {
		return true
	}
	l := lookup(s.resets, uid, compareReset)
	return l != nil && l.hash == hash && now < l.expires
}

func (s *State) putReset(l *resetLink) {
	if i, found := slices.BinarySearchFunc(s.resets, l.account, compareReset); found {
		s.resets[i] = l
	} else {
		s.resets = slices.Insert(s.resets, i, l)
	}
}

// endResets ends the links that an account has made and, with own, the one for itself.
func (s *State) endResets(a *account, own bool) {
	s.resets = slices.DeleteFunc(s.resets, func(l *resetLink) bool {
		ends := l.by == a.uid || (own && l.account == a.uid)
		if ends {
			s.touchRow(resetLinkTable, rowKey{uint64(l.account)})
		}
		return ends
	})
}

var resetLinkTable = &row.Table{
	Name: "reset_link", Key: 1, Hot: true, Later: true,
	Columns: append(numberColumns("account", "maker", "expires"), row.Column{Name: "hash", Kind: row.Blob}),
}

var resetLinkState = &table{
	Table: resetLinkTable, loadRow: (*State).loadReset, check: (*State).checkResets,
	salvage: (*mender).resets,
	forget:  func(s *State, d deletion) { s.endResets(d.account, true) },
	rows: func(s *State, each func(row.Row)) {
		for _, l := range s.resets {
			each(l.row())
		}
	},
	rowAt: func(s *State, key rowKey) (row.Row, bool) {
		if l := lookup(s.resets, UID(key[0]), compareReset); l != nil {
			return l.row(), true
		}
		return row.Row{}, false
	},
}

func (l *resetLink) row() row.Row {
	r := numberRow(resetLinkTable, uint64(l.account), uint64(l.by), uint64(l.expires))
	r.Values[3] = row.S(string(l.hash[:]))
	return r
}

// loadReset leaves roles and suspensions to checkResets: they are loaded after all tables.
func (s *State) loadReset(v []row.Value) error {
	l := &resetLink{account: UID(v[0].Int), by: UID(v[1].Int), expires: v[2].Int}
	copy(l.hash[:], v[3].Str)
	if len(v[3].Str) != len(l.hash) || l.hash == (InviteHash{}) {
		return fmt.Errorf("the reset link of account %d has no hash", v[0].Int)
	}
	s.putReset(l)
	return nil
}

func (s *State) checkResets() error {
	for _, l := range s.resets {
		if a := s.byUID(l.account); a == nil || a.ended != 0 || a.suspended {
			return fmt.Errorf("a reset link for account %d, which cannot log in", l.account)
		}
		if by := s.byUID(l.by); l.by != 0 && (by == nil || !by.admin || by.suspended) {
			return fmt.Errorf("a reset link made by account %d, which may not make one", l.by)
		}
	}
	return nil
}

// resets keeps the links whose accounts and makers stand. Roles and suspensions are still rows by then.
func (m *mender) resets(rows []row.Row) {
	is := func(prefix string, uid UID) bool {
		return slices.ContainsFunc(m.by[settingTable], func(r row.Row) bool {
			return compareSettings(r, flagRow(prefix, uid, true)) == 0
		})
	}
	active := func(uid UID) bool {
		a := m.s.byUID(uid)
		return a != nil && a.ended == 0 && !is(suspendedPrefix, uid)
	}
	salvagedAtTeams((*State).loadReset)(m, slices.DeleteFunc(slices.Clone(rows), func(r row.Row) bool {
		by := UID(r.Values[1].Int)
		return !active(UID(r.Values[0].Int)) || (by != 0 && !(active(by) && is(rolePrefix, by)))
	}))
}
