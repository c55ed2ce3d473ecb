package chat

// This file recovers accounts, event feeds and devices from a corrupt store. See Salvage.

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"parley/core/chat/internal/chars"
	"parley/core/row"
)

// salvageAccounts loads the surviving account rows, and creates placeholders for missing accounts that other rows refer
// to.
func (m *mender) salvageAccounts(rows []row.Row) {
	l := loader{s: m.s}
	for _, r := range slices.Backward(rows) { // if two accounts share a name, the later one keeps it
		if l.account(r.Values) != nil {
			r.Values = slices.Clone(r.Values)
			r.Column("epoch").Int = 0
			r.Column("version").Int = 0
			r.Column("hash").Str = ""
			r.Column("ended").Int = int64(m.surviving.Applied)
			_ = l.account(r.Values) // loading a deleted account never fails
		}
	}
	slices.SortFunc(m.s.accounts, byUID)
	for _, id := range m.conversationIDs {
		t := m.salvagedByID[id]
		if t.row != nil {
			t.members = []UID{UID(t.row.Column("low").Int), UID(t.row.Column("high").Int)}
		}
		slices.Sort(t.members)
		if t.row == nil {
			t.members = slices.Compact(t.members)
		}
		for _, uid := range t.members {
			m.accountOrPlaceholder(uid)
		}
	}
	for _, r := range m.rowsByTable[mailboxTable] {
		m.accountOrPlaceholder(UID(keyOf(r)[0]))
	}
	for _, r := range m.rowsByTable[deviceTable] {
		m.accountOrPlaceholder(UID(r.Column("account").Int))
	}
}

// accountOrPlaceholder returns the account with this UID. If its row is lost, it creates a deleted placeholder account.
func (m *mender) accountOrPlaceholder(uid UID) *account {
	if a := m.s.byUID(uid); a != nil {
		return a
	}
	a := &account{uid: uid, name: fmt.Sprintf("lost-%d", uid), ended: max(m.surviving.Applied, uint64(uid)+1)}
	a.key = chars.Fold(a.name)
	m.s.accounts = insert(m.s.accounts, a, uid, compareUID)
	m.reportLoss(LostData{Kind: LostAccount, Account: a.name})
	return a
}

// salvageMailboxes recovers the accounts' event feeds from a corrupt store. An incomplete feed restarts empty, above
// any event number that it may have used.
func (m *mender) salvageMailboxes(rows []row.Row) {
	slices.SortFunc(m.s.byKey, func(a, b *account) int { return compareKey(a, b.key) })
	l := loader{s: m.s}
	has := map[UID]bool{}
	for _, r := range rows {
		if l.mailbox(r.Values) == nil {
			has[UID(keyOf(r)[0])] = true
		}
	}
	m.leases = l.leases
	for _, a := range m.s.byKey {
		blocks := m.feeds[a.uid]
		whole := has[a.uid]
		for b := a.floor / blockEvents; whole && b < a.length/blockEvents; b++ {
			_, whole = blocks[b]
		}
		if !whole {
			m.restartFeed(a, blocks)
			continue
		}
		for b := a.floor / blockEvents; b < a.length/blockEvents; b++ {
			m.diskRows = append(m.diskRows, blocks[b])
		}
	}
}

func (m *mender) restartFeed(a *account, blocks map[uint64]row.Row) {
	n := a.length
	for _, b := range slices.Sorted(maps.Keys(blocks)) {
		n = max(n, (b+1)*blockEvents)
	}
	for _, id := range m.conversationIDs {
		if t := m.salvagedByID[id]; slices.Contains(t.members, a.uid) {
			n += t.last // each message may have had its own event
		}
	}
	if m.s.level >= Rooms { // joins and edits also produce events
		n += m.surviving.Applied
	}
	n = (n/feedBlock + 1) * feedBlock
	a.length = n
	a.cursor = n
	a.floor = n
	a.tail = nil
	m.accountsWithLostFeeds = append(m.accountsWithLostFeeds, a)
	m.reportLoss(LostData{Kind: LostFeed, Account: a.name})
}

// salvageDevices salvages the devices of live accounts, and their leases.
func (m *mender) salvageDevices(rows []row.Row) {
	s := m.s
	l := loader{s: m.s}
	for _, r := range rows {
		_ = l.device(r.Values) // a device with an invalid row has to sign in again
	}
	for _, a := range s.byKey {
		for _, d := range slices.Clone(a.devices) {
			a.epoch = max(a.epoch, d.epoch)
			d.cursor = min(d.cursor, a.cursor)
			if s.settings.MultiLogin {
				d.cursor = max(d.cursor, a.floor)
			}
		}
	}
	var held []*device
	for _, of := range m.leases {
		const size = len(DeviceID{}) + 8
		for b := of.bytes; len(b) >= size; b = b[size:] {
			one, err := s.leasesOf(leasesOf{of.owner, b[:size]})
			if err == nil && !s.fenced(one[0]) {
				held = append(held, one[0])
			}
		}
	}
	slices.SortFunc(held, func(a, b *device) int {
		return cmp.Or(cmp.Compare(a.lease.until, b.lease.until), compareDevice(a, b.id))
	})
	for _, d := range held {
		s.leases.add(d)
	}
}
