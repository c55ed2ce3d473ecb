package chat

// NamesakeDeletionDate returns the deletion date of an earlier account with the same name if viewer might confuse the two accounts,
// and otherwise 0.
//
// Deleting an account removes its memberships, so it is unknown who shared a room with it. The warning therefore
// applies to every user who is older than the new account, until that user writes to it. Messages from the new account
// do not clear the warning, because an impostor could write first.
func (s *State) NamesakeDeletionDate(viewer, account UID) int64 {
	a := s.byUID(viewer)
	other := s.byUID(account)
	if a == nil || !other.isLiving() || other.recreated == 0 || viewer >= account {
		return 0
	}
	if c := s.pairs[pairOf(viewer, account)]; c != nil && c.mayHaveWritten(a) {
		return 0
	}
	return other.recreated
}

// mayHaveWritten reports whether an account has written in this direct conversation, or may have. The authors of
// messages from before feature level Rooms are unknown.
func (c *conversation) mayHaveWritten(a *account) bool {
	unknown := c.marks == nil && c.last > c.notedAuthors()
	return unknown || len(c.markOf(c.sideOf(a), 1).own) > 0
}
