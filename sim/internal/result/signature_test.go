package result

import (
	"fmt"
	"testing"

	"parley/sim/internal/tape"
)

// Two failures of one kind have the same signature, whatever their IDs, numbers and names. Other failures don't.
func TestSignatures(t *testing.T) {
	same := [][2]string{
		{"n1 commits entry 78 of term 2, on 1 of 3 disks", "n3 commits entry 5 of term 11, on 2 of 5 disks"},
		{`number 3 of device e3ad3ef0 was answered "E_A" at 5`, `number 41 of device 01ab was answered "" at 17`},
		{"c3 at 7 got event 9: gap", "c0 at 71 got event 91: gap"},
	}
	for _, s := range same {
		if a, b := RuleOf("x", s[0]), RuleOf("x", s[1]); a != b {
			t.Errorf("%q and %q", a, b)
		}
	}
	state := "clients are stuck although all faults have ended: c%d waits, logged in: %t, with %d commands"
	if a, b := RuleOf("liveness", fmt.Sprintf(state, 1, true, 3)),
		RuleOf("liveness", fmt.Sprintf(state, 2, false, 4)); a != b {
		t.Errorf("%q and %q", a, b)
	}
	for text, want := range map[string]tape.Who{"n3: entry c1 is lost": {Kind: 'n', N: 3},
		"entry 4 of c12's, at n1": {Kind: 'c', N: 12}, "nobody leads": {}, "": {}} {
		if got := tape.FirstNamed(text); got != want {
			t.Errorf("%q names %v first, want %v", text, got, want)
		}
	}
	for _, s := range [][2]string{
		{"n1 commits entry 78 of term 2, on 1 of 3 disks", "n1 commits entry 78, which nobody began to save"},
		{"two leaders in term 3: n1 and n2", "n1 votes for n2 and n3 in term 3"},
	} {
		if a, b := RuleOf("x", s[0]), RuleOf("x", s[1]); a == b {
			t.Errorf("%q for both %q and %q", a, s[0], s[1])
		}
	}
}
