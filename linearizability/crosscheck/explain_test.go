package crosscheck

import (
	"strings"
	"testing"
)

// An explanation says who saw what, and what they should have seen.
func TestExplanationNamesPeopleAndMessages(t *testing.T) {
	const expected = `, but at that point the latest message is "hi" by ann (message 1)`
	for call, want := range map[string]string{
		"bob page ann = 1 1:hi": "",
		"bob page ann = 0":      "bob sees no messages" + expected,
		"bob send ann ho = 1":   `bob sends "ho", which is stored as message 1` + expected,
		"bob page ann = 1 1:ho": "bob sees a history that ends at message 1" + expected +
			`: number 1 is "ho" by ann instead of "hi" by ann`,
	} {
		got := Check(script("ann send bob hi = 1; "+call), Options{}).Explanation()
		if strings.TrimPrefix(got, "the conversation of ann and bob: ") != want {
			t.Errorf("%s: got %q, want %q", call, got, want)
		}
	}
}

// The text of a finding appears in JSON and piped output, so it keeps its released wording.
func TestFindingKeepsItsWording(t *testing.T) {
	r := Check(script("ann send bob hi = 1; bob page ann = 0"), Options{})
	if !strings.HasSuffix(r.String(), "of bob reads 0 messages, and that the last is number 0") {
		t.Error(r)
	}
}
