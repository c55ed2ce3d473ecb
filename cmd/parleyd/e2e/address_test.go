package e2e

import (
	"net"
	"syscall"
	"testing"

	"parley/cmd/parleyd/internal/cli"
	"parley/cmd/parleyd/internal/servertest"
	"parley/internal/proctest"
	"parley/realnet/realnettest"
)

// Behind NAT a server lacks its advertised address. init says so, and serve waits until it is told to stop.
func TestAdvertisedAddressIsNotOurs(t *testing.T) {
	t.Parallel()
	s := &servers{t: t, addresses: realnettest.FreeAddresses(t, 1), dirs: []string{t.TempDir()}, running: []*proctest.Process{nil}}
	_, port, _ := net.SplitHostPort(s.addresses[0])
	outside := net.JoinHostPort(servertest.MissingAddress, port)
	hint := "--advertise " + outside + " --listen :" + port
	says(t, cli.ExitOK, hint, "init", "--name", "n1", "--peers", "n1="+outside, "--data", s.dirs[0])
	serve := []string{"serve", "--data", s.dirs[0], "--ballast", "0", "--metrics", "off", "--web", "off"}
	s.launch(0, parleyd(serve...))
	s.logs(0, "this machine does not have the address "+servertest.MissingAddress)
	s.logs(0, hint)
	s.signal(0, syscall.SIGTERM)
	if code := s.wait(0); code != cli.ExitOK {
		t.Errorf("exit code %d after SIGTERM", code)
	}
	s.launch(0, parleyd(append(serve, "--advertise", outside, "--listen", s.addresses[0])...)) // as the hint says, but on loopback
	s.logs(0, "server started")
}
