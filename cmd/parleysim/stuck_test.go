package main

import (
	"context"
	"fmt"
	"io"
	"strings"
	"testing"

	"parley/internal/testing/tier"
	"parley/sim"
)

// stuckReader interrupts the program, and then blocks until the test ends.
type stuckReader struct {
	interrupt func()
	released  <-chan struct{}
}

func (r stuckReader) Read([]byte) (int, error) {
	r.interrupt()
	<-r.released
	return 0, io.EOF
}

// A signal stops a command even if its work never returns.
func TestInterruptStopsAStuckCommand(t *testing.T) {
	for _, command := range []string{"run", "replay", "shrink", "report --log=unused", "crashes"} {
		ctx, cancel := context.WithCancel(t.Context())
		in := stuckReader{cancel, t.Context().Done()}
		if code := run(ctx, strings.Fields(command+" --plan=-"), stdio{in, io.Discard, io.Discard}); code != exitInterrupted {
			t.Errorf("%s: exit %d", command, code)
		}
	}
}

// After a signal, neither a fleet nor shrinking waits for a run that never ends.
func TestInterruptAbandonsStuckRuns(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	stuck := sim.Trial{Plan: sim.Canary(1), Options: sim.Options{Monitor: func(sim.Plan) (func(uint64), func()) {
		cancel()
		<-t.Context().Done()
		return nil, func() {}
	}}}
	if results := tryAll(ctx, []sim.Trial{stuck}, func(sim.Result) bool { return true }, 1); results != nil {
		t.Errorf("%d results", len(results))
	}
	for range receiveUntil(ctx.Done(), make(chan outcome)) {
		t.Error("a stuck run has an outcome")
	}
}

// run --shrink reports the shrunk plan under its own seed, and replay --until shows the state before a failure.
func TestFailureCanBeShrunkAndInspected(t *testing.T) {
	tier.Slow(t)
	t.Setenv("TMPDIR", t.TempDir())
	canary := sim.Canary(4711)
	plan := "--plan=" + file(t, "canary.json", string(canary.Encode()))
	original := parleysim(t, "run", plan)
	shrunk := parleysim(t, "run", plan, "--shrink")
	if shrunk.code != exitNo || !strings.Contains(shrunk.out, "seed 4711") || len(shrunk.out) >= len(original.out) {
		t.Errorf("exit %d\n%s%s\noriginal:\n%s", shrunk.code, shrunk.out, shrunk.err, original.out)
	}
	r := parleysim(t, "replay", plan, fmt.Sprint("--until=", sim.Run(canary).Failure.Event))
	if r.code != exitNo || !strings.Contains(r.out, "the state just before") || !strings.Contains(r.out, "n2 up") {
		t.Errorf("exit %d\n%s%s", r.code, r.out, r.err)
	}
}
