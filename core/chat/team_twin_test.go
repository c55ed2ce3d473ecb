package chat

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// teamTwin is core/chat/rules/conversations.md with maps, and with every message in memory. This file has who may read and change which
// conversation, and activity_twin_test.go has the messages. Feeds and limits are left to roomTwin.
type teamTwin struct {
	at     Stamp
	people []*teamPerson // the deleted ones too
	convs  []*teamConv
	blind  bool // the leader has not found the command's message

	changed *teamMessage // whose activity the last command has changed

	sources map[string]*teamPerson // of imports

	twinErasure
}

type teamPerson struct {
	Person
	device   DeviceID
	gone     bool
	erasedAt uint64
	blocks   map[*teamPerson]bool

	suspended, neverLived bool
	twinProgram
}

type teamConv struct {
	id                               ConversationID
	name, topic                      string
	oldNames                         []string
	private, shared, archived, group bool
	pair                             []*teamPerson // of a direct conversation
	members                          map[*teamPerson]*teamMember
	messages                         []*teamMessage

	twin             *teamTwin
	deleted          bool
	retention        int64  // its own
	erased, erasedAt uint64 // the last message that is gone, and the entry that did it

	hidden bool // its import is not finished
	twinImport
}

type teamMember struct {
	joined, read uint64
	owner        bool
}

func (p *teamPerson) shown() string {
	if p.isLabel() {
		return p.Name + " (bot)"
	}
	return p.Name + map[bool]string{true: " (deleted)"}[p.gone]
}

func (c *teamConv) last() uint64 { return uint64(len(c.messages)) }

func (c *teamConv) readableBy(p *teamPerson) bool {
	return c.members[p] != nil || c.pair == nil && !c.private && !p.Guest && !c.deleted && !c.hidden
}

func (c *teamConv) first(p *teamPerson) uint64 {
	if c.private && !c.shared {
		return max(c.members[p].joined, c.erased) + 1
	}
	return c.erased + 1
}

func (c *teamConv) partner(p *teamPerson) *teamPerson {
	if c.pair[0] == p {
		return c.pair[1]
	}
	return c.pair[0]
}

func (c *teamConv) managedBy(p *teamPerson) bool {
	for other, m := range c.members {
		if m.owner && (other == p || c.members[p] == nil || !c.members[p].owner) {
			return other == p
		}
	}
	return p.Admin && !c.group && !c.hidden
}

func (tw *teamTwin) living() []*teamPerson {
	list := slices.DeleteFunc(slices.Clone(tw.people), func(p *teamPerson) bool { return p.gone })
	slices.SortFunc(list, func(a, b *teamPerson) int { return strings.Compare(a.Name, b.Name) })
	return list
}

func (tw *teamTwin) named(name string) *teamPerson {
	for _, p := range tw.people {
		if !p.gone && strings.EqualFold(p.Name, name) {
			return p
		}
	}
	return nil
}

// seen is who has a name, unless p is a guest for whom that person does not exist.
func (tw *teamTwin) seen(p *teamPerson, name string) *teamPerson {
	other := tw.named(name)
	if p.Guest && other != p && !slices.ContainsFunc(tw.convs, func(c *teamConv) bool { return c.members[p] != nil && c.members[other] != nil }) {
		return nil
	}
	return other
}

func (tw *teamTwin) room(w Where) *teamConv {
	is := func(name string) bool { return strings.EqualFold(name, w.Name) }
	for _, c := range tw.convs {
		if c.pair == nil && !c.deleted && (c.id == w.ID || w.ID == 0 && !c.archived && (is(c.name) || slices.ContainsFunc(c.oldNames, is))) {
			return c
		}
	}
	return nil
}

// addressees are p and those whom it means by one name or by several, in the order of their names.
func (tw *teamTwin) addressees(p *teamPerson, names string) ([]*teamPerson, Code) {
	meant := map[*teamPerson]bool{p: true}
	for name := range strings.SplitSeq(names, ",") {
		meant[tw.seen(p, name)] = true
	}
	switch {
	case meant[nil]:
		return nil, NoSuchUser
	case strings.Contains(names, ",") && len(meant) < 3:
		return nil, BadGroup
	}
	return slices.DeleteFunc(tw.living(), func(p *teamPerson) bool { return !meant[p] }), OK
}

// find gives a conversation that p may read.
func (tw *teamTwin) find(p *teamPerson, w Where) (*teamConv, Code) {
	if w.ID != 0 || strings.HasPrefix(w.Name, "#") {
		for _, c := range tw.convs {
			if (c.id == w.ID || c == tw.room(w)) && c.readableBy(p) {
				return c, OK
			}
		}
		return nil, NoSuchRoom
	}
	people, code := tw.addressees(p, w.Name)
	if code != OK {
		return nil, code
	}
	for _, c := range tw.convs {
		if (c.pair != nil || c.group && !c.archived) && len(c.members) == len(people) &&
			!slices.ContainsFunc(people, func(p *teamPerson) bool { return c.members[p] == nil }) {
			return c, OK
		}
	}
	return nil, NoSuchMessage
}

