//go:build slow || nightly

package browser

import (
	"strings"
	"testing"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/chromedp"

	"parley/core/chat"
	"parley/internal/testing/tier"
)

var secret = chat.Where{Name: "#secret"}

// withSecret gives ada's page on a private room that she owns. Bob has made it.
func withSecret(t *testing.T, c *cluster) (ada *tab, bob person) {
	ada = open(t, c.url).signUp("ada")
	bob = c.person(chat.Signup{Name: "bob"})
	bob.do(chat.ChangeRoom{Op: chat.CreateRoom, Room: secret, Private: true})
	bob.do(chat.ChangeRoom{Op: chat.InviteMember, Room: secret, User: "ada"})
	bob.do(chat.ChangeRoom{Op: chat.SetMemberRole, Room: secret, User: "ada", Owner: true})
	ada.openConversation("#secret")
	return ada, bob
}

// becomePhone returns once the page has adapted to its new size.
func (p *tab) becomePhone() {
	p.t.Helper()
	p.do(chromedp.EmulateViewport(360, 740))
	devtools(p, emulation.SetTouchEmulationEnabled, `{"enabled":true}`)
	p.until("innerWidth === 360 && " + twoFrames)
}

// tap touches the screen at a time of the test's choice, in seconds, and waits for the click.
func (p *tab) tap(at []float64, second float64) {
	p.t.Helper()
	p.until("window.lifted = false, addEventListener('mouseup', () => setTimeout(() => { lifted = true; }), {once: true}), true")
	devtools(p, input.DispatchTouchEvent, `{"type":"touchStart","touchPoints":[{"x":%f,"y":%f}],"timestamp":%f}`,
		at[0], at[1], second)
	devtools(p, input.DispatchTouchEvent, `{"type":"touchEnd","touchPoints":[],"timestamp":%f}`, second+0.02)
	p.until("lifted")
}

// middleAtRest is where an element stands, once that has been the same for two frames.
func (p *tab) middleAtRest(element string, args ...any) []float64 {
	p.t.Helper()
	p.until(`await (async (middle) => (window.at = middle(), `+twoFrames+`, at.join() === middle().join()))
		(() => ((r) => [r.x + r.width / 2, r.y + r.height / 2])(`+element+`.getBoundingClientRect()))`, args...)
	return value[[]float64](p, "at")
}

// middleOf is where the last control with a label stands.
func (p *tab) middleOf(label string) []float64 {
	p.t.Helper()
	return p.middleAtRest("all('button').findLast((e) => e.textContent === $[0])", label)
}

func (p *tab) middleOfLast(css string) []float64 {
	p.t.Helper()
	return p.middleAtRest("all($[0]).at(-1)", css)
}

func (p *tab) is(expression string, args ...any) {
	p.t.Helper()
	if !value[bool](p, "Boolean(("+expression+"))", args...) {
		p.t.Fatalf("not true: %s %q. The page shows:\n%.2000s",
			expression, args, value[string](p, "document.body.innerText"))
	}
}

// A tap presses only what was there before it, and a held or composing Enter presses nothing.
func TestSlipsPressNothing(t *testing.T) {
	tier.Nightly(t, "page")
	ada, bob := withSecret(t, startCluster(t, 1))
	bob.fill("#secret", 3)
	ada.becomePhone()
	ada.sees(".body", "message 3")
	now := value[float64](ada, "Date.now() / 1000")
	text := ada.middleOfLast(".body")
	ada.tap(text, now) // opens the sheet, with an action under the finger
	ada.tap(text, now+0.2)
	ada.is("all('.sheet').length === 1")
	ada.tap(ada.middleOf("Quote"), now+1)
	ada.sees(".context", "message 3")

	ada.click("Details")
	ada.click("Options for bob")
	ada.until("all('button').findLast((e) => e.textContent === 'Remove').scrollIntoView({block: 'center'}), true")
	remove := ada.middleOf("Remove")
	ada.tap(remove, now+2)
	ada.sees("h2", "Remove bob from #secret?")
	answer := ada.middleOf("Remove")
	ada.until("all('.danger')[0].style.translate = `${$[0]}px ${$[1]}px`, all('.danger')[0].style.position = 'fixed'",
		remove[0]-answer[0], remove[1]-answer[1])
	ada.until("document.addEventListener('submit', () => { window.submitted = true; }), true")
	ada.tap(remove, now+2.2)
	ada.until("all('.danger')[0].focus(), true")
	devtools(ada, input.DispatchKeyEvent,
		`{"type":"keyDown","key":"Enter","text":"\r","windowsVirtualKeyCode":13,"autoRepeat":true}`)
	ada.is("!window.submitted")
	ada.tap(remove, now+4)
	ada.sees("h3", "1 member")

	ada.click("Add people")
	ada.sees(".rows", "bob")
	ada.keys("\r") // nobody is chosen yet
	ada.write("[name=name]", "bo")
	ada.until("texts('.rows .name').join() === 'bob'")
	devtools(ada, input.DispatchKeyEvent, `{"type":"keyDown","key":"Enter","text":"\r","windowsVirtualKeyCode":229}`)
	ada.is("all('[aria-busy]').length === 0 && texts('h2').join() === 'Add to #secret'")
	ada.keys("\r")
	ada.sees("h3", "2 members")
}

