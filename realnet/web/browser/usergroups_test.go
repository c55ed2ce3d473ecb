//go:build slow || nightly

package browser

import (
	"fmt"
	"strings"
	"testing"

	"parley/core/chat"
	"parley/internal/testing/tier"
)

// A mention of a user group marks the row and the word for those whom it reached, and notifies them. A later change
// moves no mark. The open page completes a new group, shows its members, and offers to add those who were not reached.
func TestMentionOfUserGroup(t *testing.T) {
	tier.Slow(t)
	c := startCluster(t, 1)
	bob := c.named("bob", "Bob Okafor")
	c.named("cy", "Cy Young")
	ada := open(t, c.url).signUp("ada")
	bob.createRoom("#ops", "ada")
	ada.until(recordNotifications)
	c.give(chat.ChangeUserGroup{Op: chat.CreateUserGroup, Name: "oncall", Description: "Answers the pager",
		People: "ada,cy"})
	bob.say("#ops", "@oncall the disk is full")
	ada.until("shown.join() === 'Bob Okafor in #ops: @oncall the disk is full'")
	c.give(chat.ChangeUserGroup{Op: chat.SetUserGroupMembers, Name: "oncall", People: "bob,cy"})
	bob.say("#ops", "@oncall is mine now")
	ada.openConversation("#ops")
	ada.until("all('.named[href]').length === 2 && all('.named.me').length === 1 && texts('.mentioned .body').join().endsWith('is full')")

	ada.write("textarea", "@onc")
	ada.sees("[role=option]", "2 members: Bob Okafor, Cy Young")
	ada.lookIfAsked("usergroup-completion")
	ada.keys("\tthanks\r")
	ada.sees(".absent", "Cy Young is not in this room")
	ada.lookIfAsked("usergroup-mentions")
	ada.until("all('.named')[0].focus(), true")
	ada.keys("\r")
	ada.listsPeople("Bob Okafor", "Cy Young")
	ada.seesNo(".changes")
	ada.lookIfAsked("usergroup-card")
}

// An administrator makes, changes and deletes a user group. A manager changes its members without the administration,
// and sees each change of others at once.
func TestManagingUserGroups(t *testing.T) {
	tier.Nightly(t, "page")
	c, ada := startTeam(t, 1)
	c.named("cy", "Cy Young")
	bob := open(t, c.url).signUp("bob")
	ada.clicks("Administration", "User groups", "Create a user group")
	for name, cause := range map[string]string{"cy": "An account or another user group", "here": "reserved"} {
		ada.submit("name", name)
		ada.sees(".error", cause)
	}
	ada.submit("name", "oncall", "description", strings.Repeat("é", 141))
	ada.sees(".error", "140 characters")
	ada.submit("name", "@oncall", "description", "Answers the <b>pager</b>")
	ada.sees("p", "Answers the <b>pager</b>")
	ada.clicks("Add a member", "Cy Young")
	ada.sees("h3", "1 member")
	ada.look("usergroup-manage")

	bob.clicks("Directory", "User groups")
	bob.sees(".rows", "1 member")
	bob.look("usergroup-list")
	bob.click("@oncall")
	bob.listsPeople("Cy Young")
	bob.seesNo(".changes")
	ada.clicks("Choose", "Add a manager", "bob")
	ada.sees(".setting", "Administrators and bob")
	bob.click("Replace all")
	bob.submit("name", "bob, nobody")
	bob.sees(".error", "No account is named nobody")
	bob.submit("name", "@bob ada")
	bob.click("Remove ada")
	bob.listsPeople("bob")
	ada.listsPeople("bob")
	ada.clicks("Choose", "Members can also edit the group")
	ada.until("(await import('/chat/usergroups.js')).userGroupOf('oncall').membersManage")
	ada.look("usergroup-managers")
	ada.clicks("Done", "Edit details")
	ada.submit("name", "duty")
	bob.sees("h3", "@duty")
	ada.sees("h3", "@duty")
	ada.click("Close")
	ada.sees(".row", "@duty")
	ada.look("usergroup-admin")
	ada.clicks("@duty", "Delete")
	ada.sees("h2", "Delete @duty?")
	ada.click("Delete")
	bob.sees("p", "This user group was deleted")
	ada.sees("p", "0 user groups")
}

