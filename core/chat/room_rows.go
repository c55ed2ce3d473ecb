package chat

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"parley/core/row"
)

// The tables of feature level Rooms: how their rows are written, loaded and checked.
var (
	roomTable = &row.Table{
		Name: "room", Key: 1, Hot: true, Later: true,
		Columns: append(numberColumns("id", "last", "private", "archived", "edited"),
			row.Column{Name: "name", Kind: row.Text}, row.Column{Name: "topic", Kind: row.Text},
			row.Column{Name: "chain", Kind: row.Blob}, row.Column{Name: "places", Kind: row.Blob}),
	}
	membershipTable = &row.Table{
		Name: "membership", Key: 2, Hot: true, Later: true,
		Columns: numberColumns("room", "account", "joined", "deferred", "unannounced", "owner"),
	}
	// readMarkTable has no row for a member whose mark is as it was at the join. A direct conversation has rows for all of
	// its members, or for none.
	readMarkTable = &row.Table{
		Name: "read_mark", Key: 2, Hot: true, Later: true,
		Columns: append(numberColumns("account", "conversation", "read"),
			row.Column{Name: "own", Kind: row.Blob}, row.Column{Name: "mentions", Kind: row.Blob}),
	}
	unsentTable = &row.Table{Name: "unsent", Key: 1, Hot: true, Later: true, Columns: numberColumns("message", "time")}
	editTable   = &row.Table{
		Name: "edit", Key: 2, Later: true,
		Columns: append(numberColumns("conversation", "seq", "index", "message"), row.Column{Name: "body", Kind: row.Text}),
	}
	// editedTable repeats the keys of editTable. Most messages have no edit, so a reader could not tell otherwise that one is lost.
	editedTable = &row.Table{Name: "edited", Key: 2, Later: true, Columns: numberColumns("conversation", "seq", "index", "message")}
	// editLogTable lets the search index find what has changed since a position.
	editLogTable = &row.Table{
		Name: "edit_log", Key: 1, Sequential: true, Later: true,
		Columns: numberColumns("index", "message", "conversation", "seq"),
	}
)

// hotRoomTables are in the order in which they are loaded.
func hotRoomTables() []*row.Table {
	return []*row.Table{roomTable, membershipTable, readMarkTable, unsentTable}
}

func numberColumns(names ...string) (list []row.Column) {
	for _, name := range names {
		list = append(list, row.Column{Name: name, Kind: row.Int})
	}
	return list
}

// numberRow makes a row that begins with these numbers.
func numberRow(t *row.Table, numbers ...uint64) row.Row {
	r := row.Row{Table: t, Values: make([]row.Value, len(t.Columns))}
	for i, n := range numbers {
		r.Values[i].Int = int64(n)
	}
	return r
}

func bit(set bool) uint64 {
	if set {
		return 1
	}
	return 0
}

// rowKey names a row of one of the hotRoomTables.
type rowKey struct {
	table *row.Table
	key   [2]uint64
}

func (s *State) touchRow(t *row.Table, a, b uint64) {
	s.changed.rooms = append(s.changed.rooms, rowKey{t, [2]uint64{a, b}})
}

func (s *State) touchRoom(r *room)        { s.touchRow(roomTable, uint64(r.thread.id), 0) }
func (s *State) touchUnsent(index uint64) { s.touchRow(unsentTable, index, 0) }

func (s *State) touchMembership(m *membership) {
	s.touchRow(membershipTable, uint64(m.room.thread.id), uint64(m.account.uid))
}

func (s *State) touchMark(a *account, id ConversationID) {
	s.touchRow(readMarkTable, uint64(a.uid), uint64(id))
}

func (s *State) flushRooms(eff []row.Effect) []row.Effect {
	tables := hotRoomTables()
	slices.SortFunc(s.changed.rooms, func(a, b rowKey) int {
		return cmp.Or(slices.Index(tables, a.table)-slices.Index(tables, b.table), slices.Compare(a.key[:], b.key[:]))
	})
	for _, k := range slices.Compact(s.changed.rooms) {
		if r, ok := s.rowAt(k); ok {
			eff = append(eff, row.Effect{Op: row.Put, Row: r})
		} else {
			eff = append(eff, row.Effect{Op: row.Delete, Row: row.Row{Table: k.table, Values: numberRow(k.table, k.key[:]...).Key()}})
		}
	}
	s.changed.rooms = nil
	return eff
}

