package chat

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"parley/core/chat/internal/codec"
	"parley/core/row"
)

// SurvivingRows contains the intact rows of a corrupt store, in any order, and what else is known about that store.
type SurvivingRows struct {
	Settings       Settings                 // fallback if the stored settings are lost
	Rows           []row.Row                // rows of the tables in Tables
	LoggedMessages map[uint64]LoggedMessage // messages that are still in the log, by log index
	Applied        uint64                   // the log index that the rows correspond to
	Level          uint8                    // the highest feature level in the log up to Applied
}

// LoggedMessage is a message as it appears in the log.
type LoggedMessage struct {
	Device     DeviceID
	Send       Send
	Time, Date int64
}

// LoggedMessageOf returns the message that a command sends, and whether it sends one.
func LoggedMessageOf(cmd Command, dev DeviceID, time, date int64) (LoggedMessage, bool) {
	switch c := cmd.(type) {
	case Send:
		return LoggedMessage{dev, c, time, date}, true
	case Post:
		if c.Command != "" {
			return LoggedMessageOf(c.InnerCommand(), dev, time, c.Date)
		}
		return LoggedMessage{dev, Send{Body: c.Body}, time, c.Date}, true
	case RespondPublicly:
		return LoggedMessage{dev, c.message(), time, date}, true
	case ImportMessage:
		// In an import update, Root and Quote count only imported messages, so they cannot serve as sequence numbers.
		if c.Late.Update != 0 {
			return LoggedMessage{dev, Send{Body: c.Body}, time, c.Date}, !c.Late.Amends
		}
		return LoggedMessage{dev, Send{Body: c.Body, ReplyTo: c.Root + c.Quote, Placement: c.Placement}, c.messageTime(time), c.Date},
			true
	}
	return LoggedMessage{}, false
}

// LostData describes data that could not be recovered from a corrupt store, although surviving rows refer to it.
type LostData struct {
	Kind         LostKind
	Account      string         // the affected account; for LostHookPause, the webhook's room and name
	Conversation ConversationID // the affected conversation
	Members      [2]string      // the members' names, or the room's name in the first element
	Seq          uint64
	Date         int64 // date of the preceding message; 0 if unknown

	Restriction string // for LostRestriction: what may be lost
}

// LostKind is the kind of data that was lost.
type LostKind uint8

// The kinds of loss.
const (
	LostSettings     LostKind = iota // the cluster's initial settings are used instead
	LostAccount                      // name and password are lost, so it becomes a deleted account
	LostFeed                         // queued events are lost, so undelivered messages are announced again
	LostConversation                 // delivery progress is lost, and possibly a member
	LostMessage                      // the text is replaced by a placeholder
	LostRoom                         // name and topic are lost, and the room becomes private
	LostRetention                    // room exemptions may be lost, so the cluster's retention is turned off

	// FailClosed reports the remaining kinds.

	LostRestriction  // a row that restricts an account may be lost, so it is suspended
	LostBotPause     // a bot's pause may be lost, so it is paused
	LostHookPause    // a webhook's pause may be lost, so it is paused
	LostRegistration // the registration setting may be lost, so sign-ups need an invite
	LostBackupKey    // the backup encryption key may be lost, so backups stop
)

func (l LostData) String() string {
	switch l.Kind {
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
	case LostRestriction:
		return fmt.Sprintf("the account %[1]s may have lost %[2]s, so it is suspended. Check it, then run parleyd user resume %[1]s, "+
			"and replace the shared invites with parleyd invite", l.Account, l.Restriction)
	case LostBotPause:
		return fmt.Sprintf("the bot %[1]s may have been paused, so it is paused now. To resume it, run parleyd bot resume %[1]s", l.Account)
	case LostHookPause:
		return "a webhook may have been paused, so it is paused now. To resume it, run parley hook resume " + l.Account
	case LostRegistration:
		return "the registration setting may be lost, so sign-ups need an invite. To open them, run parleyd set registration open"
	case LostBackupKey:
		return "the backup encryption key may be lost, so no backups are made until you run parleyd set backup-recipient KEY, or set it to off"
	case LostRoom:
		return fmt.Sprintf("the name and topic of a room, now private and called %s", l.Members[0])
	}
	if IsRoom(l.Members[0]) || IsGroup(l.Members[0]) {
		return fmt.Sprintf("message %d of %s", l.Seq, l.Members[0])
	}
	return fmt.Sprintf("message %d of conversation %d, between %s and %s",
		l.Seq, l.Conversation, l.Members[0], l.Members[1])
}

