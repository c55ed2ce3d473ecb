package web

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/coder/websocket"

	"parley/realnet/realnettest"
)

// start runs a cluster with pages; by default of one server.
func start(t testing.TB, cfg Config, o realnettest.Options) *realnettest.Cluster {
	t.Helper()
	site, err := New(cfg)
	check(t, err)
	o.Size = max(o.Size, 1)
	o.Web = site.Serve
	return realnettest.Start(t, o)
}

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

var behindProxy = Config{Proxies: []string{"127.0.0.1"}}

// visitor makes the requests that a page makes.
type visitor struct {
	t      testing.TB
	url    string
	header http.Header
	device string
	client *http.Client // nil: the default one
}

func visit(t testing.TB, c *realnettest.Cluster, server int) *visitor {
	v := &visitor{t: t}
	c.Until("a page", func() bool { v.url = c.Status(server).GetPage(); return v.url != "" })
	v.header = http.Header{"Origin": {v.url}}
	return v
}

// with is the same visitor with another header.
func (v visitor) with(name, value string) *visitor {
	v.header = v.header.Clone()
	v.header.Set(name, value)
	return &v
}

// from is the visitor behind a proxy that ends TLS.
func (v *visitor) from(address string) *visitor {
	return v.with("X-Forwarded-For", address).with("X-Forwarded-Proto", "https").with("Origin",
		strings.Replace(v.url, "http", "https", 1))
}

func (v *visitor) request(method, path, body string) (*http.Response, string) {
	v.t.Helper()
	r, err := http.NewRequest(method, v.url+path, strings.NewReader(body))
	check(v.t, err)
	r.Header = v.header.Clone()
	r.Host = v.header.Get("Host")
	r.Close = true
	answer, err := cmp.Or(v.client, http.DefaultClient).Do(r)
	check(v.t, err)
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	check(v.t, err)
	for _, c := range answer.Cookies() {
		v.header.Set("Cookie", c.Name+"="+c.Value)
		v.device = fmt.Sprintf("%.32s", c.Value)
	}
	return answer, string(text)
}

func (v *visitor) want(status int, method, path, body string) string {
	v.t.Helper()
	answer, text := v.request(method, path, body)
	if answer.StatusCode != status {
		v.t.Fatalf("%s %s: status %d, want %d: %s", method, path, answer.StatusCode, status, text)
	}
	return text
}

func signup(name string) string { return `{"signup":{"name":"` + name + `"},"password":"right"}` }

func (v *visitor) signUp(name string) *visitor {
	v.t.Helper()
	v.want(http.StatusOK, "POST", "/api/session", signup(name))
	return v
}

type testSocket struct {
	*websocket.Conn
	t   testing.TB
	ctx context.Context
}

func (v *visitor) dial() (*testSocket, error) {
	ctx, cancel := context.WithTimeout(v.t.Context(), realnettest.Patience)
	v.t.Cleanup(cancel)
	ws, _, err := websocket.Dial(ctx, v.url+"/api/socket?device="+v.device,
		&websocket.DialOptions{HTTPHeader: v.header})
	if err == nil {
		ws.SetReadLimit(-1)
		v.t.Cleanup(func() { _ = ws.CloseNow() })
	}
	return &testSocket{ws, v.t, ctx}, err
}

func (v *visitor) socket() *testSocket {
	v.t.Helper()
	s, err := v.dial()
	check(v.t, err)
	return s
}

// exchange sends a frame, and gives the next reply, or why the socket has ended.
func (s *testSocket) exchange(frame string) string {
	_ = s.Write(s.ctx, websocket.MessageText, []byte(frame)) // reading tells more
	for {
		_, text, err := s.Read(s.ctx)
		if err != nil {
			return err.Error()
		}
		var f struct {
			Replies []any
			Error   string
		}
		check(s.t, json.Unmarshal(text, &f))
		if len(f.Replies) > 0 || f.Error != "" {
			return string(text)
		}
	}
}

// call repeats a call while there is no leader.
func (s *testSocket) call(fields string) (answer string) {
	s.t.Helper()
	realnettest.Until(s.t, "a leader's answer", func() bool {
		answer = s.exchange(`{"calls":[{"id":1,` + fields + `}]}`)
		return !strings.Contains(answer, "E_UNAVAILABLE") && !strings.Contains(answer, "E_NOT_LEADER")
	})
	return answer
}

func contains(t testing.TB, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Fatalf("no %q in %.2000s", part, text)
		}
	}
}