// rowAt gives the row that belongs under a key, if one does.
func (s *State) rowAt(k rowKey) (row.Row, bool) {
	switch k.table {
	case roomTable:
		return s.roomByID(ConversationID(k.key[0])).row(), true
	case membershipTable:
		if m := lookup(s.byUID(UID(k.key[1])).rooms, ConversationID(k.key[0]), compareJoined); m != nil {
			return m.row(), true
		}
	case readMarkTable:
		a, id := s.byUID(UID(k.key[0])), ConversationID(k.key[1])
		if c := s.byID[id]; c != nil {
			return markRow(a, id, c.marks[c.sideOf(a)]), true
		}
		if m := lookup(a.rooms, id, compareJoined); m != nil && m.hasMarkRow() {
			return markRow(a, id, m.readMark), true
		}
	case unsentTable:
		if i, found := slices.BinarySearchFunc(s.unsent, k.key[0], compareUnsent); found {
			return s.unsent[i].row(), true
		}
	}
	return row.Row{}, false
}

func (r *room) row() row.Row {
	t := &r.thread
	made := numberRow(roomTable, uint64(t.id), t.last, bit(r.private), bit(r.archived), bit(t.edited))
	v := made.Values
	v[5].Str, v[6].Str, v[7].Str, v[8].Str = r.name, r.topic, string(t.chain[:]), string(t.places)
	return made
}

func (m *membership) row() row.Row {
	return numberRow(membershipTable, uint64(m.room.thread.id), uint64(m.account.uid), m.joined, m.deferred, bit(m.unannounced), bit(m.owner))
}

func (m *membership) hasMarkRow() bool { return m.readMark != readMark{read: m.joined} }

func markRow(a *account, id ConversationID, m readMark) row.Row {
	r := numberRow(readMarkTable, uint64(a.uid), uint64(id), m.read)
	r.Values[3].Str, r.Values[4].Str = string(m.own), string(m.mentions)
	return r
}

func (u unsent) row() row.Row { return numberRow(unsentTable, u.index, uint64(u.time)) }

// roomRows calls f with every row of the hotRoomTables, each after those that it refers to.
func (s *State) roomRows(f func(row.Row)) {
	for _, r := range s.rooms.all {
		f(r.row())
		for _, m := range r.members {
			if f(m.row()); m.hasMarkRow() {
				f(markRow(m.account, r.thread.id, m.readMark))
			}
		}
	}
	for _, c := range s.conversations {
		for i, a := range c.members {
			if c.marks != nil && c.sideOf(a) == i {
				f(markRow(a, c.id, c.marks[i]))
			}
		}
	}
	for _, u := range s.unsent {
		f(u.row())
	}
}

// loadRooms takes the rows of the hotRoomTables off the front.
func (s *State) loadRooms(rows []row.Row) (rest []row.Row, err error) {
	var differ row.Digest
	for _, t := range hotRoomTables() {
		var these []row.Row
		these, rows = split(rows, t)
		if err := loadAll(these, t, func(v []row.Value) error {
			differ.Add(row.Row{Table: t, Values: v})
			return s.loadRoomRow(t, v)
		}); err != nil {
			return nil, err
		}
	}
	if s.roomRows(differ.Remove); differ != (row.Digest{}) {
		return nil, errors.New("the rows of rooms and read marks are incomplete, or not in their form")
	}
	return rows, nil
}

// loadRoomRow takes in a row of one of the hotRoomTables. After an error the state is as before.
func (s *State) loadRoomRow(t *row.Table, v []row.Value) error {
	switch t {
	case roomTable:
		r := roomOf(v)
		if err := r.check(); err != nil {
			return err
		}
		s.addRoom(r)
	case membershipTable:
		return s.loadMembership(v)
	case readMarkTable:
		return s.loadMark(v)
	case unsentTable:
		s.unsent = append(s.unsent, unsent{uint64(v[0].Int), v[1].Int})
	}
	return nil
}

func roomOf(v []row.Value) *room {
	r := &room{
		thread:  conversation{id: ConversationID(v[0].Int), last: uint64(v[1].Int), edited: v[4].Int != 0, places: []byte(v[8].Str)},
		private: v[2].Int != 0, archived: v[3].Int != 0, name: v[5].Str, key: fold(v[5].Str), topic: v[6].Str,
	}
	copy(r.thread.chain[:], v[7].Str)
	return r
}

