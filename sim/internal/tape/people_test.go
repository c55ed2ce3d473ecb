package tape

import "testing"

// A client, its account and its devices get one name. Texts of messages keep their words.
func TestWithNames(t *testing.T) {
	for text, want := range map[string]string{
		`c0 sends "Hi" to "u1"`:             `ada sends "Hi" to "bob"`,
		`u2: it closes c2.5, label "c2.5"`:  `cy: it closes cy.5, label "cy.5"`,
		`c26's guest u1000 at n1`:           `ada2's guest guest1 at n1`,
		`c1 sends "c0 \" u1, @u2" to "u0"`:  `bob sends "c0 \" u1, @cy" to "ada"`,
		`bot "u3000" writes to "u1,U0"`:     `bot "bot1" writes to "bob,ADA"`,
		`token c01234, abc0 and c0ffee`:     `token c01234, abc0 and c0ffee`,
		`the accounts "bob", "u0" and "u1"`: `the accounts "bob", "ada" and "u1"`,
	} {
		if got := WithNames(text); got != want {
			t.Errorf("%s became %s, want %s", text, got, want)
		}
	}
}

// A tape knows people by their devices, also if an id is cut short, and by the numbers of their accounts.
func TestNamed(t *testing.T) {
	recorded := &Tape{}
	recorded.NameDevice("0123456789abcdef", "c1.2")
	NameAccount(recorded, 3, "u0")
	NameAccount(recorded, 4, "u1")
	NameAccount(recorded, 9, "u1")
	for text, want := range map[string]string{
		"0123456789abcdef, 0123456789ab and 01234567…": "bob.2, bob.2 and bob.2",
		`accounts 3 and 7 say "account 3"`:             `ada and account 7 say "account 3"`,
		"account 4, and u0 (account 3)":                "bob (account 4), and ada (account 3)",
	} {
		if got := Named(recorded, text); got != want {
			t.Errorf("%s became %s, want %s", text, got, want)
		}
	}
}
