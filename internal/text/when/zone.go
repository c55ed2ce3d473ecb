package when

import (
	"fmt"
	"regexp"
	"strings"
	"time"

	"parley/internal/sys/tzdb"
)

// zoneWords lists each zone's IANA name followed by its aliases. An alias that is valid only in summer or in winter
// includes its offset in hours. CST and IST are omitted because each is used on several continents.
var zoneWords = []string{
	"UTC utc gmt",
	"America/New_York et eastern est=-5 edt=-4",
	"America/Chicago ct central cdt=-5",
	"America/Denver mt mountain mst=-7 mdt=-6",
	"America/Los_Angeles pt pacific pst=-8 pdt=-7",
	"Europe/London uk bst=1",
	"Europe/Berlin german cet=1 cest=2",
	"Europe/Athens eet=2 eest=3",
	"Europe/Moscow msk",
	"Asia/Kolkata india",
	"Asia/Singapore sgt",
	"Asia/Hong_Kong hkt",
	"Asia/Shanghai china",
	"Asia/Seoul kst",
	"Asia/Tokyo japan jst",
	"Australia/Sydney aest=10 aedt=11",
	"Pacific/Auckland nzst=12 nzdt=13",
}

// zonePattern finds a zone, which is never the first word. Its groups are an IANA name, a place before "time", and
// an abbreviation.
var zonePattern = pattern(`(?i) (?:in )?\(?(?:(REGION/[a-z_/-]+)|OFFSET|(PLACE) time|(ZONE))\)? `)

var (
	wordStartPattern = regexp.MustCompile(`(?:^|[/_-])[a-z]`)
	offsetPattern    = regexp.MustCompile(`([+-])(\d\d?):?(\d\d)?\)? $`)
	nearDayPattern   = pattern(`\b(?:NEAR|this PART)\b`)
)

// extractZone returns the text without its time zone, and switches the parser to that zone.
func (p *parser) extractZone(text string) (string, error) {
	m := zonePattern().FindStringSubmatch(text + " ")
	if m == nil {
		return text, nil
	}
	zone, hours := zoneNamed(m[1] + m[2] + m[3])
	if offset := offsetPattern.FindStringSubmatch(m[0]); offset != nil {
		zone = fixedZone(offset[1], parseDigits(offset[2]), parseDigits(offset[3]))
	}
	switch {
	case zone == nil && m[3] != "":
		return "", p.ambiguousError("several time zones are called "+m[3], zoneExamples)
	case zone == nil:
		return "", &Error{Unknown, fmt.Sprintf("%q is not a recognised time", p.typed), zoneExamples}
	}
	there := p.now.In(zone)
	if !dayOf(there).Equal(p.today) && nearDayPattern().MatchString(strings.ToLower(text)) {
		return "", p.ambiguousError(there.Format("it is Monday in that time zone"), zoneExamples)
	}
	p.now = there
	p.today = dayOf(there)
	p.hasZone = true
	p.zoneHours = hours
	return strings.TrimSpace(strings.Replace(text+" ", m[0], " ", 1)), nil
}

// zoneNamed looks up a zone by an alias in zoneWords, its IANA name or its city. hours is the offset that the name
// implies, if any.
func zoneNamed(name string) (_ *time.Location, hours string) {
	lower := strings.ToLower(name)
	for _, line := range zoneWords {
		words := strings.Fields(line)
		for _, word := range words[1:] {
			if word, hours, _ := strings.Cut(word, "="); word == lower {
				zone, _ := tzdb.Load(words[0])
				return zone, hours
			}
		}
	}
	capitalize := func(name string) string { return wordStartPattern.ReplaceAllStringFunc(name, strings.ToUpper) }
	candidates := []string{capitalize(lower), name} // most names have a capital letter at the start of each word
	if !strings.Contains(name, "/") {
		candidates = nil
		for region := range strings.SplitSeq(terms["REGION"], "|") {
			candidates = append(candidates, capitalize(region+"/"+strings.ReplaceAll(lower, " ", "_")))
		}
	}
	for _, candidate := range candidates {
		if zone, err := tzdb.Load(candidate); err == nil {
			return zone, ""
		}
	}
	return nil, ""
}

// fixedZone returns an unnamed zone with the given offset, or nil if the offset is out of range.
func fixedZone(sign string, hours, minutes int) *time.Location {
	if hours > 14 || minutes > 59 {
		return nil
	}
	return time.FixedZone("", parseDigits(sign+"1")*(hours*3600+minutes*60))
}

// checkZone rejects a zone that is inconsistent with the result. For example, "PST" in July could mean local time or an
// hour later.
func (p *parser) checkZone(t Time) error {
	zone := t.At.Location()
	switch {
	case p.hasZone && !p.hasClock:
		return &Error{Unknown, fmt.Sprintf("%q has a time zone, but no time of day", p.typed), zoneExamples}
	case p.zoneHours != "" && parseDigits(p.zoneHours)*3600 != offsetAt(t.At, zone):
		return p.ambiguousError(fmt.Sprintf("%s uses another offset on that date", zone),
			fmt.Sprintf(`"%s %s"`, t.At.Format("Monday 15:04"), zone))
	case t.Repeats() && p.hasZone && t.Every.Zone == "":
		return p.ambiguousError("an offset does not say when daylight saving time begins", `"every day 9:00 Europe/Berlin"`)
	}
	return nil
}