// lostBody is the placeholder text of a lost message.
const lostBody = "[This message was lost: the server's disk was damaged.]"

// Salvage recovers what it can from a corrupt store. It returns a set of rows that loads successfully, sorted by table
// and key, and a list of what was lost. Valid rows are kept unchanged. Missing accounts, conversations and messages
// that other rows refer to are replaced by placeholders, so that sequence numbers have no gaps. A feed is kept only if
// it is complete.
func Salvage(left SurvivingRows) ([]row.Row, []LostData) {
	m := newMender(left)
	for _, t := range tables {
		t.keepSound(m, m.rowsByTable[t.Table])
	}
	for t := range hotTables {
		if t.fast != nil && t.fast.finishSalvage != nil {
			t.fast.finishSalvage(m)
		}
	}
	m.indexThreads()
	return m.rows(), m.lost
}

// MinAppliedIndex returns a lower bound on the log index up to which rows were applied, for a store that has lost its
// applied index. It relies on each message and each account having its own entry.
func MinAppliedIndex(rows []row.Row) (at uint64) {
	m := newMender(SurvivingRows{Rows: rows})
	by := m.rowsByTable
	for _, index := range slices.Sorted(maps.Keys(m.messageIndexes)) {
		at = max(at, index)
	}
	messages := uint64(0)
	for _, id := range m.conversationIDs {
		t := m.salvagedByID[id]
		messages += t.last
		at = max(at, uint64(id))
		for _, uid := range t.members {
			at = max(at, uint64(uid))
		}
	}
	at = max(at, messages, m.lastFileChange)
	for _, r := range slices.Concat(by[accountTable], by[mailboxTable], by[editLogTable], by[bucketTable],
		by[reportTable], by[actionTable], by[importedAccountTable]) {
		at = max(at, keyOf(r)[0])
	}
	for _, c := range []struct {
		table *row.Table
		name  string // a column that contains a log index
	}{
		{deviceTable, "account"}, {oldNameTable, "since"}, {erasureTable, "last_entry"},
		{confirmationTable, "entry"}, {scheduledTable, "version"},
	} {
		for _, r := range by[c.table] {
			at = max(at, uint64(r.Column(c.name).Int))
		}
	}
	for _, r := range by[activityTable] {
		stored, _ := activityOf(r)
		at = max(at, stored.activity.changed)
	}
	return at
}

// newMender prepares to salvage a corrupt store. It sorts the surviving rows by table, and collects what they show
// about conversations.
func newMender(left SurvivingRows) *mender {
	m := &mender{s: New(left.Settings), surviving: left, salvagedByID: map[ConversationID]*salvagedConversation{},
		messages: map[uint64]*Message{}, messageIndexes: map[uint64]bool{}, guessedIndexes: map[uint64]bool{},
		feeds: map[UID]map[uint64]row.Row{}, rowsByTable: map[*row.Table][]row.Row{}}
	for _, r := range left.possibleRows() {
		m.rowsByTable[r.Table] = append(m.rowsByTable[r.Table], r)
	}
	for _, t := range tables {
		rows := m.rowsByTable[t.Table]
		slices.SortFunc(rows, func(a, b row.Row) int { return row.CompareKeys(t.Table, a.Key(), b.Key()) })
		for i := 0; i < len(rows) && t.learn != nil; i++ {
			t.learn(m, rows[i])
		}
	}
	m.conversationIDs = slices.Sorted(maps.Keys(m.salvagedByID))
	return m
}

// mender rebuilds a valid state from the remains of a corrupt store.
type mender struct {
	s                     *State
	surviving             SurvivingRows
	rowsByTable           map[*row.Table][]row.Row // the surviving rows of each table, sorted by key
	lost                  []LostData
	salvagedByID          map[ConversationID]*salvagedConversation
	conversationIDs       []ConversationID    // sorted IDs of the salvaged conversations
	messages              map[uint64]*Message // by log index
	feeds                 map[UID]map[uint64]row.Row
	leases                []leasesOf
	accountsWithLostFeeds []*account // accounts whose feeds are incomplete
	diskRows              []row.Row
	messageIndexes        map[uint64]bool // log indexes that are known to have created messages
	guessedIndexes        map[uint64]bool // log indexes that were guessed for messages whose real index is lost
	lastFileChange        uint64          // log index of the last change to a file
	hasRebuiltMessages    bool            // at least one message had to be rebuilt
}

