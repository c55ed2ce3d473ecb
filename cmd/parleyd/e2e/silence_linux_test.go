package e2e

import (
	"fmt"
	"strings"
	"testing"

	"parley/cmd/parleyd/internal/cli"
	"parley/core/chat"
	"parley/internal/testing/proctest"
	"parley/internal/testing/tier"
	"parley/realnet/realnettest"
)

// A command that succeeds makes its remarks on standard error only if that is a terminal, so cron sends no mail.
func TestRemarksGoOnlyToATerminal(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	for _, atTerminal := range []bool{false, true} {
		c := oneLevelBehind(t)
		data := " --data " + c.Dir(0)
		backup := t.TempDir() + "/backup"
		levelOfBackup := fmt.Sprintf("supports feature level %d.", chat.NewestLevel-1)
		for _, step := range []struct{ line, remark string }{
			{"backup create " + backup + data, levelOfBackup},
			{"backup verify " + backup, levelOfBackup},
			{"status" + data, ""},
			{"upgrade" + data, "Upgraded from feature level"},
			{"upgrade" + data, "nothing was changed"},
		} {
			args := strings.Fields(step.line)
			if atTerminal {
				if told := stderrAtTerminal(t, args); !strings.Contains(told, step.remark) {
					t.Errorf("%s tells a terminal %q, want %q", step.line, told, step.remark)
				}
			} else if code, _, told := outcome(t, args...); code != cli.ExitOK || told != "" {
				t.Errorf("%s exits with %d, and tells a pipe %q", step.line, code, told)
			}
		}
	}
}

// oneLevelBehind starts a server that waits for parleyd upgrade.
func oneLevelBehind(t *testing.T) *realnettest.Cluster {
	older := true
	c := realnettest.Start(t, realnettest.Options{Size: 1, Older: func(int) bool { return older }})
	says(t, cli.ExitNo, "still runs an older version", "upgrade", "--data", c.Dir(c.Leader()))
	c.Stop(0)
	older = false
	c.Restart(0)
	c.Leader()
	return c
}

// stderrAtTerminal runs parleyd with a terminal as its standard error, and with nothing else there.
func stderrAtTerminal(t *testing.T, args []string) string {
	t.Helper()
	screen, terminal := proctest.OpenPTY(t)
	cmd := parleyd(args...)
	cmd.Stderr = terminal
	if err := cmd.Run(); err != nil {
		t.Errorf("%v: %v", args, err)
	}
	return readScreen(screen, terminal)
}
