package when

import (
	"regexp"
	"slices"
	"strings"
	"time"
)

var (
	wordPattern      = regexp.MustCompile(`[^\s\v\x{85}\pZ,]+`) // as Parse splits
	gapPattern       = regexp.MustCompile(`^,?[\s\pZ]?`)
	separatorPattern = regexp.MustCompile(`^([^\n]*?)(?:^| )--(?: |\n|$)`)
	delayPartPattern = regexp.MustCompile(`(\d+ *|\ban? +)([a-z]+)`)

	// a time does not end with one of these
	openers = slices.Concat(fillers, strings.Fields("in a an every next this around @"))
	closers = strings.Fields("today tomorrow yesterday noon midnight am pm weekday")

	// People mean these as a part of the time. Parse refuses them, which is better than a text that begins with one.
	unsupported = strings.Fields("morning afternoon evening night tonight o'clock half weekdays a.m p.m " +
		"utc gmt bst cet cest eet eest msk ist jst aest aedt est edt cst cdt mst mdt pst pdt")
	zonePattern = regexp.MustCompile(
		`^((utc|gmt)[+-]\d|[+-]\d\d:?\d\d$|(africa|america|asia|australia|europe|pacific)/)`,
	)
)

// Cut splits a line into the time that it begins with, and the text behind that, byte for byte. The time ends at a --
// in the first line, or else with the last word that can belong to one. So a mistake in it is refused by Parse, and
// does not become text.
func Cut(line string) (at, text string) {
	if m := separatorPattern.FindStringSubmatch(line); m != nil {
		return strings.TrimSpace(m[1]), line[len(m[0]):]
	}
	first, _, _ := strings.Cut(line, "\n")
	end := 0
	for _, bounds := range wordPattern.FindAllStringIndex(first, -1) {
		word := strings.ToLower(line[bounds[0]:bounds[1]])
		if slices.Contains(openers, word) {
			continue
		}
		isPart := isPartOfTime(word)
		if isPart || end == 0 {
			end = bounds[1]
		}
		if !isPart {
			break
		}
	}
	return strings.TrimSpace(line[:end]), line[end+len(gapPattern.FindString(line[end:])):]
}

func isPartOfTime(word string) bool {
	word = strings.TrimRight(word, ".:;!")
	_, isUnit := units[word]
	isNumber := strings.IndexAny(word, "0123456789") == 0
	isName := named(weekdays, word) >= 0 || named(months, word) >= 0 ||
		slices.Contains(weekdays, strings.TrimSuffix(word, "s"))
	isWord := slices.Contains(closers, word) || slices.Contains(unsupported, word) || zonePattern.MatchString(word)
	return isUnit || isNumber || isName || isWord
}

// MayHoldText reports whether a delay that Cut has found may end with words of the text, as in "in 1h 2 days left" or
// "in 20 minutes a second look". People write the parts of a delay from the largest unit down, and only
// the first with "a".
func MayHoldText(delay string) bool {
	var before time.Duration
	for _, m := range delayPartPattern.FindAllStringSubmatch(strings.ToLower(delay), -1) {
		unit, known := units[m[2]]
		if !known {
			continue
		}
		length := unit.elapsed + time.Duration(unit.days+30*unit.months)*24*time.Hour
		if before != 0 && (length >= before || m[1][0] == 'a') {
			return true
		}
		before = length
	}
	return false
}
