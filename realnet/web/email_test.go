package web

import (
	"encoding/base64"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"parley/core/chat"
	"parley/internal/testing/mailtest"
	"parley/internal/testing/tier"
	"parley/realnet/operator"
	"parley/realnet/realnettest"
	"parley/realnet/trust"
)

const mailURL = "https://chat.example.test"

// startWithEmail returns a cluster with a relay, and the socket of ada, who has a confirmed address.
func startWithEmail(t *testing.T) (*realnettest.Cluster, *mailtest.Relay, *testSocket) {
	t.Parallel()
	relay := mailtest.Start(t, mailtest.Options{})
	c := start(t, behindProxy, realnettest.Options{})
	ada := visit(t, c, 0).signUp("ada")
	contains(t, ada.want(http.StatusForbidden, "POST", "/api/forgot", `{"name":"ada"}`), "E_MAIL_OFF")
	config := relay.Config(mailURL)
	config.DelayNs = int64(time.Second)
	_, err := operator.Operate(t.Context(), c.Dir(0), chat.SetMailRelay{Relay: config, Epoch: c.Birth.Epoch})
	check(t, err)
	s := ada.socket()
	contains(t, s.call(`"dseq":2,"prove":{},"password":"right"`), "CLASS_APPLIED")
	contains(t, s.call(`"dseq":3,"setEmail":{"address":"ada@example.test"}`), "CLASS_APPLIED")
	confirmEmail(t, s, relay, 4)
	return c, relay, s
}

// confirmEmail uses the link in the relay's next email.
func confirmEmail(t *testing.T, s *testSocket, relay *mailtest.Relay, dseq int) {
	confirm, _, err := trust.ParseConfirmation(relay.Next(t).Body)
	check(t, err)
	hash := base64.StdEncoding.EncodeToString(confirm.Hash[:])
	contains(t, s.call(fmt.Sprintf(`"dseq":%d,"confirmEmail":{"hash":%q}`, dseq, hash)), "CLASS_APPLIED")
}

// A reset request doesn't reveal whether the account exists, ignores the Host header, and is limited per client.
func TestResetRequestRoute(t *testing.T) {
	tier.Slow(t)
	c, relay, ada := startWithEmail(t)
	v := visit(t, c, 0).from("192.0.2.1")
	forgot := func(v *visitor, name string) string {
		response, body := v.request("POST", "/api/forgot", fmt.Sprintf(`{"name":%q}`, name))
		response.Header.Del("Date")
		return fmt.Sprint(response.Status, response.Header, body)
	}
	for _, name := range []string{"", "Ada Lovelace", "a@b.test\r\nBcc: c@d.test", strings.Repeat("a", 2000)} {
		contains(t, forgot(v, name), "400 Bad", "Enter your account name")
	}
	contains(t, forgot(v.with("Origin", "https://other.test"), "ada"), "403 Forbidden")

	v = v.with("Host", "other.test").with("Origin", "https://other.test")
	unknown := forgot(v, "nobody")
	contains(t, unknown, "200 OK")
	for _, name := range []string{" @Ada ", "ADA@example.test"} {
		if got := forgot(v, name); got != unknown {
			t.Errorf("%q: got %s, but an unknown name gets %s", name, got, unknown)
		}
		contains(t, relay.Next(t).Link(), mailURL+"/reset#ada.")
	}
	contains(t, ada.call(`"whoami":{}`), `"name":"ada"`)
	for range 20 {
		forgot(v, "nobody")
	}
	contains(t, forgot(v, "ada"), "429 Too", "E_TOO_MANY_EMAILS")
	contains(t, forgot(visit(t, c, 0).from("198.51.100.1"), "nobody"), "200 OK")
}

// Only a POST with a valid token unsubscribes, and it needs no cookie or origin (RFC 8058).
func TestOneClickUnsubscribe(t *testing.T) {
	tier.Slow(t)
	c, relay, ada := startWithEmail(t)
	bob := visit(t, c, 0).signUp("bob").socket()
	contains(t, bob.call(`"dseq":2,"send":{"to":"ada","body":"aGk="}`), "CLASS_APPLIED")
	path := strings.TrimPrefix(strings.Trim(relay.Next(t).Header.Get("List-Unsubscribe"), "<>"), mailURL)
	provider := visit(t, c, 0)
	provider.header = http.Header{"Content-Type": {"application/x-www-form-urlencoded"}}
	const oneClick = "List-Unsubscribe=One-Click"

	provider.want(http.StatusOK, "HEAD", path, "")
	contains(t, provider.want(http.StatusOK, "GET", path, ""), "<form")
	for _, invalid := range []string{"/unsubscribe", path[:len(path)-4], path + "AAAA"} {
		provider.want(http.StatusBadRequest, "POST", invalid, oneClick)
	}
	contains(t, ada.call(`"showEmail":{}`), `"off":false`)
	for range 2 {
		contains(t, provider.want(http.StatusOK, "POST", path, oneClick), "You are unsubscribed")
		contains(t, ada.call(`"showEmail":{}`), `"off":true`)
	}

	// A link for an earlier address must not claim to have stopped the emails.
	contains(t, ada.call(`"dseq":5,"setEmailNotify":{"on":true}`), "CLASS_APPLIED")
	contains(t, ada.call(`"dseq":6,"setEmail":{"address":"ada@work.test"}`), "CLASS_APPLIED")
	confirmEmail(t, ada, relay, 7)
	provider.want(http.StatusBadRequest, "POST", path, oneClick)
}
