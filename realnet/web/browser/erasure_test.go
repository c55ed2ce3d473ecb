//go:build slow || nightly

package browser

import (
	"testing"

	"github.com/chromedp/chromedp"

	"parley/core/chat"
	"parley/internal/testing/tier"
)

// copies is the document, and all that the page stores but files.
const copies = `[document.body.textContent, JSON.stringify([{...localStorage}, {...sessionStorage}]), await new Promise((done) => {
	indexedDB.open('parley').onsuccess = ({target: {result: db}}) => {
		db.transaction('outbox').objectStore('outbox').getAll().onsuccess = ({target}) => { db.close(), done(target.result.join()); };
	};
})].join()`

func (p *tab) hasNoCopyOf(text string) {
	p.t.Helper()
	p.until("!("+copies+").includes($[0])", text)
}

// hasReceiptOf waits until the outbox has the answer to a text.
func (p *tab) hasReceiptOf(text string) {
	p.t.Helper()
	p.until("("+copies+`).split('"receipts":').at(-1).includes($[0])`, text)
}

// Somebody reports a direct message with a picture. The administrator sees only that, removes it, and finds it in the
// record. In a room a report is dismissed, and messages are removed in place. The author's closed browser drops its
// receipt when it is back, and takes an old message back once an operator allows that.
func TestReportAndRemove(t *testing.T) {
	tier.Nightly(t, "page")
	c, ada := startTeam(t, 1)
	bob := open(t, c.url).signUp("bob")
	carla := c.person(chat.Signup{Name: "carla"})
	carla.say("bob", "not reported")
	carla.say("bob", "an insult")
	bob.openConversation("carla")
	bob.act("an insult", "Report")
	bob.sees("p", "Administrators will see this message")
	bob.lookIfAsked("erasure-report")
	bob.submit("reason", "<b>rude</b>")
	bob.sees("#toast", "Message reported")
	_, files := sharer{bob, c.person(chat.Login{Name: "bob"})}.shareAs(chat.Send{To: "carla", Body: "a picture"},
		erasedPicture)
	carla.do(chat.ReportMessage{In: chat.Where{Name: "bob"}, Seq: 3})
	ada.sees("#administration", "2 open reports")
	ada.openConversation("#parley")
	ada.click("View reports")
	ada.shows("an insult", "a picture")
	ada.sees(".reasons", "Reported by bob: <b>rude</b>")
	ada.seesPictures(".reports img", 1)
	ada.look("erasure-reports")
	ada.click("Remove")
	ada.sees("h2", "Remove this message?")
	ada.lookIfAsked("erasure-remove")
	ada.click("Remove")
	ada.shows("a picture")
	bob.sees(".notice", "This message was removed by ada.")
	bob.hasNoCopyOf("an insult")
	ada.clicks("Dismiss", "Dismiss")
	ada.sees(".hint", "No open reports")
	ada.seesNo(".reported")
	ada.until("(await fetch('/api/files/' + $[0])).status === 404", files[0].Key)

	ada.click("Audit log")
	ada.sees(".record", "ada removed message 2 of carla in bob,carla")
	ada.sees(".record", "An operator")
	ada.lookIfAsked("erasure-record")
	ada.until("HTMLAnchorElement.prototype.click = () => {}, URL.createObjectURL = (blob) => (window.saved = blob, '')")
	ada.click("Download as JSON")
	ada.until("JSON.parse(await window.saved.text()).slice(0, 2).map((a) => [a.by, a.kind, a.date_ms > a.position]).join() === $[0]",
		"ada,dismissreport,true,ada,removemessage,true")
	ada.until("delete HTMLAnchorElement.prototype.click")

	bob.openConversation("#general")
	for _, text := range []string{"spam one", "spam two", "kept"} {
		bob.say(text)
		bob.hasReceiptOf(text)
	}
	bob.do(chromedp.Navigate("about:blank"))
	ada.openConversation("#general")
	for _, text := range []string{"spam one", "spam two"} {
		ada.act(text, "Remove")
		ada.sees("h2", "Remove this message?")
		ada.click("Remove")
		ada.seesNo("form .danger")
	}
	ada.until("texts('article .notice').join() === 'These messages were removed by ada.'")
	check(t, bob.window.navigate(c.url))
	bob.shows("kept")
	bob.hasNoCopyOf("spam")
	bob.hasReceiptOf("kept")
	// for the page, the message is two days old
	bob.until("Date.now = ((real) => () => real() + 2 * 86400000)(Date.now)")
	c.give(chat.Set{Name: "take-back", Value: "always"})
	bob.until("all('.body')[0].parentNode.focus(), texts('.actions button').includes('Copy link') && !texts('.actions button').includes('Edit')")
	bob.act(value[string](bob, "texts('.body')[0]"), "Delete")
	bob.click("Delete")
	bob.hasNoCopyOf("kept")
}

