//go:build slow || nightly

package browser

import (
	"fmt"
	"math"
	"regexp"
	"testing"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/tier"
	"parley/realnet/realnettest"
)

// No test follows a meeting link, and the address is reserved for examples.
const callPattern = "https://meet.example.test/team-{id}"

func callText(n int) string {
	return fmt.Sprintf("Join the call: https://meet.example.test/team-%032x", n)
}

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
	ada.clicks("Close", "Start a call")
	ada.say("/call")
	bob.say("#general", "Join the call: https://elsewhere.example.test/team-"+fmt.Sprintf("%032x", 1))
	ada.sees(".body", "elsewhere")
	ada.until("all('.call').length === 2")
	links := value[[]string](ada, "all('.call a').map((a) => a.href)")
	history, err := bob.Ask(t.Context(), replica.History{With: chat.General, Latest: true, Limit: 10}, false)
	check(t, err)
	isLink := regexp.MustCompile(`^https://meet\.example\.test/team-[0-9a-f]{32}$`).MatchString
	if text := fmt.Sprint(history.Thread.Messages); links[0] == links[1] || !isLink(links[0]) ||
		!regexp.MustCompile("Join the call: "+regexp.QuoteMeta(links[1])).MatchString(text) {
		t.Errorf("the cards lead to %q, and another client reads %s", links, text)
	}

	// A call in a DM appears in all tabs and rings in one.
	second := ada.another(c.url).recordTunes()
	const ringForever = "window.setTimeout = ((later) => (f, ms, ...rest) => ms === 30000 ? 0 : later(f, ms, ...rest))(setTimeout)"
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
