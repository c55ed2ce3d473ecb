package chat

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"parley/core/row"
)

// Remains are the sound rows of a damaged store, in any order, and what else is known of it.
type Remains struct {
	Settings Settings        // for a store that has lost its own
	Rows     []row.Row       // of Tables
	Said     map[uint64]Said // by index: messages that the log still has
	Applied  uint64          // the index that the rows belong to
	Level    uint8           // the newest feature level that the log has up to there
}

// Said is a Send as it stands in the log.
type Said struct {
	Device     DeviceID
	Send       Send
	Time, Date int64
}

// SaidIn gives what a command has said, if it is a message.
func SaidIn(cmd Command, dev DeviceID, time, date int64) (Said, bool) {
	switch c := cmd.(type) {
	case Send:
		return Said{dev, c, time, date}, true
	case Post:
		if c.Command != "" {
			return SaidIn(c.Carried(), dev, time, c.Date)
		}
		return Said{dev, Send{Body: c.Body}, time, c.Date}, true
	case ImportMessage:
		if c.Late.Update != 0 { // it has no numbers, only ordinals
			return Said{dev, Send{Body: c.Body}, time, c.Date}, !c.Late.Amends
		}
		return Said{dev, Send{Body: c.Body, ReplyTo: c.Root + c.Quote, Placement: c.Placement}, c.timeAt(time), c.Date},
			true
	}
	return Said{}, false
}

// Lost is something that is not among the remains, as far as anything points at it.
type Lost struct {
	What         LostKind
	Account      string         // whose
	Conversation ConversationID // of a message …
	Members      [2]string      // … and who they are, or first the name of the room
	Seq          uint64
	Date         int64 // of the message before; 0: not known
}

// LostKind is what was lost.
type LostKind uint8

// What can be lost.
const (
	LostSettings     LostKind = iota // those of the cluster's birth take their place
	LostAccount                      // its name and password: it becomes a deleted account
	LostFeed                         // which events wait to be delivered: whatever was not delivered is told again
	LostConversation                 // how far it was delivered, and perhaps with whom it was
	LostMessage                      // its text: a note takes its place
	LostRoom                         // its name and topic: it becomes private
	LostRetention                    // which rooms the cluster's retention spares: it is turned off
)

func (l Lost) String() string {
	switch l.What {
	case LostSettings:
		return "the cluster's settings: those it was made with are used"
	case LostAccount:
		return fmt.Sprintf("the name and password of an account, now called %s: nobody can log in to it", l.Account)
	case LostFeed:
		return fmt.Sprintf("what waits to be delivered to %s: all that is not known to be delivered is announced again",
			l.Account)
	case LostConversation:
		return fmt.Sprintf("how far the messages of conversation %d, between %s and %s, were delivered",
			l.Conversation, l.Members[0], l.Members[1])
	case LostRetention:
		return "perhaps the retention of some rooms: the cluster's own is turned off, so check them before you set it again"
	case LostRoom:
		return fmt.Sprintf("the name and topic of a room, now private and called %s", l.Members[0])
	}
	if IsRoom(l.Members[0]) || IsGroup(l.Members[0]) {
		return fmt.Sprintf("message %d of %s", l.Seq, l.Members[0])
	}
	return fmt.Sprintf("message %d of conversation %d, between %s and %s",
		l.Seq, l.Conversation, l.Members[0], l.Members[1])
}

// lostBody is what people see in the place of a message whose text is gone.
const lostBody = "[This message was lost: the server's disk was damaged.]"

// Sound makes of what is left rows that load, table by table and by key, and lists what is missing. Every row that can
// stand is among them as it was. What others point at is made up: accounts, conversations, and messages, so that the
// numbers of a conversation stay dense. A feed stands only if it is whole.
func Sound(left Remains) ([]row.Row, []Lost) {
	m := gathered(left)
	for _, t := range tables {
		t.keepSound(m, m.by[t.Table])
	}
	for t := range hotTables {
		if t.fast != nil && t.fast.finishSalvage != nil {
			t.fast.finishSalvage(m)
		}
	}
	m.indexThreads()
	return m.rows(), m.lost
}

