package verbs

import (
	"slices"
	"strings"
	"testing"

	"parley/cmd/parley/internal/linemode"
	"parley/core/chat"
	"parley/internal/terminal/app"
	"parley/internal/terminal/render"
)

// lacks says what is wrong with a row of a table.
func lacks(v verb, rows []verb) (faults []string) {
	want := func(holds bool, fault string) {
		if !holds {
			faults = append(faults, fault)
		}
	}
	count := func(fits func(verb) bool) int {
		return len(slices.DeleteFunc(slices.Clone(rows), func(row verb) bool { return !fits(row) }))
	}
	// a flag may have a row of its own
	word := func(v verb) string { return strings.Split(strings.Replace(v.line, " --", "--", 1), " ")[0] }

	want(v.use != "" || v.line != "", "use (for a single command) and line (for line mode) are both missing")
	want(v.use != "" || (v.short == "" && v.group == "" && v.command == nil), "use is missing")
	if v.use != "" {
		want(v.path() != "", "use must begin with the command's name, in lower case")
		want(count(func(row verb) bool { return row.path() == v.path() }) == 1, "another row has the same command")
		want(v.parent() == "" || count(func(row verb) bool { return row.path() == v.parent() }) > 0,
			"the row of parley "+v.parent()+" is missing")
		want(v.parent() != "" || v.group != "", "group is missing")
		want(v.parent() == "" || v.group == "", "a subcommand has no group")
		want(len(v.arguments) > 0 || (!strings.Contains(v.use, "CONV") && !strings.Contains(v.use, "ROOM")),
			"arguments is missing")
		want(v.command != nil, "command is missing")
	}
	if v.command != nil {
		cmd := v.command(&app.App{})
		want(v.short != "" || cmd.Hidden, "short is missing")
		want(cmd.Example == "", "its command sets Example, which comes from the row")
		want(cmd.RunE != nil, "its command has no RunE")
		want(cmd.Use == "" && cmd.Short == "" && cmd.ValidArgsFunction == nil,
			"its command sets Use, Short or ValidArgsFunction, which come from the row")
	}

	want(v.line != "" || (v.help == "" && v.section == 0 && v.typed == nil), "line is missing")
	if v.line != "" {
		want(count(func(row verb) bool { return word(row) == word(v) }) == 1,
			"another row has the same verb in line mode")
		want(v.help != "", "help is missing")
		want(v.section != 0, "section is missing")
		want(v.typed != nil || v.line[0] != '\\', "typed is missing")
		want(v.typed == nil || v.line[0] == '\\', `line must begin with \`)
	}
	return faults
}

// Each row has all that its single command, its verb in line mode and their help need.
func TestEveryVerbIsComplete(t *testing.T) {
	for i, v := range table {
		for _, fault := range lacks(v, table) {
			t.Errorf("row %d of the table (%s): %s", i+1, strings.TrimSpace(v.use+" "+v.line), fault)
		}
	}
}

// Whichever part of a row is left out or wrong, TestEveryVerbIsComplete names it.
func TestIncompleteVerbIsNamed(t *testing.T) {
	whole := verb{use: "poke CONV", short: "Poke", group: groupMessages, arguments: []argument{argConversation},
		command: parentCommand,
		line:    `\poke`, help: "poke", section: linemode.InConversation, typed: handleUnreadLine}
	for want, damage := range map[string]func(*verb){
		"":                          func(*verb) {},
		"use is missing":            func(v *verb) { v.use = "" },
		"short is missing":          func(v *verb) { v.short = "" },
		"group is missing":          func(v *verb) { v.group = "" },
		"arguments is missing":      func(v *verb) { v.arguments = nil },
		"command is missing":        func(v *verb) { v.command = nil },
		"line is missing":           func(v *verb) { v.line = "" },
		"help is missing":           func(v *verb) { v.help = "" },
		"section is missing":        func(v *verb) { v.section = 0 },
		"typed is missing":          func(v *verb) { v.typed = nil },
		`line must begin with \`:    func(v *verb) { v.line = "poke" },
		"a subcommand has no group": func(v *verb) { v.use = "room poke" },
		"the row of parley pal is missing": func(v *verb) {
			v.use = "pal poke"
			v.group = ""
		},
		"another row has the same command":           func(v *verb) { v.use = "send" },
		"another row has the same verb in line mode": func(v *verb) { v.line = `\send` },
	} {
		v := whole
		damage(&v)
		if got := strings.Join(lacks(v, []verb{{use: "room"}, {use: "send", line: `\send`}, v}), "; "); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

// The outbox calls each change of a room by the words of a single command.
func TestRoomChangesAreDescribedAsTyped(t *testing.T) {
	for op := chat.CreateRoom; op <= chat.SetMemberRole; op++ {
		words := render.Describe(chat.ChangeRoom{Op: op})
		if !slices.ContainsFunc(table, func(v verb) bool { return v.path() == words }) {
			t.Errorf("change %d of a room is described as %q, and the table has no such command", op, words)
		}
	}
}
