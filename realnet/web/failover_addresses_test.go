package web

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/coder/websocket"

	"parley/core/raft"
	"parley/core/replica"
	"parley/internal/testing/tier"
	"parley/realnet"
	"parley/realnet/operator"
	"parley/realnet/realnettest"
	"parley/realnet/web/internal/webapi"
)

// knows waits until the server tells a page of all these addresses.
func (v *visitor) knows(addresses ...string) {
	v.t.Helper()
	list, _ := json.Marshal(addresses)
	realnettest.Until(v.t, "the addresses of the pages", func() bool {
		_, said := v.request("GET", "/api/session", "")
		return strings.Contains(said, `"servers":`+string(list))
	})
}

func (v *visitor) allows(origin string) bool {
	answer, _ := v.with("Origin", origin).request("OPTIONS", "/api/session", "")
	allowed := answer.Header.Get("Access-Control-Allow-Origin")
	if (allowed != "") != (answer.StatusCode == http.StatusNoContent) || (allowed != "" && allowed != origin) {
		v.t.Errorf("%s: status %d, and CORS allows %q", origin, answer.StatusCode, allowed)
	}
	return allowed != ""
}

// On loopback, servers accept the pages of members and of former members, also after a restart, and no other port.
func TestPagesFollowOnLoopback(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	c := start(t, Config{}, realnettest.Options{Size: 3})
	leader := c.Leader()
	gone := (leader + 1) % 3
	stays := (leader + 2) % 3
	urls := []string{visit(t, c, 0).url, visit(t, c, 1).url, visit(t, c, 2).url}
	ada := visit(t, c, gone).signUp("ada")
	ada.url = urls[stays]
	ada.knows(urls...)
	s := ada.socket()
	contains(t, s.call(`"whoami":{}`), `"name":"ada"`)
	contains(t, s.exchange(`{"calls":[{"id":0,"whoami":{}}]}`), "E_NO_SESSION") // a probe, which is not Ada's
	check(t, s.Write(s.ctx, websocket.MessageText, []byte(`{"attaches":[{"sub":1,"fromCursor":true}]}`)))

	page, _ := ada.request("GET", "/", "")
	contains(t, page.Header.Get("Content-Security-Policy"), "connect-src 'self' http://127.0.0.1:* ws://127.0.0.1:*")
	local := func(url string) string { return strings.Replace(url, "127.0.0.1", "localhost", 1) }
	ada.with("Host", strings.TrimPrefix(local(ada.url), "http://")).knows(local(urls[0]),
		local(urls[1]), local(urls[2]))
	ada.with("Host", "127.0.0.1:1").knows([]string{}...) // through a proxy

	c.Stop(gone)
	_, err := operator.ChangeMembers(t.Context(), c.Dir(leader),
		replica.Change{Kind: replica.Remove, IDs: []raft.ID{raft.ID(gone + 1)}})
	check(t, err)
	for told := urls[gone]; !strings.Contains(told, `"servers"`) || strings.Contains(told, urls[gone]); {
		_, text, err := s.Read(s.ctx)
		check(t, err)
		told = string(text)
	}
	c.Stop(leader)
	c.Stop(stays)
	c.Restart(stays)
	ada.url = visit(t, c, stays).url
	for origin, want := range map[string]bool{
		urls[gone]: true, urls[leader]: true, "http://127.0.0.1:1": false, local(urls[leader]): false, "null": false,
	} {
		if ada.allows(origin) != want {
			t.Errorf("%s: want allowed %t", origin, want)
		}
	}
}

