package event

import "testing"

// A warning of the servers has no account as its author, and is still not from the room itself.
func TestAuthor(t *testing.T) {
	for want, e := range map[string]Event{
		"system": {Members: [2]uint64{0, 7}, Names: [2]string{"#parley", "system"}},
		"cy":     {Members: [2]uint64{0, 7}, Names: [2]string{"#parley", "cy"}, From: 3},
		"ada":    {Members: [2]uint64{1, 2}, Names: [2]string{"ada", "bob"}, From: 1},
		"bob":    {Members: [2]uint64{1, 2}, Names: [2]string{"ada", "bob"}, From: 2},
	} {
		if got := e.Author(); got != want {
			t.Errorf("%+v is from %q, want %q", e, got, want)
		}
	}
}
