//go:build nightly && linux

package machinetest

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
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
	"parley/realnet/trust"
)

const (
	domain       = "chat.example.test"
	tokenPattern = `parleyd://\S+`
	linkPattern  = `https://\S+/join#\S+`
	caFile       = "/etc/test-ca.pem" // in the machine
)

// site is the machine, and what the manual expects around it: a DNS server, a CA, and the servers n2 and n3 of two
// other machines. All those run on the host, where they need no emulation.
type site struct {
	*machine
	peers   []*peer
	browser *http.Client // trusts the CA, and connects to the machine whatever the name
}

type peer struct {
	parleyd, data string
	process       *proctest.Process
}

func startSite(t *testing.T) *site {
	s := &site{machine: boot(t, hardware{memoryMiB: 1024, cpus: 1, dataDisks: 1})}
	proctest.Start(t, exec.Command(tier.Tool(t, "pebble-challtestsrv"), "-dns01", hostIP+":53",
		"-management", "127.0.0.1:8055",
		"-defaultIPv4=", "-defaultIPv6=", "-http01=", "-https01=", "-tlsalpn01="))
	s.addRecord(domain, guestIP) // the CA validates at the first address
	s.addRecord("n1."+domain, guestIP)
	transport := trusting(s.startCA())
	transport.DialContext = func(ctx context.Context, network, address string) (net.Conn, error) {
		_, port, _ := net.SplitHostPort(address)
		return new(net.Dialer).DialContext(ctx, network, net.JoinHostPort(guestIP, port))
	}
	s.browser = &http.Client{Transport: transport, Timeout: time.Minute}
	return s
}

func (s *site) addRecord(name, address string) {
	await(s.t, "the DNS server", func() error {
		record := fmt.Sprintf(`{"host": %q, "addresses": [%q]}`, name, address)
		answer, err := http.Post("http://127.0.0.1:8055/add-a", "application/json", strings.NewReader(record))
		if err != nil {
			return err
		}
		return answer.Body.Close()
	})
}

// startCA runs Pebble, and returns the root of what it issues.
func (s *site) startCA() (root string) {
	t := s.t
	dir := s.t.TempDir()
	cert := filepath.Join(dir, "cert.pem")
	key := filepath.Join(dir, "key.pem")
	config := filepath.Join(dir, "pebble.json")
	host(t, tier.Tool(t, "openssl"), "req", "-x509", "-newkey", "ed25519", "-nodes", "-subj", "/CN=Pebble",
		"-addext", "subjectAltName=IP:"+hostIP, "-out", cert, "-keyout", key)
	s.put(cert, caFile)
	text, err := json.Marshal(map[string]any{"pebble": map[string]any{
		"listenAddress": hostIP + ":14000", "managementListenAddress": hostIP + ":15000",
		"tlsPort": 443, "httpPort": 80, "certificate": cert, "privateKey": key,
	}})
	check(t, err)
	check(t, os.WriteFile(config, text, 0o600))
	pebble := exec.Command(tier.Tool(t, "pebble"), "-config", config, "-dnsserver", hostIP+":53")
	pebble.Env = append(os.Environ(), "PEBBLE_VA_NOSLEEP=1", "PEBBLE_WFE_NONCEREJECT=0")
	proctest.Start(t, pebble)
	operator := &http.Client{Transport: trusting(host(t, "cat", cert))}
	await(t, "the CA", func() error {
		root, err = get(operator, "https://"+hostIP+":15000/roots/0")
		return err
	})
	return root
}

func trusting(root string) *http.Transport {
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(root))
	return &http.Transport{DisableKeepAlives: true, TLSClientConfig: &tls.Config{RootCAs: roots}}
}