// A server says whether it has a majority, to pages and to proxies. Health checks need no X-Forwarded-Proto.
func TestReadyNeedsAMajority(t *testing.T) {
	t.Parallel()
	o := realnettest.Options{Size: 2}
	o.Tuning.HoldCalls = 20 * time.Millisecond
	c := start(t, behindProxy, o)
	v := visit(t, c, c.Leader())
	cookie, _, _ := strings.Cut(visit(t, c, c.Leader()).signUp("ada").header.Get("Cookie"), "=")
	says := func(status int, ready string) {
		c.Until(ready, func() bool {
			answer, _ := v.with("Host", "10.0.0.1:8056").request("GET", readyPath, "")
			_, said := v.request("GET", "/api/session", "")
			return answer.StatusCode == status && strings.Contains(said, ready) &&
				strings.Contains(said, `"servers":[]`)
		})
	}
	says(http.StatusOK, `"ready":true`)
	c.Abort(1 - c.Leader())
	says(http.StatusServiceUnavailable, `"ready":false`)

	// The server cannot know whether a cookie is good, so it does not say that it is bad.
	v.with("Cookie", cookie+"="+strings.Repeat("ab", len(device{}))).want(http.StatusServiceUnavailable,
		"POST", "/api/tickets", "")
}

// Traefik says wss for a WebSocket, and some proxies append to the header.
func TestForwardedSchemes(t *testing.T) {
	site, err := New(behindProxy)
	check(t, err)
	for says, want := range map[string]bool{
		"https": true, "wss": true, "HTTPS": true, "https, wss": true, "": false, "ws": false, "https,http": false,
	} {
		if site.isEncrypted(
			&http.Request{RemoteAddr: "127.0.0.1:5", Header: http.Header{"X-Forwarded-Proto": {says}}},
		) != want {
			t.Errorf("%q: want %t", says, want)
		}
	}
}

const sharedURL = "https://chat.test"

func certificateFor(t *testing.T, names ...string) string {
	public, private, _ := ed25519.GenerateKey(nil)
	template := &x509.Certificate{DNSNames: names}
	cert, err := x509.CreateCertificate(rand.Reader, template, template, public, private)
	check(t, err)
	key, _ := x509.MarshalPKCS8PrivateKey(private)
	file := filepath.Join(t.TempDir(), "both.pem")
	both := append(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert}),
		pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})...)
	check(t, os.WriteFile(file, both, 0o600))
	return file
}

// domain is two servers with the names n1.chat.test and n2.chat.test.
type domain struct {
	*realnettest.Cluster
	t      *testing.T
	listen []string
}

func startDomain(t *testing.T) *domain {
	t.Parallel()
	d := &domain{t: t, listen: realnettest.FreeAddresses(t, 2)}
	cert := certificateFor(t, "chat.test", "*.chat.test")
	d.Cluster = realnettest.Start(t, realnettest.Options{Size: 2, Web: func(ctx context.Context, g *realnet.Gateway) {
		id := g.Hello().GetId()
		site, err := New(Config{Listen: d.listen[id-1], Cert: cert, URL: sharedURL,
			Name: fmt.Sprintf("n%d.chat.test", id)})
		if err != nil {
			t.Error(err)
			return
		}
		site.Serve(ctx, g)
	}})
	for server := range 2 {
		visit(t, d.Cluster, server)
		d.at(server, "chat.test").knows("https://n1.chat.test", "https://n2.chat.test")
	}
	return d
}

var anyCertificate = &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}},
	CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}

// at is the page at the shared name, as it reaches a server under a host name. It has no cookie yet.
func (d *domain) at(server int, host string) *visitor {
	return &visitor{t: d.t, url: "https://" + d.listen[server],
		header: http.Header{"Origin": {sharedURL}, "Host": {host}}, client: anyCertificate}
}

func (v *visitor) tickets() string {
	return v.want(http.StatusOK, "POST", "/api/tickets?device="+v.device, "")
}

