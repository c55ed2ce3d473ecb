package linearizability

import (
	"strings"
	"testing"
)

// The visualisation shows user names and texts, and marks the faults.
func TestPictureHasNamesAndFaults(t *testing.T) {
	h := shorthand("ann send bob m1 = 1")
	for i := range h.Events {
		if e := &h.Events[i]; e.Body == "m1" {
			e.Body = "account 1"
		}
	}
	h.Events = append(h.Events, Event{E: Fault, T: 2, Until: 5, Kind: "crash", On: "n1"})
	var page strings.Builder
	if err := Check(h, Options{Rename: strings.ToUpper}).HTML(&page); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{`ANN sends \"account 1\", which is stored as message 1 (call`,
		"the conversation of ANN and BOB", "crash of N1"} {
		if !strings.Contains(page.String(), want) {
			t.Errorf("the picture lacks %s", want)
		}
	}
}
