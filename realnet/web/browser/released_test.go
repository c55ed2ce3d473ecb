//go:build slow || nightly

package browser

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"testing"

	"github.com/chromedp/chromedp"

	"parley/core/chat"
	"parley/internal/proctest"
	"parley/internal/tier"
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

// Browsers that used the page of 0.2 stay signed in when the server is upgraded, and keep their drafts, mutes and
// pending texts. Ada has closed the page, so today's finds what it stored. Cleo's stays open, and talks to today's
// server. Dora's stays open without a connection, and is then reloaded.
func TestReleasedPage(t *testing.T) {
	tier.Nightly(t, "promises")
	upgrade := install(t, proctest.Named("0.2"))
	c := startCluster(t, 1)
	serveAgain := c.serveAlone()
	version := func() string { return c.AwaitMatch(`server started" .* version=(\S+)`) }
	released := version()
	bob := c.person(chat.Signup{Name: "bob"})
	ada := open(t, c.url).signUp("ada")
	cleo := open(t, c.url).signUp("cleo")
	dora := open(t, c.url).signUp("dora")
	dora.write("textarea", "a draft of dora")
	bob.say("dora", "hello")
	dora.openConversation("bob")
	dora.shows("hello")
	ada.click("Details")
	ada.click("Mute")
	ada.click("Close")
	ada.write("textarea", "a draft for all")
	bob.say("ada", "hello")
	ada.openConversation("bob")
	ada.say("sent")
	ada.shows("hello", "sent")
	ada.allAnswered()

	c.Interrupt()
	ada.say("pending {one}")
	ada.say("pending two")
	ada.until("texts('#pending p').join() === 'pending {one},pending two'")
	ada.write("textarea", "a draft for bob")
	ada.do(chromedp.Navigate("about:blank"))
	cleo.say("from the open page")
	cleo.sees("#pending", "from the open page")
	cleo.write("textarea", "a draft of cleo")
	value[bool](dora, "window.WebSocket = class { close() {} }, true")
	dora.say("pending at the reload")
	dora.sees("#pending", "pending at the reload")

	upgrade()
	serveAgain()
	if version() == released {
		t.Fatalf("the server has version %s before and after the upgrade", released)
	}
	cleo.shows("from the open page")
	bob.say("#general", "muted, @ada")
	cleo.shows("from the open page", "muted, @ada")
	cleo.reloadAndWait()
	cleo.hasKept()
	cleo.shows("from the open page", "muted, @ada")
	cleo.until("all('textarea')[0].value === 'a draft of cleo'")

	dora.sees("#pending", "pending at the reload")
	dora.reloadAndWait()
	dora.shows("hello", "pending at the reload")
	dora.openConversation("#general")
	dora.until("all('textarea')[0].value === 'a draft of dora'")

	ada.do(chromedp.Navigate(c.url))
	ada.sees("#account", "ada")
	ada.openConversation("bob")
	ada.shows("hello", "sent", "pending {one}", "pending two")
	ada.until("all('textarea')[0].value === 'a draft for bob'")
	ada.until("document.title === 'bob · Parley'") // it would count the two messages in #general
	ada.say("after")
	ada.shows("hello", "sent", "pending {one}", "pending two", "after")
	ada.openConversation("#general")
	ada.shows("from the open page", "muted, @ada")
	ada.until("all('textarea')[0].value === 'a draft for all'")
	ada.click("Details")
	ada.until("all('.check').find((e) => e.textContent === 'Mute').querySelector('input').checked")
}

// Browsers with the service worker of a release stay signed in when the server is upgraded, and keep their drafts,
// attached files, pending texts and pending uploads. One tab stays open. One is closed and opened as an installed page
// is, so the worker brings the release's page back first. Both update by themselves. The third browser has lost the
// kept page, so only today's code reads what it stored. At last all reload without a server.
func TestReleasedWorkerDraftsAndUploads(t *testing.T) {
	tier.Slow(t)
	tier.Again(t, "promises")
	eachRelease(t, chat.Teams, func(t *testing.T, r proctest.Release) {
		upgrade := install(t, r)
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
	})
}

// A star that a release's page could not send is still in the browser's outbox, and today's page sends it.
func TestReleasedPendingChoice(t *testing.T) {
	tier.Nightly(t, "promises")
	eachRelease(t, chat.Upkeep, func(t *testing.T, r proctest.Release) {
		upgrade := install(t, r)
		c := startCluster(t, 1)
		serveAgain := c.serveAlone()
		ada := open(t, c.url).signUp("ada")
		bob := c.person(chat.Signup{Name: "bob"})
		bob.say("ada", "hello")
		ada.openConversation("bob")
		ada.shows("hello")
		ada.listsConversations("#general bob")
		ada.hasKept()

		c.Interrupt()
		ada.click("Star")
		ada.say("pending") // the outbox stores it after the star
		ada.sees("#pending", "pending")
		ada.is("await caches.delete('page')")
		ada.do(chromedp.Navigate("about:blank"))

		upgrade()
		serveAgain()
		ada.do(chromedp.Navigate(c.url))
		ada.listsConversations("bob #general")
	})
}

// Browsers that keep today's page get that of 0.2 after a downgrade, with their drafts and pending texts.
func TestReleasedPageAfterDowngrade(t *testing.T) {
	tier.Nightly(t, "promises")
	released := proctest.Named("0.2")
	upgrade := install(t, released)
	c := startCluster(t, 1)
	upgrade()
	serveAgain := c.serveAlone()
	ada := open(t, c.url).signUp("ada")
	ada.hasKept()
	c.Interrupt()
	ada.say("pending")
	ada.sees("#pending", "pending")
	ada.write("textarea", "a draft")
	ada.do(chromedp.Navigate("about:blank"))

	install(t, released)
	serveAgain()
	ada.do(chromedp.Navigate(c.url))
	ada.until("all('#app').length && !document.documentElement.dataset.version")
	ada.shows("pending")
	ada.until("all('textarea')[0].value === 'a draft'")
	ada.until("!await navigator.serviceWorker.getRegistration() && !await caches.has('page')")
}

// The page of 0.2 gets one of its scripts from today's server, as behind a proxy during the upgrade. It
// says so, and reloads.
func TestReleasedPageMeetsTodaysFiles(t *testing.T) {
	tier.Nightly(t, "promises")
	today := startFileProxy(t, startCluster(t, 1))
	install(t, proctest.Named("0.2"))
	f := startFileProxy(t, startCluster(t, 1))
	for _, script := range []string{"/outbox.js", "/main.js", "/dom.js", "/timeline.js"} {
		f.answer(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == script {
				today.server.ServeHTTP(w, r)
			} else {
				f.server.ServeHTTP(w, r)
			}
		})
		p := openWith(t, f.url, ignoreErrors)
		p.sees("body", "being upgraded")
		f.answer(f.server.ServeHTTP)
		p.sees("#signin", "Create your account")
	}
}
