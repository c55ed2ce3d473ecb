package browser

import (
	"flag"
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

	upgrade()
	serveAgain()
	if version() == released {
		t.Fatalf("the server has version %s before and after the upgrade", released)
	}
	cleo.shows("from the open page")
	bob.say("#general", "muted, @ada")
	cleo.shows("from the open page", "muted, @ada")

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