// A text that is taken back leaves a thread that was closed. It also leaves search hits and lists when no event tells
// of it, as for a room that the user has not joined.
func TestTakenBackLeavesNoCopy(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1)
	ada := open(t, c.url).signUp("ada")
	bob := c.person(chat.Signup{Name: "bob"})
	takeBack := func(m chat.Result) { bob.do(chat.Unsend{In: chat.Where{ID: m.Conversation}, Seq: m.Seq}) }
	root := bob.say("#general", "a regretted root")
	ada.act("a regretted root", "Reply in thread")
	ada.sees("#thread .subject", "a regretted root")
	ada.click("Close thread")
	takeBack(root)
	ada.hasNoCopyOf("a regretted root")

	bob.createRoom("#ops")
	hit := bob.say("#ops", "a regretted hit")
	pinned := bob.say("#ops", "a pinned slip")
	bob.do(chat.Pin{In: chat.Where{Name: "#ops"}, Seq: pinned.Seq})
	ada.search("regretted", "a regretted hit")
	ada.click("Close")
	takeBack(hit)
	ada.click("Search")
	ada.sees(".hits", "This message was deleted")
	ada.click("Close")

	ada.visit("#/c/%d", pinned.Conversation)
	ada.click("Pinned messages")
	ada.sees(".listed", "a pinned slip")
	ada.is("Object.defineProperty(document, 'hidden', {value: true})") // a visible page would read the room again
	takeBack(pinned)
	ada.is("!(await import('/lib/state.js')).emit('listed')") // as after each connect
	ada.sees(".hint", "No pinned messages")
}

var erasedPicture = sample{"dot.png",
	"new Promise((done) => Object.assign(document.createElement('canvas'), {width: 120, height: 80}).toBlob(done))"}

// An erased account's messages and reactions leave the timeline, quotes, hits, drafts and conversations that were left.
// A deleted room goes while it is open. A wrong name changes nothing, and what the user has written stays.
func TestEraseAccountsAndDeleteRoom(t *testing.T) {
	tier.Nightly(t, "page")
	c, ada := startTeam(t, 1)
	bob := open(t, c.url).signUp("bob")
	carla := c.person(chat.Signup{Name: "carla"})
	dmitri := c.person(chat.Signup{Name: "dmitri"})
	carla.createRoom("#ops", "bob", "dmitri")
	carla.say("#ops", "marked in ops")
	dmitri.say("#ops", "doomed")
	carla.say("#general", "marked one")
	quoted := carla.say("#general", "marked two")
	answer := dmitri.do(chat.Send{To: "#general", ReplyTo: quoted.Seq, Body: "an answer"})
	carla.do(chat.React{In: chat.Where{Name: "#general"}, Seq: answer.Seq, Emoji: "🎉"})
	bob.openConversation("#ops")
	bob.act("marked in ops", "Quote")
	bob.write("textarea", "my draft")
	bob.openConversation("#general")
	bob.sees(".reactions", "carla")
	bob.search("marked", "marked two")

	ada.click("Administration")
	ada.lists("ada", "bob", "carla", "dmitri")
	ada.clicks("carla", "Erase account")
	ada.sees("h2", "Erase carla?")
	ada.submit("name", "carl")
	ada.sees(".error", "Nothing was changed")
	ada.lookIfAsked("erasure-account")
	ada.submit("name", "Carla")
	ada.lists("ada", "bob", "dmitri")
	bob.hasNoCopyOf("marked ")
	bob.click("Close")
	bob.sees(".notice", "These messages were erased along with the author’s account.")
	bob.sees("a.quote", "carla (deleted) This message was erased")
	bob.seesNo(".reactions")
	bob.lookIfAsked("erasure-erased")
	bob.openConversation("#ops")
	bob.shows("doomed")
	bob.until("all('textarea')[0].value === 'my draft' && !all('#context *').length")

	ada.clicks("Rooms", "#ops")
	ada.sees(".setting", "indefinitely")
	ada.lookIfAsked("erasure-room")
	ada.click("Delete room")
	ada.sees("p", "messages and no files")
	ada.submit("name", "#general")
	ada.sees(".error", "Nothing was changed")
	ada.lookIfAsked("erasure-delete-room")
	ada.submit("name", "ops")
	bob.sees("#toast", "#ops was deleted")
	ada.lists("#general")
	bob.sees(".readonly", "This room was deleted")
	bob.hasNoCopyOf("doomed")
	bob.lookIfAsked("erasure-deleted-room")
	bob.lookAtDraft("my draft")

	dmitri.do(chat.DeleteAccount{}, password)
	ada.clicks("Accounts", "Erase a deleted account")
	ada.submit("name", "bob")
	ada.sees(".error", "no deleted account")
	ada.submit("name", "dmitri")
	ada.sees("h2", "Erase dmitri (deleted)?")
	ada.submit("name", "dmitri")
	ada.sees("#toast", "dmitri was erased")

	bob.openConversation("#general")
	bob.say("last words")
	ada.openConversation("#general")
	ada.shows("last words")
	bob.clicks("Settings", "Delete account", "Erase them")
	bob.lookIfAsked("erasure-own-account")
	bob.submit("password", password)
	ada.shows()
}

