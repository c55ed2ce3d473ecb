package web

import (
	"context"
	"crypto/rand"
	"fmt"
	"image"
	"image/png"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/coder/websocket"

	"parley/core/chat"
	"parley/realnet"
	"parley/realnet/operator"
	"parley/realnet/realnettest"
	"parley/realnet/trust"
)

// The device's secret is in a cookie that scripts cannot read and other sites cannot send, and nowhere else.
func TestSecretStaysInItsCookie(t *testing.T) {
	c := start(t, Config{}, realnettest.Options{})
	v := visit(t, c, 0)
	answer, said := v.request("POST", "/api/session", signup("ada"))
	contains(t, answer.Header.Get("Set-Cookie"), "HttpOnly", "SameSite=Strict",
		fmt.Sprintf("parley-%x=", c.Birth.Cluster[:8]))
	said += v.want(http.StatusOK, "GET", "/api/session", "")
	contains(t, said, v.device)
	if strings.Contains(said, answer.Cookies()[0].Value[32:]) {
		t.Errorf("the secret is in %s", said)
	}
	v.want(http.StatusOK, "DELETE", "/api/session", "")
	contains(t, v.want(http.StatusOK, "GET", "/api/session", ""), "E_NO_SESSION")
}

// Pages of other origins can neither open the socket, nor sign anybody in or out.
func TestOtherOriginsAreRefused(t *testing.T) {
	v := visit(t, start(t, Config{}, realnettest.Options{}), 0).signUp("ada")
	for _, origin := range []string{
		"", "null", "http://127.0.0.1:1", v.url + ".example", strings.Replace(v.url, "http", "https", 1),
	} {
		other := v.with("Origin", origin)
		_, err := other.dial()
		contains(t, fmt.Sprint(err), "403")
		other.want(http.StatusForbidden, "POST", "/api/session", signup("eve"))
		other.want(http.StatusForbidden, "DELETE", "/api/session", "")
	}
}

// A socket needs the cookie of the device that the page means, and calls need the right secret in it.
func TestSocketNeedsItsCookie(t *testing.T) {
	c := start(t, Config{}, realnettest.Options{})
	ada := visit(t, c, 0).signUp("ada")
	bob := visit(t, c, 0).signUp("bob")
	for _, cookie := range []string{"", bob.header.Get("Cookie")} {
		_, err := ada.with("Cookie", cookie).dial()
		contains(t, fmt.Sprint(err), "403")
	}
	cookie := ada.header.Get("Cookie")
	contains(t, ada.with("Cookie", cookie[:len(cookie)-64]+strings.Repeat("0", 64)).socket().call(`"whoami":{}`),
		"E_NO_SESSION")
}

// Every answer forbids inline code that it does not name by a hash, other sources, frames and referrers.
func TestSecurityHeaders(t *testing.T) {
	v := visit(t, start(t, Config{}, realnettest.Options{}), 0)
	for _, path := range []string{"/", "/join", "/icon.svg", "/api/session", "/missing"} {
		answer, _ := v.request("GET", path, "")
		all := fmt.Sprint(answer.Header)
		contains(t, all, "default-src 'none'", "script-src 'self';", "frame-ancestors 'none'",
			"require-trusted-types-for", "no-referrer", "nosniff")
		if strings.Contains(all, "unsafe") {
			t.Errorf("%s: %s", path, all)
		}
	}
}

// The list of servers is text, whatever its random keys are. With LP at offset 34, net/http would guess
// that it is a font.
func TestListOfServersIsAlwaysText(t *testing.T) {
	answer := httptest.NewRecorder()
	writeLine(answer, "parley://127.0.0.1:2056/#abcdefghiLPjklmnopqrstuv")
	contains(t, answer.Header().Get("Content-Type"), "text/plain")
}

// Plain HTTP is served only to this machine, under a name for it.
func TestPlainHTTPOnlyOnLoopback(t *testing.T) {
	v := visit(t, start(t, behindProxy, realnettest.Options{}), 0)
	v.with("Host", "localhost:80").want(http.StatusOK, "GET", "/", "")
	v.with("Host", "chat.example").want(http.StatusForbidden, "GET", "/", "")
	v.with("X-Forwarded-For", "192.0.2.1").want(http.StatusForbidden, "GET", "/", "")
	v.from("192.0.2.1").with("Host", "chat.example").want(http.StatusOK, "GET", "/", "")
}