// salvagedConversation is what the surviving rows show about one conversation.
type salvagedConversation struct {
	row            *row.Row // the conversation's row; nil if lost
	last           uint64
	messageIndexes map[uint64]uint64 // log index of each message, by sequence number
	members        []UID             // accounts that wrote in it or have feed events for it
	// authorBits is the bit mask from the conversation's row that records which member wrote each recent message.
	authorBits uint64
	edited     bool
	erased     erasedPart
	isRoom     bool
	room       *room // decoded from the room's row; nil if there is none

	// mayHaveReminder means that the conversation has system messages, which are personal reminders or, in a room,
	// warnings.
	mayHaveReminder bool
}

func (m *mender) reportLoss(l LostData) { m.lost = append(m.lost, l) }

func (m *mender) findOrAddConversation(id ConversationID) *salvagedConversation {
	if m.salvagedByID[id] == nil {
		m.salvagedByID[id] = &salvagedConversation{messageIndexes: map[uint64]uint64{}}
	}
	return m.salvagedByID[id]
}

// recordMessageIndex records that a conversation has message seq, created at this log index. An index of 0 means
// unknown.
func (m *mender) recordMessageIndex(t *salvagedConversation, seq, index uint64) {
	t.last = max(t.last, seq)
	if index != 0 {
		t.messageIndexes[seq] = index
		m.messageIndexes[index] = true
	}
}

func (m *mender) learnFromConversationRow(r row.Row) {
	id := ConversationID(keyOf(r)[0])
	t := m.findOrAddConversation(id)
	last := uint64(r.Column("last").Int)
	t.row = &r
	m.recordMessageIndex(t, last, 0)
	start := placesStart(last)
	c := conversation{id: id, last: last}
	if c.loadPlaces(r.Column("places").Str) == nil {
		t.authorBits = c.authors
		t.edited = c.edited
	}
	places, err := c.decodePlaces()
	for i := 0; i < len(places) && err == nil; i++ {
		m.recordMessageIndex(t, start+uint64(i)+1, places[i])
	}
}

func (m *mender) learnFromIndexBlock(r row.Row) {
	id := ConversationID(keyOf(r)[0])
	places, err := decodePlaces(id, threadBlock, []byte(r.Column("places").Str))
	for i := 0; i < len(places) && err == nil; i++ {
		m.recordMessageIndex(m.findOrAddConversation(id), keyOf(r)[1]*threadBlock+uint64(i)+1, places[i])
	}
}

func (m *mender) learnFromMessageRow(r row.Row) {
	msg, err := MessageOf(r)
	if err != nil {
		return
	}
	m.messages[msg.Index] = &msg
	t := m.findOrAddConversation(msg.Conversation)
	m.recordMessageIndex(t, msg.Seq, msg.Index)
	t.isRoom = t.isRoom || msg.Notice
	if msg.Author != 0 {
		t.members = append(t.members, msg.Author)
	} else if msg.Body != "" && msg.Body != lostBody {
		t.mayHaveReminder = true
	}
}

// learnFromFeedRow collects what a feed block or a mailbox's tail shows about conversations.
func (m *mender) learnFromFeedRow(r row.Row) {
	events, err := EventsOf(r)
	if err != nil {
		return
	}
	uid := UID(keyOf(r)[0])
	if r.Table == feedTable {
		if m.feeds[uid] == nil {
			m.feeds[uid] = map[uint64]row.Row{}
		}
		m.feeds[uid][keyOf(r)[1]] = r
	}
	for _, e := range events {
		t := m.findOrAddConversation(e.Conversation)
		t.members = append(t.members, uid)
		t.isRoom = t.isRoom || e.Kind >= JoinedEvent
		m.recordMessageIndex(t, e.To, e.MessageIndex())
	}
}

// salvageSettings recovers the settings and the feature level from a corrupt store. Blocks and roles are recovered
// later, after their accounts.
func (m *mender) salvageSettings(rows []row.Row) {
	_, rows = splitBlocks(rows)
	_, rows = splitAdmin(rows)
	rows, err := m.s.loadLevel(rows)
	if err != nil || len(rows) == 0 || m.s.loadSettings(rows) != nil {
		m.reportLoss(LostData{Kind: LostSettings})
	}
	if m.surviving.Level > m.s.Level() {
		m.s.level = m.surviving.Level
	}
}

