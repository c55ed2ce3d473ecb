//go:build slow || nightly

package browser

import (
	"flag"
	"net/http"
	"os"
	"path/filepath"
	"testing"

	"github.com/chromedp/chromedp"

	"parley/core/chat"
)

var releasedDir = flag.String("released", "", "`directory` with the commands of a release that has a page, which .ci/promises builds")

// install makes a file the parleyd of all tests, until this one ends.
func install(t *testing.T, parleyd string) (uninstall func()) {
	path := program(t, "parleyd")
	check(t, os.Rename(path, path+".today"))
	check(t, os.Symlink(parleyd, path))
	uninstall = func() { _ = os.Rename(path+".today", path) } // the second time there is none
	t.Cleanup(uninstall)
	return uninstall
}

// Browsers that used the page of a release stay signed in when the server is upgraded, and keep their drafts, mutes and pending
// texts. Ada has closed the page, so today's finds what it stored. Cleo's stays open, and talks to today's server.
// Dora's stays open without a connection, and is then reloaded.
func TestReleasedPage(t *testing.T) {
	if *releasedDir == "" {
		t.Skip(".ci/promises builds the released commands and runs this test")
	}
	upgrade := install(t, filepath.Join(*releasedDir, "parleyd"))
	c := startCluster(t, 1)
	serveAgain := c.serveAlone()
	version := func() string { return c.says(`server started" .* version=(\S+)`) }
	released := version()
	bob := c.person(chat.Signup{Name: "bob"})
	ada, cleo := open(t, c.url).signUp("ada"), open(t, c.url).signUp("cleo")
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

	c.stop()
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

// Browsers that keep today's page get that of a release after a downgrade, with their drafts and pending texts.
func TestReleasedPageAfterDowngrade(t *testing.T) {
	if *releasedDir == "" {
		t.Skip(".ci/promises builds the released commands and runs this test")
	}
	released := filepath.Join(*releasedDir, "parleyd")
	upgrade := install(t, released)
	c := startCluster(t, 1)
	upgrade()
	serveAgain := c.serveAlone()
	ada := open(t, c.url).signUp("ada")
	ada.hasKept()
	c.stop()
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

// The page of a release gets one of its scripts from today's server, as behind a proxy during the upgrade. It says so, and reloads.
func TestReleasedPageMeetsTodaysFiles(t *testing.T) {
	if *releasedDir == "" {
		t.Skip(".ci/promises builds the released commands and runs this test")
	}
	today := startFileProxy(t, startCluster(t, 1))
	install(t, filepath.Join(*releasedDir, "parleyd"))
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
