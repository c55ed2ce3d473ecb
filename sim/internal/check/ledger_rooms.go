package check

import (
	"slices"
	"strings"

	"parley/core/chat"
	"parley/core/raft"
	"parley/sim/internal/coverage"
	"parley/sim/internal/describe"
	"parley/sim/plan"
)

// Rooms is who is in which conversation by the committed log, what has been edited, and what is unread. It follows
// docs/rooms.md, and takes from core only the results of commands. It keeps the past, since replicas answer from there.
type Rooms struct {
	On         bool // the plan has rooms; else nothing is kept
	inForce    bool // the log has raised the level
	AtTeams    bool // an account's command had level Teams, so none of a lower level can follow
	OlderRooms bool // below level Teams somebody joined a room, or a creator left

	Names         map[chat.UID]string // of all accounts
	accounts      []*Account          // living ones, by uid
	Conversations []*Conversation
	Edits         map[uint64][]chat.Revision // by the entry that made the message
}

func newRoomLedger(p *plan.Plan) Rooms {
	return Rooms{On: p.HasRooms(), Edits: map[uint64][]chat.Revision{}, Names: map[chat.UID]string{}}
}

// What docs/rooms.md promises. The numbers are not taken from core, where they could be wrong.
const (
	keptNumbers = 32
	roomQueue   = 256
)

// Account is an account that has not been deleted.
type Account struct {
	UID            chat.UID
	Name           string
	Blocks         map[chat.UID]bool
	length, cursor uint64 // of its feed
	today          dayRecord
}

// Conversation is a room or a direct conversation.
type Conversation struct {
	ID                chat.ConversationID
	Name              string // empty: a direct conversation
	private, Archived bool
	Creator           chat.UID // 0: a direct conversation, #general, or its creator left below level Teams
	Messages          []Message
	Members           []*Member // former ones, too
}

// Message is a message of a conversation, by the entry that made it.
type Message struct {
	At     raft.Index
	Author chat.UID
}

// Member is one membership, from a join to a leave.
type Member struct {
	*Account
	since, until raft.Index // until is 0 while it lasts
	Hidden       uint64     // it may not read the messages up to here
	Owner        bool
	maker        chat.UID // who joined or invited at level Teams

	announced bool   // its feed has the join, or needs no word of it
	fed       uint64 // its feed has the messages up to here

	joined        uint64   // the last number at the join
	mark, Older   uint64   // older: own messages behind the mark that are not in own
	Own, mentions []uint64 // the last keptNumbers of each
	counts        []unreadCount
}

// unreadCount is what a member is told from an entry on.
type unreadCount struct {
	since                  raft.Index
	mark, unread, mentions uint64
}

// IsDirect says that it is no room.
func (v *Conversation) IsDirect() bool { return v.Name == "" }

// Last is the number of the last message.
func (v *Conversation) Last() uint64 { return uint64(len(v.Messages)) }

// Member returns the present membership of an account, or nil.
func (v *Conversation) Member(uid chat.UID) *Member {
	return v.memberAt(uid, ^raft.Index(0))
}

func (v *Conversation) memberAt(uid chat.UID, at raft.Index) *Member {
	return firstOf(v.Members, func(m *Member) bool { return m.UID == uid && m.since <= at && (m.until == 0 || at < m.until) })
}

// Present lists the present members.
func (v *Conversation) Present() []*Member {
	return slices.DeleteFunc(slices.Clone(v.Members), func(m *Member) bool { return m.until != 0 })
}

func (b *Rooms) account(uid chat.UID) *Account {
	return firstOf(b.accounts, func(a *Account) bool { return a.UID == uid })
}

func (b *Rooms) conversation(id chat.ConversationID) *Conversation {
	return firstOf(b.Conversations, func(v *Conversation) bool { return v.ID == id })
}

func firstOf[T any](list []*T, fits func(*T) bool) *T {
	if i := slices.IndexFunc(list, fits); i >= 0 {
		return list[i]
	}
	return nil
}

// followRooms enters a request that was just applied. by is its caller, or 0.
func (k *Checks) followRooms(at raft.Index, by chat.UID, cmd chat.Command) {
	b, l := &k.Rooms, &k.Ledger
	if !b.On {
		return
	}
	if by != 0 {
		k.allowedInRoom(at, by, cmd)
		k.withinLimits(at, by, cmd)
	}
	if c, ok := cmd.(chat.ByOperator); ok {
		cmd = c.Command
	}
	if l.outcome.Result.Code == chat.OK && !k.found.Failed() {
		k.roomCommand(at, by, cmd)
	}
	if !b.inForce && l.Chat.Level() >= chat.Rooms {
		b.begin(at)
	}
	k.forgetDeleted(at)
	heard, _ := cmd.(chat.Heard)
	for _, item := range heard.Items {
		if feed, code := l.Chat.Attach(item.Device); code == chat.OK {
			a := b.account(feed.UID)
			a.cursor = max(a.cursor, feed.Cursor)
		}
	}
	k.fannedOut(at)
}

