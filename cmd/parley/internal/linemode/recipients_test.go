package linemode

import (
	"slices"
	"strings"
	"testing"

	"parley/internal/terminal/problem"
)

// After a line that names another conversation in vain, nothing is sent: neither its text nor the next line.
func TestFailedSwitchSendsNothing(t *testing.T) {
	failed := jobDone{err: no("E_NO_SUCH_ROOM", problem.Details{})}
	for _, inputs := range [][]input{
		{typed{"#board: secret"}},
		{typed{"##board secret"}},
		{typed{"#board:57 secret"}},
		{typed{"#東京\u3000secret"}},
		{typed{"＃board! secret"}},
		{typed{"@here,bob secret"}},
		{typed{"@bob,@channel secret"}},
		{typed{`\jion #board`}},
		{typed{"/dm bob"}},
		{typed{"/whisper @bob secret"}},
		{typed{`\join #bo@rd`}},
		{typed{`\join #baord`}, failed},
		{typed{`\create board --private`}, failed},
		{typed{`\thread 99`}, failed},
		{typed{`\thread #board x`}},
	} {
		for _, terminal := range []bool{true, false} {
			d := &Dialogue{mode: atWork, me: "ada", to: "#general", terminal: terminal, verbs: AllVerbs}
			var acts []Action
			for _, in := range append(inputs, typed{"one"}, typed{"@channel two"}) {
				acts = append(acts, d.step(in)...)
			}
			if got := told(acts); strings.Contains(got, "<send") || d.mode != atWork || d.to != "" {
				t.Errorf("%v, terminal %t: in %q after %s", inputs, terminal, d.to, got)
			}
		}
	}
}

// Text that starts with # can be sent after its recipient, and a heading needs none.
func TestTextThatStartsWithHash(t *testing.T) {
	play(t, &Dialogue{mode: atWork, me: "ada", to: "#ops"}, []exchange{
		{typed{"#ops #1 priority"}, `<send #ops "#1 priority">`, "[#ops] "},
		{typed{`\send bob #1 priority`}, `<send bob "#1 priority">`, "[#ops] "},
		{typed{"## Agenda"}, `<send #ops "## Agenda">`, "[#ops] "},
	})
}

// Several names address their group DM after a confirmation, and never only the first user.
func TestSeveralNames(t *testing.T) {
	const ask = "Write to the group DM with bob, cy? [y/N]: "
	d := atTerminal()
	d.to = "#ops"
	play(t, d, []exchange{
		{typed{`\send @bob @cy hi`}, "", ask},
		{typed{"y"}, `<send ada,bob,cy "hi">`, "[#ops] "},
		{typed{"@bob, @cy: hi"}, "", ask},
		{typed{"n"}, "-- not sent to bob,cy: hi\n-- \\send bob TEXT writes only to bob", ""},
		{typed{"@bob @cy hi"}, "", ask},
		{typed{"y"}, "meet {ada,bob,cy}>", "busy"},
	})
}

// A command whose recipient is unclear fails without starting anything.
func TestUnclearRecipientIsRejected(t *testing.T) {
	for _, line := range []string{
		"@bob @cy hi", `\send @bob @cy hi`, `\send @channel hi`, `\schedule @here in 1 hour hi`,
		`\schedule @bob @cy in 1 hour hi`, `\remind @everyone in 1 hour hi`, `\remind @bob @cy lunch in 1 hour`,
		`\reply #board 3 secret`, `\reply #board secret`, `\reply @bob 3 secret`, `\edit #board . secret`,
	} {
		d := &Dialogue{mode: atWork, me: "ada", to: "#ops", verbs: AllVerbs}
		acts := d.step(typed{line})
		isFailure := func(a Action) bool {
			_, failed := a.(fail)
			return failed
		}
		if !slices.ContainsFunc(acts, isFailure) || d.mode != atWork || d.HasPendingSends() {
			t.Errorf("%s: %s", line, told(acts))
		}
	}
}
