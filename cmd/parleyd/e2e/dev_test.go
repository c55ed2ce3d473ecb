package e2e

import (
	"context"
	"errors"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"parley/cmd/parleyd/internal/cli"
	"parley/cmd/parleyd/internal/program"
	"parley/cmd/parleyd/internal/setup"
	"parley/cmd/parleyd/internal/status"
	"parley/internal/sys/adminsocket"
	"parley/internal/testing/proctest"
	"parley/internal/testing/tier"
	"parley/realnet/realnettest"
)

// devRun is a `parleyd dev` under way.
type devRun struct {
	*proctest.Process
	t         *testing.T
	addresses []string
	peers     string // the value of --peers
}

func startDev(t *testing.T, data string, addresses []string, flags ...string) *devRun {
	t.Helper()
	d := &devRun{t: t, addresses: addresses, peers: proctest.Peers(addresses)}
	d.Process = proctest.Start(t, parleyd(append([]string{"dev", "--data", data, "--peers", d.peers}, flags...)...))
	return d
}

func (d *devRun) up() int { return status.Ask(context.Background(), d.addresses).Up }

func (d *devRun) end(how syscall.Signal) int {
	d.t.Helper()
	d.Signal(how)
	return d.Wait()
}

var startedAs = regexp.MustCompile(`msg="server started" node=(n\d).* pid=(\d+)`)