// begin makes #general. What was said so far counts as read.
func (b *Rooms) begin(at raft.Index) {
	for _, v := range b.Conversations {
		for _, m := range v.Members {
			m.mark, m.Own = v.Last(), nil
			v.count(at, m)
		}
	}
	general := &Conversation{ID: chat.ConversationID(at), Name: chat.General}
	for _, a := range b.accounts {
		general.admit(at, a).announced = true
	}
	b.inForce, b.Conversations = true, append(b.Conversations, general)
}

func (k *Checks) forgetDeleted(at raft.Index) {
	b := &k.Rooms
	b.accounts = slices.DeleteFunc(b.accounts, func(a *Account) bool {
		if uid, _ := k.Ledger.Chat.Lookup(a.Name); uid == a.UID {
			return false
		}
		for _, v := range b.Conversations {
			k.dismiss(at, v, a.UID)
		}
		k.archiveExcess(a.UID)
		return true
	})
}

// roomCommand follows a command that has succeeded.
func (k *Checks) roomCommand(at raft.Index, by chat.UID, cmd chat.Command) {
	b, result := &k.Rooms, &k.Ledger.outcome.Result
	v := b.conversation(result.Conversation)
	switch c := cmd.(type) {
	case chat.CleanRooms:
		k.cleaned(at, c)
	case chat.LeaveRooms:
		k.leftRooms(at, by, c)
	case chat.Signup:
		b.Names[by] = c.Name
		b.accounts = append(b.accounts, &Account{UID: by, Name: c.Name, Blocks: map[chat.UID]bool{}})
		if v = firstOf(b.Conversations, func(v *Conversation) bool { return v.Name == chat.General && !v.Archived && !v.private }); v != nil && k.generalHasPlace(v) {
			v.admit(at, b.account(by)).announced = true
		}
	case chat.Block:
		b.account(by).Blocks[result.UID] = true
	case chat.Unblock:
		b.account(by).Blocks[result.UID] = false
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
		if m := v.Member(by); m != nil && c.Back == (c.Seq < m.mark) {
			k.moveMark(at, v, m, min(max(c.Seq, m.Hidden), v.Last()))
			v.count(at, m)
		}
	}
	k.followTexts(at, by, cmd, v)
}

func (b *Rooms) open(at raft.Index, name string, private bool, founders ...chat.UID) *Conversation {
	v := &Conversation{ID: chat.ConversationID(at), Name: name, private: private}
	for _, uid := range founders {
		m := v.admit(at, b.account(uid))
		m.announced, m.Owner = true, true
	}
	b.Conversations = append(b.Conversations, v)
	return v
}

func (k *Checks) roomChanged(at raft.Index, v *Conversation, by chat.UID, c *chat.ChangeRoom) {
	k.Rooms.OlderRooms = k.Rooms.OlderRooms || !k.atTeams(at) && (c.Op == chat.JoinRoom || c.Op == chat.InviteMember)
	had := 0
	if v != nil {
		had = len(v.Present())
	}
	switch concerned := k.Rooms.account(k.Ledger.outcome.Result.UID); c.Op {
	case chat.CreateRoom:
		if v = k.Rooms.open(at, c.Room.Name, c.Private, by); !v.isGeneral() {
			v.Creator = by
		}
		k.say(at, v, by, "")
	case chat.SetTopic, chat.ArchiveRoom:
		v.Archived = c.Op == chat.ArchiveRoom
		k.say(at, v, by, "")
	case chat.JoinRoom, chat.InviteMember:
		if concerned.Blocks[by] {
			break
		}
		if m := v.admit(at, concerned); m.since == at && k.atTeams(at) {
			m.maker = by
		}
	case chat.LeaveRoom, chat.RemoveMember:
		k.dismiss(at, v, concerned.UID)
	case chat.SetMemberRole:
		if m := v.Member(concerned.UID); m != nil {
			m.Owner = c.Owner
		}
	}
	if c.Op > chat.ArchiveRoom {
		k.announce(at, v, by, c, had)
	}
}