// A ticket works once, and only at its server. The cookie that it gives works only there, and neither shows the
// device's secret.
func TestTicketsAndCookiesOfNames(t *testing.T) {
	d := startDomain(t)
	ada := d.at(0, "chat.test").signUp("ada")
	secret := strings.SplitAfter(ada.header.Get("Cookie"), ada.device)[1]
	var all struct{ Tickets []ticket }
	check(t, json.Unmarshal([]byte(ada.tickets()), &all))
	only := map[string]string{}
	for _, one := range all.Tickets {
		text, _ := json.Marshal(object{"tickets": []ticket{one}})
		only[one.Address] = string(text)
		if strings.Contains(fmt.Sprintf("%x", one.Ticket), secret) {
			t.Error("a ticket shows the secret")
		}
	}
	n1 := d.at(0, "n1.chat.test")
	n2 := d.at(1, "n2.chat.test")
	n1.want(http.StatusForbidden, "POST", "/api/cookie", only["https://n2.chat.test"])
	n2.with("Origin", "https://n9.chat.test").want(http.StatusForbidden, "POST", "/api/cookie",
		only["https://n2.chat.test"])
	answer, _ := n2.request("POST", "/api/cookie", only["https://n2.chat.test"])
	cookie := answer.Header.Get("Set-Cookie")
	contains(t, cookie, "__Host-parley-", "HttpOnly", "Secure", "SameSite=Strict")
	if strings.Contains(cookie, secret) || strings.Contains(cookie, "Domain") {
		t.Errorf("the cookie is of use elsewhere: %s", cookie)
	}
	d.at(1, "n2.chat.test").want(http.StatusForbidden, "POST", "/api/cookie", only["https://n2.chat.test"])
	contains(t, n1.with("Cookie", n2.header.Get("Cookie")).want(http.StatusOK, "GET", "/api/session", ""),
		"E_NO_SESSION")
	for _, bad := range []string{
		"", `{"tickets":[{"ticket":"?"}]}`, `{"tickets":[` + strings.Repeat("{},", maxTicketsRequest) + "{}]}",
	} {
		n1.want(http.StatusBadRequest, "POST", "/api/cookie", bad)
	}

	// Tickets need the cookie of the device that the page means, and the page.
	ada.want(http.StatusForbidden, "POST", "/api/tickets?device=00", "")
	ada.with("Origin", "https://n9.chat.test").want(http.StatusForbidden, "POST", "/api/tickets?device="+ada.device, "")

	// The cookie outlasts a restart. From it, the shared name gets one that any server takes.
	d.Stop(1)
	d.Restart(1)
	visit(t, d.Cluster, 1)
	contains(t, n2.want(http.StatusOK, "GET", "/api/session", ""), `"name":"ada"`)
	n2.device = ada.device
	shared := d.at(1, "chat.test")
	shared.want(http.StatusOK, "POST", "/api/cookie", n2.tickets())
	contains(t, shared.header.Get("Cookie"), secret)
}

// A ticket ends with the second new key after it.
func TestTicketsExpire(t *testing.T) {
	var keys ticketKeys
	key := keys.rotate()
	first := encryptCredential(key, &device{1})
	second := encryptCredential(key, &device{1})
	keys.rotate()
	if keys.redeem(first) == nil || keys.redeem(first) != nil || keys.redeem(nil) != nil {
		t.Error("a ticket of the key before does not work exactly once")
	}
	keys.rotate()
	if keys.redeem(second) != nil {
		t.Error("an old ticket works")
	}
}

