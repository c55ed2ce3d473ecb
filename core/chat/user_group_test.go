package chat

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"parley/core/row"
)

// withOncall has the administrator root, and ada, bob and cy. bob and cy are the user group oncall. ada
// and bob are in #ops.
func withOncall(t *testing.T) *world {
	w := withProvider(t)
	w.signup("ada", "bob", "cy")
	w.must(dev("ada"), ChangeRoom{Op: CreateRoom, Room: Where{Name: "#ops"}})
	w.must(dev("bob"), ChangeRoom{Op: JoinRoom, Room: Where{Name: "#ops"}})
	w.must(dev("root"), ChangeUserGroup{Op: CreateUserGroup, Name: "OnCall", People: "cy,bob"})
	return w
}

func oncall(op UserGroupOp, people string) ChangeUserGroup {
	return ChangeUserGroup{Op: op, Name: "oncall", People: people}
}

// userGroups shows the groups that somebody sees, as they are after a restart.
func (w *world) userGroups(viewer string) string {
	var lines []string
	for g := range w.reload().userGroups.After(w.uid(viewer), "") {
		line := g.Name + ":"
		for _, p := range g.Members {
			line += " " + p.Name
		}
		for _, p := range g.Managers {
			line += " (" + p.Name + ")"
		}
		lines = append(lines, line)
	}
	return strings.Join(lines, "; ")
}

// signUpMany makes the accounts p0, p1 and so on, and returns their names with commas between them.
func (w *world) signUpMany(n int) string {
	names := make([]string, n)
	for i := range names {
		names[i] = fmt.Sprint("p", i)
	}
	w.signup(names...)
	return strings.Join(names, ",")
}

// Each change has its line in the audit log and tells the clients, unless it was so already.
func TestUserGroupChanges(t *testing.T) {
	w := withOncall(t)
	id := UserGroupID(w.at.Index)
	for _, step := range []struct {
		cmd          ChangeUserGroup
		want, action string
	}{
		{oncall(AddToUserGroup, "ADA,ada,bob"), "OnCall: ada bob cy",
			"changed the user group OnCall: added ada; removed nobody"},
		{oncall(AddToUserGroup, "ada"), "OnCall: ada bob cy", ""},
		{oncall(RemoveFromUserGroup, "cy,root"), "OnCall: ada bob",
			"changed the user group OnCall: added nobody; removed cy"},
		{oncall(SetUserGroupMembers, "cy"), "OnCall: cy", "changed the user group OnCall: added cy; removed ada, bob"},
		{oncall(SetUserGroupManagers, "ada"), "OnCall: cy (ada)", "set the managers of the user group OnCall to ada"},
		{ChangeUserGroup{Op: DescribeUserGroup, ID: id, Description: "x"}, "OnCall: cy (ada)",
			"changed the description of the user group OnCall"},
		{ChangeUserGroup{Op: RenameUserGroup, ID: id, NewName: "oncall"}, "oncall: cy (ada)",
			"renamed the user group OnCall to oncall"},
		{oncall(SetUserGroupMembers, ""), "oncall: (ada)", "changed the user group oncall: added nobody; removed cy"},
		{oncall(DeleteUserGroup, ""), "", "deleted the user group oncall"},
	} {
		actions := len(w.store.rows(actionTable))
		equal(t, "id", w.must(dev("root"), step.cmd).Seq, uint64(id))
		equal(t, "action", Audit(step.cmd, &w.out), step.action)
		equal(t, "recorded", len(w.store.rows(actionTable)) > actions, step.action != "")
		equal(t, "told", w.out.UserGroupsChanged, step.action != "")
		equal(t, "groups", w.userGroups("bob"), step.want)
	}
}

