//go:build slow || nightly

package browser

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"parley/core/chat"
	"parley/internal/testing/proctest"
	"parley/internal/testing/tier"
	"parley/realnet/realnettest"
)

// These tests open what a browser stored with a release's web app, together with that release's server. Each begins
// with the function that creates its archive, which runs once per release, as proctest.Release.Made describes.

// archivedPort is the lock for the archived servers, which listen on the next two ports.
const archivedPort = 26600

// openMade starts today's server on the named archive, and opens the web app with the archived storage. create gets a
// tab in which ada has signed up with the release, and must stop the server.
func openMade(t *testing.T, r proctest.Release, name string, create func(c *cluster, ada *tab)) (*cluster, *tab) {
	needBrowser(t)
	r.NightlyUnlessLatest(t)
	proctest.HoldPort(t, archivedPort)
	address := fmt.Sprint("127.0.0.1:", archivedPort+1)
	page := fmt.Sprint("127.0.0.1:", archivedPort+2)
	serve := func(t *testing.T, dir string) *cluster {
		c := &cluster{t: t, data: dir, addresses: []string{address}, url: "http://" + page}
		c.Process = c.restart(1, "--web", page)
		return c
	}
	dir := r.Made(t, name, func(t *testing.T, dir string) {
		install(t, r)
		dev := startProcess(t, "dev", "--data", dir, "--peers", "n1="+address, "--send-rate", "0")
		dev.AwaitMatch(servesPage)
		dev.Interrupt()
		c := serve(t, dir)
		ada := open(t, c.url).signUp("ada")
		create(c, ada)
		ada.saveStorage(c.url, filepath.Join(dir, "storage.json"))
		check(t, os.RemoveAll(filepath.Join(c.dir(1), "ballast")))
	})
	c := serve(t, dir)
	return c, openWithStorage(t, filepath.Join(dir, "storage.json"))
}

// A browser stays signed in, and keeps its drafts, its pending texts and the mutes that 0.2 stored locally. The archive
// has bob's "hello" and ada's "sent", and all the rest is in her browser.
func TestReleasedLocalMutes(t *testing.T) {
	tier.Nightly(t, "promises")
	c, ada := openMade(t, proctest.Named("0.2"), "browser-mutes", nil)
	c.person(chat.Signup{Name: "cleo"}).say("#general", "muted, @ada")
	ada.sees("#account", "ada")
	ada.openConversation("bob")
	ada.shows("hello", "sent", "pending {one}", "pending two")
	ada.until("all('textarea')[0].value === 'a draft for bob'")
	ada.until("document.title === 'bob · Parley'") // it would count the mention in #general
	ada.openConversation("#general")
	ada.shows("muted, @ada")
	ada.until("all('textarea')[0].value === 'a draft for all'")
	ada.click("Details")
	ada.until("all('.check').find((e) => e.textContent === 'Mute').querySelector('input').checked")
}

// A browser keeps its drafts, their attached files, its pending texts and its pending uploads.
func TestReleasedDraftsAndUploads(t *testing.T) {
	tier.Nightly(t, "promises")
	plan := onDisk(t, "plan.pdf", []byte("the plan"))
	video := onDisk(t, "video.bin", []byte("the video"))
	eachRelease(t, chat.Teams, func(t *testing.T, r proctest.Release) {
		c, ada := openMade(t, r, "browser-drafts", func(c *cluster, ada *tab) {
			bob := c.person(chat.Signup{Name: "bob"})
			root := bob.say("#general", "a question")
			room, thread := ada.roomAndThread()
			room.choose(plan)
			ada.hasStored(1)
			room.draft("a draft")
			link := fmt.Sprintf("#/c/%d/t/%d", root.Conversation, root.Seq)
			c.note("thread", link)
			ada.visit("%s", link)
			thread.draft("a draft in the thread")
			bob.say("ada", "hello")
			ada.visit("#/to/bob")
			ada.sees("#title", "bob")
			ada.shows("hello")
			ada.hasKept()
			c.Interrupt()
			ada.say("pending")
			ada.sees("#pending", "pending")
			room.choose(video)
			ada.until(keptFiles + " === 2")
			ada.say("the video")
			ada.sees("#pending .tile", "video.bin")
		})
		ada.sees("#account", "ada")
		ada.visit("#/to/bob")
		ada.sees("#title", "bob")
		ada.hasSent("hello", "pending", fmt.Sprint("the video ", video))
		ada.visit("%s", c.noted("thread"))
		ada.until("all('textarea').map((e) => e.value).join() === 'a draft,a draft in the thread'")
		ada.hasStored(1)
		pane{ada, "#talk"}.press("Send")
		ada.hasSent("a question", fmt.Sprint("a draft ", plan))
	})
}

