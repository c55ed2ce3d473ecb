package chat

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

// roomTwin is core/chat/rules/rooms.md with maps, and with every message in memory. Eve is an administrator.
type roomTwin struct {
	rooms  []*twinRoom
	queued map[string]int
	open   int      // rooms write into a feed with fewer events
	told   []string // by the last entry
	twinLimits
}

type twinRoom struct {
	id                ConversationID
	name              string
	private, archived bool
	creator           string // empty once it has left below level 7
	said              []twinSaid
	members           map[string]*twinMember
}

type twinSaid struct {
	author, body   string
	inRow          string // the text in its own row, after the sweep
	time           int64
	notice, unsent bool
	teams          bool     // it was said at level 7
	quotes         bool     // it is a quoted reply
	kept           []string // whom it mentions whatever its text is now
}

// The texts that the twin knows. In the second list, the name is in code or in a link.
var (
	twinProse    = []string{"@%s", "@%s", "` @%s", "`x` @%s", "https://a.example @%s", "[@%s]"}
	twinVerbatim = []string{"`@%s`", "```\n@%s```", "https://a.example/@%s", "[@%s](https://a.example)"}
)

func (said twinSaid) mentions(who string) bool {
	form := strings.Replace(said.body, "@"+who, "@%s", 1)
	return slices.Contains(said.kept, who) || slices.Contains(twinProse, form) || !said.teams && slices.Contains(twinVerbatim, form)
}

type twinMember struct {
	joined, fed, read int // fed: the last message that the feed has
	announced, owner  bool
	counted           bool   // the mark was put back at level 7, so own messages from before the join count as own
	maker             string // who joined or invited at level 7
}

func (r *twinRoom) first(who string) int {
	if r.private {
		return r.members[who].joined + 1
	}
	return 1
}

func (tw *roomTwin) find(w Where) *twinRoom {
	for _, r := range tw.rooms {
		if w.ID == r.id || w.ID == 0 && !r.archived && strings.EqualFold(w.Name, r.name) {
			return r
		}
	}
	return nil
}

func (tw *roomTwin) tell(who string, kind EventKind, r *twinRoom, from, to int) {
	tw.queued[who]++
	tw.told = append(tw.told, fmt.Sprint(who, kind, r.id, from, to))
}

func (tw *roomTwin) current(r *twinRoom, who string) bool {
	m := r.members[who]
	return m.announced && m.fed == len(r.said) && tw.queued[who] < tw.open
}

func (tw *roomTwin) catchUp(r *twinRoom, who string) {
	m := r.members[who]
	if !m.announced {
		tw.tell(who, JoinedEvent, r, m.joined, m.joined)
	}
	if m.fed < len(r.said) {
		tw.tell(who, CatchUpEvent, r, m.fed+1, len(r.said))
	}
	m.announced, m.fed = true, len(r.said)
}

func (tw *roomTwin) heard(who string, events int) {
	tw.queued[who] -= events
	for _, r := range tw.rooms {
		if events > 0 && r.members[who] != nil && tw.queued[who] < tw.open {
			tw.catchUp(r, who)
		}
	}
}

func (tw *roomTwin) say(r *twinRoom, said twinSaid) {
	for _, who := range slices.Sorted(maps.Keys(r.members)) {
		if m := r.members[who]; tw.current(r, who) {
			m.fed++
			tw.tell(who, MessageEvent, r, m.fed, m.fed)
		}
	}
	r.said = append(r.said, said)
}