func (p *tab) lookAtDraft(text string) {
	p.t.Helper()
	p.click("Your draft")
	p.sees("p", text)
	p.click("Close")
}

// Retention is set after a preview, and bad days change nothing. Members see it. Old messages go from an open room,
// thread and receipts.
func TestRetention(t *testing.T) {
	tier.Nightly(t, "page")
	c, ada := startTeam(t, 1)
	bob := open(t, c.url).signUp("bob")
	ada.clicks("Administration", "Retention", "Team default")
	for _, days := range []string{"0", "soon", "1.5", "36501"} {
		ada.submit("days", days)
		ada.sees(".error", "Nothing was changed")
	}
	ada.lookIfAsked("erasure-retention-bad")
	ada.submit("days", "90")
	ada.sees("p", "No messages are that old yet")
	ada.lookIfAsked("erasure-retention-question")
	ada.click("Save")
	ada.sees("#retention-cluster", "90 days")
	bob.sees(".beginning", "kept for 90 days")
	ada.click("Rooms")
	ada.lists("#general")
	ada.clickAmong(".row", "#general")
	ada.clicks("Set retention", "Keep everything", "Continue", "Save")
	ada.seesNo("form")
	ada.click("Retention")
	ada.sees(".row", "No limit")
	ada.lookIfAsked("erasure-retention")
	bob.until("!texts('.beginning')[0].includes('90 days')")
	bob.click("Details")
	bob.sees(".setting", "indefinitely")
	bob.hasTexts(".setting button", "Leave")
	bob.click("Close")

	bob.say("an old root")
	bob.hasReceiptOf("an old root")
	bob.act("an old root", "Reply in thread")
	_, thread := bob.roomAndThread()
	thread.holds("an old root")
	thread.draft("not sent")
	general := value[chat.ConversationID](bob, "(await import('/lib/state.js')).state.open.id")
	c.give(chat.SetRetention{Room: general, Seconds: 1})
	bob.sees("#thread .beginning", "The beginning of this thread was erased")
	bob.sees("#talk .beginning", "Older messages were erased")
	bob.hasNoCopyOf("an old root")
	c.give(chat.SetRetention{Room: general, Seconds: 90 * 86400})
	bob.sees("#talk .beginning", "kept for 90 days")
	bob.lookIfAsked("erasure-expired-thread")
	bob.lookAtDraft("not sent")
	bob.click("Close thread")
	bob.say("a new one")
	bob.shows("a new one")
	bob.lookIfAsked("erasure-expired")
}
