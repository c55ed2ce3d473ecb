package e2e

import (
	"path/filepath"
	"strings"
	"testing"

	"parley/core/chat"
	"parley/internal/terminal/exit"
	"parley/internal/testing/tier"
	"parley/realnet/operator"
)

// An imported person is marked in lists, and for whoever writes to them, until the account is claimed.
// Scripts see no mark.
func TestUnclaimedPeopleAreMarked(t *testing.T) {
	tier.Slow(t)
	r := newRemote(t, 1, false)
	r.says(exit.OK, "", "ada", "a password\n", "join", "--name", "ada", "--password-stdin", r.invitation().String())
	ada := func(line, want string) string { return r.says(exit.OK, want, "ada", "", strings.Fields(line)...) }
	operate := func(cmd chat.Command) {
		_, err := operator.Operate(t.Context(), r.nodes[0].home, cmd)
		ok(t, err)
	}
	operate(chat.ImportAccount{Source: "U1", Name: "cy", Role: chat.AsMember})
	ada("room create den", "")
	ada("room invite den cy", "")
	onScreen := func(line, want string) {
		s := sit(t, filepath.Join(r.dir, "ada"), nil, strings.Fields(line)...)
		s.see(want)
		r.ends(s, exit.OK)
	}
	onScreen("people cy", "cy  member  not here yet")
	onScreen("room members den", "cy (not here yet)")
	ada("people cy", "cy  member  offline")
	ada("room members den", "\ncy\n")
	ada("list", "ada\ncy\n")

	const note = "cy has not signed in yet"
	onScreen("send cy hello", note)
	s := sit(t, filepath.Join(r.dir, "ada"), nil)
	s.see("logged in as ada")
	s.press("@cy\r")
	s.see(note)
	s.see("[@cy]")
	s.press("\x04")
	r.ends(s, exit.OK)

	forScripts := func() string { return ada("people cy --json", "") + ada("room members den --json", "") }
	before := forScripts()
	operate(chat.SetPassword{Name: "cy", Hash: "hash"})
	onScreen("people cy", "cy  member  offline")
	if after := forScripts(); after != before {
		t.Errorf("the JSON changed from\n%sto\n%s", before, after)
	}
}
