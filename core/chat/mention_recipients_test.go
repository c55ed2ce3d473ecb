package chat

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"parley/core/row"
)

// mentionsOf reads the row of a message, or gives nil.
func (w *world) mentionsOf(id ConversationID, seq uint64) *StoredMentions {
	r, ok := w.store[storeKey(numberRow(mentionedTable, uint64(id), seq))]
	if !ok {
		return nil
	}
	list, _, err := MentionsOf([]row.Row{r})
	if err != nil {
		w.t.Fatalf("%v", err)
	}
	return &list[0]
}

// told shows whom the text that was just written mentions: "bob cy(oncall)", or "untold". Its row, the outcome and the
// lists of mentions must agree.
func (w *world) told() string {
	w.t.Helper()
	msg := &w.out.said
	stored := w.mentionsOf(msg.Conversation, msg.Seq)
	var names []string
	for _, a := range w.s.byKey {
		mention, as := stored.For(a.uid, msg)
		live, liveAs := w.out.Mentions.For(a.uid, msg)
		isListed := slices.ContainsFunc(w.store.sorted().read(w.s.MentionLists(a.uid)...), func(r row.Row) bool {
			_, message := DecodeMentionListRow(a.uid, r)
			return message == msg.Index
		})
		isDue := mention == Mentioned && w.s.rooms.byID(msg.Conversation) != nil
		if live != mention || liveAs != as || isListed != isDue {
			w.t.Fatalf("%s: stored %d %q, live %d %q, listed %t", a.name, mention, as, live, liveAs, isListed)
		}
		if mention == Mentioned {
			names = append(names, strings.TrimSuffix(a.name+"("+as+")", "()"))
		}
	}
	if stored == nil {
		return "untold"
	}
	return strings.Join(names, " ")
}

// Each way to mention somebody is told, in each kind of conversation. A text that can mention nobody has no row.
func TestReadersAreToldOfMentions(t *testing.T) {
	w := withOncall(t)
	w.must(dev("root"), ChangeUserGroup{Op: CreateUserGroup, Name: "dev", People: "ada,bob"})
	quoted := w.send("bob", "#ops", "hello").Seq
	w.must(dev("root"), Logout{})
	for _, c := range []struct {
		send            Send
		want, unreached string
	}{
		{Send{To: General, Body: "mail ada@example.org, `@oncall`"}, "untold", ""},
		{Send{To: General, Body: "@nobody @ada"}, "", ""},
		{Send{To: General, Body: "@bob"}, "bob", ""},
		{Send{To: General, Body: "@here"}, "bob cy", ""},
		{Send{To: General, Body: "@channel @dev"}, "bob(dev) cy root", ""},
		{Send{To: General, Body: "@bob @ONCALL. @dev @oncall"}, "bob(oncall,dev) cy(oncall)", ""},
		{Send{To: "#ops", Body: "@oncall"}, "bob(oncall)", "cy"},
		{Send{To: "#ops", Body: "yes", ReplyTo: quoted}, "bob", ""},
		{Send{To: "#ops", Body: "yes", ReplyTo: quoted, Placement: InThread}, "untold", ""},
		{Send{To: "cy,root", Body: "@oncall"}, "cy(oncall)", "bob"},
		{Send{To: "cy", Body: "@oncall"}, "cy(oncall)", "bob"},
		{Send{To: "cy", Body: "@cy"}, "cy", ""},
		{Send{To: "cy", Body: "@channel"}, "", ""},
		{Send{To: "cy", Body: "yes", ReplyTo: 1}, "untold", ""},
		{Send{To: "ada", Body: "@dev @ada"}, "", "bob"},
	} {
		equal(t, "not reached by "+c.send.Body, w.must(dev("ada"), c.send).Unreached, c.unreached)
		equal(t, c.send.Body+" to "+c.send.To, w.told(), c.want)
	}
	equal(t, "counted once each", w.summary("bob", Where{Name: General}).Mentions, 4)

	w.must(dev("bob"), Block{"ada"})
	w.operated(Suspend{"cy"}, OK)
	equal(t, "a suspension is told, and a block is not", w.send("ada", General, "@oncall").Unreached, "cy")
	equal(t, "blocked and suspended", w.told(), "cy(oncall)")
}