// Reached is an entry that rows have surely been applied up to: each message and each account is an entry of its own.
// It is for a store that has lost its own word on that.
func Reached(rows []row.Row) (at uint64) {
	m := gathered(Remains{Rows: rows})
	by := m.by
	for _, index := range slices.Sorted(maps.Keys(m.made)) {
		at = max(at, index)
	}
	messages := uint64(0)
	for _, id := range m.order {
		t := m.threads[id]
		messages += t.last
		at = max(at, uint64(id))
		for _, uid := range t.members {
			at = max(at, uint64(uid))
		}
	}
	at = max(at, messages, m.lastFile)
	for _, r := range slices.Concat(by[accountTable], by[mailboxTable], by[editLogTable], by[bucketTable],
		by[reportTable], by[actionTable], by[importedAccountTable]) {
		at = max(at, uint64(r.Values[0].Int))
	}
	for _, r := range slices.Concat(by[deviceTable], by[oldNameTable], by[erasureTable], by[confirmationTable]) {
		at = max(at, uint64(r.Values[1].Int))
	}
	for _, r := range by[scheduledTable] {
		at = max(at, uint64(r.Values[2].Int)) // its version
	}
	for _, r := range by[activityTable] {
		stored, _ := activityOf(r)
		at = max(at, stored.activity.changed)
	}
	return at
}

// gathered sorts the remains, and notes what they say of conversations.
func gathered(left Remains) *mender {
	m := &mender{s: New(left.Settings), left: left, threads: map[ConversationID]*remainder{},
		messages: map[uint64]*Message{}, made: map[uint64]bool{}, guessed: map[uint64]bool{},
		feeds: map[UID]map[uint64]row.Row{}, by: map[*row.Table][]row.Row{}}
	for _, r := range left.Rows {
		m.by[r.Table] = append(m.by[r.Table], r)
	}
	for _, t := range tables {
		rows := m.by[t.Table]
		slices.SortFunc(rows, func(a, b row.Row) int { return row.CompareKeys(t.Table, a.Key(), b.Key()) })
		for i := 0; i < len(rows) && t.learn != nil; i++ {
			t.learn(m, rows[i])
		}
	}
	m.order = slices.Sorted(maps.Keys(m.threads))
	return m
}

// mender puts a state together.
type mender struct {
	s        *State
	left     Remains
	by       map[*row.Table][]row.Row // the rows that are left, by key
	lost     []Lost
	threads  map[ConversationID]*remainder
	order    []ConversationID    // of threads
	messages map[uint64]*Message // by index
	feeds    map[UID]map[uint64]row.Row
	leases   []leasesOf
	broken   []*account // whose feeds are not whole
	cold     []row.Row
	made     map[uint64]bool // the entries that made messages, as far as anything says so
	guessed  map[uint64]bool // the indexes that were made up for messages whose entries nothing records
	lastFile uint64          // the last entry that has changed a file
	remade   bool            // some message had lost its row
}

// remainder is what is known of a conversation.
type remainder struct {
	row     []row.Value // nil: it is gone
	last    uint64
	places  map[uint64]uint64 // the index of each message, by number
	members []UID             // those who wrote in it or were told of it
	authors uint64            // as in conversation
	edited  bool
	erased  erasedPart
	isRoom  bool
	room    *room // as its row has it; nil: there is none

	// the servers have written here: reminders in a conversation with oneself, or warnings in a room
	mayHaveReminder bool
}

func (m *mender) lose(l Lost) { m.lost = append(m.lost, l) }

func (m *mender) thread(id ConversationID) *remainder {
	if m.threads[id] == nil {
		m.threads[id] = &remainder{places: map[uint64]uint64{}}
	}
	return m.threads[id]
}

// note takes in that a conversation has a message of that number, made by the entry at index; 0: nothing says which.
func (m *mender) note(t *remainder, seq, index uint64) {
	t.last = max(t.last, seq)
	if index != 0 {
		t.places[seq] = index
		m.made[index] = true
	}
}

