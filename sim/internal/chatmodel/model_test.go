package chatmodel_test

import (
	"cmp"
	"strings"
	"testing"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/session"
	"parley/sim/internal/chatmodel"
	"parley/sim/plan"
)

// log runs commands on core and on the model, and keeps the first failure.
type log struct {
	state   *chat.State
	model   *chatmodel.Model
	last    uint64
	said    chat.Message // the last message
	failure string

	activity string // the last one that has changed

	invite chat.InviteHash // comes with every command
}

func (l *log) Fail(_, text string)  { l.failure = cmp.Or(l.failure, text) }
func (l *log) RecordMark(plan.Mark) {}

var (
	ann = chat.DeviceID{1}
	bob = chat.DeviceID{2}
	ops = chat.Where{Name: "#ops"}
)

// run applies a command to core and to the model. If spoil is not nil, it first corrupts core's outcome.
func (l *log) run(by chat.DeviceID, cmd chat.Command, spoil func(*chat.Outcome)) {
	l.last++
	at := chat.Stamp{Index: l.last, Level: max(chat.FloorLevel, l.state.Level())}
	e := chatmodel.Entry{Stamp: at, Command: cmd, Numbered: by != chat.DeviceID{}, Device: by}
	e.Evidence.Activity = l.activity
	e.Evidence.Invite = l.invite
	e.Show = l.state.Activity
	var out chat.Outcome
	e.Evidence.Message = &l.said
	if e.Numbered {
		l.state.Apply(e.Stamp, by, cmd, e.Evidence, &out)
	} else {
		l.state.ApplyInternal(e.Stamp, cmd, &out)
	}
	if out.Activity != nil {
		l.activity = out.Activity.Bytes
	}
	l.said = *cmp.Or(out.Message, &l.said)
	if spoil != nil {
		spoil(&out)
	}
	l.model.Apply(&e, &out)
}

// inPrivateRoom has ann write "first" to bob in a private room, as message 3 and entry 6.
func inPrivateRoom() *log {
	l := &log{state: chat.New(chat.DefaultSettings())}
	l.model = chatmodel.New(chat.DefaultSettings(), chat.Sizes{}, l)
	l.run(chat.DeviceID{}, chat.Raise{Level: chat.FloorLevel}, nil)
	l.run(ann, chat.Signup{Name: "ann"}, nil)
	l.run(bob, chat.Signup{Name: "bob"}, nil)
	l.run(ann, chat.ChangeRoom{Op: chat.CreateRoom, Room: ops, Private: true}, nil)
	l.run(ann, chat.ChangeRoom{Op: chat.InviteMember, Room: ops, User: "bob"}, nil)
	l.run(ann, chat.Send{To: "#ops", Body: "first"}, nil)
	return l
}

func (l *log) want(t *testing.T, words ...string) {
	t.Helper()
	if len(words) == 0 && l.failure != "" {
		t.Errorf("a false alarm: %s", l.failure)
	}
	for _, w := range words {
		if !strings.Contains(l.failure, w) {
			t.Errorf("want %q in the failure:\n%s", w, l.failure)
		}
	}
}

// A missing event is reported with the command of its entry and a description of the event.
func TestFeedFailureNamesCommandAndEvent(t *testing.T) {
	l := inPrivateRoom()
	l.run(bob, chat.ChangeRoom{Op: chat.LeaveRoom, Room: ops}, func(out *chat.Outcome) { out.Events = nil })
	l.want(t, `7 by bob (account 3) at level 13: leave "#ops"`,
		"got:      no event", "expected: event 4 of entry 7")
}

// A member's feed must have a message's current text. A former member's feed says only that it was edited.
func TestFeedShowsEditsToMembersOnly(t *testing.T) {
	for _, removed := range []bool{false, true} {
		for _, showsEdit := range []bool{false, true} {
			l := inPrivateRoom()
			if removed {
				first := l.said
				l.run(ann, chat.ChangeRoom{Op: chat.RemoveMember, Room: ops, User: "bob"}, nil)
				l.said = first // instead of the notice
			}
			l.run(ann, chat.Edit{In: ops, Seq: 3, Body: "second"}, nil)
			l.said.Body = chat.ReplacedBody
			l.said.Edited = l.last
			if showsEdit {
				l.said.Body = "second"
			}
			out := replica.Output{
				Attached: []replica.Attached{{UID: 3, Epoch: 1, After: 2, Pos: replica.Pos{Index: 6}}},
				Pushes: []replica.Push{{Event: *l.model.Event(3, 3), Pos: replica.Pos{Index: 6}, Message: &l.said,
					Room: "#ops", Author: "ann"}},
			}
			server := l.model.ObserveServer("n1", chatmodel.Acknowledgements{})
			server.Stepped(replica.Attach{Device: session.DeviceID(bob), After: 2, Rooms: true}, &out, l.last)
			if removed == showsEdit {
				l.want(t, "n1 pushed an event or text that differs",
					`change message 3 of "#ops" to "second"`)
			} else {
				l.want(t)
			}
		}
	}
}

