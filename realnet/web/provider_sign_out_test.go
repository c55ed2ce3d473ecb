package web

import (
	"encoding/json"
	"html"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"parley/core/chat"
	"parley/internal/auth/openid"
	"parley/internal/testing/oidctest"
	"parley/realnet/operator"
	"parley/realnet/realnettest"
)

// The link ends the session at a provider that demands an ID token, of any size, also for a browser without a device.
// No script and no other browser gets the token, and no header has it.
func TestSignOutAtTheProvider(t *testing.T) {
	t.Parallel()
	c := start(t, Config{}, realnettest.Options{}).Upgraded()
	page := visit(t, c, 0).url
	provider := oidctest.Start()
	defer provider.Close()
	provider.Add("ada", nil)
	offersIt := oidctest.Claims{"end_session_endpoint": provider.Issuer + oidctest.SignOutPath}
	provider.SetBehavior(oidctest.Behavior{Discovery: offersIt})
	_, err := operator.Operate(t.Context(), c.Dir(0), chat.SetProvider{Provider: chat.Provider{
		Issuer: provider.Issuer, ClientID: oidctest.ClientID, Everybody: true, Options: `{"page":"` + page + `"}`}})
	check(t, err)

	jar, _ := cookiejar.New(nil)
	browser := &http.Client{Jar: jar, CheckRedirect: func(*http.Request, []*http.Request) error {
		return http.ErrUseLastResponse
	}}
	defer browser.CloseIdleConnections()
	// ask returns where the answer redirects to, or else its body.
	ask := func(method, address, dest string, form url.Values) string {
		t.Helper()
		r, err := http.NewRequest(method, address, strings.NewReader(form.Encode()))
		check(t, err)
		r.Header = http.Header{"Origin": {page}, "Sec-Fetch-Dest": {dest},
			"Content-Type": {"application/x-www-form-urlencoded"}}
		answer, err := browser.Do(r)
		check(t, err)
		defer answer.Body.Close()
		if to := answer.Header.Get("Location"); to != "" {
			return to
		}
		body, err := io.ReadAll(answer.Body)
		check(t, err)
		if strings.Contains(string(body), "id_token_hint") {
			contains(t, answer.Header.Get("Referrer-Policy")+" "+answer.Header.Get("Cache-Control"),
				"no-referrer no-store")
		}
		return string(body)
	}
	open := func(address string) string { return ask("GET", address, "document", nil) }
	link := func() string {
		var offer struct{ Address string }
		check(t, json.Unmarshal([]byte(ask("POST", page+"/api/signout", "empty", nil)), &offer))
		return offer.Address
	}
	// passOn does what the page does with the provider's answer.
	passOn := func(address string) string { return strings.Replace(open(address), "/signin?", "/api/signout?", 1) }
	find := func(pattern, text string) string {
		t.Helper()
		match := regexp.MustCompile(pattern).FindStringSubmatch(text)
		if match == nil {
			t.Fatalf("%.300q lacks %s", text, pattern)
		}
		return html.UnescapeString(match[1])
	}

	if got := link(); got != "" {
		t.Fatalf("a server without the client secret offers %q", got)
	}
	check(t, os.WriteFile(filepath.Join(c.Dir(0), openid.SecretFile), []byte(oidctest.ClientSecret), 0o600))
	first := link()
	contains(t, first, "prompt=none")
	contains(t, first, "scope=openid&")
	contains(t, open(passOn(link())), "outcome=nobody")

	provider.SignInAs("ada")
	back := passOn(first)
	contains(t, ask("GET", back, "empty", nil), "outcome=failed")
	contains(t, open(strings.Replace(back, "out.silent.", "out.silent.x", 1)), "outcome=failed")
	browser.Jar = nil
	contains(t, open(back), "outcome=failed")
	browser.Jar = jar
	contains(t, open(find(`url=([^"]+)`, open(back))), "ada is signed out")
	contains(t, open(back), "outcome=failed")

	provider.SignInAs("ada")
	provider.SetBehavior(oidctest.Behavior{Discovery: offersIt,
		IDToken: oidctest.Claims{"groups": strings.Repeat("g", 12<<10)}})
	form := open(passOn(link()))
	token := url.Values{"id_token_hint": {find(`name="id_token_hint" value="([^"]+)`, form)}}
	contains(t, ask("POST", find(`action="([^"]+)`, form), "document", token), "ada is signed out")

	// A provider that refuses prompt=none is asked once more, without it.
	provider.SetBehavior(oidctest.Behavior{Discovery: offersIt})
	refused := func(address string) string {
		return open(page + "/api/signout?error=invalid_request&state=" + find(`state=([^&]+)`, address))
	}
	prompted := refused(link())
	contains(t, refused(prompted), "outcome=failed")
	provider.SignInAs("ada")
	contains(t, open(find(`url=([^"]+)`, open(passOn(prompted)))), "ada is signed out")
	if strings.Contains(prompted, "prompt=none") {
		t.Errorf("the second request is %s", prompted)
	}
}