func (m *mender) learnConversation(r row.Row) {
	v := r.Values
	id := ConversationID(r.Values[0].Int)
	t := m.thread(id)
	last := uint64(v[3].Int)
	t.row = v
	m.note(t, last, 0)
	start := placesStart(last)
	c := conversation{id: id, last: last}
	if c.loadPlaces(v[9].Str) == nil {
		t.authors = c.authors
		t.edited = c.edited
	}
	places, err := c.decodePlaces()
	for i := 0; i < len(places) && err == nil; i++ {
		m.note(t, start+uint64(i)+1, places[i])
	}
}

func (m *mender) learnPlaces(r row.Row) {
	id := ConversationID(r.Values[0].Int)
	places, err := decodePlaces(id, threadBlock, []byte(r.Values[2].Str))
	for i := 0; i < len(places) && err == nil; i++ {
		m.note(m.thread(id), uint64(r.Values[1].Int)*threadBlock+uint64(i)+1, places[i])
	}
}

func (m *mender) learnMessage(r row.Row) {
	msg, err := MessageOf(r)
	if err != nil {
		return
	}
	m.messages[msg.Index] = &msg
	t := m.thread(msg.Conversation)
	m.note(t, msg.Seq, msg.Index)
	t.isRoom = t.isRoom || msg.Notice
	if msg.Author != 0 {
		t.members = append(t.members, msg.Author)
	} else if msg.Body != "" && msg.Body != lostBody {
		t.mayHaveReminder = true
	}
}

// learnEvents reads a block of a feed, or the tail in a mailbox.
func (m *mender) learnEvents(r row.Row) {
	events, err := EventsOf(r)
	if err != nil {
		return
	}
	uid := UID(r.Values[0].Int)
	if r.Table == feedTable {
		if m.feeds[uid] == nil {
			m.feeds[uid] = map[uint64]row.Row{}
		}
		m.feeds[uid][uint64(r.Values[1].Int)] = r
	}
	for _, e := range events {
		t := m.thread(e.Conversation)
		t.members = append(t.members, uid)
		t.isRoom = t.isRoom || e.Kind >= JoinedEvent
		m.note(t, e.To, e.MessageIndex())
	}
}

// settings brings in the settings and the level. Blocks and roles wait for their accounts.
func (m *mender) settings(rows []row.Row) {
	_, rows = splitBlocks(rows)
	_, rows = splitAdmin(rows)
	rows, err := m.s.loadLevel(rows)
	if err != nil || len(rows) == 0 || m.s.loadSettings(rows) != nil {
		m.lose(Lost{What: LostSettings})
	}
	if m.left.Level > m.s.Level() {
		m.s.level = m.left.Level
	}
}

func (m *mender) blocksAndRoles() {
	blocks, rest := splitBlocks(m.by[settingTable])
	admin, _ := splitAdmin(rest)
	for _, r := range blocks {
		_ = m.s.loadBlocks([]row.Row{r}) // one of an account that is gone needs no block
	}
	// a lost row must not open the cluster
	m.s.settings.InviteOnly = m.left.Settings.InviteOnly && !m.s.settings.ClosedRegistration
	// an account that is gone has no role and no invites
	_ = m.s.loadAdmin(admin)
	if len(admin) > 0 {
		m.s.level = max(m.s.level, Administrators)
	}
}

// conversations puts all of them together, rooms too, whether they have a row or not.
func (m *mender) conversations([]row.Row) {
	maps.DeleteFunc(m.messages, func(_ uint64, msg *Message) bool { return m.isSwept(msg.Conversation, msg.Seq) })
	for _, id := range m.order {
		m.conversation(id, m.threads[id])
	}
}

