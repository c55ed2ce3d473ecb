package e2e

import (
	"bufio"
	"strings"
	"testing"

	"parley/internal/testing/mailtest"
	"parley/internal/testing/proctest"
	"parley/internal/testing/tier"
)

// At a terminal, mail set and mail test say what they are waiting for, and succeed once the relay responds. Only
// mail set warns of links to a loopback address.
func TestMailCommandsShowProgress(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	release := make(chan struct{}, 1)
	relay := mailtest.Start(t, mailtest.Options{Respond: func(command, _ string) (int, string) {
		if command == "MAIL" {
			select {
			case <-release:
			case <-t.Context().Done():
			}
		}
		return 0, ""
	}})
	m := startMailTeam(t, 1, relay.Next)
	const progress = "n1: waiting for the relay to accept the sender. Giving up after 1 minute (see --wait)."
	for _, args := range [][]string{relay.SetArgs(), {"mail", "test", "user@example.test"}} {
		screen, terminal := proctest.OpenPTY(t)
		cmd := parleyd(append(args, "--data", m.Dirs[0], "--wait", "1m")...)
		cmd.Stdout = terminal
		cmd.Stderr = terminal
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		terminal.Close() // so that reading the screen ends when the command exits
		var shown []string
		for lines := bufio.NewScanner(screen); lines.Scan(); {
			shown = append(shown, lines.Text())
			if lines.Text() == progress {
				release <- struct{}{}
			}
		}
		text := strings.Join(shown, "\n")
		err := cmd.Wait()
		warns := strings.Contains(text, "warning: emails will link to http://127.0.0.1:")
		if err != nil || strings.Count(text, progress) != 1 || warns != (args[1] == "set") {
			t.Errorf("%v: %v, after showing:\n%s", args[:2], err, text)
		}
	}
}