func (m *mender) salvageBlocksAndRoles() {
	blocks, rest := splitBlocks(m.rowsByTable[settingTable])
	admin, _ := splitAdmin(rest)
	for _, r := range blocks {
		_ = m.s.loadBlocks([]row.Row{r}) // a block that involves a lost account is dropped
	}
	// A lost row must not open registration.
	m.s.settings.InviteOnly = m.surviving.Settings.InviteOnly && !m.s.settings.ClosedRegistration
	// The roles and invites of lost accounts are dropped.
	_ = m.s.loadAdmin(admin)
	if len(admin) > 0 {
		m.s.level = max(m.s.level, Administrators)
	}
	m.dropOrphanedInvitations()
}

// salvageConversations rebuilds all conversations and rooms, including those whose row is lost.
func (m *mender) salvageConversations([]row.Row) {
	maps.DeleteFunc(m.messages, func(_ uint64, msg *Message) bool { return m.wereRowsDeleted(msg.Conversation, msg.Seq) })
	for _, id := range m.conversationIDs {
		m.salvageConversation(id, m.salvagedByID[id])
	}
}

// salvageConversation rebuilds one conversation and its messages.
func (m *mender) salvageConversation(id ConversationID, t *salvagedConversation) {
	if m.isRoom(id, t) {
		m.salvageRoom(id, t)
		return
	}
	if len(t.members) == 0 || t.last == 0 {
		return // the conversation has no members or no messages
	}
	if len(t.members) > 1 && m.s.pairs[pairOf(t.members[0], t.members[1])] != nil {
		t.members = t.members[:1]
	}
	if me := t.members[0]; len(t.members) == 1 && t.mayHaveReminder && !m.hasSelfConversation(me) {
		t.members = append(t.members, me)
	}
	if len(t.members) == 1 { // the other member is unknown, so use a placeholder
		uid := UID(id) - 1
		for ; m.s.byUID(uid) != nil; uid-- {
		}
		t.members = append(t.members, uid)
		slices.Sort(t.members)
		m.accountOrPlaceholder(uid)
	}
	c := &conversation{id: id, members: [2]*account{m.s.byUID(t.members[0]), m.s.byUID(t.members[1])}, last: t.last}
	if t.row != nil {
		number := func(name string) uint64 { return uint64(t.row.Column(name).Int) }
		c.chain = Chain([]byte(t.row.Column("chain").Str))
		c.authors = t.authorBits
		c.edited = t.edited
		c.sides = [2]side{
			{number("low_delivered"), number("low_deferred")}, {number("high_delivered"), number("high_deferred")},
		}
		for i, a := range c.members {
			if a.ended != 0 || slices.Contains(m.accountsWithLostFeeds, a) {
				c.sides[i].deferred = 0
			}
		}
	} else {
		m.reportLoss(LostData{Kind: LostConversation, Conversation: id, Members: c.names()})
	}
	m.rebuildMessages(c, t)
	m.s.addConversation(c)
}

// hasSelfConversation reports whether an account's conversation with itself was already rebuilt or has a surviving row.
func (m *mender) hasSelfConversation(uid UID) bool {
	return m.s.pairs[pairOf(uid, uid)] != nil || m.hasRowFor([]UID{uid, uid})
}

// hasRowFor reports whether the row of a direct conversation between these sorted members has survived.
func (m *mender) hasRowFor(members []UID) bool {
	return slices.ContainsFunc(m.conversationIDs, func(id ConversationID) bool {
		return m.salvagedByID[id].row != nil && slices.Equal(m.salvagedByID[id].members, members)
	})
}

func (c *conversation) names() [2]string { return [2]string{c.members[0].name, c.members[1].name} }

