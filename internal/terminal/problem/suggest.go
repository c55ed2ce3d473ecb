package problem

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// Similar returns up to three names that resemble a misspelt one, using cobra's algorithm for command suggestions.
func Similar(name string, names []string) []string {
	all := &cobra.Command{SuggestionsMinimumDistance: 2}
	for _, n := range names {
		all.AddCommand(&cobra.Command{Use: n, Run: func(*cobra.Command, []string) {}})
	}
	list := all.SuggestionsFor(name)
	slices.Sort(list)
	return list[:min(len(list), 3)]
}

// DidYouMean returns a hint that suggests names, if there are any, followed by the general hint otherwise.
func DidYouMean(prefix string, names []string, otherwise string) string {
	if len(names) == 0 {
		return otherwise
	}
	return "did you mean " + prefix + strings.Join(names, " or "+prefix) + "? " + otherwise
}

// SimilarFlags is like Similar, for the flags that are not hidden.
func SimilarFlags(name string, f *pflag.FlagSet) []string {
	var names []string
	f.VisitAll(func(flag *pflag.Flag) {
		if !flag.Hidden {
			names = append(names, flag.Name)
		}
	})
	return Similar(name, names)
}