// An edit keeps whom a group's name has reached, whatever has become of the group. A name that it adds reaches the
// present members.
func TestEditKeepsWhomAUserGroupReached(t *testing.T) {
	for _, to := range []string{General, "bob"} {
		w := withOncall(t)
		w.must(dev("root"), oncall(SetUserGroupMembers, "bob"))
		seq := w.send("ada", to, "@oncall helo").Seq
		for _, step := range []struct {
			before     ChangeUserGroup
			text, want string
		}{
			{oncall(SetUserGroupMembers, "cy"), "@oncall hello", "bob(oncall)"},
			{oncall(DeleteUserGroup, ""), "hello @OnCall", "bob(oncall)"},
			{oncall(CreateUserGroup, "ada"), "hello", "untold"},
			{oncall(AddToUserGroup, ""), "@oncall again", ""},
			{oncall(SetUserGroupMembers, "bob"), "@oncall again!", ""},
			{ChangeUserGroup{Op: CreateUserGroup, Name: "dev", People: "bob"}, "@oncall @dev", "bob(dev)"},
		} {
			w.must(dev("root"), step.before)
			w.must(dev("ada"), Edit{In: Where{Name: to}, Seq: seq, Body: step.text})
			equal(t, step.text+" to "+to, w.told(), step.want)
		}
		w.must(dev("ada"), Unsend{Where{Name: to}, seq})
		equal(t, "taken back", w.told(), "untold")
	}
}

// Those whom a root or a reply has reached through a group follow the thread. Later members do not.
func TestUserGroupFollowsThread(t *testing.T) {
	w := withOncall(t)
	w.must(dev("root"), oncall(SetUserGroupMembers, "bob"))
	root := w.send("ada", General, "@oncall").Seq
	w.must(dev("root"), oncall(SetUserGroupMembers, "cy"))
	followers := func() (names []string) {
		for _, f := range w.out.Activity.activity.followers {
			names = append(names, w.s.ShownName(f.uid))
		}
		return names
	}
	w.must(dev("ada"), inThread(General, root))
	equal(t, "after the first reply", fmt.Sprint(followers()), "[ada bob]")
	w.must(dev("ada"), Send{To: General, Body: "@oncall", ReplyTo: root, Placement: InThread})
	equal(t, "after a reply that names it", fmt.Sprint(followers()), "[ada bob cy]")
}

// A member who hears only of mentions is notified once, also in a direct conversation.
func TestUserGroupNotifies(t *testing.T) {
	w := withOncall(t)
	w.internal(SetPushKey{Key: testPushKey, Epoch: 1})
	w.send("ada", "bob", "hello")
	w.must(dev("bob"), subscription("bob"))
	w.must(dev("bob"), SetNotifyLevel{Where{Name: "ada"}, NotifyMentions})
	for _, to := range []string{"#ops", "bob"} {
		w.send("ada", to, "@oncal")
		w.send("ada", to, "@oncall @OnCall")
	}
	equal(t, "alerts", w.alerts(), fmt.Sprint([]uint64{w.summary("bob", Where{Name: "#ops"}).Last, 3}))
}

