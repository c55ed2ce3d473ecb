package e2e

import (
	"encoding/json"
	"path/filepath"
	"strings"
	"testing"

	"parley/core/chat"
	"parley/internal/terminal/exit"
	"parley/internal/testing/tier"
	"parley/realnet/operator"
)

// administered is a cluster of one with the administrator ada, and whoever else is named.
func administered(t *testing.T, others ...string) *remote {
	r := newRemote(t, 1, true)
	for _, name := range append(others, "ada") {
		r.says(exit.OK, "", name, "", "join", "--name", name, r.invitation().String())
	}
	if _, err := operator.Operate(t.Context(), r.nodes[0].home, chat.SetRole{Name: "ada", Admin: true}); err != nil {
		t.Fatal(err)
	}
	return r
}

// A person is asked before a namesake gets a message, a room or a role, and no means that it gets nothing. A script is
// warned, and goes on.
func TestNamesakeIsAskedAbout(t *testing.T) {
	tier.Slow(t)
	r := administered(t, "kim")
	const warning = "kim is a new account"
	holder := "kim"
	replace := func(by string) {
		r.says(exit.OK, "", holder, "", "delete-account", "--yes")
		r.says(exit.OK, "", by, "", "join", "--name", "kim", r.invitation().String())
		holder = by
	}
	ada := func(args ...string) *sitter { return sitAt(t, parley(t, filepath.Join(r.dir, "ada"), nil, args...)) }
	r.says(exit.OK, "", "ada", "", "room", "create", "board", "--private")
	replace("stranger")
	r.says(exit.OK, "", "stranger", "", "send", "ada", "it is me")

	for _, line := range []string{
		"send kim secret", "room invite board kim", "room role board kim owner", "user role kim admin",
	} {
		s := ada(strings.Fields(line)...)
		s.see(warning)
		s.see("[y/N]")
		s.press("n\n")
		r.ends(s, exit.No)
	}
	s := ada()
	s.see("logged in as ada")
	for _, line := range []string{"@kim secret", `\send kim secret`, `\invite #board kim`} {
		s.press(line + "\r")
		s.see("the new account? [y/N]")
		s.press("typed ahead\r")
		s.see("treated as no")
	}
	s.press("\x04")
	r.ends(s, exit.OK)
	if got := r.says(exit.OK, "", holder, "", "history", "ada") + r.says(exit.OK, "", holder, "", "room", "list") +
		r.says(exit.OK, "", holder, "", "whoami"); strings.Contains(got, "secret") || strings.Contains(got, "board") ||
		strings.Contains(got, "admin") {
		t.Fatalf("the stranger sees:\n%s", got)
	}

	// Yes is meant for the account that was asked about.
	for _, line := range []string{"send kim secret", "room invite board kim"} {
		s := ada(strings.Fields(line)...)
		s.see("[y/N]")
		replace(holder + "2")
		s.press("y\n")
		r.ends(s, exit.NoSuch)
	}
	r.says(exit.OK, "", holder, "", "read")
	r.says(exit.NoSuch, "", holder, "", "room", "members", "board")

	r.says(exit.OK, warning, "ada", "", "room", "invite", "board", "kim")
	r.says(exit.OK, `"recreated":"`, "ada", "", "room", "role", "board", "kim", "owner", "--json")
	r.says(exit.OK, warning, "ada", "", "user", "role", "kim", "admin")

	s = ada()
	s.see("logged in as ada")
	s.press("@kim who are you?\r")
	s.see("the new account? [y/N]")
	s.press("y\r")
	s.see("S[kim] who are you?")
	s.press("\x04")
	r.ends(s, exit.OK)
	r.ends(ada("send", "kim", "nobody asks any more"), exit.OK)
}

// Administrators list and revoke invites, and members do neither.
func TestAdministratorListsAndRevokesInvites(t *testing.T) {
	tier.Slow(t)
	r := administered(t, "bob")
	if _, err := operator.UpgradeCluster(t.Context(), r.nodes[0].home); err != nil {
		t.Fatal(err)
	}
	var made struct{ ID, Invite string }
	if err := json.Unmarshal(
		[]byte(r.says(exit.OK, "", "ada", "", "invite", "--uses", "2", "--json")), &made,
	); err != nil || made.ID == "" {
		t.Fatalf("%+v, %v", made, err)
	}
	r.says(exit.OK, made.ID+"  uses left 2      ends in 7d         member        by ada", "ada", "", "invite", "list")
	r.says(exit.Refused, "only administrators", "bob", "", "invite", "list")
	r.says(exit.Refused, "only administrators", "bob", "", "invite", "revoke", made.ID)
	r.says(exit.OK, `"state":"revoked","id":"`+made.ID, "ada", "", "invite", "revoke", made.ID, "--json")
	r.says(exit.NoSuch, "parley invite list", "ada", "", "invite", "revoke", made.Invite)
	r.says(exit.Refused, "been revoked", "eve", "", "join", "--name", "eve", made.Invite)
}
