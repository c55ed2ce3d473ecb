package when

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"
)

var (
	wordPattern      = regexp.MustCompile(`[^\s\v\x{85}\pZ,]+`) // splits words in the same way as Parse
	gapPattern       = regexp.MustCompile(`^,?[\s\pZ]?`)
	separatorPattern = regexp.MustCompile(`^([^\n]*?)(?:^| )--(?: |\n|$)`)
	delayPartPattern = regexp.MustCompile(`(\d+ *|\ban? +)([a-z]+)`)

	fromNowPattern      = regexp.MustCompile(`(?i),? +from +now$`)
	afterFromNowPattern = regexp.MustCompile(`(?i)^ +(?:on|onwards?|until|till)(?:[\s,.:;!]|$)`)

	// openers are words that can be part of a time but can't end one.
	openers = slices.Concat(fillers, strings.Fields("in a an every next this around @"))

	// partOfTimePattern matches words that count as part of the time wherever they appear.
	partOfTimePattern = pattern(
		`^(?:\d|(?:utc|gmt)[+-]\d|[+-]\d\d:?\d\d$|REGION/)`,
		`^(?:NEAR|PLURAL|WEEKDAY|weds|weekday|DAY(?:[-–—/&]DAY)+|MONTH)$`,
		`^(?:PART|noon|midnight|[ap]m|o'clock|half)$`,
		`^(?:[smdw]|secs?|seconds?|mins?|minutes?|HOURS|days?|weeks?|months?)$`,
		`^(?:utc|gmt|[bij]st|[ce]es?t|msk|ae[sd]t|[ecmp][sd]t)$`,
	)
)

