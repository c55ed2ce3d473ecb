package certs

import (
	"context"
	"encoding/pem"
	"fmt"
	"io"
	"log"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/chat/tlsdomain"
	"parley/realnet/wire"
)

// Whole orders are tested with Pebble: see .ci/nightly domain.

// Whatever a CA answers becomes one short line with the next step. Only a CA that is away is asked again soon.
func TestFailuresOfTheCA(t *testing.T) {
	problem := func(kind, detail string) string {
		return fmt.Sprintf(`{"type":"urn:ietf:params:acme:error:%s","detail":"%s"}`, kind, detail)
	}
	link := "https://ca.example.test/unpause?jwt=" + strings.Repeat("j", 300)
	for _, c := range []struct {
		status     int
		body, want string
		away       bool
		hold       time.Duration
	}{
		{429, problem("rateLimited", "too many"), "the CA's rate limit was reached (too many)", false, time.Hour},
		{429, problem("rateLimited", "Visit: "+link),
			"open the CA's link in a browser, and then run parleyd domain renew. The CA said: Visit: " + link, false, time.Hour},
		{403, problem("externalAccountRequired", `a\u001b[2J\nb`+strings.Repeat("x", 9000)),
			"the CA rejected the request (a [2J bxx", false, 0},
		{503, problem("serverInternal", "maintenance"), "(maintenance). Check that address", true, 0},
		{404, "<html>", "(HTTP status 404). Check that address", true, 0},
		{200, "<html>", "no CA is responding at https://127.0.0.1", true, 0},
		{200, strings.Repeat(" ", 2<<20), "larger than the limit of 1 MiB", true, 0},
		{0, "", "--acme-root FILE", true, 0},
	} {
		ca := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Retry-After", "3600")
			w.WriteHeader(c.status)
			fmt.Fprint(w, c.body)
		}))
		ca.Config.ErrorLog = log.New(io.Discard, "", 0)
		ca.StartTLS()
		d := &tlsdomain.Domain{Directory: ca.URL, AccountKey: NewKey()}
		if c.status != 0 {
			d.Root = string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: ca.Certificate().Raw}))
		}
		_, err := orderCertificate(t.Context(), d, "chat.example.test", nil)
		ca.Close()
		got := describeOrderFailure(err, d.Directory, "chat.example.test")
		explainsBriefly := strings.Contains(got.Error, c.want) && !strings.Contains(got.Error, "%!") &&
			len(got.Error) <= 600
		if !explainsBriefly || got.Away != c.away || got.HoldNs != int64(c.hold) {
			t.Errorf("%d: got %+v", c.status, got)
		}
	}
}

