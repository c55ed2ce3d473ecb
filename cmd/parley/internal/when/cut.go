package when

import (
	"regexp"
	"slices"
	"strings"
)

var (
	wordPattern      = regexp.MustCompile(`\S+`)
	separatorPattern = regexp.MustCompile(`^([^\n]*?)(?:^| )--(?: |\n|$)`)

	openers = slices.Concat(fillers, strings.Fields("in a an every next")) // a time does not end with one of these
	closers = strings.Fields("today tomorrow yesterday noon midnight am pm weekday")
)

// Cut parts a line into the time that it begins with, and the text behind that, byte for byte. The time ends at a --
// in the first line, or else with the last word that can belong to one. So a mistake in it is refused by Parse, and
// does not become text.
func Cut(line string) (time, text string) {
	if m := separatorPattern.FindStringSubmatch(line); m != nil {
		return strings.TrimSpace(m[1]), line[len(m[0]):]
	}
	first, _, _ := strings.Cut(line, "\n")
	end := 0
	for _, at := range wordPattern.FindAllStringIndex(first, -1) {
		word := strings.Trim(strings.ToLower(line[at[0]:at[1]]), ",")
		if slices.Contains(openers, word) {
			continue
		}
		isPart := isPartOfTime(word)
		if isPart || end == 0 {
			end = at[1]
		}
		if !isPart {
			break
		}
	}
	return strings.TrimSpace(line[:end]), line[min(len(line), end+1):]
}

func isPartOfTime(word string) bool {
	_, isUnit := units[word]
	isNumber := strings.IndexAny(word, "0123456789") == 0
	return isUnit || isNumber || slices.Contains(closers, word) || named(weekdays, word) >= 0 || named(months, word) >= 0
}
