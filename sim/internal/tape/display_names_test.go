package tape

import "testing"

// A recording maps account numbers and device IDs, including truncated ones, to users' names.
func TestNamed(t *testing.T) {
	recorded := &Tape{}
	recorded.NameDevice("0123456789abcdef", "c1.2")
	RecordAccountName(recorded, 3, "u0")
	RecordAccountName(recorded, 4, "u1")
	RecordAccountName(recorded, 9, "u1")
	for text, want := range map[string]string{
		"0123456789abcdef, 0123456789ab and 01234567…": "bob.2, bob.2 and bob.2",
		`accounts 3 and 7 say "account 3"`:             `ada and account 7 say "account 3"`,
		"account 4, and u0 (account 3)":                "bob (account 4), and ada (account 3)",
	} {
		if got := WithDisplayNames(recorded, text); got != want {
			t.Errorf("%s became %s, want %s", text, got, want)
		}
	}
}
