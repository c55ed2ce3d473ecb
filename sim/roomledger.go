package sim

import (
	"slices"
	"strings"

	"parley/core/chat"
	"parley/core/raft"
)

// roomLedger is who is in which conversation by the committed log, what has been edited, and what is unread. It follows
// docs/rooms.md, and takes from core only the results of commands. It keeps the past, since replicas answer from there.
type roomLedger struct {
	on         bool // the plan has rooms; else nothing is kept
	inForce    bool // the log has raised the level
	atTeams    bool // an account's command had level Teams, so none of a lower level can follow
	olderRooms bool // below level Teams somebody joined a room, or a creator left

	names         map[chat.UID]string // of all accounts
	accounts      []*accountRecord    // living ones, by uid
	conversations []*conversationRecord
	edits         map[uint64][]chat.Revision // by the entry that made the message
}

func newRoomLedger(p *Plan) roomLedger {
	return roomLedger{on: p.hasRooms(), edits: map[uint64][]chat.Revision{}, names: map[chat.UID]string{}}
}

// What docs/rooms.md promises. The numbers are not taken from core, where they could be wrong.
const (
	keptNumbers = 32
	roomQueue   = 256
)

type accountRecord struct {
	uid            chat.UID
	name           string
	blocks         map[chat.UID]bool
	length, cursor uint64 // of its feed
	today          dayRecord
}

type conversationRecord struct {
	id                chat.ConversationID
	name              string // empty: a direct conversation
	private, archived bool
	creator           chat.UID // 0: a direct conversation, #general, or its creator left below level Teams
	messages          []messageRecord
	members           []*memberRecord // former ones, too
}

type messageRecord struct {
	at     raft.Index
	author chat.UID
}

// memberRecord is one membership, from a join to a leave.
type memberRecord struct {
	*accountRecord
	since, until raft.Index // until is 0 while it lasts
	hidden       uint64     // it may not read the messages up to here
	owner        bool
	maker        chat.UID // who joined or invited at level Teams

	announced bool   // its feed has the join, or needs no word of it
	fed       uint64 // its feed has the messages up to here

	joined        uint64   // the last number at the join
	mark, older   uint64   // older: own messages behind the mark that are not in own
	own, mentions []uint64 // the last keptNumbers of each
	counts        []unreadCount
}

// unreadCount is what a member is told from an entry on.
type unreadCount struct {
	since                  raft.Index
	mark, unread, mentions uint64
}

func (v *conversationRecord) isDirect() bool { return v.name == "" }
func (v *conversationRecord) last() uint64   { return uint64(len(v.messages)) }

func (v *conversationRecord) member(uid chat.UID) *memberRecord {
	return v.memberAt(uid, ^raft.Index(0))
}

func (v *conversationRecord) memberAt(uid chat.UID, at raft.Index) *memberRecord {
	return firstOf(v.members, func(m *memberRecord) bool { return m.uid == uid && m.since <= at && (m.until == 0 || at < m.until) })
}

func (v *conversationRecord) present() []*memberRecord {
	return slices.DeleteFunc(slices.Clone(v.members), func(m *memberRecord) bool { return m.until != 0 })
}

func (b *roomLedger) account(uid chat.UID) *accountRecord {
	return firstOf(b.accounts, func(a *accountRecord) bool { return a.uid == uid })
}

func (b *roomLedger) conversation(id chat.ConversationID) *conversationRecord {
	return firstOf(b.conversations, func(v *conversationRecord) bool { return v.id == id })
}

func firstOf[T any](list []*T, fits func(*T) bool) *T {
	if i := slices.IndexFunc(list, fits); i >= 0 {
		return list[i]
	}
	return nil
}

// followRooms enters a request that was just applied. by is its caller, or 0.
func (k *checks) followRooms(at raft.Index, by chat.UID, cmd chat.Command) {
	b, l := &k.rooms, &k.ledger
	if !b.on {
		return
	}
	if by != 0 {
		k.allowedInRoom(at, by, cmd)
		k.withinLimits(at, by, cmd)
	}
	if c, ok := cmd.(chat.ByOperator); ok {
		cmd = c.Command
	}
	if l.outcome.Result.Code == chat.OK && k.w.failure == nil {
		k.roomCommand(at, by, cmd)
	}
	if !b.inForce && l.chat.Level() >= chat.Rooms {
		b.begin(at)
	}
	k.forgetDeleted(at)
	heard, _ := cmd.(chat.Heard)
	for _, item := range heard.Items {
		if feed, code := l.chat.Attach(item.Device); code == chat.OK {
			a := b.account(feed.UID)
			a.cursor = max(a.cursor, feed.Cursor)
		}
	}
	k.fannedOut(at)
}

