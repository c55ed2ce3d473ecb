package chat

import (
	"cmp"
	"flag"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"

	"parley/core/row"
)

var teamSeeds = flag.Uint64("seeds", 0, "how many worlds each test with a teamTwin makes; 0: a few")

// team is a state at level Teams and its teamTwin, fed with the same entries. Eve is an administrator.
type team struct {
	*world
	t    *testing.T
	twin *teamTwin
	draw func(n int) int // below n
	said map[uint64]Said
	met  map[string]bool

	marksTexts bool   // each text has a word of its own
	otherEmoji string // what people try that is no emoji, if not "+1"
}

var (
	teamNames = []string{"ada", "bob", "cy", "dee", "eve"}
	teamRooms = []string{"#a", "#A", "#b", "#ärger", General, "#no name"}
)

func newTeam(t *testing.T, seed uint64, met map[string]bool) *team {
	p := &team{newWorld(t, func(s *Settings) { s.SendPerSec = 0 }), t, &teamTwin{}, rand.New(rand.NewPCG(seed, 37)).IntN, map[uint64]Said{}, met, false, ""}
	p.raiseToRooms()
	p.twin.at = p.at
	p.twin.open(General)
	p.raiseToTeams()
	for _, name := range teamNames {
		p.arrive(name, false)
	}
	p.setRole(SetRole{Name: "eve", Admin: true})
	p.operate(Set{"max-reactions", strconv.Itoa(twinReactions)})
	p.every = uint64(4 + p.draw(40))
	return p
}

func pick[T any](p *team, list ...T) T { return list[p.draw(len(list))] }

func (p *team) arrive(name string, guest bool) {
	var ev Evidence
	if guest {
		ev.Invite = InviteHash{1}
		p.operate(CreateInvite{Hash: ev.Invite, Uses: 1, LifeNs: 60 * second, Guest: true})
	}
	device := dev(fmt.Sprint(name, p.at.Index))
	equal(p.t, "signup", p.try(device, Signup{Name: name}, ev).Code, OK)
	p.twin.at = p.at
	p.twin.signup(name, device, guest)
}

func (p *team) setRole(c SetRole) {
	p.internal(ByOperator{Seq: p.s.OperatorSeq() + 1, Command: c})
	who := p.twin.named(c.Name)
	who.Admin, who.Guest = c.Admin, c.Guest
}

// step makes one entry, or a few.
func (p *team) step() {
	who := p.twin.named(pick(p, teamNames...))
	switch p.draw(150) {
	case 0:
		p.s = p.reload()
	case 1:
		clone := p.s.Clone()
		equal(p.t, "hash of a clone", clone.Hash(), p.s.Hash())
		p.s = clone
	case 2, 3, 4, 5, 6:
		p.at.Time += p.s.Settings().LeaseNs
		p.internal(Expire{p.s.Lapsed(p.at.Time)})
		for _, other := range p.twin.people {
			other.Online = false
		}
	case 7, 8:
		p.setRole(SetRole{Name: pick(p, "cy", "dee"), Guest: p.draw(2) == 0})
	case 9:
		if !who.Admin {
			p.both(who, DeleteAccount{})
			p.arrive(who.Name, p.draw(2) == 0)
		}
	default:
		p.both(who, p.command(who))
	}
}

// target draws a conversation as who would name it. Mostly it is the newest one, or one of its own.
func (p *team) target(who *teamPerson) Where {
	own := slices.DeleteFunc(slices.Clone(p.twin.convs), func(c *teamConv) bool { return c.members[who] == nil || c.archived })
	switch kind := p.draw(20); {
	case kind < 13 && len(own) > 0:
		c := own[max(p.draw(len(own)), p.draw(len(own)))]
		if c.pair != nil {
			return Where{Name: c.partner(who).Name}
		}
		return Where{Name: pick(p, append([]string{c.name}, c.oldNames...)...)}
	case kind < 15:
		return Where{Name: General, ID: pick(p, p.twin.convs...).id}
	case kind < 17:
		return Where{Name: pick(p, teamRooms...)}
	}
	names := []string{"ada", "bob", "CY", "dee", "ada", "bob", "eve", "nobody"}
	return Where{Name: pick(p, pick(p, names...), pick(p, names...)+","+pick(p, names...))}
}

