package client

import (
	"time"

	"parley/core/replica"
	"parley/realnet/internal/words"
)

// ParseSearch makes a query of what a person has typed, such as "deploy from:@ada in:#ops after:yesterday". me is the
// name that from:me stands for, and days are those of now's time zone. An error says what is wrong with a filter, in
// words for that person.
//
// A server of version 0.2 knows no filters: Ask then gives a NotAppliedError of E_OLDER_SERVER.
func ParseSearch(text, me string, now time.Time) (replica.Search, error) {
	return parseSearch(text, me, now, false)
}

// ParseForgivingSearch is ParseSearch as the page does it. It sets Search.Forgiving, also knows on:, during:, has:link,
// has:file, is:thread, -from: and -in:, and refuses Slack's other filters. Servers up to version 0.4 give
// E_OLDER_SERVER, and those of 0.5 do so for the last two.
func ParseForgivingSearch(text, me string, now time.Time) (replica.Search, error) {
	return parseSearch(text, me, now, true)
}

func parseSearch(text, me string, now time.Time, forgiving bool) (replica.Search, error) {
	f, err := words.CutFilters(text, me, now, forgiving)
	return replica.Search{
		Words: f.Words, In: f.In, From: f.From, Since: f.Since, Until: f.Until,
		Forgiving: forgiving, With: f.With, Without: f.Without, NotFrom: f.NotFrom, NotIn: f.NotIn,
	}, err
}
