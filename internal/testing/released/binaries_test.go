package released

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"

	"parley/internal/testing/mailtest"
	"parley/internal/testing/proctest"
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

// person is somebody with a directory, who runs one version of parley.
type person struct {
	t       testing.TB
	version binaries
	home    string
	servers []string
}

func (p person) command(args ...string) *exec.Cmd {
	cmd := p.version.command(p.t, "parley", args...)
	cmd.Env = append(os.Environ(), "TZ=UTC", "NO_COLOR=1", "PARLEY_HOME="+p.home,
		"PARLEY_SERVER="+strings.Join(p.servers, ","),
		"PARLEY_PROFILE=", "PARLEY_COLOR=", "PARLEY_PASSWORD_FILE=")
	return cmd
}

// try runs parley to its end.
func (p person) try(args ...string) proctest.Result {
	p.t.Helper()
	return proctest.Run(p.t, p.command(args...))
}

// parley demands that the command ends well, and gives what it printed.
func (p person) parley(args ...string) string {
	p.t.Helper()
	return p.ends(0, args...).Stdout
}

// ends demands an exit code.
func (p person) ends(code int, args ...string) proctest.Result {
	p.t.Helper()
	r := p.try(args...)
	if r.Code != code {
		p.t.Fatalf("%s: parley %s: exit code %d, want %d\n%s%s",
			filepath.Base(p.home), strings.Join(args, " "), r.Code, code, r.Stdout, r.Stderr)
	}
	return r
}

// operate runs a command of parleyd, which must succeed.
func (b binaries) operate(t testing.TB, args ...string) string {
	t.Helper()
	return proctest.Output(t, b.command(t, "parleyd", args...))
}

// servers are the processes of one cluster, n1 first.
type servers struct {
	*proctest.Cluster
	t testing.TB

	expectedError string // the beginning of one that the test causes

	// These are for stored servers. The last two need company sign-in.
	storedLevel uint8 // the feature level of their data
	company     *storedProvider
	page        string // of n1, by the name that passkeys and the provider know

	relay       *mailtest.Relay // the SMTP relay of stored servers, since 0.7
	defersEmail atomic.Bool     // the relay responds as it did when the data was stored
}

func newServers(t testing.TB, dirs, addresses []string) *servers {
	s := &servers{Cluster: proctest.NewCluster(t, dirs, addresses), t: t}
	t.Cleanup(s.checkLogs)
	return s
}

// found makes the directories of a new cluster of n servers with a command of parleyd: "init", say. Settings are flags
// of the first founder.
func found(t testing.TB, version binaries, n int, command string, settings ...string) *servers {
	t.Helper()
	s := newServers(t, proctest.ServerDirs(t, n), realnettest.FreeAddresses(t, n))
	s.Bootstrap(settings, func(_ int, flags []string) string {
		return version.operate(t, append(strings.Fields(command), flags...)...)
	})
	return s
}

// start does not wait.
func (s *servers) start(i int, version binaries, flags ...string) {
	s.t.Helper()
	s.Launch(i, version.command(s.t, "parleyd", append([]string{"serve", "--data", s.Dirs[i]}, flags...)...))
}

func (s *servers) startAll(version binaries) {
	s.t.Helper()
	for i := range s.Dirs {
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

// servePage is serve with a page, whose address it returns.
func (s *servers) servePage(version binaries, flags ...string) string {
	s.t.Helper()
	address := realnettest.FreeAddresses(s.t, 1)[0]
	s.serve(version, append(flags, "--web", address)...)
	s.Servers[0].AwaitMatch("serving the web app.*" + address)
	return "http://" + address
}

// person has a new, empty directory.
func (s *servers) person(version binaries, name string) person {
	return s.personIn(filepath.Join(s.t.TempDir(), name), version)
}

func (s *servers) personIn(home string, version binaries) person {
	return person{t: s.t, version: version, home: home, servers: s.Addresses}
}

// checkLogs fails the test if a server has logged an error. One that finds its data wrong fetches that of the others,
// and then all hold the same again.
func (s *servers) checkLogs() {
	for i, p := range s.Servers {
		if p == nil {
			continue
		}
		log := s.Log(i)
		if s.expectedError != "" {
			log = strings.ReplaceAll(log, `level=ERROR msg="`+s.expectedError, "")
		}
		if strings.Contains(log, "level=ERROR") {
			s.t.Errorf("%s has met an error:\n%s", filepath.Base(s.Dirs[i]), p.Log.Tail())
		}
	}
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
	r := proctest.Run(s.t,
		version.command(s.t, "parleyd", "status", "--json", "--server", strings.Join(s.Addresses, ",")))
	if err := json.Unmarshal([]byte(r.Stdout), &v); err != nil {
		s.t.Fatalf("parleyd status --json: %v\n%s%s", err, r.Stdout, r.Stderr)
	}
	return v
}

// accounts is how many the first server has. It tells that only to who can read a directory.
func (s *servers) accounts() uint64 {
	s.t.Helper()
	var v status
	r := proctest.Run(s.t, today.command(s.t, "parleyd", "status", "--json", "--data", s.Dirs[0]))
	if err := json.Unmarshal([]byte(r.Stdout), &v); err != nil || len(v.Members) == 0 {
		s.t.Fatalf("parleyd status --json: %v\n%s%s", err, r.Stdout, r.Stderr)
	}
	return v.Members[0].Accounts
}

// level waits until n servers are up, follow one leader and hold the same, and fails the test if they
// hold different data.
func (s *servers) level(version binaries, n int) (v status) {
	s.t.Helper()
	realnettest.Until(s.t, fmt.Sprintf("%d servers that hold the same", n), func() bool {
		s.RequireNoCrash()
		v = s.status(version)
		level := v.Up == n && v.Leader != "" && v.Index > 0
		for _, m := range v.Members {
			if m.Agrees == "differs" {
				s.t.Fatalf("%s holds other data than another server: %+v", m.ID, v.Members)
			}
			level = level && (m.State == "down" || (m.Agrees == "ok" && m.Durable == v.Index))
		}
		return level
	})
	return v
}

// hasLevel waits until a feature level is in effect.
func (s *servers) hasLevel(version binaries, level uint8) {
	s.t.Helper()
	want := regexp.MustCompile(fmt.Sprintf(`Feature level: %d\b`, level))
	var result proctest.Result
	awaitResult(s.t, want.String(), &result, func() bool {
		result = proctest.Run(s.t, version.command(s.t, "parleyd", "status", "--data", s.Dirs[0]))
		return want.MatchString(result.Stdout)
	})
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

// passwordFile has a password, and a new one for parley passwd.
func passwordFile(t *testing.T) string {
	return newFile(t, "password", "correct horse\nbattery staple\n")
}

func newFile(t *testing.T, name, content string) (path string) {
	path = filepath.Join(t.TempDir(), name)
	check(t, os.WriteFile(path, []byte(content), 0o600))
	return path
}