// number draws a message, mostly one that has an activity or is recent.
func (p *team) number(c *teamConv) uint64 {
	if c == nil {
		return 1
	}
	if active := slices.DeleteFunc(slices.Clone(c.messages[c.erased:]), func(m *teamMessage) bool { return m.changed == 0 }); len(active) > 0 && p.draw(3) > 0 {
		return pick(p, active[max(len(active)-2, 0):]...).seq
	}
	return c.last() + 1 - min(uint64(pick(p, 0, 1, 1, 1, 2, 2, 3, 9)), c.last()+1)
}

func (p *team) text() string {
	name := "@" + pick(p, teamNames...)
	text := pick(p, "hi", "hi", "hi", name, name, name, name+" and @bob", "`"+name+"`", "@here", "@here "+name, "@channel", "@here @everyone", "")
	if p.marksTexts && text != "" {
		text += fmt.Sprintf(" <%d>", p.at.Index+1)
	}
	return text
}

// command draws one that has a fair chance.
func (p *team) command(who *teamPerson) Command {
	in, user := p.target(who), pick(p, teamNames...)
	c, _ := p.twin.find(who, in)
	seq := p.number(c)
	switch kind := p.draw(40); {
	case kind < 5:
		return Send{To: in.Name, Body: p.text(), ReplyTo: seq * bit(p.draw(3) == 0)}
	case kind < 12:
		return Send{To: in.Name, Body: p.text(), ReplyTo: seq, Placement: pick(p, InThread, InThread, InBoth)}
	case kind < 17:
		return React{in, seq, pick(p, "👍", "👍", "👍🏽", "❤", "❤\ufe0f", cmp.Or(p.otherEmoji, "+1")), p.draw(3) == 0}
	case kind < 19:
		return Pin{in, seq, p.draw(3) == 0}
	case kind < 22:
		return Follow{in, seq, p.draw(2) == 0}
	case kind < 24:
		return MarkThread{in, seq, seq + uint64(p.draw(9))}
	case kind < 27:
		if c != nil && len(c.writtenBy(who, 0)) > 0 {
			seq = pick(p, c.writtenBy(who, 0)...).seq
		}
		return pick[Command](p, Edit{in, seq, p.text()}, Edit{in, seq, p.text()}, Unsend{in, seq})
	case kind < 28:
		// roomTwin has the marks that go back past own messages whose numbers are not kept.
		back := c != nil && c.members[who] != nil && (c.private || seq >= c.members[who].joined) && len(c.writtenBy(who, 0)) <= KeptNumbers
		return MarkRead{in, seq, back && p.draw(2) == 0}
	case kind < 29:
		texts := []string{"", "Zoë Müller", "山田", strings.Repeat("é", 80), strings.Repeat("é", 81), strings.Repeat("é", 141), " x", "a\nb", "a\u202eb"}
		return SetProfile{ProfileParts(p.draw(8)), pick(p, texts...), pick(p, texts...), pick(p, texts...)}
	case kind < 30:
		if c != nil && c.pair != nil {
			user = c.partner(who).Name
		}
		return pick[Command](p, Block{user}, Unblock{user})
	}
	return p.roomCommand(who, user)
}

