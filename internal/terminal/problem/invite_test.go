package problem

import (
	"crypto/tls"
	"errors"
	"net/url"
	"strings"
	"testing"

	"parley/realnet/client"
)

// The hint for an invite that fails names what is in the way.
func TestHintsForInvites(t *testing.T) {
	unreachable := func(server string) *Error {
		return InviteUnreachable(NoServer([]client.Unreachable{{Server: server, Err: errors.New("i/o timeout")}}),
			[]string{server}).(*Error)
	}
	for want, p := range map[string]*Error{
		"10.0.0.1:2056 must be running and reachable from here. A private address": unreachable("10.0.0.1:2056"),
		"open that port":              unreachable("chat.example.test:2056"),
		"the link opens in a browser": BadLink(&url.Error{Err: errors.New("refused")}, "copy it"),
		"SSL_CERT_FILE": BadLink(
			&url.Error{Err: &tls.CertificateVerificationError{Err: errors.New("unknown")}}, "copy it",
		),
		"copy it": BadLink(errors.New("damaged"), "copy it"),
	} {
		if !strings.Contains(p.Hint, want) {
			t.Errorf("%s: the hint is %q, want %q", p.Text, p.Hint, want)
		}
	}
}
