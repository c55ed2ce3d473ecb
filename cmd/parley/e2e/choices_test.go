package e2e

import (
	"testing"

	"parley/internal/terminal/exit"
	"parley/internal/testing/tier"
)

// Stars, closed conversations and saved messages can be seen and changed by commands, and in line mode.
func TestChoicesOfTheList(t *testing.T) {
	tier.Slow(t)
	p := newInProcess(t)
	p.play([]step{
		{"ada", exit.Data, "star bob", "no conversation with @bob yet"},
		{"ada", exit.NoSuch, "star #nowhere", "no such room"},
		{"ada", exit.Usage, "close #ops", "only DMs and group DMs"},
		{"bob", 0, "send ada one", ""},
		{"bob", 0, "send ada two", ""},
		{"ada", 0, "star --room ops", `^Starred #ops\.$`},
		{"ada", 0, "star @bob --json", `"state":"starred","pos":\d+,"conv":"@bob"}`},
		{"ada", 0, "stars", `\A#ops\n@bob\n\z`},
		{"bob", 0, "stars", "You have no starred conversations."},
		{"ada", 0, "unstar #ops", ""},
		{"ada", 0, "close bob", "Closed @bob"},
		{"ada", 0, "closed --json", `\A{"v":1,"t":"conversation","conv":"@bob","starred":true,"closed":true}\n\z`},
		{"ada", 0, "reopen bob", ""},
		{"ada", 0, "closed", "You have no closed conversations."},
		{"ada", 0, "close bob", ""},
		{"bob", 0, "send ada three", ""},
		{"ada", 0, "closed", "You have no closed conversations."},

		{"ada", exit.Data, "save bob 9", "there is no message 9"},
		{"ada", 0, "save bob 2", `^Saved message 2 in @bob for later\.$`},
		{"ada", 0, "save bob last", ""},
		{"ada", 0, "save bob 1", ""},
		{"bob", 0, "edit ada 2 new", ""},
		{"bob", 0, "unsend ada 3", ""},
		{"ada", 0, "saved", `\A   1 .* one\n   2 .* new.*\n\z`},
		{"ada", 0, "saved --limit 1 --json", `\A.*"body":"one"}\n\z`},
		{"ada", exit.Data, "save bob 3", "there is no message 3"},
		{"ada", 0, "unsave bob 1", "from your saved messages"},

		{"ada", exit.Usage, "only-unread yes", "on or off"},
		{"ada", 0, "only-unread on", ""},
		{"ada", 0, "only-unread --json", `"t":"only_unread","on":true}`},
	})
	p.stdin = "@bob\n\\unstar\n\\unsave 2\n\\star #ops\n\\only-unread off\n"
	p.play([]step{
		{"ada", 0, "", "Unstarred @bob"},
		{"ada", 0, "stars", `\A#ops\n\z`},
		{"ada", 0, "saved", "You have no saved messages."},
		{"ada", 0, "only-unread", "shows all conversations"},
	})
}
