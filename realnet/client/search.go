package client

import (
	"time"

	"parley/core/replica"
	"parley/realnet/internal/searchtext"
)

// ParseSearch parses a search that a user typed, such as "deploy from:@ada in:#ops after:yesterday". me is the user
// name that from:me refers to, and dates use the time zone of now. Errors describe the invalid filter and can be shown
// to the user.
func ParseSearch(text, me string, now time.Time) (replica.Search, error) {
	return parseSearch(text, me, now, false)
}

// ParseForgivingSearch is the variant of ParseSearch that the web app uses. It sets Search.Forgiving, also accepts on:,
// during:, has:link, has:file, is:thread, -from: and -in:, and rejects Slack's other filters.
func ParseForgivingSearch(text, me string, now time.Time) (replica.Search, error) {
	return parseSearch(text, me, now, true)
}

func parseSearch(text, me string, now time.Time, forgiving bool) (replica.Search, error) {
	f, err := searchtext.ExtractFilters(text, me, now, forgiving)
	return replica.Search{
		Words: f.Words, In: f.In, From: f.From, Since: f.Since, Until: f.Until,
		Forgiving: forgiving, With: f.With, Without: f.Without, NotFrom: f.NotFrom, NotIn: f.NotIn,
	}, err
}

// SearchMatches returns the byte ranges of text that match the words of a search, for highlighting. Each match is
// text[part[0]:part[1]]. The ranges are sorted, and neither overlap nor touch. An invalid search has no matches.
func SearchMatches(q replica.Search, text string) (parts [][2]int) {
	query, err := searchtext.ParseQuery(q.Words, q.Forgiving)
	if err != nil {
		return nil
	}
	for _, span := range query.WithAliases(q.Aliases).Matches(text) {
		parts = append(parts, [2]int{span.Start, span.End})
	}
	return parts
}
