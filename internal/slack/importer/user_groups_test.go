package importer

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"testing"

	"parley/core/chat"
)

var withGroupsAndEmoji = export{
	"users.json": `[{"id":"U1","team_id":"T1","name":"ada"},{"id":"U2","team_id":"T1","name":"bob"},
		{"id":"U3","team_id":"T1","name":"gone","deleted":true}]`,
	"channels.json":       `[{"id":"C1","name":"ops","members":["U1","U2"]}]`,
	"ops/1970-01-01.json": `[{"ts":"1.000000","user":"U1","text":"<!subteam^S1> :partyparrot:"}]`,
	"usergroups.json": `[
		{"id":"S1","handle":"oncall","description":"Who is\npaged","users":["U2","U3","U9"],"parley":{"managers":["U1"]}},
		{"id":"S2","handle":"bob"}, {"id":"S3","handle":"here"}, {"id":"S4","handle":"old","date_delete":5}]`,
	"__emoji/PartyParrot.gif": "GIF89a",
	"__emoji/logo.png":        "<svg>",
	"__emoji/.DS_Store":       "litter",
}

// groupsAndEmoji has a line for each.
func (c *cluster) groupsAndEmoji() (lines []string) {
	names := func(people []chat.UserGroupMember) (list []string) {
		for _, who := range people {
			list = append(list, who.Name)
		}
		return list
	}
	for g := range c.s.UserGroups().After(0, "") {
		lines = append(lines,
			fmt.Sprintf("@%s %q %v by %v", g.Name, g.Description, names(g.Members), names(g.Managers)))
	}
	emoji, _ := c.s.Files().EmojiAfter(0, "", chat.MaxCustomEmoji)
	for _, e := range emoji {
		lines = append(lines, ":"+e.Name+": "+c.contents[e.File.ID])
	}
	return lines
}

var importedGroupsAndEmoji = []string{`@oncall "Who is paged" [bob] by [ada]`, ":partyparrot: GIF89a"}

// An import brings user groups and emoji, and names those that do not fit. What is removed here does not come back.
func TestUserGroupsAndEmojiComeOnce(t *testing.T) {
	c := newCluster(t)
	report := c.imports(withGroupsAndEmoji, Options{})
	if got := c.groupsAndEmoji(); !slices.Equal(got, importedGroupsAndEmoji) {
		t.Errorf("the cluster has %q", got)
	}
	wantAll(t, report.shown(), `"bob" is not imported: an account has the same name`,
		`"here" is not imported: its name is not valid in Parley`,
		`"__emoji/logo.png" is not imported: refused: E_BAD_FILE`)
	wantAll(t, report.Verdict(), "2 user groups, 1 emoji")
	wantAll(t, c.shown(), `"@oncall :partyparrot:"`)
	group, _ := c.s.UserGroups().Find(0, 0, "oncall")
	if got := c.s.Imports().IDsBySource(map[string]bool{"S1": true})["S1"]; got != uint64(group.ID) {
		t.Errorf("Slack's id leads to %d, want %d", got, group.ID)
	}

	deletion := chat.ChangeUserGroup{Op: chat.DeleteUserGroup, Name: "oncall"}
	for _, cmd := range []chat.Command{deletion, chat.RemoveEmoji{Name: "partyparrot"}} {
		if _, err := c.Operate(t.Context(), cmd); err != nil {
			t.Fatal(err)
		}
	}
	c.imports(withGroupsAndEmoji, Options{})
	if got := c.groupsAndEmoji(); got != nil {
		t.Errorf("a second import has brought back %q", got)
	}
}

// An import that is killed at any step still ends with the same user groups and emoji.
func TestUserGroupsAndEmojiSurviveAKill(t *testing.T) {
	for steps := 0; ; steps++ {
		c := newCluster(t)
		c.stepsLeft = steps
		_, err := c.try(withGroupsAndEmoji, Options{})
		c.stepsLeft = -1
		c.imports(withGroupsAndEmoji, Options{})
		if got := c.groupsAndEmoji(); !slices.Equal(got, importedGroupsAndEmoji) {
			t.Errorf("killed after %d steps, the cluster has %q", steps, got)
		}
		if !errors.Is(err, errKilled) {
			return
		}
	}
}

// An imported person does not get the name of a user group, so a mention of that person mentions no group.
func TestImportLeavesAUserGroupItsName(t *testing.T) {
	c := newCluster(t)
	if _, err := c.Operate(t.Context(), chat.ChangeUserGroup{Op: chat.CreateUserGroup, Name: "Ada"}); err != nil {
		t.Fatal(err)
	}
	x := channel("ops")
	x["ops/1970-01-01.json"] = `[{"ts":"1.000000","user":"U1","text":"ask <@U1>"}]`
	wantAll(t, c.imports(x, Options{}).shown(), "as ada-2, because a user group is named ada")
	wantAll(t, c.shown(), `"ask @ada-2"`)
}

// A broken list of user groups doesn't keep the messages out.
func TestImportNamesTheUserGroupsThatItLeavesOut(t *testing.T) {
	broken := maps.Clone(withGroupsAndEmoji)
	broken["usergroups.json"] = `{"ok":true,"usergroups":[]}`
	wantAll(t, newCluster(t).imports(broken, Options{}).shown(), "1 = 1 + 0", "usergroups.json is not imported")

}

// A deleted person does not keep the name of a user group either: texts would seem to mention the group,
// and an edit would.
func TestDeletedPersonLeavesAUserGroupItsName(t *testing.T) {
	c := newCluster(t)
	if _, err := c.Operate(t.Context(), chat.ChangeUserGroup{Op: chat.CreateUserGroup, Name: "Gone"}); err != nil {
		t.Fatal(err)
	}
	x := channel("ops")
	x["users.json"] = withGroupsAndEmoji["users.json"]
	x["ops/1970-01-01.json"] = `[{"ts":"1.000000","user":"U1","text":"ask <@U3>"}]`
	wantAll(t, c.imports(x, Options{}).shown(), "as gone-2, because a user group is named gone")
	wantAll(t, c.shown(), `"ask @gone-2"`)
}

// A dry run, an import and a verification agree on the emoji that no cluster takes: a standard name, or a
// second file for a name.
func TestImportNamesTheEmojiThatItLeavesOut(t *testing.T) {
	c := newCluster(t)
	x := channel("ops")
	for _, name := range []string{"partyparrot.gif", "partyparrot.png", "tada.gif"} {
		x["__emoji/"+name] = "GIF89a"
	}
	for _, run := range []way{(*Export).DryRun, (*Export).Import, (*Export).Verify} {
		report := c.runs(run, x, Options{})
		wantAll(t, report.shown(), `"__emoji/tada.gif" is not imported: a standard emoji has the same name`,
			`"__emoji/partyparrot.png" is not imported: another file has the same name`)
		if report.Emoji != 1 || report.Outdated != 0 {
			t.Errorf("%d emoji are imported, and %d are left for an import; want 1 and 0",
				report.Emoji, report.Outdated)
		}
	}
}
