//go:build slow || nightly

package browser

import (
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"parley/core/chat"
	"parley/internal/testing/tier"
)

// storedTarget is the message that the only stored draft edits.
const storedTarget = "JSON.parse(localStorage[Object.keys(localStorage).find((key) => key.includes('/target '))]).edit.message"

// waitsWith waits until the pane has exactly these pending texts, with commas between them.
func (p pane) waitsWith(texts string) {
	p.t.Helper()
	p.until("texts($[0] + ' .written').join() === $[1]", p.css, texts)
}

// pressOn chooses a button of a pending text.
func (p pane) pressOn(text, label string) {
	p.t.Helper()
	p.until(`[...all($[0] + ' .written').find((e) => e.textContent === $[1]).parentNode.querySelectorAll('footer button')]
		.find((e) => e.textContent === $[2]).click(), true`, p.css, text, label)
}

// goesOffline stops the only server, once the page has all that it needs without one.
func (c *cluster) goesOffline(p *tab, conversation string) {
	p.t.Helper()
	p.canResume(conversation)
	p.outboxIsEmpty()
	c.Interrupt()
	p.isOnline(false)
}

// A pending text stands at the end of its conversation or thread, and nowhere else. The list and a link lead to it,
// also after a reload.
func TestPendingTextsStandInTheirPlace(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1)
	serveAgain := c.serveAlone()
	bob := c.named("bob", "Bob Berg")
	c.named("nora", "Nora Vik")
	ada := open(t, c.url).signUp("ada")
	room, thread := ada.roomAndThread()
	bob.createRoom("#ops", "ada")
	root := bob.say("#general", "Who brings the slides?")
	ada.say("Meeting at ten")
	room.holds("Who brings the slides?", "Meeting at ten")
	// the page marks a message as read only after a moment
	ada.until("!texts('#rooms a').some((t) => t.includes('unread'))")
	bob.reply("#general", root, "I have none")
	ada.click("Threads")
	ada.visit("#/c/%d/t/%d", root.Conversation, root.Seq)
	thread.holds("Who brings the slides?", "I have none")
	thread.press("Follow")
	ada.visit("#/to/nora")
	ada.sees("#title", "Nora")
	c.goesOffline(ada, "#ops")

	ada.say("Hello Nora")
	room.waitsWith("Hello Nora")
	ada.openConversation("#general")
	room.waitsWith("")
	ada.sees("#people a", "Nora Vik, 1 pending")
	ada.act("Meeting at ten", "Edit")
	ada.say("Meeting at eleven")
	ada.until("all('.written')[0].closest('.messages > li').textContent.includes('Meeting at ten')")
	ada.act("Who brings the slides?", "Quote")
	ada.say("I do, but I am in a *tunnel*")
	ada.sees("#pending .quote", "Who brings")
	ada.sees("#pending .written b", "tunnel")
	ada.say("Please begin without me")
	ada.act("Who brings the slides?", "Reply in thread")
	thread.draft("They are in the folder")
	ada.keys("\r")
	thread.waitsWith("They are in the folder")
	room.waitsWith("Meeting at eleven,I do, but I am in a tunnel,Please begin without me")
	ada.look("pending-thread")
	thread.press("Close thread")
	ada.sees("#leads", "Your pending reply in a thread")
	ada.look("pending-room")
	ada.until("document.getElementById('open-menu').click(), true")
	ada.sees("#rooms a", "#general, 4 pending")
	ada.look("pending-list")
	ada.until("document.getElementById('close-menu').click(), true")

	ada.openConversation("#ops")
	ada.do(chromedp.EmulateViewport(360, 500))
	for _, text := range []string{"one", "two", "three", "four", "five", "six", "seven", "eight"} {
		ada.say(text)
	}
	const lastIsInSight = `((box) => all('.written').at(-1).contains(document.elementFromPoint(box.left + 4, box.top + 4)))(
		all('.written').at(-1).getBoundingClientRect()) && texts('.written').at(-1) === 'eight'`
	ada.until(lastIsInSight)
	ada.reloadAnew()
	ada.until(lastIsInSight)
	ada.look("pending-reloaded")
	ada.openConversation("Nora")
	room.waitsWith("Hello Nora")

	serveAgain()
	ada.shows("Hello Nora")
	ada.openConversation("#general")
	room.holds("Who brings the slides?", "Meeting at eleven", "I do, but I am in a tunnel", "Please begin without me")
	ada.seesNo(".clock, #leads a")

	ada.click("Threads")
	ada.sees(".followed .body", "They are in the folder")
	c.goesOffline(ada, "#ops")
	cards := pane{ada, "#followed"}
	cards.draft("One more thign")
	ada.keys("\r")
	cards.pressOn("One more thign", "Edit")
	cards.draft("One more thing")
	ada.keys("\r")
	cards.waitsWith("One more thing")
	ada.look("pending-threads")
}