// findOwn is find for a conversation that p must be in.
func (tw *teamTwin) findOwn(p *teamPerson, w Where) (*teamConv, Code) {
	c, code := tw.find(p, w)
	if code == OK && c.members[p] == nil {
		return nil, NotMember
	}
	return c, code
}

func (tw *teamTwin) open(name string, people ...*teamPerson) *teamConv {
	c := &teamConv{twin: tw, id: ConversationID(tw.at.Index), name: name, members: map[*teamPerson]*teamMember{}}
	for _, p := range people {
		c.members[p] = &teamMember{}
	}
	tw.convs = append(tw.convs, c)
	return c
}

func (c *teamConv) join(p *teamPerson) { c.members[p] = &teamMember{joined: c.last(), read: c.last()} }

func (c *teamConv) archive() { c.archived, c.oldNames = true, nil }

func (c *teamConv) leave(p *teamPerson) {
	if delete(c.members, p); c.group || c.private && len(c.members) == 0 {
		c.archive()
	}
}

func (tw *teamTwin) signup(name string, device DeviceID, guest bool) {
	p := &teamPerson{Person: Person{UID: UID(tw.at.Index), Name: name, Online: true, Guest: guest}, device: device, blocks: map[*teamPerson]bool{}}
	tw.people = append(tw.people, p)
	if c := tw.room(general); c != nil && c.readableBy(p) {
		c.join(p)
	}
}

// apply gives the code of a command.
func (tw *teamTwin) apply(p *teamPerson, cmd Command) Code {
	p.Online, tw.changed = true, nil
	switch c := cmd.(type) {
	case Send:
		return tw.send(p, c)
	case Edit:
		return tw.revise(p, c, false)
	case Unsend:
		return tw.revise(p, Edit{In: c.In, Seq: c.Seq}, true)
	case MarkRead:
		return tw.markRead(p, c)
	case React:
		return tw.react(p, c)
	case Pin:
		return tw.pin(p, c)
	case Follow:
		return tw.follow(p, c)
	case MarkThread:
		return tw.markThread(p, c)
	case ChangeRoom:
		return tw.change(p, c)
	case ConfigureRoom:
		return tw.configure(p, c)
	case SetProfile:
		return p.setProfile(c)
	case Block:
		return tw.block(p, c.Name, true)
	case Unblock:
		return tw.block(p, c.Name, false)
	case DeleteAccount:
		if tw.delete(p); c.Erase {
			tw.erase(p)
		}
		return OK
	case RemoveMessage:
		return tw.remove(p, c)
	case ReportMessage:
		return tw.report(p, c)
	case CreateHook:
		return tw.createHook(p, c)
	case RevokeHook:
		return tw.revokeHook(p, c)
	case DismissReport, DeleteRoom, EraseUser, SetRetention, CreateBot, SetBotToken:
		return tw.administer(p, c)
	}
	panic(fmt.Sprintf("the twin has no rule for %T", cmd))
}

func (tw *teamTwin) block(p *teamPerson, name string, on bool) Code {
	other := tw.named(name)
	switch {
	case tw.seen(p, name) == nil && (on || !p.blocks[other]): // a guest can end a block of somebody whom it sees no longer
		return NoSuchUser
	case on && other == p:
		return Yourself
	case !on && !p.blocks[other]:
		return NotBlocked
	}
	p.blocks[other] = on
	return OK
}

func (tw *teamTwin) delete(p *teamPerson) {
	tw.endHooksOf(p)
	p.gone, p.suspended, p.blocks = true, false, nil
	for _, other := range tw.people {
		delete(other.blocks, p)
	}
	for _, c := range tw.convs {
		if c.pair == nil && c.members[p] != nil {
			c.leave(p)
		}
	}
}

func (p *teamPerson) setProfile(c SetProfile) Code {
	next := p.Person
	for i, part := range []struct {
		field *string
		text  string
		most  int
	}{{&next.DisplayName, c.DisplayName, 80}, {&next.Title, c.Title, 80}, {&next.Status, c.Status, 140}} {
		switch {
		case c.Parts>>i&1 == 0:
		case len([]rune(part.text)) > part.most:
			return TooLarge
		case strings.HasPrefix(part.text, " ") || strings.ContainsAny(part.text, "\n\u202e"):
			return BadText
		default:
			*part.field = part.text
		}
	}
	p.Person = next
	return OK
}

func (tw *teamTwin) create(p *teamPerson, c ChangeRoom) Code {
	switch {
	case p.Guest:
		return NotAllowed
	case !strings.HasPrefix(c.Room.Name, "#") || strings.Contains(c.Room.Name, " "):
		return BadName
	case tw.room(Where{Name: c.Room.Name}) != nil:
		return NameTaken
	case c.Room.Name == General && !p.Admin:
		return NotAllowed
	}
	r := tw.open(c.Room.Name, p)
	r.private, r.members[p].owner = c.Private, true
	tw.notice(r, p)
	return OK
}

