package searchtext

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"parley/core/replica"
)

// Filters is a user's search, split into its words and its filters. A field's zero value means that the filter is
// unset.
type Filters struct {
	Words string // the search text without the filters
	From  string // an account name
	In    string // an account name or a #room
	Since int64  // inclusive start of the date range, in Unix milliseconds
	Until int64  // exclusive end of the date range

	With, Without  replica.MessageTraits
	NotFrom, NotIn string // exclusions in the format of From and In, one per line
}

// filterPattern returns a pattern that matches either a quoted phrase, which is never a filter, or a filter, capturing
// its minus sign, key and value. A space may follow the colon only before an unambiguous value, so "From: the team" is
// treated as words.
func filterPattern(keys, valuesAfterSpace string) *regexp.Regexp {
	return regexp.MustCompile(`(?i)"[^"]*"?|(?:^|[\s\pZ])(-?)(` + keys + `):` +
		`("[^"]*"?| [@#][^\s\pZ"]+| \d{4}[-/][^\s\pZ"]+| (?:` + valuesAfterSpace + `)\b|[^\s\pZ"]+)`)
}

var (
	exactFilters = filterPattern("from|in|before|after", "me|today|yesterday")
	// The last five keys are Slack filters, which are recognised only to report an error. The web app's query.js has
	// the same list.
	forgivingFilters = filterPattern("from|in|before|after|on|during|has|is|hasmy|to|with|creator|type",
		"me|today|yesterday|link|file|thread")
	fullWidthReplacer = strings.NewReplacer("：", ":", "＠", "@", "＃", "#", "－", "-", "−", "-")
)

// ExtractFilters extracts the from:, in:, before: and after: filters from a search. If forgiving is true, it also
// extracts on:, during:, has:, is:, -from: and -in:. me is the searching user's name, and now must be in that user's
// time zone. Errors are worded for the user.
func ExtractFilters(text, me string, now time.Time, forgiving bool) (Filters, error) {
	var f Filters
	pattern := exactFilters
	plain := quoteReplacer.Replace(text)
	var kept strings.Builder
	end := 0
	if forgiving {
		pattern = forgivingFilters
		plain = fullWidthReplacer.Replace(plain)
	}
	given := map[string]string{}
	for _, at := range pattern.FindAllStringSubmatchIndex(plain, -1) {
		if at[4] < 0 {
			continue
		}
		key := strings.ToLower(plain[at[4]:at[5]])
		value := strings.Trim(plain[at[6]:at[7]], `" `)
		var err error
		switch excludes := at[2] < at[3]; {
		case !slices.Contains([]string{"from", "in", "before", "after", "on", "during"}, key):
			err = f.setTrait(key+":"+value, excludes)
		case excludes && forgiving && (key == "from" || key == "in"):
			err = f.exclude(key, value, me)
		case excludes:
			err = fmt.Errorf("%s: cannot be negated, so remove the - before it", key)
		case given[key] != "":
			err = fmt.Errorf("%s: can be used only once in a search", key)
		default:
			err = f.setFilter(key, value, me, now)
			given[key] = value
		}
		if err != nil {
			return Filters{}, err
		}
		kept.WriteString(plain[end:at[0]] + " ")
		end = at[1]
	}
	if f.Until != 0 && f.Since >= f.Until {
		return Filters{}, emptyDateRangeError(given)
	}
	f.Words = text
	if end > 0 {
		f.Words = strings.Join(strings.Fields(kept.String()+plain[end:]), " ")
	}
	return f, nil
}

func emptyDateRangeError(given map[string]string) error {
	if given["on"]+given["during"] != "" {
		return errors.New("no day matches all the dates in this search; remove one of them")
	}
	return fmt.Errorf("no day is after %s and before %s: neither filter includes its own day",
		given["after"], given["before"])
}

var traitFilters = map[string]replica.MessageTraits{
	"has:link": replica.HasLink, "has:file": replica.HasFile, "has:attachment": replica.HasFile,
	"is:thread": replica.IsThread,
}

func (f *Filters) setTrait(filter string, excludes bool) error {
	switch trait := traitFilters[strings.TrimSuffix(strings.ToLower(filter), "s")]; {
	case trait == 0:
		return fmt.Errorf("%s is not a filter. Parley supports from:, in:, before:, after:, on:, during:, has:link, "+
			"has:file and is:thread. To find this text, put it in quotes", filter)
	case excludes:
		f.Without |= trait
	default:
		f.With |= trait
	}
	if f.With&f.Without != 0 {
		return fmt.Errorf("%s is both included and excluded; remove one of them", filter)
	}
	return nil
}

