package e2e

import (
	"net"
	"strings"
	"testing"

	"parley/cmd/parleyd/internal/status"
	"parley/internal/testing/tier"
	"parley/realnet/realnettest"
)

// A server whose web port is not open yet cannot take over from another server.
func TestCanStopWaitsForTheWebPort(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	taken, err := net.Listen("tcp", realnettest.FreeAddresses(t, 1)[0])
	wantNil(t, err)
	defer taken.Close()
	s := found(t, 3)
	for i, web := range append(realnettest.FreeAddresses(t, 2), taken.Addr().String()) {
		s.Launch(i, parleyd("serve", "--data", s.Dirs[i], "--web", web, "--metrics", "off"))
	}
	wantCanStop(t, 0, "n3 can be stopped safely", "--data", s.Dirs[2], "--wait", "1m")
	realnettest.Until(t, "a no because of the web port", func() bool {
		code, _, errOut := outcome(t, "status", "--can-stop", "--data", s.Dirs[1])
		return code == 1 && strings.Contains(errOut, "n3 is not serving the web app yet")
	})
	wantNil(t, taken.Close())
	wantCanStop(t, 0, "n2 can be stopped safely", "--data", s.Dirs[1], "--wait", "1m")
}

// A server that has been killed three times in a row is reported without a change in the exit code.
func TestStatusReportsCrashLoop(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	s := cluster(t, 1)
	for range 3 {
		s.leader()
		s.Kill(0)
		s.start(0)
	}
	s.leader()
	v := status.Ask(t.Context(), s.Addresses)
	if f := v.Verdict.Findings; len(f) == 0 || f[0].Cause != "crash-loop" || v.Health != "ok" {
		t.Errorf("%s: %+v", v.Health, v.Verdict)
	}
}