// begin makes #general. What was said so far counts as read.
func (b *roomLedger) begin(at raft.Index) {
	for _, v := range b.conversations {
		for _, m := range v.members {
			m.mark, m.own = v.last(), nil
			v.count(at, m)
		}
	}
	general := &conversationRecord{id: chat.ConversationID(at), name: chat.General}
	for _, a := range b.accounts {
		general.admit(at, a).announced = true
	}
	b.inForce, b.conversations = true, append(b.conversations, general)
}

func (k *checks) forgetDeleted(at raft.Index) {
	b := &k.rooms
	b.accounts = slices.DeleteFunc(b.accounts, func(a *accountRecord) bool {
		if uid, _ := k.ledger.chat.Lookup(a.name); uid == a.uid {
			return false
		}
		for _, v := range b.conversations {
			k.dismiss(at, v, a.uid)
		}
		k.archiveExcess(a.uid)
		return true
	})
}

// roomCommand follows a command that has succeeded.
func (k *checks) roomCommand(at raft.Index, by chat.UID, cmd chat.Command) {
	b, result := &k.rooms, &k.ledger.outcome.Result
	v := b.conversation(result.Conversation)
	switch c := cmd.(type) {
	case chat.CleanRooms:
		k.cleaned(at, c)
	case chat.LeaveRooms:
		k.leftRooms(at, by, c)
	case chat.Signup:
		b.names[by] = c.Name
		b.accounts = append(b.accounts, &accountRecord{uid: by, name: c.Name, blocks: map[chat.UID]bool{}})
		if v = firstOf(b.conversations, func(v *conversationRecord) bool { return v.name == chat.General && !v.archived && !v.private }); v != nil && k.generalHasPlace(v) {
			v.admit(at, b.account(by)).announced = true
		}
	case chat.Block:
		b.account(by).blocks[result.UID] = true
	case chat.Unblock:
		b.account(by).blocks[result.UID] = false
	case chat.Send:
		if v == nil {
			v = b.open(at, "", true, result.Members[:]...)
		}
		k.say(at, v, by, c.Body)
	case chat.ChangeRoom:
		k.roomChanged(at, v, by, &c)
	case chat.Edit:
		b.edit(at, v, c.Seq, c.Body)
	case chat.Unsend:
		b.edit(at, v, c.Seq, "")
	case chat.MarkRead:
		if m := v.member(by); m != nil && c.Back == (c.Seq < m.mark) {
			k.moveMark(at, v, m, min(max(c.Seq, m.hidden), v.last()))
			v.count(at, m)
		}
	}
	k.followTexts(at, by, cmd, v)
}

func (b *roomLedger) open(at raft.Index, name string, private bool, founders ...chat.UID) *conversationRecord {
	v := &conversationRecord{id: chat.ConversationID(at), name: name, private: private}
	for _, uid := range founders {
		m := v.admit(at, b.account(uid))
		m.announced, m.owner = true, true
	}
	b.conversations = append(b.conversations, v)
	return v
}

func (k *checks) roomChanged(at raft.Index, v *conversationRecord, by chat.UID, c *chat.ChangeRoom) {
	k.rooms.olderRooms = k.rooms.olderRooms || !k.atTeams(at) && (c.Op == chat.JoinRoom || c.Op == chat.InviteMember)
	had := 0
	if v != nil {
		had = len(v.present())
	}
	switch concerned := k.rooms.account(k.ledger.outcome.Result.UID); c.Op {
	case chat.CreateRoom:
		if v = k.rooms.open(at, c.Room.Name, c.Private, by); !v.isGeneral() {
			v.creator = by
		}
		k.say(at, v, by, "")
	case chat.SetTopic, chat.ArchiveRoom:
		v.archived = c.Op == chat.ArchiveRoom
		k.say(at, v, by, "")
	case chat.JoinRoom, chat.InviteMember:
		if concerned.blocks[by] {
			break
		}
		if m := v.admit(at, concerned); m.since == at && k.atTeams(at) {
			m.maker = by
		}
	case chat.LeaveRoom, chat.RemoveMember:
		k.dismiss(at, v, concerned.uid)
	case chat.SetMemberRole:
		if m := v.member(concerned.uid); m != nil {
			m.owner = c.Owner
		}
	}
	if c.Op > chat.ArchiveRoom {
		k.announce(at, v, by, c, had)
	}
}