// announce follows a command about the members of a room that had so many members. It demands a notice exactly if a private room has gained or lost one,
// and has a third person to tell.
func (k *Checks) announce(at raft.Index, v *Conversation, by chat.UID, c *chat.ChangeRoom, had int) {
	want, got, concerned := "", "", k.Ledger.outcome.Result.UID
	isThird := func(m *Member) bool { return m.UID != by && m.UID != concerned }
	switch has := len(v.Present()); {
	case has == had || !slices.ContainsFunc(v.Present(), isThird) || !v.private || !v.isActive() || !k.atTeams(at):
	case has > had:
		want = "added " + k.Rooms.Names[concerned]
	case concerned == by:
		want = "left the room"
	default:
		want = "removed " + k.Rooms.Names[concerned]
	}
	if m := k.Ledger.outcome.Message; m != nil {
		got = m.Body
	}
	if got != want {
		k.fail(ofFeed, "entry %d, %s, writes the notice %q instead of %q", at, describe.Command(*c), got, want)
	}
	if want == "" {
		return
	}
	k.mark(coverage.MembersAnnounced)
	for _, m := range v.Present() {
		if m.countAt(at).unread == 0 {
			m.mark, m.Older = v.Last()+1, 0
		}
	}
	k.say(at, v, by, "")
}

// lastFor is the last message that is owed to a member. The notice of its leaving is not.
func (v *Conversation) lastFor(m *Member) uint64 {
	return v.Last() - bit(v.Last() > 0 && v.Messages[v.Last()-1].At == m.until)
}

func (v *Conversation) admit(at raft.Index, a *Account) *Member {
	m := v.Member(a.UID)
	if m == nil {
		m = &Member{Account: a, since: at, Hidden: bit(v.private) * v.Last(), fed: v.Last(), joined: v.Last(), mark: v.Last()}
		v.Members = append(v.Members, m)
		v.count(at, m)
	}
	return m
}

func (k *Checks) dismiss(at raft.Index, v *Conversation, uid chat.UID) {
	if m := v.Member(uid); m != nil {
		m.until = at
	}
	if v.Creator == uid && !k.atTeams(at) {
		v.Creator, k.Rooms.OlderRooms = 0, true
	}
}

// say adds a message. People here mention somebody only at the end of one.
func (k *Checks) say(at raft.Index, v *Conversation, by chat.UID, body string) {
	v.Messages = append(v.Messages, Message{at, by})
	for _, m := range v.Present() {
		switch {
		case m.UID == by:
			if m.Own = append(m.Own, v.Last()); len(m.Own) > keptNumbers && m.Older > 0 {
				m.Older, m.Own = m.Older+1, m.Own[1:]
			} else if len(m.Own) > keptNumbers {
				k.markIf(m.Own[0] > m.mark, coverage.MarkPushedOn)
				m.mark, m.Own = max(m.mark, m.Own[0]), m.Own[1:]
			}
		case strings.HasSuffix(body, "@"+m.Name) && !m.Blocks[by]:
			m.mentions = append(m.mentions[max(0, len(m.mentions)+1-k.mentionsKept(at)):], v.Last())
		}
		v.count(at, m)
	}
}

func (b *Rooms) edit(at raft.Index, v *Conversation, seq uint64, body string) {
	made := uint64(v.Messages[seq-1].At)
	b.Edits[made] = append(b.Edits[made], chat.Revision{Index: uint64(at), Body: body})
	for _, m := range v.Present() {
		m.mentions = slices.DeleteFunc(m.mentions, func(n uint64) bool { return n == seq && body == "" })
		v.count(at, m)
	}
}

func (v *Conversation) count(at raft.Index, m *Member) {
	unread := func(list []uint64) uint64 {
		i, _ := slices.BinarySearch(list, m.mark+1)
		return uint64(len(list) - i)
	}
	m.counts = append(m.counts, unreadCount{at, m.mark, v.Last() - m.mark - unread(m.Own) - m.Older, unread(m.mentions)})
}

func (m *Member) countAt(at raft.Index) unreadCount {
	i := len(m.counts) - 1
	for m.counts[i].since > at {
		i--
	}
	return m.counts[i]
}

// textAt is the text of the message that an entry made, when the log is applied up to another. Its Index is 0 if it is the first.
func (k *Checks) textAt(made, at uint64) chat.Revision {
	text := chat.Revision{Body: k.Ledger.bodies[made]}
	for _, r := range k.Rooms.Edits[made] {
		if r.Index <= at {
			text = r
		}
	}
	return text
}
