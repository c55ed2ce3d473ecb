package emoji

import (
	"slices"
	"strings"
)

// Names lists the names that begin with a prefix, sorted.
func Names(prefix string) (names []string) {
	for name := range theTable().byName {
		if strings.HasPrefix(name, prefix) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}