// Only trusted proxies can say where a request comes from, and that it was encrypted.
func TestOnlyProxiesAreBelieved(t *testing.T) {
	site, err := New(Config{Proxies: []string{"10.0.0.0/24"}})
	check(t, err)
	for _, c := range []struct{ peer, says, want string }{
		{"192.0.2.1:5", "192.0.2.9", "192.0.2.1 false"},
		{"10.0.0.1:5", "192.0.2.9", "192.0.2.9 true"},
		{"10.0.0.1:5", "127.0.0.1, 192.0.2.9:77, 10.0.0.2", "192.0.2.9 true"},
		{"[::ffff:10.0.0.1]:5", "2001:db8::1", "2001:db8::1 true"},
		{"10.0.0.1:5", "192.0.2.9, unknown", "10.0.0.1 true"},
	} {
		r := &http.Request{RemoteAddr: c.peer,
			Header: http.Header{"X-Forwarded-For": {c.says}, "X-Forwarded-Proto": {"https"}}}
		if got := fmt.Sprint(site.clientAddr(r), site.isEncrypted(r)); got != c.want {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}

// Wrong passwords count for the browser's address, not for the proxy or the server that passes them on.
func TestGuessesCountForTheBrowser(t *testing.T) {
	o := realnettest.Options{Size: 3}
	o.Tuning.Guesses = 1
	c := start(t, behindProxy, o)
	v := visit(t, c, (c.Leader()+1)%3).signUp("ada")
	c.Until("a refusal", func() bool {
		_, said := v.from("192.0.2.1").request("POST", "/api/session", `{"login":{"name":"ada"},"password":"wrong"}`)
		return strings.Contains(said, "E_TOO_MANY_GUESSES")
	})
	v.from("192.0.2.2").want(http.StatusOK, "POST", "/api/session",
		`{"login":{"name":"ada","takeover":true},"password":"right"}`)
}

// Open pages count against --max-per-address, by the address that the proxy names.
func TestPagesOfOneAddress(t *testing.T) {
	v := visit(t, start(t, behindProxy, realnettest.Options{Limits: realnet.Limits{OfOne: 1}}), 0).from("192.0.2.200").
		signUp("ada")
	for i := range 40 { // more than the proxy's own address could have
		contains(t, v.from(fmt.Sprint("192.0.2.", i)).socket().call(`"whoami":{}`), `"name":"ada"`)
	}
	contains(t, v.from("192.0.2.1").socket().call(`"whoami":{}`), "--max-per-address")
}

// Connections that send no request count against --max-connections.
func TestSilentConnectionsCount(t *testing.T) {
	log, err := os.Create(filepath.Join(t.TempDir(), "log"))
	check(t, err)
	defer log.Close()
	c := start(t, Config{},
		realnettest.Options{Limits: realnet.Limits{Connections: 2}, Logger: slog.New(slog.NewTextHandler(log, nil))})
	v := visit(t, c, 0)
	for range 40 {
		conn, err := net.Dial("tcp", strings.TrimPrefix(v.url, "http://"))
		check(t, err)
		defer conn.Close()
	}
	v.signUp("ada") // they keep nobody out
	said, _ := os.ReadFile(log.Name())
	contains(t, string(said), "the connection limit was reached")
}

// stranger has a cookie that names no device.
func stranger(t *testing.T, limits realnet.Limits) *visitor {
	c := start(t, Config{}, realnettest.Options{Limits: limits})
	v := visit(t, c, 0)
	v.device = strings.Repeat("0", 32)
	return v.with("Cookie", fmt.Sprintf("parley-%x=%s", c.Birth.Cluster[:8], strings.Repeat(v.device, 3)))
}

// A socket without a login ends after --login-within.
func TestPageWithoutLoginEnds(t *testing.T) {
	s := stranger(t, realnet.Limits{Login: time.Millisecond}).socket()
	_, said, _ := s.Read(s.ctx)
	contains(t, string(said), "--login-within")
}

// A frame counts against --buffers while it arrives.
func TestHalfAFrameCounts(t *testing.T) {
	s := stranger(t, realnet.Limits{Buffers: 100 << 10}).socket()
	w, err := s.Writer(s.ctx, websocket.MessageText)
	check(t, err)
	_, _ = w.Write(make([]byte, 200<<10))
	// the connection may close before the reason is read
	if _, said, err := s.Read(s.ctx); err == nil || s.ctx.Err() != nil {
		contains(t, string(said), "--buffers")
	}
}

// Large requests and answers count against --buffers, too. One that is larger than all buffers loses its connection.
func TestRequestsAndAnswersCount(t *testing.T) {
	t.Parallel()
	v := uploader(t, start(t, Config{}, realnettest.Options{NoSearch: true, Limits: realnet.Limits{Buffers: 32 << 10}}),
		0, "ada")
	noise := image.NewNRGBA(image.Rect(0, 0, 128, 128))
	file := new(strings.Builder)
	rand.Read(noise.Pix)
	check(t, png.Encode(file, noise))
	matches := func(text string) string { return `{"words":"a","texts":["` + text + `"]}` }
	for what, c := range map[string]struct{ method, path, body string }{
		"a long text":    {"POST", "/api/matches", matches(strings.Repeat("x", 64<<10))},
		"many matches":   {"POST", "/api/matches", matches(strings.Repeat("a ", 8<<10))},
		"a preview":      {"GET", v.upload("noise.png", file.String()).path() + "/preview", ""},
		"a hook payload": {"POST", "/hooks/token", strings.Repeat("x", 64<<10)},
	} {
		r, err := http.NewRequest(c.method, v.url+c.path, strings.NewReader(c.body))
		check(t, err)
		r.Header = v.header
		if answer, err := http.DefaultClient.Do(r); err == nil {
			t.Errorf("%s: answered with %s", what, answer.Status)
			check(t, answer.Body.Close())
		}
	}
	v.want(http.StatusOK, "POST", "/api/matches", matches("a"))
}

// Only administrators see the cluster.
func TestClusterViewIsForAdministrators(t *testing.T) {
	c := start(t, Config{Cluster: func(_ context.Context, k trust.ClusterKeys) any { return k.Servers }},
		realnettest.Options{})
	v := visit(t, c, 0)
	v.want(http.StatusForbidden, "GET", "/api/cluster", "")
	v.signUp("ada").want(http.StatusForbidden, "GET", "/api/cluster", "")
	_, err := operator.Operate(t.Context(), c.Dir(0), chat.SetRole{Name: "ada", Admin: true})
	check(t, err)
	contains(t, v.want(http.StatusOK, "GET", "/api/cluster", ""), c.Addresses()[0])
}
