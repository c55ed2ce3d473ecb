package client

import (
	"parley/core/replica"
	"parley/realnet/internal/words"
)

// SearchMatches lists the parts of a text that the words of a search find, so that a program can highlight them. Each
// part is text[part[0]:part[1]]. They are in order, and do not touch. A search whose words are not valid finds none.
func SearchMatches(q replica.Search, text string) (parts [][2]int) {
	query, err := words.ParseQuery(q.Words, q.Forgiving)
	if err != nil {
		return nil
	}
	for _, span := range query.WithAliases(q.Aliases).Matches(text) {
		parts = append(parts, [2]int{span.Start, span.End})
	}
	return parts
}
