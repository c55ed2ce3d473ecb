package chat

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"

	"parley/core/row"
)

// generator gives a world random commands, for the properties that need no model. It fills their fields by name and
// type, so it knows a new command by itself. What a command must do is for sim/internal/chatmodel.
type generator struct {
	*world
	t      *testing.T
	draw   func(n int) int // below n
	leader testLeader
	erases bool                     // in bulk, too
	said   map[uint64]LoggedMessage // what the log has
	raised uint64                   // the entry that ended level Rooms
	edited map[uint64]lastEdit      // by message

	// What the next command is about:
	who *account
	in  Summary
	seq uint64
}

var teamNames = []string{"ada", "bob", "cy", "dee"}

func seeded(seed uint64) func(int) int { return rand.New(rand.NewPCG(seed, 37)).IntN }

// newGenerator begins at level Rooms, and upgrades after some commands.
func newGenerator(t *testing.T, draw func(int) int, erases bool) *generator {
	w := newWorld(t, func(s *Settings) {
		s.MultiLogin = draw(2) == 0
		s.MaxQueue = []int{20, 1000, 1000}[draw(3)]
	})
	g := &generator{world: w, t: t, draw: draw, leader: testLeader{w: w, draw: draw}, erases: erases,
		said: map[uint64]LoggedMessage{}}
	g.every = 16
	g.edited = map[uint64]lastEdit{}
	g.raiseToRooms()
	g.steps(draw(3) * 20)
	g.internal(Raise{Level: NewestLevel})
	g.at.Level = NewestLevel
	g.raised = g.at.Index
	g.internal(SetPushKey{Key: testPushKey, Epoch: 1})
	return g
}

func pick[T any](g *generator, list ...T) T { return list[g.draw(len(list))] }

func (g *generator) want(what string, got, want any) {
	g.t.Helper()
	if !reflect.DeepEqual(got, want) {
		g.t.Fatalf("after entry %d, %s:\n got %+v\nwant %+v", g.at.Index, what, got, want)
	}
}

func (g *generator) steps(n int) {
	for range n {
		g.step()
	}
}

// step makes one entry, or a few.
func (g *generator) step() {
	from := g.enter(pick(g, teamNames...))
	g.aim()
	switch n := g.draw(100); {
	case n < 40:
		g.give(from, g.filled(pick[Command](g, Send{}, Send{}, Send{}, Send{}, React{}, React{}, Pin{}, Follow{},
			Edit{}, MarkRead{})))
	case n < 50:
		g.give(from, g.filled(pick[Command](g, ChangeRoom{}, ChangeRoom{}, ConfigureRoom{}, CreateHook{},
			ReportMessage{}, RemoveMessage{})))
	case n < 54:
		create := ChangeRoom{Op: CreateRoom, Room: Where{Name: g.roomName()}, Private: g.draw(2) == 0}
		g.give(from, create)
		g.give(from, ChangeRoom{Op: InviteMember, Room: create.Room, User: pick(g, teamNames...)})
	case n < 56:
		g.give(from, subscription(g.who.name))
	case n < 57:
		for range threadBlock {
			g.give(from, Send{To: g.in.Name, Body: g.text("Body")})
		}
	case n < 60:
		g.heard(from, g.who.length-uint64(g.draw(2)), Mark{g.in.ID, g.seq})
		g.give(from, pick(g, g.filled(Post{}), Command(Expire{g.s.Lapsed(g.at.Time)})))
	case n < 66:
		g.give(from, g.nextOfImport())
	case n < 76:
		g.erase(from)
	case n < 82:
		g.later(from)
	case n < 84:
		g.give(from, ChangeUserGroup{Op: pick(g, CreateUserGroup, SetUserGroupMembers), Name: "oncall",
			People: g.text("ChangeUserGroup.People")})
	default:
		if cmd := pick(g, commands...); cmd.info().From != FromLeader {
			g.give(from, g.filled(cmd))
		}
	}
}

