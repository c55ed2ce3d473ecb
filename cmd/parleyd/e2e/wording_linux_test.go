package e2e

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"parley/internal/testing/proctest"
	"parley/internal/testing/tier"
)

// A message is the same at a terminal and in a pipe.
func TestOneWording(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "n1")
	proctest.Output(t, parleyd("init", "--data", dir, "--advertise", "127.0.0.1:1"))
	for _, c := range []struct {
		line, want string
		toStdout   bool
	}{
		{"user list", "the server is not running", false},
		{"serve --metrics off --log xml", "--log must be text or json", false},
		{"invite --uses ten", `invalid value "ten" for --uses: must be an integer`, false},
		{"verify", "No corruption found.", true},
	} {
		for _, stdoutIsTerminal := range []bool{false, true} {
			screen, terminal := proctest.OpenPTY(t)
			var pipe strings.Builder
			cmd := parleyd(append(strings.Fields(c.line), "--data", dir)...)
			cmd.Stdout = &pipe
			cmd.Stderr = terminal
			if stdoutIsTerminal {
				cmd.Stdout = terminal
				cmd.Stderr = &pipe
			}
			_ = cmd.Run() // only the output matters
			got := pipe.String()
			if stdoutIsTerminal == c.toStdout {
				got = readScreen(screen, terminal)

			}
			if !strings.Contains(got, c.want) {
				t.Errorf("%s (stdout is a terminal: %v) prints %q, want %q", c.line, stdoutIsTerminal, got, c.want)
			}
		}
	}
}

func readScreen(screen, terminal *os.File) string {
	terminal.Close()
	text, _ := io.ReadAll(screen) // ends with an error, because the terminal is closed
	return string(text)
}
