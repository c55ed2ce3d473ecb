package format

import (
	"slices"
	"strings"
)

// MassMentions are the words that mention many members of a room when they follow an @.
var MassMentions = []string{"channel", "everyone", "here"}

// IsMassMention reports whether word is @channel, @everyone or @here, with or without punctuation after it.
func IsMassMention(word string) bool {
	name, hasAt := strings.CutPrefix(strings.TrimRight(word, ",:;.!?"), "@")
	return hasAt && slices.Contains(MassMentions, strings.ToLower(name))
}

// CutSeveralNames parses a line that starts with several recipients, such as "@bob @cy hello". It returns their group
// DM, "bob,cy", and the remaining text. The group is empty unless the line starts with at least two users other than
// me. After "@bob,cy", which is already a group DM, a name is a mention and belongs to the text.
func CutSeveralNames(line, me string) (group, text string) {
	var names []string
	text = line
	for strings.HasPrefix(text, "@") {
		end := strings.IndexAny(text+" ", " \n")
		word := text[:end]
		name := strings.TrimRight(word[1:], ",:")
		if !ValidName(name) || IsMassMention(word) {
			break
		}
		isNew := !slices.ContainsFunc(names, func(other string) bool { return SameName(other, name) })
		if isNew && !SameName(name, me) {
			names = append(names, name)
		}
		text = strings.TrimPrefix(strings.TrimLeft(text[end:], " "), "\n")
		if strings.HasSuffix(word, ":") {
			break
		}
	}
	if len(names) < 2 {
		return "", line
	}
	return strings.Join(names, ","), text
}
