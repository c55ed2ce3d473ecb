package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"parley/internal/testing/tier"
	"parley/realnet/realnettest"
)

func wantCanStop(t *testing.T, wantCode int, wantText string, args ...string) {
	t.Helper()
	code, out, errOut := outcome(t, append([]string{"status", "--can-stop"}, args...)...)
	if code != wantCode || !strings.Contains(out+errOut, wantText) {
		t.Errorf("%v: exit code %d, want %d and %q in:\n%s%s", args, code, wantCode, wantText, out, errOut)
	}
}

// A server may stop while the two others run. While one is down, only that one may, unless the operator insists.
func TestCanStop(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	s := cluster(t, 3)
	wantCanStop(t, 0, "n2 can be stopped safely: n1 and n3 form a majority", "--data", s.Dirs[1], "--wait", "1m")
	wantCanStop(t, 0, `"server":"n3","can_stop":true`, "--server", s.Addresses[2], "--wait", "1m", "--json")
	wantCanStop(t, 1, "n7 is not in the cluster", "--data", s.Dirs[1], "--of", "n7")

	s.Signal(2, syscall.SIGTERM)
	s.Wait(2)
	wantCanStop(t, 0, "n3 can be stopped safely", "--data", s.Dirs[2], "--wait", "1m")
	wantCanStop(t, 1, "n3 is not responding", "--server", strings.Join(s.Addresses, ","), "--of", s.Addresses[1])
	wantCanStop(t, 0, "n2 cannot be stopped safely", "--data", s.Dirs[1], "--insist")

	s.start(2)
	wantCanStop(t, 0, "n1 can be stopped safely", "--data", s.Dirs[0], "--wait", "1m", "--for", "500ms")
}

// An idle cluster saves nothing, so the question itself tests the disks. A server whose test hangs is not counted on,
// and may stop.
func TestCanStopSeesAStalledDiskInAnIdleCluster(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	s := cluster(t, 3)
	wantCanStop(t, 0, "n2 can be stopped safely", "--data", s.Dirs[1], "--wait", "1m")
	probe := filepath.Join(s.Dirs[2], "disk-probe")
	// Opening a named pipe hangs until it has a reader, as opening a file hangs on a frozen file system.
	realnettest.Until(t, "a pipe in place of the file", func() bool { return syscall.Mkfifo(probe, 0o600) == nil })
	realnettest.Until(t, "a no because of the disk", func() bool {
		code, _, errOut := outcome(t, "status", "--can-stop", "--data", s.Dirs[1])
		return code == 1 && strings.Contains(errOut, "n3 is waiting for its disk")
	})
	wantCanStop(t, 1, "n3 is waiting for its disk", "--server", strings.Join(s.Addresses, ","), "--of", "n1")
	wantCanStop(t, 0, "n3 can be stopped safely", "--data", s.Dirs[2], "--wait", "1m")

	reader, err := os.OpenFile(probe, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer reader.Close()
	wantCanStop(t, 0, "n2 can be stopped safely", "--data", s.Dirs[1], "--wait", "1m")
}

// The only server may stop. If nobody answers, the exit code says so.
func TestCanStopAlone(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	s := cluster(t, 1)
	wantCanStop(t, 0, "n1 can be stopped safely: it is the only voter", "--data", s.Dirs[0], "--wait", "1m")
	s.KillAll()
	wantCanStop(t, 69, "no server is responding", "--data", s.Dirs[0])
	wantCanStop(t, 0, "no server is responding", "--server", s.Addresses[0], "--may-be-new")
	wantCanStop(t, 64, "must be a server name", "--data", s.Dirs[0], "--of", "second")
	wantCanStop(t, 64, "cannot be combined with --watch", "--data", s.Dirs[0], "--watch")
}

// A directory that is in use needs a person. Under a supervisor it is tried again.
func TestSupervisedServerIsStartedAgain(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	s := cluster(t, 1)
	s.leader()
	for flag, want := range map[string]int{"--supervised=false": 78, "--supervised": 75} {
		if code, _, errOut := outcome(t, "serve", "--data", s.Dirs[0], "--metrics", "off", flag); code != want {
			t.Errorf("%s: exit code %d, want %d:\n%s", flag, code, want, errOut)
		}
	}
}
