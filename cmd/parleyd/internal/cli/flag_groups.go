package cli

import (
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// FlagGroup is a section of a command's help.
type FlagGroup struct {
	Topic string
	Names string // flag names, separated by spaces, in display order
}

// GroupFlags makes the help of cmd list its flags by topic. Flags that are in no group come first.
// cmd must have no subcommands or inherited flags.
func GroupFlags(cmd *cobra.Command, groups []FlagGroup) {
	cmd.SetUsageFunc(func(cmd *cobra.Command) error {
		cmd.Printf("Usage:\n  %s\n\nExamples:\n%s\n\n%s", cmd.UseLine(), cmd.Example, flagSections(cmd.Flags(), groups))
		return nil
	})
}

// flagSections ends every heading with "Flags", which is how tools/package recognizes them for the manual pages.
func flagSections(all *pflag.FlagSet, groups []FlagGroup) string {
	var sections strings.Builder
	grouped := map[string]bool{}
	for _, group := range groups {
		var flags pflag.FlagSet
		for name := range strings.FieldsSeq(group.Names) {
			flags.AddFlag(all.Lookup(name))
			grouped[name] = true
		}
		sections.WriteString("\n" + group.Topic + " Flags:\n" + flags.FlagUsages())
	}
	var general pflag.FlagSet
	all.VisitAll(func(flag *pflag.Flag) {
		if !grouped[flag.Name] {
			general.AddFlag(flag)
		}
	})
	return "Flags:\n" + general.FlagUsages() + sections.String()
}