func (tw *roomTwin) apply(at Stamp, who string, cmd Command) Code {
	var where Where
	switch c := cmd.(type) {
	case ChangeRoom:
		return tw.change(at, who, c)
	case Send:
		where.Name = c.To
	case Edit:
		where = c.In
	case Unsend:
		where = c.In
	case MarkRead:
		where = c.In
	}
	r := tw.find(where)
	if r == nil || r.private && r.members[who] == nil {
		return NoSuchRoom
	}
	m := r.members[who]
	if m == nil {
		return NotMember
	}
	switch c := cmd.(type) {
	case Send:
		if n := int(c.ReplyTo); n != 0 && (n < r.first(who) || n > len(r.said)) {
			return NoSuchMessage
		}
		said := twinSaid{author: who, body: c.Body, inRow: c.Body, time: at.Time, teams: tw.teams, quotes: c.ReplyTo != 0}
		if said.quotes && tw.teams && !r.said[c.ReplyTo-1].notice {
			said.kept = []string{r.said[c.ReplyTo-1].author}
		}
		tw.say(r, said)
	case Edit:
		return tw.revise(at, r, who, int(c.Seq), false)
	case Unsend:
		return tw.revise(at, r, who, int(c.Seq), true)
	case MarkRead:
		if c.Back {
			m.read, m.counted = min(m.read, max(int(c.Seq), r.first(who)-1)), tw.teams
		} else {
			m.read = max(m.read, min(int(c.Seq), len(r.said)))
		}
	}
	return OK
}

func (tw *roomTwin) revise(at Stamp, r *twinRoom, who string, seq int, unsend bool) Code {
	switch {
	case r.archived && !unsend:
		return NoSuchRoom
	case seq < r.first(who) || seq > len(r.said):
		return NoSuchMessage
	case r.said[seq-1].author != who || r.said[seq-1].notice:
		return NotAllowed
	case at.Time >= r.said[seq-1].time+24*3600*second:
		return TooLate
	case r.said[seq-1].unsent:
		return Unsent
	}
	r.said[seq-1].inRow = map[bool]string{false: ReplacedBody}[unsend]
	if r.said[seq-1].unsent = unsend; tw.teams && !r.said[seq-1].quotes {
		r.said[seq-1].body = "edited" // without its mention
	}
	for _, other := range slices.Sorted(maps.Keys(r.members)) {
		if seq >= r.first(other) && tw.current(r, other) {
			tw.tell(other, EditEvent, r, seq, seq)
		}
	}
	return OK
}

func (tw *roomTwin) change(at Stamp, who string, c ChangeRoom) Code {
	if c.Op == CreateRoom {
		if tw.find(Where{Name: c.Room.Name}) != nil {
			return NameTaken
		}
		if code := tw.refuseMore(who, who, nil); code != OK {
			return code
		}
		r := &twinRoom{id: ConversationID(at.Index), name: c.Room.Name, private: c.Private, creator: who,
			members: map[string]*twinMember{who: {announced: true, owner: true}}}
		tw.rooms = append(tw.rooms, r)
		tw.say(r, twinSaid{author: who, notice: true})
		return OK
	}
	if c.Op < InviteMember {
		c.User = who
	}
	r := tw.find(c.Room)
	if code := r.refuse(who, c); code != OK {
		return code
	}
	switch m, last := r.members[c.User], len(r.said); {
	case c.Op == SetTopic || c.Op == ArchiveRoom:
		r.archived = c.Op == ArchiveRoom
		tw.say(r, twinSaid{author: who, notice: true, body: map[bool]string{true: "archived"}[r.archived]})
	case m == nil:
		if code := tw.refuseMore(who, c.User, r); code != OK {
			return code
		}
		r.members[c.User] = &twinMember{joined: last, fed: last, read: last, maker: map[bool]string{true: who}[tw.teams]}
		if tw.queued[c.User] < tw.open {
			tw.catchUp(r, c.User)
		}
		tw.announce(r, who, c.User)
	case c.Op == LeaveRoom || c.Op == RemoveMember:
		tw.dismiss(r, c.User, map[bool]EventKind{true: LeftEvent, false: RemovedEvent}[c.User == who])
		tw.announce(r, who, c.User)
	case c.Op == SetMemberRole && m.owner != c.Owner:
		if m.owner = c.Owner; tw.current(r, c.User) {
			tw.tell(c.User, map[bool]EventKind{true: OwnerEvent, false: MemberEvent}[c.Owner], r, last, last)
		}
	}
	return OK
}

