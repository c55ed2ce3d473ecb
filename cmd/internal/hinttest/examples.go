package hinttest

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// ExampleProblems lists the commands that take arguments but have no example, and the examples that do not parse.
// newRoot must build a new command tree on each call, because parsing sets flags.
func ExampleProblems(newRoot func() *cobra.Command) (faults []string) {
	for todo := newRoot().Commands(); len(todo) > 0; todo = todo[1:] {
		cmd := todo[0]
		todo = append(todo, cmd.Commands()...)
		takesArguments := strings.TrimSuffix(cmd.Use, " --data DIR") != cmd.Name()
		if takesArguments && cmd.Example == "" {
			faults = append(faults, cmd.CommandPath()+" has no example")
		}
		for line := range strings.Lines(cmd.Example) {
			line = strings.TrimSpace(line)
			if line == "" || strings.HasPrefix(line, "#") {
				continue
			}
			if err := parseExample(newRoot(), cmd.CommandPath(), line); err != nil {
				faults = append(faults, fmt.Sprintf("%s: %v", line, err))
			}
		}
	}
	return faults
}

// parseExample checks that a shell line calls the command at path with valid flags and enough arguments.
func parseExample(root *cobra.Command, path, line string) error {
	_, rest, _ := strings.Cut(line, root.Name()+" ")
	words := strings.Fields(rest)
	if end := slices.IndexFunc(words, shellEnd.MatchString); end >= 0 {
		words = words[:end]
	}
	cmd, words, err := root.Find(words)
	if err != nil || cmd.CommandPath() != path {
		return errors.New("does not call " + path)
	}
	if err := cmd.ParseFlags(words); err != nil {
		return err
	}
	c := invocation{cmd: cmd, args: cmd.Flags().Args()}
	cmd.Flags().Visit(func(flag *pflag.Flag) { c.flags = append(c.flags, flag.Name) })
	if lack := (Program{}).usageProblem(c, Line); lack != "" {
		return errors.New(lack)
	}
	return cmd.ValidateArgs(c.args)
}
