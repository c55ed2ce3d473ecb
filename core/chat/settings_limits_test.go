package chat

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"parley/core/row"
)

func (w *world) raiseToTeams() {
	w.internal(Raise{Level: Teams})
	w.at.Level = Teams
}

// withLimits is a world of ada, bob and eve at level Teams, with these names and values set.
func withLimits(t *testing.T, settings ...string) *world {
	w := withRooms(t)
	w.raiseToTeams()
	for pair := range slices.Chunk(settings, 2) {
		equal(t, pair[0], w.operate(Set{pair[0], pair[1]}).Code, OK)
	}
	return w
}

// inRoom does each op in a room. Those that name a member name bob.
func (w *world) inRoom(who, room string, ops ...RoomOp) {
	w.t.Helper()
	for _, op := range ops {
		w.must(dev(who), ChangeRoom{Op: op, Room: Where{Name: room}, User: "bob"})
	}
}

func (w *world) activeRooms() string {
	var names []string
	for _, r := range w.s.rooms.unarchived {
		names = append(names, r.name)
	}
	return strings.Join(names, " ")
}

func (w *world) roomsOf(name string) string {
	var names []string
	for _, m := range w.s.byUID(w.uid(name)).rooms {
		names = append(names, m.room.name)
	}
	return strings.Join(names, " ")
}

func create(name string) ChangeRoom { return ChangeRoom{Op: CreateRoom, Room: Where{Name: name}} }

// Each limit takes the ends of its range and nothing beyond, is kept in the rows, and needs level Teams.
func TestSetEveryLimit(t *testing.T) {
	w := withLimits(t)
	older := withRooms(t)
	const first = 22 // as in 0.3: a script may find a setting by its place
	for i, s := range w.s.DescribeSettings()[first:][:limitScheduled] {
		least, most, _ := strings.Cut(s.Allowed, " to ")
		for _, value := range []string{least, most, s.Value} {
			equal(t, s.Name, w.operate(Set{s.Name, value}).Code, OK)
			equal(t, s.Name, w.reload().Clone().DescribeSettings()[first+i].Value, value)
		}
		for _, value := range []string{"0", most + "0", "many"} {
			equal(t, s.Name, w.operate(Set{s.Name, value}).Code, BadSetting)
			equal(t, s.Name+" is explained", Set{s.Name, value}.Check() != nil, true)
		}
		equal(t, "level", LevelOf(Set{s.Name, least}), Teams)
		equal(t, "in an older entry", older.operate(Set{s.Name, least}).Code, BadSetting)
	}
	equal(t, "level of an older setting", LevelOf(Set{"max-body", "1"}), Members)
}

// Rooms count against their creator after it has left them. Nobody else is held up.
func TestRoomsCountAgainstCreator(t *testing.T) {
	w := withLimits(t, "max-rooms", "2", "max-created", "3")
	w.inRoom("eve", "#a", CreateRoom, LeaveRoom)
	w.inRoom("eve", "#b", CreateRoom)
	w.s = w.reload()
	equal(t, "limit", w.refused(dev("eve"), create("#c"), TooManyRooms).Label, "max-rooms=2")
	w.inRoom("eve", "#b", ArchiveRoom, CreateRoom, ArchiveRoom)
	equal(t, "limit", w.refused(dev("eve"), create("#c"), TooManyRooms).Label, "max-created=3")
	w.inRoom("ada", "#c", CreateRoom)
	w.operate(Set{"send-rate", "0"})
	w.inRoom("eve", "#d", CreateRoom)
}

