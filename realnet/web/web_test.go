package web

import (
	"bytes"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"maps"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"parley/realnet"
	"parley/realnet/realnettest"
	"parley/realnet/trust"
	"parley/realnet/wire"
)

// A page at a follower signs up and sends, also after the leader has changed. A repeat takes no effect.
func TestCommandsGoOnToTheLeader(t *testing.T) {
	c := start(t, Config{}, realnettest.Options{Size: 3})
	leader := c.Leader()
	s := visit(t, c, (leader+1)%3).signUp("ada").socket()
	contains(t, s.call(`"dseq":2,"send":{"to":"ada","body":"aGk="}`), `"CLASS_APPLIED"`, `"seq":1`)
	c.Abort(leader)
	contains(t, s.call(`"dseq":2,"send":{"to":"ada","body":"aGk="}`), `"replayed":true`, `"seq":1`)
	contains(t, s.call(`"dseq":3,"send":{"to":"ada","body":"aGk="}`), `"seq":2`)
	contains(t, s.call(`"history":{"with":"ada"}`), `"body":"hi"`, `"last":2`)
}

// Long answers give their memory back when they are written: many more pass than fit at once.
func TestLongAnswersAreTaken(t *testing.T) {
	var o realnettest.Options
	o.Tuning.AnswerBytes = 1 << 20
	o.Limits.Buffers = 1 << 20
	s := visit(t, start(t, Config{}, o), 0).signUp("ada").socket()
	body := base64.StdEncoding.EncodeToString(bytes.Repeat([]byte("x"), 16000))
	for n := range 4 {
		s.call(fmt.Sprintf(`"dseq":%d,"send":{"to":"ada","body":%q}`, n+2, body))
	}
	for range 30 {
		contains(t, s.call(`"history":{"with":"ada"}`), `"last":4`)
	}
}

// A call that no server reads is refused and the socket stays. A frame that no page sends ends it, with the reason.
func TestBadFramesOfAPage(t *testing.T) {
	v := visit(t, start(t, Config{}, realnettest.Options{}), 0).signUp("ada")
	s := v.socket()
	contains(t, s.call(`"dseq":2,"block":{"name":"`+strings.Repeat("x", 2000)+`"}`), codeBadRequest, "at most 1024")
	contains(t, s.call(`"dseq":2,"ofALaterVersion":{}`), codeBadRequest)
	contains(t, s.call(`"dseq":2,"login":{"name":"ada"}`), codeBadRequest)
	contains(t, s.call(`"whoami":{}`), `"name":"ada"`)
	var commands []string
	for id := range 17 {
		commands = append(commands, fmt.Sprintf(`{"id":%d,"dseq":2,"void":{}}`, id))
	}
	for frame, why := range map[string]string{
		"hello": "read a frame",
		`{"calls":[{}` + strings.Repeat(",{}", 500) + "]}":    "at most 128",
		`{"calls":[` + strings.Join(commands, ",") + "]}":     "more than 16 commands",
		`{"calls":[` + commands[0] + "," + commands[0] + "]}": "open already",
	} {
		contains(t, v.socket().exchange(frame), why)
	}
	if got := s.exchange(`{"calls":[{"whoami":{}}]}` + strings.Repeat(" ", maxFrame)); strings.Contains(got, "ada") {
		t.Error("a frame above the limit was read")
	}
	for _, body := range []string{
		"", `{"whoami":{}}`, signup(strings.Repeat("x", 2000)), signup(strings.Repeat("x", maxSignInRequest)),
	} {
		v.want(http.StatusBadRequest, "POST", "/api/session", body)
	}
}

// Whatever a page sends, what passes is of the cookie's device, and servers can read it.
func FuzzPageFrame(f *testing.F) {
	f.Add([]byte(`{"calls":[{"id":1,"device":"AAAA","history":{"limit":999}}],"attaches":[{"sub":1,"secret":"AAAA"}]}`))
	f.Add([]byte(signup("ada")))
	f.Fuzz(func(t *testing.T, text []byte) {
		d := &device{1, 20: 2}
		frame, _, _ := decodeFrame(text, d)
		calls := frame.GetCalls()
		if call, err := readSignIn(bytes.NewReader(text), d); err == nil {
			calls = append(calls, call)
		}
		for _, c := range calls {
			if _, _, err := wire.DecodeCall(c); err != nil || !bytes.Equal(c.Device, d.id()) ||
				c.GetHistory().GetLimit() > maxHistory {
				t.Errorf("%v passes: %v", c, err)
			}
		}
		for _, a := range frame.GetAttaches() {
			if !bytes.Equal(a.Secret, d.secret()) {
				t.Errorf("%v passes", a)
			}
		}
	})
}

