package e2e

import (
	"net"
	"syscall"
	"testing"

	"parley/cmd/parleyd/internal/cli"
	"parley/cmd/parleyd/internal/servertest"
	"parley/internal/testing/tier"
)

// Behind NAT a server lacks its advertised address. init says so, and serve waits until it is told to stop.
func TestAdvertisedAddressIsNotOurs(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	s := serversIn(t, t.TempDir())
	_, port, _ := net.SplitHostPort(s.Addresses[0])
	outside := net.JoinHostPort(servertest.MissingAddress, port)
	hint := "--advertise " + outside + " --listen :" + port
	says(t, cli.ExitOK, hint, "init", "--name", "n1", "--peers", "n1="+outside, "--data", s.Dirs[0])
	serve := []string{"serve", "--data", s.Dirs[0], "--ballast", "0", "--metrics", "off", "--web", "off"}
	s.Launch(0, parleyd(serve...))
	s.AwaitText(0, "this machine does not have the address "+servertest.MissingAddress)
	s.AwaitText(0, hint)
	s.Signal(0, syscall.SIGTERM)
	if code := s.Wait(0); code != cli.ExitOK {
		t.Errorf("exit code %d after SIGTERM", code)
	}
	// as the hint says, but on loopback
	s.Launch(0, parleyd(append(serve, "--advertise", outside, "--listen", s.Addresses[0])...))
	s.AwaitText(0, "server started")
}
