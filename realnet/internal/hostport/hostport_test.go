package hostport

import (
	"slices"
	"strings"
	"testing"
)

// Addresses are completed where only one thing can be meant, and otherwise the error says what is wrong.
func TestServerAddresses(t *testing.T) {
	for in, want := range map[string]string{
		"127.0.0.1:2056":       "127.0.0.1:2056",
		"127.0.0.1":            "127.0.0.1:2056",
		" a:1, b ,":            "a:1 b:2056",
		"[::1]:3056,[::1]":     "[::1]:3056 [::1]:2056",
		"::1":                  "! [::1]:2056",
		"fe80::1%eth0":         "! [fe80::1%eth0]:2056",
		"[fe80::1%eth0]":       "[fe80::1%eth0]:2056",
		"localhost:99999":      "! is not a valid port",
		"localhost:0":          "! is not a valid port",
		"localhost:":           "! is not a valid port",
		":2056":                "! is not a valid server",
		"http://localhost":     "! is not a valid server",
		"http://localhost:80/": "! is not a valid server",
		"127.0.0.1 2056":       "! is not a valid server",
		"":                     "! no server was specified",
		" , ":                  "! no server was specified",
	} {
		got, err := Complete(strings.Split(in, ","))
		if part, bad := strings.CutPrefix(want, "! "); bad {
			if err == nil || !strings.Contains(err.Error(), part) {
				t.Errorf("%q: %v, %v, want an error with %q", in, got, err, part)
			}
			continue
		}
		if err != nil || !slices.Equal(got, strings.Fields(want)) {
			t.Errorf("%q: %q, %v, want %s", in, got, err, want)
		}
	}
}