// enter gives a person an account and a device that may write. The first person is an administrator.
func (g *generator) enter(name string) DeviceID {
	fresh := dev(fmt.Sprint(name, g.at.Index))
	if g.s.names[name] == nil {
		g.must(fresh, Signup{Name: name})
	}
	if g.who = g.s.names[name]; g.who.suspended {
		g.operated(Resume{name}, OK)
	}
	if name == teamNames[0] && !g.who.admin {
		g.operated(SetRole{Name: name, Admin: true}, OK)
	}
	if _, list, _ := g.s.Devices(nil, name, 0); len(list) > 0 {
		return list[0].ID
	}
	g.login(fresh, name)
	return fresh
}

// aim chooses one of the person's conversations, or a new one, and a recent message.
func (g *generator) aim() {
	g.in = Summary{Name: pick(g, g.roomName(), pick(g, teamNames...), "ada,bob,cy")}
	if own, _ := g.s.ListConversations(g.who.uid, 0, 99, true); len(own) > 0 && g.draw(6) > 0 {
		g.in = pick(g, own[0], pick(g, own...), pick(g, own...))
	}
	g.seq = g.in.Last - min(g.in.Last, pick[uint64](g, 0, 0, 1, 2, g.in.Last%8))
}

// give applies a command as the log would have it, unless no log can. A refusal must tell nobody, and
// write no cold row.
func (g *generator) give(from DeviceID, cmd Command) {
	cmd, err := DecodeCommand(EncodeCommand(cmd))
	switch info := InfoOf(cmd); {
	case err != nil, info.Level > g.at.Level, !g.erases && erasesInBulk(cmd):
		return
	case info.From == FromLeader:
		from = DeviceID{} // its entry names no device, which Salvage would take for the author's
		g.internal(cmd)
	case info.From.Any(FromOperators) && (g.draw(2) == 0 || !info.From.Any(FromClients)):
		g.internal(ByOperator{Seq: g.s.admin.OperatorSeq() + 1, Command: cmd})
	default:
		g.do(from, cmd)
	}
	if g.out.Result.Code != OK {
		g.want(fmt.Sprintf("events and rows of a refused %T", cmd), len(g.out.Events)+len(g.out.Effects), 0)
	}
	if said, ok := LoggedMessageOf(cmd, from, g.at.Time, g.at.Date); ok { // the log contains rejected commands too
		g.said[g.at.Index] = said
	}
	if msg := g.out.Edited; msg != nil {
		g.edited[msg.Index] = lastEdit{entry: g.at.Index, author: msg.Author}
	}
}

type lastEdit struct {
	entry  uint64
	author UID // of the message
}

func erasesInBulk(cmd Command) bool {
	switch c := cmd.(type) {
	case DeleteRoom, EraseUser, SetRetention:
		return true
	case DeleteAccount:
		return c.Erase
	}
	return false
}

// erase begins an erasure, or does a part of the leader's work. Its steps may wait, and may come twice.
func (g *generator) erase(from DeviceID) {
	if g.at.Level < Teams {
		return
	}
	if g.draw(5) == 0 {
		g.give(from, pick[Command](g, DeleteRoom{g.in.ID, g.in.Name}, EraseUser{g.who.name, g.who.uid},
			SetRetention{Room: g.in.ID, Seconds: 90}, SetRetention{Cluster: true, Seconds: pick[int64](g, 0, 200)}))
	}
	if g.draw(3) == 0 {
		g.give(from, g.leader.expiries())
	}
	if step := g.leader.take(); step != nil {
		g.give(from, step)
	}
	if g.leader.isDue() {
		g.leader.prepare(uint64(1 + g.draw(48)))
	}
}

