//go:build nightly

package browser

import (
	"fmt"
	"testing"

	"github.com/chromedp/chromedp"

	"parley/core/chat"
	"parley/internal/testing/tier"
)

// A first message to somebody who is then deleted has no conversation to open. Its row still shows the
// text, and can discard it.
func TestDraftForDeletedAccount(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1)
	ada := open(t, c.url).signUp("ada")
	bob := c.person(chat.Signup{Name: "bob"})
	c.person(chat.Signup{Name: "cy"})
	names := []string{"bob", "ada,bob,cy"}
	for _, name := range names {
		ada.visit("#/to/%s", name)
		ada.sees("#title", "bob")
		ada.write("textarea", "<b>for</b> "+name)
		ada.openConversation("#general")
	}
	bob.do(chat.DeleteAccount{}, password)
	for _, name := range names {
		row := fmt.Sprintf(`[href="#/to/%s"]`, name)
		ada.clickAmong(row, "bob")
		ada.sees("p", "<b>for</b> "+name)
		ada.look("draft-for-nobody")
		ada.click("Discard")
		ada.sees(".beginning", "No one has")
		ada.seesNo(row)
	}
}

// Somebody without a conversation comes back from Threads to the welcome.
func TestLeavingThreadsWithoutConversation(t *testing.T) {
	tier.Nightly(t, "page")
	c, _ := startTeam(t, 1)
	c.awaitLevel()
	c.person(chat.Signup{Name: "gus"})
	c.give(chat.SetRole{Name: "gus", Guest: true})
	gus := open(t, c.url).signIn("gus", password)
	gus.sees(".beginning", "You are a guest")
	gus.click("Threads")
	gus.sees("#title", "Threads")
	gus.sees(".none", "No threads")
	gus.until("history.back(), true")
	gus.sees(".beginning", "You are a guest")
	gus.until("texts('#title')[0] === 'Parley' && document.title === 'Parley'")
}

// A new connection leaves a phone's list open, whatever is behind it.
func TestListStaysOpenOnReconnect(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1)
	ada := openWith(t, c.url,
		"window.WebSocket = class extends WebSocket { constructor(url) { super(url); window.lastSocket = this; } };").
		signUp("ada")
	ada.click("Threads")
	ada.sees("#title", "Threads")
	ada.do(chromedp.EmulateViewport(360, 760))
	ada.click("Conversations")
	ada.is("(await importFile('lib/state.js')).on('listed', () => { window.isBack = true; }), lastSocket.close(), true")
	ada.until("window.isBack")
	ada.is("all('#sidebar').length")
}

// In a group of people who are not here yet, the text field stays above a phone's keyboard.
func TestGroupOfUnclaimedLeavesRoomToWrite(t *testing.T) {
	tier.Nightly(t, "page")
	c, ada := startTeam(t, 1)
	c.awaitLevel()
	i := startImport(t, c)
	group := "bob"
	for n := range 7 {
		name := fmt.Sprint("person", n)
		i.do(chat.ImportAccount{Name: name, Source: name, Role: chat.AsMember,
			DisplayName: fmt.Sprint("Nora Quist ", n)})
		group += "," + name
	}
	ada.visit("#/to/%s", group)
	ada.sees(".composer", "not signed in yet")
	ada.do(chromedp.EmulateViewport(360, 360))
	ada.until("all('#send')[0].getBoundingClientRect().bottom <= 360")
	ada.sees(".composer", "and 6 others have not")
}
