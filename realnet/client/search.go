package client

import (
	"time"

	"parley/core/replica"
	"parley/realnet/internal/words"
)

// ParseSearch makes a query of what a person has typed, such as "deploy from:@ada in:#ops after:yesterday". me is the name that
// from:me stands for, and days are those of now's time zone. An error says what is wrong with a filter, in words for that person.
//
// A server of version 0.2 knows no filters: Ask then gives a NotAppliedError of E_OLDER_SERVER.
func ParseSearch(text, me string, now time.Time) (replica.Search, error) {
	f, err := words.CutFilters(text, me, now)
	return replica.Search{Words: f.Words, In: f.In, From: f.From, Since: f.Since, Until: f.Until}, err
}