// A server's own name serves the API to the shared name alone, and sends visitors there. Other names
// serve the page as ever.
func TestOwnNamesServeOnlyTheAPI(t *testing.T) {
	d := startDomain(t)
	n2 := d.at(1, "n2.chat.test")
	for _, path := range []string{"/", "/join", "//evil.test/x"} {
		answer, _ := n2.request("GET", path, "")
		if got := answer.Header.Get("Location"); got != sharedURL+path {
			t.Errorf("%s leads to %q", path, got)
		}
	}
	n2.posts(webapi.HooksPath+"a", "no JSON", "400 invalid_payload") // a webhook is not redirected
	for origin, want := range map[string]bool{sharedURL: true, "https://n1.chat.test": false,
		sharedURL + ":8443": false, sharedURL + ".evil": false, "http://chat.test": false} {
		if n2.allows(origin) != want {
			t.Errorf("%s: want allowed %t", origin, want)
		}
	}
	for host, want := range map[string]string{
		"chat.test": "connect-src 'self' https://*.chat.test:* wss://*.chat.test:*", "old.test": "connect-src 'self'",
	} {
		answer, _ := d.at(1, host).request("GET", "/", "")
		if policy := answer.Header.Get("Content-Security-Policy"); answer.StatusCode != http.StatusOK ||
			!strings.Contains(policy+";", want+";") {
			t.Errorf("%s: status %d, policy %s", host, answer.StatusCode, policy)
		}
	}
	for host, others := range map[string]string{"chat.test": " https://*.chat.test:*", "old.test": ""} {
		answer, _ := d.at(1, host).request("GET", "/", "")
		contains(t, answer.Header.Get("Content-Security-Policy"), "img-src 'self' blob:"+others+";",
			"media-src 'self' blob:"+others+";")
	}
	d.Until("advice", func() bool { return DNSAdvice(d.Dir(0), "n2") != "" })
	contains(t, DNSAdvice(d.Dir(0), "n2"), "records of chat.test that point at n2, and all of n2.chat.test")
}

// A name that cannot work is refused. The port is that of --web-url, unless the name has one.
func TestWebName(t *testing.T) {
	cert := certificateFor(t, "chat.test")
	for name, want := range map[string]string{
		"N1.chat.test": "https://n1.chat.test:8443", "https://n1.chat.test:443/": "https://n1.chat.test",
		"a.b.chat.test:9": "https://a.b.chat.test:9",
		"chat.test":       "", "n1chat.test": "", "n1.test": "", "*.chat.test": "", "n1.chat.test:x": "",
		"n1.chat.test/x": "", ".chat.test": "",
	} {
		if site, err := New(Config{Cert: cert, URL: sharedURL + ":8443", Name: name}); want == "" {
			contains(t, fmt.Sprint(err), "use a subdomain")
		} else {
			check(t, err)
			if site.ownName != want {
				t.Errorf("%s: got %s", name, site.ownName)
			}
		}
	}
	_, err := New(Config{Cert: cert, Name: "n1.chat.test"})
	contains(t, fmt.Sprint(err), "requires --web-url")
	_, err = New(Config{Proxies: behindProxy.Proxies, URL: sharedURL, Name: "n1.chat.test"})
	contains(t, fmt.Sprint(err), "the proxy chooses")
}

// A wildcard certificate gives a true address, or none and a request for --web-url.
func TestWildcardCertificate(t *testing.T) {
	t.Parallel()
	for want, leaf := range map[string]*x509.Certificate{
		"example.test":    {DNSNames: []string{"*.example.test", "example.test"}},
		"n1.example.test": {DNSNames: []string{"*.example.test"}},
		"":                {DNSNames: []string{"*.other.test"}, IPAddresses: []net.IP{net.IPv6zero}},
	} {
		if got := certifiedHost(leaf, []string{":443", "n1.example.test:2056"}); got != want {
			t.Errorf("%v: got %q", leaf.DNSNames, got)
		}
	}
	c := start(t, Config{Cert: certificateFor(t, "*.example.test")}, realnettest.Options{})
	c.Until("a warning", func() bool { return strings.Contains(fmt.Sprint(c.Status(0).GetWarnings()), "--web-url") })
	if page := c.Status(0).GetPage(); page != "" {
		t.Errorf("invites lead to %s", page)
	}
}

// A server whose usual port is in use takes the next one, and says so.
func TestAnotherPortIsReported(t *testing.T) {
	t.Parallel()
	c := start(t, Config{}, realnettest.Options{})
	usual := loopbackAddresses(c.Addresses()[0], c.Addresses())[0]
	c.Stop(0)
	if other, err := net.Listen("tcp", usual); err == nil { // or somebody else has it
		defer other.Close()
	}
	c.Restart(0)
	if url, taken := visit(t, c, 0).url, c.Status(0).GetPageTaken(); url == "http://"+usual || taken != usual {
		t.Errorf("the page is at %s, and %q is said to be in use; want %s", url, taken, usual)
	}
}
