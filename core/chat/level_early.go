package chat

// LevelNeededToReject returns Level13 for a client's command that is rejected or harmless from that feature level on,
// but that the rules of an earlier level would let do harm. Otherwise it returns FirstLevel. Apply cannot change those
// rules, so the leader keeps such a command out of the log until the level is raised.
//
// uid is the caller's account, or 0 for a new device. invite is the hash of the code that came with a Signup.
func (s *State) LevelNeededToReject(uid UID, cmd Command, invite InviteHash) uint8 {
	if s.level < Level13 && s.isUnsafeBeforeSafeDefaults(s.byUID(uid), cmd, invite) {
		return Level13
	}
	return FirstLevel
}

func (s *State) isUnsafeBeforeSafeDefaults(caller *account, cmd Command, invite InviteHash) bool {
	switch c := cmd.(type) {
	case Signup: // a stranger without an invite must not learn which names were deleted
		isInvited := s.findInvite(invite) >= 0
		return (isInvited || !s.holdsNames()) && s.isNameOnlyFreeBeforeSafeDefaults(c.Name, isInvited)
	case CreateBot:
		return caller != nil && caller.admin && s.isNameOnlyFreeBeforeSafeDefaults(c.Name, false)
	case DismissReport:
		return caller != nil && caller.admin && s.isReportedAuthor(caller, c.In, c.Seq)
	case RemoveMessage:
		return caller != nil && s.isReportedAuthor(caller, c.In, c.Seq) && s.mayRemove(caller, c.In, c.Seq)
	}
	return false
}

func (s *State) isNameOnlyFreeBeforeSafeDefaults(name string, isInvited bool) bool {
	return s.refuseNewName(Level12, name).Code == OK && s.refuseSignupName(Level13, name, isInvited).Code != OK
}

func (s *State) isReportedAuthor(a *account, in Where, seq uint64) bool {
	r := s.reportOn(s.reportedConversation(a, in), seq)
	return r != nil && r.author == a.uid
}

func (s *State) mayRemove(a *account, in Where, seq uint64) bool {
	_, code := s.viewForModeration(s.level, a, in, seq)
	return code == OK
}
