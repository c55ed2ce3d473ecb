package e2e

import (
	"path/filepath"
	"strings"
	"testing"

	"parley/internal/terminal/exit"
	"parley/internal/terminal/render"
	"parley/internal/testing/tier"
	"parley/realnet/operator"
)

// A person is asked before a guest reads a room, and before a private room loses its last reader. No changes nothing.
func TestGuestsAndLastReadersAreAskedAbout(t *testing.T) {
	tier.Slow(t)
	r := administered(t, "gil")
	_, err := operator.UpgradeCluster(t.Context(), r.nodes[0].home)
	ok(t, err)
	r.says(exit.OK, "", "ada", "", "user", "role", "gil", "guest")
	r.says(exit.OK, "", "ada", "", "room", "create", "board", "--private")
	ada := func(args ...string) *sitter { return sit(t, filepath.Join(r.dir, "ada"), nil, args...) }
	for _, args := range [][]string{{"room", "invite", "board", "gil"}, {"room", "leave", "board"}} {
		s := ada(args...)
		s.see("[y/N]")
		s.press("n\n")
		r.ends(s, exit.No)
	}
	s := ada()
	s.see("logged in as ada")
	s.press("\\leave #board\r")
	s.see("Leave it?")
	s.press("n\r")
	s.see("nothing was changed")
	s.press("\\invite #board gil\r")
	s.see("Add the guest?")
	s.press("y\r")
	s.see("To undo")
}

// Before line mode asks whether to delete the account, it names what that leaves behind.
func TestLineModeWarnsBeforeDeletion(t *testing.T) {
	tier.Slow(t)
	s := newInProcess(t).sit("ada")
	s.answer("shows all commands", `\delete`)
	if screen := s.see(render.AskDelete); !strings.Contains(screen, "no other owner: #ops") {
		t.Errorf("the screen has no warning: %q", screen)
	}
}
