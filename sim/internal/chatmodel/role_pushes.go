package chatmodel

import (
	"parley/core/chat"
	"parley/core/replica"
)

// checkRolePushes checks that a feed is notified of each entry in the current step that changes a role which its
// device shows.
func (s *Server) checkRolePushes(f *observedFeed) {
	for pos := max(s.appliedBefore, f.grantedAt) + 1; pos <= s.applied && f.Live; pos++ {
		tells := func(p *replica.Push) bool { return p.NotifyChanged && uint64(p.Pos.Index) == pos }
		if s.model.changesShownRole(f.device.Account, pos) && !s.hasPush(f, tells) {
			s.reportFeedViolation(f, "did not notify a device that a role changed", pos, "nothing", "a push")
		}
	}
}

// changesShownRole reports whether the entry at a log position changes a role that a viewer must be told about.
func (m *Model) changesShownRole(viewer *Account, pos uint64) bool {
	e := m.entry(pos)
	if e == nil || e.result.Code != chat.OK {
		return false
	}
	cmd := e.command
	if by, ok := cmd.(chat.ByOperator); ok {
		cmd = by.Command
	}
	switch c := cmd.(type) {
	case chat.SetRole:
		a := m.Account(e.result.UID)
		isChanged := a.admin.at(pos-1) != a.admin.at(pos) || a.guest.at(pos-1) != a.guest.at(pos)
		return isChanged && (viewer == a || viewer.admin.at(pos))
	case chat.ChangeRoom:
		if c.Op != chat.SetMemberRole {
			return false
		}
		v := m.findRoom(chat.Where{ID: e.result.Conversation}, pos)
		a := m.Account(e.result.UID)
		isMember := func(a *Account) bool { return v.Member(a, pos) != nil }
		isSmall := count(m.accounts, isMember) <= m.sizes.SignalledMembers
		isTold := isSmall || viewer == a || v.ownedBy(viewer, pos)
		return v.ownedBy(a, pos-1) != v.ownedBy(a, pos) && isMember(viewer) && isTold
	}
	return false
}
