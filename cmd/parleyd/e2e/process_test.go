package e2e

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"parley/cmd/parleyd/internal/program"
	"parley/cmd/parleyd/internal/status"
	"parley/core/raft"
	"parley/internal/proctest"
	"parley/realnet"
	"parley/realnet/realnettest"
)

// The tests run this very binary as parleyd: real processes, which real signals hit.
func TestMain(m *testing.M) {
	if os.Getenv("PARLEYD_TEST") == "1" {
		program.Main()
	}
	os.Exit(realnettest.Main(m))
}

// run runs a parleyd command in the test's own process and returns its exit code.
var run = program.RunWithSignals

func parleyd(args ...string) *exec.Cmd {
	cmd := exec.Command(os.Args[0], args...)
	cmd.Env = append(os.Environ(), "PARLEYD_TEST=1")
	return cmd
}

// outcome runs parleyd to its end.
func outcome(t testing.TB, args ...string) (code int, stdout, stderr string) {
	t.Helper()
	r := proctest.Run(t, parleyd(args...))
	return r.Code, r.Stdout, r.Stderr
}

// servers are the processes of one cluster. Its methods are for one goroutine, except as noted.
type servers struct {
	t         testing.TB
	addresses []string
	dirs      []string
	running   []*proctest.Process
}

// found makes directories with parleyd init, as a person would, and starts nothing.
func found(t testing.TB, n int, flags ...string) *servers {
	t.Helper()
	s := &servers{t: t, addresses: realnettest.FreeAddresses(t, n), running: make([]*proctest.Process, n)}
	root := t.TempDir()
	var peers []string
	for i, a := range s.addresses {
		s.dirs = append(s.dirs, filepath.Join(root, name(i)))
		peers = append(peers, name(i)+"="+a)
	}
	args := append([]string{"init", "--name", "n1", "--data", s.dirs[0], "--peers", strings.Join(peers, ",")}, flags...)
	code, token, stderr := outcome(t, args...)
	if code != 0 {
		t.Fatalf("init n1: %d %s", code, stderr)
	}
	for i := 1; i < n; i++ {
		code, _, stderr := outcome(t, "init", "--name", name(i), "--data", s.dirs[i], "--cluster", strings.TrimSpace(token))
		if code != 0 {
			t.Fatalf("init %s: %d %s", name(i), code, stderr)
		}
	}
	return s
}

func name(i int) string { return realnet.NodeName(raft.ID(i + 1)) }

// cluster is found, with all servers started.
func cluster(t testing.TB, n int, flags ...string) *servers {
	t.Helper()
	s := found(t, n, append([]string{"--auth", "open", "--send-rate", "0", "--max-queue", "1000000"}, flags...)...)
	s.startAll()
	return s
}

func (s *servers) startAll() {
	s.t.Helper()
	for i := range s.running {
		s.start(i)
	}
}

// start does not wait.
func (s *servers) start(i int) {
	s.t.Helper()
	s.launch(i, parleyd("serve", "--data", s.dirs[i], "--share", "100")) // few accounts stand for many
}

// launch starts a server with a command of its own.
func (s *servers) launch(i int, cmd *exec.Cmd) {
	s.t.Helper()
	s.running[i] = proctest.StartAfter(s.t, s.running[i], cmd)
}

func (s *servers) signal(i int, sig os.Signal) {
	s.t.Helper()
	s.running[i].Signal(sig)
}

// wait waits for a process to end and gives its exit code, -1 if a signal ended it.
func (s *servers) wait(i int) int {
	s.t.Helper()
	return s.running[i].Wait()
}

// kill ends a server, if it has not ended already.
func (s *servers) kill(i int) {
	s.t.Helper()
	s.running[i].Kill()
}

func (s *servers) killAll() {
	for _, p := range s.running {
		if p.Running() {
			p.Kill()
		}
	}
}

// leader waits for one that a majority follows.
func (s *servers) leader() int {
	s.t.Helper()
	leader := -1
	realnettest.Until(s.t, "a leader", func() bool {
		v := status.Ask(context.Background(), s.addresses)
		lowest := slices.IndexFunc(s.running, (*proctest.Process).Running)
		for i := range s.running {
			if v.Leader == name(i) && (i == lowest || v.LeadsMs > 500) { // any other may hand over in its first moments
				leader = i
			}
		}
		return leader >= 0
	})
	return leader
}

// level waits until all servers stand at one index, with the same digest.
func (s *servers) level() {
	s.t.Helper()
	realnettest.Until(s.t, "all servers level", func() bool {
		v := status.Ask(context.Background(), s.addresses)
		if v.Up != len(s.running) || v.Leader == "" || v.Index == 0 { // who leads has an entry of its own
			return false
		}
		for _, m := range v.Members {
			if m.Agrees == "differs" {
				s.t.Fatalf("digests differ: %+v", v.Members)
			}
			if m.Agrees != "ok" || m.Durable != v.Index {
				return false
			}
		}
		return true
	})
}

// digest waits as level does, and returns the digest that all servers have.
func (s *servers) digest() string {
	s.t.Helper()
	s.level()
	reply, err := realnet.AskStatus(patient(s.t), s.addresses[0])
	if err != nil || len(reply.GetDigest()) == 0 {
		s.t.Fatalf("n1 tells no digest: %v", err)
	}
	return fmt.Sprintf("%x", reply.GetDigest())
}

func patient(t testing.TB) context.Context {
	ctx, cancel := context.WithTimeout(context.Background(), 3*realnettest.Patience)
	t.Cleanup(cancel)
	return ctx
}
