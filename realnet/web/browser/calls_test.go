//go:build slow || nightly

package browser

import (
	"fmt"
	"math"
	"regexp"
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/testing/tier"
	"parley/realnet/realnettest"
)

// No test follows a meeting link, and the address is reserved for examples.
const callPattern = "https://meet.example.test/team-{id}"

// recordNewTabs makes a tab record the URLs that it would open.
const recordNewTabs = "window.opened = [], window.open = (url) => (opened.push(url), {})"

func callText(n int) string {
	return fmt.Sprintf("Join the call: https://meet.example.test/team-%032x", n)
}

const ringForever = "window.setTimeout = ((later) => (f, ms, ...rest) => ms === 30000 ? 0 : later(f, ms, ...rest))(setTimeout)"

// recordTunes counts the notification sounds and ringtones that a tab plays, by their first note. It also presses a
// key, because a browser plays sound only after an interaction.
func (p *tab) recordTunes() *tab {
	p.t.Helper()
	p.sees("#title", "")
	p.until(`window.notes = [], OscillatorNode.prototype.start = function (at) {
		notes.push(this.frequency.value);
		AudioScheduledSourceNode.prototype.start.call(this, at);
	}, await (await import('/chat/on_demand.js')).notifying()`)
	p.keys("x\b")
	return p
}

func (p *tab) chimes() int { return value[int](p, "notes.filter((hertz) => hertz === 880).length") }

func (p *tab) hasRung() bool { return value[bool](p, "notes.includes(523)") }

// Calls are hidden until an administrator configures them. Each call has a new link, which other clients see as text.
func TestCalls(t *testing.T) {
	tier.Nightly(t, "page")
	c, ada := startTeam(t, 1)
	bob := c.person(chat.Signup{Name: "bob"})
	ada.write("textarea", "/")
	ada.sees("[role=option]", "/remind")
	ada.is("!texts('[role=option]').join().includes('/call') && !all('#call').length")
	ada.write("textarea", " ")

	ada.clicks("Administration")
	ada.clickAmong(".tabs a", "Settings")
	ada.click("Meeting link")
	ada.submit("value", "http://meet.example.test/{id}")
	ada.sees(".error", "Enter a URL like")
	ada.submit("value", callPattern)
	ada.sees(".value", callPattern)
	ada.until(recordNewTabs)
	ada.clicks("Close", "Start a call")
	ada.sees("dialog h2", "Start a call in #general?")
	ada.look("call-question")
	ada.clicks("Cancel", "Start a call", "Start call")
	ada.until("opened.length === 1")
	ada.say("/huddle")
	ada.click("Use /call")
	ada.hasDraft("/call ")
	ada.keys("\r")
	ada.click("Start call")
	bob.say("#general", "Join the call: https://elsewhere.example.test/team-"+fmt.Sprintf("%032x", 1))
	ada.sees(".body", "elsewhere")
	ada.until("all('.call').length === 2")
	links := value[[]string](ada, "all('.call a').map((a) => a.href)")
	ada.is("opened.join() === $[0].join()", links)
	history, err := bob.Ask(t.Context(), replica.History{With: chat.General, Latest: true, Limit: 10}, false)
	check(t, err)
	isLink := regexp.MustCompile(`^https://meet\.example\.test/team-[0-9a-f]{32}$`).MatchString
	if text := fmt.Sprint(history.Thread.Messages); links[0] == links[1] || !isLink(links[0]) ||
		!regexp.MustCompile("Join the call: "+regexp.QuoteMeta(links[1])).MatchString(text) {
		t.Errorf("the cards lead to %q, and another client reads %s", links, text)
	}

	// A call in a DM appears in all tabs and rings in one.
	second := ada.another(c.url).recordTunes()
	ada.recordTunes().until(ringForever)
	second.until(ringForever)
	bob.say("ada", callText(1))
	ada.sees("#ringing", "bob is calling")
	second.sees("#ringing", "bob is calling")
	realnettest.Until(t, "a tab to ring", func() bool { return ada.hasRung() || second.hasRung() })
	ada.look("calls")
	second.clickAmong("#ringing button", "Dismiss")
	ada.seesNo("#ringing *")
	if ada.hasRung() && second.hasRung() {
		t.Error("both tabs rang")
	}

	// Reading the DM on another device doesn't answer a call, but dismissing it does, even behind an unread message.
	phone := open(t, c.url).signIn("ada", password).recordTunes()
	phone.until(ringForever)
	phone.sees(".body", "elsewhere")
	read := bob.say("ada", callText(6))
	phone.sees("#ringing", "bob is calling")
	c.person(chat.Login{Name: "ada"}).do(chat.MarkRead{In: chat.Where{ID: read.Conversation}, Seq: read.Seq})
	bob.say("#general", "after the read mark")
	phone.sees(".body", "after the read mark")
	phone.sees("#ringing", "bob is calling")
	phone.clickAmong("#ringing button", "Dismiss")
	ada.seesNo("#ringing *")
	bob.say("ada", "unread")
	bob.say("ada", callText(7))
	ada.sees("#ringing", "bob is calling")
	phone.clickAmong("#ringing button", "Dismiss")
	ada.seesNo("#ringing *")

	call := bob.say("ada", callText(2))
	ada.sees("#ringing", "is calling")
	bob.takeBack(call)
	ada.seesNo("#ringing *")

	// Neither a room nor a muted DM rings. The last call shows that the earlier ones have been handled.
	ada.chooseFor("bob", "Mute")
	ada.until(`window.callers = [], new MutationObserver(() => callers.push(texts('#ringing b').join()))
		.observe(document.getElementById('ringing'), { childList: true }), true`)
	bob.say("ada", callText(3))
	bob.say("#general", callText(4))
	c.person(chat.Signup{Name: "cy"}).say("ada", callText(5))
	ada.until("callers.join() === 'cy'")

	c.give(chat.Set{Name: "call-url"})
	ada.seesNo("#call, article .call")
}