func (p *team) roomCommand(who *teamPerson, user string) Command {
	in := Where{ID: pick(p, p.twin.convs...).id}
	if own := slices.DeleteFunc(slices.Clone(p.twin.convs), func(c *teamConv) bool { return c.members[who] == nil || !c.members[who].owner }); len(own) > 0 && p.draw(4) > 0 {
		in.ID = pick(p, own...).id
	} else if p.draw(2) == 0 {
		in = Where{Name: pick(p, teamRooms...)}
	}
	if p.draw(5) < 2 {
		return ConfigureRoom{pick(p, RenameRoom, RenameRoom, FreeRoomName, UnarchiveRoom, ShareHistory, HideHistory), in, pick(p, teamRooms...)}
	}
	op := pick(p, CreateRoom, CreateRoom, JoinRoom, InviteMember, InviteMember, InviteMember, InviteMember, LeaveRoom, RemoveMember, SetMemberRole, ArchiveRoom)
	if op == CreateRoom {
		in = Where{Name: pick(p, teamRooms...)}
	}
	return ChangeRoom{Op: op, Room: in, User: user, Private: p.draw(3) > 0, Owner: p.draw(2) == 0}
}

// both gives a command to the state and to the twin, and compares what it did.
func (p *team) both(who *teamPerson, cmd Command) {
	t, tw, ev := p.t, p.twin, p.evidence(who.device, cmd)
	if tw.blind = InfoOf(cmd).NeedsMessage && p.draw(30) == 0; tw.blind {
		ev = Evidence{}
	}
	if mark, ok := cmd.(MarkRead); ok && mark.Back {
		ev.Own = p.s.ToCount(who.UID, mark)
		c, _ := tw.find(who, mark.In)
		ev.Own.Own = uint64(len(c.writtenBy(who, ev.Own.After)))
	}
	got := p.try(who.device, cmd, ev)
	tw.at = p.at
	if want := tw.apply(who, cmd); got.Code != want {
		t.Fatalf("entry %d, %s: %T%+[3]v: got %q, want %q", p.at.Index, who.Name, cmd, got.Code, want)
	}
	p.met[InfoOf(cmd).Name+" "+string(got.Code)] = true
	if s, ok := cmd.(Send); ok && got.Code == OK {
		p.said[p.at.Index] = Said{who.device, s, p.at.Time, p.at.Date}
	}
	if got.Code != OK && len(p.out.Effects)+len(p.out.Events) > 0 || (p.out.Activity != nil) != (tw.changed != nil) {
		t.Fatalf("entry %d, %s: %T%+[3]v did %+v; the twin has changed an activity: %t", p.at.Index, who.Name, cmd, p.out, tw.changed != nil)
	}
	if msg := tw.changed; msg != nil {
		p.wantActivity(p.out.Activity, msg)
		p.want("readers", p.s.Readers(msg.in.id, msg.seq, who.UID), msg.readers(who))
		name := InfoOf(cmd).Name
		p.want("only the caller hears of it", p.out.Unseen, name == "follow" || name == "markthread")
		p.want("there are events", len(p.out.Events) > 0 && name != "send" && !msg.unsent, false)
	}
	for _, c := range tw.convs {
		if c.id == got.Conversation {
			p.wantSummaries(c)
		}
	}
}

func (p *team) want(what string, got, want any) {
	p.t.Helper()
	if !reflect.DeepEqual(got, want) {
		p.t.Fatalf("after entry %d, %s:\n got %+v\nwant %+v", p.at.Index, what, got, want)
	}
}

func (p *team) wantActivity(stored *StoredActivity, msg *teamMessage) {
	p.want("the message of an activity", []uint64{uint64(stored.Conversation), stored.Seq, stored.Message}, []uint64{uint64(msg.in.id), msg.seq, msg.index})
	for _, who := range p.twin.living() {
		got := p.s.Activity(who.UID, stored)
		if msg.author.erasedAt != 0 { // a replica hides these until the sweep comes
			got.Reactions, got.PinnedBy = nil, ""
		}
		p.want("activity for "+who.Name, got, msg.activity(who))
	}
}

