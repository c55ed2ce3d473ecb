//go:build slow || nightly

package browser

import (
	"strings"
	"testing"

	"parley/core/chat"
	"parley/internal/testing/oidctest"
	"parley/internal/testing/tier"
)

func (p *tab) isProposed(name string) {
	p.t.Helper()
	p.until("all('.card [name=name]')[0]?.value === $[0]", name)
}

// A newcomer confirms or changes the proposed name. The choice survives the leader that has kept the claims.
func TestNewcomerConfirmsTheName(t *testing.T) {
	tier.Nightly(t, "signin")
	c := startCompany(startCluster(t, 3), 1)
	c.person(chat.Signup{Name: "carl"})
	c.provider.Add("jm", oidctest.Claims{"preferred_username": "jürgen.müller"})
	c.makeLeader(2)
	p := open(t, c.url)
	p.continueAs("Continue with Acme", "jm")
	p.isProposed("jurgen.muller")
	p.submit("name", "jürgen")
	p.sees(".error", "not valid")
	p.submit("name", "carl")
	p.sees(".error", "carl is taken")
	p.isProposed("carl2")
	p.look("company-name")
	c.kill(2)
	p.submit("name", "juergen")
	p.follow("#as-jm", "")
	p.sees("#title", "#general")
	p.is("localStorage.name === 'juergen'")
}

// However a session has ended, the provider is to ask who is there, also after its question was cancelled.
func TestProviderAsksAfterSignOut(t *testing.T) {
	tier.Nightly(t, "signin")
	c := startCompany(startCluster(t, 1), 1)
	c.provider.SetBehavior(oidctest.Behavior{Discovery: oidctest.Claims{"end_session_endpoint": c.provider.Issuer + "/end"}})
	p := open(t, c.url).joinAs("ada")
	const asks = "location.search.includes('prompt=login') && all('#as-ada').length"
	for _, end := range []func(){p.signOut, func() { open(t, c.url).takeOver("ada") }} {
		end()
		p.sees(".card a", "Sign out of Acme")
		p.look("company-signed-out")
		p.follow("button", "Continue with Acme")
		p.until(asks)
		check(t,
			p.window.navigate(strings.Replace(value[string](p, "all('#as-ada')[0].href"), "code=", "error=no&x=", 1)))
		p.follow("button", "Try again")
		p.until(asks)
		p.follow("#as-ada", "")
	}
}

// The link leads through the provider and the page to the end of the session there. Without a session,
// the page says so.
func TestSignOutLinkEndsTheSession(t *testing.T) {
	tier.Nightly(t, "signin")
	c := startCompany(startCluster(t, 1), 1)
	c.provider.SetBehavior(
		oidctest.Behavior{Discovery: oidctest.Claims{"end_session_endpoint": c.provider.Issuer + oidctest.SignOutPath}},
	)
	p := open(t, c.url).joinAs("ada")
	p.signOut()
	p.sees(".card a", "Sign out of Acme")
	link := value[string](p, "all('.card a[target]')[0].href")
	c.provider.SignInAs("ada")
	for _, want := range []string{"ada is signed out", "You are signed out"} {
		check(t, p.window.navigate(link))
		p.sees("h1", want)
	}
}

func (p *tab) takeOver(name string) {
	p.t.Helper()
	p.continueAs("Continue with Acme", name)
	p.continueAs("Sign in here", name)
}

// If the provider does not ask again, the page says to sign out there, and the log has the cause.
func TestOldSessionIsExplained(t *testing.T) {
	tier.Nightly(t, "signin")
	c := startCompany(startCluster(t, 1), 1)
	c.provider.SetBehavior(oidctest.Behavior{IDToken: oidctest.Claims{"auth_time": 1},
		Discovery: oidctest.Claims{"end_session_endpoint": c.provider.Issuer + "/end"}})
	p := open(t, c.url).joinAs("ada")
	p.openWays("Create a single-use password")
	p.continueAs("Continue with Acme", "ada")
	p.sees(".error", "did not ask you to sign in again")
	p.sees("a", "Sign out of Acme")
	p.look("company-old-session")
	// LOG
	c.provider.SetBehavior(oidctest.Behavior{})
	p.continueAs("Try again", "ada")
	p.sees(".secret", "-")
}

// Somebody with only a passkey is asked for that or for a recovery code, and not for an app.
func TestOnlyAPasskeyIsAskedFor(t *testing.T) {
	tier.Nightly(t, "signin")
	c := startCluster(t, 1)
	c.awaitLevel()
	ada := open(t, strings.Replace(c.pageOf(1), "127.0.0.1", "localhost", 1))
	ada.addAuthenticator()
	ada.signUp("ada").openWays("Add a passkey")
	ada.submit("password", password)
	ada.click("Create passkey")
	recovery := ada.savedCodes()
	ada.sees(".passkey", "")
	ada.click("Close")
	ada.signOut()
	ada.submit("password", password)
	ada.sees("h1", "Use your passkey")
	ada.is("!/six-digit/.test(texts('.card'))")
	ada.look("only-passkey")

	elsewhere := open(t, c.pageOf(1))
	elsewhere.click("Sign in")
	elsewhere.submit("name", "ada", "password", password)
	elsewhere.sees(".card", "only works at localhost")
	elsewhere.submit("code", recovery[0])
	elsewhere.sees("#title", "#general")
}
