package hinttest

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// The size of one screen.
const (
	screenLines   = 24
	screenColumns = 80
)

// HelpProblems checks a program's help as a user reads it. The help of the commands in short, whose paths omit the
// program's name, must fit on one screen. Every command and flag must appear in the help of its parent or in the command
// that this help recommends, and in shell completion. newRoot must build a new command tree on each call.
func HelpProblems(newRoot func() *cobra.Command, short ...string) (problems []string) {
	run := func(args ...string) string {
		var out strings.Builder
		root := newRoot()
		root.SetOut(&out)
		root.SetErr(&out)
		root.SetArgs(args)
		if err := root.Execute(); err != nil {
			problems = append(problems, fmt.Sprintf("%q: %v", args, err))
		}
		return out.String()
	}
	for todo := []*cobra.Command{newRoot()}; len(todo) > 0; todo = todo[1:] {
		cmd := todo[0]
		path := strings.Fields(cmd.CommandPath())[1:]
		help := run(append(slices.Clone(path), "--help")...)
		if slices.Contains(short, strings.Join(path, " ")) {
			problems = append(problems, sizeProblems(cmd, help)...)
			if more := moreHelp.FindString(help); more != "" {
				help = run(strings.Fields(more)...)
			}
		}
		var commands, flags []string
		for _, sub := range cmd.Commands() {
			if !sub.Hidden && sub.Name() != "help" {
				todo = append(todo, sub)
				commands = append(commands, sub.Name())
			}
		}
		cmd.LocalFlags().VisitAll(func(f *pflag.Flag) {
			if !f.Hidden {
				flags = append(flags, "--"+f.Name)
			}
		})
		problems = append(problems, unlisted(cmd, "help", help, slices.Concat(commands, flags))...)
		if slices.Contains(short, strings.Join(path, " ")) {
			complete := func(word string) string {
				return run(slices.Concat([]string{cobra.ShellCompRequestCmd}, path, []string{word})...)
			}
			commands = slices.DeleteFunc(commands, func(name string) bool {
				sub, _, _ := cmd.Find([]string{name})
				return sub.IsAdditionalHelpTopicCommand()
			})
			offered := complete("") + complete("--")
			problems = append(problems, unlisted(cmd, "completion", offered, slices.Concat(commands, flags))...)
		}
	}
	return problems
}

var moreHelp = regexp.MustCompile(`help --all( [a-z]+)*`)

func sizeProblems(cmd *cobra.Command, help string) (problems []string) {
	lines := slices.Collect(strings.Lines(help))
	if len(lines) > screenLines {
		problems = append(problems, fmt.Sprintf("the help of %s has %d lines", cmd.CommandPath(), len(lines)))
	}
	for _, line := range lines {
		if len([]rune(line)) > screenColumns+len("\n") {
			problems = append(problems, fmt.Sprintf("the help of %s has a long line: %s", cmd.CommandPath(), line))
		}
	}
	return problems
}

// unlisted reports the names that begin no entry of a list.
func unlisted(cmd *cobra.Command, what, list string, names []string) (problems []string) {
	listed := map[string]bool{}
	for line := range strings.Lines(list) {
		words := strings.Fields(strings.TrimPrefix(line, "  "+cmd.CommandPath()+" "))
		if len(words) > 1 && strings.HasSuffix(words[0], ",") { // a flag's short form
			words = words[1:]
		}
		if len(words) > 0 {
			name, _, _ := strings.Cut(words[0], "[") // an optional value
			listed[name] = true
		}
	}
	for _, name := range names {
		if !listed[name] {
			problems = append(problems, fmt.Sprintf("the %s of %s omits %s", what, cmd.CommandPath(), name))
		}
	}
	return problems
}
