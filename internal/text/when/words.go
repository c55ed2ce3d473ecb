package when

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"
)

// This file defines the vocabulary, and the rules that rewrite everyday phrases into the few forms that parse.go and
// repeat.go parse. realnet/web/page/parts/later/time_words.js has the same patterns, so they use only syntax that
// JavaScript also supports.

var (
	fillers  = strings.Fields("at on the of and")
	weekdays = strings.Fields("sunday monday tuesday wednesday thursday friday saturday")
	months   = strings.Fields("january february march april may june july august september october november december")
)

var numberWords = map[string]string{
	"one": "1", "two": "2", "three": "3", "four": "4", "five": "5", "six": "6", "seven": "7", "eight": "8",
	"nine": "9", "ten": "10", "eleven": "11", "twelve": "12", "fifteen": "15", "twenty": "20", "thirty": "30",
	"forty": "40", "forty-five": "45", "fifty": "50", "sixty": "60", "ninety": "90",
}

// terms maps the upper-case macros that patterns can use to their regular expressions.
var terms = map[string]string{
	"WEEKDAY": abbreviations(weekdays),
	"MONTH":   abbreviations(months),
	"PLURAL":  `(?:sun|mon|tues|wednes|thurs|fri|satur|week)days|weekends`,
	"NEAR":    `today|tonight|tom+or+ow|tmrw?|yesterday`,
	"DAY":     `NEAR|PLURAL|WEEKDAY|weds|weekday|weekend`,
	"NTH":     `\d\d?(?:st|nd|rd|th)`,
	"DATE":    `(?:NTH|\d\d?) (?:of )?MONTH|MONTH (?:the )?(?:NTH|\d\d?)|\d{4}-\d\d-\d\d|\d+/\d+(?:/\d+)?`,
	"CLOCK":   `\d\d?:\d\d(?::\d\d)?(?: ?[ap]m)?|\d\d?(?:\.?\d\d)? ?[ap]m|noon|midday|midnight|\d\d? o['’]?clock`,
	"PART":    `morning|afternoon|evening|night`,
	"NUMBER":  `forty-five|one|two|three|four|five|six|seven|eight|nine|ten|eleven|twelve|fifteen|twenty|thirty|forty|fifty|sixty|ninety`,
	"AMOUNT":  `\d[\d.]* ?|NUMBER |an? `,
	"HOURS":   `hours?|hrs?|h`,
	"LONG":    `days?|weeks?|months?|years?`,
	"UNIT":    `LONG|HOURS|minutes?|mins?|seconds?|secs?|[smdw]`,
	"OFTEN":   `daily|everyday|weekly|biweekly|fortnightly|monthly|quarterly|yearly|annually`,
	"REPEAT":  `every|each|OFTEN|PLURAL|DAY-DAY`,
	"RANGE":   `to|through|thru|till|until|or|&|[-–—]`,
	"REGION":  `africa|america|asia|atlantic|australia|europe|indian|pacific`,
	"OFFSET":  `(?:utc|gmt) ?[+-]\d\d?(?::?\d\d)?|[+-]\d\d:?\d\d`,
	"PERIOD":  `years?|quarter|fortnight|weekends?`,
	"VERB":    `ask|book|buy|call|check|email|feed|join|leave|meet|pay|pick|ping|post|remind|send|start|stretch|submit|take|tell|water`,
	"CLAUSE":  `to|about|the|please|i|we|VERB|\S+ (?:the|my|our|your)`,
	"PLACE":   `(?:(?:new|los|hong|sao|buenos|mexico) )?[a-z]+`,
	"ZONE":    `utc|gmt|[ecmp][sd]?t|eastern|central|mountain|pacific|[bijk]st|[ce]es?t|msk|sgt|hkt|(?:ae|nz)[sd]t`,
}

// abbreviations returns a regular expression for the prefixes that indexByPrefix accepts.
func abbreviations(names []string) string {
	var all []string
	for _, name := range names {
		for n := len(name); n >= 3; n-- {
			all = append(all, name[:n])
		}
	}
	return strings.Join(all, "|")
}

var termPattern = regexp.MustCompile(`[A-Z]{3,}`)

func expand(source string) string {
	return termPattern.ReplaceAllStringFunc(source, func(name string) string {
		return "(?:" + expand(terms[name]) + ")"
	})
}

// pattern returns a regular expression that matches any of the sources. It is compiled on first use, because most
// commands don't parse a time.
func pattern(sources ...string) func() *regexp.Regexp {
	return sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(expand(strings.Join(sources, "|"))) })
}

type rewrite struct {
	from func() *regexp.Regexp
	to   string
}

func rule(from, to string) rewrite { return rewrite{pattern(from), to} }

func applyRules(rules []rewrite, text string) string {
	for _, r := range rules {
		text = r.from().ReplaceAllString(text, r.to)
	}
	return text
}

// spellings are the rules applied before number words are replaced with digits.
var spellings = []rewrite{
	rule(`^ (\d{4}-\d\d-\d\d)t ?`, " ${1} "),
	rule(`([ap])\.m\b\.?`, "${1}m"),
	rule(`\b(WEEKDAY|MONTH)\. `, "${1} "),
	rule(` (?:tom+or+ow|tmrw?) `, " tomorrow "),
	rule(`([ -])weds\b`, "${1}wed"),
	rule(` midday `, " noon "),
	rule(` the first(?: day)? `, " the 1st "),
	rule(` each `, " every "),
	rule(` (?:week |work ?|working |business )day(s?) `, " weekday${1} "),
	rule(` in (?:about|around) `, " in "),
	rule(` (?:@ ?|(?:at )?around |at about )(\d|NUMBER|noon)`, " at ${1}"),
	rule(` (NUMBER) (fifteen|thirty|forty-five) `, " ${1}:${2} "),
}