// get returns the body of a successful answer.
func get(c *http.Client, url string) (string, error) {
	answer, err := c.Get(url)
	if err != nil {
		return "", err
	}
	defer answer.Body.Close()
	body, err := io.ReadAll(answer.Body)
	if answer.StatusCode != http.StatusOK {
		return "", fmt.Errorf("%s answers %s: %s", url, answer.Status, body)
	}
	return string(body), err
}

// fillIn puts the site's address, domain and CA into a command of the manual.
var fillIn = strings.NewReplacer("HOST1", guestIP, "HOST2", guestIP, "HOST", guestIP, "--domain chat.example.com",
	"--domain "+domain+" --acme-directory https://"+hostIP+":14000/dir --acme-root "+caFile).Replace

// joinPeers adds n2 and n3 to the machine's cluster.
func (s *site) joinPeers(parleyd, token string) {
	for n := 2; n <= 3; n++ {
		p := &peer{parleyd: parleyd, data: s.t.TempDir() + "/parley"}
		address := fmt.Sprint("10.0.0.", n)
		s.addRecord(domain, address)
		s.addRecord(fmt.Sprintf("n%d.%s", n, domain), address)
		join := p.command("join", "--no-serve", "--advertise", address+":2056", "--domain-listen", address+":443",
			"--web", fmt.Sprintf("127.0.0.1:%d058", n), "--metrics", "off")
		join.Stdin = strings.NewReader(token + "\n")
		proctest.Output(s.t, join)
		p.start(s.t)
		s.peers = append(s.peers, p)
	}
	s.awaitStatus()
	_ = s.peers[0].command("lead", "n2").Run() // only for speed: the leader hashes the passwords
}

func (p *peer) command(args ...string) *exec.Cmd {
	return exec.Command(p.parleyd, append(args, "--data", p.data)...)
}

func (p *peer) start(t *testing.T) { p.process = proctest.StartAfter(t, p.process, p.command("serve")) }
func (p *peer) stop()              { p.process.Stop(syscall.SIGTERM) }

// awaitStatus waits until n2 sees three voters that run. It does nothing in the machine.
func (s *site) awaitStatus(texts ...string) {
	s.t.Helper()
	await(s.t, "three servers", func() error {
		r := proctest.Run(s.t, s.peers[0].command("status"))
		return contains(r.Stdout+r.Stderr, append(texts, "3 of 3 up", "can lose 1 more")...)
	})
}

// awaitPage waits until the machine redirects from port 80, and serves the page on port 443 with
// certificates of the CA.
func (s *site) awaitPage(server string) {
	s.t.Helper()
	for _, url := range []string{"https://" + server + "." + domain, "https://" + domain, "http://" + domain} {
		await(s.t, url, func() error {
			body, err := get(s.browser, url)
			if err != nil {
				return err
			}
			return contains(body, "<title>")
		})
	}
	s.t.Log(server, "serves the page")
}

// openInvite asks the page about the link in a command's output, as parley join does.
func (s *site) openInvite(printed string) trust.Invitation {
	page, code, _ := strings.Cut(find(s.t, linkPattern, printed), "/join#")
	servers, err := get(s.browser, page+trust.ServersPath)
	check(s.t, err)
	in, err := trust.ParseInvitation(servers)
	check(s.t, err)
	in.Code, err = base64.RawURLEncoding.DecodeString(code)
	check(s.t, err)
	return in
}

// checkServes demands that the machine's server has its page, and that the chat goes on while the
// majority depends on it.
func (s *site) checkServes(server string, c *crowd) {
	s.t.Helper()
	s.awaitStatus(server)
	s.awaitPage(server)
	s.peers[1].stop()
	check(s.t, c.progress())
	s.peers[1].start(s.t)
	s.awaitStatus()
}

// replacementToken prepares for n4 to take the place of n1, on the same machine.
func (s *site) replacementToken() string {
	s.addRecord("n4."+domain, guestIP)
	return find(s.t, tokenPattern, proctest.Output(s.t, s.peers[0].command("invite", "server", "--instead-of", "n1")))
}
