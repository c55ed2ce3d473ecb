package e2e

import (
	"testing"

	"parley/core/chat"
	"parley/internal/terminal/exit"
	"parley/internal/testing/tier"
)

// Every flag that takes a message number also takes "last", which keeps its meaning when a key is used again.
func TestLastInFlags(t *testing.T) {
	tier.Slow(t)
	p := newInProcess(t)
	p.play([]step{
		{"bob", 0, "send #ops deploying", ""},
		{"ada", 0, "send #ops --reply last --id k good --json", `"seq":3,`},
		{"ada", 0, "send #ops --reply last --id k good --json", `"seq":3,`},
		{"ada", 0, "history #ops --json", `"seq":3,.*"reply":2`},
		{"ada", 0, "send #ops --thread last done --json", `"thread":3`},
		{"bob", 0, "history #ops --thread last", `\A +3 .*good\n(.*\n)* +4 .*done\n\z`},
		{"bob", 0, "history #ops --before last --limit 1", `\A +3 `},
		{"bob", 0, "read #ops --since last", `\A\z`},
		{"bob", 0, "mark read #ops --thread last", "thread 3"},
		{"ada", exit.Usage, "send #ops --reply first hi", "expected a message number or last"},
	})
	p.typesLines("ada", 0, "#ops\n\\send bob one\n@bob\n\\edit last two\n", "is now: two")
}

// Both forms of invite take several names, and stop at the first one that fails.
func TestInviteSeveral(t *testing.T) {
	tier.Slow(t)
	p := newInProcess(t)
	for _, name := range []string{"cy", "dan", "eve", "fay", "gus"} {
		p.as(name, 0, "signup "+name)
	}
	p.play([]step{
		{"ada", 0, "room invite ops @cy,dan cy", `\AInvited cy to #ops.\nInvited dan to #ops.\n\z`},
		{"ada", exit.NoSuch, "room invite ops nobody gus", "also not added: gus"},
		{"ada", exit.Data, "room invite ops gus a/b", "not a valid name"},
	})
	p.typesLines("ada", 0, "#ops\n\\invite @eve @fay\n", "Invited eve to #ops.\nInvited fay to #ops.")
	p.typesLines("ada", exit.NoSuch, "#ops\n\\invite general gus\n", "also not added: gus")
	p.typesLines("ada", exit.Usage, "#ops\n\\remove @eve @fay\n", "")
	p.play([]step{{"ada", 0, "room members ops", "!gus"}, {"ada", 0, "room members ops", "(?s)eve.*fay"}})
}

// In a pipe too, a line that starts with a user group is a mention in the current room.
func TestPipedLineStartsWithUserGroup(t *testing.T) {
	tier.Slow(t)
	p := newInProcess(t)
	p.operate(chat.ChangeUserGroup{Op: chat.CreateUserGroup, Name: "oncall", People: "bob"})
	p.typesLines("ada", 0, "#ops\n@oncall look\n@bob private\n", "S[#ops] @oncall look\nS[bob] private")
}
