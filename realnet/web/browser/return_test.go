//go:build slow || nightly

package browser

import (
	"fmt"
	"testing"

	"github.com/chromedp/cdproto/page"

	"parley/core/chat"
	"parley/internal/testing/tier"
)

// heldFrames keeps back what the page sends, until a test passes it on. Probes pass, so that the page keeps its socket.
// It also notes each request that the page waits for, and whether it began before the modules ran. What start.js began
// lasts, however slow the machine is.
const heldFrames = `Object.assign(window, { held: [], requests: [], answers: '' });
((usualFetch, later, note) => {
	window.setTimeout = (f, ms, ...rest) => later(f, document.currentScript ? 1e6 : ms, ...rest);
	window.fetch = (url, options) => (String(url).endsWith('/api/session') && note('session'), usualFetch(url, options));
	window.WebSocket = class extends WebSocket {
		constructor(url) { super(url); note('socket'); this.addEventListener('message', ({ data }) => { answers += data; }); }
		send(text) { if (text.includes('"id":0')) super.send(text); else held.push({ text, send: () => super.send(text) }); }
	};
})(fetch, setTimeout, (what) => requests.push((document.currentScript ? 'early ' : 'late ') + what));`

// returnTo opens another tab, whose frames are held.
func (p *tab) returnTo(url string) *tab {
	q := p.another("about:blank")
	devtools(q, page.AddScriptToEvaluateOnNewDocument, `{"source":%q}`, heldFrames)
	check(p.t, q.window.navigate(url))
	return q
}

// roundTrip waits until a held frame has the word. It then passes on all that are held, but those with
// one of the other words.
func (p *tab) roundTrip(word string, except ...string) {
	p.t.Helper()
	p.until("held.some((f) => f.text.includes($[0])) && (held = held.filter((f) => $[1]?.some((w) => f.text.includes(w)) || f.send()))",
		word, except)
}

// A return visit shows its messages after two round trips, and the first of them runs while the scripts load.
// A tap on a notification needs no more, and neither does a draft in a thread.
func TestReturnVisitTakesTwoRoundTrips(t *testing.T) {
	c := startCluster(t, 1)
	url := c.pageOf(1)
	ada := open(t, url).signUp("ada")
	bob := c.person(chat.Signup{Name: "bob"})
	root := bob.say("#general", "a question")
	reply := bob.do(chat.Send{To: "#general", Body: "an answer", ReplyTo: root.Seq, Placement: chat.InThread})
	ada.visit("#/c/%d/t/%d", root.Conversation, root.Seq)
	pane{ada, "#thread"}.draft("a draft")
	ada.hasKept()
	tap := fmt.Sprintf("/?account=%d#/c/%d", ada.uid(), root.Conversation)
	check(t, ada.window.navigate("about:blank"))
	for address, text := range map[string]string{
		"/": "a question", fmt.Sprint(tap, "/", root.Seq): "a question",
		fmt.Sprint(tap, "/t/", root.Seq, "/", reply.Seq): "an answer",
	} {
		p := ada.returnTo(url + address)
		p.roundTrip("whoami")
		p.sees(".body", text)
		p.is("requests.slice(0, 2).join() === 'early session,early socket' && !requests.includes('late socket') && !Start.early.session")
		p.is("document.querySelectorAll('[integrity]:not([href*=parts])').length <= 7")
		// An export of shared.js hides a global of the same name from all its modules. None uses the browser's confirm.
		p.is("Object.keys(await import('/lib/dom.js')).filter((name) => Object.hasOwn(window, name)).join() === 'confirm'")
		check(t, p.window.navigate("about:blank"))
	}
}

// A visit that opens far from the end needs no third round trip either. A text that is taken back after the early
// answer is never shown.
func TestReturnVisitAsksForMessagesEarly(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1)
	url := c.pageOf(1)
	ada := open(t, url).signUp("ada")
	bob := c.person(chat.Signup{Name: "bob"})
	ada.click("Settings") // so she reads nothing
	ada.sees("button", "Sign out")
	last := bob.fill("#general", 80)
	ada.until("(await import('/lib/state.js')).state.open.last === $[0]", last.Seq)
	check(t, ada.window.navigate("about:blank"))
	p := ada.returnTo(url)
	p.roundTrip("whoami")
	p.sees(".new + article", "message 1")
	check(t, p.window.navigate("about:blank"))

	p = ada.returnTo(fmt.Sprintf("%s/#/c/%d/%d", url, last.Conversation, last.Seq-1))
	p.roundTrip("whoami", "listConversations", "history")
	p.isOnline(true)
	p.roundTrip("history", "listConversations")
	p.until("answers.includes('message 80') && answers.includes('message 60')")
	bob.takeBack(last)
	p.until("answers.includes('EVENT_KIND_EDIT')")
	p.until("held.splice(0).forEach((f) => f.send()), texts('.body').includes('message 79')")
	p.is("!texts('.body').includes('message 80')")
}

func (p *tab) uid() int { return value[int](p, "(await importFile('lib/state.js')).state.me.uid") }

// The answers to the first questions may come in any order. A list from before the feed is not used, and a device that
// is ended before a majority has confirmed it never gets online.
func TestReturnVisitChecksEarlyAnswers(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1)
	url := c.pageOf(1)
	ada := open(t, url).signUp("ada")
	bob := c.person(chat.Signup{Name: "bob"})
	ada.hasKept()

	p := ada.returnTo(url)
	p.roundTrip("whoami", "attaches")
	p.until("answers.includes('#general')")
	bob.say("ada", "in between")
	p.roundTrip("attaches")
	p.roundTrip("listConversations")
	p.sees("#people .unread", "bob")

	p = ada.returnTo(url)
	p.roundTrip("attaches", "whoami")
	bob.say("ada", "too early")
	p.until("answers.includes('too early') && answers.includes('#general')")
	c.give(chat.Suspend{Name: "ada"})
	p.roundTrip("whoami")
	p.sees("#signin", "Sign in")
	p.is("(await import('/lib/state.js')).state.firstIndex === 0")
}
