package problem

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"parley/core/replica"
	"parley/realnet/client"
	"parley/realnet/loopback"
)

// Why no server can be reached is said at once and in plain words, whatever is there instead.
func TestTroubles(t *testing.T) {
	web := httptest.NewServer(http.NotFoundHandler())
	defer web.Close()
	unused, release, err := loopback.Reserve(1)
	if err != nil {
		t.Fatal(err)
	}
	defer release()
	far := strings.Replace(web.Listener.Addr().String(), "127.0.0.1", "LOCALHOST", 1) // taken for another machine
	for address, want := range map[string]string{
		web.Listener.Addr().String(): "not a Parley server",
		unused[0]:                    "connection refused",
		"no..host:2056":              "unknown host",
		far:                          "it doesn't use TLS",
	} {
		cfg := client.Config{Servers: []string{address}, Timeout: 10 * time.Second}
		c, err := client.New(cfg)
		if err != nil {
			t.Fatal(err)
		}
		c.Start(client.Request{Query: replica.Whoami{}})
		for n := range c.Events() {
			if n.Kind == client.NoMajority {
				if got := Reasons(n.Unreachable); got != address+" ("+want+")" {
					t.Errorf("%s, want %s", got, want)
				}
				break
			}
		}
		c.Close()
	}
	silent := errors.New(
		"error reading server preface: raw-read tcp 127.0.0.1:50610->127.0.0.1:2056: use of closed network connection",
	)
	if got := Reason(silent); got != "timed out" {
		t.Errorf("a server that hangs: %s", got)
	}
	if got := Reason(errors.Join(io.ErrUnexpectedEOF)); got == "" {
		t.Error("an unknown reason is not told")
	}
}