// later schedules something, or has its writer or the leader go on with an item.
func (g *generator) later(from DeviceID) {
	due := g.at.Date + 5000
	items := g.s.schedules.scheduleOf(g.who.uid).items
	if len(items) == 0 || g.draw(3) == 0 {
		body := g.text("Body")
		repeat := pick(g, Repeat{}, Repeat{Zone: "UTC", Days: EveryDay})
		g.give(from, pick(g,
			Schedule{Kind: ScheduledMessage, Due: due, To: g.in.Name, Body: body},
			Schedule{Kind: ScheduledMessage, Due: due, To: g.in.Name, Body: body, ReplyTo: g.seq, Placement: InThread},
			Schedule{Kind: Reminder, Due: due, To: pick(g, "", g.in.Name), Body: body, Repeat: repeat},
			Schedule{Kind: StatusExpiry, Due: due, Body: "away"}))
		return
	}
	switch it := pick(g, items...); g.draw(4) {
	case 0:
		g.give(from, pick[Command](g, ManageScheduled{it.ID, ScheduledOp(1 + g.draw(4)), due},
			ManageReminder{it.ID, ReminderOp(1 + g.draw(3)), it.To, it.Due + dayMs, g.text("Body")},
			ChangeScheduled{ID: it.ID, Parts: ScheduledParts(1 + g.draw(3)), Body: g.text("Body"), Due: due}))
	case 1:
		g.give(from, TellWriter{g.who.uid})
	default:
		g.give(from, g.fireOf(g.who.uid, it.ID))
	}
}

// nextOfImport goes on with the last import, or begins one.
func (g *generator) nextOfImport() Command {
	all := g.s.imports.conversations
	if len(all) > 0 && g.draw(5) < 1+2*int(bit(all[len(all)-1].done)) {
		return g.nextOfUpdate(pick(g, all...))
	}
	if len(all) == 0 || all[len(all)-1].done {
		return BeginImport{fmt.Sprint(g.at.Index), "#old", g.draw(4) > 0,
			pick(g, [2]UID{}, [2]UID{g.who.uid, g.anyUID()})}
	}
	to := all[len(all)-1]
	if g.draw(6) == 0 {
		finish := FinishImport{Conversation: to.id, Name: pick(g, "", fmt.Sprint("#", to.id)),
			Members: []UID{g.who.uid, g.anyUID(), g.anyUID()}}
		if i := slices.IndexFunc(g.s.rooms.all, (*room).isDeleted); i >= 0 && g.draw(2) == 0 {
			origin := ImportOrigin{Source: "T/C", Messages: to.messages / 2}
			return FinishRestore{finish, g.s.rooms.all[i].thread.id, 1,
				[]uint64{1, 1 + to.messages/2, 1 + to.messages}, origin, g.at.Level >= Level14 && to.messages%2 == 0}
		}
		return finish
	}
	msg := ImportMessage{Conversation: to.id, Seq: to.messages + 1, Author: cmp.Or(to.directMembers[0], g.anyUID()),
		Body: g.text("Body"), OpensThread: true,
		Edited: g.draw(4) == 0, PinnedBy: pick(g, 0, g.anyUID()),
		Reactions: pick(g, nil, []ImportedReaction{{":party:", []UID{g.anyUID()}}})}
	if len(to.openThreads) > 0 && g.draw(3) > 0 {
		msg.Root = to.openThreads[0].root.Seq
		msg.Placement = InThread
		msg.OpensThread = false
		msg.EndsThread = g.draw(2) == 0
	}
	return g.s.imports.WithoutErasedContent(msg)
}

// nextOfUpdate opens an update, or takes a step.
func (g *generator) nextOfUpdate(to *imported) Command {
	if g.s.imports.findUpdatable(to.id) == nil {
		g.give(DeviceID{}, UpdateImport{})
	}
	u := g.s.imports.update
	step := ImportMessage{Conversation: to.id, Seq: to.totalImported() + 1, Author: cmp.Or(to.directMembers[0], g.anyUID()),
		Body: g.text("Body"), Note: "n",
		Reactions: pick(g, nil, []ImportedReaction{{":party:", []UID{g.anyUID()}}}),
		Late:      LateImport{Update: u.startIndex, Step: u.appliedSteps + 1}}
	rows := g.store.sorted()
	read, err := ReadImported(to.id, []uint64{uint64(g.draw(int(step.Seq)))}, func(look func(*State)) error {
		look(g.s)
		return nil
	},
		func(ranges []row.Range) (sets [][]row.Row, _ error) {
			for _, r := range ranges {
				found, _ := rows.fetch([]row.Range{r})
				sets = append(sets, found)
			}
			return sets, nil
		})
	g.want("the error of a read", err, nil)
	for _, m := range read {
		step.Late.Basis = m.Basis
		step.Late.Amends = g.draw(2) == 0
		if step.Late.Amends {
			step.Seq = m.Ordinal
		} else {
			step.Root = m.Ordinal
			step.Placement = InThread
		}
	}
	return pick[Command](g, g.s.imports.WithoutErasedContent(step), g.s.imports.WithoutErasedContent(step),
		AdjustImport{AdjustOp(1 + g.draw(9)), to.id, g.anyUID(), g.roomName()})
}

