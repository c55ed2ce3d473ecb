package main

import (
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"parley/internal/tier"
	"parley/realnet/realnettest"
)

// exampleCertificate writes the files cert, key and both, for example.com and the names under it.
func exampleCertificate(t *testing.T) (dir string) {
	server := httptest.NewTLSServer(nil)
	server.Close()
	private, err := x509.MarshalPKCS8PrivateKey(server.TLS.Certificates[0].PrivateKey)
	cert := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	key, dir := pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private}), t.TempDir()
	for name, text := range map[string][]byte{"cert": cert, "key": key, "both": append(key, cert...)} {
		err = errors.Join(err, os.WriteFile(filepath.Join(dir, name), text, 0o600))
	}
	if err != nil {
		t.Fatal(err)
	}
	return dir
}

// Each row is a series of starts: their flags, and what each runs with. @ is the directory of the certificate.
func TestRememberedFlagsOfEachStart(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	const (
		tls     = "--web :443 --web-cert @/cert --web-key @/key --web-url https://example.com --web-name n1.example.com"
		proxied = "--web :8080 --web-url https://example.com"
		proxy   = " --web-proxy 10.0.0.9"
	)
	certificates := exampleCertificate(t)
	for what, starts := range map[string][][2]string{
		"all stays":           {{tls + " --metrics :9", tls + " --metrics :9"}, {"", tls + " --metrics :9"}},
		"another port":        {{tls, tls}, {"--web :8443", strings.Replace(tls, "443", "8443", 1)}},
		"a whole new page":    {{tls, tls}, {"--web 127.0.0.1:80", "--web 127.0.0.1:80"}, {"", "--web 127.0.0.1:80"}},
		"a move to a proxy":   {{tls, tls}, {proxied + proxy, proxied}, {proxy, proxied}},
		"the proxy left out":  {{proxied + proxy, proxied}, {"", ""}, {proxy, proxied}, {"--web default --web-url off", ""}, {proxy, ""}},
		"loopback, no proxy":  {{"--web 127.0.0.1:80 --web-url https://example.com" + proxy, "--web 127.0.0.1:80 --web-url https://example.com"}, {"", "--web 127.0.0.1:80"}},
		"no name for a proxy": {{tls, tls}, {proxy, strings.TrimSuffix(tls, " --web-name n1.example.com")}, {"", tls}},
		"certificate off":     {{tls, tls}, {"--web-cert off", ""}, {proxy, ""}, {"--web :443", "error: clear text"}},
		"URL off":             {{tls, tls}, {"--web-url=", "--web :443 --web-cert @/cert --web-key @/key"}},
		"off and on":          {{tls, tls}, {"--web off --metrics off", "--web off --metrics off"}, {"", "--web off --metrics off"}, {"--web :443 --metrics default", tls}},
		"a typo":              {{tls, tls}, {"--web-cert @/typo", "error: is remembered"}, {"--web-name example.org", "error: --web-name"}, {"", tls}},
		"a typo while off":    {{"--web off --web-cert @/typo", "--web off"}, {"--web default", ""}},
		"the domain's port":   {{"--domain-listen :7", "--domain-listen :7"}, {"--domain-listen off", "error: want host:port"}, {"", "--domain-listen :7"}, {"--domain-listen default", ""}},
		"the address":         {{"--listen :7", "--listen :7"}, {"", "--listen :7"}, {"--advertise 10.0.0.1:8", ""}, {"", ""}},
		"the default address": {{"--listen :7", "--listen :7"}, {"--listen default", "--listen 127.0.0.1:2056"}, {"", ""}},
	} {
		o := operator{t: t, dir: t.TempDir()}
		o.sees("init", exitOK, "")
		for _, start := range starts {
			cmd, f := serveCommand(stdio{})
			if err := cmd.ParseFlags(strings.Fields(strings.ReplaceAll(start[0], "@", certificates) + " --data " + o.dir)); err != nil {
				t.Fatal(err)
			}
			var got []string
			err := f.check()
			for _, name := range addressFlags {
				if value := f.memory.value(name); value != "" {
					got = append(got, "--"+name, strings.Replace(value, certificates, "@", 1))
				}
			}
			if want, fails := strings.CutPrefix(start[1], "error: "); fails {
				var said strings.Builder
				if report(err, &said); !strings.Contains(said.String(), want) {
					t.Errorf("%s: %q ends with %q, want %q", what, start[0], &said, want)
				}
			} else if err != nil || strings.Join(got, " ") != want || (f.web.serve == nil) != strings.Contains(want, "--web off") {
				t.Errorf("%s: %q runs with %q (%v), want %q", what, start[0], got, err, want)
			} else {
				f.memory.save(func(text string, err error) { t.Errorf("%s: %s: %v", what, text, err) })
			}
		}
	}
}

