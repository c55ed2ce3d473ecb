package problem

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// Similar gives those names that may have been meant by a misspelt one, as cobra judges it for commands.
func Similar(name string, names []string) []string {
	all := &cobra.Command{SuggestionsMinimumDistance: 2}
	for _, n := range names {
		all.AddCommand(&cobra.Command{Use: n, Run: func(*cobra.Command, []string) {}})
	}
	list := all.SuggestionsFor(name)
	slices.Sort(list)
	return list[:min(len(list), 3)]
}

// DidYouMean is a hint that ends with what helps in any case.
func DidYouMean(prefix string, names []string, otherwise string) string {
	if len(names) == 0 {
		return otherwise
	}
	return "did you mean " + prefix + strings.Join(names, " or "+prefix) + "? " + otherwise
}

// SimilarFlags is Similar, among the flags that the help shows.
func SimilarFlags(name string, f *pflag.FlagSet) []string {
	var names []string
	f.VisitAll(func(flag *pflag.Flag) {
		if !flag.Hidden {
			names = append(names, flag.Name)
		}
	})
	return Similar(name, names)
}