// A refusal names its cause, and changes nothing.
func TestUserGroupRefusals(t *testing.T) {
	w := withOncall(t)
	many := w.signUpMany(MaxUserGroupManagers + 1)
	w.s.sizes.UserGroups = 1
	w.s.sizes.UserGroupMembers = 3
	w.operated(SetRole{Name: "cy", Guest: true}, OK)
	create := func(name, description string) ChangeUserGroup {
		return ChangeUserGroup{Op: CreateUserGroup, Name: name, Description: description}
	}
	for _, c := range []struct {
		by    string
		cmd   ChangeUserGroup
		code  Code
		label string
	}{
		{"root", oncall(9, ""), NotAllowed, ""},
		{"bob", create("dev", ""), NotAdmin, ""},
		{"bob", oncall(SetUserGroupManagers, "bob"), NotAdmin, ""},
		{"bob", oncall(AddToUserGroup, "ada"), NotAllowed, ""},
		{"bob", ChangeUserGroup{Op: AddToUserGroup, Name: "dev"}, NoSuchUserGroup, ""},
		{"cy", ChangeUserGroup{Op: AddToUserGroup, Name: "dev"}, NotAllowed, ""},
		{"root", ChangeUserGroup{Op: DeleteUserGroup, Name: "oncall", ID: 1}, NoSuchUserGroup, ""},
		{"root", create("Here", ""), BadName, ""},
		{"root", create("channel.", ""), BadName, ""},
		{"root", create("everyone", ""), BadName, ""},
		{"root", create("system", ""), BadName, ""},
		{"root", create("оncall", ""), BadName, ""}, // with a Cyrillic letter
		{"root", create("ADA", ""), NameTaken, ""},
		{"root", create("oncall", ""), NameTaken, ""},
		{"root", ChangeUserGroup{Op: RenameUserGroup, Name: "oncall", NewName: "Bob"}, NameTaken, ""},
		{"root", create("dev", strings.Repeat("é", 141)), TooLarge, "description=140"},
		{"root", create("dev", "a\nb"), BadText, "description=140"},
		{"root", oncall(AddToUserGroup, "ada,nobody,none"), NoSuchUser, "nobody"},
		{"root", oncall(AddToUserGroup, "oncall"), NoSuchUser, "oncall"},
		{"root", oncall(SetUserGroupManagers, "ada,cy"), NotAllowed, "cy"},
		{"root", oncall(SetUserGroupManagers, many), UserGroupFull, "user-group-managers=20"},
		{"root", oncall(AddToUserGroup, "ada,root"), UserGroupFull, "user-group-members=3"},
		{"root", create("dev", ""), TooManyUserGroups, "user-groups=1"},
	} {
		equal(t, fmt.Sprint(c.cmd), w.refused(dev(c.by), c.cmd, c.code).Label, c.label)
		equal(t, "groups", w.userGroups("root"), "OnCall: bob cy")
	}
}

// Managers, a bot with its token alone, and if chosen the members may change the members. A guest never may.
func TestWhoChangesAUserGroup(t *testing.T) {
	w := withOncall(t)
	w.operated(CreateBot{"rota", botHash}, OK)
	w.carry(oncall(SetUserGroupMembers, "ada"), 0, NotAllowed)
	w.operated(ChangeUserGroup{Op: SetUserGroupManagers, Name: "oncall", People: "rota,cy", MembersManage: true}, OK)
	w.carry(oncall(SetUserGroupMembers, "ada"), 0, OK)
	equal(t, "the bot is in the audit log", w.stores(actionTable, "account", row.S("rota")), true)
	w.carry(oncall(DeleteUserGroup, ""), 0, NotAdmin)
	w.refused(dev("bob"), oncall(AddToUserGroup, "bob"), NotAllowed)
	w.must(dev("ada"), oncall(SetUserGroupMembers, "bob"))
	w.refused(dev("ada"), oncall(SetUserGroupMembers, "ada"), NotAllowed)
	w.operated(SetRole{Name: "cy", Guest: true}, OK)
	w.refused(dev("cy"), oncall(AddToUserGroup, "cy"), NotAllowed)
	g, _ := w.s.userGroups.Find(w.uid("cy"), 0, "oncall")
	equal(t, "a guest may change it", g.MayChange, false)
}

// No way to a new account takes a user group's name. Authors without an account may share it, as they may an account's.
func TestNameOfUserGroupIsTaken(t *testing.T) {
	w := withOncall(t)
	invite := InviteHash{1}
	w.operated(CreateInvite{Hash: invite, Uses: 1, LifeNs: dayNs}, OK)
	w.refused(dev("new"), Signup{Name: "oncall"}, NameTaken)
	w.shows("new", Signup{Name: "ONCALL"}, Evidence{Hash: "hash", Invite: invite}, NameTaken)
	w.operated(CreateBot{"oncall", botHash}, NameTaken)
	for role, want := range map[ImportRole]Code{
		AsMember: NameTaken, AsGuest: NameTaken, AsBot: NameTaken, AsDeleted: OK, AsLabel: OK,
	} {
		w.operated(ImportAccount{Source: fmt.Sprint(role), Name: "oncall", Role: role}, want)
	}
	w.must(dev("ada"), CreateHook{Where{Name: "#ops"}, "oncall", hookHash})
	equal(t, "name from the provider", w.signIn("new", employee("oncall"), OK).Label, "oncall2")
	w.refused(dev("ada"), Send{To: "oncall", Body: "hi"}, NoSuchUser)
	equal(t, "the importer knows", w.s.imports.ImportSite().UserGroups[0].Name, "OnCall")

	w.must(dev("cy"), DeleteAccount{})
	w.must(dev("root"), ChangeUserGroup{Op: RenameUserGroup, Name: "oncall", NewName: "cy"})
	w.signup("oncall")
	w.must(dev("root"), ChangeUserGroup{Op: DeleteUserGroup, Name: "cy"})
	w.must(dev("new cy"), Signup{Name: "cy"})
}

