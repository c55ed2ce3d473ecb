package main

import (
	"regexp"
	"strings"
	"testing"

	"parley/cmd/parleyd/internal/cli"
	"parley/cmd/parleyd/internal/program"
)

// The help lists each command once, under the title of its group.
func TestHelpListsEachCommandOnce(t *testing.T) {
	var help strings.Builder
	root := program.NewRoot(cli.Stdio{Out: &help})
	root.SetArgs([]string{"help"})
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
