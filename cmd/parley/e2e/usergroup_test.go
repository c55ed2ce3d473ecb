package e2e

import (
	"strings"
	"testing"

	"parley/core/chat"
	"parley/internal/terminal/exit"
	"parley/internal/testing/tier"
)

// An administrator makes a user group, and lets a bot rotate its members. Each refusal names its cause,
// and changes nothing.
func TestUserGroupCommands(t *testing.T) {
	tier.Slow(t)
	p := newInProcess(t)
	p.does("ada usergroup create oncall", exit.Refused, "only administrators")
	p.operate(chat.SetRole{Name: "ada", Admin: true})
	p.stdin, _ = p.as("ada", 0, "bot create rota")
	p.as("rota", 0, "login rota --password-stdin")
	p.play([]step{
		{"bob", 0, "usergroup list", "There are no user groups."},
		{"ada", exit.NameTaken, "usergroup create Bob", `the name "Bob" is already used by an account or a user group`},
		{"ada", exit.Data, "usergroup create here", "reserved"},
		{"ada", exit.Data, "usergroup create a/b", "is not a valid user group name"},
		{"ada", exit.Data, "usergroup create oncall --description " + strings.Repeat("é", 141),
			"at most 140 characters"},
		{"ada", exit.NoSuch, "usergroup create oncall ada nobody", `no such user "nobody"`},
		{"ada", 0, "usergroup create @oncall @ada --description Pager --json",
			`_change","state":"created","id":\d+,"name":"oncall"`},
		{"ada", exit.NoSuch, "usergroup add other bob", "no such user group @other"},
		{"rota", exit.Refused, "usergroup set oncall bob", "you don't have permission to change the members of @oncall"},
		{"ada", exit.Usage, "usergroup managers oncall", "--nobody"},
		{"ada", 0, "usergroup managers oncall rota --members", "administrators, rota, its members"},
		{"rota", exit.Usage, "usergroup set oncall", "--nobody"},
		{"rota", exit.Usage, "usergroup set oncall bob --nobody", "not both"},
		{"rota", exit.Usage, "usergroup set oncall @", "one of the names is empty"},
		{"rota", 0, "usergroup set oncall bob", "@oncall now mentions bob"},
		{"bob", 0, "usergroup add oncall ada,rota", "Added ada, rota"},
		{"bob", 0, "usergroup remove oncall rota", "Removed rota from"},
		{"bob", 0, "usergroup list", `\A@oncall  2 members  ada, bob  Pager\n\z`},
		{"bob", 0, "usergroup show ONCALL --json",
			`"members":\["ada","bob"\],"managers":\["rota"\],"members_manage":true,"may_change":true`},
		{"ada", 0, "usergroup describe oncall Answers first", "description"},
		{"ada", 0, "usergroup rename oncall duty", "@oncall is now called @duty"},
		{"bob", exit.NoSuch, "usergroup show oncall", "no such user group @oncall"},
		{"bob", 0, "usergroup show duty",
			`\A@duty  Answers first\n2 members: ada, bob\nManaged by: administrators, rota, its members\n\z`},
		{"ada", 0, "actions", "rota .*oncall"},
	})
	p.completes("bob", "usergroup add @d", "@duty\tAnswers first; 2 members: ada, bob")
	p.completes("bob", "usergroup add duty ada ro", "rota")
	p.types("ada", "\\usergroup set duty --nobody\n\\usergroup describe duty ''\n\\usergroup @duty\n",
		0, "@duty\n0 members\n")
	p.types("ada", "\\usergroup create sre bob --description 'Keeps it up'\n\\usergroup\n", 0, "Keeps it up\n")
	p.does("ada usergroup delete duty", 0, "Deleted @duty")
}

// A mention of a user group reaches its members in the room at that moment. Only JSON tells a script of the others.
func TestMentionOfUserGroup(t *testing.T) {
	tier.Slow(t)
	p := newInProcess(t)
	p.as("cy", 0, "signup cy")
	p.operate(chat.ChangeUserGroup{Op: chat.CreateUserGroup, Name: "oncall", People: "bob,cy"})
	p.play([]step{
		{"ada", 0, "send #ops @oncall one", `\AS\[#ops\] @oncall one\n.*did not notify cy`},
		{"ada", 0, "send #ops @oncall two --json", `"unreached":\["cy"\],"unreached_count":1`},
		{"ada", 0, "send #ops @channel three", ""},
		{"ada", 0, "send bob @oncall four", ""},
	})
	p.operate(chat.ChangeUserGroup{Op: chat.RemoveFromUserGroup, Name: "oncall", People: "bob"})
	p.play([]step{
		{"ada", 0, "send #ops @oncall five", ""},
		{"bob", 0, "read --peek --json", `one","mention":true,"mentions_me":true,"mentioned_as":\["oncall"\]}`},
		{"bob", 0, "read --json", `four","mentions_me":true,.*\n.*five"}\n\z`}, // from the inbox
		{"bob", 0, "mentions", `\A.* three\n.* two\n.* one\n\z`},
		{"cy", 0, "room join ops", ""},
		// the older field goes by the text, as scripts expect
		{"cy", 0, "history #ops --json", `two"}\n.*three","mention":true}\n`},
	})
}

// A guest sees only the user groups and members that she shares a room with. She is told of nobody else,
// and changes nothing.
func TestGuestSeesPartOfUserGroups(t *testing.T) {
	tier.Slow(t)
	p := newInProcess(t)
	p.as("cy", 0, "signup cy")
	p.as("gil", 0, "signup gil")
	p.as("gil", 0, "room leave general")
	p.operate(chat.SetRole{Name: "gil", Guest: true})
	p.as("ada", 0, "room invite ops gil")
	p.operate(chat.ChangeUserGroup{Op: chat.CreateUserGroup, Name: "oncall", People: "bob,cy,gil"})
	p.operate(chat.ChangeUserGroup{Op: chat.SetUserGroupManagers, Name: "oncall", People: "cy", MembersManage: true})
	p.operate(chat.ChangeUserGroup{Op: chat.CreateUserGroup, Name: "owners", People: "cy"})
	p.play([]step{
		{"gil", 0, "usergroup list", `\A@oncall  2 members  bob, gil\n\z`},
		{"gil", 0, "usergroup show oncall --json", `"members":\["bob","gil"\],"managers":\[\],.*"may_change":false`},
		{"gil", exit.NoSuch, "usergroup show owners", "no such user group"},
		{"gil", exit.Refused, "usergroup remove oncall bob", "don't have permission"},
		{"gil", 0, "send #ops @oncall @owners look --json", `!unreached`},
		{"bob", 0, "send #ops @oncall seen --json", `"unreached":\["cy"\]`},
		{"gil", 0, "mentions", `@oncall seen\n\z`},
	})
	p.completes("gil", "usergroup show o", "oncall\t2 members: bob, gil")
}
