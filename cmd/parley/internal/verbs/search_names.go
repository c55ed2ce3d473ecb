package verbs

// Users search with the display names that they see, but servers know only account names. This file translates between
// them, as the web app does in parts/find/query.js.

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"parley/internal/terminal/cluster"
	"parley/internal/terminal/format"
	"parley/internal/text/markup"
)

// maxAliasBytes is the size limit of replica.Search.Aliases.
const maxAliasBytes = 1024

// authorFilter matches a from: filter. It doesn't match in:, where a name without a prefix is a room.
var authorFilter = regexp.MustCompile(`(?i)(?:^|\s)[-−－]?from[:：]`)

// withoutDisplayNames turns "from:Nora Quist" and "@Nora Quist" into "from:@nq" and "@nq". It skips quoted text and
// anything that could be a deleted account's name.
func withoutDisplayNames(people markup.Directory, text string) string {
	isQuoted := func(at int) bool { return strings.Count(text[:at], `"`)%2 == 1 }
	for _, filter := range slices.Backward(authorFilter.FindAllStringIndex(text, -1)) {
		at := filter[1]
		if !isQuoted(at) && beginsWithFullName(people, text[at:]) {
			text = text[:at] + "@" + text[at:]
		}
	}
	for _, n := range slices.Backward(people.TypedNames(text, "")) {
		if !isQuoted(n.Start) && !format.ValidName(format.Bare(n.Typed)) {
			text = n.Replace(text)
		}
	}
	return text
}

// beginsWithFullName reports whether text starts with a user's multi-word display name.
func beginsWithFullName(people markup.Directory, text string) bool {
	names := people.TypedNames("@"+text, "")
	return len(names) > 0 && names[0].Start == 0 && names[0].Account != "" && strings.Contains(names[0].Typed, " ")
}

// aliasesOf returns the aliases that let a search for a display name match mentions of that user, whose stored text
// contains the account name.
func aliasesOf(people markup.Directory, words string) string {
	lines := ""
	for _, part := range append(
		quotedPart.FindAllString(words, -1), strings.Fields(quotedPart.ReplaceAllString(words, " "))...,
	) {
		name := strings.Trim(part, `"“”„«»＂@＠,.:!?`)
		for _, p := range people.Lookup(name) {
			if line := p.Name + " " + name + "\n"; len(lines+line) <= maxAliasBytes {
				lines += line
			}
		}
	}
	return strings.TrimSuffix(lines, "\n")
}

// resolveFilterNames applies resolveDisplayName to each line of each filter.
func resolveFilterNames(people markup.Directory, filters ...*string) (err error) {
	for _, filter := range filters {
		names := strings.Split(*filter, "\n")
		for i := range names {
			if names[i], err = resolveDisplayName(people, names[i]); err != nil {
				return err
			}
		}
		*filter = strings.Join(names, "\n")
	}
	return nil
}

// resolveDisplayName returns the account whose display name is name or contains it as a word. Any other name is
// returned unchanged, and an ambiguous name is an error.
func resolveDisplayName(people markup.Directory, name string) (string, error) {
	fits := people.Lookup(name)
	switch {
	case len(fits) == 0, slices.ContainsFunc(fits, func(p markup.Person) bool { return format.SameName(p.Name, name) }):
		return name, nil
	case len(fits) > 1:
		return "", badSearch(fmt.Errorf("%s matches several people: use %s", name, cluster.OneOf(fits)))
	}
	return fits[0].Name, nil
}
