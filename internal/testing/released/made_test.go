package released

import (
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"parley/internal/testing/proctest"
)

// The tests in made_*_test.go open state that the releases' main archives lack. Each begins with the function that
// creates its archive in testdata/COMMIT/made. That function runs once per release, as proctest.Release.Made describes,
// so the rest of the test must pass at any later date.

// site is one server with its users' terminal profiles, and whatever else a test has archived next to them.
type site struct {
	*servers
	t    *testing.T
	dir  string
	port int // the test's lock. The server listens on port+1, and a mock service on port+2.
}

func newSite(t *testing.T, dir string, port int) site {
	s := site{t: t, dir: dir, port: port}
	s.servers = newServers(t, []string{s.path("n1")}, []string{fmt.Sprint("127.0.0.1:", port+1)})
	return s
}

// made returns a site with the named archive of the release. Its server is stopped.
func (r release) made(t *testing.T, name string, port int, create func(t *testing.T, s site, old binaries)) site {
	r.NightlyUnlessLatest(t)
	proctest.HoldPort(t, port)
	dir := r.Made(t, name, func(t *testing.T, dir string) {
		s := newSite(t, dir, port)
		create(t, s, r.commands(t))
		s.KillAll()
		check(t, os.RemoveAll(s.path("n1", "ballast")))
	})
	r.promisedData(t)
	return newSite(t, dir, port)
}

func (s site) path(names ...string) string { return filepath.Join(s.dir, filepath.Join(names...)) }

func (s site) serviceAddress() string { return fmt.Sprint("127.0.0.1:", s.port+2) }

// serveService runs a mock service at the address that the archived server knows.
func (s site) serveService(handler http.Handler) (url string) {
	listener, err := net.Listen("tcp", s.serviceAddress())
	check(s.t, err)
	server := http.Server{Handler: handler}
	go server.Serve(listener)
	s.t.Cleanup(func() { server.Close() })
	return "http://" + s.serviceAddress()
}

// operate runs a parleyd command on the server's directory.
func (s site) operate(version binaries, args ...string) string {
	s.t.Helper()
	return version.operate(s.t, append(args, "--data", s.Dirs[0])...)
}

func (s site) create(version binaries, settings ...string) {
	s.operate(version, append([]string{"init", "--name", "n1", "--peers", proctest.Peers(s.Addresses)}, settings...)...)
}

// user has a terminal profile in the archive.
func (s site) user(version binaries, name string) person {
	return s.personIn(s.path("home-"+name), version)
}

// serveWithAda creates and starts the server, and signs up bob and ada.
func (s site) serveWithAda(version binaries) (ada person) {
	s.create(version, "--auth", "open", "--login-policy", "multi", "--send-rate", "0")
	s.serve(version)
	s.user(version, "bob").parley("signup", "bob")
	ada = s.user(version, "ada")
	ada.parley("signup", "ada")
	return ada
}

// serveUpgraded starts today's server, and raises the feature level.
func (s site) serveUpgraded(flags ...string) {
	s.serve(today, flags...)
	s.operate(today, "upgrade")
}

// killWithRowIn kills the server, and checks that it leaves one row in a table.
func (s site) killWithRowIn(version binaries, table string) {
	s.t.Helper()
	s.Stop(0, syscall.SIGKILL)
	contains(s.t, s.rowCounts(version), " "+table+" 1")
}

// save archives a value that the test needs later.
func (s site) save(name string, value any) {
	text, err := json.Marshal(value)
	check(s.t, err)
	check(s.t, os.WriteFile(s.path(name+".json"), text, 0o600))
}

func saved[T any](s site, name string) (value T) {
	check(s.t, json.Unmarshal([]byte(textOf(s.t, s.path(name+".json"))), &value))
	return value
}

// program returns a program from testdata/programs, built against the release.
func (r release) program(t *testing.T, name string) string {
	return filepath.Join(r.Programs(t, os.DirFS(filepath.Join("testdata", "programs"))), name)
}

// rowCounts returns the summary of a new backup, which counts the rows in each table.
func (s *servers) rowCounts(version binaries) string {
	file := filepath.Join(s.t.TempDir(), "backup")
	version.operate(s.t, "backup", "create", file, "--unencrypted", "--data", s.Dirs[0])
	return " " + strings.Join(rowCounts(readBackupFile(s.t, file)), ", ") + ","
}
