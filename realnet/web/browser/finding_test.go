//go:build slow || nightly

package browser

import (
	"fmt"
	"testing"
	"time"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"parley/core/chat"
	"parley/internal/testing/tier"
)

// offers waits for exactly these options. The one that the focused field names as active has a star in front.
func (p *tab) offers(labels string) {
	p.t.Helper()
	p.until(`all('[role=option]').map((o) => (o.id === document.activeElement.getAttribute('aria-activedescendant') ? '*' : '')
		+ o.querySelector('bdi').textContent).join() === $[0]`, labels)
}

func (p *tab) openSwitcher() {
	p.t.Helper()
	p.seesNo(".switcher")
	p.do(chromedp.KeyEvent("k", chromedp.KeyModifiers(kb.ModifierCtrl)))
}

// lookIfAsked takes screenshots, for which -shots asks.
func (p *tab) lookIfAsked(scene string) {
	p.t.Helper()
	if *shots != "" {
		p.look(scene)
	}
}

// Ctrl+K jumps, also without a server, and searches with filters in the browser's time zone. Escape marks a
// conversation as read once it has nothing to close.
func TestSwitcherFiltersAndEscape(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1)
	again := c.serveAlone()
	ada := pane{open(t, c.url).signUp("ada"), "#talk"}
	bob := c.person(chat.Signup{Name: "bob"})
	bob.createRoom("#dev-ops", "ada")
	bob.createRoom("#bobsleigh")
	bob.say("#dev-ops", "the plan")
	bob.say("#bobsleigh", "another plan")
	ada.sees("#rooms .badge", "1")
	// Enter waits two seconds for a server's names. A busy machine may take longer.
	ada.until(
		"(later => window.setTimeout = (f, ms) => later(f, ms === 2000 ? 60000 : ms))(setTimeout.bind(window)) && true",
	)
	ada.openSwitcher()
	ada.keys("bob\r") // before the switcher is loaded, or a server has named anybody
	ada.sees("#title", "bob")
	ada.say("my plan")
	ada.shows("my plan")
	ada.openSwitcher()
	ada.offers("*dev-ops,general,bobsleigh,ada")
	ada.lookIfAsked("switcher")
	ada.keys("bo")
	ada.offers("*bob,bobsleigh,Search for “bo”")
	ada.keys(kb.ArrowUp + "\r")
	ada.sees(".results", "No messages found")
	ada.write("[name=words]", "dev")
	ada.offers("dev-ops,*Search for “dev”") // beside results, Enter searches again
	ada.do(chromedp.KeyEvent("k", chromedp.KeyModifiers(kb.ModifierCtrl)))
	ada.keys("dev-")
	ada.offers("*dev-ops,Search for “dev-”") // but after Ctrl+K it jumps
	ada.write("[name=words]", "#dev")
	ada.offers("*dev-ops,Search for “#dev”")
	ada.write("[name=words]", "plan from:b")
	ada.offers("bob")
	ada.keys("\tin:#dev-ops")
	ada.until("document.activeElement.value === 'plan from:@bob in:#dev-ops'")
	finds := func(typed, hits string) {
		t.Helper()
		ada.submit("words", typed)
		ada.findsInTheEnd("texts('.results .hint').join('') && texts('.hits a > bdi').join() === $[0]", hits)
	}
	finds("from:me", "my plan")
	finds("plan from:@bob in:#dev-ops", "the plan")
	ada.lookIfAsked("filters")
	// in one at least, today is not that of UTC
	for zone, hours := range map[string]int{"Etc/GMT-14": 14, "Etc/GMT+12": -12} {
		devtools(ada.tab, emulation.SetTimezoneOverride, `{"timezoneId":%q}`, zone)
		day := time.UnixMilli(bob.say("#general", "dated").Date).In(time.FixedZone(zone, hours*3600))
		finds(fmt.Sprintf("in:#dev-ops after:%s", day.AddDate(0, 0, 1).Format(time.DateOnly)), "")
		ada.submit("words", fmt.Sprintf("dated after:%s before:%s",
			day.AddDate(0, 0, -1).Format(time.DateOnly), day.AddDate(0, 0, 1).Format(time.DateOnly)))
		ada.findsInTheEnd("texts('.hits a > bdi').includes('dated')")
	}
	ada.submit("words", "before:lunch")
	ada.sees(".error", "is not a date")
	ada.lookIfAsked("wrong-filter")
	ada.click("Close")

	ada.openConversation("#dev-ops")
	ada.seesNo("[aria-current] .badge")
	ada.act("the plan", "Mark unread")
	ada.sees("[aria-current] .badge", "1")
	ada.act("the plan", "Quote")
	ada.keys("@")
	ada.offers("*bob,ada,here,channel,everyone")
	ada.keys(kb.Escape)
	ada.offers("")
	ada.composes("@", "Replying to bob")
	ada.keys(kb.Escape)
	ada.composes("@", "")
	ada.focusOn("the plan")
	ada.keys(kb.Escape)
	ada.openSwitcher()
	ada.keys(kb.Escape)
	ada.seesNo(".switcher")
	// behind all that the keys have sent
	ada.until("(await (await import('/net/sender.js')).run({markRead: {in: {name: '#dev-ops'}, seq: 0}})).class")
	ada.is("texts('[aria-current] .badge').join() === '1'")

	ada.hasKept()
	ada.openConversation("#general") // in #dev-ops, the new page would read the message again
	ada.reloadAndWait()
	ada.sees("#title", "#general")
	ada.openConversation("bob")
	bob.say("#dev-ops", "more")
	ada.sees("#rooms a", "#dev-ops, 2 unread")
	ada.until("all('.presence.online').length > 0")
	c.Interrupt()
	ada.isOnline(false)
	ada.until("all('.presence.online').length === 0") // the page no longer knows who is
	ada.openSwitcher()
	ada.keys("ops\r")
	ada.sees("#title", "#dev-ops")
	ada.keys(kb.Escape)
	again()
	ada.isOnline(true)
	ada.sees("#spoken", "Marked #dev-ops as read")
	ada.seesNo("[aria-current] .badge")
}

