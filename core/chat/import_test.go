package chat

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// operated applies a command of an operator, or of the leader, that is to have this code.
func (w *world) operated(cmd Command, want Code) Result {
	w.t.Helper()
	if IsOperatorCommand(cmd) {
		cmd = ByOperator{Seq: w.s.admin.OperatorSeq() + 1, Command: cmd}
	}
	w.internal(cmd)
	if w.out.Result.Code != want {
		w.t.Fatalf("%+v: got %q, want %q", cmd, w.out.Result.Code, want)
	}
	return w.out.Result
}

// importing begins a conversation, and gives it these messages.
func (w *world) importing(begin BeginImport, messages ...ImportMessage) ConversationID {
	w.t.Helper()
	id := w.operated(begin, OK).Conversation
	for i, msg := range messages {
		msg.Conversation = id
		msg.Seq = uint64(i + 1)
		w.operated(msg, OK)
		if len(w.out.Events) > 0 {
			w.t.Fatalf("message %d has made the events %v", i+1, w.out.Events)
		}
	}
	return id
}

// exportedText is a conversation as an export gets it.
func (w *world) exportedText(id ConversationID) string {
	w.t.Helper()
	list, err := w.s.ReadMessages(id, 1, w.s.threadOf(id).last, w.store.sorted().fetch)
	if err != nil {
		w.t.Fatalf("%v", err)
	}
	var lines []string
	for _, m := range list {
		line := fmt.Sprintf("%s at %d: %q", w.s.ShownName(m.Author), m.Date, m.Body)
		for _, more := range []struct {
			has  bool
			text any
		}{
			{m.Edited != 0, "edited"}, {m.Program, "program"}, {m.ReplyTo != 0, fmt.Sprint("to ", m.ReplyTo)},
			{m.Replies != 0, fmt.Sprint(m.Replies, " replies")},
			{m.Reactions != nil, m.Reactions}, {m.PinnedBy != 0, "pinned"}, {m.Files != nil, m.Files.Names()},
		} {
			if more.has {
				line += fmt.Sprint(", ", more.text)
			}
		}
		lines = append(lines, line)
	}
	return strings.Join(lines, "\n")
}

// Nobody sees a room until its import is finished. Then it has everything, all of it is read, and people go on in it.
func TestImportedRoomAppearsWhole(t *testing.T) {
	w := withFiles(t)
	ada := w.uid("ada")
	bob := w.uid("bob")
	gone := w.operated(ImportAccount{Source: "U3", Name: "ada", Role: AsDeleted}, OK).UID
	label := w.operated(ImportAccount{Source: "B1", Name: "github", Role: AsLabel}, OK).UID
	reserve := w.reservation("ada", "a.png", 1)
	reserve.Owner = 0
	w.operated(reserve, OK)
	file := FileIDsOf(FileID(w.at.Index))
	w.internal(StoreFiles{Files: file, LifeNs: 3600 * second})
	id := w.importing(BeginImport{Source: "C1", Name: "#ops"},
		ImportMessage{Author: gone, Date: 1, Body: "@bob hi", OpensThread: true,
			Reactions: []ImportedReaction{{":party:", []UID{ada, gone, ada}}}, PinnedBy: ada},
		ImportMessage{Author: label, Date: 2, Body: "built", Edited: true},
		ImportMessage{Author: ada, Date: 3, Body: WithFiles("", "a.png"), Files: file, Root: 1, Placement: InThread},
		ImportMessage{Date: 4})
	w.s = w.reload()
	w.operated(ImportMessage{Conversation: id, Seq: 5, Author: bob, Date: 5, Body: "ok", Root: 1, Placement: InBoth,
		EndsThread: true}, OK)
	w.operated(SetRole{Name: "cy", Admin: true}, OK)
	for _, cmd := range []Command{
		Pin{In: Where{ID: id}, Seq: 1}, ConfigureRoom{Op: UnarchiveRoom, Room: Where{ID: id}},
	} {
		w.refused(dev("cy"), cmd, NoSuchRoom)
	}

	w.operated(FinishImport{Conversation: id, Name: "#ops", Topic: "on call", Members: []UID{bob, gone, ada},
		Owners: []UID{ada}}, OK)
	equal(t, "events and who is told", fmt.Sprint(w.out.Events, w.out.Joined), fmt.Sprint("[] ", []UID{ada, bob}))
	equal(t, "messages", w.exportedText(id), fmt.Sprintf(`ada (deleted) at 1: "@bob hi", 2 replies, [{:party: [%d %d]}], pinned
github (bot) at 2: "built", edited, program
ada at 3: "[file: a.png]", to 1, [a.png]
system at 4: "", edited
bob at 5: "ok", to 1`, ada, gone))
	sum := w.summary("bob", Where{Name: "#ops"})
	equal(t, "last, unread, mentions", [3]uint64{sum.Last, sum.Unread, sum.Mentions}, [3]uint64{5, 0, 0})

	w.must(dev("bob"), React{In: Where{ID: id}, Seq: 1, Emoji: ":party:"})
	w.refused(dev("bob"), React{In: Where{ID: id}, Seq: 1, Emoji: ":other:"}, BadEmoji)
	equal(t, "the next reply", w.must(dev("bob"), inThread("#ops", 1)).Seq, 6)
	shown := w.s.Activity(ada, w.out.Activity)
	equal(t, "replies, and unread ones of a follower", [2]uint64{shown.Replies, shown.Unread}, [2]uint64{3, 1})
	w.reload()
	stands(t, w.store.all())
}

