package web

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"parley/internal/auth/totp"
	"parley/realnet/realnettest"
)

// The routes before a sign-in refuse other origins, and name what is wrong with a request.
func TestSignInStepsRefuseBadRequests(t *testing.T) {
	t.Parallel()
	v := visit(t, start(t, Config{}, realnettest.Options{}), 0)
	random := strings.Repeat("a", 43)
	for _, c := range []struct{ path, body, want string }{
		{"/api/provider", fmt.Sprintf(`{"state":%q,"challenge":%[1]q}`, random), "E_NO_PROVIDER"},
		{"/api/provider", fmt.Sprintf(`{"state":"a&b","challenge":%q}`, random), "32 bytes"},
		{"/api/provider", "", "32 bytes"},
		{"/api/challenge", "", "IP address"},
		{"/api/authenticator", `{"name":"a?b"}`, "an account name"},
		{"/api/authenticator", strings.Repeat(" ", maxSignInStepBytes) + `{"name":"ada"}`, "an account name"},
	} {
		_, answer := v.request("POST", c.path, c.body)
		contains(t, answer, c.want)
		contains(t, v.with("Origin", "https://other.example").want(http.StatusForbidden, "POST", c.path, c.body),
			"another site")
	}
}

// The server and the worker both open the page at each of its paths.
func TestPagePaths(t *testing.T) {
	t.Parallel()
	v := visit(t, start(t, Config{}, realnettest.Options{}), 0)
	for _, path := range pagePaths {
		contains(t, v.want(http.StatusOK, "GET", path+"?code=1", ""), "<title>Parley")
	}
	contains(t, webAppSources()["worker.js"], "'"+strings.Join(pagePaths, "', '")+"'")
}

// A follower passes a proof on to the leader. A password alone gets no cookie, and no socket can open a device.
func TestSecondFactorThroughAFollower(t *testing.T) {
	t.Parallel()
	c := start(t, Config{}, realnettest.Options{Size: 3}).Upgraded()
	follower := (c.Leader() + 1) % 3
	ada := visit(t, c, follower)
	other := visit(t, c, follower)
	var drawn struct{ Seed, URI string }
	check(t, json.Unmarshal([]byte(ada.want(http.StatusOK, "POST", "/api/authenticator", `{"name":"ada"}`)), &drawn))
	contains(t, drawn.URI, "/Parley:ada%40127.0.0.1%20")
	app := totp.Enrolment{Seed: drawn.Seed, Recovery: totp.NewRecovery()}
	ada.want(http.StatusOK, "POST", "/api/session",
		fmt.Sprintf(`{"signup":{"name":"ada"},"password":"right","way":"WAY_NEW_FACTOR","proof":%q}`,
			app.Proof(totp.Code(app.Seed, time.Now()))))
	contains(t, ada.socket().call(`"dseq":2,"signIn":{},"way":"WAY_APPROVAL"`),
		"signing in is a request to /api/session")

	login := `{"login":{"name":"ada","takeover":true},"password":"right"`
	contains(t, other.want(http.StatusForbidden, "POST", "/api/session", login+"}"), "E_CODE_NEEDED")
	if other.device != "" {
		t.Fatal("a password alone got a cookie")
	}
	login += fmt.Sprintf(`,"way":"WAY_RECOVERY_CODE","proof":%q}`, app.Recovery[0])
	other.want(http.StatusOK, "POST", "/api/session", login)
	contains(t, other.want(http.StatusForbidden, "POST", "/api/session", login), "E_BAD_CODE")
}
