package main

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// similar gives those names that may have been meant by a misspelt one, as cobra judges it for commands.
func similar(name string, names []string) []string {
	all := &cobra.Command{SuggestionsMinimumDistance: 2}
	for _, n := range names {
		all.AddCommand(&cobra.Command{Use: n, Run: func(*cobra.Command, []string) {}})
	}
	list := all.SuggestionsFor(name)
	slices.Sort(list)
	return list[:min(len(list), 3)]
}

// didYouMean is a hint that ends with what helps in any case.
func didYouMean(prefix string, names []string, otherwise string) string {
	if len(names) == 0 {
		return otherwise
	}
	return "did you mean " + prefix + strings.Join(names, " or "+prefix) + "? " + otherwise
}

// similarFlags is similar, among the flags that the help shows.
func similarFlags(name string, f *pflag.FlagSet) []string {
	var names []string
	f.VisitAll(func(flag *pflag.Flag) {
		if !flag.Hidden {
			names = append(names, flag.Name)
		}
	})
	return similar(name, names)
}

// badFlag is what pflag says of a flag, and what may have been meant.
func badFlag(cmd *cobra.Command, err error) error {
	p := usage("%s", err)
	p.hint = cmd.CommandPath() + " --help"
	if strings.HasSuffix(p.text, "argument: --in") || strings.HasSuffix(p.text, "argument: --room") {
		p.hint = shellComment
	}
	name, unknown := strings.CutPrefix(err.Error(), "unknown flag: --")
	if !unknown && !strings.HasPrefix(err.Error(), "unknown shorthand flag") {
		return p
	}
	if cmd.Annotations[takesText] != "" {
		p.hint = "behind -- everything is text: " + cmd.CommandPath() + " " + cmd.Annotations[takesText] + " -- TEXT"
	}
	if unknown {
		p.hint = didYouMean("--", similarFlags(name, cmd.Flags()), p.hint)
	}
	return p
}

// noSuchCommand is what to say of a command that there is not.
func noSuchCommand(parent *cobra.Command, name string) error {
	var names []string
	for _, c := range parent.Commands() {
		if c.IsAvailableCommand() {
			names = append(names, c.Name())
		}
	}
	p := usage("there is no command %q", name)
	p.hint = didYouMean(parent.CommandPath()+" ", similar(name, names), parent.CommandPath()+" --help lists all")
	return p
}
