//go:build slow || nightly

package browser

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/chromedp"

	"parley/core/chat"
	"parley/internal/testing/proctest"
	"parley/internal/testing/tier"
)

// eachRelease runs a subtest for each release that knows a feature level.
func eachRelease(t *testing.T, level uint8, test func(*testing.T, proctest.Release)) {
	for _, r := range proctest.Releases(level) {
		t.Run(r.Name, func(t *testing.T) { test(t, r) })
	}
}

// install makes the parleyd of a release that of all tests, until this one ends. So the test must not be parallel.
func install(t testing.TB, r proctest.Release) (uninstall func()) {
	path := program(t, "parleyd")
	parleyd := filepath.Join(r.Commands(t), "parleyd")
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("BROKEN PROMISE of %s (%s): its page goes on working, and what it stored opens whole",
				r.Name, r.Commit)
		}
	})
	check(t, os.Rename(path, path+".today"))
	check(t, os.Symlink(parleyd, path))
	uninstall = func() { _ = os.Rename(path+".today", path) } // the second time there is none
	t.Cleanup(uninstall)
	return uninstall
}

// Browsers with the service worker of the latest release stay signed in when the server is upgraded, and keep their drafts,
// attached files, pending texts and pending uploads. One tab stays open. One is closed and opened as an installed page
// is, so the worker brings the release's page back first. Both update by themselves. The third browser has lost the
// kept page, so only today's code reads what it stored. At last all reload without a server.
func TestReleasedWorkerDraftsAndUploads(t *testing.T) {
	tier.Slow(t)
	upgrade := install(t, proctest.Latest())
	c := startCluster(t, 1)
	serveAgain := c.serveAlone()
	bob := c.person(chat.Signup{Name: "bob"})
	root := bob.say("#general", "a question")
	plan := onDisk(t, "plan.pdf", noise(3000))
	video := onDisk(t, "video.bin", noise(100<<10))
	var tabs []*tab
	for _, name := range []string{"ada", "cleo", "dora"} {
		p := open(t, c.url).signUp(name)
		room, thread := p.roomAndThread()
		room.choose(plan)
		p.hasStored(1)
		room.draft("a draft")
		p.visit("#/c/%d/t/%d", root.Conversation, root.Seq)
		thread.draft("a draft in the thread")
		bob.say(name, "hello")
		p.visit("#/to/bob")
		p.sees("#title", "bob")
		p.shows("hello")
		p.hasKept()
		tabs = append(tabs, p)
	}
	stillOpen := tabs[0]
	closed := tabs[1]
	withoutPage := tabs[2]
	startURL := value[string](closed, "(await (await fetch('/manifest.json')).json()).start_url")
	stillOpen.staysInUse()

	c.Interrupt()
	for _, p := range tabs {
		p.say("pending")
		p.sees("#pending", "pending")
		pane{p, "#talk"}.choose(video)
		p.until(keptFiles + " === 2")
		p.say("the video")
		p.sees("#pending .tile", "video.bin")
	}
	withoutPage.is("await caches.delete('page')")
	closed.do(chromedp.Navigate("about:blank"))
	withoutPage.do(chromedp.Navigate("about:blank"))

	upgrade()
	serveAgain()
	sent := []string{"hello", "pending", fmt.Sprint("the video ", video)}
	stillOpen.hasSent(sent...)
	closed.do(chromedp.Navigate(c.url + startURL))
	withoutPage.do(chromedp.Navigate(c.url))
	today := withoutPage.version()
	stillOpen.updatesItself(today)
	inRoom := []string{"a question"}
	for _, p := range tabs {
		p.runsVersion(today)
		p.hasKept()
		p.visit("#/to/bob")
		p.sees("#title", "bob")
		p.hasSent(sent...)
		p.visit("#/c/%d/t/%d", root.Conversation, root.Seq)
		p.until("all('textarea').map((e) => e.value).join() === 'a draft,a draft in the thread'")
		p.hasStored(1)
		pane{p, "#talk"}.press("Send")
		inRoom = append(inRoom, fmt.Sprint("a draft ", plan))
		p.hasSent(inRoom...)
	}
	c.Interrupt()
	for _, p := range tabs {
		p.reloadsWithoutServer(today)
	}
}

// A browser has cached the files of the latest release's page. After the upgrade it gets no file from the server, so the cached
// page and its parts must work with today's server. When files arrive again, today's page takes their place in the
// cache.
func TestReleasedCachedFiles(t *testing.T) {
	tier.Nightly(t, "promises")
	upgrade := install(t, proctest.Latest())
	c := startCluster(t, 1)
	serveAgain := c.serveAlone()
	f := startFileProxy(t, c)
	ada := c.signUpAdmin(f.url)
	released := ada.version()
	const keeps = "(await (await caches.open('page')).keys()).some((r) => r.url.includes($[0]) && r.url.endsWith('/admin.js'))"
	ada.until(wakeUp+", "+keeps, released)
	ada.hasKept()
	ada.do(chromedp.Navigate("about:blank"))
	c.Interrupt()

	upgrade()
	serveAgain()
	f.answer(badGateway)
	devtools(ada, network.ClearBrowserCache, "{}")
	ada.do(chromedp.Navigate(f.url))
	ada.runsVersion(released)
	room, _ := ada.roomAndThread()
	plan := onDisk(t, "plan.pdf", noise(3000))
	room.choose(plan)
	ada.hasStored(1)
	ada.say("the plan")
	ada.hasSent(fmt.Sprint("the plan ", plan))
	ada.opensEveryPart("the plan")

	// Right after a release, today's page may still be the release's. Then its files get another version's name.
	f.answer(f.server.ServeHTTP)
	today := value[string](ada, "(await Start.fetchPage()).version")
	if today == released {
		today = "next"
		f.answer(f.version(today))
	}
	ada.updatesItself(today)
	ada.until(keeps, today)
	ada.hasSent(fmt.Sprint("the plan ", plan))
	c.Interrupt()
	f.answer(badGateway)
	ada.reloadsWithoutServer(today)
}
