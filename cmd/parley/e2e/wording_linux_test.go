package e2e

import (
	"strings"
	"testing"

	"parley/internal/terminal/exit"
	"parley/internal/testing/tier"
)

// Confirmations, notes, errors and hints have the same wording at a terminal and in a pipe.
func TestOneWording(t *testing.T) {
	tier.Slow(t)
	p := newInProcess(t)
	for line, code := range map[string]int{
		"whoami": exit.OK, "pins ada": exit.OK, "star #ops": exit.OK, "retention": exit.OK, "later": exit.OK,
		"history": exit.Usage, "list --limit x": exit.Usage, "send nobody hi": exit.NoSuch, "bot create x": exit.Refused,
	} {
		stdout, stderr := p.as("ada", code, line)
		terminal := p.sit("ada", strings.Fields(line+" --color never")...)
		terminal.see(strings.ReplaceAll(stdout+stderr, "\n", "\r\n"))
	}
}

// At a terminal, a list without matches says so.
func TestListWithoutMatches(t *testing.T) {
	tier.Slow(t)
	p := newInProcess(t)
	p.sit("ada", "list", "z").see("No matching users.")
	line := p.sit("ada")
	line.see("logged in as ada")
	line.press("\\list a*\r")
	line.see("Wildcards are not supported")
}