// conversation puts one together, with all its messages.
func (m *mender) conversation(id ConversationID, t *remainder) {
	if m.isRoom(id, t) {
		m.room(id, t)
		return
	}
	if len(t.members) == 0 || t.last == 0 {
		return // nobody could read it
	}
	if len(t.members) > 1 && m.s.pairs[pairOf(t.members[0], t.members[1])] != nil {
		t.members = t.members[:1]
	}
	if me := t.members[0]; len(t.members) == 1 && t.mayHaveReminder && !m.writesToSelf(me) {
		t.members = append(t.members, me)
	}
	if len(t.members) == 1 { // nothing says who the other was
		uid := UID(id) - 1
		for ; m.s.byUID(uid) != nil; uid-- {
		}
		t.members = append(t.members, uid)
		slices.Sort(t.members)
		m.pointed(uid)
	}
	c := &conversation{id: id, members: [2]*account{m.s.byUID(t.members[0]), m.s.byUID(t.members[1])}, last: t.last}
	if v := t.row; v != nil {
		c.chain = Chain([]byte(v[4].Str))
		c.authors = t.authors
		c.edited = t.edited
		c.sides = [2]side{{uint64(v[5].Int), uint64(v[7].Int)}, {uint64(v[6].Int), uint64(v[8].Int)}}
		for i, a := range c.members {
			if a.ended != 0 || slices.Contains(m.broken, a) {
				c.sides[i].deferred = 0
			}
		}
	} else {
		m.lose(Lost{What: LostConversation, Conversation: id, Members: c.names()})
	}
	m.fill(c, t)
	m.s.addConversation(c)
}

// writesToSelf says that an account has a conversation with itself that is put together already, or whose row is left.
func (m *mender) writesToSelf(uid UID) bool {
	return m.s.pairs[pairOf(uid, uid)] != nil || m.hasRowFor([]UID{uid, uid})
}

// hasRowFor says that the row of a direct conversation between these members is left. They are sorted.
func (m *mender) hasRowFor(members []UID) bool {
	return slices.ContainsFunc(m.order, func(id ConversationID) bool {
		return m.threads[id].row != nil && slices.Equal(m.threads[id].members, members)
	})
}

func (c *conversation) names() [2]string { return [2]string{c.members[0].name, c.members[1].name} }

// fill gives a conversation its messages and their places.
func (m *mender) fill(c *conversation, t *remainder) {
	end := c.chain // known, if the row is there and the newest
	if t.row == nil || uint64(t.row[3].Int) != t.last {
		end = Chain{}
	}
	var before Message
	var places []byte
	swept := t.erased.swept
	// their places share a row with later ones
	for seq := min(swept/threadBlock*threadBlock, placesStart(t.last)) + 1; seq <= swept; seq++ {
		places = appendNumber(places, max(t.places[seq], uint64(c.id))-uint64(c.id))
	}
	if swept > 0 {
		before.Chain = before.Chain.Next(swept, 0, "") // nothing says what it was
	}
	for seq := swept + 1; seq <= t.last; seq++ {
		index := t.places[seq]
		if index == 0 {
			index = m.free(max(before.Index, uint64(c.id)))
			m.guessed[index] = true
			m.note(t, seq, index)
		}
		msg := m.messages[index]
		if msg == nil {
			var next *Message
			if seq < t.last {
				next = m.messages[t.places[seq+1]]
			}
			msg = m.again(c, Message{Index: index, Conversation: c.id, Seq: seq, Time: before.Time, Date: before.Date},
				before.Chain, next, end)
			m.messages[index] = msg
		}
		before = *msg
		places = appendNumber(places, index-uint64(c.id))
		if seq%threadBlock == 0 && seq <= placesStart(t.last) {
			m.cold = append(m.cold, row.Row{Table: threadTable,
				Values: []row.Value{row.I(int64(c.id)), row.I(int64(seq/threadBlock - 1)), row.S(string(places))}})
			places = nil
		}
	}
	c.places = places
	if end == (Chain{}) {
		c.chain = before.Chain
	}
}

// free finds an entry that made no message, from an index on if there is one: each message that is missing has left
// such a place. It is never one that the cluster has yet to write.
func (m *mender) free(index uint64) uint64 {
	for from := index; m.made[index]; {
		if index++; index > m.left.Applied {
			index = from - 1
			for index > 0 && m.made[index] {
				index--
			}
		}
	}
	return index
}

