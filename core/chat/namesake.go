package chat

// Namesake says whether viewer may mistake an account for an earlier one of the same name. If so, it gives the date at
// which that one was deleted, and otherwise 0.
//
// Memberships end with an account, so nobody knows who shared a room with the earlier one. Therefore everybody counts
// who was here before the new account, until they write to it. What the new account writes does not count: it could say
// "hello" first.
func (s *State) Namesake(viewer, account UID) int64 {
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

// mayHaveWritten says whether a has written in c. The authors of messages from before level Rooms are not known.
func (c *conversation) mayHaveWritten(a *account) bool {
	unknown := c.marks == nil && c.last > c.notedAuthors()
	return unknown || len(c.markOf(c.sideOf(a), 1).own) > 0
}
