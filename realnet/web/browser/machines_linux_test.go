//go:build slow || nightly

package browser

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"parley/internal/testing/proctest"
	"parley/internal/testing/tier"
)

// internet is a bridge inside the network of .ci/isolate, with a DNS server and a CA. Machines are
// network namespaces on it.
type internet struct {
	t     *testing.T
	dir   string
	caTLS *x509.CertPool // for the CA's own address
	roots *x509.CertPool // for what it issues
}

const (
	routerAddress = "10.1.0.254"
	acmeDirectory = "https://ca.chat.example.test:14000/dir"
)

func startInternet(t *testing.T) *internet {
	onlyIsolated(t)
	n := &internet{t: t, dir: t.TempDir()}
	program(t, "parleyd")
	run(t, "ip", "link", "add", "internet", "up", "type", "bridge")
	t.Cleanup(func() { run(t, "ip", "link", "delete", "internet") })
	run(t, "ip", "address", "add", routerAddress+"/24", "dev", "internet")

	// Only the mount namespace of .ci/isolate sees these files. Its own nsswitch.conf asks no resolver.
	check(t, syscall.Unmount("/etc/nsswitch.conf", 0))
	for name, text := range map[string]string{
		"nsswitch.conf": "passwd: files\nhosts: files dns\n", "resolv.conf": "nameserver " + routerAddress + "\n",
	} {
		check(t, os.WriteFile(filepath.Join(n.dir, name), []byte(text), 0o644))
		check(t, syscall.Mount(filepath.Join(n.dir, name), "/etc/"+name, "", syscall.MS_BIND, ""))
	}
	t.Cleanup(func() { check(t, syscall.Unmount("/etc/resolv.conf", 0)) })
	startCommand(t, exec.Command(tier.Tool(t, "pebble-challtestsrv"), "-dnsserver", routerAddress+":53",
		"-management", "127.0.0.1:8055",
		"-defaultIPv4=", "-defaultIPv6=", "-http01=", "-https01=", "-tlsalpn01=", "-doh="))
	n.until("the DNS server", func() bool { return n.tellDNS("clear-a", "ca.chat.example.test") == nil })
	n.setRecords("ca.chat.example.test", routerAddress)
	n.caTLS = issueCertificate(t, n.dir)
	return n
}

// until waits for a fact that may take as long as a renewal does.
func (n *internet) until(what string, fact func() bool) {
	n.t.Helper()
	for end := time.Now().Add(time.Minute); !fact(); <-time.After(200 * time.Millisecond) {
		if time.Now().After(end) {
			n.t.Fatal("waited in vain for ", what)
		}
	}
}

func (n *internet) tellDNS(command, name string, addresses ...string) error {
	body, _ := json.Marshal(map[string]any{"host": name, "addresses": addresses})
	answer, err := http.Post("http://127.0.0.1:8055/"+command, "application/json", bytes.NewReader(body))
	if err != nil {
		return err
	}
	return answer.Body.Close()
}

// setRecords replaces the A records of a name. Pebble validates at the first.
func (n *internet) setRecords(name string, addresses ...string) {
	check(n.t, n.tellDNS("clear-a", name))
	check(n.t, n.tellDNS("add-a", name, addresses...))
}

// caFlags name the CA. Its own certificate stands for its root.
func (n *internet) caFlags() []string {
	return []string{"--acme-directory", acmeDirectory, "--acme-root", filepath.Join(n.dir, "fullchain.pem")}
}

// startCA runs Pebble, which validates each order anew. It returns the file with the root of what Pebble issues.
func (n *internet) startCA(life time.Duration, refused ...string) (_ *proctest.Process, rootFile string) {
	config, _ := json.Marshal(map[string]any{"pebble": map[string]any{
		"listenAddress": routerAddress + ":14000", "managementListenAddress": routerAddress + ":15000",
		"tlsPort": 443, "httpPort": 80,
		"certificate": filepath.Join(n.dir, "fullchain.pem"), "privateKey": filepath.Join(n.dir, "privkey.pem"),
		"keyAlgorithm":    "ecdsa",
		"domainBlocklist": refused,
		"profiles":        map[string]any{"default": map[string]any{"validityPeriod": int(life.Seconds())}},
	}})
	check(n.t, os.WriteFile(filepath.Join(n.dir, "pebble.json"), config, 0o600))
	cmd := exec.Command(tier.Tool(n.t, "pebble"), "-config", filepath.Join(n.dir, "pebble.json"),
		"-dnsserver", routerAddress+":53")
	cmd.Env = append(os.Environ(), "PEBBLE_VA_NOSLEEP=1", "PEBBLE_AUTHZREUSE=0")
	p := startCommand(n.t, cmd)
	var root string
	n.until("Pebble's root", func() bool {
		_, root = get(routerAddress, "https://ca.chat.example.test:15000/roots/0", n.caTLS)
		block, _ := pem.Decode([]byte(root))
		return block != nil
	})
	n.roots = x509.NewCertPool()
	rootFile = filepath.Join(n.dir, "root.pem")
	n.roots.AppendCertsFromPEM([]byte(root))
	check(n.t, os.WriteFile(rootFile, []byte(root), 0o600))
	return p, rootFile
}

