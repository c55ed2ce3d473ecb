package e2e

import (
	"regexp"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"parley/cmd/internal/hinttest"
	"parley/cmd/parleyd/internal/cli"
	"parley/cmd/parleyd/internal/program"
	"parley/internal/testing/tier"
)

// The help of parleyd and of serve fits on one screen, and every command and flag can be found from there.
func TestHelpIsShortAndComplete(t *testing.T) {
	tier.Slow(t)
	for _, problem := range hinttest.HelpProblems(func() *cobra.Command { return program.NewRoot(cli.Stdio{}) }, "", "serve") {
		t.Error(problem)
	}
}

// The full help lists each command once, under the title of its group.
func TestHelpListsEachCommandOnce(t *testing.T) {
	var help strings.Builder
	root := program.NewRoot(cli.Stdio{Out: &help})
	root.SetArgs([]string{"help", "--all"})
	if err := root.Execute(); err != nil {
		t.Fatal(err)
	}
	entry := regexp.MustCompile(`(?m)^  (?:parleyd )?([a-z-]+) +\S`)
	titles := map[string][]string{} // by command
	for section := range strings.SplitSeq(help.String(), "\n\n") {
		title, _, _ := strings.Cut(section, "\n")
		for _, match := range entry.FindAllStringSubmatch(section, -1) {
			titles[match[1]] = append(titles[match[1]], title)
		}
	}
	for _, cmd := range root.Commands() {
		want := cmd.GroupID
		switch name := cmd.Name(); {
		case cmd.IsAdditionalHelpTopicCommand():
			want = "Additional help topics:"
		case name == "help" || name == "completion" || name == "version":
			want = "Additional Commands:"
		case want == "":
			t.Errorf("%s is in no group", name)
			continue
		}
		if got := titles[cmd.Name()]; len(got) != 1 || got[0] != want {
			t.Errorf("%s is listed under %q, want only under %q", cmd.Name(), got, want)
		}
	}
}

// Every command that takes arguments has an example, and every example parses.
func TestHelpExamplesParse(t *testing.T) {
	for _, fault := range hinttest.ExampleProblems(func() *cobra.Command { return program.NewRoot(cli.Stdio{}) }) {
		t.Error(fault)
	}
}

// The help of serve and join lists each flag once, and all but a few general flags appear under a topic.
func TestHelpGroupsServeFlags(t *testing.T) {
	entry := regexp.MustCompile(`(?m)^  (?:-\w,|   ) --([a-z-]+)`)
	for name, general := range map[string]string{
		"serve": "data supervised", "join": "data no-serve supervised token-file",
	} {
		cmd, _, _ := program.NewRoot(cli.Stdio{}).Find([]string{name})
		listed := map[string]int{}
		var ungrouped []string
		for section := range strings.SplitSeq(cmd.UsageString(), "\n\n") {
			for _, match := range entry.FindAllStringSubmatch(section, -1) {
				listed[match[1]]++
				if strings.HasPrefix(section, "Flags:") {
					ungrouped = append(ungrouped, match[1])
				}
			}
		}
		if got := strings.Join(ungrouped, " "); got != general {
			t.Errorf("%s: the flags without a topic are %q, want %q; add new flags to flagGroups", name, got, general)
		}
		cmd.Flags().VisitAll(func(flag *pflag.Flag) {
			if !flag.Hidden && listed[flag.Name] != 1 {
				t.Errorf("%s lists --%s %d times", name, flag.Name, listed[flag.Name])
			}
		})
	}
}