// rebuildMessages rebuilds a conversation's messages and their log indexes.
func (m *mender) rebuildMessages(c *conversation, t *salvagedConversation) {
	end := c.chain // known only if the row survived and is up to date
	if t.row == nil || uint64(t.row.Column("last").Int) != t.last {
		end = Chain{}
	}
	var before Message
	var places []byte
	swept := t.erased.swept
	// These erased messages have no rows any more, but their log indexes are still needed because they share a row with
	// those of later messages.
	for seq := min(swept/threadBlock*threadBlock, placesStart(t.last)) + 1; seq <= swept; seq++ {
		places = codec.AppendNumber(places, max(t.messageIndexes[seq], uint64(c.id))-uint64(c.id))
	}
	if swept > 0 {
		before.Chain = before.Chain.Next(swept, 0, "") // the real chain value is unknown
	}
	for seq := swept + 1; seq <= t.last; seq++ {
		index := t.messageIndexes[seq]
		if index == 0 {
			index = m.unusedIndex(max(before.Index, uint64(c.id)))
			m.guessedIndexes[index] = true
			m.recordMessageIndex(t, seq, index)
		}
		msg := m.messages[index]
		if msg == nil {
			var next *Message
			if seq < t.last {
				next = m.messages[t.messageIndexes[seq+1]]
			}
			msg = m.rebuildMessage(c,
				Message{Index: index, Conversation: c.id, Seq: seq, Time: before.Time, Date: before.Date},
				before.Chain, next, end)
			m.messages[index] = msg
		}
		before = *msg
		places = codec.AppendNumber(places, index-uint64(c.id))
		if seq%threadBlock == 0 && seq <= placesStart(t.last) {
			m.diskRows = append(m.diskRows, row.Row{Table: threadTable,
				Values: []row.Value{row.I(int64(c.id)), row.I(int64(seq/threadBlock - 1)), row.S(string(places))}})
			places = nil
		}
	}
	c.places = places
	if end == (Chain{}) {
		c.chain = before.Chain
	}
}

// unusedIndex returns a log index that created no known message, preferring the first at or after index. Each missing
// message has left such a gap. It never returns an index that the cluster has yet to write.
func (m *mender) unusedIndex(index uint64) uint64 {
	for from := index; m.messageIndexes[index]; {
		if index++; index > m.surviving.Applied {
			index = from - 1
			for index > 0 && m.messageIndexes[index] {
				index--
			}
		}
	}
	return index
}

// rebuildMessage rebuilds a lost message from the log, or else as a placeholder. The hash chain or the sending device
// identifies its author.
//
// If the index is a guess, that entry may have been rejected or sent to another conversation, so only its text is used,
// and only if the chain confirms it.
func (m *mender) rebuildMessage(c *conversation, msg Message, before Chain, next *Message, end Chain) *Message {
	m.hasRebuiltMessages = true
	// The message is erased, so its row only needs to exist until it is deleted.
	if msg.Seq <= m.salvagedByID[c.id].erased.through {
		msg.Chain = before.Next(msg.Seq, 0, "")
		return &msg
	}
	said, known := m.surviving.LoggedMessages[msg.Index]
	isGuess := m.guessedIndexes[msg.Index]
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
	m.reportLoss(LostData{Kind: LostMessage, Conversation: c.id, Members: c.names(), Seq: msg.Seq, Date: msg.Date})
	msg.Author = c.members[0].uid
	msg.Body = lostBody
	msg.ReplyTo = 0
	msg.Placement = InConversation
	msg.Chain = before.Next(msg.Seq, msg.Author, msg.Body)
	return &msg
}

// addCatchUpEvents adds catch-up events for the possibly undelivered messages of accounts whose feeds were
// restarted.
func (m *mender) addCatchUpEvents() {
	var out Outcome
	for _, a := range m.accountsWithLostFeeds {
		m.addRoomCatchUpEvents(a, &out)
		for _, c := range a.conversations {
			if had := c.side(a).delivered; had < c.last {
				m.s.tell(a, Event{Kind: CatchUpEvent, Index: m.surviving.Applied, Conversation: c.id,
					From: had + 1, To: c.last}, &out)
			}
		}
	}
	for _, e := range out.Effects {
		m.diskRows = append(m.diskRows, e.Row)
	}
}

// withSalvagedMessage returns the rows whose message was salvaged. Their table must have a message column.
func (m *mender) withSalvagedMessage(rows []row.Row) []row.Row {
	return slices.DeleteFunc(slices.Clone(rows), func(r row.Row) bool {
		return m.salvagedMessage(uint64(r.Column("message").Int)) == nil
	})
}

func (m *mender) keepRowsWithMessage(rows []row.Row) {
	m.keepRowsAndRaiseLevel(m.withSalvagedMessage(rows))
}

// keepRowsAndRaiseLevel keeps the surviving rows of an on-disk table that was introduced at feature level Teams. Any
// such row proves that the cluster had reached that level.
func (m *mender) keepRowsAndRaiseLevel(rows []row.Row) {
	m.diskRows = append(m.diskRows, rows...)
	if len(rows) > 0 {
		m.s.level = max(m.s.level, Teams)
	}
}

// rows returns all salvaged rows, sorted by table and key.
func (m *mender) rows() []row.Row {
	rows := m.diskRows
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
