//go:build slow || nightly

package browser

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"parley/internal/testing/tier"
)

const pebbleManagement = "https://ca.chat.example.test:15000"

func (n *internet) post(url string, roots *x509.CertPool, body any) {
	text, _ := json.Marshal(body)
	client := http.Client{
		Transport: &http.Transport{DisableKeepAlives: true, TLSClientConfig: &tls.Config{RootCAs: roots}},
	}
	answer, err := client.Post(url, "application/json", strings.NewReader(string(text)))
	check(n.t, err)
	check(n.t, answer.Body.Close())
}

// A certificate that the CA recalls is replaced. After a change of the domain, the old name and its use are shown.
// After a theft, all certificates are revoked, but not by a drill.
func TestDomainIsRecalledChangedAndRevoked(t *testing.T) {
	tier.Nightly(t, "domain")
	const next = "next.example.test"
	n := startInternet(t)
	ca, _ := n.startCA(10 * 24 * time.Hour)
	m := n.newMachine(1)
	for _, name := range []string{teamName, "n1." + teamName, next, "n1." + next} {
		n.setRecords(name, m.ip)
	}
	m.parleyd(append([]string{"init", "--domain", teamName, "--advertise", m.ip + ":2056"}, n.caFlags()...))
	m.serve("serve")
	recalled := m.serves(teamName, nil)
	m.serves("n1."+teamName, nil)
	m.kill()
	n.post(pebbleManagement+"/set-renewal-info/", n.caTLS, map[string]string{
		"Certificate": string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: recalled.Raw})),
		"ARIResponse": `{"suggestedWindow":{"start":"2020-01-01T00:00:00Z","end":"2020-01-02T00:00:00Z"}}`,
	})
	m.serve("serve", "--domain", teamName)
	n.until("another certificate", func() bool { return !m.serves(teamName, nil).Equal(recalled) })
	old := m.serves(teamName, nil)

	m.parleyd([]string{"domain", "set", next}, "Previous domain "+teamName+": stops working on",
		"n1 was started with --domain "+teamName)
	leaves := []*x509.Certificate{old, m.serves(next, nil), m.serves("n1."+next, nil)}
	m.status(0, "not used since")
	n.post("https://"+teamName+"/hooks/x", n.roots, "")
	m.status(1, "last used by a webhook", "the previous domain "+teamName+" is still in use")

	wantAtCA := func(status string) {
		t.Helper()
		for _, leaf := range leaves {
			if _, got := get(
				routerAddress, fmt.Sprintf("%s/cert-status-by-serial/%x", pebbleManagement, leaf.SerialNumber), n.caTLS,
			); !strings.Contains(got, `"`+status+`"`) {
				t.Fatalf("%s is not %s: %s", leaf.DNSNames, status, got)
			}
		}
	}
	file := filepath.Join(t.TempDir(), "backup")
	revoke := []string{"domain", "off", "--revoke"}
	restored := n.newMachine(2)
	refused := func(m *machine, why string) {
		t.Helper()
		if out, err := m.parleydCommand(revoke...).CombinedOutput(); err == nil || !strings.Contains(string(out), why) {
			t.Fatalf("want %q, got %v: %s", why, err, out)
		}
	}
	m.parleyd([]string{"backup", "create", file})
	restored.parleyd([]string{"backup", "restore", file, "--name", "n1", "--peers", "n1=" + restored.ip + ":2056"})
	restored.serve("serve", "--web", "off")
	refused(restored, "parleyd confirm-restore")
	wantAtCA("Valid")
	m.parleyd(revoke, "Deactivated the account", "Revoked the certificate for "+teamName, "The domain is off")
	wantAtCA("Revoked")

	restored.parleyd([]string{"confirm-restore", "--yes"})
	restored.parleyd(revoke, "Deactivated the account", "The domain is off") // a repeat, with the same keys
	m.parleyd(append([]string{"domain", "set", next}, n.caFlags()...))
	n.until("a new certificate", func() bool { return !m.serves(next, nil).Equal(leaves[1]) })
	ca.Interrupt()
	refused(m, "the domain and its keys are unchanged")
	m.serves(next, nil)
}
