package when

import (
	"cmp"
	"regexp"
	"strings"
	"time"

	"parley/core/chat"
)

// A reminder's time can also follow its text, as in "to water the plants in 2 hours". The text may then contain the
// rest of the time, or another time, so these patterns look for anything that the user could have meant as one.

const maxTimeWords = 20

var (
	quotedPattern    = regexp.MustCompile(`(?s)^["“](.+)["”],?\s+([^"”]+)$`)
	leadPattern      = regexp.MustCompile(`(?i)^\s*(?:to\s+)?`)
	textEndPattern   = regexp.MustCompile(`(?:\s+[-–—])?[\s,]*$`)
	adjectivePattern = pattern(`^ OFTEN $`)

	// badStartPattern matches a time whose first word belongs to the text: "turn it on tomorrow", "rest for a week".
	badStartPattern = pattern(
		`^ (?:and|of|&|\+|the (?:DAY|MONTH|CLOCK|OFTEN|next|every|at|on|in)) `,
		`^ (?:on|at|in) (?:on|at|in|every|each|next|this|NEAR|OFTEN) `,
	)
	bareDelayPattern = pattern(`^ (?:half )?AMOUNT(?:and a half )?UNIT(?:\b|\d)`)

	anotherTimePattern = pattern(
		` (?:NEAR|(?:on|next|this|last) (?:DAY|DATE)|(?:next|this|last) (?:LONG|PART)|in the PART) `,
		` (?:(?:at|around) CLOCK|@ ?CLOCK|in (?:\S+ ){1,3}LONG|in (?:half )?AMOUNT(?:UNIT)|on the NTH of) `,
		` (?:every|each) (?:other|\d\S*|NUMBER|UNIT|DAY\S*|MONTH|PART|first|third|fourth|last|quarter|fortnight) `,
		`^ (?:every|(?:in|at|on) \d\S*|DAY|DATE|CLOCK) `,
		` (?:DAY|CLOCK|DATE(?: \d{4})?|AMOUNT(?:LONG)|OFTEN|\(?(?:ZONE|OFFSET|REGION/\S+)\)?|NTH|\d+[.-]\d+[.-]\d{4})(?: [-–—])? $`,
		` (?:(?:at|on|around|@) ?(?:\d\S*|NUMBER)|(?:in|of|next) (?:MONTH|\d{4})|MONTH (?:\S+(?:st|nd|rd|th)|\d{4})) $`,
		` (?:by|before|after|till?|until|from|since|last|past|for|within|between|through|thru|to|of|the|an?|than) $`,
		` (?:and|or|&|except|but|not|other|each|every|next|early|late|half|first|second|third|fourth|\S*\d ?[-–—]) $`,
		` (?:\S*\d ?MONTH|in PLACE time) $`,
	)
	dayMentionPattern    = pattern(` (?:(?:sun|mon|tues|wednes|thurs|fri|satur)day|PLURAL|DATE|in MONTH|on the (?:first|last|\S+(?:st|nd|rd|th))) `)
	clockMentionPattern  = pattern(` (?:CLOCK|at (?:\d\d?|NUMBER)) `)
	repeatMentionPattern = pattern(`^ OFTEN `)

	// A number at the end of the text may belong to the time, unless the time clearly begins after it.
	lastNumberPattern = pattern(` (?:\d\d?|20\d\d) $`)
	clearStartPattern = pattern(`^ (?:every|each|on|in (?:\d\S*|NUMBER|an?|half)|at (?:\d\S*|NUMBER|noon)) `)
)

// Split separates a reminder's time from its text. A line that starts with a time is split as by Cut. Otherwise the
// time may come last, in which case a leading "to" and surrounding quotes are removed from the text. If the line has no
// time, at is the result of Cut, which Parse rejects. Any error is an *Error that explains why the split is ambiguous.
func Split(line string, now time.Time) (at, text string, _ error) {
	at, text = Cut(line)
	if text == "" || separatorPattern.MatchString(line) {
		return at, text, nil
	}
	p, _, err := read(at, now, chat.Repeat{})
	isAdjective := adjectivePattern().MatchString(patternText(at)) // as in "weekly report on friday"
	isIncomplete := isAdjective || (p.impliesDay && mentionsDay(text))
	if causeOf(err) != Unknown && !isIncomplete {
		return at, text, CheckEnd(at, text)
	}
	if last, before, doubt := cutTrailingTime(line, now); last != "" {
		return last, before, doubt
	}
	if isIncomplete {
		return at, text, ambiguousEndError(at)
	}
	return at, text, nil
}

func mentionsDay(text string) bool { return dayMentionPattern().MatchString(patternText(text)) }

// cutTrailingTime finds the longest valid time at the end of a line. If the text before it may contain part of that
// time, or if the time is recognised but invalid, doubt explains why. at is "" if the line doesn't end with a time.
func cutTrailingTime(line string, now time.Time) (at, text string, doubt error) {
	line = line[len(leadPattern.FindString(line)):]
	if m := quotedPattern.FindStringSubmatch(line); m != nil && LooksLikeTime(m[2], now) {
		return strings.TrimSpace(m[2]), m[1], nil
	}
	words := wordPattern.FindAllStringIndex(line, -1)
	for i := max(1, len(words)-maxTimeWords); i < len(words); i++ {
		before := line[:words[i][0]]
		last := strings.TrimSpace(line[len(before):])
		p, t, err := read(last, now, chat.Repeat{})
		if causeOf(err) == Unknown || startsInText(last) {
			continue
		}
		isWhole := err == nil || causeOf(err) == Past || Interpretations(last, now) != nil
		if isWhole && !p.isUncertainAfter(before, t) {
			return last, textEndPattern.ReplaceAllString(before, ""), nil
		}
		if at == "" {
			at = last
			text = before
			doubt = cmp.Or(err, p.ambiguousError("the text before it may contain part of the time", lineExamples))
		}
		if isWhole {
			break
		}
	}
	return at, text, doubt
}

func startsInText(at string) bool {
	words := patternText(at)
	isLength := bareDelayPattern().MatchString(words) && !strings.Contains(words, " from now ")
	return isLength || badStartPattern().MatchString(words)
}

// isUncertainAfter reports whether the text that precedes a parsed time may itself contain part of that time, which
// makes the split ambiguous.
func (p *parser) isUncertainAfter(text string, t Time) bool {
	words := patternText(text)
	switch {
	case (!p.hasDay || p.impliesDay) && mentionsDay(text),
		!p.hasClock && clockMentionPattern().MatchString(words),
		lastNumberPattern().MatchString(words) && !clearStartPattern().MatchString(patternText(p.typed)),
		!t.Repeats() && repeatMentionPattern().MatchString(words):
		return true
	}
	return anotherTimePattern().MatchString(words)
}

// LooksLikeTime reports whether Parse recognises every word of text, even if it rejects the resulting time.
func LooksLikeTime(text string, now time.Time) bool {
	_, err := Parse(text, now)
	return causeOf(err) != Unknown
}
