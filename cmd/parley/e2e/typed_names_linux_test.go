package e2e

import (
	"strings"
	"testing"

	"parley/internal/terminal/exit"
	"parley/internal/testing/tier"
	"parley/realnet/realnettest"
)

// A display name mentions its person, and the writer is warned about other names. Standard input is sent unchanged.
func TestTypedNamesAtTerminal(t *testing.T) {
	tier.Slow(t)
	p := newInProcess(t)
	p.as("bob", 0, "me --name Борис")
	send := p.sit("ada", "send", "#general", "@Борис one @Иван")
	send.see("@Иван does not notify anyone")
	send.see("@bob one")
	p.sit("ada", "send", "ada", "＠bob").see("@bob is not in this conversation")
	p.play([]step{{"ada", 0, "send #general @Борис piped @Иван", "(?s)@bob piped.*does not notify anyone"}})
	p.typesLines("ada", 0, "#general @Борис line\n", "@bob line")
	p.stdin = "＠bob @Борис two"
	p.as("ada", 0, "send #general -")
	p.stdin = ""
	p.play([]step{{"bob", 0, "mentions", "@bob one"}, {"bob", 0, "history #general", "＠bob @Борис two"}})
	p.sit("ada", "edit", "#general", "last", "＠bob @Борис three").see("is now")
	p.play([]step{{"bob", 0, "mentions", "＠bob @bob three"}})

	line := p.sit("ada")
	line.see("ada")
	line.press("#general ＠Борис four @Joël\r")
	line.see("@Joël does not notify anyone")
	realnettest.Until(t, "the mention", func() bool {
		mentions, _ := p.as("bob", 0, "mentions")
		return strings.Contains(mentions, "@bob four")
	})
}

// A search has one grammar, at a terminal and in a pipe.
func TestSearchForgivesPeople(t *testing.T) {
	tier.Slow(t)
	p := newInProcess(t)
	p.as("bob", 0, "me --name Борис")
	p.as("bob", 0, "send ada invoices zebra https://a.example")
	p.as("bob", 0, "send ada invoice draft")
	realnettest.Until(t, "the index", func() bool {
		found, _ := p.as("ada", 0, "search draft")
		return found != ""
	})
	p.sit("ada", "search", "invoice", "-draft").see("zebra")
	p.sit("ada", "search", "invoice", "-zeb").see("zebra")
	p.as("ada", exit.Usage, "search invoice -draft --forgiving=false")
	p.play([]step{
		{"ada", 0, "search --json invoice", `"hits":2,`},
		{"ada", 0, "search --json --forgiving=false invoice", `"hits":1,`},
		{"ada", 0, "search --json has:link", `"hits":1,`},
		{"ada", 0, "search invoice -draft,", "!invoice draft"},
		{"ada", 0, "search --json invoice from:Борис in:@Борис", `"hits":2,`},
		{"ada", 0, "search --json invoice -draft has:link", `"hits":1,`},
		{"ada", 0, "search --json invoice -zeb", `"hits":2,`},
		{"ada", 0, "search --json --forgiving drafts", `"hits":1,`},
		{"ada", 0, "search --json invoice -from:Борис", `"hits":0,`},
		{"ada", 0, "search --json invoice -in:#general -from:me", `"hits":2,`},
		{"ada", exit.Data, "search has:pin", "has:pin is not a filter"},
	})
}
