package e2e

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"parley/cmd/parleyd/internal/program"
	"parley/cmd/parleyd/internal/status"
	"parley/internal/testing/proctest"
	"parley/realnet"
	"parley/realnet/realnettest"
)

// The tests run this very binary as parleyd: real processes, which real signals hit.
func TestMain(m *testing.M) {
	if os.Getenv("PARLEYD_TEST") == "1" {
		program.Main()
	}
	unsetBucketCredentials()
	os.Exit(realnettest.Main(m))
}

// unsetBucketCredentials keeps the developer's own AWS credentials from parleyd, which would use them in the tests that
// expect it to have none.
func unsetBucketCredentials() {
	for _, variable := range os.Environ() {
		if name, _, _ := strings.Cut(variable, "="); strings.HasPrefix(name, "AWS_") {
			_ = os.Unsetenv(name) // it fails only for an invalid name
		}
	}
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
	*proctest.Cluster
	t testing.TB
}

// serversAt describes servers with these directories and addresses. It neither creates nor starts them.
func serversAt(t testing.TB, dirs, addresses []string) *servers {
	return &servers{proctest.NewCluster(t, dirs, addresses), t}
}

// serversIn is serversAt with free addresses.
func serversIn(t testing.TB, dirs ...string) *servers {
	t.Helper()
	return serversAt(t, dirs, realnettest.FreeAddresses(t, len(dirs)))
}

// found makes directories with parleyd init, as a person would, and starts nothing.
func found(t testing.TB, n int, flags ...string) *servers {
	t.Helper()
	s := serversIn(t, proctest.ServerDirs(t, n)...)
	s.Bootstrap(flags, func(_ int, flags []string) string {
		return proctest.Output(t, parleyd(append([]string{"init"}, flags...)...))
	})
	return s
}

func name(i int) string { return proctest.ServerName(i) }

// cluster is found, with all servers started.
func cluster(t testing.TB, n int, flags ...string) *servers {
	t.Helper()
	s := found(t, n, append([]string{"--auth", "open", "--send-rate", "0", "--max-queue", "1000000"}, flags...)...)
	s.startAll()
	return s
}

func (s *servers) startAll() {
	s.t.Helper()
	for i := range s.Servers {
		s.start(i)
	}
}

// start does not wait.
func (s *servers) start(i int) {
	s.t.Helper()
	s.Launch(i, parleyd("serve", "--data", s.Dirs[i], "--share", "100")) // few accounts stand for many
}

// leader waits for one that a majority follows.
func (s *servers) leader() int {
	s.t.Helper()
	leader := -1
	realnettest.Until(s.t, "a leader", func() bool {
		v := status.Ask(context.Background(), s.Addresses)
		lowest := slices.IndexFunc(s.Servers, (*proctest.Process).Running)
		for i := range s.Servers {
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
		v := status.Ask(context.Background(), s.Addresses)
		if v.Up != len(s.Servers) || v.Leader == "" || v.Index == 0 { // who leads has an entry of its own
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
	reply, err := realnet.AskStatus(patient(s.t), s.Addresses[0])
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
