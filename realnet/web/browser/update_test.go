//go:build slow || nightly

package browser

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chromedp/cdproto/network"

	"parley/internal/testing/proctest"
	"parley/internal/testing/tier"
)

func (p *tab) version() string { return value[string](p, "document.documentElement.dataset.version") }

// staysInUse gives the tab input all the time, so that it finds no quiet moment to update until it is hidden.
func (p *tab) staysInUse() {
	p.t.Helper()
	p.until("setInterval(() => dispatchEvent(new Event('compositionupdate')), 200)")
}

// updatesItself hides the tab, and waits until it has taken a version. Nobody reloads it.
func (p *tab) updatesItself(version string) {
	p.t.Helper()
	p.until("Start.version === $[0] || (Object.defineProperty(document, 'hidden', { value: true }), !"+wakeUp+")",
		version)
	p.runsVersion(version)
}

// reloadsWithoutServer demands that the worker has all files that a version needs to start. No server may be running.
func (p *tab) reloadsWithoutServer(version string) {
	p.t.Helper()
	devtools(p, network.ClearBrowserCache, "{}")
	p.reloadAndWait()
	p.until("texts('#banner').join('')") // main.js writes this
	p.until("Start.version === $[0]", version)
}

// opensEveryPart uses each part that loads on demand. It needs an administrator, and a message with this
// text and a file.
func (p *tab) opensEveryPart(text string) {
	p.t.Helper()
	p.until("all('.files :is(a, button)').length && all('.attach').length")
	p.act(text, "Add a reaction")
	p.sees(".picker h3", "")
	p.clicks("Close", "Mentions")
	p.sees("*", "No mentions yet")
	p.clicks("Close", "Search")
	p.sees("small", "from:")
	p.clicks("Close", "Settings", "Notifications")
	p.sees("#notify-device", "")
	p.click("Close")
	p.act(text, "Reply in thread")
	p.sees("#thread .body", text)
	p.clickAmong("#thread .close", "Close")
	p.click("Administration")
	p.sees(".tabs", "Accounts")
	p.click("Close")
	p.clicks("Find or create a room", "Leave multiple")
	p.sees("label", "Added by")
	p.click("Close")
	p.chooseFor("#general", "Close")
	draft := value[string](p, "all('textarea')[0].value")
	p.write("textarea", "/")
	p.sees("[role=option]", "/dm")
	// These parts load only for a link, a bot or custom emoji. Releases may not have them.
	p.write("textarea", "https://example.test")
	p.keys(" ")
	p.until("await window.Shared?.botViews?.(), await window.Shared?.teamEmoji?.(), true")
	p.write("textarea", draft)
	p.say("/poll ")
	p.sees("dialog h2", "New poll")
	p.click("Cancel")
	if draft != "" {
		p.write("textarea", draft)
	}
	// Releases also list exports.js, which is only for the console and for tests.
	p.until(`[...document.getElementById('on-demand').content.children].map((link) => link.getAttribute('href'))
		.every((href) => href.endsWith('/shared/exports.js') || document.head.querySelector('[href="' + href + '"]'))`)
}

// Tabs of the latest release go through a rolling upgrade behind a proxy. They load their parts during and after it,
// and update by themselves. A draft, a pending text and a pending upload outlast that, and a reload without any server.
func TestReleasedTabInRollingUpgrade(t *testing.T) {
	tier.Nightly(t, "promises")
	release := proctest.Latest()
	upgrade := install(t, release)
	c := startCluster(t, 3)
	restart := func(node int) *proctest.Process {
		return c.restart(node, "--web", strings.TrimPrefix(c.pageOf(node), "http://"))
	}
	f := startFileProxy(t, c)
	ada := c.signUpAdmin(f.url)
	bob := open(t, f.url).signUp("bob")
	cy := open(t, f.url).signUp("cy")
	promote := func(p *tab, name string) {
		c.makeAdmin(name)
		p.until("dispatchEvent(new Event('focus')), all('#administration').length")
	}
	released := ada.version()
	const keepsAdministration = "(await (await caches.open('page')).keys()).some((r) => r.url.includes($[0]) && r.url.endsWith('/admin.js'))"
	ada.until(wakeUp+", "+keepsAdministration, released)
	for _, p := range []*tab{ada, bob, cy} {
		p.hasKept()
		p.staysInUse()
	}

	// The proxy answers with both versions. A new administrator's browser has not kept the administration, and finds a
	// server that has it.
	c.kill(2)
	upgrade()
	n2 := restart(2)
	f.answer(inTurns(c.filesOf(2), c.filesOf(2), c.filesOf(1)))
	promote(cy, "cy")
	cy.click("Administration")
	cy.sees(".tabs", "Accounts")
	cy.click("Close")

	// It answers only with today's. Old tabs keep the new files beside their own.
	c.kill(1)
	n1 := restart(1)
	f.answer(c.filesOf(1))
	today := value[string](ada, "(await Start.fetchPage()).version")
	cy.updatesItself(today)
	bob.until(wakeUp+", (await (await caches.match('/', {ignoreVary: true})).text()).includes($[0])", today)
	bob.until("!"+keepsAdministration, today)
	ada.until(wakeUp+", "+keepsAdministration, today)
	devtools(ada, network.ClearBrowserCache, "{}")
	room, _ := ada.roomAndThread()
	plan := onDisk(t, "plan.pdf", noise(3000))
	video := onDisk(t, "video.bin", noise(100<<10))
	room.choose(plan)
	ada.hasStored(1)
	ada.say("the plan")
	ada.opensEveryPart("the plan")

	// No server has the part that Bob lacks. His tab says so, and has it after the update.
	promote(bob, "bob")
	bob.click("Administration")
	bob.sees(".error", "or the servers were upgraded")
	bob.click("Close")
	bob.updatesItself(today)
	bob.click("Administration")
	bob.sees(".tabs", "Accounts")

	// Without a majority, all that Ada writes is still in her browser when the tab updates.
	c.Interrupt()
	n2.Interrupt()
	ada.say("pending")
	ada.sees("#pending", "pending")
	room.choose(video)
	ada.until(keptFiles + " === 1")
	ada.say("the video")
	ada.sees("#pending .tile", "video.bin")
	room.draft("a draft")
	ada.runsVersion(released)
	ada.updatesItself(today)
	n1.Interrupt()
	f.answer(badGateway)
	ada.reloadsWithoutServer(today)

	// The servers return, but the proxy passes no file on. So each part comes from what the old tab has kept.
	restart(1)
	install(t, release)
	restart(3)
	room.composes("a draft", "")
	ada.hasSent(fmt.Sprint("the plan ", plan), "pending", fmt.Sprint("the video ", video))
	ada.opensEveryPart("the plan")
	ada.lookIfAsked("updated")

	// The upgrade is taken back.
	f.answer(c.filesOf(3))
	ada.reloadAndWait()
	ada.runsVersion(released)
	room.composes("a draft", "")
}
