package main

import (
	"io"
	"strings"
	"testing"

	"parley/internal/testing/proctest"
)

// A terminal and a pipe get the same report and exit code, whether the run passes or fails.
func TestTerminalAndPipeGetTheSameReport(t *testing.T) {
	const tea = `"clients": 2, "chaos": "3s", "ops": [{"client": 0, "op": "send", "to": 1, "at": "2s", "text": "Tea?"}]`
	const passes = `{"faults": [{"at": "10s", "for": "1s", "kind": "power-cut"}], ` + tea + `}`
	const fails = `{"faults": [{"at": "1.9s", "kind": "lying-disk", "on": "n2"}], ` + tea + `}`
	for _, c := range []struct{ args, plan, want string }{
		{"run", passes, `"power-cut" at 10s (faults end at 3s)`},
		{"run", fails, "FAIL durable-ack: "},
		{"replay", passes, "1 acknowledged; none lost, duplicated or reordered\n"},
		{"replay --until=100", passes, "\nada: "},
		{"report --log=/dev/null", passes, "PASS: "},
	} {
		args := append(strings.Fields(c.args), "--plan=-")
		master, slave := proctest.OpenPTY(t)
		exit := make(chan int, 1)
		go func() {
			exit <- run(t.Context(), args, stdio{strings.NewReader(c.plan), slave, slave})
			slave.Close()
		}()
		screen, _ := io.ReadAll(master) // a terminal that is closed ends with an error
		shown := strings.ReplaceAll(string(screen), "\r\n", "\n")
		piped := parleysimIn(t.Context(), c.plan, args...)
		if code := <-exit; code != piped.code || shown != piped.out+piped.err || !strings.Contains(shown, c.want) {
			t.Errorf("%s: want %q twice\nterminal, exit %d:\n%s\npipe, exit %d:\n%s%s",
				c.args, c.want, code, shown, piped.code, piped.out, piped.err)
		}
	}
}
