package linkpreview

import (
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"image"
	"image/jpeg"
	"image/png"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"code.dny.dev/ssrf"

	"parley/internal/testing/tier"
	"parley/realnet/internal/media"
)

// publicAddress passes the address rule. The test assigns it to the loopback interface of its own network namespace.
const (
	publicAddress = "11.22.33.44"
	site          = "http://" + publicAddress
)

// serve runs a server until the test ends, and counts its connections.
func serve(t *testing.T, address string, h http.Handler) *atomic.Int32 {
	l, err := net.Listen("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	connections := new(atomic.Int32)
	server := &http.Server{Handler: h, ConnState: func(_ net.Conn, state http.ConnState) {
		if state == http.StateNew {
			connections.Add(1)
		}
	}}
	go func() { _ = server.Serve(l) }() // ends with Close
	t.Cleanup(func() { _ = server.Close() })
	return connections
}

func encodePNG(width, height int) []byte {
	var b bytes.Buffer
	_ = png.Encode(&b, image.NewGray(image.Rect(0, 0, width, height))) // writes to memory
	return b.Bytes()
}

// newSite returns the pages of the test. It calls stalled once a page has begun that never ends.
func newSite(t *testing.T, stalled func()) http.Handler {
	files := map[string][]byte{
		"/wide":  append(encodePNG(1200, 600), "trailer"...),
		"/huge":  encodePNG(4001, 4000),
		"/heavy": append(encodePNG(10, 10), make([]byte, maxImageBytes)...),
		"/svg":   []byte(`<svg xmlns="http://www.w3.org/2000/svg"/>`),
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Cookie")+r.Referer() != "" {
			t.Errorf("%s was requested with %v", r.URL, r.Header)
		}
		http.SetCookie(w, &http.Cookie{Name: "a", Value: "b"})
		w.Header().Set("Content-Type", "text/html")
		switch r.URL.Path {
		case "/page":
			fmt.Fprintf(w, `<title>Plan</title><meta property=og:image content="%s">`, r.URL.RawQuery)
		case "/to":
			http.Redirect(w, r, r.URL.RawQuery, http.StatusFound)
		case "/loop":
			http.Redirect(w, r, "/loop", http.StatusFound)
		case "/text":
			w.Header().Set("Content-Type", "text/plain")
			fmt.Fprint(w, "<title>Plan</title>")
		case "/long":
			w.Header().Set("Content-Encoding", "gzip")
			z := gzip.NewWriter(w)
			fmt.Fprint(z, "<title>Plan</title>", strings.Repeat(" ", maxPageBytes), "<meta property=og:title content=Late>")
			_ = z.Close() // the client may have stopped reading
		case "/stall":
			_ = http.NewResponseController(w).Flush() // a failure ends the request too
			stalled()
			<-r.Context().Done()
		default:
			if files[r.URL.Path] == nil {
				w.WriteHeader(http.StatusNotFound)
			}
			_, _ = w.Write(files[r.URL.Path]) // the client may have stopped reading
		}
	})
}

// The fetcher follows redirects and images only to allowed addresses, and within its limits. Every address in this test
// belongs to a server that the test has started.
func TestFetch(t *testing.T) {
	tier.Nightly(t, "previews")
	if own, err := os.Readlink("/proc/self/ns/net"); err != nil || own != os.Getenv("PARLEY_ISOLATED") {
		tier.Lacks(t, "a network of its own: run it through .ci/isolate")
	}
	if out, err := exec.Command("ip", "address", "replace", publicAddress+"/32", "dev", "lo").CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	stalling, stalled := context.WithCancel(t.Context())
	defer stalled()
	pages := newSite(t, stalled)
	siteConnections := serve(t, publicAddress+":80", pages)
	forbidden := map[string]*atomic.Int32{}
	for _, address := range []string{"127.0.0.1:80", "10.0.0.1:80", publicAddress + ":8080"} {
		forbidden[address] = serve(t, address, pages)
	}
	t.Setenv("HTTP_PROXY", "http://10.0.0.1:80")
	fetch := func(ctx context.Context, link string, ownHosts ...string) (Page, error) {
		return NewFetcher(media.NewPreviewer()).Fetch(ctx, 1, link, ownHosts)
	}

	page, err := fetch(t.Context(), site+"/to?/page?/to?/wide")
	size, _ := jpeg.DecodeConfig(bytes.NewReader(page.Image))
	isScaled := size.Width == 320 && size.Height == 160
	if err != nil || page.Title != "Plan" || !isScaled || bytes.Contains(page.Image, []byte("trailer")) {
		t.Errorf("got %q with an image of %d×%d: %v", page.Title, size.Width, size.Height, err)
	}
	withoutImage := []string{"/long", "/page?/huge", "/page?/heavy", "/page?/svg", "/page?/missing"}
	for _, host := range []string{"127.0.0.1", "localhost", "10.0.0.1", "n1.chat.example.test", publicAddress + ":8080"} {
		withoutImage = append(withoutImage, "/page?http://"+host+"/wide")
		for _, link := range []string{"http://" + host + "/page", site + "/to?http://" + host + "/page"} {
			if _, err := fetch(t.Context(), link); !errors.Is(err, ssrf.ErrProhibitedIP) && !errors.Is(err, ssrf.ErrProhibitedPort) {
				t.Errorf("%s: got %v, want an error from the address rule", link, err)
			}
		}
	}
	for _, path := range withoutImage {
		if page, err := fetch(t.Context(), site+path); err != nil || page.Title != "Plan" || page.Image != nil {
			t.Errorf("%s: got %q and %d bytes of image: %v", path, page.Title, len(page.Image), err)
		}
	}
	for path, want := range map[string]string{
		"/loop": "too many redirects", "/text": "not HTML", "/missing": "404", "/to?/unsubscribe?t=1": "never fetched",
	} {
		if _, err := fetch(t.Context(), site+path); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v, want %q", path, err, want)
		}
	}
	if _, err := fetch(stalling, site+"/stall"); !errors.Is(err, context.Canceled) {
		t.Errorf("a stalled page: got %v", err)
	}
	before := siteConnections.Load()
	if _, err := fetch(t.Context(), site+"/page", publicAddress); err == nil || siteConnections.Load() != before {
		t.Errorf("the cluster's own host was fetched: %v", err)
	}
	for address, connections := range forbidden {
		if n := connections.Load(); n != 0 {
			t.Errorf("%s got %d connections", address, n)
		}
	}
}

// A site that never finishes the TLS handshake does not keep its connection. The site is a pipe, so nothing is dialled.
func TestStalledHandshakeIsClosed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		near, far := net.Pipe()
		defer far.Close()
		f := NewFetcher(nil)
		f.transport.DialContext = func(context.Context, string, string) (net.Conn, error) { return near, nil }
		if _, err := f.Fetch(t.Context(), 1, "https://a.example/", nil); err == nil {
			t.Fatal("the fetch succeeded")
		}
		_ = far.SetReadDeadline(time.Now().Add(fetchTimeout)) // fails only if the pipe is closed
		if _, err := io.Copy(io.Discard, far); err != nil {
			t.Errorf("the connection is still open: %v", err)
		}
	})
}
