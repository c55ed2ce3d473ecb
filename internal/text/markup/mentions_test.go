//go:build slow || nightly

package markup

import (
	"testing"

	"parley/internal/testing/mentiontest"
)

// The server's word decides whether a message mentions its reader. Without it, the page guesses as the terminal does.
func TestPageReadsMentions(t *testing.T) {
	var mentionsReader func(mentiontest.ReceiveCase) bool
	pageFunction(t, &mentionsReader, `(r) => mentionsReader(
		{body: r.Body, author: r.Own ? 1 : 2, notice: r.Notice, mention: r.Told ? 'MENTION_' + r.Told.toUpperCase() : undefined},
		{uid: 1, name: 'ada'}, !r.Direct, r.QuotesMe)`)
	for _, r := range mentiontest.ReceiveCases {
		if got := mentionsReader(r); got != r.Mentions {
			t.Errorf("%+v: the page says %t", r, got)
		}
	}
}
