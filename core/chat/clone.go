package chat

import (
	"slices"

	"parley/core/row"
)

// Clone makes a state that is equal to s, with the same changes to flush, and shares nothing with it
// that changes.
func (s *State) Clone() *State {
	c := New(s.settings)
	c.level, c.longestBody = s.level, s.longestBody
	c.invites, c.operatorSeq = slices.Clone(s.invites), s.operatorSeq
	for _, a := range s.accounts {
		c.cloneAccount(a)
	}
	for _, a := range s.byKey {
		c.byKey = append(c.byKey, c.byUID(a.uid))
	}
	for _, a := range s.accounts {
		for _, other := range a.extras().blocked {
			c.addBlock(c.byUID(a.uid), c.byUID(other.uid))
		}
	}
	for d := s.leases.first; d != nil; d = d.lease.next {
		twin := c.devices[d.id]
		twin.lease.until = d.lease.until
		c.leases.add(twin)
	}
	for _, conv := range s.conversations {
		twin := *conv
		twin.places, twin.marks = slices.Clone(conv.places), nil
		twin.members = [2]*account{c.byUID(conv.members[0].uid), c.byUID(conv.members[1].uid)}
		c.addConversation(&twin)
	}
	s.roomRows(func(r row.Row) {
		if err := c.loadRoomRow(r.Table, r.Values); err != nil {
			panic("chat: clone: " + err.Error())
		}
	})
	c.cloneChanges(&s.changed)
	return c
}

func (s *State) cloneAccount(a *account) {
	twin := *a
	twin.devices, twin.conversations, twin.extra = nil, nil, nil
	twin.rooms, twin.roomsDeferred = nil, 0
	twin.tail = slices.Clone(a.tail)
	s.accounts = append(s.accounts, &twin)
	if a.ended != 0 {
		twin.editExtras().endedDate = a.extras().endedDate
		s.deleted[a.key] = a.extras().endedDate
		return
	}
	s.names[a.key] = &twin
	for _, d := range a.devices {
		own := *d
		own.owner, own.lease = &twin, lease{}
		s.addDevice(&own)
	}
}

func (s *State) cloneChanges(of *changes) {
	s.changed.level, s.changed.blocks = of.level, slices.Clone(of.blocks)
	s.changed.rooms = slices.Clone(of.rooms)
	s.changed.admin = slices.Clone(of.admin)
	for _, a := range of.accounts {
		s.changed.accounts = append(s.changed.accounts, s.byUID(a.uid))
	}
	for _, a := range of.mailboxes {
		s.changed.mailboxes = append(s.changed.mailboxes, s.byUID(a.uid))
	}
	s.changed.devices = slices.Clone(of.devices)
	for _, c := range of.conversations {
		s.changed.conversations = append(s.changed.conversations, s.byID[c.id])
	}
}