// The page asks before a large user group, and where a name may be a person's. An empty group is told of, and a copy
// mentions nobody.
func TestQuestionsAboutUserGroups(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1)
	dev := c.named("dp", "Dev Patel")
	staff := []string{"dp"}
	for i := range 20 {
		staff = append(staff, fmt.Sprint("member", i))
		c.person(chat.Signup{Name: staff[i+1]})
	}
	c.give(chat.ChangeUserGroup{Op: chat.CreateUserGroup, Name: "staff", People: strings.Join(staff, ",")})
	c.give(chat.ChangeUserGroup{Op: chat.CreateUserGroup, Name: "dev"})
	ada := open(t, c.url).signUp("ada")
	ada.until("(await import('/chat/usergroups.js')).userGroupOf('dev')")
	ada.say("@staff lunch")
	ada.sees("p", "up to 21 members of #general")
	ada.click("Cancel")
	ada.say("@Dev look")
	ada.sees("p", "user group")
	ada.click("@dp")
	ada.shows("@Dev Patel look")
	ada.say("@dev look")
	ada.sees("#toast", "@dev did not notify anyone because the user group has no members")

	dev.say("ada", "for @staff only")
	ada.openConversation("Dev Patel")
	ada.beginForward("for @staff only", "general")
	ada.click("Send a copy")
	ada.openConversation("#general")
	ada.sees(".body", "for ＠staff only")
}

// A name may end in punctuation. The page asks before such a group, does not say that its name reached
// nobody, and links to it.
func TestUserGroupWhoseNameEndsInPunctuation(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1)
	var staff []string
	for i := range 21 {
		staff = append(staff, fmt.Sprint("member", i))
		c.person(chat.Signup{Name: staff[i]})
	}
	cy := c.person(chat.Signup{Name: "cy_"})
	for _, name := range []string{"a.", "b_", "c-"} {
		c.give(chat.ChangeUserGroup{Op: chat.CreateUserGroup, Name: name, People: strings.Join(staff, ",")})
	}
	c.give(chat.ChangeUserGroup{Op: chat.CreateUserGroup, Name: "empty-"})
	ada := open(t, c.url).signUp("ada")
	ada.until("(await import('/chat/usergroups.js')).userGroupOf('empty-') && (await import('/chat/people.js')).personOf('cy_')")
	ada.say("@a. @b_ @c- @cy_ @empty- @nobody.")
	ada.sees("h2", "Send with @a., @b_, @c-")
	ada.until("all('dialog[open] .primary')[0].click(), true")
	ada.sees("#toast",
		"@empty- did not notify anyone because the user group has no members. @nobody did not notify anyone because no account has that name.")
	ada.until("all('.body .named[href]').length === 5")

	c.give(chat.ChangeUserGroup{Op: chat.CreateUserGroup, Name: "ops", People: "member1"})
	c.give(chat.ChangeUserGroup{Op: chat.CreateUserGroup, Name: "ops-", People: "ada"})
	cy.say("#general", "@ops, and @ops- too")
	ada.until("all('.mentioned .named[href]').map((a) => a.className).join() === 'named,named me'")
	ada.until("all('.mentioned .named.me')[0].click(), true")
	ada.listsPeople("ada")
}

// A guest sees the user groups and members that she shares a room with, and more once her room grows. The longest name
// and description fit a phone.
func TestGuestsPageHasPartOfUserGroups(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1)
	bob := c.named("bob", "Bob Okafor")
	c.named("cy", "Cy Young")
	c.named("hidden", "Hidden Person")
	first := c.person(chat.Signup{Name: "gil"})
	first.do(chat.ChangeRoom{Op: chat.LeaveRoom, Room: chat.Where{Name: chat.General}})
	first.do(chat.Logout{})
	bob.createRoom("#ops", "gil")
	c.give(chat.SetRole{Name: "gil", Guest: true, Rooms: "#ops"})
	long := "oncall-" + strings.Repeat("w", 25)
	c.give(chat.ChangeUserGroup{Op: chat.CreateUserGroup, Name: long, Description: strings.Repeat("W", 140),
		People: "bob,hidden"})
	c.give(chat.ChangeUserGroup{Op: chat.CreateUserGroup, Name: "owners", People: "cy,hidden"})
	bob.say("#ops", "@owners @"+long)
	gil := open(t, c.url).signIn("gil", password)
	gil.openConversation("#ops")
	gil.until("texts('.named[href]').join() === $[0]", "@"+long)
	bob.do(chat.ChangeRoom{Op: chat.InviteMember, Room: chat.Where{Name: "#ops"}, User: "cy"})
	gil.until("all('.named[href]').length === 2")

	gil.write("textarea", "@oncall")
	gil.sees("[role=option]", "1 member: Bob Okafor")
	gil.look("usergroup-completion-long")
	gil.is("all('.options').every((list) => list.scrollWidth <= list.clientWidth)")
	gil.until("all('.named')[1].focus(), true")
	gil.keys("\r")
	gil.listsPeople("Bob Okafor")
	gil.seesNo(".changes, .setting")
	gil.look("usergroup-guest")
	c.give(chat.ChangeUserGroup{Op: chat.RemoveFromUserGroup, Name: long, People: "bob"})
	gil.sees("p", "no members that you can see")
}
