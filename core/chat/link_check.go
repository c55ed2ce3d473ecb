package chat

// LinkKind says what the secret code of a link is for.
type LinkKind uint8

// The kinds of links that work without signing in first.
const (
	InviteLink LinkKind = iota + 1
	ResetLink           // includes personal invites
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
		i := s.invites.findInvite(l.Hash)
		return i >= 0 && now < s.invites.all[i].expires
	case ResetLink:
		return s.auth.HasReset(l.Name, l.Hash, now)
	case RescueLink:
		return s.auth.accountWithGrant(l.Name, ByRescue, l.Hash, now) != nil
	}
	return false
}
