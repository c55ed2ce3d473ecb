package chat

import (
	"slices"
	"strings"
)

// An administrator is an account with that role. An operator is whoever runs a server, and has no account.

// audited is a command of an administrator or an operator. The server's log tells of each.
type audited interface {
	Command
	audit(out *Outcome) string
}

// Audit says what an administrator or an operator did with a command that had this outcome: "suspended eve". It is
// empty for other commands, and for one that was refused or had nothing to do.
func Audit(cmd Command, out *Outcome) string {
	if c, ok := cmd.(audited); ok && out.Result.Code == OK {
		return c.audit(out)
	}
	return ""
}

func roleName(admin, guest bool) string {
	switch {
	case admin:
		return "admin"
	case guest:
		return "guest"
	}
	return "member"
}

// roleLevel is the feature level that a command needs which gives a role.
func roleLevel(guest bool) uint8 {
	if guest {
		return Teams
	}
	return Administrators
}

// by is the administrator who gives a command, or 0 for an operator.
func (x execution) by() UID {
	if x.device == nil {
		return 0
	}
	return x.caller().uid
}

// SetRole makes an account an administrator, a guest, or with neither a member. It stays in its rooms, but see
// dismissFromWarningRooms.
type SetRole struct {
	Name  string
	Admin bool
	Guest bool
}

func (c SetRole) info() Info {
	return Info{Kind: 11, Name: "setrole", Level: roleLevel(c.Guest), From: FromAdmins | FromOperators, Rate: Unlimited}
}

func (c SetRole) appendTo(b []byte) []byte {
	return appendLater(appendFlag(appendText(b, c.Name), c.Admin), byte(bit(c.Guest)))
}

func (SetRole) decode(r *reader) Command {
	return SetRole{Name: r.text(), Admin: r.flag(), Guest: r.later(1) != 0}
}

func (c SetRole) apply(s *State, x execution) {
	if c.Admin && c.Guest {
		x.out.Result.Code = NotAllowed
		return
	}
	if a := s.target(x.by(), c.Name, x.out); a != nil {
		wasAdmin := a.admin
		s.setAdmin(a, c.Admin)
		if !c.Admin {
			s.dismissFromWarningRooms(x)
		}
		wasGuest := a.isGuest()
		s.setGuest(a, c.Guest)
		if wasGuest {
			s.giveTimeToLink(x.at, a)
		}
		if !wasAdmin {
			s.repeatWarnings(x, a)
		}
	}
}

func (c SetRole) audit(*Outcome) string {
	return "gave " + c.Name + " the role " + roleName(c.Admin, c.Guest)
}

// Suspend closes the devices of an account and refuses its logins. Messages to it are queued.
type Suspend struct{ Name string }

func (Suspend) info() Info {
	return Info{
		Kind: 12, Name: "suspend", Level: Administrators, From: FromAdmins | FromOperators, Rate: Unlimited,
		WhenDiskIsShort: true,
	}
}

func (c Suspend) appendTo(b []byte) []byte { return appendText(b, c.Name) }

func (Suspend) decode(r *reader) Command { return Suspend{Name: r.text()} }

func (c Suspend) apply(s *State, x execution) {
	if a := s.target(x.by(), c.Name, x.out); a != nil {
		s.setSuspended(a, true)
		s.closeAll(a, nil, DeviceClosed, x.out)
	}
}

func (c Suspend) audit(*Outcome) string { return "suspended " + c.Name }

// Resume lets a suspended account log in again.
type Resume struct{ Name string }

func (Resume) info() Info {
	return Info{Kind: 13, Name: "resume", Level: Administrators, From: FromAdmins | FromOperators, Rate: Unlimited}
}

func (c Resume) appendTo(b []byte) []byte { return appendText(b, c.Name) }

func (Resume) decode(r *reader) Command { return Resume{Name: r.text()} }

func (c Resume) apply(s *State, x execution) {
	if a := s.target(x.by(), c.Name, x.out); a != nil && a.suspended {
		s.setSuspended(a, false)
		s.repeatWarnings(x, a)
	}
}

func (c Resume) audit(*Outcome) string { return "resumed " + c.Name }

// ResetPassword gives an account the credential in the evidence, and closes its devices. From level Teams
// on its invites end.
type ResetPassword struct{ Name string }

