package e2e

import (
	"crypto/rand"
	"net"
	"strings"
	"syscall"
	"testing"
	"time"

	"parley/cmd/parleyd/internal/cli"
	"parley/realnet"
)

// A server tells systemd that it is ready when it answers, also without a majority, and that it stops.
// One that cannot start says nothing.
func TestSystemdReadiness(t *testing.T) {
	socket, err := net.ListenPacket("unixgram", "@parley-test-"+rand.Text())
	if err != nil {
		t.Fatal(err)
	}
	defer socket.Close()
	_ = socket.SetDeadline(time.Now().Add(2 * time.Minute))
	expect := func(want string) {
		t.Helper()
		b := make([]byte, 256)
		if n, _, err := socket.ReadFrom(b); err != nil || string(b[:n]) != want {
			t.Fatalf("got %q, %v; want %q", b[:n], err, want)
		}
	}
	s := found(t, 2)
	serve := func(dir string) {
		cmd := parleyd("serve", "--ballast", "0", "--data", dir)
		cmd.Env = append(cmd.Env, "NOTIFY_SOCKET="+socket.LocalAddr().String())
		s.Launch(0, cmd)
	}
	serve(t.TempDir())
	if code := s.Wait(0); code != cli.ExitConfig {
		t.Fatalf("an empty directory: exit code %d", code)
	}
	serve(s.Dirs[0])
	expect("READY=1")
	keys, _ := realnet.ReadKeys(s.Dirs[0])
	if r, err := keys.AskStatus(patient(t), s.Addresses[0]); err != nil || r.GetVersion() != realnet.BuildVersion() {
		t.Fatalf("status: %v, %v", r, err)
	}
	expect("STATUS=n1 is listening on " + s.Addresses[0])
	s.Signal(0, syscall.SIGTERM)
	expect("STOPPING=1")
	if code, log := s.Wait(0), s.Servers[0].Log.String(); code != cli.ExitOK ||
		!strings.Contains(log, "version="+realnet.BuildVersion()) {
		t.Errorf("exit code %d, log:\n%s", code, log)
	}
}
