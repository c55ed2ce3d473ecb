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