// Other words continue a time only in certain contexts. Elsewhere they start the text, as "to" does in "tomorrow to
// call Bob". These patterns are matched against the words of a line, with ‸ inserted before the word being tested. The
// time extends to the end of the match, excluding any trailing capture group, which acts as a lookahead.
var (
	continuationPattern = pattern(
		`^ (?:on |at )?‸(?:OFTEN|each|weekends|midday|@CLOCK|@\d\d?|NUMBER (?:[ap]m|o['’]?clock)) `,
		` ‸OFTEN (to |(?:at|on|starting) (?:(?:at|on|from|in|the|next|this) )*(?:DAY|MONTH|CLOCK|NUMBER|LONG|first|last|\d\S*|DAY-DAY) )`,
		` (?:DAY|DAY\S*-DAY) ‸(?:RANGE|\+|/|plus) (?:on |next |this )?DAY `,
		` ‸[&+] DAY `,
		` ‸(?:\((?:ZONE|OFFSET|REGION/\S+)\)|ZONE (?:at |on |@)?(?:CLOCK|DAY)) `,
		` CLOCK ‸RANGE (?:at )?CLOCK `,
		` (?:CLOCK|PART) ‸(?:to|through|thru|till|until) (?:DATE|last PART) `,
		` (?:DATE|\d{4}) ‸RANGE (?:DATE|NTH) `,
		` MONTH (?:NTH|\d\d?) ‸RANGE \d\d? `,
		` ‸(?:at )?(?:a )?quarter (?:past|to) ((?:\d\S*|NUMBER|CLOCK) )`,
		` (?:at \d\d?|NUMBER) ‸(?:fifteen|twenty|thirty|forty|forty-five|fifty|o['’]? ?clock) `,
		` \d\d? ‸o['’]? ?clock `,
		` (?:in|every|each|and) ‸(?:about |around )?(?:\d[\d.]*|NUMBER|an?|half an) ?(?:and a half )?UNIT `,
		`(?:^ (?:on |at )?(?:next|this)| every| each| other) ‸PERIOD `,
		`(?: DATE|^ on the NTH) (?:.* )?(?:next|this) ‸year | (?:sat|sun)\S* (?:.* )?next ‸weekend `,
		`(?:^ (?:at )?(?:CLOCK|\d\d?)| WEEKDAY) (?:next|this) ‸PERIOD ((?:CLAUSE|at \S+|on DAY|CLOCK|DAY) |$)`,
		` on ‸weekends | REPEAT .*and ‸weekends? `,
		` (?:WEEKDAY|weekday|weekend|DAY-DAY) ‸(?:mornings|afternoons|evenings|nights) `,
		`^ (?:every|each) ‸(?:other|first|third|fourth|last) | (?:every|each) ‸(?:work ?|working |business )days? `,
		` (?:every|each) ‸(?:other|first|third|fourth|last) ((?:DAY\S*|UNIT|PERIOD|PART|MONTH|of|and|work\S*|business) |$)`,
		` ‸(?:each (?:other )?(?:UNIT|DAY|MONTH|PART|\d\S*|NUMBER)|(?:work ?|working |business )days) `,
		`(?:^| (?:every|each) (?:\S+ )?months?| monthly) (?:on )?the ‸(?:first|last) | of ‸last LONG `,
		` every (?:\S+ )?months? (?:(?:at|on|the|CLOCK|at \d\d?) )*‸last day `,
		` REPEAT .*‸(?:except|excluding|unless)(?: for| on)? \S+ `,
		` REPEAT .*‸(?:but|but not|not|without|apart from|other than|skip|skipping) (?:on )?DAY `,
		` REPEAT .*‸(?:starting|beginning|until|till|through|ending) (?:(?:from|on|in|the|next|this) )*(?:DAY|MONTH|LONG|\d\S*) `,
		` REPEAT .*‸from (?:(?:the|next|this) )*(?:DAY|MONTH|LONG|DATE|CLOCK|\d\S\S+|\d\d? (?:UNIT|RANGE)) `,
		` REPEAT .*‸for (?:the next )?AMOUNT(?:LONG|times) `,
		` \d*UNIT ‸(?:ago|earlier|from now|(?:from|after|before) (?:next |this |the )?(?:DAY|DATE)) `,
		`^ AMOUNT(?:UNIT) ‸(?:before|after|later) `,
		` WEEKDAY ‸(?:after next|last week) `,
		` ‸[+-]\d+ ?UNIT `,
		` (?:@?CLOCK|(?:at |@)\d\d?|at NUMBER|PART|tonight) (?:.* )?‸\(?(?:ZONE(?: time)?|OFFSET|REGION/\S+)\)? `,
		`^ (?:at )?CLOCK ‸[-–—∙·] (?:DAY|DATE) `,
	)
	// clockContinuationPattern applies only if the time doesn't have a time of day yet.
	clockContinuationPattern = pattern(
		` ‸(?:after|before|by|from|between|until|till|about|[-–—]) (?:CLOCK|\d\d? (?:RANGE|and) \d\S*) `,
		` ‸(?:midday|lunchtime|eod|cob|(?:by )?end of (?:the )?day|(?:early|late) (?:in the )?PART) `,
		` (?:at|around|@) ‸(?:NUMBER|midday|about (?:\d\S*|NUMBER|noon)) `,
		` ‸(?:@CLOCK|@\d\d?|NUMBER (?:[ap]m|o['’]?clock)) `,
	)
	placePattern    = pattern(`‸(PLACE) time `)
	hasClockPattern = pattern(` (?:@?CLOCK|at (?:\d\d?|NUMBER)|AMOUNT(?:HOURS|minutes?|mins?|m)|\d+h\d+m) `)

	// textPattern matches phrases that start the text even though they could continue a time: "7:00 wake time" is not
	// in Pacific/Wake.
	textPattern = pattern(
		`‸(?:wake|easter|christmas|reunion|midway|north|south|west|act|yap) time `,
		`‸PLACE time (?:track(?:ing|er)|sheets?|off|zones?|reports?|logs?|entry|entries|management|series|slots?|limits?) `,
		` (?:CLOCK|DAY|DATE|\d\d?) the ‸(?:midday|weekends) `,
		`‸OFTEN to do (?:lists?|items?|review) `,
		`‸(?:ct (?:scans?|results?)|pt (?:sessions?|appointments?|exercises?)|et (?:al|cetera)) `,
		`^ in (?:AMOUNT(?:HOURS|minutes?|mins?|m) ?)+ ‸(?:earlier|before|after) `,
		`(?:^ in (?:AMOUNT(?:HOURS|minutes?|mins?|m) ?)+| (?:today|tomorrow) (?:at )?CLOCK) (?:on |in )?‸(?:NUMBER UNIT|weekends|DAY(?:[-–—/&]DAY)+|(?:work ?|working |business )days) `,
	)
	// A zone word starts the text, as in "9:00 Central station", unless the following words match afterZonePattern.
	zoneWordPattern  = pattern(`‸(?:eastern|central|mountain|pacific) \S`)
	afterZonePattern = pattern(`‸\S+ (?:time|standard|daylight|CLAUSE|(?:at |on |@|next |this )?(?:CLOCK|DAY|DATE)|at \d\d?|every|each|OFTEN|meeting|stand-?up) `)
)

// Cut splits a line into its leading time and the remaining text, which is preserved byte for byte. The time ends at a
// -- in the first line, or else after the last word that can be part of a time. As a result, a mistake in the time is
// rejected by Parse instead of becoming part of the text.
func Cut(line string) (at, text string) {
	if m := separatorPattern.FindStringSubmatch(line); m != nil {
		return strings.TrimSpace(m[1]), line[len(m[0]):]
	}
	first, _, _ := strings.Cut(line, "\n")
	bounds := wordPattern.FindAllStringIndex(first, 2*maxTimeWords)
	words := strings.Fields(patternText(first))
	end := 0
	for i := 0; i < min(len(bounds), len(words)); i++ {
		n, isText := countContinuingWords(words, i)
		switch {
		case n > 0:
			i = min(i+n, len(bounds)) - 1
		case slices.Contains(openers, strings.ToLower(line[bounds[i][0]:bounds[i][1]])):
			continue
		case isText || !partOfTimePattern().MatchString(words[i]):
			return cutAt(line, cmp.Or(end, bounds[i][1]))
		}
		end = bounds[i][1]
	}
	return cutAt(line, end)
}