// Let's Encrypt is not asked for a name that nobody can own. The domain has no key here, so no order
// could leave the machine.
func TestReservedNamesAreNotOrdered(t *testing.T) {
	for name, reserved := range map[string]bool{"chat.example.com": true, "example.org": true, "n1.chat.internal": true,
		"myexample.com": false, "a.contest": false} {
		if _, err := orderCertificate(
			t.Context(), &tlsdomain.Domain{Directory: tlsdomain.LetsEncrypt}, name, nil,
		); strings.Contains(err.Error(), "--acme-directory") != reserved {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// n1 is advertised as 10.0.0.1. Addresses that end in 1 lead to it, those that end in 7 may, and n2's
// name has 10.0.0.2.
func TestRecordsAreJudged(t *testing.T) {
	answerOf := func(text string) lookupResult {
		a := lookupResult{isReliable: text != "?"}
		for ip := range strings.FieldsSeq(strings.Trim(text, "?")) {
			a.ips = append(a.ips, netip.MustParseAddr(ip))
		}
		return a
	}
	for _, c := range [][3]string{
		{"10.0.0.1 10.0.0.2", "10.0.0.1", "chat A 10.0.0.1 ok, n1 A 10.0.0.1 ok"},
		{"", "", "chat A 10.0.0.1 missing, n1 A 10.0.0.1 missing"},
		{"?", "?", "chat A 10.0.0.1 unknown, n1 A 10.0.0.1 unknown"},
		{"10.0.0.2", "192.0.2.1", "chat A 192.0.2.1 missing, n1 A 192.0.2.1 ok"},
		{"10.0.0.1 10.0.0.9", "10.0.0.2",
			"chat A 10.0.0.1 ok, chat A 10.0.0.9 wrong of nobody, n1 A 10.0.0.2 wrong, n1 A 10.0.0.1 missing"},
		{"10.0.0.1", "10.0.0.1 2001:db8::9", "chat A 10.0.0.1 ok, n1 A 10.0.0.1 ok, n1 AAAA 2001:db8::9 wrong"},
		{"192.0.2.7", "192.0.2.7", "chat A 192.0.2.7 unknown, n1 A 192.0.2.7 unknown"},
	} {
		e := dnsObservations{self: Member{ID: 1, Address: "10.0.0.1:2056"}, sharedName: "chat", ownName: "n1",
			probeStates: map[netip.Addr]string{},
			lookups:     map[string]lookupResult{"chat": answerOf(c[0]), "n1": answerOf(c[1]), "n2": answerOf("10.0.0.2")}}
		for _, ip := range answerOf(strings.Trim(c[0]+" "+c[1], "? ")).ips {
			text := ip.String()
			e.probeStates[ip] = map[byte]string{'1': recordOK, '7': recordUnknown,
				'2': recordWrong, '9': recordWrong}[text[len(text)-1]]
		}
		var got []string
		for _, r := range e.classifyRecords() {
			got = append(got, fmt.Sprintf("%s %s %s %s%s", r.Name, r.Type, r.Value, r.State,
				map[uint64]string{0: " of nobody"}[r.Server]))
		}
		if strings.Join(got, ", ") != c[2] {
			t.Errorf("%q and %q: got %s", c[0], c[1], strings.Join(got, ", "))
		}
	}
}

// A certificate is a problem when an order has failed, or when its renewal is long overdue.
func TestWarningsAboutACertificate(t *testing.T) {
	for _, c := range []struct {
		days          int64
		failure, want string
	}{
		{70, "", ""},
		{76, "", "has not been renewed and expires on 1970-04-01 00:00 UTC: renewal requires"},
		{61, "invalid", "invalid. The CA may have contacted n2, which is down"},
		{91, "invalid", "so browsers reject it"},
	} {
		cert := tlsdomain.Certificate{Name: "chat", Chain: "x", NotAfterMs: 90 * 86400e3, Error: c.failure}
		got := certificateWarning(cert, []Member{{ID: 1, Up: true}, {ID: 2}}, time.Unix(c.days*86400, 0))
		if !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("day %d: got %q", c.days, got)
		}
	}
}

// The first server that is up reports the shared certificate and stray records, under topics of the cluster.
func TestOneServerWarnsForAll(t *testing.T) {
	d := &tlsdomain.Domain{Name: "chat", Certificates: []tlsdomain.Certificate{{Name: "chat", Error: "refused"}}}
	dns := &dnsCheckResult{
		records: []*wire.DNSRecord{{Name: "chat", State: recordWrong}, {Name: "chat", Server: 2, State: recordMissing}},
	}
	for firstIsUp, want := range map[bool]string{
		true: "records of chat", false: "cluster certificate of chat, cluster records of chat, records of chat",
	} {
		warnings := NewRenewer(&Cluster{Self: 2}, d).warnings(d,
			[]Member{{ID: 1, Up: firstIsUp}, {ID: 2, Up: true}}, dns)
		maps.DeleteFunc(warnings, func(_, text string) bool { return text == "" })
		if got := strings.Join(slices.Sorted(maps.Keys(warnings)), ", "); got != want {
			t.Errorf("n1 is up: %t; n2 warns of %s", firstIsUp, got)
		}
	}
}

// A restored cluster begins no order for a domain that it has inherited, and says so. After the confirmation it orders.
func TestRestoredClusterOrdersNothingUntilConfirmed(t *testing.T) {
	for _, c := range []struct {
		fork, since uint64
		orders      bool
	}{{0, 5, true}, {9, 5, false}, {9, 9, false}, {9, 10, true}} {
		d := &tlsdomain.Domain{Name: "chat", Since: c.since}
		began := false
		k := NewRenewer(&Cluster{Self: 1, RestoreIndex: c.fork, Propose: func(context.Context, chat.Command) (chat.Code, error) {
			began = true
			return chat.OrderNotDue, nil
		}}, d)
		k.lastDNSCheck.Store(&dnsCheckResult{wasListening: true})
		k.orderIfDue(t.Context(), d, ClusterView{})
		warning := k.warnings(d, nil, &dnsCheckResult{})["cluster restore of chat"]
		if began != c.orders || strings.Contains(warning, "parleyd confirm-restore") == c.orders {
			t.Errorf("%+v: began an order: %t, warns %q", c, began, warning)
		}
	}
}