func (g *generator) anyUID() UID      { return pick(g, g.s.accounts...).uid }
func (g *generator) roomName() string { return fmt.Sprint("#", g.draw(9)) }

// filled gives a command of the same type with random fields. Lists stay empty.
func (g *generator) filled(zero Command) Command {
	cmd := reflect.New(reflect.TypeOf(zero)).Elem()
	for field, v := range cmd.Fields() {
		if value := g.value(cmd.Type().Name()+"."+field.Name, v); value != nil {
			v.Set(reflect.ValueOf(value).Convert(v.Type()))
		}
	}
	return cmd.Interface().(Command)
}

// value gives one for a field such as "Pin.Seq", or nil for zero.
func (g *generator) value(name string, field reflect.Value) any {
	switch field.Interface().(type) {
	case Where:
		return pick(g, Where{Name: g.in.Name}, Where{ID: g.in.ID})
	case ConversationID:
		return g.in.ID
	case UserGroupID:
		return nil
	case UID:
		return g.anyUID() * UID(bit(name != "Send.ToUID"))
	case InviteHash:
		return InviteHash{byte(1 + g.draw(4))}
	case PostKey:
		return PostKey{byte(g.draw(8))}
	case Placement:
		return pick(g, InConversation, InConversation, InThread, InThread, InBoth)
	case string:
		return g.text(name)
	case bool:
		return g.draw(3) == 0
	case uint64:
		if name == "Post.AttachmentsLine" {
			return bit(g.at.Level >= Level9)
		}
		return pick(g, g.seq, g.seq, g.seq, 0)
	case int64:
		return pick(g, 100, 100*second)
	}
	if field.CanUint() { // an enum
		return 1 + g.draw(8)
	}
	return nil
}

// text gives each body a mark of its own: see textMark.
func (g *generator) text(field string) string {
	switch name := pick(g, teamNames...); {
	case strings.HasSuffix(field, "Body"):
		return fmt.Sprintf("%s <%d>", pick(g, "hi", "@"+name, "@oncall", "@channel"), g.at.Index+1)
	case field == "ChangeUserGroup.Name", field == "ChangeUserGroup.NewName":
		return pick(g, "oncall", "oncall", "dev")
	case field == "ChangeUserGroup.People":
		return name + "," + g.who.name
	case field == "Post.Command" && g.s.level >= Upkeep && g.draw(2) == 0:
		return string(EncodeCommand(g.filled(pick[Command](g, Send{}, Send{}, ChangeRoom{}, Edit{}))))
	case field == "Post.Command", field == "Post.Evidence":
		return ""
	case strings.HasSuffix(field, ".To"):
		return g.in.Name
	case strings.HasSuffix(field, ".Emoji"):
		return pick(g, "👍", "❤")
	case field == "ConfigureRoom.Name":
		return g.roomName()
	case field == "Set.Name":
		return pick(g, "max-added", "max-created", "max-reactions", "contact")
	case field == "Set.Value":
		return "9"
	case slices.Contains([]string{"CreateBot.Name", "SetBotToken.Name", "SetBotOption.Name", "ImportAccount.Name"},
		field):
		return pick(g, "robo", "ivy")
	default:
		return name
	}
}
