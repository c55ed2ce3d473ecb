//go:build unix && (slow || nightly)

package browser

import (
	"testing"

	"parley/core/chat"
	"parley/internal/testing/tier"
	"parley/realnet"
)

// People sign out and in while the page's own server is frozen. When that is back, it gets the new cookie, so the page
// can turn to it.
func TestSignInAndOutDuringOutage(t *testing.T) {
	tier.Nightly(t, "failover")
	onlyIsolated(t)
	for _, l := range layouts {
		t.Run(l.name, func(t *testing.T) {
			s := startSite(t, l, false)
			s.person(chat.Signup{Name: "bob"}).do(chat.Logout{})
			browsers[0].quit() // it remembers which addresses have failed
			p := browsers[0].open(t, s.url).signUp("ada")
			p.hasKept()
			const hasAllCookies = "((m) => m.servers.length === 3 && m.device && !m.outdated.length)(JSON.parse(localStorage.servers))"
			p.until(hasAllCookies)

			heal := frozen.cause(s, 1)
			// with names, only the worker has its files: Chromium caches nothing when it ignores a certificate error
			p.click("Settings")
			value[bool](p, "window.isOld = true")
			p.click("Sign out")
			p.until(hasReloaded)
			p.submit("name", "bob", "password", password)
			p.sees("#account", "bob")
			p.sees("#title", "#general")
			p.say("one")
			p.shows("one")

			heal()
			p.until(hasAllCookies)
			p.beginReload()
			p.until(hasReloaded)
			p.sees("#account", "bob")
			killed.cause(s, 2)
			p.sees("#title", "#general")
			p.say("two")
			p.shows("one", "two")
			p.until("(await (await fetch($[0] + '/api/session', {credentials: 'include'})).json()).identity.name === 'bob'",
				s.ownAddress(1))
		})
	}
}

func (s *site) ownAddress(node int) string {
	status, err := realnet.AskStatus(s.t.Context(), s.addresses[node-1])
	check(s.t, err)
	return status.GetPageAddress()
}