// phrases are the rules applied after number words are replaced. Their input has a space at each end.
var phrases = []rewrite{
	rule(` (?:at )?(\d\d?) o['’]? ?clock `, " at ${1} "),
	rule(` (\d\d?)\.?(\d\d) ?([ap]m) `, " ${1}:${2}${3} "),

	rule(` in (\d+)h(\d\d) `, " in ${1}h ${2}m "),
	rule(` half an hour `, " 30m "),
	rule(` an hour and a half `, " 1h 30m "),
	rule(` (\d+)(?:\.5 ?HOURS| and a half HOURS| HOURS and a half) `, " ${1}h 30m "),
	rule(` (\d+)\.25 ?HOURS `, " ${1}h 15m "),
	rule(` (\d+)\.75 ?HOURS `, " ${1}h 45m "),
	rule(`([\d ]UNIT) (?:from now|later) `, "${1} "),

	rule(` [&+] `, " and "),
	rule(`(WEEKDAY)[&/]`, "${1} and "),
	rule(` (?:from )?(PLURAL|WEEKDAY)(?: ?[-–—] ?| (?:to|through|thru) )(PLURAL|WEEKDAY)\b`, " ${1}-${2}"),

	rule(` (?:tonight (?:at )?midnight|midnight tonight) `, " midnight "),
	rule(` tonight `, " this night "),
	rule(`(^| DAY) (\d\d?) (in the PART|at night|this PART) `, "${1} at ${2} ${3} "),
	rule(` (\S+day) (PART)s `, " ${1}s ${2} "),
	rule(` (DAY|DATE) (PART) `, " ${1} in the ${2} "),
	rule(` this (PART) `, " today in the ${1} "),
	rule(` every (PART) `, " every day in the ${1} "),
	rule(` at night `, " in the night "),

	rule(` (?:daily|everyday) `, " every day "),
	rule(` (week|month|year)ly `, " every ${1} "),
	rule(` annually `, " every year "),
	rule(` (?:fortnightly|every fortnight) `, " every 2 weeks "),
	rule(` (?:quarterly|every quarter) `, " every 3 months "),
	rule(` every other (LONG) `, " every 2 ${1} "),
	rule(` every other (WEEKDAY|weekend)\b`, " every 2 weeks ${1}"),
	rule(` (?:but not|but|excluding|except for) `, " except "),
	rule(` (?:(?:starting|beginning)(?: from)?|from) `, " starting "),
}

// wordOrders are the rules applied after the time of day and filler words have been removed.
var wordOrders = []rewrite{
	rule(`^(.*[a-z].*) (every (?:\d+ )?(?:week|month|year)s?)( starting .*|$)`, "${2} ${1}${3}"),
	rule(`^(PLURAL)`, "every ${1}"),
	rule(`([a-z]day|weekend)s\b`, "${1}"),
	rule(`^every (NTH)$`, "every month ${1}"),
	rule(`^every (DATE)$`, "every year ${1}"),
	rule(`(months?) last day`, "${1} 31"),
	rule(`^((?:this|next) week) (WEEKDAY)$`, "${2} ${1}"),
}

var (
	numberPattern      = pattern(`\bNUMBER\b`)
	numericDatePattern = pattern(` (?:(on|every) (\d\d?)/(\d\d?)|(\d\d?)[/.-](\d\d?)[/.-](\d{4})) `)
)

// normalize lower-cases text, applies the spelling and phrase rules, and adds a space at each end.
func normalize(text string) string {
	text = applyRules(spellings, " "+strings.ToLower(text)+" ")
	text = numberPattern().ReplaceAllStringFunc(text, func(word string) string { return numberWords[word] })
	return applyRules(phrases, numericDatePattern().ReplaceAllStringFunc(text, spellDate))
}

// spellDate rewrites a numeric date such as 25/12/2027 with the month's name, if the order of day and month is
// unambiguous.
func spellDate(date string) string {
	m := numericDatePattern().FindStringSubmatch(date)
	month := min(parseDigits(m[2]+m[4]), parseDigits(m[3]+m[5]))
	day := max(parseDigits(m[2]+m[4]), parseDigits(m[3]+m[5]))
	if month < 1 || month > len(months) || (day <= len(months) && day != month) {
		return date
	}
	return fmt.Sprintf(" %s %d %s %s ", m[1], day, months[month-1], m[6])
}

// indexByPrefix returns the index of the name that starts with word, or -1. word needs three letters, which is enough
// to distinguish all weekdays and all months.
func indexByPrefix(names []string, word string) int {
	return slices.IndexFunc(names, func(name string) bool { return len(word) >= 3 && strings.HasPrefix(name, word) })
}

// calendarDuration is a length of time, made up of calendar days, calendar months and elapsed time.
type calendarDuration struct {
	elapsed      time.Duration
	days, months int
}

var units = func() map[string]calendarDuration {
	byWord := map[string]calendarDuration{}
	for words, s := range map[string]calendarDuration{
		"s sec secs second seconds": {elapsed: time.Second},
		"m min mins minute minutes": {elapsed: time.Minute},
		"h hr hrs hour hours":       {elapsed: time.Hour},
		"d day days":                {days: 1},
		"w week weeks":              {days: 7},
		"month months":              {months: 1},
		"year years":                {months: 12},
	} {
		for word := range strings.FieldsSeq(words) {
			byWord[word] = s
		}
	}
	return byWord
}()

// partOfDay holds the default hour for a word such as "evening", and the range of hours that can be combined with that
// word.
type partOfDay struct{ defaultHour, first, last int }

var partsOfDay = map[string]partOfDay{
	"morning": {9, 0, 11}, "afternoon": {15, 12, 18}, "evening": {18, 16, 23}, "night": {20, 18, 23},
}