func (f *Filters) setFilter(key, value, me string, now time.Time) error {
	if strings.EqualFold(value, "me") && (key == "from" || key == "in") {
		value = "@" + me
	}
	name, isPerson := strings.CutPrefix(value, "@")
	switch key {
	case "from":
		f.From = name
		if name == "" || name[0] == '#' {
			return errors.New("from: needs a person, as in from:@ada or from:me")
		}
	case "in":
		f.In = name
		if !isPerson {
			f.In = "#" + strings.TrimPrefix(name, "#")
		}
		if f.In == "" || f.In == "#" {
			return errors.New("in: needs a room or a person, as in in:#ops or in:@bob")
		}
	default:
		return f.setDates(key, value, now)
	}
	return nil
}

func (f *Filters) exclude(key, value, me string) error {
	var named Filters
	err := named.setFilter(key, value, me, time.Time{})
	f.NotFrom = strings.Trim(f.NotFrom+"\n"+named.From, "\n")
	f.NotIn = strings.Trim(f.NotIn+"\n"+named.In, "\n")
	return err
}

// setDates intersects the date range with that of a filter, so the order of filters doesn't matter.
func (f *Filters) setDates(key, value string, now time.Time) error {
	first, next, ok := parsePeriod(strings.ToLower(value), now)
	if !ok && (key == "on" || key == "during") {
		first, next, ok = parseCurrentPeriod(strings.ToLower(value), now)
	}
	if !ok {
		return fmt.Errorf("%q is not a date; use a value such as %s:2026-03-14, %[2]s:2026-03, %[2]s:yesterday or %[2]s:friday",
			value, key)
	}
	since := startOfDayMs(first, now.Location())
	until := startOfDayMs(next, now.Location())
	switch key {
	case "before":
		until = since
		since = 0
	case "after":
		since = until
		until = f.Until
	}
	f.Since = max(f.Since, since)
	f.Until = min(cmp.Or(f.Until, until), until)
	return nil
}

// parseCurrentPeriod is like parsePeriod, but parses "week", "month" and "year" as the current one. A week begins on
// Monday.
func parseCurrentPeriod(text string, now time.Time) (first, next time.Time, ok bool) {
	switch text {
	case "week":
		first, _, ok = parsePeriod("monday", now)
		return first, first.AddDate(0, 0, 7), ok
	case "month":
		return parsePeriod(now.Format("2006-1"), now)
	case "year":
		return parsePeriod(now.Format("2006"), now)
	}
	return first, next, false
}

// parsePeriod parses a day, month or year, and returns its first day and the day after its last, as UTC dates. A
// weekday, or a month without a year, means the most recent one that has begun. A date such as 3/4/2026 is rejected,
// because its meaning varies between countries.
func parsePeriod(text string, now time.Time) (first, next time.Time, ok bool) {
	today := time.Date(now.Year(), now.Month(), now.Day(), 0, 0, 0, 0, time.UTC)
	isCalled := func(name string) bool { return strings.EqualFold(text, name) || strings.EqualFold(text, name[:3]) }
	for back := range 12 {
		day := today.AddDate(0, 0, -back)
		month := today.AddDate(0, -back, 1-today.Day())
		isRelativeName := (back == 0 && text == "today") || (back == 1 && text == "yesterday")
		if isCalled(day.Weekday().String()) || isRelativeName {
			return day, day.AddDate(0, 0, 1), true
		}
		if isCalled(month.Month().String()) {
			return month, month.AddDate(0, 1, 0), true
		}
	}
	text = strings.ReplaceAll(text, "/", "-")
	if day, err := time.Parse("2006-1-2", text); err == nil {
		return day, day.AddDate(0, 0, 1), true
	}
	if month, err := time.Parse("2006-1", text); err == nil {
		return month, month.AddDate(0, 1, 0), true
	}
	year, err := time.Parse("2006", text)
	return year, year.AddDate(1, 0, 0), err == nil
}

// startOfDayMs returns the start of a day in the given time zone, in Unix milliseconds. The result is at least 1,
// because 0 means that a filter is unset.
func startOfDayMs(day time.Time, zone *time.Location) int64 {
	t := time.Date(day.Year(), day.Month(), day.Day(), 0, 0, 0, 0, zone)
	if t.Day() != day.Day() { // daylight saving time began at midnight, so the day starts at 01:00
		_, t = t.ZoneBounds()
	}
	return max(t.UnixMilli(), 1)
}