func (ResetPassword) info() Info {
	return Info{Kind: 14, Name: "resetpassword", Level: Administrators, From: FromAdmins,
		Rate: Unlimited, SetsPassword: true}
}

func (c ResetPassword) appendTo(b []byte) []byte { return appendText(b, c.Name) }

func (ResetPassword) decode(r *reader) Command { return ResetPassword{Name: r.text()} }

func (c ResetPassword) apply(s *State, x execution) {
	if a := s.target(x.by(), c.Name, x.out); a != nil && a.program {
		x.out.Result = Result{Code: IsBot}
	} else if a != nil && s.isLinked(a) {
		x.out.Result = Result{Code: CompanySignIn}
	} else if a != nil {
		s.setPassword(x.at, a, x.evidence.Hash)
		s.closeAll(a, nil, DeviceClosed, x.out)
		s.Mail().revokeAddress(x, a) // whoever stole the old password may have added it
	}
}

func (c ResetPassword) audit(*Outcome) string { return "reset the password of " + c.Name }

// SetPassword is an operator's ResetPassword. It brings the credential itself.
type SetPassword struct{ Name, Hash string }

func (SetPassword) info() Info {
	return Info{Kind: 41, Name: "setpassword", Level: Members, From: FromOperators, Rate: Unlimited}
}

func (c SetPassword) appendTo(b []byte) []byte { return appendText(appendText(b, c.Name), c.Hash) }

func (SetPassword) decode(r *reader) Command { return SetPassword{Name: r.text(), Hash: r.text()} }

func (c SetPassword) apply(s *State, x execution) {
	x.evidence.Hash = strings.Clone(c.Hash)
	ResetPassword{c.Name}.apply(s, x)
}

func (c SetPassword) audit(out *Outcome) string { return ResetPassword{c.Name}.audit(out) }

// DeleteUser is an operator's DeleteAccount. It does nothing if the account is deleted already, and spares a namesake.
type DeleteUser struct {
	Name string
	UID  UID
	Date int64 // the operator's: a leader that no client calls does not know the date
}

func (DeleteUser) info() Info {
	return Info{Kind: 42, Name: "deleteuser", Level: Members, From: FromOperators, Rate: Unlimited}
}

func (c DeleteUser) appendTo(b []byte) []byte {
	return appendNumber(appendNumber(appendText(b, c.Name), uint64(c.UID)), zigzag(c.Date))
}

func (DeleteUser) decode(r *reader) Command {
	return DeleteUser{Name: r.text(), UID: UID(r.number()), Date: unzigzag(r.number())}
}

func (c DeleteUser) apply(s *State, x execution) { s.deleteUser(x.at, c, x.out) }

func (DeleteUser) audit(out *Outcome) string {
	if out.Name == "" {
		return ""
	}
	return "deleted " + out.Name
}

func (s *State) deleteUser(at Stamp, c DeleteUser, out *Outcome) {
	a := s.names[fold(c.Name)]
	if a == nil || a.uid != c.UID {
		if _, deleted := s.deleted[fold(c.Name)]; !deleted {
			out.Result.Code = NoSuchUser
		}
		return
	}
	out.Result.UID = a.uid
	at.Date = c.Date
	s.removeAccount(at, a, out)
}

// removeAccount ends somebody else's account. The hooks of one that is suspended end with it, or they
// could write again.
func (s *State) removeAccount(at Stamp, a *account, out *Outcome) {
	s.endHooks(func(p *program) bool { return a.suspended && p.maker == a.uid })
	s.setSuspended(a, false)
	s.endAccount(at, a, out)
}

// target finds the account that a command names, or refuses. It is never the caller's own: the last administrator would
// be locked out, and a device could change its password without knowing it.
func (s *State) target(by UID, name string, out *Outcome) *account {
	a := s.names[fold(name)]
	switch {
	case a == nil:
		out.Result.Code = NoSuchUser
	case a.uid == by:
		out.Result.Code = Yourself
	default:
		out.Result.UID = a.uid
		return a
	}
	return nil
}

func (s *State) setAdmin(a *account, admin bool) {
	if a.admin == admin {
		return
	}
	a.admin = admin
	s.change(flagRow(rolePrefix, a.uid, admin))
	s.endInvitesOf(a)
	s.endResets(a, false)
}

