package chat

import "slices"

// Clone makes a state that is equal to s, with the same changes to flush, and shares nothing with it
// that changes.
func (s *State) Clone() *State {
	c := NewSized(s.settings, s.sizes)
	for t := range hotTables {
		t.clone(c, s)
	}
	c.changed.rows = slices.Clone(s.changed.rows)
	return c
}

func (s *State) cloneSettings(from *State) {
	s.level, s.longestBody = from.level, from.longestBody
	s.invites.all, s.admin.operatorSeq = slices.Clone(from.invites.all), from.admin.operatorSeq
	s.changed.level, s.changed.blocks = from.changed.level, slices.Clone(from.changed.blocks)
	s.changed.admin = slices.Clone(from.changed.admin)
}

// cloneAccounts also copies their feeds, devices and blocks.
func (s *State) cloneAccounts(from *State) {
	for _, a := range from.accounts {
		s.cloneAccount(a)
	}
	for _, a := range from.byKey {
		s.byKey = append(s.byKey, s.byUID(a.uid))
	}
	for _, a := range from.accounts {
		for _, other := range a.extras().blocked {
			s.addBlock(s.byUID(a.uid), s.byUID(other.uid))
		}
	}
	for _, a := range from.changed.accounts {
		s.changed.accounts = append(s.changed.accounts, s.byUID(a.uid))
	}
}

func (s *State) cloneAccount(a *account) {
	twin := *a
	twin.devices, twin.conversations, twin.extra = nil, nil, nil
	twin.rooms, twin.roomsDeferred = nil, 0
	twin.tail = slices.Clone(a.tail)
	s.accounts = append(s.accounts, &twin)
	if a.ended != 0 {
		twin.editExtras().endedDate = a.extras().endedDate
		s.noteDeleted(a)
		return
	}
	s.names[a.key] = &twin
	for _, d := range a.devices {
		own := *d
		own.owner, own.lease = &twin, lease{}
		s.addDevice(&own)
	}
}

func (s *State) cloneMailboxes(from *State) {
	for d := from.leases.first; d != nil; d = d.lease.next {
		twin := s.devices[d.id]
		twin.lease.until = d.lease.until
		s.leases.add(twin)
	}
	for _, a := range from.changed.mailboxes {
		s.changed.mailboxes = append(s.changed.mailboxes, s.byUID(a.uid))
	}
}

func (s *State) cloneDevices(from *State) { s.changed.devices = slices.Clone(from.changed.devices) }

func (s *State) cloneConversations(from *State) {
	for _, c := range from.conversations {
		twin := *c
		twin.places, twin.marks, twin.erased = slices.Clone(c.places), nil, nil
		twin.members = [2]*account{s.byUID(c.members[0].uid), s.byUID(c.members[1].uid)}
		s.addConversation(&twin)
	}
	for _, c := range from.changed.conversations {
		s.changed.conversations = append(s.changed.conversations, s.byID[c.id])
	}
}