// A group costs its writer what @channel does, and many members share one row of the lists. The result
// and the row are bounded.
func TestMentionOfUserGroupIsOneOfMany(t *testing.T) {
	w := withOncall(t)
	w.must(dev("root"), oncall(SetUserGroupMembers, w.signUpMany(manyMentioned)))
	cost := func(text string) int64 {
		before := w.s.dailyLimit.usage[w.uid("ada")].bytes
		w.send("ada", General, text)
		return w.s.dailyLimit.usage[w.uid("ada")].bytes - before
	}
	equal(t, "cost", cost("@oncall!"), cost("@channel"))
	equal(t, "rows", fmt.Sprint(len(w.store.rows(mentionTable)), len(w.store.rows(sharedMentionTable))), "0 2")
	r := w.send("ada", "#ops", "@oncall")
	equal(t, "not reached", fmt.Sprint(strings.Count(r.Unreached, ",")+1, r.UnreachedCount),
		fmt.Sprint(maxUnreached, manyMentioned))

	text := ""
	for i := range maxMentionedUserGroups + 1 {
		w.operated(ChangeUserGroup{Op: CreateUserGroup, Name: fmt.Sprint("g", i), People: fmt.Sprint("p", i)}, OK)
		text += fmt.Sprint(" @g", i)
	}
	w.send("ada", General, text)
	equal(t, "groups that count", len(strings.Fields(w.told())), maxMentionedUserGroups)
}

// A program's literal @ before a group's name mentions nobody, in any conversation.
func TestUserGroupIsDisarmed(t *testing.T) {
	w := withOncall(t)
	for _, to := range []string{"#ops", "bob"} {
		equal(t, to, EscapeMentions("@ONCALL. @oncall @on", []int{0, 17}, 100, w.s.Mentionable(InviteHash{}, to)),
			"＠ONCALL. @oncall @on")
	}
}

// Without the server's word a reader goes by the text. So it is for a message from before level 10,
// until that is edited.
func TestMentionsReaderFallsBackOnTheText(t *testing.T) {
	for _, c := range []struct {
		msg            Message
		direct, inRoom bool
	}{
		{Message{Body: "@Ada"}, true, true},
		{Message{Body: "@here"}, false, true},
		{Message{Body: "@oncall"}, false, false},
		{Message{Body: "@ada", Author: 7}, false, false},
		{Message{Body: "@ada", Notice: true}, false, false},
		{Message{Body: "@ada @channel", Mention: NotMentioned}, false, false},
		{Message{Body: "@oncall", Mention: Mentioned}, true, true},
	} {
		equal(t, fmt.Sprintf("directly: %+v", c.msg), c.msg.MentionsReader(7, "ada", false), c.direct)
		equal(t, fmt.Sprintf("in a room: %+v", c.msg), c.msg.MentionsReader(7, "ada", true), c.inRoom)
	}
	w := withLeaver(t, Level9)
	seq := w.send("bob", General, "@cy").Seq
	equal(t, "rows below the level", len(w.store.rows(mentionedTable)), 0)
	w.internal(Raise{Level: Level10})
	w.at.Level = Level10
	w.must(dev("bob"), Edit{In: Where{Name: General}, Seq: seq, Body: "@cy!"})
	equal(t, "after an edit", w.told(), "cy")
}

// The row goes with its message, whether the room is deleted or the author is erased.
func TestMentionsAreErased(t *testing.T) {
	for _, eraseAuthor := range []bool{false, true} {
		w := withOncall(t)
		room := w.send("ada", "#ops", "@oncall").Conversation
		equal(t, "rows before", len(w.store.rows(mentionedTable)), 1)
		if eraseAuthor {
			w.operated(EraseUser{"ada", w.uid("ada")}, OK)
		} else {
			w.operated(DeleteRoom{room, "#ops"}, OK)
		}
		(&testLeader{w: w, draw: seeded(1)}).finish(func() {})
		equal(t, "rows after", len(w.store.rows(mentionedTable)), 0)
	}
}

// Whatever bytes are read as the user groups of a message, they are written and read again as the same groups.
func FuzzGroupMentions(f *testing.F) {
	f.Add(groupMentions{{"oncall", []uint64{3, 300}}, {"dev", nil}}.encode())
	f.Add("\x01a\x02\x00\xff")
	f.Fuzz(func(t *testing.T, bytes string) {
		list, _ := decodeGroupMentions(bytes)
		again, err := decodeGroupMentions(list.encode())
		if err != nil || fmt.Sprint(again) != fmt.Sprint(list) {
			t.Errorf("%v is read again as %v, %v", list, again, err)
		}
	})
}