// Invitations use up the limit of who invites. The invited person still joins and creates, and others still invite.
func TestInvitationsCountAgainstInviter(t *testing.T) {
	w := withLimits(t, "max-joined", "2", "max-added-person", "3")
	w.inRoom("eve", "#a", CreateRoom, InviteMember, ArchiveRoom)
	w.inRoom("eve", "#b", CreateRoom, InviteMember, LeaveRoom)
	w.inRoom("eve", "#c", CreateRoom, InviteMember, LeaveRoom)
	w.inRoom("eve", "#d", CreateRoom)
	equal(t, "limit", w.refused(dev("eve"), ChangeRoom{Op: InviteMember, Room: Where{Name: "#d"}, User: "bob"},
		TooManyRooms).Label, "max-added-person=3")
	w.send("bob", "#b", "stop it")
	w.inRoom("bob", "#d", JoinRoom)
	w.inRoom("bob", "#mine", CreateRoom)
	equal(t, "limit", w.refused(dev("bob"), create("#more"), TooManyRooms).Label, "max-joined=2")
	w.inRoom("ada", "#ops", CreateRoom, InviteMember)

	w.must(dev("eve"), DeleteAccount{})
	equal(t, "left", w.must(dev("bob"), LeaveRooms{"EVE"}).Discarded, 2)
	equal(t, "rooms", w.roomsOf("bob"), "#general #b #d #mine #ops")
	w.reload()
}

// The day's count survives a restart, leaves the means to clean up, and ends after 24 hours.
func TestDailyLimit(t *testing.T) {
	w := withLimits(t, "daily-bytes", "1000")
	w.inRoom("eve", "#a", CreateRoom)
	w.refused(dev("eve"), Send{To: "nobody", Body: strings.Repeat("x", 800)}, NoSuchUser)
	w.send("eve", "#a", strings.Repeat("x", 1000-rowBytes))
	w.s = w.reload()
	in := Where{Name: "#a"}
	for _, cmd := range []Command{Send{To: "bob", Body: "x"}, Edit{In: in, Seq: 2, Body: "x"}, ChangeRoom{Op: SetTopic, Room: in},
		ChangeRoom{Op: CreateRoom, Room: Where{Name: "#b"}, Topic: "x"}} {
		equal(t, "limit", w.refused(dev("eve"), cmd, DailyLimit).Label, "daily-bytes=1000")
	}
	w.send("ada", "eve", "others go on")
	w.must(dev("eve"), Unsend{in, 2})
	w.must(dev("eve"), MarkRead{In: in, Seq: 2})
	w.inRoom("eve", "#a", ArchiveRoom)
	w.operate(Set{"send-rate", "0"})
	w.send("eve", "bob", "it is off")
	w.operate(Set{"send-rate", "5"})
	w.refused(dev("eve"), Send{To: "bob", Body: "x"}, DailyLimit)
	w.at.Time += dayNs
	w.send("eve", "bob", "another day")
	w.must(dev("eve"), DeleteAccount{})
	w.reload()
}

// One sender fills half of a long queue, unless sending is not limited.
func TestOneSenderLeavesHalfOfQueue(t *testing.T) {
	for _, c := range []struct{ level, rate, want int }{{7, 5, 5000}, {7, 0, 9000}, {6, 5, 9000}} {
		s, ids, at := town(2, 0)
		s.settings.SendPerSec = c.rate
		s.settings.MaxQueue = 10_000
		at.Level = uint8(c.level)
		var out Outcome
		sent := -1
		for ; out.Result.Code == OK; sent++ {
			at.Index++
			out.Reset()
			s.Apply(at, ids[0], Send{To: s.Whoami(ids[1]).Name, Body: "x"}, Evidence{}, &out)
		}
		equal(t, fmt.Sprint(c), fmt.Sprintln(sent, out.Result.Code), fmt.Sprintln(c.want, QueueFull))
	}
}

// Deleting an account archives its empty rooms only if it has more than the limit.
func TestDeletionArchivesExcess(t *testing.T) {
	w := withLimits(t, "max-rooms", "2", "send-rate", "0")
	w.inRoom("eve", "#a", CreateRoom, LeaveRoom)
	w.inRoom("eve", "#b", CreateRoom)
	w.inRoom("eve", "#used", CreateRoom, InviteMember)
	w.inRoom("ada", "#news", CreateRoom)
	w.must(dev("eve"), DeleteAccount{})
	w.must(dev("ada"), DeleteAccount{})
	equal(t, "rooms", w.activeRooms(), "#general #news #used")
	equal(t, "abandoned", w.operate(CleanRooms{}).Seq, 1)
	equal(t, "rooms", w.activeRooms(), "#general #used")
}

