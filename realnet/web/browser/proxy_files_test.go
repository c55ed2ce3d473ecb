//go:build unix && (slow || nightly)

package browser

import (
	"bytes"
	"crypto/rand"
	"crypto/tls"
	"encoding/json"
	"flag"
	"io"
	"net/http"
	"net/http/cookiejar"
	"strings"
	"testing"
	"time"

	"parley/internal/testing/tier"
	"parley/realnet/realnettest"
)

var uploadOver = flag.Duration("upload-over", 0, "how long the upload of TestFilesThroughProxies takes")

// Through each proxy of the manual, a file above the proxies' default limits is uploaded and read in parts. A file that
// is too large gets the server's own refusal before its bytes are sent, so the proxy does not hold the body back.
func TestFilesThroughProxies(t *testing.T) {
	tier.Nightly(t, "proxies")
	onlyIsolated(t)
	for name := range strings.SplitSeq(*proxyPrograms, ",") {
		t.Run(name, func(t *testing.T) {
			s := startSite(t, behindProxy, false)
			s.startProxy(name)
			jar, _ := cookiejar.New(nil)
			c := proxyClient{s, &http.Client{Jar: jar,
				Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: s.ca}, ForceAttemptHTTP2: true}}}
			c.want(http.StatusOK,
				c.request("POST", "/api/session", strings.NewReader(`{"signup":{"name":"ada"},"password":"right"}`)))
			realnettest.Until(t, "a server that takes files", func() bool {
				status, _ := c.do(c.request("POST", "/api/files/check?key=1&size=1", nil))
				return status == http.StatusNoContent
			})

			data := make([]byte, 3<<20)
			rand.Read(data)
			upload := c.request("POST", "/api/files?key=1&name=a.bin",
				slowReader{bytes.NewReader(data), *uploadOver / time.Duration(len(data))})
			upload.ContentLength = int64(len(data))
			var file struct{ Key string }
			check(t, json.Unmarshal(c.want(http.StatusOK, upload), &file))
			for part, want := range map[string][]byte{
				"bytes=2000000-2000999": data[2_000_000:2_001_000], "bytes=1-": data[1:],
			} {
				seek := c.request("GET", "/api/files/"+file.Key, nil)
				seek.Header.Set("Range", part)
				if !bytes.Equal(c.want(http.StatusPartialContent, seek), want) {
					t.Errorf("%s are not those of the file", part)
				}
			}

			rest, _ := io.Pipe()
			defer rest.Close()
			huge := c.request("POST", "/api/files?key=2&name=b.bin", struct {
				io.Reader
				io.Closer
			}{io.MultiReader(bytes.NewReader(data[:32<<10]), rest), rest})
			huge.ContentLength = 1 << 30
			if said := c.want(http.StatusRequestEntityTooLarge, huge); !bytes.Contains(said, []byte("max-file=")) {
				t.Errorf("the refusal is not the server's: %s", said)
			}
		})
	}
}

// proxyClient makes the requests of a page.
type proxyClient struct {
	*site
	client *http.Client
}

func (c proxyClient) request(method, path string, body io.Reader) *http.Request {
	r, err := http.NewRequestWithContext(c.t.Context(), method, c.url+path, body)
	check(c.t, err)
	r.Header.Set("Origin", c.url)
	return r
}

func (c proxyClient) do(r *http.Request) (int, []byte) {
	c.t.Helper()
	c.client.Timeout = realnettest.Patience + *uploadOver
	answer, err := c.client.Do(r)
	check(c.t, err)
	defer answer.Body.Close()
	body, err := io.ReadAll(answer.Body)
	check(c.t, err)
	return answer.StatusCode, body
}

func (c proxyClient) want(status int, r *http.Request) []byte {
	c.t.Helper()
	got, body := c.do(r)
	if got != status {
		c.t.Fatalf("%s %s: status %d, want %d: %.300s", r.Method, r.URL, got, status, body)
	}
	return body
}

// slowReader stands for a slow link.
type slowReader struct {
	io.Reader
	perByte time.Duration
}

func (r slowReader) Read(p []byte) (int, error) {
	n, err := r.Reader.Read(p[:min(len(p), 32<<10)])
	time.Sleep(time.Duration(n) * r.perByte)
	return n, err
}
