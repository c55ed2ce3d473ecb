package search

import (
	"slices"
	"testing"

	"parley/core/chat"
)

// The index finds a reply like any message, a group's messages only for its members, and a private room's past only
// while it is shared. With a guest's spans it finds nothing of other public rooms.
func TestGroupsGuestsAndSharedHistory(t *testing.T) {
	f := newFixture(t, "ada", "bob", "cy", "gil")
	ops := chat.Where{Name: "#ops"}
	f.at.Index = f.at.Index + 1
	f.at.Level = chat.Teams
	f.chat.ApplyInternal(f.at, chat.Raise{Level: chat.Teams}, new(chat.Outcome))
	root := f.say("ada", chat.General, "root")
	reply := f.do("bob", chat.Send{To: chat.General, Body: "word", ReplyTo: root.Seq, Placement: chat.InThread}, root)
	group := f.say("ada", "bob,gil", "word")
	f.do("ada", chat.ChangeRoom{Op: chat.CreateRoom, Room: ops, Private: true}, nil)
	past := f.say("ada", "#ops", "word")
	f.do("ada", chat.ChangeRoom{Op: chat.InviteMember, Room: ops, User: "bob"}, nil)
	f.finds("cy", "word", reply)
	f.finds("bob", "word", group, reply)
	f.do("ada", chat.ConfigureRoom{Op: chat.ShareHistory, Room: ops}, nil)
	f.finds("bob", "word", past, group, reply)

	f.do("cy", chat.ChangeRoom{Op: chat.CreateRoom, Room: chat.Where{Name: "#open"}}, nil)
	open := f.say("cy", "#open", "word")
	f.finds("gil", "word", open, group, reply)
	asGuest := f.query("gil")
	asGuest.Spans = f.chat.ReadableSpans(asGuest.Account)
	asGuest.Account = 0
	if got, err := f.file.find(t.Context(), f.parse("word"), asGuest); err != nil ||
		!slices.Equal(got, []uint64{group.Index, reply.Index}) {
		t.Errorf("a guest finds the entries %v, %v; want %d and %d", got, err, group.Index, reply.Index)
	}
}

// A search for a hook's name means all hooks of that name, also revoked ones. A guest means those in its rooms. A
// living person has the name alone.
func TestHooksOfOneName(t *testing.T) {
	f := newFixture(t, "ada", "gil")
	f.at.Index = f.at.Index + 1
	f.at.Level = chat.Teams
	f.chat.ApplyInternal(f.at, chat.Raise{Level: chat.Teams}, new(chat.Outcome))
	hook := func(room, name string) chat.UID {
		f.do("ada", chat.CreateHook{Room: chat.Where{Name: room}, Name: name, Hash: chat.InviteHash{byte(f.at.Index)}},
			nil)
		return chat.UID(f.at.Index)
	}
	for _, room := range []string{"#ops", "#dev"} {
		f.do("ada", chat.ChangeRoom{Op: chat.CreateRoom, Room: chat.Where{Name: room}}, nil)
	}
	f.do("ada", chat.ChangeRoom{Op: chat.InviteMember, Room: chat.Where{Name: "#ops"}, User: "gil"}, nil)
	f.at.Index++
	f.chat.ApplyInternal(f.at, chat.ByOperator{Seq: 1, Command: chat.SetRole{Name: "gil", Guest: true}},
		new(chat.Outcome))
	inOps := hook("#ops", "alerts")
	inDev := hook("#dev", "alerts")
	hook("#dev", "gil")
	hook("#dev", "builds")
	f.do("ada", chat.RevokeHook{ID: inOps}, nil)
	ada, _ := f.chat.Lookup("ada")
	gil, _ := f.chat.Lookup("gil")
	for _, c := range []struct {
		viewer chat.UID
		name   string
		want   []chat.UID
	}{{ada, "Alerts", []chat.UID{inDev, inOps}}, {gil, "alerts", []chat.UID{inOps}}, {gil, "builds", nil},
		{ada, "gil", []chat.UID{gil}}} {
		if got := f.chat.MatchingAuthors(c.viewer, c.name); !slices.Equal(got, c.want) {
			t.Errorf("for %d, %s means %v, want %v", c.viewer, c.name, got, c.want)
		}
	}
}

// An import makes a room private that is indexed as public. Once its history is hidden, that takes no place on a new
// member's page.
func TestHiddenHistoryOfARoomThatWasPublic(t *testing.T) {
	f := newFixture(t, "ada", "bob")
	ops := chat.Where{Name: "#ops"}
	f.at.Index = f.at.Index + 1
	f.at.Level = chat.Upkeep
	f.chat.ApplyInternal(f.at, chat.Raise{Level: chat.Upkeep}, new(chat.Outcome))
	operate := func(cmd chat.Command) chat.Result {
		var out chat.Outcome
		f.at.Index++
		f.chat.ApplyInternal(f.at, chat.ByOperator{Seq: f.chat.Admin().OperatorSeq() + 1, Command: cmd}, &out)
		if out.Result.Code != chat.OK {
			t.Fatalf("%+v: %s", cmd, out.Result.Code)
		}
		f.store(out.Effects)
		return out.Result
	}
	ada, _ := f.chat.Lookup("ada")
	id := operate(chat.BeginImport{Source: "C1", Name: ops.Name}).Conversation
	operate(chat.FinishImport{Conversation: id, Name: ops.Name, Members: []chat.UID{ada}, Owners: []chat.UID{ada}})
	open := f.say("ada", chat.General, "word")
	a := f.say("ada", "#ops", "word")
	b := f.say("ada", "#ops", "word")
	c := f.say("ada", "#ops", "word")
	f.finds("bob", "word", c, b, a)
	operate(chat.AdjustImport{Op: chat.AdjustMakePrivate, Room: id})
	f.do("ada", chat.ConfigureRoom{Op: chat.HideHistory, Room: ops}, nil)
	f.do("ada", chat.ChangeRoom{Op: chat.InviteMember, Room: ops, User: "bob"}, nil)
	since := f.say("ada", "#ops", "word")
	f.finds("bob", "word", since, open)
	f.finds("ada", "word", since, c, b)
}