func (p *team) wantSummaries(c *teamConv) {
	for _, who := range p.twin.living() {
		got, _ := p.s.Find(who.UID, Where{ID: c.id})
		p.want("summary for "+who.Name, got, c.summary(who))
	}
}

// compare compares all that can be read, of the state and of the rows.
func (p *team) compare() {
	rows := p.store.sorted()
	for _, c := range p.twin.convs {
		p.wantSummaries(c)
		p.want("old names", p.s.OldNames(c.id), none(c.oldNames))
		p.compareActivities(rows, c)
	}
	for _, who := range p.twin.living() {
		p.compareDirectory(who)
		p.compareLists(rows, who)
	}
}

func (p *team) compareActivities(rows sortedRows, c *teamConv) {
	stored, _, err := ActivitiesOf(rows.read(ActivityRanges(c.id, c.erased+1, c.last())...))
	p.want("error", err, nil)
	if has := p.s.HasActivity(c.id); !has || c.erased == 0 { // it may stay when the activities are gone
		p.want("it has an activity", has, slices.ContainsFunc(c.messages[c.erased:], func(msg *teamMessage) bool { return msg.changed != 0 || msg.placement != InConversation }))
	}
	var shown, pins []uint64
	for _, msg := range c.messages {
		if msg.placement != InThread {
			shown = append(shown, msg.seq)
		}
		if msg.pinnedBy != nil && !msg.gone() {
			pins = slices.Insert(pins, 0, msg.index)
		}
		if msg.changed == 0 {
			continue
		}
		if !msg.gone() {
			p.want("a stored activity", len(stored) > 0, true)
			p.wantActivity(&stored[0], msg)
			stored = stored[1:]
		}
		var replies []uint64
		for _, reply := range msg.replies {
			if !reply.gone() {
				replies = append(replies, reply.index)
			}
		}
		got, err := RepliesOf(rows.read(ReplyRange(c.id, msg.seq, c.erased+1, c.last())))
		p.want("replies", []any{got, err}, []any{replies, nil})
	}
	p.want("further activities", len(stored), 0)
	p.want("pins", p.listed(rows, PinList(Summary{ID: c.id, First: c.erased + 1})), pins)

	from := c.erased + uint64(1+p.draw(int(c.last()-c.erased)+1))
	w := Window{From: from, To: min(from+uint64(p.draw(30)), c.last()), Last: p.draw(2) == 0, Limit: 1 + p.draw(5)}
	shown = slices.DeleteFunc(shown, func(seq uint64) bool { return seq < w.From || seq > w.To })
	if w.Last {
		slices.Reverse(shown)
	}
	p.want(fmt.Sprintf("%+v without replies", w), w.WithoutReplies(rows.read(w.RunRanges(c.id)...)), none(shown[:min(len(shown), w.Limit)]))
}

func (p *team) compareDirectory(who *teamPerson) {
	var people []Person
	var names []string
	for _, other := range p.twin.living() {
		if p.twin.seen(who, other.Name) != nil {
			people, names = append(people, other.Person), append(names, other.Name)
		}
	}
	gotPeople, _ := p.s.People(who.UID, "", 99)
	gotNames, _ := p.s.ListFor(who.UID, "", "", 99)
	p.want("people for "+who.Name, []any{gotPeople, gotNames}, []any{people, names})
	p.met["a guest misses somebody"] = p.met["a guest misses somebody"] || len(people) < len(teamNames)

	var own, ownWithGroups, rooms []Summary
	for _, c := range p.twin.convs {
		if c.members[who] != nil && (c.pair == nil || !who.blocks[c.partner(who)]) {
			if ownWithGroups = append(ownWithGroups, c.summary(who)); !c.group {
				own = append(own, c.summary(who))
			}
		}
		if c.pair == nil && !c.group && !c.archived && c.readableBy(who) {
			rooms = append(rooms, c.summary(who))
		}
	}
	slices.SortFunc(rooms, func(a, b Summary) int { return strings.Compare(twinKey(a.Name), twinKey(b.Name)) })
	gotOwn, _ := p.s.Conversations(who.UID, 0, 999)
	gotWithGroups, _ := p.s.ListConversations(who.UID, 0, 999, true)
	gotRooms, _ := p.s.ListRooms(who.UID, "", 999)
	p.want("conversations and rooms of "+who.Name, [][]Summary{gotOwn, gotWithGroups, gotRooms}, [][]Summary{own, ownWithGroups, rooms})
}

