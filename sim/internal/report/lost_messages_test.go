package report

import (
	"testing"

	lin "parley/linearizability"
)

// A loss, a missing message, a stale read and a duplicate each get their own description.
func TestLossesInWords(t *testing.T) {
	send := func(at, seq uint64) completedCall {
		return completedCall{lin.Event{Op: lin.OpSend, Dev: "a", Body: "Hi", T: at},
			lin.Event{Conv: []uint64{1, 2}, Seq: seq, T: at + 1}}
	}
	page := func(at uint64, texts ...string) completedCall {
		x := completedCall{lin.Event{Op: lin.OpHistory, Dev: "b", Conv: []uint64{1, 2}, T: at},
			lin.Event{Last: uint64(len(texts)), T: at + 1}}
		for i, text := range texts {
			x.response.Rows = append(x.response.Rows, lin.Row{Seq: uint64(i + 1), Body: text})
		}
		return x
	}
	for want, pages := range map[string][]completedCall{
		"": {page(1), page(5, "Hi")},
		`ada's message "Hi" was acknowledged and then lost`:                                  {page(5, "Other")},
		`ada's message "Hi" was acknowledged but is missing when bob reads the conversation`: {page(5)},
		`bob read the conversation without "Hi", which had already been acknowledged`:        {page(5), page(7, "Hi")},
		`ada's message "Hi" was sent once but appears twice`:                                 {page(5, "Hi", "Hi")},
	} {
		l := messageLog{sends: []completedCall{send(2, 1)}, historyReads: pages, sendsByText: map[string]int{"Hi": 1},
			deviceOwners: map[string]string{"a": "ada", "b": "bob"}}
		if got := l.describeLoss(0); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
