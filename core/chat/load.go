package chat

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"slices"
	"strings"

	"parley/core/chat/internal/chars"
	"parley/core/row"
)

// Load replaces the state by what its hot rows say: all of them, table by table in the order of
// Tables, by key, as a store gives them. Without rows of settings those given to New stay: such a
// store holds nothing yet. After an error the state is of no use.
func (s *State) Load(rows []row.Row) error {
	if these, _ := split(rows, settingTable); len(these) == 0 && (s.settings.InviteOnly || teamRows(s.settings) != nil) {
		first, last := split(Genesis(s.settings), settingTable)
		rows = slices.Concat(first, rows, last)
	}
	s.empty()
	l := &loader{s: s}
	for t := range hotTables {
		var these []row.Row
		these, rows = split(rows, t.Table)
		if err := t.load(l, these); err != nil {
			return err
		}
	}
	if len(rows) != 0 {
		return fmt.Errorf("%d hot rows that are not the chat's or not in place, the first of %s",
			len(rows), tableName(rows[0]))
	}
	for t := range hotTables {
		if t.fast != nil && t.fast.finishLoad != nil {
			if err := t.fast.finishLoad(l); err != nil {
				return err
			}
		}
	}
	return s.Check()
}

// loader holds what waits for rows that come later.
type loader struct {
	s             *State
	blocks, admin []row.Row
	mailboxes     int
	leases        []leasesOf
}

type leasesOf struct {
	owner *account
	bytes []byte
}

func tableName(r row.Row) string {
	if r.Table == nil {
		return "no table"
	}
	return r.Table.Name
}

// split cuts the rows of table t off the front.
func split(rows []row.Row, t *row.Table) (these, rest []row.Row) {
	n := 0
	for n < len(rows) && rows[n].Table == t {
		n++
	}
	return rows[:n], rows[n:]
}

func loadAll(rows []row.Row, t *row.Table, load func([]row.Value) error) error {
	for i, r := range rows {
		if err := fits(r, t); err != nil {
			return err
		}
		if i > 0 && row.CompareKeys(t, rows[i-1].Key(), r.Key()) >= 0 {
			return fmt.Errorf("row %d of %s is not in the order of keys", i, t.Name)
		}
		if err := load(r.Values); err != nil {
			return fmt.Errorf("row %d of %s: %w", i, t.Name, err)
		}
	}
	return nil
}

func (l *loader) settings(rows []row.Row) error {
	l.admin, rows = splitAdmin(rows)
	l.blocks, rows = splitBlocks(rows)
	rows, err := l.s.loadLevel(rows)
	if err != nil {
		return err
	}
	return l.s.loadSettings(rows)
}

func (l *loader) blocksAndRoles() error {
	if err := l.s.loadBlocks(l.blocks); err != nil {
		return err
	}
	return l.s.loadAdmin(l.admin)
}

func (l *loader) accounts(rows []row.Row) error {
	err := loadAll(rows, accountTable, l.account)
	slices.SortFunc(l.s.byKey, func(a, b *account) int { return compareKey(a, b.key) })
	return err
}

func (l *loader) account(v []row.Value) error {
	name := strings.Clone(v[1].Str) // among the rows' other texts it would keep their memory from the system
	a := &account{
		uid: UID(v[0].Int), name: name, key: chars.Fold(name), recreated: v[2].Int,
		epoch: uint64(v[3].Int), version: uint64(v[4].Int), hash: v[5].Str,
		ended: uint64(v[6].Int),
	}
	if v[7].Int != 0 {
		a.editExtras().endedDate = v[7].Int
	}
	s := l.s
	if other := s.names[a.key]; other != nil && a.ended == 0 {
		return fmt.Errorf("accounts %d and %d are both called %q", other.uid, a.uid, a.key)
	}
	// As addAccount, but byKey is sorted once, at the end.
	s.accounts = append(s.accounts, a)
	if a.ended != 0 {
		s.noteDeleted(a)
		return nil
	}
	s.names[a.key] = a
	s.byKey = append(s.byKey, a)
	return nil
}

// noteDeleted notes when the name of an account that has ended became free, if it ever took it.
func (s *State) noteDeleted(a *account) {
	if !a.neverLived() {
		s.deleted[a.key] = a.extras().endedDate
	}
}

