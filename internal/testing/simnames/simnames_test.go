package simnames

import "testing"

// A client, its account and its devices get one name. Texts of messages keep their words.
func TestReplace(t *testing.T) {
	for text, want := range map[string]string{
		`c0 sends "Hi" to "u1"`:             `ada sends "Hi" to "bob"`,
		`u2: it closes c2.5, label "c2.5"`:  `cy: it closes cy.5, label "cy.5"`,
		`c26's guest u1000 at n1`:           `ada2's guest guest1 at n1`,
		`c1 sends "c0 \" u1, @u2" to "u0"`:  `bob sends "c0 \" u1, @cy" to "ada"`,
		`bot "u3000" writes to "u1,U0"`:     `bot "bot1" writes to "bob,ADA"`,
		`token c01234, abc0 and c0ffee`:     `token c01234, abc0 and c0ffee`,
		`the accounts "bob", "u0" and "u1"`: `the accounts "bob", "ada" and "u1"`,
	} {
		if got := Replace(text); got != want {
			t.Errorf("%s became %s, want %s", text, got, want)
		}
	}
}
