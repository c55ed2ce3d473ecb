package chat

import "parley/core/chat/internal/codec"

// A restored cluster must be confirmed before it uses the external resources that it has inherited.
//
// Operators test restores next to the live cluster, and a backup contains that cluster's bucket, domain, push
// subscriptions and SSO refresh tokens. A test cluster that used them could delete the live cluster's files, notify
// users twice or invalidate tokens by rotating them.
//
// Each of these features therefore records the epoch or log position at which it was configured. A restored cluster has
// a new epoch and knows where its inherited log ends, so it can recognise inherited settings without any change to the
// backup. Until ConfirmRestore updates those records, it only reads the bucket, orders no certificates, refreshes no
// SSO tokens and sends no notifications. It also holds inherited scheduled messages. Any new feature with effects
// outside the cluster must wait for the confirmation too.

// restores holds the state that is kept only so that a restore can compare it with a backup.
type restores struct {
	s *State

	deletedRoomAccess rowSet[roomAccess]
}

// ConfirmRestore is an operator's confirmation that a restored cluster replaces the cluster that it was restored from.
type ConfirmRestore struct {
	Epoch uint64 // epoch of the restored cluster
}

func (ConfirmRestore) info() Info {
	return Info{Kind: 48, Name: "confirmrestore", Level: Teams, From: FromOperators, Rate: Unlimited,
		WhenDiskIsShort: true}
}

func (c ConfirmRestore) fields(v *codec.Visitor) Command {
	v.Number(&c.Epoch)
	return c
}

func (ConfirmRestore) audit(*Outcome) string {
	return "confirmed that this cluster replaces the one that it was restored from"
}

func (c ConfirmRestore) apply(s *State, x execution) {
	SetBucket{URL: s.files.Bucket().URL, Epoch: c.Epoch}.apply(s, x)
	s.notifications.confirmWebPush(c.Epoch, x.out)
	s.sso.confirmProvider(c.Epoch)
	s.mail.confirmRestore(c.Epoch)
	s.schedules.confirmRestore(x.at, c.Epoch)
	if s.certificates.domain != nil {
		next := s.certificates.domain.Clone()
		next.Since = x.at.Index
		s.certificates.putDomain(next)
	}
}