// A restart from another directory needs only --data. What fails is not remembered, and what is remembered and fails says so.
func TestServerRemembersItsAddresses(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	s, certificates, free := found(t, 1), exampleCertificate(t), realnettest.FreeAddresses(t, 4)
	listen, page, metrics, taken := free[0], free[1], free[2], free[3]
	start := func(wd, flags string, awaited ...string) {
		t.Helper()
		if s.running[0].Running() {
			s.signal(0, syscall.SIGTERM)
			s.wait(0)
		}
		cmd := parleyd(append([]string{"serve", "--data", s.dirs[0], "--ballast", "0"}, strings.Fields(flags)...)...)
		cmd.Dir, s.running[0] = wd, nil
		s.launch(0, cmd)
		for _, text := range awaited {
			s.logs(0, text)
		}
	}
	occupy := func(address string) {
		l, err := net.Listen("tcp", address)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { l.Close() })
	}
	start(certificates, fmt.Sprintf("--listen %s --web %s --web-cert both --metrics %s --insecure --profiles --diary %s --peer %s --web-proxy 127.0.0.2",
		listen, page, metrics, t.TempDir(), taken), "server started")
	if r, err := recall(s.dirs[0]); len(r) != 5 {
		t.Errorf("remembered is %v, %v; want the four flags, and the advertised address", r, err)
	}
	occupy(taken)
	start("", "--web "+taken+" --metrics "+taken, "--web "+taken+" fails, so it is not remembered", "--metrics "+taken+" fails")
	start("", "", "address="+listen, "url=https://example.com", "listen="+page, "url=http://"+metrics, "--metrics off, or --metrics default")
	if answer, err := http.Get("http://" + metrics + "/healthz"); err != nil {
		t.Error(err)
	} else {
		answer.Body.Close()
	}

	s.kill(0)
	occupy(metrics)
	if err := os.Remove(filepath.Join(certificates, "both")); err != nil {
		t.Fatal(err)
	}
	start("", "", "--metrics "+metrics+" is remembered from an earlier start, and fails", "the page runs without its remembered flags", "url=http://127.0.0.1")
	s.kill(0)
	occupy(listen)
	says(t, exitConfig, "--listen "+listen+" is remembered", "serve", "--data", s.dirs[0])
	start("", "--listen default --metrics off --web-cert off --web-url off --web default", "address="+s.addresses[0])
	if r, err := recall(s.dirs[0]); len(r) != 1 || r["metrics"] != off {
		t.Errorf("remembered is %v, %v; want only --metrics off", r, err)
	}
	if log := s.running[0].Log.String(); strings.Contains(log, "--web-proxy") {
		t.Errorf("a server without flags for its page warns of a proxy:\n%s", log)
	}
}

// init names each flag of serve that would be lost, and no other.
func TestInitNamesFlagsThatAreNotRemembered(t *testing.T) {
	t.Parallel()
	code, _, said := outcome(t, "init", "--data", t.TempDir(), "--no-search", "--insecure", "--metrics", "off", "--team", "--min-password", "12", "--backups", "off")
	if code != exitOK || strings.Count(said, "is never remembered") != 2 || !strings.Contains(said, "--no-search is never") {
		t.Errorf("init ends with %d:\n%s", code, said)
	}
}