// dev starts three real processes, tells when one is killed, stops them in order, keeps its data, and
// takes its children along even when it is killed itself.
func TestDev(t *testing.T) {
	data, addresses := filepath.Join(t.TempDir(), "data"), realnettest.FreeAddresses(t, 3)
	d := startDev(t, data, addresses, "--auth", "open")
	d.AwaitText("chat with  parley --server " + strings.Join(addresses, ",") + "   (try 1|ada)")
	ada := realnettest.NewPerson("ada", "", addresses)
	defer ada.Close()
	ada.Signup(t)
	realnettest.Until(t, "the three starts in the log", func() bool {
		return len(startedAs.FindAllString(d.Log.String(), -1)) == 3
	})

	victim := startedAs.FindStringSubmatch(d.Log.String())
	pid, err := strconv.Atoi(victim[2])
	if err != nil {
		t.Fatal(err)
	}
	if err := syscall.Kill(pid, syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	d.AwaitText(victim[1] + "  has exited (signal: killed)")
	ada.Say(t, "ada", "still here")
	if code := d.end(syscall.SIGINT); code != 0 {
		t.Errorf("dev ended with %d after Ctrl+C", code)
	}
	if n := strings.Count(d.Log.String(), "server stopped"); n != 2 {
		t.Errorf("%d servers stopped in order, want 2", n)
	}

	says(t, cli.ExitConfig, "a different value for", "dev", "--data", data, "--peers", d.peers, "--login-policy", "multi")
	again := startDev(t, data, addresses)
	again.AwaitText("chat with")
	ada.Say(t, "ada", "again")
	again.end(syscall.SIGKILL)
	realnettest.Until(t, "the children's end", func() bool { return again.up() == 0 })
	for i := range addresses {
		realnettest.Until(t, name(i)+" to leave its data", func() bool {
			code, _, _ := outcome(t, "verify", "--data", filepath.Join(data, name(i)))
			return code == 0
		})
	}

	if err := os.Rename(filepath.Join(data, "n2"), filepath.Join(data, "away")); err != nil {
		t.Fatal(err)
	}
	says(t, cli.ExitConfig, "n2 is missing", "dev", "--data", data, "--peers", d.peers)
}

// An earlier dev was ended while it made the servers' directories: the next one makes the rest.
func TestDevGoesOnMakingDirectories(t *testing.T) {
	tier.Slow(t)
	s := found(t, 3)
	if err := errors.Join(os.RemoveAll(s.Dirs[1]), os.Rename(filepath.Join(s.Dirs[2], "node.json"), filepath.Join(s.Dirs[2], "store", "node.json")),
		os.Rename(filepath.Join(s.Dirs[2], "store"), filepath.Join(s.Dirs[2], ".init")),
		os.Remove(filepath.Join(s.Dirs[2], "key.pem")), os.Remove(filepath.Join(s.Dirs[2], "keys.json"))); err != nil {
		t.Fatal(err)
	}
	d := startDev(t, filepath.Dir(s.Dirs[0]), s.Addresses)
	d.AwaitText("chat with  parley")
	s.leader()
	d.end(syscall.SIGINT)
}

// dev adopts a server that was restarted by hand and outlived the last dev. A second dev says that the cluster is running.
func TestDevWithServersThatAlreadyRun(t *testing.T) {
	tier.Slow(t)
	s := found(t, 3)
	s.start(0)
	data := filepath.Dir(s.Dirs[0])
	realnettest.Until(t, "n1's admin socket", func() bool { return adminsocket.IsOpen(t.Context(), s.Dirs[0]) })
	d := startDev(t, data, s.Addresses)
	d.AwaitText("chat with  parley")
	s.leader()
	says(t, cli.ExitNo, "is already running", "dev", "--data", data, "--peers", d.peers)
	if code := d.end(syscall.SIGINT); code != 0 || d.up() != 1 || strings.Contains(d.Log.String(), "has ended") {
		t.Errorf("dev exits with %d, and %d servers remain:\n%s", code, d.up(), d.Log.String())
	}
}

// dev keeps running after its only child is killed, because the adopted servers still have a majority.
func TestDevOutlivesItsChildren(t *testing.T) {
	tier.Slow(t)
	s := found(t, 3)
	for i := range 2 {
		s.start(i)
		realnettest.Until(t, "the admin socket", func() bool { return adminsocket.IsOpen(t.Context(), s.Dirs[i]) })
	}
	d := startDev(t, filepath.Dir(s.Dirs[0]), s.Addresses)
	d.AwaitText("chat with  parley")
	realnettest.Until(t, "n3 to start", func() bool { return startedAs.MatchString(d.Log.String()) })
	pid, err := strconv.Atoi(startedAs.FindStringSubmatch(d.Log.String())[2])
	if err != nil {
		t.Fatal(err)
	}
	if err := syscall.Kill(pid, syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	d.AwaitText("n3  has exited")
	s.leader()
	if code := d.end(syscall.SIGINT); code != 0 {
		t.Errorf("dev exits with %d:\n%s", code, d.Log.String())
	}
}

// dev exits if its only child cannot start, although an adopted server is still running.
func TestDevExitsIfItsChildFailsToStart(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	s := found(t, 2)
	taken, err := net.Listen("tcp", s.Addresses[1])
	wantNil(t, err)
	defer taken.Close()
	s.start(0)
	realnettest.Until(t, "n1's admin socket", func() bool { return adminsocket.IsOpen(t.Context(), s.Dirs[0]) })
	d := startDev(t, filepath.Dir(s.Dirs[0]), s.Addresses)
	d.AwaitText("n1  is already running")
	d.AwaitText("n2  has exited")
	d.AwaitText("a server failed to start")
	if code := d.Wait(); code != cli.ExitNo || !adminsocket.IsOpen(t.Context(), s.Dirs[0]) {
		t.Errorf("dev exits with %d, want %d with n1 still running:\n%s", code, cli.ExitNo, d.Log.String())
	}
}

// With --team a signup needs an invite, so dev suggests none without it. At a later start, the team may already have an
// administrator.
func TestDevTeamLeadsToTheInvite(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	data := filepath.Join(t.TempDir(), "data")
	addresses := realnettest.FreeAddresses(t, 1)
	d := startDev(t, data, addresses, "--team")
	d.AwaitText("becomes the administrator.")
	d.AwaitText("chat with  parley join")
	d.AwaitText("backup created")
	d.end(syscall.SIGINT)

	d = startDev(t, data, addresses, "--team")
	d.AwaitText("becomes the administrator if the team has none.")
	d.AwaitText("chat with  parley join")
	d.end(syscall.SIGINT)
}

// screen counts as a terminal.
type screen struct{ proctest.Log }

func (*screen) Columns() int { return 80 }

// At a terminal dev shows no log, but what to do next and what happens.
func TestDevAtATerminal(t *testing.T) {
	tier.Slow(t)
	t.Setenv("PARLEYD_TEST", "1") // for its children
	data, addresses, out := filepath.Join(t.TempDir(), "data"), realnettest.FreeAddresses(t, 4), &screen{}
	root := program.NewRoot(cli.Stdio{Out: out, Err: out})
	root.SetArgs([]string{"dev", "--data", data, "--auth", "open", "--web", addresses[3], "--metrics", "off",
		"--peers", proctest.Peers(addresses[:3])})
	ended := make(chan error, 1)
	go func() { ended <- root.ExecuteContext(t.Context()) }()
	t.Cleanup(func() {
		if err := <-ended; err != nil || t.Failed() || strings.Contains(out.String(), "INFO") {
			t.Errorf("dev ends with %v, and has shown:\n%s", err, out)
		}
	})
	shows := func(pattern string) []string {
		t.Helper()
		re := regexp.MustCompile(pattern)
		realnettest.Until(t, pattern, func() bool { return re.MatchString(out.String()) })
		return re.FindStringSubmatch(out.String())
	}
	shows("in a browser +http://" + addresses[3])
	leader := shows(`(n\d)  is the leader`)[1]
	ada := realnettest.NewPerson("ada", "", addresses[:3])
	defer ada.Close()
	ada.Signup(t)
	shows("ada has signed up")
	pid, _ := strconv.Atoi(shows("kill " + leader + ` +kill -9 ([1-9]\d*)`)[1])
	if err := syscall.Kill(pid, syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	shows(leader + "  is down")
	if remembered, err := setup.Recall(filepath.Join(data, "n1")); err != nil || remembered["metrics"] != "" {
		t.Errorf("n1 remembers %v: %v", remembered, err)
	}
}

// A bad address is refused before anything is made.
func TestDevRefusesBadAddresses(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	data := t.TempDir()
	for flag, want := range map[string]string{
		"--web=8080": "HOST:PORT", "--web=:8080": "must be a loopback address", "--metrics=x": "HOST:PORT", "--metrics=127.0.0.1:65534": "3 servers",
	} {
		says(t, cli.ExitUsage, want, "dev", "--data", data, flag)
	}
	if cli.Exists(data, "n1") {
		t.Error("a server's directory was made")
	}
}