func (p *team) compareLists(rows sortedRows, who *teamPerson) {
	var mentions, followed []*teamMessage
	for _, c := range p.twin.convs {
		for _, msg := range c.messages[c.erased:] {
			if msg.mentions[who] {
				mentions = append(mentions, msg)
			}
			if _, follows := msg.followers[who]; follows {
				followed = append(followed, msg)
			}
		}
	}
	newestFirst := func(list []*teamMessage, by func(*teamMessage) uint64) (entries []uint64) {
		slices.SortFunc(list, func(a, b *teamMessage) int { return cmp.Compare(by(b), by(a)) })
		for _, msg := range list {
			entries = append(entries, msg.index)
		}
		return entries
	}
	p.want("mentions of "+who.Name, p.listed(rows, MentionList(who.UID)), newestFirst(mentions, func(m *teamMessage) uint64 { return m.index }))
	p.want("threads of "+who.Name, p.listed(rows, FollowedList(who.UID)), newestFirst(followed, func(m *teamMessage) uint64 { return m.end().index }))
}

// sortedRows answers ranges as a store does.
type sortedRows map[*row.Table][]row.Row

func (st store) sorted() sortedRows {
	rows := sortedRows{}
	for _, r := range st {
		rows[r.Table] = append(rows[r.Table], r)
	}
	for t, list := range rows {
		sorted(t, list)
	}
	return rows
}

// read is for tables with two key columns.
func (rows sortedRows) read(ranges ...row.Range) (all []row.Row) {
	for _, r := range ranges {
		list := slices.DeleteFunc(slices.Clone(rows[r.Table]), func(v row.Row) bool {
			return v.Values[0].Int != r.Eq || v.Values[1].Int < r.From || v.Values[1].Int > r.To
		})
		if r.Desc {
			slices.Reverse(list)
		}
		all = append(all, list[:min(cmp.Or(r.Limit, len(list)), len(list))]...)
	}
	return all
}

// listed reads a list. Like a replica, it leaves out the rows that only wait for a sweep.
func (p *team) listed(rows sortedRows, list row.Range) (entries []uint64) {
	found := rows.read(list)
	if len(found) == 0 {
		return nil
	}
	messages := p.byPosition()
	for _, r := range found {
		if _, entry := Listed(r); !messages[entry].gone() && (r.Table != pinTable || messages[entry].author.erasedAt == 0) {
			entries = append(entries, entry)
		}
	}
	return entries
}

// Random commands get the refusals, activities, counts and lists that they get from the twin, whatever restarts and clones come
// between. Every refusal is met.
func TestConversationsAgreeWithTwin(t *testing.T) {
	met := map[string]bool{}
	for seed := range cmp.Or(*teamSeeds, 12) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			p := newTeam(t, seed, met)
			for range 4 {
				for range 100 {
					p.step()
				}
				p.compare()
			}
			p.s = p.reload()
			p.compare()
		})
	}
	wantMet(t, met, map[string][]Code{
		"react":         {OK, NoSuchRoom, NoSuchUser, NotMember, NoSuchMessage, Retry, Blocked, BadEmoji, TooManyReactions},
		"pin":           {OK, NoSuchRoom, NoSuchMessage, Retry},
		"follow":        {OK, NoSuchMessage, Retry, IsReply},
		"markthread":    {OK, NoSuchMessage, Retry, IsReply},
		"send":          {OK, NoSuchUser, BadGroup, Blocked, Empty, NoSuchMessage, Retry, IsReply},
		"configureroom": {OK, NoSuchRoom, NotMember, NotAllowed, BadName, NameTaken},
		"setprofile":    {OK, TooLarge, BadText},
		"a guest":       {"misses somebody"},
	})
}