// Cleaning up finds the rooms that a deleted account made at level Rooms, as far as that can be known,
// and spares a namesake.
func TestCleanRoomsOfOlderLevel(t *testing.T) {
	w := withRooms(t)
	w.inRoom("eve", "#left", CreateRoom, LeaveRoom)
	w.inRoom("eve", "#trap", CreateRoom, InviteMember, ArchiveRoom)
	w.inRoom("eve", "#unknown", CreateRoom, SetTopic)
	w.inRoom("ada", "#ops", CreateRoom, InviteMember)
	w.must(dev("eve"), DeleteAccount{})
	w.must(dev("new"), Signup{Name: "eve"})
	w.inRoom("new", "#new", CreateRoom)
	w.raiseToTeams()
	w.refused(dev("bob"), CleanRooms{Name: "eve"}, NotAdmin)
	equal(t, "nobody", w.operate(CleanRooms{Name: "ada", Deleted: true}).Code, NoSuchUser)
	equal(t, "cleaned", w.operate(CleanRooms{Name: "eve", Deleted: true}), Result{Seq: 1, Discarded: 1})
	equal(t, "repeated", w.operate(CleanRooms{Name: "eve", Deleted: true}), Result{})
	equal(t, "bob's", w.roomsOf("bob"), "#general #ops")
	equal(t, "rooms", w.activeRooms(), "#general #new #ops #unknown")
	w.operate(CleanRooms{})
	w.operate(CleanRooms{Name: "eve"})
	equal(t, "rooms", w.activeRooms(), "#general #ops")
}

// One entry changes cleanBatch rooms and memberships at most.
func TestCleaningIsBounded(t *testing.T) {
	s, ids, at := town(3, 0)
	s.settings.SendPerSec = 0
	at.Level = Teams
	s.byUID(s.Whoami(ids[2]).UID).admin = true
	do := func(who int, cmd Command) Result {
		var out Outcome
		at.Index++
		s.Apply(at, ids[who], cmd, Evidence{}, &out)
		return out.Result
	}
	for i := range 1200 {
		in := Where{Name: fmt.Sprint("#", i)}
		do(0, create(in.Name))
		do(0, ChangeRoom{Op: InviteMember, Room: in, User: s.Whoami(ids[1]).Name})
		do(0, ChangeRoom{Op: LeaveRoom, Room: in})
	}
	for _, want := range []Result{{Seq: 1000}, {Seq: 200, Discarded: 800}, {Discarded: 200}, {}} {
		equal(t, "cleaned", do(2, CleanRooms{Name: s.Whoami(ids[0]).Name}), want)
	}
	equal(t, "check", s.Check(), nil)
}

// Whichever row of a store is lost, what is salvaged loads. Of a whole store nothing is lost.
func TestSalvageKeepsLimits(t *testing.T) {
	w := withLimits(t, "max-rooms", "7")
	w.inRoom("eve", "#a", CreateRoom, InviteMember, SetTopic, LeaveRoom)
	w.inRoom("ada", "#a", JoinRoom)
	var all []row.Row
	for _, table := range Tables() {
		all = append(all, w.store.rows(table)...)
	}
	for lost := range len(all) + 1 {
		left := slices.Concat(all[:lost], all[min(lost+1, len(all)):])
		rows, _ := Salvage(SurvivingRows{Settings: DefaultSettings(), Rows: left, Applied: w.at.Index})
		s := New(Settings{})
		equal(t, fmt.Sprint("without row ", lost),
			s.Load(slices.DeleteFunc(rows, func(r row.Row) bool { return !r.Table.Hot })), nil)
		equal(t, "level", s.Level(), Teams)
		if lost == len(all) {
			equal(t, "hash", s.Hash(), w.s.Hash())
		}
	}
}