func (tw *teamTwin) change(p *teamPerson, c ChangeRoom) Code {
	if c.Op == CreateRoom {
		return tw.create(p, c)
	}
	r, user := tw.room(c.Room), p
	if c.Op == InviteMember || c.Op == RemoveMember || c.Op == SetMemberRole {
		user = tw.seen(p, c.User)
	}
	if code := r.refuseChange(p, user, c.Op); code != OK {
		return code
	}
	switch m := r.members[user]; {
	case c.Op == ArchiveRoom:
		r.archive()
		tw.notice(r, p)
	case c.Op == SetMemberRole:
		m.owner = c.Owner
	case c.Op == LeaveRoom || c.Op == RemoveMember:
		r.leave(user)
		tw.announce(r, p, user)
	case m == nil && !user.blocks[p]:
		r.join(user)
		tw.announce(r, p, user)
	}
	return OK
}

func (c *teamConv) refuseChange(p, user *teamPerson, op RoomOp) Code {
	if c == nil || c.archived && op != LeaveRoom {
		return NoSuchRoom
	}
	forOwners := op == ArchiveRoom || op == RemoveMember || op == SetMemberRole
	manages := forOwners && c.managedBy(p)
	switch {
	case !manages && !c.readableBy(p):
		return NoSuchRoom
	case c.group && !c.archived, p.Guest && op == InviteMember:
		return NotAllowed
	case user == nil:
		return NoSuchUser
	case !manages && op != JoinRoom && c.members[p] == nil, forOwners && op != ArchiveRoom && c.members[user] == nil:
		return NotMember
	case forOwners && !manages:
		return NotAllowed
	}
	return OK
}

func (tw *teamTwin) announce(r *teamConv, p, user *teamPerson) {
	others := maps.Clone(r.members)
	delete(others, p)
	delete(others, user)
	if !r.private || r.archived || len(others) == 0 {
		return
	}
	for member, m := range r.members {
		if r.summary(member).Unread == 0 {
			m.read = r.last() + 1
		}
	}
	tw.notice(r, p)
}

func (tw *teamTwin) configure(p *teamPerson, c ConfigureRoom) Code {
	r, shares := tw.room(c.Room), c.Op == ShareHistory || c.Op == HideHistory
	switch {
	case r == nil || r.archived && c.Op != UnarchiveRoom || !r.managedBy(p) && !r.readableBy(p):
		return NoSuchRoom
	case !r.managedBy(p) && r.members[p] == nil:
		return NotMember
	case !r.managedBy(p) || p.Guest || r.name == WarningRoom, shares && (!r.private || r.members[p] == nil), c.Op == UnarchiveRoom && r.private && len(r.members) == 0:
		return NotAllowed
	case c.Op == RenameRoom && c.Name != r.name:
		return tw.rename(p, r, c.Name)
	case c.Op == FreeRoomName:
		r.free(c.Name)
	case c.Op == UnarchiveRoom && r.archived:
		if tw.room(Where{Name: r.name}) != nil {
			return NameTaken
		}
		r.archived = false
		tw.notice(r, p)
	case shares && r.shared != (c.Op == ShareHistory):
		r.shared = !r.shared
		tw.notice(r, p)
	}
	return OK
}

func (c *teamConv) free(name string) {
	c.oldNames = slices.DeleteFunc(c.oldNames, func(old string) bool { return strings.EqualFold(old, name) })
}

func (tw *teamTwin) rename(p *teamPerson, r *teamConv, name string) Code {
	switch bearer := tw.room(Where{Name: name}); {
	case strings.Contains(name, " "):
		return BadName
	case r.name == General || name == General:
		return NotAllowed
	case bearer != nil && bearer != r:
		return NameTaken
	}
	r.oldNames = append(r.oldNames, r.name)
	r.name = name
	r.free(name)
	tw.notice(r, p)
	return OK
}

func (tw *teamTwin) markRead(p *teamPerson, c MarkRead) Code {
	in, code := tw.findOwn(p, c.In)
	if code != OK {
		return code
	}
	if m := in.members[p]; c.Back {
		m.read = min(m.read, max(c.Seq, m.joined*bit(in.private), in.erased))
	} else {
		m.read = max(m.read, min(c.Seq, in.last()))
	}
	return OK
}

// summary is zero for a conversation that p may not read.
func (c *teamConv) summary(p *teamPerson) Summary {
	if !c.readableBy(p) {
		return Summary{}
	}
	sum := Summary{ID: c.id, First: c.first(p), Last: c.last(), Topic: c.topic, Erased: c.erased, RetentionSec: c.retentionInForce()}
	if sum.First <= sum.Last {
		sum.LastIndex = c.messages[sum.Last-1].index
	}
	if c.pair != nil {
		sum.Name, sum.Partner = c.partner(p).shown(), c.partner(p).UID
	} else {
		sum.Name, sum.Members, sum.Private, sum.Archived, sum.Group, sum.SharedHistory = c.name, len(c.members), c.private, c.archived, c.group, c.shared
	}
	if m := c.members[p]; m != nil {
		sum.Member, sum.Owner, sum.Read = true, m.owner, m.read
		for _, msg := range c.messages[m.read:] {
			sum.Unread += bit(msg.author != p)
			sum.UnreadReplies += bit(msg.author != p && msg.placement == InThread)
			sum.Mentions += bit(msg.mentions[p])
		}
	}
	return sum
}