func (tw *roomTwin) announce(r *twinRoom, who, user string) {
	others := maps.Clone(r.members)
	delete(others, who)
	delete(others, user)
	if !tw.teams || !r.private || r.archived || len(others) == 0 {
		return
	}
	for name, m := range r.members {
		if r.summary(name).Unread == 0 {
			m.read = len(r.said) + 1
		}
	}
	tw.say(r, twinSaid{author: who, notice: true})
}

func (tw *roomTwin) dismiss(r *twinRoom, who string, kind EventKind) {
	if r.members[who].announced {
		tw.catchUp(r, who)
		tw.tell(who, kind, r, len(r.said), len(r.said))
	}
	delete(r.members, who)
	r.archived = r.archived || r.private && len(r.members) == 0
	if who == r.creator && !tw.teams {
		r.creator = ""
	}
}

func (r *twinRoom) refuse(who string, c ChangeRoom) Code {
	if r == nil || r.archived && c.Op != LeaveRoom {
		return NoSuchRoom
	}
	forOwners := c.Op != JoinRoom && c.Op != LeaveRoom && c.Op != InviteMember
	asAdmin := forOwners && who == "eve"
	for _, m := range r.members {
		asAdmin = asAdmin && !m.owner
	}
	switch outside := r.members[who] == nil && !asAdmin; {
	case outside && r.private:
		return NoSuchRoom
	case c.User == "nobody":
		return NoSuchUser
	case outside && c.Op != JoinRoom, c.Op >= RemoveMember && r.members[c.User] == nil:
		return NotMember
	case forOwners && !asAdmin && !r.members[who].owner:
		return NotAllowed
	}
	return OK
}

func (r *twinRoom) summary(who string) Summary {
	m := r.members[who]
	if m == nil && r.private {
		return Summary{}
	}
	sum := Summary{ID: r.id, Name: r.name, First: uint64(r.first(who)), Last: uint64(len(r.said)), Members: len(r.members),
		Private: r.private, Archived: r.archived}
	if m == nil {
		return sum
	}
	sum.Member, sum.Owner, sum.Read = true, m.owner, uint64(m.read)
	for i := m.read; i < len(r.said); i++ {
		said := r.said[i]
		sum.Unread += bit(said.author != who || i < m.joined && !m.counted)
		sum.Mentions += bit(said.author != who && i >= m.joined && said.mentions(who) && !said.unsent)
	}
	return sum
}

// randomRoomCommand draws a command that has a fair chance; draw(n) is below n.
func randomRoomCommand(s *State, draw func(n int) int) Command {
	in := Where{Name: []string{"#a", "#A", "#b"}[draw(3)]}
	if n := len(s.rooms.all) - 1; n > 0 && draw(6) == 0 { // all but #general
		in.ID = s.rooms.all[1+draw(n)].thread.id
	}
	seq, user := uint64(0), []string{"ada", "bob", "eve", "nobody"}[draw(4)]
	if r := s.room(in); r != nil {
		seq = uint64(max(int(r.thread.last)+1-draw(5), 0))
	}
	switch draw(10) {
	case 0, 1, 2:
		forms := slices.Concat(twinProse, twinVerbatim)
		return Send{To: in.Name, Body: fmt.Sprintf(forms[(int(seq)+len(s.rooms.all))%len(forms)], user), ReplyTo: seq * bit(draw(4) == 0)}
	case 3:
		return Edit{In: in, Seq: seq, Body: "edited"}
	case 4:
		return Unsend{In: in, Seq: seq}
	case 5:
		return MarkRead{In: in, Seq: seq, Back: draw(2) == 0}
	case 6:
		return ChangeRoom{Op: InviteMember, Room: in, User: user}
	}
	return ChangeRoom{Op: RoomOp(1 + draw(8)), Room: in, User: user, Private: draw(2) == 0, Owner: draw(2) == 0}
}