// Every command of an import can come again, and then changes nothing.
func TestImportCanBeRepeated(t *testing.T) {
	w := withFiles(t)
	account := ImportAccount{Source: "U1", Name: "dan", Role: AsMember}
	begin := BeginImport{Source: "C1", Name: "#ops"}
	dan := w.operated(account, OK).UID
	id := w.importing(begin)
	msg := ImportMessage{Conversation: id, Seq: 1, Mark: "1.5", Author: dan, Body: "hi"}
	finish := FinishImport{Conversation: id, Name: "#ops"}
	w.operated(ImportMessage{Conversation: id, Seq: 2, Body: "early"}, Retry)
	for range 2 {
		equal(t, "account", w.operated(account, OK).UID, dan)
		equal(t, "conversation", w.operated(begin, OK).Conversation, id)
		for _, cmd := range []Command{msg, msg, finish} {
			w.operated(cmd, OK)
		}
	}
	w.operated(ImportMessage{Conversation: id, Seq: 2, Body: "late"}, NotAllowed)
	equal(t, "messages", w.exportedText(id), `dan at 0: "hi"`)
	equal(t, "site", w.s.imports.ImportSite().Conversations[0],
		ImportedConversation{"C1", id, "#ops", true, 1, "1.5", true})

	w.operated(DeleteRoom{id, "#ops"}, OK)
	w.operated(msg, NoSuchRoom)
	if again := w.importing(begin); again == id {
		t.Errorf("the source of a deleted room still leads there")
	}
	w.reload()
}

// What people have begun meanwhile is never mixed with an import: its history becomes a room of its own.
func TestImportGivesWayToWhatIsThere(t *testing.T) {
	w := withFiles(t)
	ada := w.uid("ada")
	bob := w.uid("bob")
	cy := w.uid("cy")
	hi := ImportMessage{Author: ada, Body: "old"}
	for i, c := range []struct {
		begin  BeginImport
		finish FinishImport
		name   string
	}{
		{BeginImport{Pair: [2]UID{bob, ada}}, FinishImport{}, "bob"},
		{BeginImport{Private: true}, FinishImport{Members: []UID{cy, ada, bob}}, "bob,cy"},
		{BeginImport{}, FinishImport{Name: General, Members: []UID{bob}}, General},
	} {
		for _, want := range []Code{OK, NameTaken} {
			c.begin.Source = fmt.Sprint(i, want)
			c.begin.Name = "#hidden"
			c.finish.Conversation = w.importing(c.begin, hi)
			w.operated(c.finish, want)
			if want == OK {
				equal(t, "the next message to "+c.name, w.send("ada", c.name, "new").Seq, 2)
				equal(t, "unread", w.summary("bob", Where{ID: c.finish.Conversation}).Unread, 1)
			}
		}
		w.operated(FinishImport{Conversation: c.finish.Conversation, Name: fmt.Sprint("#own-", i),
			Members: []UID{ada, bob}}, OK)
		equal(t, "the first that a member reads", w.summary("bob", Where{ID: c.finish.Conversation}).First, 1)
		w.s = w.reload().Clone()
	}
	equal(t, "members of #general", w.summary("cy", Where{Name: General}).Members, 3)
	stands(t, w.store.all())
}