// A call can be answered while a dialog is open, even if another dialog replaces it or opens later.
func TestCallRingsAboveDialogs(t *testing.T) {
	tier.Nightly(t, "page")
	c, ada := startTeam(t, 1)
	c.give(chat.Set{Name: "call-url", Value: callPattern})
	bob := c.person(chat.Signup{Name: "bob"})
	ada.recordTunes().until(ringForever)
	const isReachable = `((link) => (({ x, y }) => document.elementFromPoint(x + 9, y + 9) === link)(link.getBoundingClientRect()))
		(all('#ringing a.join')[0])`
	ada.until("document.querySelector('#call:not([hidden])')")
	ada.click("Settings")
	ada.sees("dialog button", "Notifications")
	bob.say("ada", callText(1))
	ada.until(isReachable)
	ada.look("call-above-dialog")
	for _, label := range []string{"Notifications", "Close", "Search"} {
		ada.click(label)
		ada.until(isReachable)
	}
	ada.tabTo("Dismiss")
	ada.keys("\r")
	ada.seesNo("#ringing *")
	ada.hasFocusOn("dialog[open] *")
}

// A call that cannot be posted promptly is never posted, and one that arrives late doesn't ring.
func TestCallIsPromptOrCancelled(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1)
	c.give(chat.Set{Name: "call-url", Value: callPattern})
	serveAgain := c.serveAlone()
	ada := open(t, c.url).signUp("ada")
	bob := c.person(chat.Signup{Name: "bob"})
	bob.say("ada", "hello")
	ada.openConversation("bob")
	ada.recordTunes().until(recordNewTabs)
	ada.say("/call ")
	ada.until("all('article .call').length === 1 && opened.length === 1") // a DM needs no confirmation
	ada.allAnswered()

	// Only the server's clock can make a call stale.
	const rings = `await (await importFile('parts/notifications/ring.js')).ring({ body: $[0], name: 'bob', date: $[1] })`
	ada.is("!"+rings, callText(1), time.Now().Add(-time.Minute).UnixMilli())
	ada.until("window.realNow = Date.now, Date.now = () => realNow() + 300000")
	ada.is(rings, callText(2), time.Now().UnixMilli())
	ada.until("Date.now = realNow")
	ada.click("Dismiss")

	c.Interrupt()
	ada.say("/call ")
	ada.until("/cancelled|offline/.test(texts('#toast'))")
	ada.until("(await import('/net/outage.js')).outage()")
	ada.say("/call ")
	ada.sees("#toast", "cannot start a call while offline")
	serveAgain()
	ada.say("back")
	ada.sees(".body", "back")
	ada.is("all('article .call').length === 1 && !all('.pending .failed').length")
}

// The sound is off by default. One tab plays it, and only for messages that would notify the user.
func TestNotificationSound(t *testing.T) {
	tier.Nightly(t, "page")
	c, ada := startTeam(t, 1)
	bob := c.person(chat.Signup{Name: "bob"})
	own := c.person(chat.Login{Name: "ada"})
	for _, room := range []string{"#muted", "#ops"} {
		own.createRoom(room, "bob")
	}
	own.do(chat.SetNotifyLevel{In: chat.Where{Name: "#muted"}, Level: chat.NotifyNothing})
	second := ada.another(c.url).recordTunes()
	ada.recordTunes()
	arrives := func(to, text, sign string) {
		t.Helper()
		bob.say(to, text)
		for _, p := range []*tab{ada, second} {
			p.sees(".lists a", sign)
		}
	}
	arrives("ada", "while it is off", "1 unread")
	ada.clicks("Settings", "Notifications", "Play a sound")
	ada.until("notes.splice(0).length === 2") // the sample
	ada.look("sound")
	ada.click("Close")

	arrives("#ops", "no mention", "#ops, 1 unread")
	arrives("#muted", "@ada muted", "#muted, muted, 1 mention")
	for _, quiet := range []chat.NotifySettings{{PausedUntil: math.MaxInt64 >> 10}, {QuietDays: 127, Zone: "UTC"}} {
		own.do(chat.SetNotify{Parts: chat.NotifyPause | chat.NotifyQuiet, Settings: quiet})
		arrives("ada", "while it is quiet", fmt.Sprint(2+min(quiet.QuietDays, 1), " unread"))
		for _, p := range []*tab{ada, second} {
			p.until(askCluster) // the tab has read the settings, and handled the message
		}
	}
	own.do(chat.SetNotify{Parts: chat.NotifyQuiet, Settings: chat.NotifySettings{QuietDays: chat.NoQuietDays}})
	last := bob.say("#ops", "@ada now")
	realnettest.Until(t, "a sound", func() bool { return ada.chimes()+second.chimes() > 0 })
	const claims = "(await navigator.locks.query()).held.map((lock) => lock.name).filter((name) => /sound \\d/.test(name))"
	ada.until(claims + ".length > 0 && !(await navigator.locks.query()).held.some((lock) => /burst/.test(lock.name))")
	if n, held := ada.chimes()+second.chimes(), value[[]string](ada, claims); n != 1 || len(held) != 1 {
		t.Errorf("%d sounds for the messages %q, want one for message %d of #ops", n, held, last.Seq)
	}
}
