//go:build slow || nightly

package browser

import (
	"fmt"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/testing/tier"
	"parley/realnet/realnettest"
)

var general = chat.Where{Name: "#general"}

// reactionsAre waits for exactly these buttons. The user's own have a star in front.
func (p *tab) reactionsAre(want string) {
	p.t.Helper()
	p.until("all('.reactions [aria-pressed]').map((b) => (b.ariaPressed === 'true' ? '*' : '') + b.textContent).join('|') === $[0]", want)
}

// outboxIsEmpty waits until all earlier commands of the page are decided.
func (p *tab) outboxIsEmpty() {
	p.t.Helper()
	p.until("(await (await import('/net/sender.js')).run({markRead: {in: {name: '#general'}, seq: 0}})).class")
}

// A reaction shows at once and counts once, also if the leader is killed under it, and if it waits for a majority
// through a reload. Typing shows in its own conversation until the message comes.
func TestReactionsAcrossKilledLeader(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 3)
	ada := open(t, c.url).signUp("ada")
	bob := open(t, c.url).signUp("bob")
	// The six seconds of typing end when the test calls expire.
	bob.until("(f => window.setTimeout = (g, ms, ...more) => f(g, ms === 6000 ? (window.expire = () => g(...more), 1e9) : ms, ...more))(setTimeout.bind(window))")
	types := func() {
		t.Helper()
		realnettest.Until(t, "bob to see that ada types", func() bool { // the news of it may be lost
			ada.write("textarea", "Ship it")
			return value[bool](bob, "texts('.typing').includes('ada is typing…')")
		})
	}
	types()
	ada.keys("\r")
	bob.shows("Ship it")
	bob.until("texts('.typing').join('') === ''")
	ada.shows("Ship it")
	types()
	bob.is("expire(), texts('.typing').join('') === ''")

	ada.until("all('article')[0].focus(), all('.quick')[0].click(), true")
	bob.reactionsAre("👍 1 ada")
	leader := c.leader()
	bob.click("👍 1")
	c.kill(leader)
	bob.outboxIsEmpty()
	ada.reactionsAre("*👍 2 You and bob")

	c.kill(leader%3 + 1)
	ada.click("👍 2")
	ada.reactionsAre("👍 1 bob")
	ada.until("all('article')[0].focus(), all('.actions button').at(-1).click(), all('.quick').find((b) => b.textContent === '👀').click(), true")
	ada.reactionsAre("👍 1 bob|*👀 1 You")
	ada.until("(await (await import('/net/sender.js')).unsentTexts())") // the transactions before it are on the disk
	ada.hasKept()
	ada.beginReload()
	ada.until(hasReloaded)
	c.restart(leader)
	bob.reactionsAre("*👍 1 You|👀 1 ada")
	ada.reactionsAre("👍 1 bob|*👀 1 You")
}

