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

// Piped tables keep their columns, so further annotations go only to a terminal and into JSON.
func TestListsInPipesHaveNoNewMarks(t *testing.T) {
	tier.Slow(t)
	r := newRemote(t, 1, false)
	as := func(name, line, want string) string { return r.says(exit.OK, want, name, "", strings.Fields(line)...) }
	for _, name := range []string{"ada", "gil", "lea"} {
		r.says(exit.OK, "", name, "a password\n", "join", "--name", name, "--password-stdin", r.invitation().String())
	}
	_, err := operator.Operate(t.Context(), r.nodes[0].home, chat.SetRole{Name: "ada", Admin: true})
	ok(t, err)
	for _, line := range []string{
		"lea room create ops", "lea room invite ops gil", "lea room invite ops ada", "lea room owners-only ops on",
		"lea send ada hi", "lea edit ada 1 ho", "ada report lea 1",
		"lea send gil hello", "gil report lea 1", "lea edit gil 1 goodbye", "lea send gil --file main_test.go",
		"ada room auto-join ops on", "ada bot create echo", "ada user role gil guest --rooms ops",
		"ada user suspend lea",
	} {
		name, line, _ := strings.Cut(line, " ")
		as(name, line, "")
	}
	as("ada", "reports", "edited before this report")
	for _, list := range []struct{ line, mark, inJSON string }{
		{"room members ops", "gil (guest)", `"guest":true`},
		{"room members ops", "(suspended)", `"suspended":true`},
		{"room info ops", "lea (suspended)", `"suspended_owners":["lea"]`},
		{"room info ops", "(1 guest)", `"guests":1`},
		{"room list", "(1 guest)", `"guests":1`},
		{"room list", "only owners", `"owners_only":true`},
		{"room list --mine", "auto-join", `"auto_join":true`},
		{"user list", "files", `"file_bytes":`},
		{"bot list", "token given to ada", `"token_holder":"ada"`},
	} {
		if piped := as("ada", list.line, ""); strings.Contains(piped, list.mark) {
			t.Errorf("%s has %q in a pipe:\n%s", list.line, list.mark, piped)
			continue
		}
		as("ada", list.line+" --json", list.inJSON)
		s := sit(t, filepath.Join(r.dir, "ada"), nil, strings.Fields(list.line)...)
		s.see(list.mark)
		r.ends(s, exit.OK)
	}
}
