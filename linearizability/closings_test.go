package linearizability

import (
	"bytes"
	"testing"
)

// An entry that closes a device frees its lease, and ends its session. It may share its position with a command.
func TestLogClosesADevice(t *testing.T) {
	for after, passes := range map[string]bool{
		"d3 login ann = 11 2 0 @14":                true,
		"d1 send bob m ! E_NO_SESSION @14":         true,
		"d1 send bob m = 11,12#1 @14":              false,
		"d3 login ann ! E_LOGGED_IN_ELSEWHERE @14": false,
	} {
		h := script(t, never0, annAndBob+after+"\nphase whole\ncut")
		h.Events = append(h.Events, Event{E: Entry, Op: OpLogout, Dev: "d1", Pos: 12})
		h.End(100)
		var file bytes.Buffer
		if err := h.Write(&file); err != nil {
			t.Fatal(err)
		}
		read, err := Read(&file)
		if err != nil {
			t.Fatal(err)
		}
		if r := Check(read, Options{}); (r.Verdict == Pass) != passes || r.Verdict == Unknown {
			t.Errorf("%s: %v", after, r)
		}
	}
}