func (l *loader) mailbox(v []row.Value) error {
	a, err := l.living(v[0].Int)
	if err != nil {
		return err
	}
	a.length, a.cursor, a.floor = uint64(v[1].Int), uint64(v[2].Int), uint64(v[3].Int)
	if _, err := EventsOf(row.Row{Table: mailboxTable, Values: v}); err != nil {
		return err
	}
	a.tail = []byte(v[5].Str)
	l.mailboxes++
	if v[4].Str != "" {
		l.leases = append(l.leases, leasesOf{a, []byte(v[4].Str)})
	}
	return nil
}

func (l *loader) living(uid int64) (*account, error) {
	a := l.s.byUID(UID(uid))
	switch {
	case a == nil:
		return nil, fmt.Errorf("no account %d", uid)
	case a.ended != 0:
		return nil, fmt.Errorf("account %d was deleted at %d", uid, a.ended)
	}
	return a, nil
}

func (l *loader) device(v []row.Value) error {
	a, err := l.living(v[1].Int)
	if err != nil {
		return err
	}
	if len(v[0].Str) != len(DeviceID{}) {
		return fmt.Errorf("device id of %d bytes", len(v[0].Str))
	}
	l.s.addDevice(&device{
		id: DeviceID([]byte(v[0].Str)), owner: a, label: strings.Clone(v[2].Str), epoch: uint64(v[3].Int),
		since: v[4].Int, cursor: uint64(v[5].Int), seen: v[6].Int,
	})
	return nil
}

func (l *loader) conversation(v []row.Value) error {
	low, high := l.s.byUID(UID(v[1].Int)), l.s.byUID(UID(v[2].Int))
	if low == nil || high == nil {
		return fmt.Errorf("members %d and %d: no such account", v[1].Int, v[2].Int)
	}
	if l.s.pairs[pairOf(low.uid, high.uid)] != nil {
		return fmt.Errorf("a second conversation of %d and %d", low.uid, high.uid)
	}
	if len(v[4].Str) != len(Chain{}) {
		return fmt.Errorf("chain of %d bytes", len(v[4].Str))
	}
	c := &conversation{
		id: ConversationID(v[0].Int), members: [2]*account{low, high},
		last: uint64(v[3].Int), chain: Chain([]byte(v[4].Str)),
		sides: [2]side{
			{delivered: uint64(v[5].Int), deferred: uint64(v[7].Int)},
			{delivered: uint64(v[6].Int), deferred: uint64(v[8].Int)},
		},
	}
	l.s.addConversation(c)
	return c.loadPlaces(v[9].Str)
}

// settle brings in the leases, which need their devices.
func (l *loader) settle() error {
	s := l.s
	if l.mailboxes != len(s.byKey) {
		return fmt.Errorf("%d mailboxes for %d accounts", l.mailboxes, len(s.byKey))
	}
	var held []*device
	for _, of := range l.leases {
		devices, err := s.leasesOf(of)
		if err != nil {
			return fmt.Errorf("leases of account %d: %w", of.owner.uid, err)
		}
		held = append(held, devices...)
	}
	slices.SortFunc(held, func(a, b *device) int {
		return cmp.Or(cmp.Compare(a.lease.until, b.lease.until), compareDevice(a, b.id))
	})
	for _, d := range held {
		s.leases.add(d)
	}
	return nil
}

// leasesOf finds the devices of a mailbox's leases and notes until when; they are not granted yet.
func (s *State) leasesOf(of leasesOf) (held []*device, err error) {
	const size = len(DeviceID{}) + 8
	b := of.bytes
	for ; len(b) >= size; b = b[size:] {
		id := DeviceID(b[:len(DeviceID{})])
		d := s.devices[id]
		if d == nil || d.owner != of.owner {
			return nil, fmt.Errorf("%x is none of its devices", id)
		}
		if len(held) > 0 && compareDevice(held[len(held)-1], id) >= 0 {
			return nil, fmt.Errorf("%x is not in the order of devices", id)
		}
		d.lease.until = int64(binary.BigEndian.Uint64(b[len(id):]))
		held = append(held, d)
	}
	if len(b) != 0 {
		return nil, fmt.Errorf("%d bytes too many", len(b))
	}
	return held, nil
}
