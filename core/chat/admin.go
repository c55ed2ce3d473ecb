package chat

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
func (ByOperator) isCommand()    {}

// OperatorMay says whether a command can stand in a ByOperator. Giving such a command twice in a row must do no harm: an
// operator who got no answer repeats it. One that closes devices must also be made known to the judge of histories, which
// sees no operators.
func OperatorMay(cmd Command) bool {
	switch cmd.(type) {
	case CreateInvite, SetRole:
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
	}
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
