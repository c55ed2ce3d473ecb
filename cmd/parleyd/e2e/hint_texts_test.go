package e2e

import (
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"parley/cmd/internal/hinttest"
	"parley/cmd/parleyd/internal/cli"
	"parley/cmd/parleyd/internal/program"
	"parley/internal/testing/tier"
)

func checkedProgram() hinttest.Program {
	requires := func(cmd *cobra.Command) []string {
		finds := program.FindsData(cmd)
		switch {
		case cmd.CommandPath() == "parleyd room restore":
			return []string{"from|at", "owner|with-members"}
		case cmd.Name() == "restore": // its --data has a default
			return nil
		case strings.Contains(cmd.Use, "--data") && !finds:
			return []string{"data"}
		}
		return nil
	}
	return hinttest.Program{Root: program.NewRoot(cli.Stdio{}), Top: "../../..",
		Sources: []string{"cmd/parleyd", "core", "realnet", "internal/backup", "internal/daemon", "internal/server",
			"internal/slack"}, Requires: requires}
}

// Every parleyd command in a string of the programs or in the manual exists, and has what it needs.
func TestNamedCommandsExist(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	faults, commands := checkedProgram().Problems(hinttest.Texts(t, "../../.."))
	t.Log(commands, "commands")
	if len(faults) > 0 || commands < 200 {
		t.Errorf("among %d commands:\n%s", commands, strings.Join(faults, "\n"))
	}
}

// The check finds each kind of mistake, in strings and in the manual.
func TestPlantedHintsAreFound(t *testing.T) {
	t.Parallel()
	inGo := func(code string) []hinttest.Text {
		return hinttest.TextsOf(t, "cmd/parleyd/x.go", "package main; var x = "+code)
	}
	inManual := func(text string) []hinttest.Text { return hinttest.TextsOf(t, "docs/x.md", text) }
	for want, texts := range map[string][]hinttest.Text{
		`parleyd has no command "state"`:          inGo(`"parleyd state shows all servers"`),
		`parleyd backup has no command "make"`:    inGo(`"run parleyd " + "backup make FILE"`),
		"parleyd status has no flag --dir":        inGo(`"see parleyd status --dir " + dir`),
		"parleyd serve lacks --data":              inGo(`fmt.Errorf("start it: parleyd serve")`),
		"parleyd members remove lacks NAME...":    inGo(`"parleyd members remove drops it"`),
		"parleyd serve lacks the value of --data": inGo(`"parleyd serve --data starts it"`),
		"no command has --advertize":              inGo(`"start it with --advertize HOST:PORT"`),
		"there is no docs/repair.md":              inGo(`"see docs/repair.md"`),
		"parleyd backup restore lacks LOCATION":   inGo("cobra.Command{Example: `  parleyd backup restore --data DIR`}"),
		"parleyd recover lacks --data":            inManual("```\nsudo -u parley parleyd recover # on one\n```"),
		"parleyd invite has no flag --days":       inManual("Run `parleyd invite --days 3`."),
		`parleyd set does not know "max-room"`:    inManual("Run `parleyd set max-room 3`."),
	} {
		faults, _ := checkedProgram().Problems(texts)
		if !slices.ContainsFunc(faults, func(fault string) bool { return strings.HasSuffix(fault, ": "+want) }) {
			t.Errorf("found %q, want %q", faults, want)
		}
	}
}
