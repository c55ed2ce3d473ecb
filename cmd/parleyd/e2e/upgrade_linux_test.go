package e2e

import (
	"fmt"
	"strings"
	"testing"

	"parley/cmd/parleyd/internal/cli"
	"parley/internal/testing/proctest"
	"parley/internal/testing/tier"
)

// With --ask, an upgrade without a server that is down needs the answer yes. Otherwise it only warns,
// even at a terminal.
func TestUpgradeAsksAtATerminal(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	const question = "Type yes to continue"
	for _, consent := range []struct {
		answer string
		flags  []string
	}{{"yes", []string{"--ask"}}, {"no", nil}} {
		c := upgradableWithoutN3(t)
		args := []string{"upgrade", "--data", c.Dir(c.Leader())}
		code, told := answerAtTerminal(t, "no", append(args, "--ask"))
		if code != cli.ExitNo || !strings.Contains(told, question) {
			t.Fatalf("after a no: exit code %d\n%s", code, told)
		}
		code, told = answerAtTerminal(t, consent.answer, append(args, consent.flags...))
		warned := strings.Contains(told, "no response from n3") // so the no has changed nothing
		if code != cli.ExitOK || !warned || strings.Contains(told, question) != (consent.flags != nil) {
			t.Errorf("%+v: exit code %d\n%s", consent, code, told)
		}
	}
}

// answerAtTerminal runs parleyd at a terminal where one line is typed ahead.
func answerAtTerminal(t *testing.T, line string, args []string) (code int, stderr string) {
	t.Helper()
	keyboard, terminal := proctest.OpenPTY(t)
	fmt.Fprintln(keyboard, line)
	var told strings.Builder
	cmd := parleyd(args...)
	cmd.Stdin = terminal
	cmd.Stdout = terminal
	cmd.Stderr = &told
	if err := cmd.Run(); cmd.ProcessState == nil {
		t.Fatal(err)
	}
	return cmd.ProcessState.ExitCode(), told.String()
}