func wantMet(t *testing.T, met map[string]bool, wanted map[string][]Code) {
	for command, codes := range wanted {
		for _, code := range codes {
			if !met[command+" "+string(code)] && !t.Failed() {
				t.Errorf("%s %q was not met", command, code)
			}
		}
	}
}

// A whole store comes back from Sound as it was. Of a damaged one, all threads, lists and activities can be read, and agree with
// the messages.
func TestSoundConversationsStand(t *testing.T) {
	for seed := range cmp.Or(*teamSeeds, 3) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			p := newTeam(t, seed, map[string]bool{})
			for range 300 {
				p.step()
			}
			p.flush()
			all := p.store.all()
			for _, percent := range []int{0, 2, 10, 50, 90} {
				left := Remains{Settings: p.s.Settings(), Applied: p.at.Index, Said: pick(p, p.said, nil)}
				left.Rows = slices.DeleteFunc(slices.Clone(all), func(row.Row) bool { return p.draw(100) < percent })
				rows, lost := Sound(left)
				if percent == 0 {
					p.want("lost", lost, []Lost(nil))
					p.want("rows", len(rows), len(all))
					for i := range all {
						p.want(storeKey(all[i]), rows[i].Values, all[i].Values)
					}
				}
				p.wantReadable(stands(t, rows), left.Rows)
			}
		})
	}
}

// wantReadable reads a salvaged store as a replica does. Reactions and pins must be those of the rows that were left.
func (p *team) wantReadable(st store, left []row.Row) {
	rows, messages := st.sorted(), map[ConversationID][]Message{}
	there := map[uint64]bool{}
	for _, r := range rows[messageTable] {
		msg, _ := MessageOf(r)
		messages[msg.Conversation], there[msg.Index] = append(messages[msg.Conversation], msg), true
	}
	for _, r := range slices.Concat(rows[pinTable], rows[mentionTable], rows[followedTable]) {
		_, entry := Listed(r)
		p.want("the message of "+storeKey(r)+" is there", there[entry], true)
	}
	for id, list := range messages {
		slices.SortFunc(list, func(a, b Message) int { return cmp.Compare(a.Seq, b.Seq) })
		w, replies := Window{From: 1, To: uint64(len(list)), Limit: len(list)}, map[uint64][]uint64{}
		var shown []uint64
		for _, msg := range list {
			if msg.Placement != InThread {
				shown = append(shown, msg.Seq)
			}
			if msg.Placement != InConversation {
				replies[msg.ReplyTo] = append(replies[msg.ReplyTo], msg.Index)
			}
		}
		p.want("without replies", w.WithoutReplies(rows.read(w.RunRanges(id)...)), shown)
		stored, _, err := ActivitiesOf(rows.read(ActivityRanges(id, 1, w.To)...))
		p.want("error", err, nil)
		for _, a := range stored {
			got, err := RepliesOf(rows.read(ReplyRange(id, a.Seq, 1, w.To)))
			p.want("replies", []any{got, err, a.activity.replies, a.Message}, []any{replies[a.Seq], nil, uint64(len(got)), list[a.Seq-1].Index})
			delete(replies, a.Seq)
		}
		p.want("threads without an activity", len(replies), 0)
	}
	for _, r := range left {
		if was, err := activityOf(r); err == nil && messages[was.Conversation] != nil {
			now, err := activityOf(st[storeKey(r)])
			p.want(storeKey(r), []any{err, now.activity.reactions, now.activity.pinnedBy}, []any{nil, was.activity.reactions, was.activity.pinnedBy})
		}
	}
}
