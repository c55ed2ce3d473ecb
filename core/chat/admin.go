package chat

import (
	"slices"
	"strings"
)

// An administrator is an account with that role. An operator is whoever runs a server, and has no account.

type (
	// SetRole makes an account an administrator or a member.
	SetRole struct {
		Name  string
		Admin bool
	}
	// Suspend closes the devices of an account and refuses its logins. Messages to it are queued.
	Suspend struct{ Name string }
	// Resume lets a suspended account log in again.
	Resume struct{ Name string }
	// ResetPassword gives an account the credential in the evidence, and closes its devices.
	ResetPassword struct{ Name string }

	// SetPassword is an operator's ResetPassword. It brings the credential itself.
	SetPassword struct{ Name, Hash string }
	// DeleteUser is an operator's DeleteAccount. It does nothing if the account is deleted already, and spares a namesake.
	DeleteUser struct {
		Name string
		UID  UID
		Date int64 // the operator's: a leader that no client calls does not know the date
	}

	// ByOperator is the leader's: a command of an operator. These are numbered 1, 2, 3, … in the whole cluster, and only the
	// next number has an effect. So a copy that comes late cannot undo a later command.
	ByOperator struct {
		Seq     uint64
		Command Command // see OperatorMay
	}
)

func (SetRole) isCommand()       {}
func (Suspend) isCommand()       {}
func (Resume) isCommand()        {}
func (ResetPassword) isCommand() {}
func (SetPassword) isCommand()   {}
func (DeleteUser) isCommand()    {}
func (ByOperator) isCommand()    {}

// OperatorMay says whether a command can stand in a ByOperator. Giving such a command twice in a row must do no harm: an
// operator who got no answer repeats it. One that closes devices must also be made known to the judge of histories.
func OperatorMay(cmd Command) bool {
	switch cmd.(type) {
	case CreateInvite, SetRole, Suspend, Resume, SetPassword, DeleteUser, Set:
		return true
	}
	return false
}

// OperatorSeq is the number of the last command of an operator, 0 if there was none.
func (s *State) OperatorSeq() uint64 { return s.operatorSeq }

func (s *State) byOperator(at Stamp, c ByOperator, out *Outcome) {
	if c.Seq != s.operatorSeq+1 {
		out.Result.Code = Retry
		return
	}
	s.operatorSeq++
	s.change(settingRow(operatorSeqName, int64(s.operatorSeq)))
	s.administer(at, 0, c.Command, Evidence{}, out)
}

func (s *State) byAdmin(at Stamp, caller *account, cmd Command, ev Evidence, out *Outcome) {
	if !caller.admin {
		out.Result.Code = NotAdmin
		return
	}
	s.administer(at, caller.uid, cmd, ev, out)
}

// administer executes a command of the administrator by, or of an operator if that is 0.
func (s *State) administer(at Stamp, by UID, cmd Command, ev Evidence, out *Outcome) {
	switch c := cmd.(type) {
	case CreateInvite:
		out.Result.Code = s.createInvite(at, by, c)
	case SetRole:
		if a := s.target(by, c.Name, out); a != nil {
			s.setAdmin(a, c.Admin)
		}
	case Suspend:
		if a := s.target(by, c.Name, out); a != nil {
			s.setSuspended(a, true)
			s.closeAll(a, nil, DeviceClosed, out)
		}
	case Resume:
		if a := s.target(by, c.Name, out); a != nil {
			s.setSuspended(a, false)
		}
	case ResetPassword:
		if a := s.target(by, c.Name, out); a != nil {
			a.hash, a.version = ev.Hash, at.Index
			s.touch(a)
			s.closeAll(a, nil, DeviceClosed, out)
		}
	case SetPassword:
		s.administer(at, by, ResetPassword{c.Name}, Evidence{Hash: strings.Clone(c.Hash)}, out)
	case DeleteUser:
		s.deleteUser(at, c, out)
	case Set:
		s.set(at, c, out)
	}
}

func (s *State) deleteUser(at Stamp, c DeleteUser, out *Outcome) {
	a := s.names[fold(c.Name)]
	if a == nil || a.uid != c.UID {
		if _, deleted := s.deleted[fold(c.Name)]; !deleted {
			out.Result.Code = NoSuchUser
		}
		return
	}
	out.Result.UID, at.Date = a.uid, c.Date
	s.setSuspended(a, false)
	s.endAccount(at, a, out)
}

// target finds the account that a command names, or refuses. It is never the caller's own: the last administrator would be
// locked out, and a device could change its password without knowing it.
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
}

func (s *State) setSuspended(a *account, suspended bool) {
	if a.suspended == suspended {
		return
	}
	a.suspended = suspended
	s.change(flagRow(suspendedPrefix, a.uid, suspended))
	s.endInvitesOf(a)
}

// Account is what an operator sees of an account.
type Account struct {
	Name      string `json:"name"`
	UID       UID    `json:"uid"`
	Admin     bool   `json:"admin"`
	Suspended bool   `json:"suspended"`
	Devices   int    `json:"devices"` // logged in, and not fenced
	Online    bool   `json:"online"`  // one of them holds a lease
	Queued    uint64 `json:"queued"`
}

// Accounts lists up to limit accounts by name, from the given one on.
func (s *State) Accounts(from string, limit int) (list []Account) {
	i, _ := slices.BinarySearchFunc(s.byKey, fold(from), compareKey)
	for _, a := range s.byKey[i:min(i+limit, len(s.byKey))] {
		shown := Account{Name: a.name, UID: a.uid, Admin: a.admin, Suspended: a.suspended, Online: a.holder() != nil, Queued: a.queued()}
		for _, d := range a.devices {
			if !s.fenced(d) {
				shown.Devices++
			}
		}
		list = append(list, shown)
	}
	return list
}
