//go:build slow || nightly

package browser

import (
	"testing"

	"parley/core/chat"
	"parley/internal/testing/tier"
)

// holdsFrames keeps back what the web app sends, except its probes, until release is called.
func (p *tab) holdsFrames() (release func()) {
	p.t.Helper()
	p.is(`((send, frames) => {
		WebSocket.prototype.send = function (text) {
			if (text.includes('"id":0')) send.call(this, text);
			else frames.push(() => send.call(this, text));
		};
		window.releaseFrames = () => ((WebSocket.prototype.send = send), frames.forEach((pass) => pass()), true);
		return true;
	})(WebSocket.prototype.send, [])`)
	return func() { p.is("releaseFrames()") }
}

// startRecipients signs ada up in a browser, next to three people who have no conversation with her yet.
func startRecipients(t *testing.T) (c *cluster, ada *tab, bob person) {
	c = startCluster(t, 1)
	bob = c.person(chat.Signup{Name: "bob"})
	c.person(chat.Signup{Name: "cy"})
	c.person(chat.Signup{Name: "di"})
	return c, open(t, c.url).signUp("ada"), bob
}

// leftGeneralEmpty checks that neither a message nor a draft has reached #general.
func (p *tab) leftGeneralEmpty() {
	p.t.Helper()
	p.allAnswered()
	p.openConversation("#general")
	p.hasDraft("")
	p.say("the only message")
	p.shows("the only message")
}

// On a slow link, text and files belong to a conversation from the moment when it is chosen.
func TestTextWaitsForTheChosenConversation(t *testing.T) {
	tier.Slow(t)
	_, ada, bob := startRecipients(t)
	bob.createRoom("#lunch")
	for address, title := range map[string]string{"bob": "bob", "cy,di": "cy, di", "%23lunch": "#lunch"} {
		ada.openConversation("#general")
		ada.until("all('.attach').length")
		release := ada.holdsFrames()
		ada.visit("#/to/%s", address)
		ada.keys("I resign\r")
		ada.sees("#toast", "Not sent. This conversation is still opening.")
		ada.pasteFiles("letter.txt")
		ada.sees(".tile", "letter.txt")
		if address == "bob" {
			ada.look("opening")
		}
		release()
		ada.sees("#title", title)
		if title == "#lunch" {
			ada.click("Join")
		}
		ada.hasDraft("I resign")
		ada.hasStored(1)
	}
	ada.leftGeneralEmpty()
}

// A draft reaches its conversation even if the user leaves before that has opened, and it doesn't follow the user.
func TestDraftStaysWithAConversationThatWasLeftWhileOpening(t *testing.T) {
	tier.Nightly(t, "page")
	_, ada, _ := startRecipients(t)
	release := ada.holdsFrames()
	ada.visit("#/to/BOB")
	ada.keys("for bob")
	ada.openConversation("#general")
	ada.hasDraft("")
	release()
	ada.clickAmong(`[href="#/to/bob"]`, "bob")
	ada.sees("#title", "bob")
	ada.hasDraft("for bob")
	ada.leftGeneralEmpty()
}

// A reply belongs to its thread while a link to that thread is being resolved.
func TestReplyWaitsForTheChosenThread(t *testing.T) {
	tier.Nightly(t, "page")
	_, ada, bob := startRecipients(t)
	root := bob.say("#general", "question")
	reply := bob.reply("#general", root, "first answer")
	ada.sees(".body", "question")
	release := ada.holdsFrames()
	ada.visit("#/c/%d/%d", reply.Conversation, reply.Seq)
	ada.keys("second answer\r")
	ada.sees("#toast", "still opening")
	release()
	ada.until("all('#thread textarea')[0].value === 'second answer'")
	ada.hasDraft("")
	ada.keys("\r")
	ada.sees("#thread .body", "second answer")
	ada.is("texts('#talk .body').join() === 'question'")
}

// A conversation that can't be opened keeps the text, instead of falling back to the previous conversation.
func TestTextIsKeptWhenAConversationCannotOpen(t *testing.T) {
	tier.Nightly(t, "page")
	c, ada, _ := startRecipients(t)
	ada.visit("#/to/boob")
	ada.sees(".beginning", "No one has that account name")
	ada.keys("mistyped\r")
	ada.sees("#toast", "Not sent. No one has that account name.")
	ada.hasDraft("mistyped")
	ada.leftGeneralEmpty()

	serveAgain := c.serveAlone()
	ada = open(t, c.url)
	ada.signUp("eve")
	c.goesOffline(ada, "#general")
	ada.visit("#/to/bob")
	ada.sees(".beginning", "You are offline")
	ada.keys("offline\r")
	ada.sees("#toast", "Not sent. This conversation will open when you reconnect.")
	ada.sees("#people a", "bob")
	serveAgain()
	ada.sees("#title", "bob")
	ada.hasDraft("offline")
	ada.shows()
	ada.openConversation("#general")
	ada.shows("the only message")
}

// A conversation whose first message arrives while it is being looked up opens with that message.
func TestConversationBeginsDuringItsLookup(t *testing.T) {
	tier.Slow(t)
	_, ada, bob := startRecipients(t)
	// The lookup asks about the members after it has learned that the group DM doesn't exist yet.
	ada.is(`((send) => {
		WebSocket.prototype.send = function (text) {
			if (/"listPeople":{"only":"ada,bob,cy"/.test(text)) window.release = () => (send.call(this, text), true);
			else send.call(this, text);
		};
		return true;
	})(WebSocket.prototype.send)`)
	ada.visit("#/to/bob,cy")
	ada.until("window.release")
	bob.say("ada,cy", "first")
	ada.sees("#people .badge", "1")
	ada.is("release()")
	ada.shows("first")
}

// /dm writes to everyone whom it names, or to no one.
func TestDMCommandReachesEveryoneOrNoOne(t *testing.T) {
	tier.Slow(t)
	_, ada, _ := startRecipients(t)
	for command, problem := range map[string]string{
		"/dm @bob @cyy secret":  "No one has the account name cyy",
		"/dm @bob @Żółw secret": "Name the recipients first",
		"/dm @channel secret":   "@channel is a mention",
		"/dm @bob @here secret": "@here is a mention",
		"/dm #general secret":   "Name the recipients first",
	} {
		ada.say(command)
		ada.sees("#toast", problem)
		ada.hasDraft(command)
	}
	ada.say("/dm @bob @cy @di one")
	ada.sees("#title", "bob, cy, di")
	ada.shows("one")
	ada.openConversation("#general")
	ada.say("/dm @di, @ada, @cy and @bob two")
	ada.shows("one", "two")

	// What is typed while the command waits for the server is meant for the direct message too.
	ada.openConversation("#general")
	release := ada.holdsFrames()
	ada.say("/dm @bob")
	ada.hasDraft("")
	ada.keys("I resign\r")
	ada.sees("#toast", "still opening")
	release()
	ada.until("texts('#title')[0] === 'bob'")
	ada.hasDraft("I resign")
	ada.leftGeneralEmpty()
}