// An imported #general takes over the retention of the empty one, unless it was given its own.
func TestImportedGeneralKeepsItsRetention(t *testing.T) {
	for own, want := range map[int64]int64{0: daySec, KeepForever: 0, 2 * daySec: 2 * daySec} {
		w := withFiles(t)
		w.operated(SetRetention{Room: w.summary("ada", Where{Name: General}).ID, Seconds: daySec}, OK)
		id := w.importing(BeginImport{Source: "C1", Name: General})
		w.operated(SetRetention{Room: id, Seconds: own}, OK)
		w.operated(FinishImport{Conversation: id, Name: General}, OK)
		equal(t, "the retention", w.summary("ada", Where{ID: id}).RetentionSec, want)
	}
}

// An imported room counts against nobody, also if it has no message.
func TestImportedRoomHasNoCreator(t *testing.T) {
	w := withFiles(t)
	id := w.importing(BeginImport{Source: "C1", Name: "#ops"})
	w.operated(FinishImport{Conversation: id, Name: "#ops", Members: []UID{w.uid("ada")}}, OK)
	equal(t, "what counts against its member", w.reload().rooms.tallies[w.uid("ada")], tally{})
}

// An export names those who were in an archived group, and no namesake of one of them.
func TestExportedGroupHasNoNamesake(t *testing.T) {
	w := withFiles(t)
	ada := w.uid("ada")
	bob := w.uid("bob")
	cy := w.uid("cy")
	gone := w.operated(ImportAccount{Source: "U1", Name: "ada", Role: AsDeleted}, OK).UID
	id := w.importing(BeginImport{Source: "G1", Name: "#hidden", Private: true},
		ImportMessage{Author: gone, Body: "old"})
	w.operated(FinishImport{Conversation: id, Members: []UID{gone, bob, cy}}, OK)
	w.send("bob", "ada,cy", "new")
	w.must(dev("ada"), LeaveRooms{InvitedBy: "bob"})
	w.must(dev("cy"), ChangeRoom{Op: LeaveRoom, Room: Where{ID: id}})

	groups := w.s.Exportable().Conversations[1:] // behind #general
	equal(t, "the imported group", fmt.Sprint(groups[0].Members), fmt.Sprint([]UID{bob, cy, gone}))
	equal(t, "the group that the living ada has left", fmt.Sprint(groups[1].Members), fmt.Sprint([]UID{ada, bob, cy}))
}