// The compressed bytes that a browser receives stay within the page's budget. A second visit transfers nothing.
func TestPageSize(t *testing.T) {
	// so Go's client does not decompress
	v := visit(t, start(t, Config{}, realnettest.Options{}), 0).with("Accept-Encoding", "gzip")
	total := 0
	byPart := map[string]int{}
	for path := range currentWebApp().texts {
		answer, body := v.request("GET", path, "")
		_, inParts, _ := strings.Cut(path, partsFolder)
		part, _, _ := strings.Cut(inParts, "/")
		byPart[part] += len(body)
		total += len(body)
		if answer.Header.Get("Content-Encoding") != "gzip" ||
			!strings.Contains(answer.Header.Get("Content-Type"), "/") {
			t.Errorf("%s: not compressed, or without a type: %v", path, answer.Header)
		}
		v.with("If-None-Match", answer.Header.Get("ETag")).want(http.StatusNotModified, "GET", path, "")
	}
	within := func(what string, size, limit int) {
		t.Logf("%s: %d of %d bytes", what, size, limit)
		if size > limit {
			t.Errorf("%s: %d bytes too many", what, size-limit)
		}
	}
	within("until the page runs", byPart[""], 120_000)
	// TestFirstVisitFetchesTheBudgetedParts checks this list in a browser.
	notPrefetched, err := os.ReadFile("testdata/parts_not_prefetched.txt")
	check(t, err)
	for part := range strings.FieldsSeq(string(notPrefetched)) {
		total -= byPart[part]
	}
	within("with the background fetches", total, 265_000)
	delete(byPart, "")
	for _, part := range slices.Sorted(maps.Keys(byPart)) {
		within("the part "+part, byPart[part], 32_000)
	}
	for _, path := range []string{"/web.go", "/wire.d.ts", "/tsconfig.json"} {
		v.want(http.StatusNotFound, "GET", path, "")
	}
}

// A server whose page's port is taken works, and serves the page once the port is free.
func TestTakenPortStopsNoServer(t *testing.T) {
	t.Parallel()
	other, err := net.Listen("tcp", realnettest.FreeAddresses(t, 1)[0])
	check(t, err)
	c := start(t, Config{Listen: other.Addr().String()}, realnettest.Options{})
	c.Leader()
	check(t, other.Close())
	visit(t, c, 0).signUp("ada")
}

// Flags that cannot work are refused, by name.
func TestBadWebConfig(t *testing.T) {
	for why, cfg := range map[string]Config{
		"must be HOST:PORT":     {Listen: "8080"},
		"unencrypted passwords": {Listen: ":8080"},
		"must be used together": {Cert: "cert.pem"},
		"missing.pem":           {Cert: "missing.pem", Key: "missing.pem"},
		"--web-proxy must be":   {Proxies: []string{"nginx"}},
		"--web-url requires":    {URL: "https://chat.example"},
		"without a path":        {URL: "https://chat.example/parley"},
	} {
		_, err := New(cfg)
		contains(t, fmt.Sprint(err), why)
	}
}

func writeCertificate(t *testing.T, cfg Config, serial byte) {
	public, private, _ := ed25519.GenerateKey(nil)
	template := &x509.Certificate{SubjectKeyId: []byte{serial}, IPAddresses: []net.IP{{127, 0, 0, 1}}}
	cert, err := x509.CreateCertificate(rand.Reader, template, template, public, private)
	check(t, err)
	key, _ := x509.MarshalPKCS8PrivateKey(private)
	check(t, os.WriteFile(cfg.Cert, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert}), 0o600))
	check(t, os.WriteFile(cfg.Key, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}), 0o600))
}

// A renewed certificate is used at once. While the files are half written, the one before is.
func TestCertificateIsReadAgain(t *testing.T) {
	cfg := Config{Cert: filepath.Join(t.TempDir(), "cert"), Key: filepath.Join(t.TempDir(), "key")}
	writeCertificate(t, cfg, 1)
	v := visit(t, start(t, cfg, realnettest.Options{}), 0)
	client := http.Client{
		Transport: &http.Transport{DisableKeepAlives: true, TLSClientConfig: &tls.Config{InsecureSkipVerify: true}},
	}
	shows := func(want byte) {
		r, _ := http.NewRequest("POST", v.url+"/api/session", strings.NewReader(signup(fmt.Sprint("ada", want))))
		r.Header = v.header
		answer, err := client.Do(r)
		check(t, err)
		defer answer.Body.Close()
		contains(t, answer.Header.Get("Set-Cookie"), "__Host-parley-", "Secure")
		if got := answer.TLS.PeerCertificates[0].SubjectKeyId[0]; got != want {
			t.Errorf("certificate %d, want %d", got, want)
		}
	}
	check(t, os.WriteFile(cfg.Key, nil, 0o600))
	shows(1)
	writeCertificate(t, cfg, 2)
	shows(2)
	_, err := trust.ResolveInvitation(t.Context(), v.url+"/join")
	contains(t, fmt.Sprint(err), "certificate") // nobody has signed it
}

// A link gives the same invitation as the long form.
func TestInviteLink(t *testing.T) {
	c := start(t, Config{}, realnettest.Options{})
	page := visit(t, c, 0).url
	keys, err := realnet.ReadKeys(c.Dir(0))
	check(t, err)
	want := keys.Invitation([]byte("0123456789abcdef"))
	got, err := trust.ResolveInvitation(t.Context(), " <"+want.Link(page)+">\n")
	if err != nil || got.String() != want.String() {
		t.Errorf("got %v, %v; want %v", got, err, want)
	}
}