// The members of a private room see who comes and goes. The room does not become unread.
func TestPrivateRoomShowsItsChanges(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1)
	ada, bob := withSecret(t, c)
	ada.openConversation("#general")
	c.person(chat.Signup{Name: "eve"})
	for _, op := range []chat.RoomOp{chat.InviteMember, chat.RemoveMember, chat.LeaveRoom} {
		bob.do(chat.ChangeRoom{Op: op, Room: secret, User: "eve"})
	}
	bob.say("ada", "that is all")
	ada.sees("#people .badge", "1")
	ada.is("all('#rooms .badge').length === 0")
	ada.openConversation("#secret")
	ada.until("/^.bob added ada and eve .*,.bob removed eve .*,.bob left the room [^,]*$/.test(texts('.notice').join())")
}

// Back closes a dialog, then the list. What was closed in another way costs no step, in either direction.
func TestBackClosesLayers(t *testing.T) {
	tier.Nightly(t, "page")
	ada, _ := withSecret(t, startCluster(t, 1))
	ada.becomePhone()
	goes := func(step int, title string, layers int) {
		t.Helper()
		ada.until("history.go($[0]), true", step)
		ada.until("title.textContent === $[0] && document.querySelectorAll('.menu, dialog[open]').length === $[1]",
			title, layers)
	}
	ada.click("Conversations")
	ada.click("Settings")
	goes(-1, "#secret", 1)
	goes(-1, "#secret", 0)
	ada.click("Conversations")
	ada.click("Settings")
	ada.click("Close")
	goes(-1, "#secret", 0)
	ada.click("Details")
	ada.click("Close")
	ada.click("Conversations")
	ada.click("#secret")
	ada.seesNo(".menu")
	goes(-1, "#general", 0)
	ada.click("Conversations")
	ada.openConversation("#secret")
	goes(-1, "#general", 0)
	goes(1, "#secret", 0)
}

// Without a connection, dialogs about rooms say so at once. None opens or changes anything when it is back.
func TestDialogsAnswerWhileOffline(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1)
	again := c.serveAlone()
	ada, _ := withSecret(t, c)
	ada.click("Details")
	ada.sees("h3", "2 members")
	c.Interrupt()
	ada.until("document.getElementById('banner').textContent")
	ada.click("Make member")
	ada.click("Make member")
	ada.sees(".error", "You are offline")
	for _, label := range []string{"Find or create a room", "New message", "Details"} {
		ada.click("Close")
		ada.click(label)
		ada.sees(".error", "You are offline")
	}
	ada.click("Close")
	again()
	ada.say("back")
	ada.shows("back")
	ada.is("!document.querySelector('dialog[open]')")
	ada.click("Details")
	ada.until("texts('.rows small').join() === 'owner,owner'")
}

// Each line, quote and topic has its own direction, and turns nothing around that stands beside it.
func TestDirectionsStayInTheirTexts(t *testing.T) {
	tier.Nightly(t, "page")
	ada, bob := withSecret(t, startCluster(t, 1))
	ada.becomePhone()
	// x is where a character stands, the first of its kind within an element.
	ada.until(`window.x = (css, c) => {
		const walker = document.createTreeWalker([...document.querySelectorAll(css)].at(-1), NodeFilter.SHOW_TEXT), range = new Range();
		while (!walker.nextNode().data.includes(c));
		range.setStart(walker.currentNode, walker.currentNode.data.indexOf(c));
		range.setEnd(walker.currentNode, range.startOffset + 1);
		return range.getBoundingClientRect().x;
	}`)
	bob.do(chat.ChangeRoom{Op: chat.SetTopic, Room: secret, Topic: "אב!\u2069\u2069\u202e"})
	ada.sees(".notice", "אב")
	ada.sees("#topic", "אב")
	ada.is("x('.notice', '!') < x('.notice', 'א') && x('#topic', '!') < x('#topic', 'א') && x('.notice time', ':') < x('.notice time', 'M')")
	bob.say("#secret", "English.\n@ada אב `-v`!")
	ada.sees(".body", "English")
	ada.is("x('.body', 'E') < x('.body', '.') && x('.body', '!') < x('.body', 'א') && x('code', '-') < x('code', 'v')")
	ada.is("x('.body', 'א') < x('.body', '@') && x('.body', '@') < x('.body', 'd')")
	long := bob.say("#secret", "א"+strings.Repeat("ב", 198)+"👍👍")
	bob.do(chat.Send{To: "#secret", Body: "yes", ReplyTo: long.Seq})
	ada.sees(".quote", "א")
	ada.is("x('.quote', 'א') < innerWidth && texts('.quote')[0].endsWith('ב👍')")
}

// receiveLateClose gives the open dialog the close event of the previous one, which a browser can deliver that late.
func (p *tab) receiveLateClose() {
	p.t.Helper()
	p.until("document.querySelector('dialog[open]').dispatchEvent(new Event('close'))")
}
