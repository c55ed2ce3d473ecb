package released

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"parley/internal/proctest"
	"parley/realnet/realnettest"
)

// binaries is a directory with parley and parleyd of one version.
type binaries string

// today gets each program when a test first runs it.
var today binaries

func TestMain(m *testing.M) {
	dir, err := os.MkdirTemp("", "parley-today-")
	if err != nil {
		panic(err)
	}
	defer os.RemoveAll(dir)
	today = binaries(dir)
	realnettest.Main(m)
}

func (b binaries) command(t testing.TB, name string, args ...string) *exec.Cmd {
	if b == today {
		proctest.Build(t, string(b), "cmd/"+name)
	}
	return exec.Command(filepath.Join(string(b), name), args...)
}

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func contains(t testing.TB, out string, texts ...string) {
	t.Helper()
	for _, want := range texts {
		if !strings.Contains(out, want) {
			t.Errorf("want %q in\n%s", want, out)
		}
	}
}

// result is what a command did.
type result struct {
	code        int
	out, errors string
}

// person is somebody with a directory, who runs one version of parley.
type person struct {
	t       testing.TB
	version binaries
	home    string
	servers []string
}

func (p person) command(args ...string) *exec.Cmd {
	cmd := p.version.command(p.t, "parley", args...)
	cmd.Env = append(os.Environ(), "TZ=UTC", "NO_COLOR=1", "PARLEY_HOME="+p.home, "PARLEY_SERVER="+strings.Join(p.servers, ","),
		"PARLEY_PROFILE=", "PARLEY_COLOR=", "PARLEY_PASSWORD_FILE=")
	return cmd
}

// try runs parley to its end.
func (p person) try(args ...string) result {
	p.t.Helper()
	return finish(p.t, p.command(args...))
}

// parley demands that the command ends well, and gives what it printed.
func (p person) parley(args ...string) string {
	p.t.Helper()
	return p.ends(0, args...).out
}

// ends demands an exit code.
func (p person) ends(code int, args ...string) result {
	p.t.Helper()
	r := p.try(args...)
	if r.code != code {
		p.t.Fatalf("%s: parley %s: exit code %d, want %d\n%s%s", filepath.Base(p.home), strings.Join(args, " "), r.code, code, r.out, r.errors)
	}
	return r
}

func finish(t testing.TB, cmd *exec.Cmd) result {
	t.Helper()
	var out, errors bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &errors
	if err := cmd.Run(); cmd.ProcessState == nil {
		t.Fatal(err)
	}
	return result{cmd.ProcessState.ExitCode(), out.String(), errors.String()}
}

// succeed demands that a command ends well, and gives what it printed.
func succeed(t testing.TB, cmd *exec.Cmd) string {
	t.Helper()
	r := finish(t, cmd)
	if r.code != 0 {
		t.Fatalf("%s: exit code %d\n%s%s", cmd, r.code, r.out, r.errors)
	}
	return r.out
}

// operate runs a command of parleyd, which must succeed.
func (b binaries) operate(t testing.TB, args ...string) string {
	t.Helper()
	return succeed(t, b.command(t, "parleyd", args...))
}

// servers are the processes of one cluster, n1 first.
type servers struct {
	t         testing.TB
	dirs      []string
	addresses []string
	running   []*server
}

type server struct {
	cmd   *exec.Cmd
	log   *os.File
	ended chan struct{}
}

func (r *server) hasEnded() bool {
	select {
	case <-r.ended:
		return true
	default:
		return false
	}
}

func newServers(t testing.TB, dirs, addresses []string) *servers {
	s := &servers{t: t, dirs: dirs, addresses: addresses, running: make([]*server, len(dirs))}
	t.Cleanup(s.close)
	return s
}

// found makes the directories of a new cluster of n servers with a command of parleyd: "init", say. Settings are flags of the
// first founder.
func found(t testing.TB, version binaries, n int, command string, settings ...string) *servers {
	t.Helper()
	root, addresses := t.TempDir(), realnettest.FreeAddresses(t, n)
	var dirs, peers []string
	for i, address := range addresses {
		name := fmt.Sprint("n", i+1)
		dirs, peers = append(dirs, filepath.Join(root, name)), append(peers, name+"="+address)
	}
	token := ""
	for i, dir := range dirs {
		args := append(strings.Fields(command), "--name", fmt.Sprint("n", i+1), "--data", dir)
		if i == 0 {
			args = append(append(args, "--peers", strings.Join(peers, ",")), settings...)
		} else {
			args = append(args, "--cluster", token)
		}
		if out := version.operate(t, args...); i == 0 {
			token = strings.TrimSpace(out)
		}
	}
	return newServers(t, dirs, addresses)
}