// A message that does not fit is refused, and leaves nothing.
func TestImportRefusesWhatDoesNotFit(t *testing.T) {
	w := withFiles(t)
	ada := w.uid("ada")
	id := w.importing(BeginImport{Source: "D1", Name: "#dm", Pair: [2]UID{ada, w.uid("bob")}},
		ImportMessage{Author: ada, Body: "no root"})
	before := w.s.Hash()
	for _, c := range []struct {
		msg  ImportMessage
		want Code
	}{
		{ImportMessage{Author: w.uid("cy"), Body: "a third"}, NotMember},
		{ImportMessage{Author: 1, Body: "nobody"}, NoSuchUser},
		{ImportMessage{Author: ada, Body: "a", Notice: true}, BadImport},
		{ImportMessage{Author: ada, Body: "a", Placement: InThread}, BadImport},
		{ImportMessage{Author: ada, Body: "a", Root: 1, Placement: InThread}, NoSuchMessage},
		{ImportMessage{Author: ada, Body: "a", Quote: 2}, NoSuchMessage},
		{ImportMessage{Author: ada, Body: "\xff"}, BadText},
		{ImportMessage{Author: ada, Body: strings.Repeat("a", 20_000)}, TooLarge},
		{ImportMessage{Author: ada, Body: "a", Reactions: []ImportedReaction{{"party", []UID{ada}}}}, BadEmoji},
		{ImportMessage{Author: ada, Body: "a", Reactions: []ImportedReaction{{"👍", slices.Repeat([]UID{ada}, 5001)}}},
			TooManyReactions},
		{ImportMessage{Author: ada, Body: WithFiles("", "a"), Files: FileIDsOf(3)}, NoSuchFile},
	} {
		c.msg.Conversation = id
		c.msg.Seq = 2
		w.operated(c.msg, c.want)
		if len(w.out.Effects) > 0 || w.s.Hash() != before {
			t.Errorf("%s has changed something", c.want)
		}
	}
}

// An import waits for the walk of an erasure, and then stores nothing of the erased account.
func TestImportAfterErasure(t *testing.T) {
	w := withFiles(t)
	ada := w.uid("ada")
	bob := w.uid("bob")
	liked := []ImportedReaction{{"👍", []UID{bob}}}
	id := w.importing(BeginImport{Source: "C1", Name: "#ops"},
		ImportMessage{Author: ada, Body: "root", OpensThread: true, Reactions: liked})
	w.operated(EraseUser{"bob", bob}, OK)
	reply := ImportMessage{Conversation: id, Seq: 2, Author: bob, Body: "secret", Edited: true,
		Root: 1, Placement: InThread}
	w.operated(reply, Retry)
	(&testLeader{w: w, draw: func(n int) int { return n - 1 }}).finish(func() {})
	equal(t, "the open thread keeps the reaction", strings.Contains(fmt.Sprint(w.store.all()), "👍"), false)
	w.operated(reply, OK)
	equal(t, "messages", w.exportedText(id), "ada at 0: \"root\", 1 replies\nbob (deleted) at 0: \"\", edited, to 1")
	if rows := fmt.Sprint(w.store.all()); strings.Contains(rows, "secret") || strings.Contains(rows, "👍") {
		t.Errorf("rows of the erased account: %s", rows)
	}
}

// An imported person gets in with a personal invite, which may last longer than a reset link.
func TestClaimImportedAccount(t *testing.T) {
	w := withFiles(t)
	w.operated(ImportAccount{Source: "U1", Name: "ADA", Role: AsMember}, NameTaken)
	w.operated(ImportAccount{Source: "U1", Name: "bob", Existing: w.uid("ada")}, NoSuchUser)
	w.operated(ImportAccount{Source: "U2", Name: "dan", Role: AsGuest, DisplayName: "Dan"}, OK)
	w.operated(CreateReset{"ada", InviteHash{1}, MaxClaimLifeNs}, BadReset)
	w.operated(CreateReset{"dan", InviteHash{1}, MaxClaimLifeNs}, OK)
	equal(t, "unclaimed", w.s.admin.Accounts("dan", 1)[0].Unclaimed, true)
	equal(t, "claim", w.try(dev("dan"), UseReset{Name: "dan"}, Evidence{Invite: InviteHash{1}, Hash: "h"}).Code, OK)
	equal(t, "unclaimed", w.s.admin.Accounts("dan", 1)[0].Unclaimed, false)
	equal(t, "rooms of a guest", len(w.s.ReadableSpans(w.uid("dan"))), 0)
}

// Whatever a text is, SanitizeLine makes one that a profile takes.
func FuzzCleanLine(f *testing.F) {
	f.Add("\u200d Ada\n\u202eLovelace\xff ")
	f.Fuzz(func(t *testing.T, text string) {
		if line := SanitizeLine(text, MaxTitle); (profile{title: line}).refusal().Code != OK {
			t.Errorf("%q becomes %q", text, line)
		}
	})
}
