//go:build slow || nightly

package browser

import (
	"testing"

	"github.com/chromedp/chromedp/kb"

	"parley/core/chat"
	"parley/internal/testing/tier"
)

// On a slow link, texts keep their order and stay apart. One that comes back late is listed above the field, where it
// survives a reload, and a question about it doesn't interrupt the next message.
func TestTextsStayApartOnASlowLink(t *testing.T) {
	tier.Nightly(t, "page")
	_, ada, _ := startRecipients(t)
	release := ada.holdsFrames()
	ada.say("/tmp is full")
	ada.keys("please look\r")
	ada.say("/stauts at lunch")
	ada.keys("and then")
	ada.hasTexts(".returned bdi", "/tmp is full,please look,/stauts at lunch")
	release()
	ada.shows("/tmp is full", "please look")
	ada.sees(".returned small", "has a question")
	ada.hasDraft("and then")
	ada.look("returned-text")
	ada.reloadAndWait()
	ada.hasTexts(".returned bdi", "/stauts at lunch")
	ada.hasDraft("and then")
	ada.click("Send")
	ada.shows("/tmp is full", "please look", "and then")
	ada.is("all('.returned button')[0].focus(), true")
	ada.keys("\r")
	ada.hasDraft("/stauts at lunch")
	ada.seesNo(".returned *")
	ada.keys("\r")
	ada.sees("dialog p", "Did you mean /status?")

	// A question that is open when the tab closes leaves the text in the draft.
	ada.reloadAndWait()
	ada.hasDraft("/stauts at lunch")
}

// holdsCommandList delays the queries for the bots' commands, which a text that starts with a slash waits for.
func (p *tab) holdsCommandList() (release func()) {
	p.t.Helper()
	p.is(`((send, frames) => {
		WebSocket.prototype.send = function (text) {
			if (text.includes('listSlashCommands')) frames.push(() => send.call(this, text));
			else send.call(this, text);
		};
		window.releaseFrames = () => ((WebSocket.prototype.send = send), frames.forEach((pass) => pass()), true);
		return true;
	})(WebSocket.prototype.send, [])`)
	return func() { p.is("releaseFrames()") }
}

// A text that comes back with attachments keeps them, and stays apart from the next message.
func TestReturnedTextKeepsItsFiles(t *testing.T) {
	tier.Nightly(t, "page")
	_, ada, _ := startRecipients(t)
	release := ada.holdsCommandList()
	ada.write("#text", "/stauts see the plan")
	ada.pasteFiles("plan.txt")
	ada.hasStored(1)
	ada.keys("\r")
	ada.hasDraft("")
	ada.keys("and then")
	release()
	ada.sees(".returned small", "has a question")
	ada.sees(".returned p", "plan.txt")
	ada.hasDraft("and then")
	ada.seesNo(".tile")
	ada.click("Send")
	ada.shows("and then")
	ada.reloadAndWait()
	ada.clickAmong(".returned button", "Edit")
	ada.hasDraft("/stauts see the plan")
	ada.sees(".tile", "plan.txt")
}

// A text that was entered in an empty DM comes back there, although a first message has since given the DM its ID.
func TestTextComesBackToANewDM(t *testing.T) {
	tier.Nightly(t, "page")
	_, ada, bob := startRecipients(t)
	ada.visit("#/to/bob")
	ada.sees("#title", "bob")
	release := ada.holdsCommandList()
	ada.write("#text", "/stauts at lunch")
	ada.keys("\r")
	ada.hasDraft("")
	bob.say("ada", "hello")
	ada.until("Shared.state.open.id")
	ada.keys("and then")
	release()
	ada.sees(".returned small", "has a question")
	ada.hasTexts(".returned bdi", "/stauts at lunch")
	ada.hasDraft("and then")
}

