package linearizability

import (
	"strings"
	"testing"
)

// A finding says who saw what, what they should have seen, and which call that contradicts.
func TestFindingNamesPeopleAndMessages(t *testing.T) {
	const (
		expected = `, but at that point the latest message is "hi" by ann (message 1)`
		witness  = `; ann sends "hi", which is stored as message 1 (call 7)`
	)
	for call, want := range map[string]string{
		"bob page ann = 0":    "bob sees no messages (call 9)" + expected + witness,
		"bob send ann ho = 1": `bob sends "ho", which is stored as message 1 (call 9)` + expected + witness,
		"bob page ann = 1 1:ho": "bob sees a history that ends at message 1 (call 9)" +
			`, but at that point message 1 is "hi" by ann instead of "ho" by ann` + witness,
		"ann edit bob 1 ho =; ann send bob x = 2; bob page ann = 2 1:hi 2:x": `bob sees a history that ends at message 2 ` +
			`(call 13), but at that point message 1 is "ho" (edited) by ann instead of "hi" by ann; ` +
			`ann changes message 1 to "ho" (call 9)`,
	} {
		got := Check(shorthand("ann send bob hi = 1; "+call), Options{NoAudits: true}).Findings[0].Text
		if strings.TrimPrefix(got, "the conversation of ann and bob: ") != want {
			t.Errorf("%s:\ngot  %s\nwant %s", call, got, want)
		}
	}
}
