package client

import (
	"parley/core/replica"
	"parley/realnet/internal/searchtext"
)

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