// Reacting, the picker and pins need no mouse, and no room at 360 pixels. Names stay text.
func TestReactionsByKeysAndByFinger(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1)
	run(t, program(t, "parleyd"), "set", "max-reactions", "4", "--data", c.dir(1))
	bob := c.named("bob", markup)
	ada := pane{open(t, c.url).signUp("ada"), "#talk"}
	bob.say("#general", "the line above")
	plan := bob.say("#general", "the plan")
	bob.do(chat.React{In: general, Seq: plan.Seq, Emoji: "\u2764"})
	ada.reactionsAre("❤️ 1 " + markup)
	ada.is("!performance.getEntriesByType('resource').some((e) => e.name.endsWith('/emoji.json'))")

	ada.do(chromedp.KeyEvent("\t", chromedp.KeyModifiers(kb.ModifierShift)))
	ada.is("document.activeElement.matches('article')") // no control of a message is in the way
	ada.tabTo("❤️")
	ada.keys(" ")
	ada.reactionsAre("*❤️ 2 You and " + markup)
	ada.outboxIsEmpty()
	ada.is("document.activeElement.matches('.reactions [aria-pressed=true]')")
	pick := func() {
		t.Helper()
		ada.tabTo("Add a reaction")
		ada.keys("\r")
		ada.sees(".picker h3", "Smileys")
	}
	pick()
	ada.sees(".picker h3", "Flags")
	const sections = "Recent❤️,Smileys😀,People👋,Animals and nature🐵,Food and drink🍇,Travel and places🌍,Activities🎃,Objects👓,Symbols🏧,Flags🏁"
	if got := value[string](
		ada.tab, "all('.picker section').map((s) => s.firstChild.textContent + s.querySelector('button').value).join()",
	); got != sections {
		t.Errorf("the sections and their first emoji are\n%s, want\n%s", got, sections)
	}
	ada.lookIfAsked("picker")
	ada.until("all('.picker input')[0].focus(), true")
	ada.keys(kb.ArrowDown + kb.ArrowDown + kb.ArrowRight + kb.ArrowDown)
	ada.is("document.activeElement === all('.picker section')[1].querySelectorAll('button')[9]")
	ada.keys("tada\r")
	ada.reactionsAre("*❤️ 2 You and " + markup + "|*🎉 1 You")
	pick()
	ada.receiveLateClose()
	ada.keys(kb.Escape)
	ada.until("document.activeElement.closest('article')")
	pick()
	ada.keys("\t\t\t" + kb.ArrowDown)
	ada.until("all('.picker section')[2].querySelector('button').value === '👋🏻'")
	ada.is("['🧑‍🤝‍🧑', '👯', '👩🏻‍💻'].every((e) => all('.picker button').some((b) => b.value.replace('\\ufe0f', '') === e))")
	ada.write(".picker input", "thumbs up")
	ada.keys("\r")
	ada.sees(".reactions", "👍🏻 1")
	ada.is("document.activeElement.closest('article')")
	ada.tabTo("More actions")
	ada.keys("\r")
	ada.tabTo("Pin")
	ada.keys("\r")
	ada.sees(".pinned", "Pinned by you")

	ada.becomePhone()
	now := value[float64](ada.tab, "Date.now() / 1000")
	tap := func(css, text string) {
		t.Helper()
		now++
		ada.tap(ada.middleAtRest("all($[0]).find((e) => e.textContent.includes($[1]))", css, text), now)
	}
	tap(".body", "the plan")
	ada.sees(".sheet li", "You and "+markup)
	ada.is("all('.sheet button').every((b) => b.offsetHeight >= 44) && document.querySelector('dialog').getBoundingClientRect().bottom === innerHeight")
	tap(".quicks button", "Add a reaction")
	tap(".picker .grid button", "😀")
	ada.sees(".reactions", "😀 1")
	ada.seesNo(".actions")
	tap(".body", "the plan")
	tap(".quicks button", "Add a reaction")
	tap(".picker .grid button", "😃")
	ada.sees("#toast", "max-reactions")
	tap(".reactions button", "🎉")
	ada.reactionsAre("*❤️ 2 You and " + markup + "|*👍🏻 1 You|*😀 1 You")

	tap("#details", "")
	tap(".shortcuts button", "Pinned messages")
	ada.sees(".listed", markup)
	ada.is("!document.querySelector('body script, img[src=x]') && all('.listed li').length === 1")
	bob.do(chat.Unsend{In: general, Seq: plan.Seq})
	ada.sees(".hint", "No pinned messages")
	ada.click("Close")
	ada.seesNo(".reactions, .pinned")
}

// A busy room, its lists and its sheet fit into 360 pixels, have enough contrast, and name their controls.
func TestActivityLooks(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1)
	bob := c.named("bob", "Bob Okafor")
	zoe := c.named("zoe", "Zoë Müller")
	ada := pane{open(t, c.url).signUp("ada"), "#talk"}
	plan := bob.say("#general",
		"*Release 2.4* is on staging :tada: @channel\n- run `migrate --dry-run`\n- read [the notes](https://example.com/2.4)")
	question := zoe.say("#general", "@ada does it need ~downtime~ _any_ downtime? @bob says no, see #general")
	bob.do(chat.Pin{In: general, Seq: plan.Seq})
	for i, emoji := range []string{"🎉", "🚀", "👍🏽", "🇩🇪", "👀"} {
		zoe.do(chat.React{In: general, Seq: plan.Seq, Emoji: emoji})
		if i < 2 {
			bob.do(chat.React{In: general, Seq: plan.Seq, Emoji: emoji})
		}
	}
	for i, p := range []person{bob, zoe} {
		p.do(chat.Send{To: "#general", Body: fmt.Sprint("It takes ", 4+i, " minutes."), ReplyTo: question.Seq,
			Placement: chat.InThread + chat.Placement(i)})
	}
	zoe.say("#general", "> about 4 min\nThat fits into the coffee break.")
	ada.click("🚀 2")
	ada.sees(".body", "coffee")
	ada.sees(".replies", "1 new") // she has read the other reply in the room
	ada.focusOn("@ada does it need downtime any downtime? @Bob Okafor says no, see #general")
	// the news of it may be lost, and lasts only seconds
	realnettest.Until(t, "ada to see that Zoë types", func() bool {
		_, err := zoe.Ask(t.Context(), replica.Typing{In: general}, false)
		check(t, err)
		return value[bool](ada.tab, "texts('.typing').includes('Zoë Müller is typing…')")
	})
	ada.look("activity")
	ada.lookBehind("mentions", "Release 2.4", "Mentions")
	ada.lookBehind("pins", "Unpin", "Pinned messages")
	ada.becomePhone()
	ada.until("all('article')[0].click(), true")
	ada.lookBehind("sheet", "Reply in thread")
}
