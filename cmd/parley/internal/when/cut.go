package when

import (
	"regexp"
	"slices"
	"strings"
)

var (
	wordPattern      = regexp.MustCompile(`[^\s\v\x{85}\pZ,]+`) // as Parse splits
	gapPattern       = regexp.MustCompile(`^,?[\s\pZ]?`)
	separatorPattern = regexp.MustCompile(`^([^\n]*?)(?:^| )--(?: |\n|$)`)

	openers = slices.Concat(fillers, strings.Fields("in a an every next")) // a time does not end with one of these
	closers = strings.Fields("today tomorrow yesterday noon midnight am pm weekday")

	// People mean these as a part of the time. Parse refuses them, which is better than a text that begins with one.
	unsupported = strings.Fields("morning afternoon evening night tonight o'clock weekdays utc gmt")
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
		word := strings.ToLower(line[at[0]:at[1]])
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
	return strings.TrimSpace(line[:end]), line[end+len(gapPattern.FindString(line[end:])):]
}

func isPartOfTime(word string) bool {
	_, isUnit := units[word]
	isNumber := strings.IndexAny(word, "0123456789") == 0
	isName := named(weekdays, word) >= 0 || named(months, word) >= 0
	isWord := slices.Contains(closers, word) || slices.Contains(unsupported, word)
	return isUnit || isNumber || isName || isWord
}
