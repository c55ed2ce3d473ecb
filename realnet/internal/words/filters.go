package words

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

// Filters is a search as a person has typed it, taken apart. The zero value of a field is no filter.
type Filters struct {
	Words string // all that is no filter
	From  string // a name
	In    string // a name or a #room
	Since int64  // the first millisecond that is searched, counted from 1970
	Until int64  // the first one that is not

	With, Without  replica.Traits
	NotFrom, NotIn string // as From and In, one on each line
}

// filterPattern matches a phrase in quotes, which is no filter, or a filter: its minus, its key and its value. A space
// may follow the colon only before what is plainly a value, so "From: the team" stays words.
func filterPattern(keys, valuesAfterSpace string) *regexp.Regexp {
	return regexp.MustCompile(`(?i)"[^"]*"?|(?:^|[\s\pZ])(-?)(` + keys + `):` +
		`("[^"]*"?| [@#][^\s\pZ"]+| \d{4}[-/][^\s\pZ"]+| (?:` + valuesAfterSpace + `)\b|[^\s\pZ"]+)`)
}

var (
	exactFilters = filterPattern("from|in|before|after", "me|today|yesterday")
	// The last five keys are Slack's, and only get an error. The page's query.js has this list too.
	forgivingFilters = filterPattern("from|in|before|after|on|during|has|is|hasmy|to|with|creator|type",
		"me|today|yesterday|link|file|thread")
	wideSigns = strings.NewReplacer("：", ":", "＠", "@", "＃", "#", "－", "-", "−", "-")
)

// CutFilters takes from:, in:, before: and after: out of a search, and out of a forgiving one also on:, during:, has:,
// is:, -from: and -in:. me is the name of who searches, and now has their time zone. Its errors are for that person.
func CutFilters(text, me string, now time.Time, forgiving bool) (Filters, error) {
	var f Filters
	pattern := exactFilters
	plain := keyboardSigns.Replace(text)
	kept := ""
	end := 0
	if forgiving {
		pattern = forgivingFilters
		plain = wideSigns.Replace(plain)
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
			err = fmt.Errorf("%s: cannot exclude, so leave out the - before it", key)
		case given[key] != "":
			err = fmt.Errorf("%s: is there twice, and a search takes one", key)
		default:
			err = f.set(key, value, me, now)
			given[key] = value
		}
		if err != nil {
			return Filters{}, err
		}
		kept += plain[end:at[0]] + " "
		end = at[1]
	}
	if f.Until != 0 && f.Since >= f.Until {
		return Filters{}, noDayError(given)
	}
	f.Words = text
	if end > 0 {
		f.Words = strings.Join(strings.Fields(kept+plain[end:]), " ")
	}
	return f, nil
}

func noDayError(given map[string]string) error {
	if given["on"]+given["during"] != "" {
		return errors.New("no day fits all the dates of this search: leave one out")
	}
	return fmt.Errorf("no day is after %s and before %s: neither filter includes its own day",
		given["after"], given["before"])
}

var traits = map[string]replica.Traits{
	"has:link": replica.HasLink, "has:file": replica.HasFile, "has:attachment": replica.HasFile,
	"is:thread": replica.IsThread,
}

func (f *Filters) setTrait(filter string, excludes bool) error {
	switch trait := traits[strings.TrimSuffix(strings.ToLower(filter), "s")]; {
	case trait == 0:
		return fmt.Errorf("%s is no filter in Parley, which has from:, in:, before:, after:, on:, during:, has:link, "+
			"has:file and is:thread. To find this text, put it in quotes", filter)
	case excludes:
		f.Without |= trait
	default:
		f.With |= trait
	}
	if f.With&f.Without != 0 {
		return fmt.Errorf("%s is there with and without a -: leave one out", filter)
	}
	return nil
}

func (f *Filters) set(key, value, me string, now time.Time) error {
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
	err := named.set(key, value, me, time.Time{})
	f.NotFrom = strings.Trim(f.NotFrom+"\n"+named.From, "\n")
	f.NotIn = strings.Trim(f.NotIn+"\n"+named.In, "\n")
	return err
}

// setDates narrows the dates, so the order of filters does not matter.
func (f *Filters) setDates(key, value string, now time.Time) error {
	first, next, ok := period(strings.ToLower(value), now)
	if !ok && (key == "on" || key == "during") {
		first, next, ok = presentPeriod(strings.ToLower(value), now)
	}
	if !ok {
		return fmt.Errorf("%s: needs a date, not %q. Write it as 2026-03-14, 2026-03, yesterday, friday or march",
			key, value)
	}
	since := startOf(first, now.Location())
	until := startOf(next, now.Location())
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

// presentPeriod is period for the words week, month and year. A week begins on Monday.
func presentPeriod(text string, now time.Time) (first, next time.Time, ok bool) {
	switch text {
	case "week":
		first, _, ok = period("monday", now)
		return first, first.AddDate(0, 0, 7), ok
	case "month":
		return period(now.Format("2006-1"), now)
	case "year":
		return period(now.Format("2006"), now)
	}
	return first, next, false
}

// period reads a day, a month or a year. It gives the first day and the one that follows the last, as dates in UTC. A
// weekday or a month without a year is the latest one that has begun. 3/4/2026 is refused, because countries read it
// differently.
func period(text string, now time.Time) (first, next time.Time, ok bool) {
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

// startOf is the first millisecond of a day in a time zone. It is above 0, which would be no filter.
func startOf(day time.Time, zone *time.Location) int64 {
	t := time.Date(day.Year(), day.Month(), day.Day(), 0, 0, 0, 0, zone)
	if t.Day() != day.Day() { // summer time has begun at midnight, and the day at one
		_, t = t.ZoneBounds()
	}
	return max(t.UnixMilli(), 1)
}
