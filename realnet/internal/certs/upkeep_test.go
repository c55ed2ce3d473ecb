package certs

import (
	"context"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"log/slog"
	"math/big"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/chat/tlsdomain"
	"parley/realnet/wire"
)

const day = 24 * time.Hour

// Only a window that has begun, and ends before the usual renewal, brings an order forward. The CA is not
// asked again at once.
func TestRenewalInformation(t *testing.T) {
	now := time.Now()
	keyPEM := NewKey()
	key, _ := parseKey(keyPEM)
	template := &x509.Certificate{SerialNumber: big.NewInt(0x87654321), AuthorityKeyId: []byte("key")}
	der, _ := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	asPEM := func(der []byte) string {
		return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}))
	}
	between := func(from, to time.Duration) string {
		return fmt.Sprintf(`{"suggestedWindow":{"start":%q,"end":%q}}`,
			now.Add(from).Format(time.RFC3339), now.Add(to).Format(time.RFC3339))
	}
	for answer, want := range map[string]bool{
		between(-2*day, -day): true, between(-day, day): true,
		between(59*day, 61*day): false, between(day, 2*day): false, between(-day, 61*day): false,
		between(-day, -2*day): false,
		`{}`:                  false, `<html>`: false,
	} {
		asked := 0
		renewed := false
		ca := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/info/a2V5.AIdlQyE" { // a serial number with its top bit set gains a zero
				asked++
				fmt.Fprint(w, answer)
			} else {
				fmt.Fprintf(w, `{"renewalInfo":"https://%s/info/"}`, r.Host)
			}
		}))
		cert := tlsdomain.Certificate{Name: "chat", Chain: asPEM(der), Key: keyPEM, Directory: ca.URL,
			NotBeforeMs: now.UnixMilli(), NotAfterMs: now.Add(90 * day).UnixMilli()}
		d := &tlsdomain.Domain{Name: "chat", Directory: ca.URL, Root: asPEM(ca.Certificate().Raw), AccountKey: keyPEM,
			Certificates: []tlsdomain.Certificate{cert}}
		c := &Cluster{Log: slog.New(slog.DiscardHandler), Propose: func(
			context.Context, chat.Command,
		) (chat.Code, error) {
			renewed = true
			return chat.OK, nil
		}}
		c.Publish(d)
		k := NewRenewer(c, d)
		for _, later := range []time.Duration{0, time.Minute, 7 * time.Hour} {
			k.checkRenewalInfo(t.Context(), d, now.Add(later))
		}
		ca.Close()
		if warning := k.warnings(d, nil, &dnsCheckResult{})["cluster recall of chat"]; renewed != want ||
			(warning != "") != want || asked != 2 {
			t.Errorf("%s: renewed: %t, after %d questions, with the warning %q", answer, renewed, asked, warning)
		}
	}
}

// The old name is always shown. It is a problem only near its end, while webhooks or pages use it.
func TestOldNames(t *testing.T) {
	for _, c := range []struct {
		by          ClientKind
		left, later time.Duration
		warnings    int
	}{{IntegrationClient, 60 * day, 0, 0}, {IntegrationClient, 13 * day, 0, 1}, {BrowserClient, day, 2 * day, 1}, {OtherClient, day, 0, 0},
		{IntegrationClient, 13 * day, 9 * day, 0}} {
		d := &tlsdomain.Domain{Name: "new.test"}
		cluster := new(Cluster)
		status := &wire.StatusReply{Domain: &wire.DomainStatus{}}
		for _, name := range []string{"old.test", "n1.old.test", "new.test", "n1.new.test"} {
			d.Certificates = append(d.Certificates,
				tlsdomain.Certificate{Name: name, Chain: "x", Server: 1, NotAfterMs: time.Now().Add(c.left).UnixMilli()})
		}
		cluster.Publish(d)
		for _, name := range []string{"OLD.test", "n1.new.test", "unknown.test"} {
			cluster.RecordOldNameUse(name, c.by)
		}
		cluster.describeOldNames(status, d, time.Now().Add(c.later))
		if old := status.Domain.OldNames; len(old) != 1 || old[0].Name != "old.test" ||
			len(status.Warnings) != c.warnings {
			t.Errorf("%+v: got %v", c, status)
		}
	}
}