// cutAt splits a line after the last word that can belong to its time. After a delay, "from now on" is text.
func cutAt(line string, end int) (at, text string) {
	if afterFromNowPattern.MatchString(line[end:]) && !strings.Contains(patternText(line[:end]), " every ") {
		end -= len(fromNowPattern.FindString(line[:end]))
	}
	return strings.TrimSpace(line[:end]), textAfter(line, end)
}

func textAfter(line string, end int) string { return line[end+len(gapPattern.FindString(line[end:])):] }

// patternText normalises text for pattern matching: words are lower-cased, stripped of trailing punctuation and
// surrounded by single spaces.
func patternText(text string) string {
	words := wordPattern.FindAllString(strings.ToLower(text), -1)
	for i, word := range words {
		word = cmp.Or(strings.TrimRight(word, ".:;!"), word)
		words[i] = strings.NewReplacer("a.m", "am", "p.m", "pm", "‸", "^").Replace(word)
	}
	return " " + strings.Join(words, " ") + " "
}

// countContinuingWords returns how many words, starting at words[i], continue the preceding time phrase. isText reports
// that the message text starts at words[i], even if that word is usually part of a time.
func countContinuingWords(words []string, i int) (n int, isText bool) {
	before := strings.Join(slices.Concat([]string{""}, words[:i], []string{""}), " ")
	text := before + "‸" + strings.Join(words[i:min(len(words), i+maxTimeWords)], " ") + " "
	if textPattern().MatchString(text) || (zoneWordPattern().MatchString(text) && !afterZonePattern().MatchString(text)) {
		return 0, true
	}
	m := continuationPattern().FindStringSubmatch(text)
	if m == nil && i > 0 && !hasClockPattern().MatchString(before) {
		m = clockContinuationPattern().FindStringSubmatch(text)
	}
	if place := placePattern().FindStringSubmatch(text); m == nil && place != nil && i > 0 {
		if zone, _ := zoneNamed(place[1]); zone != nil {
			m = place[:1]
		}
	}
	if m == nil {
		return 0, false
	}
	_, taken, _ := strings.Cut(strings.TrimSuffix(m[0], strings.Join(m[1:], "")), "‸")
	return len(strings.Fields(taken)), false
}

// These patterns match times whose last words could instead start the text: "2pm PT call", "5pm on the 3rd floor".
var (
	zoneOrTextPattern = pattern(` (?:[cmp]t|eastern|central|mountain|pacific) $`)
	dayOrTextPattern  = pattern(` the NTH $`)
	hasMonthPattern   = pattern(` (?:MONTH|REPEAT) `)

	// weakEndPattern matches endings that are unambiguous only if clearEndPattern also matches: "9:00 Berlin time call
	// Bob", but not "9:00 Berlin time capsule".
	weakEndPattern  = pattern(` (?:CLOCK|at \d\d?) (?:(?:NEAR|WEEKDAY) )?(?:PLACE time|OFTEN|weekends|(?:work ?|working |business )days) $`)
	clearEndPattern = pattern(
		` (?:ZONE|in PLACE) time ‸`,
		` OFTEN ‸to VERB `,
		` (?:time|weekends|\S*days) ‸CLAUSE `,
		`‸ ?$`,
	)
)

// CheckEnd returns an *Error if a time that Cut found without a -- might end with words that belong to the text.
func CheckEnd(at, text string) error {
	words := patternText(at)
	mayBeDay := dayOrTextPattern().MatchString(words) && !hasMonthPattern().MatchString(words)
	isWeak := weakEndPattern().MatchString(words) && !clearEndPattern().MatchString(words+"‸"+patternText(text)[1:])
	if mayBeDay || isWeak || zoneOrTextPattern().MatchString(words) || isDelayOutOfOrder(words) {
		return ambiguousEndError(at)
	}
	return nil
}

func ambiguousEndError(at string) error {
	return &Error{Ambiguous, fmt.Sprintf("%q is ambiguous: its last words may belong to the text", at), lineExamples}
}

// isDelayOutOfOrder detects delays that have absorbed part of the text, such as "in 1h 2 days left" and "in 20 minutes
// a second look". A real delay lists its units from largest to smallest, and uses "a" only for the first.
func isDelayOutOfOrder(delay string) bool {
	var before time.Duration
	for _, m := range delayPartPattern.FindAllStringSubmatch(delay, -1) {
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