// A search may leave out the message that the server's disk has lost, and no other.
func TestSearchMayMissOnlyALostMessage(t *testing.T) {
	for _, lost := range []uint64{5, 6} {
		l := inPrivateRoom()
		server := l.model.ObserveServer("n1", chatmodel.Acknowledgements{})
		match := replica.Match{ID: 1, Words: "first", Account: 3, Spans: l.state.PrivateRooms(3), Before: 7, Limit: 21}
		server.Stepped(replica.Calls{}, &replica.Output{Matches: []replica.Match{match}}, l.last)
		server.Stepped(replica.Matched{ID: 1, Entries: []uint64{6}, Indexed: 6}, &replica.Output{}, l.last)
		server.RecordMissingMessages(func(entry uint64) bool { return entry == lost })
		call := replica.Call{Device: session.DeviceID(bob), Query: replica.Search{Words: "first"}}
		server.Replied(chatmodel.Call{Call: &call},
			&replica.Reply{Class: session.Applied, Pos: replica.Pos{Index: 6}, Found: &replica.Found{Indexed: 6}})
		if lost == 6 {
			l.want(t)
		} else {
			l.want(t, "n1 responded to a query with data that differs", `item 1 of 1: "first"`)
		}
	}
}

// A search shows no message that its filters exclude, and passes the filters to the index.
func TestSearchKeepsToItsFilters(t *testing.T) {
	const wrong = "n1 responded to a query with data that differs"
	for _, c := range []struct {
		from  string
		since int64
		asked replica.Filter
		want  []string
	}{
		{"ANN", 0, replica.Filter{Author: 2}, nil},
		{"ann", 0, replica.Filter{}, []string{wrong}},
		{"bob", 0, replica.Filter{Author: 3}, []string{wrong, `"first"`}},
		{"", 1, replica.Filter{Since: 1}, []string{wrong, `"first"`}},
		{"eve", 0, replica.Filter{}, []string{"n1 responded to a query with a result code that differs"}},
	} {
		l := inPrivateRoom()
		server := l.model.ObserveServer("n1", chatmodel.Acknowledgements{})
		match := replica.Match{ID: 1, Account: 3, Spans: l.state.PrivateRooms(3), Before: 7, Limit: 21, Filter: c.asked}
		server.Stepped(replica.Calls{}, &replica.Output{Matches: []replica.Match{match}}, l.last)
		server.Stepped(replica.Matched{ID: 1, Entries: []uint64{6}, Indexed: 6}, &replica.Output{}, l.last)
		call := replica.Call{Device: session.DeviceID(bob), Query: replica.Search{From: c.from, Since: c.since}}
		found := &replica.Found{Indexed: 6, Hits: []replica.Hit{{Message: l.said, In: "#ops", Author: "ann"}}}
		server.Replied(chatmodel.Call{Call: &call},
			&replica.Reply{Class: session.Applied, Pos: replica.Pos{Index: 6}, Found: found})
		l.want(t, c.want...)
	}
}

// The model tracks sweeps independently, and reports a step that core wrongly applies or ignores.
func TestModelTracksSweeps(t *testing.T) {
	for _, planted := range []int{-1, 0, 1, 2} {
		l := inPrivateRoom()
		// Entry 7 starts a sweep. The sweep for bob starts when the first one ends, at entry 9.
		l.run(chat.DeviceID{}, chat.ByOperator{Seq: 1, Command: chat.EraseUser{UID: 2, Name: "ann"}}, nil)
		l.run(chat.DeviceID{}, chat.ByOperator{Seq: 2, Command: chat.EraseUser{UID: 3, Name: "bob"}}, nil)
		for i, walk := range []uint64{7, 7, 9} {
			if !l.model.IsSweeping() {
				t.Fatalf("no sweep is running before step %d: %s", i, l.failure)
			}
			l.run(chat.DeviceID{}, chat.BlankErased{Walk: walk}, func(out *chat.Outcome) {
				out.Swept = out.Swept != (i == planted)
			})
		}
		if l.model.IsSweeping() {
			t.Error("the sweep is still running after its last step")
		}
		if planted < 0 {
			l.want(t)
		} else {
			l.want(t, "a sweep step must take effect")
		}
	}
}
