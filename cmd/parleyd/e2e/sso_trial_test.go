package e2e

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"parley/cmd/parleyd/internal/cli"
	"parley/core/chat"
	"parley/internal/testing/oidctest"
	"parley/internal/testing/tier"
	"parley/realnet/realnettest"
)

// refuseWith replaces each invalid_grant of the provider.
func (c *company) refuseWith(status int, code, description string) {
	c.fail(oidctest.TokenPath, func(w http.ResponseWriter, r *http.Request) {
		usual := httptest.NewRecorder()
		c.provider.ServeDefault(usual, r)
		if usual.Code != http.StatusOK {
			oidctest.Refuse(status, code, description)(w, r)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		_, _ = usual.Body.WriteTo(w)
	})
}

// sso test reports a token's lifetime, the answer to a dead token, and a provider that does not ask again.
func TestSSOTestSaysWhatItHasSeen(t *testing.T) {
	tier.Nightly(t, "signin")
	t.Parallel()
	c := startCompany(t, 1)
	c.operator(0).sees(c.setCommand(), cli.ExitOK, "")
	c.trial("ada", cli.ExitOK, "lifetime: not reported", "400 invalid_grant", "Reauthentication: works", "run parleyd sso test --removal")
	type claims = oidctest.Claims
	noTime := claims{"auth_time": nil}
	noToken := claims{"refresh_token": nil}
	unlisted := claims{"scopes_supported": []string{"openid"}}
	for want, b := range map[string]oidctest.Behavior{
		"sooner than --refresh-every 1h": {Tokens: claims{"refresh_expires_in": 1800}},
		"lifetime: 24h":                  {Tokens: claims{"refresh_expires_in": 86400}},
		"ignores prompt=login":           {IDToken: claims{"auth_time": time.Now().Unix() - 120}},
		"Reauthentication: unknown":      {IDToken: noTime},
		"did not send it": {IDToken: noTime,
			Discovery: claims{"claims_supported": []string{"auth_time"}}},
		"Allow the offline_access scope":               {Tokens: noToken},
		"--scopes openid,email,profile,offline_access": {Tokens: noToken, Discovery: unlisted},
		"may expire with the user's session":           {Discovery: unlisted},
	} {
		c.provider.SetBehavior(b)
		c.trial("ada", cli.ExitOK, want)
	}
	c.refuseWith(http.StatusTooManyRequests, "", "")
	c.trial("ada", cli.ExitOK, "did not clearly reject an invalid token (status 429)")
	operatorCLI{t: t, dir: c.Dirs[0], stdin: "/signin?error=invalid_scope"}.sees("sso test", cli.ExitNo,
		"keep offline_access")
}

// sso test --removal names a time only for a removal that the provider has shown.
func TestTrialRemoval(t *testing.T) {
	tier.Nightly(t, "signin")
	t.Parallel()
	c := startCompany(t, 1)
	c.operator(0).sees(c.setCommand(), cli.ExitOK, "")
	try := func(change func(), code int, wants ...string) {
		t.Helper()
		c.provider.Add("lea", nil)
		c.trialWith(change, "lea", code, wants...)
		c.provider.SetBehavior(oidctest.Behavior{})
	}
	remove := func() { c.provider.Remove("lea") }
	try(remove, cli.ExitOK, "Removal: detected", "within about 1h")
	try(func() { c.provider.Add("lea", oidctest.Claims{"email": "lea@other.test"}) }, cli.ExitOK, "matches any more")
	try(func() {}, cli.ExitNo, "stays signed in")
	try(func() { c.fail(oidctest.TokenPath, oidctest.Refuse(503, "", "")) }, cli.ExitNo, "like an outage")
	c.refuseWith(http.StatusBadRequest, "", "")
	try(remove, cli.ExitOK, `responded "status 400"`, "within about 3h")
	c.refuseWith(http.StatusBadRequest, "invalid_grant", "Token is not active")
	try(remove, cli.ExitNo, "expired during")
}

// sso set takes what is nearly right, and warns of flags that may surprise.
func TestNearMissesOfSSOSet(t *testing.T) {
	tier.Nightly(t, "signin")
	t.Parallel()
	c := startCompany(t, 1)
	o := c.operator(0)
	o.sees(c.setCommand(), cli.ExitOK, "")
	shown := c.on(0, "sso", "set", "--issuer", " "+c.provider.Issuer+"\r", "--client-id", "parley\r",
		"--allow-group", "staff ", "--allow-domain", "example.com.", "--groups-claim", " roles",
		"--refresh-every", "1d")
	if !strings.Contains(shown, "example.com; staff in the claim roles\nchecked every: 24h") {
		t.Error(shown)
	}
	o.sees("sso set --refresh-every 1d1s", cli.ExitUsage, "1s and 24h")
	o.sees("sso set --refresh-every 1w", cli.ExitUsage, "1s and 24h")
	o.sees("sso set --refresh-every often", cli.ExitUsage, "such as 90s")
	o.sees("sso set --allow-domain .example.com", cli.ExitUsage, "full domain")
	o.sees("sso set --allow-group staff,admins", cli.ExitOK, "repeat --allow-group")
	o.sees("sso set --scopes openid,email", cli.ExitOK, "doesn't include offline_access")
	o.sees("sso set --allow-everybody --allow-group= --allow-domain=", cli.ExitOK, "only at sign-in")
}

// While UserInfo fails, people get in and stay in, unless a rule needs a claim that their ID token lacks.
func TestSignInWithoutUserInfo(t *testing.T) {
	tier.Nightly(t, "signin")
	t.Parallel()
	c := startCompany(t, 1)
	o := c.operator(0)
	o.sees(c.setCommand()+"--allow-group staff --refresh-every 1s", cli.ExitOK, "")
	leaver := realnettest.NewPerson("leaver", "a password", c.Addresses)
	defer leaver.Close()
	leaver.Signup(t)
	o.sees("user offboard leaver --yes --refuse-address lea@example.com", cli.ExitOK, "")
	for _, name := range []string{"ada", "lea"} {
		c.provider.Add(name, oidctest.Claims{"groups": "staff", "email_verified": nil})
	}
	c.provider.Add("eve", oidctest.Claims{"email_verified": nil})
	bob := c.signIn(c.redirect(0, "bob"), chat.OK)
	c.fail(oidctest.UserInfoPath, oidctest.Refuse(http.StatusTooManyRequests, "", ""))

	c.trial("ada", cli.ExitOK, "only the ID token was read")
	ada := c.signIn(c.redirect(0, "ada"), chat.OK)
	c.signIn(c.redirect(0, "eve"), chat.ProviderAway) // her domain might admit her
	c.signIn(c.redirect(0, "lea"), chat.NotAdmitted)  // her address is refused, verified or not
	c.provider.Add("bob", oidctest.Claims{"email_verified": nil})
	c.awaitWarning(0, "Not checked: bob.")
	ada.Say(t, "bob", "confirmed")
	bob.Say(t, "ada", "a missing claim is no lost domain")
}