// announce follows a command about the members of a room that had so many members. It demands a notice exactly if a private room has gained or lost one,
// and has a third person to tell.
func (k *checks) announce(at raft.Index, v *conversationRecord, by chat.UID, c *chat.ChangeRoom, had int) {
	want, got, concerned := "", "", k.ledger.outcome.Result.UID
	isThird := func(m *memberRecord) bool { return m.uid != by && m.uid != concerned }
	switch has := len(v.present()); {
	case has == had || !slices.ContainsFunc(v.present(), isThird) || !v.private || !v.isActive() || !k.atTeams(at):
	case has > had:
		want = "added " + k.rooms.names[concerned]
	case concerned == by:
		want = "left the room"
	default:
		want = "removed " + k.rooms.names[concerned]
	}
	if m := k.ledger.outcome.Message; m != nil {
		got = m.Body
	}
	if got != want {
		k.fail(ofFeed, "entry %d, %s, writes the notice %q instead of %q", at, commandText(*c), got, want)
	}
	if want == "" {
		return
	}
	k.w.mark(MembersAnnounced, k.w.servers[0].name)
	for _, m := range v.present() {
		if m.countAt(at).unread == 0 {
			m.mark, m.older = v.last()+1, 0
		}
	}
	k.say(at, v, by, "")
}

// lastFor is the last message that is owed to a member. The notice of its leaving is not.
func (v *conversationRecord) lastFor(m *memberRecord) uint64 {
	return v.last() - bit(v.last() > 0 && v.messages[v.last()-1].at == m.until)
}

func (v *conversationRecord) admit(at raft.Index, a *accountRecord) *memberRecord {
	m := v.member(a.uid)
	if m == nil {
		m = &memberRecord{accountRecord: a, since: at, hidden: bit(v.private) * v.last(), fed: v.last(), joined: v.last(), mark: v.last()}
		v.members = append(v.members, m)
		v.count(at, m)
	}
	return m
}

func (k *checks) dismiss(at raft.Index, v *conversationRecord, uid chat.UID) {
	if m := v.member(uid); m != nil {
		m.until = at
	}
	if v.creator == uid && !k.atTeams(at) {
		v.creator, k.rooms.olderRooms = 0, true
	}
}

// say adds a message. People here mention somebody only at the end of one.
func (k *checks) say(at raft.Index, v *conversationRecord, by chat.UID, body string) {
	v.messages = append(v.messages, messageRecord{at, by})
	for _, m := range v.present() {
		switch {
		case m.uid == by:
			if m.own = append(m.own, v.last()); len(m.own) > keptNumbers && m.older > 0 {
				m.older, m.own = m.older+1, m.own[1:]
			} else if len(m.own) > keptNumbers {
				k.w.markIf(m.own[0] > m.mark, MarkPushedOn, k.w.servers[0].name)
				m.mark, m.own = max(m.mark, m.own[0]), m.own[1:]
			}
		case strings.HasSuffix(body, "@"+m.name) && !m.blocks[by]:
			m.mentions = append(m.mentions[max(0, len(m.mentions)+1-k.mentionsKept(at)):], v.last())
		}
		v.count(at, m)
	}
}

func (b *roomLedger) edit(at raft.Index, v *conversationRecord, seq uint64, body string) {
	made := uint64(v.messages[seq-1].at)
	b.edits[made] = append(b.edits[made], chat.Revision{Index: uint64(at), Body: body})
	for _, m := range v.present() {
		m.mentions = slices.DeleteFunc(m.mentions, func(n uint64) bool { return n == seq && body == "" })
		v.count(at, m)
	}
}

func (v *conversationRecord) count(at raft.Index, m *memberRecord) {
	unread := func(list []uint64) uint64 {
		i, _ := slices.BinarySearch(list, m.mark+1)
		return uint64(len(list) - i)
	}
	m.counts = append(m.counts, unreadCount{at, m.mark, v.last() - m.mark - unread(m.own) - m.older, unread(m.mentions)})
}

func (m *memberRecord) countAt(at raft.Index) unreadCount {
	i := len(m.counts) - 1
	for m.counts[i].since > at {
		i--
	}
	return m.counts[i]
}

// textAt is the text of the message that an entry made, when the log is applied up to another. Its Index is 0 if it is the first.
func (k *checks) textAt(made, at uint64) chat.Revision {
	text := chat.Revision{Body: k.ledger.bodies[made]}
	for _, r := range k.rooms.edits[made] {
		if r.Index <= at {
			text = r
		}
	}
	return text
}