// A pending text is corrected or deleted with the keyboard, in any tab and across a reload. It keeps its place, and is
// sent once. A correction that the connection overtakes becomes an edit.
func TestPendingTextIsCorrected(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1)
	serveAgain := c.serveAlone()
	ada := pane{open(t, c.url).signUp("ada"), "#talk"}
	second := pane{ada.another(c.url), "#talk"}
	second.sees("#title", "#general")
	c.goesOffline(ada.tab, "#general")
	second.isOnline(false)
	for _, text := range []string{"frist", "never", "thrid"} {
		ada.say(text)
	}
	ada.waitsWith("frist,never,thrid")
	ada.do(chromedp.KeyEvent(kb.ArrowUp))
	ada.composes("thrid", "Editing")
	ada.say("third")
	ada.composes("", "")
	ada.waitsWith("frist,never,third")

	ada.until("all('#pending .written')[1].parentNode.querySelector('button').focus(), true")
	ada.tabTo("Delete")
	ada.keys("\r")
	ada.tabTo("Delete")
	ada.keys("\r")
	second.waitsWith("frist,third")
	ada.hasFocusOn("#text")

	second.pressOn("frist", "Edit")
	second.draft("first")
	ada.reloadAnew()
	ada.composes("first", "Editing")
	ada.is(storedTarget + ".seq === 1") // a released page asks a server for the messages after seq - 1
	ada.lookIfAsked("pending-edit")
	ada.press("Save")
	second.waitsWith("first,third")
	second.composes("", "")

	ada.pressOn("third", "Edit")
	ada.draft("third, at last")
	serveAgain()
	ada.shows("first", "third")
	ada.until(storedTarget + ".index > 0")
	ada.press("Save")
	second.shows("first", "third, at last")
	ada.until("texts('article > small').join() === 'edited'")
}

// A text that may have reached a server offers no Edit, and a correction that was begun before does not change it.
func TestTextThatHasLeftIsNotCorrected(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1)
	serveAgain := c.serveAlone()
	ada := pane{open(t, c.url).signUp("ada"), "#talk"}
	c.goesOffline(ada.tab, "#general")
	ada.say("old")
	ada.pressOn("old", "Edit")
	ada.is(`((send) => WebSocket.prototype.send = function (frame) {
		if (window.isHealed || !frame.includes('"send"')) send.call(this, frame);
	})(WebSocket.prototype.send)`)
	serveAgain()
	ada.until("texts('#pending footer').join() === 'Sending…Delete'")
	ada.say("new")
	ada.sees("#toast", "Not saved")
	ada.waitsWith("old")
	ada.is("window.isHealed = true")
	ada.sees("#toast", "has already been sent")
	ada.composes("new", "Editing")
	ada.press("Save")
	ada.shows("new")

	// A server applies a text after its writer has deleted it, and the answer is lost.
	ada.outboxIsEmpty()
	ada.is(`((send) => WebSocket.prototype.send = function (frame) {
		if (frame.includes('"send"')) window.deliver = () => send.call(this, frame.replace(/"id":\d+/g, '"id":999999'));
		else if (!window.holdsVoid || !frame.includes('"void"')) send.call(this, frame);
	})(WebSocket.prototype.send), window.holdsVoid = true`)
	ada.say("regretted")
	ada.until("window.deliver")
	ada.pressOn("regretted", "Delete")
	ada.clickAmong("dialog button", "Delete")
	ada.sees("#pending footer", "Deleting…")
	ada.is("deliver(), true")
	ada.sees(".body", "regretted")
	ada.is("window.holdsVoid = false, true")
	ada.sees("#toast", "has already been sent")
	ada.outboxIsEmpty()
	ada.shows("new", "regretted")
}

// Deleted pending messages stay deleted after a reload, whether or not the browser had tried to send them.
func TestWithdrawalSurvivesAReload(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1)
	ada, _ := open(t, c.url).signUp("ada").roomAndThread()
	ada.say("first")
	ada.shows("first")
	ada.outboxIsEmpty()
	ada.is(`((send) => WebSocket.prototype.send = function (frame) {
		if (/"(send|void)"/.test(frame)) window.wasLost = true;
		else send.call(this, frame);
	})(WebSocket.prototype.send), true`)
	for _, text := range []string{"attempted", "queued", "kept"} {
		ada.say(text)
	}
	ada.until("window.wasLost")
	for _, text := range []string{"queued", "attempted"} {
		ada.pressOn(text, "Delete")
		ada.clickAmong("dialog button", "Delete")
		ada.seesNo("dialog[open]")
	}
	ada.sees("#pending footer", "Deleting…")
	ada.reloadAnew()
	ada.outboxIsEmpty()
	ada.shows("first", "kept")
}