// start does not wait.
func (s *servers) start(i int, version binaries, flags ...string) {
	s.t.Helper()
	log, err := os.OpenFile(s.dirs[i]+".log", os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		s.t.Fatal(err)
	}
	r := &server{cmd: version.command(s.t, "parleyd", append([]string{"serve", "--data", s.dirs[i]}, flags...)...), log: log, ended: make(chan struct{})}
	r.cmd.Stdout, r.cmd.Stderr = log, log
	if err := r.cmd.Start(); err != nil {
		s.t.Fatal(err)
	}
	go func() { // ends with the process, for which end waits
		_ = r.cmd.Wait()
		close(r.ended)
	}()
	s.running[i] = r
}

func (s *servers) startAll(version binaries) {
	s.t.Helper()
	for i := range s.dirs {
		s.start(i, version)
	}
}

// serve starts the only server, and waits until it leads.
func (s *servers) serve(version binaries, flags ...string) *servers {
	s.t.Helper()
	s.start(0, version, flags...)
	s.leader(version)
	return s
}

// person has a new, empty directory.
func (s *servers) person(version binaries, name string) person {
	return person{t: s.t, version: version, home: filepath.Join(s.t.TempDir(), name), servers: s.addresses}
}

// end sends a signal, waits for the end, and gives the exit code: -1 after SIGKILL.
func (s *servers) end(i int, signal syscall.Signal) int {
	r := s.running[i]
	_ = r.cmd.Process.Signal(signal) // it may have ended already, which the exit code shows
	<-r.ended
	r.log.Close()
	s.running[i] = nil
	return r.cmd.ProcessState.ExitCode()
}

func (s *servers) close() {
	for i, r := range s.running {
		if r != nil {
			s.end(i, syscall.SIGKILL)
		}
		log := s.log(i)
		// A server that finds its data wrong fetches that of the others, and then all hold the same again.
		if strings.Contains(log, "level=ERROR") {
			s.t.Errorf("%s has met an error", filepath.Base(s.dirs[i]))
		}
		if s.t.Failed() {
			s.t.Logf("%s said:\n%s", filepath.Base(s.dirs[i]), log[max(0, len(log)-4000):])
		}
	}
}

// log is all that a server has said.
func (s *servers) log(i int) string {
	log, err := os.ReadFile(s.dirs[i] + ".log")
	if err != nil {
		return err.Error()
	}
	return string(log)
}

// status is what parleyd status --json says in every release.
type status struct {
	Up      int
	Leader  string
	Index   uint64
	Health  string
	Members []struct {
		ID, State, Digest string
		Durable           uint64
		Agrees            string `json:"digest_state"`
		Sessions          uint64
		Accounts          uint64
	}
}

func (s *servers) status(version binaries) (v status) {
	s.t.Helper()
	r := finish(s.t, version.command(s.t, "parleyd", "status", "--json", "--server", strings.Join(s.addresses, ",")))
	if err := json.Unmarshal([]byte(r.out), &v); err != nil {
		s.t.Fatalf("parleyd status --json: %v\n%s%s", err, r.out, r.errors)
	}
	return v
}

// accounts is how many the first server has. It tells that only to who can read a directory.
func (s *servers) accounts() uint64 {
	s.t.Helper()
	var v status
	r := finish(s.t, today.command(s.t, "parleyd", "status", "--json", "--data", s.dirs[0]))
	if err := json.Unmarshal([]byte(r.out), &v); err != nil || len(v.Members) == 0 {
		s.t.Fatalf("parleyd status --json: %v\n%s%s", err, r.out, r.errors)
	}
	return v.Members[0].Accounts
}

// level waits until n servers are up, follow one leader and hold the same, and fails the test if they hold different data.
func (s *servers) level(version binaries, n int) (v status) {
	s.t.Helper()
	realnettest.Until(s.t, fmt.Sprintf("%d servers that hold the same", n), func() bool {
		for i, r := range s.running {
			if r != nil && r.hasEnded() {
				s.t.Fatalf("%s has ended by itself, with exit code %d", filepath.Base(s.dirs[i]), r.cmd.ProcessState.ExitCode())
			}
		}
		v = s.status(version)
		level := v.Up == n && v.Leader != "" && v.Index > 0
		for _, m := range v.Members {
			if m.Agrees == "differs" {
				s.t.Fatalf("%s holds other data than another server: %+v", m.ID, v.Members)
			}
			level = level && (m.State == "down" || m.Agrees == "ok" && m.Durable == v.Index)
		}
		return level
	})
	return v
}

// leader waits for one that a majority follows.
func (s *servers) leader(version binaries) (name string) {
	s.t.Helper()
	realnettest.Until(s.t, "a leader", func() bool {
		name = s.status(version).Leader
		return name != ""
	})
	return name
}