// Random commands get the refusals, events and counts that they get from the twin, whatever restarts and clones come between.
// Every refusal and every kind of event is met.
func TestRoomsAgreeWithTwin(t *testing.T) {
	met := map[any]bool{}
	for seed := range uint64(60) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) { runRoomTwin(t, rand.New(rand.NewPCG(seed, 0)).IntN, met, false) })
	}
	for _, want := range []any{NameTaken, NoSuchRoom, NoSuchUser, NotMember, NotAllowed, NoSuchMessage, TooLate, Unsent,
		MessageEvent, CatchUpEvent, EditEvent, JoinedEvent, LeftEvent, RemovedEvent, OwnerEvent, MemberEvent} {
		equal(t, fmt.Sprintf("%T %[1]v was met", want), met[want], true)
	}
}

// evidence is what the leader reads for a command.
func (tw *roomTwin) evidence(w *world, who string, cmd Command) Evidence {
	c, marks := cmd.(MarkRead)
	r := tw.find(c.In)
	if !marks || r == nil || !tw.teams {
		return w.evidence(dev(who), cmd)
	}
	var mine []bool
	for _, said := range r.said {
		mine = append(mine, said.author == who)
	}
	return w.counted(who, c, mine)
}

func runRoomTwin(t *testing.T, draw func(int) int, met map[any]bool, limited bool) {
	tw := &roomTwin{queued: map[string]int{}, open: []int{1, 4, 200}[draw(3)]}
	w := withRooms(t, queue(2*tw.open))
	w.internal(ByOperator{Seq: 1, Command: SetRole{Name: "eve", Admin: true}})
	w.every = uint64(1 + draw(9))
	for step := range 200 { // too few for anybody to say more than KeptNumbers messages in one room
		who := people[draw(3)]
		switch draw(60) {
		case 0:
			w.s = w.reload()
		case 1:
			w.s = w.s.Clone()
		case 2:
			w.at.Time += EditWindowNs - 5*second
		}
		if limited && step >= 50 && draw(20) == 0 {
			tw.limitSomething(w, draw)
		} else if draw(6) == 0 {
			events := draw(tw.queued[who] + 1)
			w.heard(dev(who), w.s.Cursor(w.uid(who))+uint64(events))
			tw.heard(who, events)
		} else {
			cmd := randomRoomCommand(w.s, draw)
			if tw.teams && draw(3) == 0 {
				cmd = randomLimitedCommand(w.s, w.uid(who), draw)
			}
			got := w.try(dev(who), cmd, tw.evidence(w, who, cmd))
			equal(t, fmt.Sprintf("%s: %+v", who, cmd), got.Code, tw.applyLimited(w.at, who, cmd))
			equal(t, "limit", got.Label, tw.reached)
			limit, _, _ := strings.Cut(got.Label, "=")
			met[got.Code], met[limit] = true, true
			if m := w.out.Message; m != nil && m.Notice {
				met[strings.Fields(m.Body)[0]] = true
			}
		}
		var told []string
		for _, e := range w.out.Events {
			told, met[e.Kind] = append(told, fmt.Sprint(w.s.ShownName(e.Account), e.Kind, e.Conversation, e.From, e.To)), true
		}
		equal(t, "events", strings.Join(told, ", "), strings.Join(tw.told, ", "))
		tw.told = nil
		for _, r := range tw.rooms {
			got, _ := w.s.Find(w.uid(who), Where{ID: r.id})
			got.LastIndex = 0
			equal(t, "summary for "+who, got, r.summary(who))
		}
	}
	if tw.teams {
		tw.compareFirstTexts(t, w, draw)
	}
}

// compareFirstTexts lets the sweep run that the raise has begun. It must replace the first texts of edited messages, and no others.
func (tw *roomTwin) compareFirstTexts(t *testing.T, w *world, draw func(int) int) {
	(&testLeader{w: w, draw: draw}).finish(func() {})
	rows := w.store.sorted()
	for _, r := range tw.rooms {
		for i, msg := range storedMessages(t, w.s, rows, r.id, 1, uint64(len(r.said))) {
			if said := r.said[i]; !said.notice {
				equal(t, "the text in the row", msg.Body, said.inRow)
			}
		}
	}
}
