package serve

import (
	"slices"
	"strings"
	"testing"

	"parley/internal/sys/process"
	"parley/realnet/serverdir"
)

// Ctrl+C does not stop adopted servers, so the greeting says "stop all" only if dev has started every server.
func TestDevGreetingSaysWhatStops(t *testing.T) {
	g := devGreeting{members: make([]serverdir.Member, 3)}
	c := &child{name: "n1", Process: &process.Process{Pid: 7}}
	for started, want := range map[int]string{
		1: "stop these     Ctrl+C",
		2: "stop these     Ctrl+C",
		3: "stop all       Ctrl+C",
	} {
		if got := g.forTerminal(slices.Repeat([]*child{c}, started)); !strings.Contains(got, want) {
			t.Errorf("dev has started %d of 3 servers, and the greeting is missing %q:%s", started, want, got)
		}
	}
}