// A guest sees only the members who share a conversation with her, and no group without one. Results tell her no more.
func TestGuestSeesLittleOfUserGroups(t *testing.T) {
	w := withOncall(t)
	w.operated(ImportAccount{Source: "G", Name: "gus", Role: AsGuest}, OK)
	w.operated(SetPassword{Name: "gus", Hash: "hash"}, OK)
	w.login(dev("gus"), "gus")
	w.must(dev("root"), oncall(SetUserGroupManagers, "root"))
	equal(t, "alone", w.userGroups("gus"), "")
	_, name := w.s.userGroups.Identify(w.uid("gus"), 0, "oncall")
	equal(t, "its name, alone", name, "")
	w.must(dev("ada"), ChangeRoom{Op: InviteMember, Room: Where{Name: "#ops"}, User: "gus"})
	equal(t, "with bob", w.userGroups("gus"), "OnCall: bob")
	equal(t, "changes", slices.Collect(w.s.userGroups.After(w.uid("gus"), ""))[0].Changed, 0)
	equal(t, "not reached in the room", w.send("gus", "#ops", "@oncall").UnreachedCount, 0)
	equal(t, "not reached elsewhere", w.send("gus", "ada", "@oncall").Unreached, "bob")
}

// A salvaged group keeps the members whose accounts stand. Load takes no such row, and none with an account's name.
func TestUserGroupWithALostAccount(t *testing.T) {
	w := withOncall(t)
	cy := uint64(w.uid("cy"))
	others := slices.DeleteFunc(w.store.all(), func(r row.Row) bool { return r.Table == userGroupTable })
	g := *w.s.userGroups.all[0]
	g.members = encodeNumberSet([]uint64{cy, cy + 1000}, 2)
	rows, _ := Salvage(SurvivingRows{Settings: w.s.Settings(), Applied: w.at.Index,
		Rows: append(others, rowOf(userGroupTable, &g))})
	s := New(Settings{})
	if err := s.Load(stands(t, rows).hot()); err != nil {
		t.Fatal(err)
	}
	salvaged, _ := s.userGroups.Find(0, 0, "oncall")
	equal(t, "members", fmt.Sprint(salvaged.Members), fmt.Sprint([]UserGroupMember{{UID: w.uid("cy"), Name: "cy"}}))

	named := *w.s.userGroups.all[0]
	named.name = "Ada"
	for _, bad := range []*userGroup{&g, &named} {
		w.put(row.Effect{Op: row.Put, Row: rowOf(userGroupTable, bad)})
		if New(Settings{}).Load(w.store.hot()) == nil {
			t.Errorf("%+v is loaded", bad)
		}
	}
}

// What needs only the names of user groups does not list their people, because it runs in the server's loop.
func TestNamesOfUserGroupsCostNoPeople(t *testing.T) {
	w := withOncall(t)
	many := w.signUpMany(50)
	for name, read := range map[string]func(){
		"PreviewOffboarding": func() { w.s.admin.PreviewOffboarding(0, "cy", 0) },
		"ImportSite":         func() { w.s.imports.ImportSite() },
		"Identify":           func() { w.s.userGroups.Identify(0, 0, "oncall") },
	} {
		w.must(dev("root"), oncall(SetUserGroupMembers, "cy"))
		withOne := testing.AllocsPerRun(1, read)
		w.must(dev("root"), oncall(AddToUserGroup, many))
		if withMany := testing.AllocsPerRun(1, read); withMany > withOne+1 { // numberSet.has copies a long set
			t.Errorf("%s allocates %v times with one member, and %v times with many", name, withOne, withMany)
		}
	}
}