func (s *State) setSuspended(a *account, suspended bool) {
	if a.suspended == suspended {
		return
	}
	s.grants.removeAll(s, a)
	s.dropToken(a.uid)
	s.Mail().cancelLinks(a)
	if !suspended {
		s.refused.removeAll(s, a)
	}
	a.suspended = suspended
	s.change(flagRow(suspendedPrefix, a.uid, suspended))
	s.endInvitesOf(a)
	s.endResets(a, true)
}

// Account is what operators and administrators see of an account.
type Account struct {
	Name      string `json:"name"`
	UID       UID    `json:"uid"`
	Admin     bool   `json:"admin"`
	Suspended bool   `json:"suspended"`
	Devices   int    `json:"devices"` // logged in, and not fenced
	Online    bool   `json:"online"`  // one of them holds a lease
	Queued    uint64 `json:"queued"`
	Recreated int64  `json:"recreated_ms,omitempty"` // date at which an earlier account of this name was deleted
	Guest     bool   `json:"guest,omitempty"`
	Bot       bool   `json:"bot,omitempty"`
	HasToken  bool   `json:"has_token,omitempty"` // it is a bot that can log in
	Unclaimed bool   `json:"unclaimed,omitempty"` // it is a person's, and has no password yet

	// TokenHolder is who got a bot's token: a name as it is shown, or "an operator". It is not known of a token from
	// below level Upkeep.
	TokenHolder string `json:"token_holder,omitempty"`
	FileBytes   int64  `json:"file_bytes,omitempty"` // what counts against file-quota

	Linked  bool `json:"linked,omitempty"`  // it signs in through the provider
	Removed bool `json:"removed,omitempty"` // the provider has ended its sign-in, and there was none since

	App         bool   `json:"app,omitempty"` // it has an authenticator app
	Passkeys    int    `json:"passkeys,omitempty"`
	PasskeyHost string `json:"passkey_host,omitempty"` // the name at which the newest one works

	OutsideRules bool `json:"outside_rules,omitempty"` // it is linked, and no allowed domain or group has admitted it

	InDoubt bool `json:"in_doubt,omitempty"` // the last renewal of its company sign-in has failed

	// These are for bots.
	Options     BotOptions `json:"settings,omitzero"`
	LastRefusal BotRefusal `json:"last_refusal,omitzero"`
	GivenUp     GivenUp    `json:"given_up,omitzero"`

	Email string `json:"email,omitempty"` // see Email.Address
}

func (s *State) isUnclaimed(a *account) bool {
	return a.ended == 0 && a.hash == "" && !a.program && !s.settings.OpenAuth
}

// Accounts lists up to limit accounts by name, from the given one on.
func (s *State) Accounts(from string, limit int) (list []Account) {
	i, _ := slices.BinarySearchFunc(s.byKey, fold(from), compareKey)
	for _, a := range s.byKey[i:min(i+limit, len(s.byKey))] {
		shown := Account{Name: a.name, UID: a.uid, Admin: a.admin, Suspended: a.suspended, Online: a.holder() != nil,
			Queued: a.queued()}
		shown.Recreated = a.recreated
		shown.Guest = a.isGuest()
		shown.Bot = a.program
		shown.HasToken = a.program && a.hash != ""
		shown.Unclaimed = s.isUnclaimed(a)
		shown.TokenHolder = s.tokenHolder(a)
		shown.Options = s.BotOptions(a.uid)
		shown.LastRefusal = s.botRecord(a.uid).refusal
		shown.GivenUp = s.deliveryRecord(a.uid).givenUp
		a.factors().describe(&shown)
		link, linked := s.linkOf(a)
		shown.Linked = linked
		shown.Removed = s.isKnownRemoved(link)
		shown.OutsideRules = linked && !link.matched && !s.provider.Passes(Claims{})
		shown.InDoubt = s.isInDoubt(a)
		shown.Email = s.Mail().Email(a.uid).Address
		shown.FileBytes = s.files.bytesOf[a.uid]
		for _, d := range a.devices {
			if !s.fenced(d) {
				shown.Devices++
			}
		}
		list = append(list, shown)
	}
	return list
}