// On a phone, Back from a hit leads to the results, and Back from those to the conversation.
func TestBackReturnsToResults(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1)
	ada := open(t, c.url).signUp("ada")
	bob := c.person(chat.Signup{Name: "bob"})
	bob.createRoom("#ops", "ada")
	bob.say("#ops", "the plan")
	ada.becomePhone()
	ada.openSwitcher()
	ada.submit("words", "plans")
	ada.findsInTheEnd("texts('.hits mark').join() === 'plan'")
	ada.until("document.querySelector('.hits a').click(), true")
	ada.sees("#title", "#ops")
	ada.seesNo("dialog[open]")
	ada.until("history.back(), true")
	ada.until("document.activeElement.matches('dialog[open] .hits a')")
	ada.until("history.back(), true")
	ada.seesNo("dialog[open]")
	ada.sees("#title", "#general")
}

// The composer offers members first, rooms and emoji. That works with keys, and with a finger and a keyboard that only
// composes text.
func TestComposerOffersNames(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1)
	ada := pane{open(t, c.url).signUp("ada"), "#talk"}
	bob := c.person(chat.Signup{Name: "bob"})
	c.person(chat.Signup{Name: "bea"})
	bob.createRoom("#ops", "ada")
	bob.createRoom("#dev-ops")
	ada.openConversation("#ops")
	ada.keys("hi @b")
	ada.offers("*bob,bea")
	ada.lookIfAsked("mention")
	ada.keys(kb.ArrowDown + "\r#op")
	ada.offers("*ops,dev-ops")
	ada.keys("\t:tad")
	ada.offers("*:tada:,:stadium:")
	ada.keys("\r@bob")
	ada.offers("*bob")
	ada.keys("\r") // the name is whole
	ada.composes("", "")
	ada.until("(await (await import('/net/connection.js')).ask({history: {with: '#ops', latest: true, limit: 1}})).thread.messages[0].body === 'hi @bea #ops :tada: @bob'")
	for _, text := range []string{"me@b", "at 10:1", "`@b", "```\n#o", "https://a.example/@b"} {
		ada.draft("@b")
		ada.offers("*bob,bea")
		ada.draft(text)
		ada.offers("")
	}
	c.person(chat.Signup{Name: "cy"})
	c.person(chat.Signup{Name: "cyrus"})
	ada.draft("ask @Cy")
	ada.offers("*cy,cyrus")
	ada.keys("\r") // chooses, although the name is complete
	ada.composes("ask @cy ", "")
	c.person(chat.Signup{Name: "jimbob"})
	ada.draft("thanks @bob")
	ada.offers("*bob,jimbob")
	ada.keys("\r") // sends, because the other name matches only in the middle
	ada.sees(".body", "thanks @bob")
	bob.createRoom("#team-2", "ada")
	ada.sees("#rooms", "team-2")
	ada.draft("fixed in #2")
	ada.offers("team-2") // and not active, so Enter sends
	ada.draft("voici :")
	ada.sees("[role=option]", ":+1:")
	ada.lookIfAsked("emoji")
	ada.keys("\r")
	ada.sees(".body", "voici :")

	ada.becomePhone()
	ada.do(chromedp.EmulateViewport(360, 330, chromedp.EmulateTouch)) // what a keyboard leaves
	ada.draft("@")
	devtools(ada.tab, input.ImeSetComposition, `{"text":"be","selectionStart":2,"selectionEnd":2}`)
	ada.offers("*bea")
	ada.tap(value[[]float64](ada.tab,
		"((r) => [r.x + 40, r.y + r.height / 2])(all('[role=option]')[0].getBoundingClientRect())"),
		float64(time.Now().Unix()))
	ada.composes("@bea ", "")
	devtools(ada.tab, input.InsertText, `{"text":":s"}`)
	ada.until("document.activeElement.value === '@bea :s' && all('[role=option]').length === 8 && all('.options')[0].getBoundingClientRect().top >= 0")
	devtools(ada.tab, input.InsertText, `{"text":"mile"}`)
	ada.sees("[aria-selected=true]", ":smile:")
	devtools(ada.tab, input.DispatchKeyEvent, `{"type":"char","text":"\r"}`)
	ada.composes("@bea :smile: ", "")
	ada.click("Search")
	ada.keys("DEV")
	ada.offers("*dev-ops,Search for “DEV”")
}
