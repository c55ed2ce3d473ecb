package when

import (
	"slices"
	"strings"
	"time"
)

// The legacy grammar is that of release 0.6. It has a smaller vocabulary, so it treats "EOD report" as text where Cut
// treats "EOD" as part of the time. Scripts rely on it, so neither its words nor their meaning may change, which
// TestScriptsKeepTheirTimes in realnet/released checks. These patterns therefore don't use the macros in the terms map
// that might gain new words.

var (
	legacyOpeners = strings.Fields("at on the of and in a an every next this around @")

	legacyWordPattern = pattern(
		`^(?:\d|(?:utc|gmt)[+-]\d|[+-]\d\d:?\d\d$|(?:africa|america|asia|australia|europe|pacific)/)`,
		`^(?:today|tonight|tomorrow|yesterday|WEEKDAY|(?:sun|mon|tues|wednes|thurs|fri|satur|week)days?|MONTH)$`,
		`^(?:morning|afternoon|evening|night|noon|midnight|[ap]\.?m|o'clock|half)$`,
		`^`+legacyUnit+`$`,
		`^(?:utc|gmt|[bij]st|[ce]es?t|msk|ae[sd]t|[ecmp][sd]t)$`,
	)
	// legacyFormPattern is matched after the time of day and filler words have been removed.
	legacyFormPattern = pattern(
		`^(?:|today|tomorrow|yesterday|next week|(?:next )?WEEKDAY|\d{4}-\d\d-\d\d)$`,
		`^(?:WEEKDAY )?(?:`+nth+` MONTH|MONTH `+nth+`)(?: \d{4})?$`,
		`^(?:in )?(?:(?:\d+ ?|an? )`+legacyUnit+` ?)+$`,
		`^every (?:month `+nth+`|(?:week )?(?:(?:day|weekday|WEEKDAY)(?: |$))+)$`,
	)
	legacyTimestampPattern = pattern(`^(\d{4}-\d\d-\d\d)t`)
)

const legacyUnit = `(?:[smhdw]|secs?|seconds?|mins?|minutes?|hrs?|hours?|days?|weeks?|months?)`

// CutLegacy splits a line into its leading time and the remaining text, using the grammar of release 0.6.
func CutLegacy(line string) (at, text string) {
	if separatorPattern.MatchString(line) {
		return Cut(line)
	}
	first, _, _ := strings.Cut(line, "\n")
	end := 0
	for _, bounds := range wordPattern.FindAllStringIndex(first, -1) {
		word := strings.ToLower(line[bounds[0]:bounds[1]])
		if slices.Contains(legacyOpeners, word) {
			continue
		}
		isPart := legacyWordPattern().MatchString(strings.TrimRight(word, ".:;!"))
		if isPart || end == 0 {
			end = bounds[1]
		}
		if !isPart {
			break
		}
	}
	return strings.TrimSpace(line[:end]), textAfter(line, end)
}

// CheckLegacyEnd returns an *Error if a time that CutLegacy found might end with words that belong to the message text.
func CheckLegacyEnd(at string) error {
	if isDelayOutOfOrder(strings.ToLower(at)) {
		return ambiguousEndError(at)
	}
	return nil
}

// ParseLegacy parses a time phrase relative to now, using the grammar of release 0.6.
func ParseLegacy(text string, now time.Time) (Time, error) {
	p := newParser(text, now)
	t, err := p.read(text, p.parseLegacy)
	if err != nil {
		return Time{}, err
	}
	return t, nil
}

func (p *parser) parseLegacy(text string) (Time, error) {
	text = strings.ToLower(text)
	if instantPattern.MatchString(text) {
		return p.parseTimestamp(text)
	}
	text = " " + legacyTimestampPattern().ReplaceAllString(text, "$1 ") + " "
	if partPattern().MatchString(text) {
		return Time{}, p.unknownError()
	}
	text, err := p.extractTimeOfDay(text)
	if err != nil {
		return Time{}, err
	}
	text = withoutFillers(text)
	if !legacyFormPattern().MatchString(text) {
		return Time{}, p.unknownError()
	}
	return p.parseDayPart(text)
}

// AddsNothing reports whether the extra words in a time phrase leave its meaning the same as that of the shorter phrase
// in the legacy grammar, as with "in 2 hours from now" and "in 2 hours". It tests each day of the week, spread over a
// year, because "friday this week" is not always "friday".
func AddsNothing(at, legacyAt string, now time.Time) bool {
	const daysApart = 53
	isKnown := false
	for i := range len(weekdays) + 1 {
		then := now.AddDate(0, 0, -i*daysApart)
		p := newParser(at, then)
		t, err := p.read(at, p.parse)
		legacy := newParser(legacyAt, then)
		was, legacyErr := legacy.read(legacyAt, legacy.parseLegacy)
		isSame := causeOf(err) == causeOf(legacyErr) && t.At.Equal(was.At) && t.Every == was.Every
		if !isSame || p.hasZone || p.hasClock != legacy.hasClock {
			return false
		}
		isKnown = isKnown || err == nil
	}
	return isKnown
}
