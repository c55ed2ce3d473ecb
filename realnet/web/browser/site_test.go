//go:build unix && (slow || nightly)

package browser

import (
	"crypto/x509"
	"fmt"
	"net"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"syscall"
	"testing"

	"parley/internal/testing/proctest"
	"parley/realnet"
	"parley/realnet/realnettest"
)

// layout is a way to serve the page.
type layout struct {
	name  string
	url   string                              // that people open; empty: the one that n1 logs
	flags func(dir string, node int) []string // of parleyd serve; dir has the certificate
}

var (
	onPorts = layout{"ports", "", func(string, int) []string { return nil }}
	onNames = layout{"names", "https://" + sharedName, func(dir string, node int) []string {
		return []string{"--web", fmt.Sprintf("10.0.0.%d:443", node), "--web-cert", filepath.Join(dir, "both.pem"),
			"--web-url", "https://" + sharedName, "--web-name", fmt.Sprintf("n%d.%s", node, sharedName)}
	}}
)

// site is three servers that an operator has set up one by one, in the network of .ci/isolate.
type site struct {
	cluster // without a Process
	layout  layout
	ca      *x509.CertPool
	servers map[int]*proctest.Process // by number
	pids    sync.Map                  // by number, for the relays
}

// startSite founds a cluster. With relays, what n1 sends to other servers comes from 127.0.1.1, and so on.
func startSite(t testing.TB, l layout, relays bool) *site {
	onlyIsolated(t)
	s := &site{cluster: cluster{t: t, url: l.url, data: t.TempDir(), addresses: realnettest.FreeAddresses(t, 3)},
		layout: l, servers: map[int]*proctest.Process{}}
	s.ca = issueCertificate(t, s.data)
	servers := proctest.NewCluster(t, []string{s.dir(1), s.dir(2), s.dir(3)}, s.addresses)
	policy := []string{"--send-rate", "0", "--registration", "open", "--backup-every", "off"}
	servers.Bootstrap(policy, func(i int, flags []string) string {
		listen := s.addresses[i]
		if relays {
			listen = strings.Replace(listen, "127.0.0.1", fmt.Sprint("127.0.1.", i+1), 1)
			relay(t, s.addresses[i], listen, s.sourceOf)
		}
		args := append([]string{"init", "--listen", listen}, flags...)
		return founderToken.FindString(run(t, program(t, "parleyd"), args...))
	})
	for node := 1; node <= 3; node++ {
		s.serve(node, "serve")
	}
	if s.url == "" {
		s.url = s.servers[1].AwaitMatch(servesPage + `" .*url=(\S+) `)
	}
	s.leader()
	return s
}

var (
	founderToken = regexp.MustCompile(`parley1-\S+`)
	joinToken    = regexp.MustCompile(`parleyd://\S+`)
)

// parleyd runs a command on a server's directory.
func (s *site) parleyd(node int, args ...string) string {
	s.t.Helper()
	return run(s.t, program(s.t, "parleyd"), append(args, "--data", s.dir(node))...)
}

func (s *site) serve(node int, args ...string) {
	args = append(args, "--data", s.dir(node), "--ballast", "0", "--metrics", "off")
	p := startProcess(s.t, append(args, s.layout.flags(s.data, node)...)...)
	s.servers[node] = p
	s.pids.Store(node, p.Pid())
	p.AwaitMatch(servesPage)
}

// sourceOf gives the address of the server that ss names as a socket's process, or another one for all clients.
func (s *site) sourceOf(process string) net.IP {
	ip := net.IPv4(127, 0, 0, 1)
	for node, pid := range s.pids.Range {
		if strings.Contains(process, fmt.Sprintf("pid=%d,", pid)) {
			ip = net.IPv4(127, 0, 1, byte(node.(int)))
		}
	}
	return ip
}

func (s *site) signal(node int, signal syscall.Signal) {
	s.servers[node].Signal(signal)
}

// status gives the number of pages that are connected to a server, its leader, and its applied index.
// They are 0 if it is silent.
func (s *site) status(node int) (feeds int, leader, applied uint64) {
	keys, err := realnet.ReadKeys(s.dir(node))
	check(s.t, err)
	status, _ := keys.AskStatus(s.t.Context(), s.addresses[node-1])
	return int(status.GetFeeds()), status.GetLeader(), status.GetApplied()
}

func (s *site) feeds(node int) int {
	feeds, _, _ := s.status(node)
	return feeds
}

// hasCaughtUp reports whether a server follows a leader, and has applied as much as the next server.
func (s *site) hasCaughtUp(node int) bool {
	_, leader, applied := s.status(node)
	_, _, other := s.status(node%3 + 1)
	return leader != 0 && applied == other
}

// fault happens to one server, until heal.
type fault struct {
	name   string
	relays bool // see startSite
	cause  func(s *site, node int) (heal func())
}

var (
	killed = fault{name: "killed", cause: func(s *site, node int) func() {
		s.signal(node, syscall.SIGKILL)
		s.servers[node].Interrupt()
		return func() { s.serve(node, "serve") }
	}}
	frozen = fault{name: "frozen", cause: func(s *site, node int) func() {
		s.signal(node, syscall.SIGSTOP)
		heal := sync.OnceFunc(func() { s.signal(node, syscall.SIGCONT) })
		s.t.Cleanup(heal)
		return heal
	}}
	cutFromBrowser = fault{name: "cut off from the browser", cause: func(s *site, node int) func() {
		host, port, _ := net.SplitHostPort(s.servers[node].AwaitMatch(servesPage + `" .*listen=(\S+)`))
		return dropPackets(s.t, "ip daddr "+host+" tcp dport "+port, "ip saddr "+host+" tcp sport "+port)
	}}
	cutFromServers = fault{name: "cut off from the servers", relays: true, cause: func(s *site, node int) func() {
		own := fmt.Sprint("127.0.1.", node)
		return dropPackets(s.t, "ip saddr "+own+" ip daddr != "+own, "ip daddr "+own+" ip saddr != "+own)
	}}
)
