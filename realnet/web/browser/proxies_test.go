//go:build unix && (slow || nightly)

package browser

import (
	"crypto/tls"
	"flag"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"parley/internal/testing/tier"
	"parley/realnet/realnettest"
)

var proxyPrograms = flag.String("proxies", "nginx,caddy,haproxy,traefik",
	"the `programs` on PATH that the tests of proxies run")

// behindProxy has the flags of docs/operating/https.md.
var behindProxy = layout{"proxy", "https://" + proxyName, func(_ string, node int) []string {
	return []string{"--web", fmt.Sprintf("10.0.0.%d:8056", node), "--web-proxy", "10.0.0.9", "--web-url",
		"https://" + proxyName}
}}

// proxyArguments start each proxy with its file from the manual, in the directory that has the copies.
var proxyArguments = map[string][]string{
	"nginx":   {"-p", ".", "-c", "main.conf"},
	"caddy":   {"run", "--config", "Caddyfile"},
	"haproxy": {"-db", "-f", "haproxy.cfg"},
	"traefik": {"--configFile", "traefik.yml"},
}

// nginxMain stands for the system's nginx.conf, which includes the manual's file.
const nginxMain = `daemon off; master_process off; user root; pid nginx.pid; error_log stderr; events {}
http {
	access_log off;
	client_body_temp_path body; proxy_temp_path proxy; fastcgi_temp_path fastcgi; uwsgi_temp_path uwsgi; scgi_temp_path scgi;
	include nginx.conf;
}`

// startProxy runs the files of docs/proxies. It replaces only the host's name, the directories, and the name of
// HAProxy's user.
func (s *site) startProxy(name string) {
	if proxyArguments[name] == nil {
		s.t.Fatalf("-proxies has %q, want nginx, caddy, haproxy or traefik", name)
	}
	local := strings.NewReplacer("chat.example.com", proxyName, "/etc/ssl/parley", s.data, "/etc/traefik", s.data,
		"/var/log/nginx", s.data, "user haproxy", "user root", "group haproxy", "group root")
	files, err := filepath.Glob("../../../docs/proxies/*")
	check(s.t, err)
	for _, file := range files {
		text, err := os.ReadFile(file)
		check(s.t, err)
		check(s.t, os.WriteFile(filepath.Join(s.data, filepath.Base(file)), []byte(local.Replace(string(text))), 0o600))
	}
	check(s.t, os.WriteFile(filepath.Join(s.data, "main.conf"), []byte(nginxMain), 0o600))
	cmd := exec.Command(tier.Tool(s.t, name), proxyArguments[name]...)
	cmd.Dir = s.data
	cmd.Env = append(os.Environ(), "HOME="+s.data, "XDG_CONFIG_HOME="+s.data, "XDG_DATA_HOME="+s.data)
	proxy := startCommand(s.t, cmd)
	s.t.Cleanup(func() { proxy.Kill() }) // some would wait for open connections
	s.awaitPage()
}

// awaitPage waits until the proxy serves the page, with a certificate of the test CA. It must do so ten times in a row,
// because a proxy that sends requests to a frozen server also has luck.
func (s *site) awaitPage() {
	s.t.Helper()
	client := http.Client{Timeout: 5 * time.Second,
		Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: s.ca}, DisableKeepAlives: true}}
	isServed := func() bool {
		answer, err := client.Get(s.url)
		if err != nil {
			return false
		}
		defer answer.Body.Close()
		text, _ := io.ReadAll(answer.Body)
		return answer.StatusCode == http.StatusOK && strings.Contains(string(text), "<title>Parley")
	}
	realnettest.Until(s.t, "the page at "+s.url, func() bool {
		for range 10 {
			if !isServed() {
				return false
			}
		}
		return true
	})
}

// eachProxyFault goes through the proxies, and the faults of the server behind them.
func eachProxyFault(visit func(names []string, scenario func(testing.TB) outageTimes)) {
	for name := range strings.SplitSeq(*proxyPrograms, ",") {
		for _, f := range []fault{killed, frozen} {
			visit([]string{name, f.name}, func(t testing.TB) outageTimes {
				s := startSite(t, behindProxy, false)
				s.startProxy(name)
				times := beginOutage(s, chosenBrowser(t)).survive(f)
				killed.cause(s, 1)
				frozen.cause(s, 2)
				s.awaitNoMajority(3)
				s.awaitPage()
				return times
			})
		}
	}
}

// Behind each proxy of the manual, the pages' server is killed or frozen, and nothing is lost or doubled. At last one
// server is killed and one frozen: the third must still serve the page.
func TestProxies(t *testing.T) {
	tier.Nightly(t, "proxies")
	onlyIsolated(t)
	eachProxyFault(func(names []string, scenario func(testing.TB) outageTimes) {
		t.Run(strings.Join(names, "/"), func(t *testing.T) { scenario(t) })
	})
}

// The times of TestProxies, as a table.
func BenchmarkProxies(b *testing.B) {
	onlyIsolated(b)
	var table outageTable
	eachProxyFault(func(names []string, scenario func(testing.TB) outageTimes) { table.measure(b, names, scenario) })
	table.print("proxy", "the page's server is")
}

// awaitNoMajority waits until a server tells proxies that it is not ready.
func (s *site) awaitNoMajority(node int) {
	realnettest.Until(s.t, "/readyz to fail", func() bool {
		r, _ := http.NewRequest("GET", fmt.Sprintf("http://10.0.0.%d:8056/readyz", node), nil)
		r.Header.Set("X-Forwarded-Proto", "https")
		answer, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(r)
		return err == nil && answer.Body.Close() == nil && answer.StatusCode == http.StatusServiceUnavailable
	})
}
