package verbs

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"parley/cmd/internal/hinttest"
	"parley/internal/terminal/app"
	"parley/internal/testing/tier"
)

const repository = "../../../.."

func checkedProgram() hinttest.Program {
	return hinttest.Program{Root: newRoot(&app.App{}), Top: repository, Sources: []string{"cmd/parley", "internal/terminal"}}
}

var typedVerb = regexp.MustCompile(`(?:^|\s)(\\[a-z][a-z-]+[a-z])`)

// hintFaults adds the verbs of line mode to what hinttest checks.
func hintFaults(texts []hinttest.Text) (faults []string, commands int) {
	faults, commands = checkedProgram().Problems(texts)
	for _, t := range texts {
		for _, m := range typedVerb.FindAllStringSubmatch(t.Text, -1) {
			if !slices.ContainsFunc(table, func(v verb) bool { return strings.HasPrefix(v.line+" ", m[1]+" ") }) {
				faults = append(faults, t.Place+": line mode has no "+m[1])
			}
		}
	}
	return faults, commands
}

// Every parley command in a string of the programs or in the manual exists, and has what it needs.
func TestNamedCommandsExist(t *testing.T) {
	tier.Slow(t)
	faults, commands := hintFaults(hinttest.Texts(t, repository))
	t.Log(commands, "commands")
	if len(faults) > 0 || commands < 200 {
		t.Errorf("among %d commands:\n%s", commands, strings.Join(faults, "\n"))
	}
}

// The check finds each kind of mistake that only parley can have.
func TestPlantedHintsAreFound(t *testing.T) {
	for line, want := range map[string]string{
		"parley room enter ops":          `parley room has no command "enter"`,
		"parley signup --password-stdin": "parley signup lacks NAME",
		"parley --profile x sned a":      `parley has no command "sned"`,
		"parley send #ops hello":         "parley send has #ops, which a shell takes for a comment",
		`\relabel ops`:                   `line mode has no \relabel`,
	} {
		faults, _ := hintFaults(hinttest.TextsOf(t, "x.md", "```\n"+line+"\n```"))
		if !slices.Equal(faults, []string{"x.md:2: " + want}) {
			t.Errorf("%s: found %q, want %q", line, faults, want)
		}
	}
}