func (s *State) loadMembership(v []row.Value) error {
	r, a := s.roomByID(ConversationID(v[0].Int)), s.byUID(UID(v[1].Int))
	if r == nil || a == nil || a.ended != 0 {
		return fmt.Errorf("no room %d, or no living account %d", v[0].Int, v[1].Int)
	}
	m := s.addMembership(r, a, uint64(v[2].Int))
	m.deferFrom(uint64(v[3].Int))
	m.unannounced, m.owner = v[4].Int != 0, v[5].Int != 0
	return nil
}

func (s *State) loadMark(v []row.Value) error {
	a, id := s.byUID(UID(v[0].Int)), ConversationID(v[1].Int)
	if a == nil {
		return fmt.Errorf("no account %d", v[0].Int)
	}
	in, code := s.memberView(a, Where{ID: id})
	if code != OK {
		return fmt.Errorf("account %d is no member of conversation %d", a.uid, id)
	}
	m, t := readMark{uint64(v[2].Int), numberSet(v[3].Str), numberSet(v[4].Str)}, in.thread
	if err := m.check(in.first(), t.last-t.notedAuthors()); err != nil {
		return err
	}
	if in.room != nil {
		in.member.readMark = m
		return nil
	}
	if t.marks == nil {
		t.marks = new([2]readMark)
	}
	t.marks[t.sideOf(a)] = m
	return nil
}

func (s *State) checkRooms() error {
	live, memberships := 0, 0
	for i, r := range s.rooms.all {
		id := r.thread.id
		if i > 0 && s.rooms.all[i-1].thread.id >= id || s.byID[id] != nil || !r.archived && s.room(Where{Name: r.key}) != r {
			return fmt.Errorf("room %d (%s) is not found by its id or name", id, r.name)
		}
		if err := r.check(); err != nil {
			return fmt.Errorf("room %d (%s): %w", id, r.name, err)
		}
		live, memberships = live+int(bit(!r.archived)), memberships+len(r.members)
	}
	ofAccounts := 0
	for _, a := range s.accounts {
		deferred := 0
		for _, m := range a.rooms {
			deferred += int(bit(m.deferred != 0))
		}
		if ofAccounts += len(a.rooms); deferred != int(a.roomsDeferred) {
			return fmt.Errorf("account %d has %d rooms deferred, counted were %d", a.uid, deferred, a.roomsDeferred)
		}
	}
	if live != len(s.rooms.live) || memberships != s.rooms.memberships || memberships != ofAccounts {
		return fmt.Errorf("%d rooms with %d names; %d memberships by room, %d by account, %d counted",
			live, len(s.rooms.live), memberships, ofAccounts, s.rooms.memberships)
	}
	return nil
}

func (r *room) check() error {
	t := &r.thread
	switch {
	case !validRoomName(r.name) || refuseTopic(r.topic) != OK:
		return errors.New("bad name or topic")
	case (t.last == 0) != (t.chain == Chain{}):
		return fmt.Errorf("last %d, chain %x", t.last, t.chain)
	case len(r.members) > MaxMembers:
		return fmt.Errorf("%d members", len(r.members))
	}
	for i, m := range r.members {
		if i > 0 && r.members[i-1].account.uid >= m.account.uid {
			return fmt.Errorf("member %d stands behind %d", m.account.uid, r.members[i-1].account.uid)
		}
		if err := m.check(); err != nil {
			return fmt.Errorf("member %d: %w", m.account.uid, err)
		}
	}
	_, err := t.decodePlaces()
	return err
}

func (m *membership) check() error {
	t := &m.room.thread
	switch {
	case lookup(m.account.rooms, t.id, compareJoined) != m:
		return errors.New("its account does not list the room")
	case m.joined > t.last, m.unannounced && m.deferred != m.joined+1,
		!m.unannounced && m.deferred != 0 && (m.deferred <= m.joined || m.deferred > t.last):
		return fmt.Errorf("joined at %d, deferred from %d, last %d", m.joined, m.deferred, t.last)
	}
	return m.readMark.check(m.first(), t.last)
}

func (m *readMark) check(first, last uint64) error {
	if m.read < first-1 || m.read > last {
		return fmt.Errorf("read mark %d, messages %d to %d", m.read, first, last)
	}
	for _, set := range []numberSet{m.own, m.mentions} {
		if set == "" {
			continue
		}
		list := slices.Compact(set.list())
		if setOf(list) != set || !slices.IsSorted(list) || list[0] < first || list[len(list)-1] > last {
			return fmt.Errorf("kept numbers %x, messages %d to %d", string(set), first, last)
		}
	}
	return nil
}