// again makes up a message, of what the log has of it, or of nothing. Who wrote it the chain can tell.
//
// If the index is a guess, that entry may have been rejected or sent to another conversation, so only its text is used,
// and only if the chain confirms it.
func (m *mender) again(c *conversation, msg Message, before Chain, next *Message, end Chain) *Message {
	m.remade = true
	if msg.Seq <= m.threads[c.id].erased.through { // only the sweep will read it
		msg.Chain = before.Next(msg.Seq, 0, "")
		return &msg
	}
	said, known := m.left.Said[msg.Index]
	isGuess := m.guessed[msg.Index]
	if known && !isGuess {
		msg.ReplyTo = said.Send.ReplyTo
		msg.Time = said.Time
		msg.Date = said.Date
		msg.Placement = said.Send.Placement
	}
	if known {
		msg.Body = said.Send.Body
		authors := c.members[:]
		if IsRoom(authors[0].name) || IsGroup(authors[0].name) {
			authors = m.s.accounts
		}
		for _, a := range authors {
			msg.Author = a.uid
			msg.Chain = before.Next(msg.Seq, a.uid, msg.Body)
			d := m.s.devices[said.Device]
			ownsDevice := d != nil && d.owner == a
			fitsNext := next != nil && next.Chain == msg.Chain.Next(next.Seq, next.Author, next.Body)
			fitsEnd := next == nil && msg.Chain == end
			if (ownsDevice && !isGuess) || fitsNext || fitsEnd {
				return &msg
			}
		}
	}
	m.lose(Lost{What: LostMessage, Conversation: c.id, Members: c.names(), Seq: msg.Seq, Date: msg.Date})
	msg.Author = c.members[0].uid
	msg.Body = lostBody
	msg.ReplyTo = 0
	msg.Placement = InConversation
	msg.Chain = before.Next(msg.Seq, msg.Author, msg.Body)
	return &msg
}

// announce tells those whose feeds begin anew what they may not have.
func (m *mender) announce() {
	var out Outcome
	for _, a := range m.broken {
		m.announceRooms(a, &out)
		for _, c := range a.conversations {
			if had := c.side(a).delivered; had < c.last {
				m.s.tell(a, Event{Kind: CatchUpEvent, Index: m.left.Applied, Conversation: c.id,
					From: had + 1, To: c.last}, &out)
			}
		}
	}
	for _, e := range out.Effects {
		m.cold = append(m.cold, e.Row)
	}
}

// withStanding gives the rows whose message stands. A column has its position.
func (m *mender) withStanding(rows []row.Row, column int) []row.Row {
	return slices.DeleteFunc(slices.Clone(rows), func(r row.Row) bool {
		return m.standing(uint64(r.Values[column].Int)) == nil
	})
}

func (m *mender) keepStanding(rows []row.Row, column int) {
	m.keepAtTeams(m.withStanding(rows, column))
}

// keepAtTeams keeps rows of a cold table of level Teams. Each proves that level.
func (m *mender) keepAtTeams(rows []row.Row) {
	m.cold = append(m.cold, rows...)
	if len(rows) > 0 {
		m.s.level = max(m.s.level, Teams)
	}
}

// rows gives all of them, table by table, by key.
func (m *mender) rows() []row.Row {
	rows := m.cold
	m.s.hotRows(func(r row.Row) { rows = append(rows, r) })
	for _, index := range slices.Sorted(maps.Keys(m.messages)) {
		if msg := m.messages[index]; m.s.threadOf(msg.Conversation) != nil {
			rows = append(rows, MessageRow(*msg))
		}
	}
	order := Tables()
	slices.SortFunc(rows, func(a, b row.Row) int {
		if a.Table != b.Table {
			return cmp.Compare(slices.Index(order, a.Table), slices.Index(order, b.Table))
		}
		return row.CompareKeys(a.Table, a.Key(), b.Key())
	})
	return rows
}
