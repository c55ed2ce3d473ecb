package chat

import (
	"fmt"
	"testing"
)

// An export has each account with its role, and each conversation with its people and the messages that are not erased.
// It lacks deleted rooms and unfinished imports.
func TestExportable(t *testing.T) {
	w := withFiles(t)
	ada := w.uid("ada")
	bob := w.uid("bob")
	cy := w.uid("cy")
	room := func(name string, private bool) ConversationID {
		return w.must(dev("bob"),
			ChangeRoom{Op: CreateRoom, Room: Where{Name: name}, Topic: "t", Private: private}).Conversation
	}
	direct := w.send("bob", "ada", "old").Conversation
	own := w.send("cy", "cy", "hi").Conversation
	group := w.send("cy", "ada,bob", "hi").Conversation
	ops := room("#ops", true)
	old := room("#old", false)
	w.must(dev("bob"), ChangeRoom{Op: InviteMember, Room: Where{ID: ops}, User: "ada"})
	w.must(dev("bob"), ChangeRoom{Op: ArchiveRoom, Room: Where{ID: old}})
	w.operated(DeleteRoom{room("#gone", false), "#gone"}, OK)
	w.importing(BeginImport{Source: "C1", Name: "#hidden"})
	w.send("ada", "bob", "new")
	w.operated(SetRetention{Cluster: true, Seconds: 5}, OK)
	w.internal(ExpireMessages{[]Expiry{{Conversation: direct, Through: 1}}})
	w.operated(SetRole{Name: "ada", Admin: true}, OK)
	w.operated(Suspend{"bob"}, OK)
	accounts := []ExportedAccount{
		{UID: ada, Name: "ada", Role: AsMember, Admin: true}, {UID: bob, Name: "bob", Role: AsMember, Suspended: true},
		{UID: cy, Name: "cy", Role: AsMember},
	}
	for _, a := range []ExportedAccount{
		{Name: "guest", Role: AsGuest, DisplayName: "Zoë", Title: "cook"}, {Name: "bot", Role: AsBot},
		{Name: "gone", Role: AsDeleted}, {Name: "label", Role: AsLabel},
	} {
		a.UID = w.operated(ImportAccount{Source: a.Name, Name: a.Name, Role: a.Role, DisplayName: a.DisplayName,
			Title: a.Title}, OK).UID
		accounts = append(accounts, a)
	}
	equal(t, "the export", fmt.Sprintf("%+v",
		w.s.Exportable()), fmt.Sprintf("%+v", ExportCatalog{accounts, []ExportedConversation{
		{ID: w.summary("ada", general).ID, Name: General, Members: []UID{ada, bob, cy}, First: 1},
		{ID: direct, Private: true, Members: []UID{ada, bob}, First: 2, Last: 2},
		{ID: own, Private: true, Members: []UID{cy}, First: 1, Last: 1},
		{ID: group, Name: "ada,bob,cy", Group: true, Private: true, Members: []UID{ada, bob, cy}, First: 1, Last: 1},
		{ID: ops, Name: "#ops", Topic: "t", Private: true, Members: []UID{ada, bob}, Owners: []UID{bob},
			First: 1, Last: 1, FirstReadable: map[UID]uint64{ada: 2, bob: 1}},
		{ID: old, Name: "#old", Topic: "t", Archived: true, Members: []UID{bob}, Owners: []UID{bob}, First: 1, Last: 2},
	}}))
}

// An export has a message as it is now, also before a sweep has come to it.
func TestExportedMessages(t *testing.T) {
	for _, c := range []struct {
		who  string
		cmd  Command
		want string
	}{
		{"ada", Void{}, `ada at 1000: "hi", [{👍 [13]}], pinned`},
		{"ada", Edit{In: general, Seq: 1, Body: "ho"}, `ada at 1000: "ho", edited, [{👍 [13]}], pinned`},
		{"ada", Unsend{general, 1}, `ada at 1000: "", edited`},
		{"ada", DeleteAccount{Erase: true}, `ada (deleted) at 1000: "", edited`},
		{"bob", DeleteAccount{Erase: true}, `ada at 1000: "hi", pinned`},
		{"cy", React{general, 1, "👍", false}, `ada at 1000: "hi", [{👍 [13 14]}], pinned`},
		{"cy", Pin{general, 1, true}, `ada at 1000: "hi", [{👍 [13]}]`},
	} {
		w := withFiles(t)
		w.at.Date = 0
		id := w.send("ada", General, "hi").Conversation
		w.must(dev("bob"), React{general, 1, "👍", false})
		w.must(dev("cy"), Pin{general, 1, false})
		w.must(dev(c.who), c.cmd)
		equal(t, fmt.Sprintf("after %T of %s", c.cmd, c.who), w.exportedText(id), c.want)
	}
}
