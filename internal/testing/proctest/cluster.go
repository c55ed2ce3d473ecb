package proctest

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// Cluster tracks the parleyd processes of one cluster. Its slices are indexed by server, starting with n1. Tests supply
// the commands, so a server can run any version of parleyd or run under a wrapper such as strace.
//
// A Cluster is not safe for concurrent use.
type Cluster struct {
	Dirs      []string   // data directories
	Addresses []string   // listen addresses
	Servers   []*Process // each server's latest process; set an entry to nil to start a new log with the next launch

	t testing.TB
}

// NewCluster returns a cluster with one server per directory. It neither creates nor starts the servers.
func NewCluster(t testing.TB, dirs, addresses []string) *Cluster {
	return &Cluster{Dirs: dirs, Addresses: addresses, Servers: make([]*Process, len(dirs)), t: t}
}

// ServerName returns the name of the server at index i: n1 for 0.
func ServerName(i int) string { return fmt.Sprint("n", i+1) }

// ServerDirs returns n paths for data directories that don't exist yet and are removed when the test ends.
func ServerDirs(t testing.TB, n int) []string {
	root := t.TempDir()
	dirs := make([]string, n)
	for i := range dirs {
		dirs[i] = filepath.Join(root, ServerName(i))
	}
	return dirs
}

// Peers returns the value of --peers for servers at these addresses.
func Peers(addresses []string) string {
	peers := make([]string, len(addresses))
	for i, address := range addresses {
		peers[i] = ServerName(i) + "=" + address
	}
	return strings.Join(peers, ",")
}

// Bootstrap calls create for each server, in order, to run "parleyd init" or "parleyd backup restore". The flags name
// the server and its data directory. They also pass the peers and settings to n1, and the cluster token to the others.
// For n1, create must return that token.
func (c *Cluster) Bootstrap(settings []string, create func(i int, flags []string) (token string)) {
	c.t.Helper()
	membership := append([]string{"--peers", Peers(c.Addresses)}, settings...)
	for i, dir := range c.Dirs {
		token := create(i, slices.Concat([]string{"--name", ServerName(i), "--data", dir}, membership))
		if i == 0 {
			membership = []string{"--cluster", strings.TrimSpace(token)}
		}
	}
}

// Launch starts cmd as server i and continues that server's log. It doesn't wait for the server to be ready.
func (c *Cluster) Launch(i int, cmd *exec.Cmd) {
	c.t.Helper()
	c.Servers[i] = StartAfter(c.t, c.Servers[i], cmd)
}

// Log returns the output of server i, including that of its earlier processes.
func (c *Cluster) Log(i int) string { return c.Servers[i].Log.String() }

// AwaitText calls [Process.AwaitText] for server i.
func (c *Cluster) AwaitText(i int, text string) {
	c.t.Helper()
	c.Servers[i].AwaitText(text)
}

// Signal calls [Process.Signal] for server i.
func (c *Cluster) Signal(i int, signal os.Signal) {
	c.t.Helper()
	c.Servers[i].Signal(signal)
}

// Wait calls [Process.Wait] for server i.
func (c *Cluster) Wait(i int) int {
	c.t.Helper()
	return c.Servers[i].Wait()
}

// Stop calls [Process.Stop] for server i.
func (c *Cluster) Stop(i int, signal os.Signal) int {
	c.t.Helper()
	return c.Servers[i].Stop(signal)
}

// Kill calls [Process.Kill] for server i.
func (c *Cluster) Kill(i int) {
	c.t.Helper()
	c.Servers[i].Kill()
}

// KillAll kills every running server.
func (c *Cluster) KillAll() {
	c.t.Helper()
	for _, p := range c.Servers {
		if p.Running() {
			p.Kill()
		}
	}
}

// RequireNoCrash fails the test if a server has exited without a call to Stop or Kill.
func (c *Cluster) RequireNoCrash() {
	c.t.Helper()
	for i, p := range c.Servers {
		if p != nil && !p.Running() && !p.stopped.Load() {
			c.t.Fatalf("%s exited unexpectedly with code %d", filepath.Base(c.Dirs[i]), p.Wait())
		}
	}
}
