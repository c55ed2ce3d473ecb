//go:build slow || nightly

package browser

import (
	"context"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"parley/internal/testing/tier"
	"parley/realnet/realnettest"
)

const teamName = "team.example.test"

// trustingChromium checks certificates as any browser does, and has one more root.
func trustingChromium(t *testing.T, rootFile string) *browser {
	home := t.TempDir()
	store := filepath.Join(home, ".pki", "nssdb")
	check(t, os.MkdirAll(store, 0o700))
	run(t, "certutil", "-d", "sql:"+store, "-N", "--empty-password")
	run(t, "certutil", "-d", "sql:"+store, "-A", "-t", "C,,", "-n", "Pebble", "-i", rootFile)
	b := &browser{name: browsers[0].name, variable: browsers[0].variable, programs: browsers[0].programs}
	b.start = func(t testing.TB, path string) (func(testing.TB) profile, func()) {
		allocator, stop := chromedp.NewExecAllocator(context.Background(),
			append(chromedp.DefaultExecAllocatorOptions[:],
				chromedp.ExecPath(path), chromedp.StartTimeout(2*realnettest.Patience), chromedp.DisableGPU,
				chromedp.NoSandbox,
				chromedp.Flag("no-proxy-server", true), chromedp.Flag("lang", "en-US"), chromedp.Env("HOME="+home))...)
		chromium, _ := chromedp.NewContext(allocator)
		t.Cleanup(stop)
		check(t, chromedp.Do(chromium))
		return func(testing.TB) profile { return chromiumProfile(chromium) }, stop
	}
	b.need(t)
	return b
}

// Three empty machines become a team over HTTPS with at most two commands each. People go on talking, and certificates
// are renewed, while the first machine is dead.
func TestDomainFromThreeEmptyMachines(t *testing.T) {
	tier.Nightly(t, "domain")
	n := startInternet(t)
	_, root := n.startCA(36 * time.Second)
	chromium := trustingChromium(t, root)
	n1 := n.newMachine(1)
	n2 := n.newMachine(2)
	n3 := n.newMachine(3)
	records := func(m *machine) []string {
		return []string{" " + teamName + " A " + m.ip, m.name + "." + teamName + " A " + m.ip}
	}

	out := n1.parleyd(append([]string{"init", "--team", "--domain", teamName, "--advertise", n1.ip + ":2056"},
		n.caFlags()...), records(n1)...)
	n.setRecords(teamName, n1.ip, n2.ip, n3.ip)
	for _, m := range []*machine{n1, n2, n3} {
		n.setRecords(m.name+"."+teamName, m.ip)
	}
	n1.serve("serve")
	for _, m := range []*machine{n2, n3} {
		m.serve("join", joinToken.FindString(out))
		if log := m.server.Log.String(); !hasAll(log, records(m)) {
			t.Fatalf("join has not printed %q:\n%s", records(m), log)
		}
	}
	n3.serves(teamName, nil)
	for _, m := range []*machine{n1, n2, n3} {
		m.serves(m.name+"."+teamName, nil)
	}

	firstLink := regexp.MustCompile(`https://` + teamName + `/join#\S+`).FindString(out)
	laptop := chromium.open(t, firstLink).signUp("ada")
	invite := laptop.setUpTeam("Acme")
	chromium.open(t, invite).signUp("bob").seesNo("#administration")
	chromium.open(t, invite).sees("h1", "no longer works")
	joinAtTerminal(t, firstLink, "SSL_CERT_FILE="+root)
	laptop.say("from the laptop")
	phone := chromium.open(t, "http://"+teamName) // port 80 redirects
	phone.submit("name", "ada", "password", password)
	phone.shows("from the laptop")
	phone.until("location.origin === $[0]", "https://"+teamName)
	phone.say("from the phone")
	laptop.shows("from the laptop", "from the phone")
	n2.status(0, "Certificate for "+teamName+" on n1, n2, n3: expires on",
		"Certificate for n3."+teamName+" on n3: expires on")
	n2.parleyd([]string{"invite"}, "https://"+teamName+"/join#")

	n1.kill()
	shared := n2.serves(teamName, nil)
	own := n2.serves("n2."+teamName, nil)
	laptop.say("without n1")
	phone.shows("from the laptop", "from the phone", "without n1")

	// Pebble validates at the first address, which is the dead one. Its DNS server does not rotate them as others do.
	n2.status(1, "the CA could not validate", "The CA may have contacted n1, which is down")
	n.setRecords(teamName, n3.ip, n1.ip, n2.ip)
	run(t, "ip", "link", "set", n1.name, "down")
	renewed := n2.serves(teamName, shared)
	// dates are whole seconds
	if age := renewed.NotBefore.Sub(shared.NotBefore); age < shared.NotAfter.Sub(shared.NotBefore)*2/3-time.Second {
		t.Errorf("the certificate was renewed at the age of %v", age)
	}
	n3.serves(teamName, shared)
	n2.serves("n2."+teamName, own)
	phone.say("renewed")
	laptop.shows("from the laptop", "from the phone", "without n1", "renewed")

	n2.parleyd([]string{"members", "remove", "n1"},
		"Delete the DNS records of "+teamName+" that point at n1, and all of n1."+teamName)
	n2.status(1, `"`+teamName+" A "+n1.ip+`" doesn't point to a server`)
	n2.kill()
	n3.kill()
	n3.serve("serve")
	n3.serves(teamName, shared) // without a majority
	n3.server.Interrupt()
	n3.parleyd([]string{"recover"})
	n3.serve("serve")
	n3.serves(teamName, shared)
}

