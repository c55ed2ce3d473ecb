// Package suggest finds the command that a user probably meant, by synonym or by spelling.
package suggest

import (
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"
)

// Synonyms maps a command path, such as "room invite", to the comma-separated phrases that people try instead.
// Phrases are singular, start at the top of the command tree and omit the program name.
type Synonyms map[string]string

// subcommandSynonyms maps a subcommand name to the words that mean the same under any parent.
var subcommandSynonyms = map[string]string{
	"list":    "ls show all get status",
	"create":  "add new make",
	"add":     "create new enable setup upload",
	"delete":  "remove rm del destroy",
	"remove":  "delete rm del kick disable",
	"revoke":  "delete remove rm del disable cancel",
	"set":     "configure config enable setup update",
	"off":     "disable remove",
	"suspend": "deactivate disable ban lock block",
	"resume":  "activate reactivate enable unban unlock unblock unsuspend",
	"role":    "promote demote admin",
	"passwd":  "password",
	"rename":  "mv",
	"verify":  "check test",
}

const maxSuggestions = 3

// UnknownCommand returns the error for a first argument that is not a subcommand of cmd, or nil. It should replace a
// flag error, which cobra reports first if the flag belongs to the intended command.
func UnknownCommand(cmd *cobra.Command) error {
	args := cmd.Flags().Args()
	if !cmd.HasSubCommands() || len(args) == 0 {
		return nil
	}
	return cmd.ValidateArgs(args)
}

// Hint returns advice for a failed command whose first argument is an unknown subcommand, or "" for other failures.
// listAll is the command line that lists the program's top-level commands.
func (s Synonyms) Hint(cmd *cobra.Command, listAll string) string {
	if UnknownCommand(cmd) == nil {
		return ""
	}
	if cmd.HasParent() {
		listAll = cmd.CommandPath() + " --help"
	}
	hint := listAll + " lists all commands"
	var paths []string
	for _, c := range s.guess(cmd, strings.Fields(strings.ToLower(strings.Join(cmd.Flags().Args(), " ")))) {
		paths = append(paths, c.CommandPath())
	}
	if len(paths) == 0 || len(paths) > maxSuggestions {
		return hint
	}
	return "did you mean " + strings.Join(paths, " or ") + "? " + hint
}

// guess tries the possible readings of words, starting with the most specific.
func (s Synonyms) guess(parent *cobra.Command, words []string) []*cobra.Command {
	if len(words) == 0 {
		return nil
	}
	first := words[0]
	rest := words[1:]
	if len(rest) > 0 {
		if found := s.byPair(parent, first, rest[0]); found != nil {
			return found
		}
	}
	found := s.byMeaning(parent, first)
	if a, b, hyphenated := strings.Cut(first, "-"); found == nil && hyphenated {
		found = s.byPair(parent, a, b)
	}
	if found == nil {
		found = findNested(parent, first)
	}
	if found == nil {
		found = findMisspelt(parent, first)
	}
	if found == nil && len(rest) > 0 { // an extra word, as in "cluster status"
		return children(parent, func(name string) bool { return name == rest[0] && !isDestructive(name) })
	}
	if len(found) == 1 && found[0] != parent && len(rest) > 0 {
		if sub := s.byMeaning(found[0], rest[0]); sub != nil {
			return sub
		}
	}
	return found
}

// byPair reads two words as a phrase, or as a command and its subcommand in either order.
func (s Synonyms) byPair(parent *cobra.Command, a, b string) []*cobra.Command {
	for _, pair := range [][2]string{{a, b}, {b, a}} {
		if found := s.byPhrase(parent, pair[0]+" "+pair[1]); found != nil {
			return found
		}
		for _, group := range s.byMeaning(parent, pair[0]) {
			if found := s.byMeaning(group, pair[1]); found != nil {
				return found
			}
		}
	}
	return nil
}

// byMeaning looks up a correctly spelled word: a name in the singular or plural, or a synonym.
func (s Synonyms) byMeaning(parent *cobra.Command, word string) []*cobra.Command {
	found := children(parent, func(name string) bool {
		return name == word || (singular(name) == singular(word) && !isDestructive(name))
	})
	if found == nil {
		found = s.byPhrase(parent, word)
	}
	if found == nil && parent.HasParent() {
		found = children(parent, func(name string) bool {
			return slices.Contains(strings.Fields(subcommandSynonyms[name]), word)
		})
	}
	return found
}

func (s Synonyms) byPhrase(parent *cobra.Command, typed string) (found []*cobra.Command) {
	_, phrase, _ := strings.Cut(parent.CommandPath()+" "+typed, " ")
	for _, path := range slices.Sorted(maps.Keys(s)) {
		phrases := strings.Split(s[path], ", ")
		if slices.Contains(phrases, phrase) || slices.Contains(phrases, singular(phrase)) {
			cmd, _, _ := parent.Root().Find(strings.Fields(path)) // each program tests that its paths exist
			found = append(found, cmd)
		}
	}
	return found
}

// findNested finds a subcommand that was typed without its parent.
func findNested(parent *cobra.Command, word string) (found []*cobra.Command) {
	for _, group := range parent.Commands() {
		found = append(found, children(group, func(name string) bool { return name == word })...)
	}
	return found
}

func findMisspelt(parent *cobra.Command, word string) []*cobra.Command {
	var names []string
	for _, c := range parent.Commands() {
		names = append(names, c.Name())
	}
	closest := BySpelling(word, names)
	return children(parent, func(name string) bool { return slices.Contains(closest, name) })
}

// children returns the visible subcommands whose names match.
func children(parent *cobra.Command, matches func(name string) bool) (found []*cobra.Command) {
	for _, c := range parent.Commands() {
		if !c.Hidden && matches(c.Name()) {
			found = append(found, c)
		}
	}
	return found
}

func singular(word string) string { return strings.TrimSuffix(word, "s") }