// A star that a release's web app could not send is still in the browser's outbox, and today's web app sends it.
func TestReleasedPendingChoice(t *testing.T) {
	tier.Nightly(t, "promises")
	eachRelease(t, chat.Upkeep, func(t *testing.T, r proctest.Release) {
		_, ada := openMade(t, r, "browser-star", func(c *cluster, ada *tab) {
			c.person(chat.Signup{Name: "bob"}).say("ada", "hello")
			ada.openConversation("bob")
			ada.shows("hello")
			ada.listsConversations("#general bob")
			ada.hasKept()
			c.Interrupt()
			ada.click("Star")
			ada.say("pending") // the outbox stores it after the star
			ada.sees("#pending", "pending")
		})
		ada.listsConversations("bob #general")
	})
}

// A message that was scheduled offline in a release's web app is scheduled once by today's. Its time follows the
// real date. Once that is near, the test only checks that the text is not lost.
func TestReleasedPendingScheduledText(t *testing.T) {
	tier.Nightly(t, "promises")
	eachRelease(t, chat.Level10, func(t *testing.T, r proctest.Release) {
		c, ada := openMade(t, r, "browser-scheduled", func(c *cluster, ada *tab) {
			room, _ := ada.roomAndThread()
			room.sendLater("online", "in 360 days")
			ada.hasScheduled("online")
			ada.hasKept()
			c.Interrupt()
			room.sendLater("offline", "in 361 days")
			room.waitsWith("offline")
			firstDue := time.Now().AddDate(0, 0, 359).Format(time.RFC3339)
			c.note("due", firstDue)
		})
		firstDue, err := time.Parse(time.RFC3339, c.noted("due"))
		check(t, err)
		if time.Now().After(firstDue) {
			ada.until("texts('.body, .scheduled, .failed').some((text) => text.includes('offline'))")
			return
		}
		ada.hasScheduled("online,offline")
		ada.makeDue("offline")
		ada.shows("offline")
	})
}

// In a release's web app, ada turns the sound on and starts a call. Today's web app shows the same meeting link, and
// plays the sound for a new message.
func TestReleasedSoundAndMeetingLink(t *testing.T) {
	tier.Nightly(t, "promises")
	eachRelease(t, chat.Level11, func(t *testing.T, r proctest.Release) {
		c, ada := openMade(t, r, "browser-call", func(c *cluster, ada *tab) {
			c.give(chat.Set{Name: "call-url", Value: callPattern})
			ada.reloadAndWait()
			ada.recordTunes()
			ada.clicks("Settings", "Notifications", "Play a sound")
			ada.until("notes.length === 2") // the sample
			ada.until(recordNewTabs)
			ada.clicks("Close", "Start a call", "Start call")
			ada.until("all('.call a').length === 1")
			ada.allAnswered()
			link := value[string](ada, "all('.call a')[0].href")
			c.note("link", link)
			c.Interrupt()
		})
		ada.until("all('.call a')[0]?.href === $[0]", c.noted("link"))
		ada.recordTunes()
		ada.clicks("Settings", "Close") // browsers play sounds only after a click
		c.person(chat.Signup{Name: "bob"}).say("ada", "hello")
		realnettest.Until(t, "a sound", func() bool { return ada.chimes() > 0 })
	})
}

// note archives a text that the test needs later.
func (c *cluster) note(name, text string) {
	check(c.t, os.WriteFile(filepath.Join(c.data, name+".txt"), []byte(text), 0o600))
}

func (c *cluster) noted(name string) string {
	text, err := os.ReadFile(filepath.Join(c.data, name+".txt"))
	check(c.t, err)
	return string(text)
}