// Up and the jump button lead to a failed text only where that is meant. A correction follows a text that is sent
// again, and keeps no copy of it once it is deleted.
func TestFailedTextIsFoundAndCorrected(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1)
	bob := c.named("bob", "Bob Berg")
	ada := pane{open(t, c.url).signUp("ada"), "#talk"}
	bob.createRoom("#ops", "ada")
	ada.say("early")
	ada.shows("early")
	ada.outboxIsEmpty()
	// refuse has the next text fail for a reason that does not last.
	const refuse = `((attempt) => {
		Outbox.attempt = (box, ...rest) => {
			if (!box.lines[0]?.text) return attempt(box, ...rest);
			Outbox.attempt = attempt;
			box.failed.push({ ...box.lines.shift(), code: 'E_TOO_LARGE' });
			return null;
		};
	})(Outbox.attempt), true`
	ada.is(refuse)
	ada.act("early", "Edit")
	ada.say("earlier")
	ada.sees(".messages .failed", "earlier")
	bob.fill("#general", 40)
	ada.sees(".body", "message 40")
	ada.scrollsUp(300)
	ada.click("Jump to unsent messages")
	ada.until("document.activeElement.querySelector('.body').textContent === 'early'")
	ada.click("Jump to latest")

	ada.is(refuse)
	ada.say("red secret")
	ada.sees("#pending .failed", "red secret")
	ada.do(chromedp.KeyEvent(kb.ArrowUp))
	ada.composes("red secret", "Editing")
	ada.press("Cancel")
	ada.say("newer")
	ada.sees(".body", "newer")
	ada.do(chromedp.KeyEvent(kb.ArrowUp))
	ada.composes("newer", "Editing")
	ada.press("Cancel")

	ada.pressOn("red secret", "Edit")
	ada.draft("corrected")
	ada.pressOn("red secret", "Resend")
	ada.sees("#toast", "Saving now edits it")
	ada.press("Save")
	ada.sees(".body", "corrected")

	ada.is(refuse)
	ada.say("other secret")
	ada.pressOn("other secret", "Edit")
	ada.openConversation("#ops")
	ada.is(`await import('/net/sender.js').then(async ({ readBox, resend }) => resend((await readBox()).failed.at(-1).id)), true`)
	ada.hasReceiptOf("other secret")
	ada.is(`await import('/net/sender.js').then(async ({ readBox, run }) => {
		const { conversation, seq } = (await readBox()).receipts.at(-1);
		return run({ unsend: { in: { id: conversation }, seq } });
	}), true`)
	ada.hasNoCopyOf("other secret")
}

// The writer hears whom a text has not reached, and that another has failed, when they are sent: after a reload, and
// from elsewhere.
func TestWriterIsToldWhenTextIsSent(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1)
	serveAgain := c.serveAlone()
	bob := c.named("bob", "Bob Berg")
	c.named("nora", "Nora Vik")
	ada := pane{open(t, c.url).signUp("ada"), "#talk"}
	bob.createRoom("#ops", "ada")
	bob.createRoom("#old", "ada")
	ada.sees("#rooms", "old")
	c.goesOffline(ada.tab, "#old")
	ada.openConversation("#old")
	ada.say("too late")
	ada.openConversation("#ops")
	ada.say("@bob, please")
	ada.pressOn("@Bob Berg, please", "Edit")
	ada.say("@nora and @nobody, please")
	ada.composes("", "")
	ada.openConversation("#general")
	ada.reloadAnew()
	ada.is(`window.toasts = [], new MutationObserver(() => toasts.push(texts('#toast')[0])).observe(document.getElementById('toast'),
		{ childList: true }), true`)
	unseen := c.serveUnseen()
	bob.do(chat.ChangeRoom{Op: chat.ArchiveRoom, Room: chat.Where{Name: "#old"}})
	unseen.Interrupt()
	serveAgain()
	for _, told := range []string{"Not sent to #old", "@nobody did not notify anyone", "Nora Vik is not"} {
		ada.until("toasts.join().includes($[0])", told)
	}
	ada.sees("#rooms a", "1 not sent")
	ada.click("Not sent to #old")
	ada.sees("#pending .failed", "too late")
	ada.look("pending-failed")
	ada.openConversation("#ops")
	ada.sees(".absent", "Nora Vik is not in this room")
	ada.until("!(await (await import('/net/sender.js')).readBox()).receipts.some((r) => 'untold' in r)")
}