// Typing that follows a failed command immediately starts a new message, but a later correction edits the command.
func TestTypingAfterAFailedCommand(t *testing.T) {
	tier.Nightly(t, "page")
	ada := open(t, startCluster(t, 1).url).signUp("ada")
	ada.is("window.nowMs = performance.now(), performance.now = () => nowMs")
	ada.say("/topic")
	ada.hasDraft("/topic")
	ada.keys("hello")
	ada.hasDraft("hello")
	ada.sees(".returned small", "Type the new topic")
	ada.click("Discard")
	ada.seesNo(".returned *")

	ada.say("/topic")
	ada.sees("#toast", "Type the new topic")
	ada.hasDraft("/topic")
	ada.is("nowMs += 2000")
	ada.keys(" Cake")
	ada.hasDraft("/topic Cake")
}

// /dm reads display names, and asks about a word that may be another recipient.
func TestDMCommandAsksAboutBareNames(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1)
	c.named("bo", "Bo Ek")
	c.named("di", "Di Fox")
	ada := open(t, c.url).signUp("ada")
	ada.say("/dm Bo Ek one")
	ada.shows("one")
	ada.say("/dm @bo Di is late")
	ada.sees("dialog h2", "also for")
	ada.look("another-recipient")
	ada.click("Keep in the message")
	ada.shows("one", "Di is late")
	ada.say("/dm bo, di two")
	ada.click("Cancel")
	ada.hasDraft("/dm bo, di two")
	ada.say("/dm @bo and Di Fox two")
	ada.click("Add as a recipient")
	ada.sees("#title", "Di Fox")
	ada.shows("two")
}

// Escape never discards what was typed into a form, and Close and Back warn first. A search is no loss.
func TestDialogsKeepTyping(t *testing.T) {
	tier.Nightly(t, "page")
	_, ada := startTeam(t, 1)
	ada.say(`/poll "Offsite" "Rome" "Oslo"`)
	ada.hasValue("option2", "Oslo")
	ada.until("await (await importFile('chat/on_demand.js')).writing()")
	ada.keys(kb.Escape + kb.Escape)
	ada.sees("dialog .error", "unsaved changes")
	ada.click("Cancel")

	ada.clicks("Settings", "Notifications")
	ada.write("[name=keywords]", "outage")
	ada.is("history.back() ?? true")
	ada.sees("dialog .error", "choose Close again")
	ada.look("unsaved-keywords")
	ada.submit("keywords", "outage")
	ada.sees("#notify-keywords", "1 keyword saved")
	ada.seesNo("[aria-busy]")
	ada.keys(kb.Escape)
	ada.until("!document.querySelector('dialog[open]')")

	ada.clicks("Find or create a room", "Create a room")
	ada.write("[name=name]", "launch")
	ada.is("all('.close')[0].click(), all('.error')[0].textContent.includes('unsaved changes')")
	ada.is("all('.close')[0].click(), !document.querySelector('dialog[open]')")

	ada.openSwitcher()
	ada.keys("anything" + kb.Escape)
	ada.until("!document.querySelector('dialog[open]')")
}

// Copy code copies a first line of one word, unless that is a language. A pasted first line is never a language.
func TestCodeKeepsItsFirstLine(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1)
	ada := open(t, c.url).signUp("ada")
	c.person(chat.Signup{Name: "bob"}).say("#general", "```AssertionError\nat a.js\n```\n```elixir\nx = 1\n```")
	ada.until("all('pre .copy').length === 2")
	ada.is("window.copied = [], navigator.clipboard.writeText = async (text) => copied.push(text)")
	ada.is("all('pre .copy').map((button) => button.click())")
	ada.until("copied.join() === $[0]", "AssertionError\nat a.js,x = 1")
	ada.until("await (await importFile('chat/on_demand.js')).writing()")
	ada.write("#text", "```")
	value[bool](ada, pasteEvent, "make\nall", "")
	ada.hasDraft("```\n") // the browser inserts the text only for a real paste
}