// A cluster that exists gets a domain. Each mistake has a message with the next step, and the cluster goes on by itself
// when the cause is gone. It keeps its certificates through a bad change, and through a restore.
func TestDomainWithBadInput(t *testing.T) {
	tier.Nightly(t, "domain")
	const (
		refused = "refused.example.test"
		own     = "n1." + teamName
	)
	n := startInternet(t)
	m := n.newMachine(1)
	m.parleyd([]string{"init", "--advertise", m.ip + ":2056"})
	other := startCommand(t, m.command(tier.Tool(t, "pebble-challtestsrv"), "-http01", m.ip+":443",
		"-management", "127.0.0.1:8055", "-dnsserver=", "-https01=", "-tlsalpn01=", "-doh="))
	n.until("another program on port 443", func() bool {
		answer, _ := get(m.ip, "http://other:443", nil)
		return answer != nil
	})
	m.serve("serve", "--domain", teamName, "--acme-directory", acmeDirectory, "--metrics", m.ip+":2057")
	m.status(1, "address already in use", "Stop the program that uses the port",
		`"`+own+" A "+m.ip+`" is missing: create it`)
	other.Interrupt()
	m.status(1, teamName+" has no certificate: no CA is responding at "+acmeDirectory, "connection refused")

	ca, _ := n.startCA(90*24*time.Hour, refused)
	m.parleyd([]string{"domain", "renew"})
	m.status(1, "the CA's own certificate is not trusted", "--acme-root FILE")
	m.parleyd(append([]string{"domain", "set", teamName}, n.caFlags()...), own+" A "+m.ip)
	m.status(1, ": "+teamName+" has no certificate: the CA could not validate",
		own+" has no certificate: the CA could not validate")

	n.setRecords(teamName, m.ip)
	n.setRecords(own, routerAddress)
	first := m.serves(teamName, nil)
	m.status(1, `"`+own+" A "+routerAddress+`" doesn't point to this server`, "Certificate for "+own+" on n1: none yet")
	n.setRecords(own, m.ip)
	m.status(0, "Certificate for "+own+" on n1: expires on")
	m.parleyd([]string{"status", "--only"}, "Certificate for "+own+" on n1: expires on")
	if _, metrics := get(m.ip, "http://n1:2057/metrics", nil); !strings.Contains(
		metrics, `parley_certificate_lifetime_seconds{name="`+own+`"} 7.77`,
	) {
		t.Errorf("the metrics are:\n%s", metrics)
	}

	m.parleyd([]string{"domain", "set", refused}, acmeDirectory)
	m.status(1, refused+" has no certificate: the CA rejected the request")
	m.serves(teamName, nil)
	m.parleyd([]string{"domain", "set", teamName})
	ca.Interrupt()
	m.parleyd([]string{"domain", "renew"})
	m.status(1, "the certificate for "+teamName+" has not been renewed", "no CA is responding")
	if _, metrics := get(m.ip, "http://n1:2057/metrics", nil); !strings.Contains(
		metrics, `parley_certificate_order_failed{name="`+teamName+`"} 1`,
	) {
		t.Errorf("the metrics are:\n%s", metrics)
	}
	status, _ := m.parleydCommand("status", "--json").CombinedOutput()
	if log := m.server.Log.String(); !strings.Contains(string(status), `"not_after_ms"`) ||
		strings.Contains(string(status)+log, "PRIVATE KEY") {
		t.Errorf("status and log are:\n%s\n%s", status, log)
	}

	file := filepath.Join(t.TempDir(), "backup")
	m.parleyd([]string{"backup", "create", file})
	m.kill()
	m.data = filepath.Join(t.TempDir(), "restored")
	m.parleyd([]string{"backup", "restore", file, "--name", "n1", "--peers", "n1=" + m.ip + ":2056"})
	m.serve("serve")
	if !m.serves(teamName, nil).Equal(first) {
		t.Error("the restored cluster has another certificate")
	}
	m.parleyd([]string{"domain", "off"})
	m.status(0, "Web app on n1: http://127.0.0.1")
	if answer, why := get(m.ip, "https://"+teamName, n.roots); answer != nil || !strings.Contains(why, "refused") {
		t.Errorf("port 443 answers %s", why)
	}
}