// get asks the machine with the given IP address for a URL, and follows no redirect. The answer is nil if
// there is none.
func get(ip, url string, roots *x509.CertPool) (_ *http.Response, body string) {
	transport := &http.Transport{DisableKeepAlives: true, TLSClientConfig: &tls.Config{RootCAs: roots},
		DialContext: func(ctx context.Context, network, address string) (net.Conn, error) {
			_, port, _ := net.SplitHostPort(address)
			return new(net.Dialer).DialContext(ctx, network, net.JoinHostPort(ip, port))
		}}
	client := http.Client{Transport: transport, Timeout: 10 * time.Second,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	answer, err := client.Get(url)
	if err != nil {
		return nil, err.Error()
	}
	defer answer.Body.Close()
	text, _ := io.ReadAll(answer.Body)
	return answer, string(text)
}

// machine is a network namespace with one address, and a directory for a server.
type machine struct {
	*internet
	name, ip, data string
	holder         *proctest.Process // keeps the namespace
	server         *proctest.Process
}

func (n *internet) newMachine(number int) *machine {
	m := &machine{internet: n, name: fmt.Sprint("n", number), ip: fmt.Sprint("10.1.0.", number),
		data: filepath.Join(n.t.TempDir(), "parley")}
	holder := exec.Command("sleep", "infinity")
	holder.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET}
	m.holder = startCommand(n.t, holder)
	run(n.t, "ip", "link", "add", m.name, "up", "master", "internet", "type", "veth", "peer", "name", "eth0", "netns",
		fmt.Sprint(m.holder.Pid()))
	n.t.Cleanup(func() { run(n.t, "ip", "link", "delete", m.name) })
	out, err := m.command("sh", "-ec", "ip link set lo up; ip link set eth0 up; ip address add "+m.ip+"/24 dev eth0").
		CombinedOutput()
	if err != nil {
		n.t.Fatalf("set up %s: %v\n%s", m.name, err, out)
	}
	return m
}

func (m *machine) command(args ...string) *exec.Cmd {
	return exec.Command("nsenter", append([]string{fmt.Sprintf("--net=/proc/%d/ns/net", m.holder.Pid())}, args...)...)
}

func (m *machine) parleydCommand(args ...string) *exec.Cmd {
	return m.command(append(append([]string{program(m.t, "parleyd")}, args...), "--data", m.data)...)
}

// parleyd runs a command that must succeed, and print all the given texts.
func (m *machine) parleyd(args []string, texts ...string) string {
	m.t.Helper()
	out, err := m.parleydCommand(args...).CombinedOutput()
	if err != nil || !hasAll(string(out), texts) {
		m.t.Fatalf("parleyd %q on %s: %v, want %q in:\n%s", args, m.name, err, texts, out)
	}
	return string(out)
}

// hasAll takes all white space as equal.
func hasAll(out string, texts []string) bool {
	out = strings.Join(strings.Fields(out), " ")
	for _, text := range texts {
		if !strings.Contains(out, text) {
			return false
		}
	}
	return true
}

func (m *machine) serve(args ...string) {
	m.server = startCommand(m.t, m.parleydCommand(args...))
	m.server.AwaitText("server started")
}

// kill ends the server with kill -9.
func (m *machine) kill() {
	m.server.Signal(syscall.SIGKILL)
	m.server.Interrupt()
}

// status waits until parleyd status has this exit code, and all the given texts.
func (m *machine) status(code int, texts ...string) {
	m.t.Helper()
	var out []byte
	defer func() {
		if m.t.Failed() {
			m.t.Logf("status on %s:\n%s", m.name, out)
		}
	}()
	m.until(fmt.Sprintf("exit code %d and %q", code, texts), func() bool {
		cmd := m.parleydCommand("status")
		out, _ = cmd.CombinedOutput()
		return cmd.ProcessState.ExitCode() == code && hasAll(string(out), texts)
	})
}

// serves waits until the machine shows a certificate for name that Pebble's root vouches for, and that is
// newer than old.
func (m *machine) serves(name string, old *x509.Certificate) (leaf *x509.Certificate) {
	m.t.Helper()
	m.until(fmt.Sprintf("a certificate for %s on %s", name, m.name), func() bool {
		answer, _ := get(m.ip, "https://"+name+"/api/servers", m.roots)
		if answer == nil || answer.StatusCode != http.StatusOK {
			return false
		}
		leaf = answer.TLS.PeerCertificates[0]
		return old == nil || leaf.NotBefore.After(old.NotBefore)
	})
	return leaf
}
