//go:build slow || nightly

package browser

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chromedp/chromedp/kb"

	"parley/core/chat"
	"parley/internal/testing/tier"
)

// named signs somebody up with a display name.
func (c *cluster) named(name, displayName string) person {
	p := c.person(chat.Signup{Name: name})
	p.do(chat.SetProfile{Parts: chat.ProfileName, DisplayName: displayName})
	return p
}

func (p *tab) hasValue(field, text string) {
	p.t.Helper()
	p.until("all(`[name=${$[0]}]`)[0].value === $[1]", field, text)
}

// listsPeople waits until the dialog has exactly these people, in this order.
func (p *tab) listsPeople(labels ...any) {
	p.t.Helper()
	p.until("JSON.stringify(texts('.rows .person')) === JSON.stringify($ ?? [])", labels...)
}

// tabTo presses Tab until a control whose name has the label in it has the focus.
func (p *tab) tabTo(label string) {
	p.t.Helper()
	for range 40 {
		p.keys("\t")
		if value[bool](
			p, "((e) => e.matches('a, button, input') && (e.ariaLabel ?? e.textContent).includes($[0]))(document.activeElement)", label,
		) {
			return
		}
	}
	p.t.Fatalf("Tab does not reach %q", label)
}

// A full name becomes the display name. The form proposes an account name, another if that is taken, and
// asks if it cannot.
func TestSignUpWithAFullName(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1)
	c.person(chat.Signup{Name: "zoe.muller"})
	zoe := open(t, c.url)
	zoe.click("Sign in")
	zoe.submit("name", "Zoë Müller", "password", password)
	zoe.sees(".error", "account name, such as zoe.muller")
	zoe.click("Create an account")
	for typed, proposed := range map[string]string{"Łukasz O’Brien-Weiß": "lukasz.obrien-weiss", "  李 Wei! ": "wei",
		strings.Repeat("Abcd ", 9): "abcd.abcd.abcd.abcd.abcd.abcd.ab"} {
		zoe.write("[name=name]", typed)
		zoe.hasValue("account", proposed)
	}
	zoe.write("[name=name]", "zoe")
	zoe.seesNo("[name=account]")
	zoe.submit("name", "山田 花子", "password", password)
	zoe.until("document.activeElement.name === 'account' && !document.activeElement.value")
	zoe.sees("small", "account name in Latin letters")
	zoe.submit("name", "\u200eZoë  Müller")
	zoe.sees(".error", "zoe.muller is taken")
	zoe.hasValue("account", "zoe.muller2")
	zoe.look("signup-full-name")
	zoe.submit("account", "zoe")
	zoe.sees("#account", "Zoë Müller @zoe") // zoe.muller could be taken for her
	zoe.until("localStorage.name === 'zoe' && !localStorage['display name']")
}

// A label has the account's name exactly where a display name could be taken for somebody else. It follows a change.
func TestAlikeNamesShowTheAccount(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1)
	for i, displayName := range []string{"Grace Hopper", "Ольга Петрова", "山田 花子", "Zoë 🎉"} {
		c.named(fmt.Sprint("plain", i), displayName)
	}
	c.named("kim", "Kim")
	eve := c.named("eve", "Eve Adams")
	ada := open(t, c.url).signUp("ada")
	const withAccount = "((m) => m.everybody().map((p) => p.name).filter((n) => m.labelOf(n).endsWith(`(@${n})`)).join())(await import('/chat/people.js'))"
	for displayName, want := range map[string]string{
		"Eve": "", "Grace Harper": "", "Ольга Павлова": "",
		"grace  HÓPPER": "eve,plain0", "Ｇｒａｃｅ 𝐇opper": "eve,plain0", "Grace Hoрреr": "eve,plain0",
		"Grace\u200d Hopper.": "eve,plain0", "ольга петрова": "eve,plain1",
		"КІМ": "eve,kim", "Klrn": "eve,kim", "Ada": "eve", "SYSTEM": "eve", "ParIey": "eve", "ᴀᴅᴀ": "eve",
		"Bob @bob": "eve", "Bжb": "eve", "🎉": "eve",
		"Grace Hopper" + strings.Repeat("\u2003", 40) + "x": "eve",
	} {
		eve.do(chat.SetProfile{Parts: chat.ProfileName, DisplayName: displayName})
		value[any](ada, "(await import('/chat/people.js')).readDirectory()")
		if got := value[string](ada, withAccount+".split(',').sort().join()"); got != want {
			t.Errorf("with %q the accounts %q are shown, want %q", displayName, got, want)
		}
	}

	// Half a minute later the page asks about the people whom it shows, and about no others.
	eve.do(chat.SetProfile{Parts: chat.ProfileName, DisplayName: "Eve"})
	value[any](ada, "(await import('/chat/people.js')).readDirectory()")
	eve.say("ada", "hello")
	ada.sees("#people .person", "Eve")
	eve.do(chat.SetProfile{Parts: chat.ProfileName, DisplayName: "Eve Again"})
	ada.until(`((send, now) => {
		WebSocket.prototype.send = function (text) { window.asked ??= JSON.parse(text).calls?.[0].listPeople?.only; send.call(this, text); };
		performance.now = () => now.call(performance) + 25000;
		return document.dispatchEvent(new Event('visibilitychange'));
	})(WebSocket.prototype.send, performance.now)`)
	ada.sees("#people .person", "Eve Again")
	ada.is("asked.split(',').sort().join() === 'ada,eve'")

	// A list of people does not read a long directory again. It still finds a new account.
	value[any](ada,
		`(await import('/chat/people.js')).readDirectory(async () => ({ people: { list: Array.from({ length: 1000 }, (_, i) => ({ name: 'p' + i })) } }))`)
	c.person(chat.Signup{Name: "newcomer"})
	ada.click("Directory")
	ada.write("[name=name]", "newc")
	ada.listsPeople("newcomer")
	ada.is("(await import('/chat/people.js')).everybody().length >= 1000")
}

// What people say of themselves stays text, within its line, and in its own direction.
func TestProfileStaysText(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1)
	tall := "Z" + strings.Repeat("\u0301\u0316", 35)
	c.named("long", strings.Repeat("W", 80)).say("long", "a note")
	c.named("dana", "דנה כהן!").do(chat.SetProfile{Parts: chat.ProfileTitle | chat.ProfileStatus,
		Title: "מנהלת", Status: tall})
	c.named("twin", strings.Repeat("w", 80))
	c.named("grace", "Grace Hopper").do(chat.SetProfile{Parts: chat.ProfileTitle | chat.ProfileStatus,
		Title: "Compiler engineer", Status: "🌴 Away until Monday"})
	ada := open(t, c.url).signUp("ada")
	ada.clicks("Settings", "Edit profile")
	ada.submit("displayName", markup, "title", strings.Repeat("é", 81), "status", "\u202e"+markup)
	ada.sees(".error", "A title must be a single line of up to 80")
	ada.is("document.activeElement.name === 'title'")
	ada.look("profile-form")
	ada.submit("title", markup)
	ada.sees("#account", markup)

	ada.click("Directory")
	ada.sees("small", "5 people")
	ada.sees(".about small", markup+" · "+markup)
	ada.sees(".person", "www @twin")
	ada.look("directory")
	ada.becomePhone()
	ada.is("all('.person small').every((e) => e.getBoundingClientRect().right <= e.closest('.name').getBoundingClientRect().right + 1)")
	ada.is("new Set(all('.rows li').map((e) => e.offsetHeight)).size === 1")
	ada.is("((title, status) => title.offsetLeft < status.offsetLeft)(...all('#person-dana small bdi'))")
	ada.is("all('.rows bdi').every((e) => [e, e.parentNode].some((box) => getComputedStyle(box).overflowY === 'hidden'))")
	ada.submit("name", "compiler")
	ada.sees(".profile", "@grace · Member")
	ada.look("card")
	ada.click("Back")
	ada.listsPeople("Grace Hopper")
	ada.submit("name", "@ada")
	ada.until("texts('.profile bdi').filter((text) => text === $[0]).length === 3 && !document.querySelector('body script, img[src=x]')", markup)
	ada.sees(".profile", "online")
	ada.click("Back")
	ada.submit("name", "דנה")
	ada.sees(".status", tall)
	ada.look("card-hostile")
	ada.click("Message")
	ada.sees("#title", "דנה כהן!")
}

// With the keyboard alone, somebody chooses people and writes to them. The same people get the same
// group, and nine are the most.
func TestGroupByKeyboard(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1)
	bob := c.named("Bob", "Bob Stone")
	c.named("cy", "Çy Young")
	for i := range 7 {
		c.person(chat.Signup{Name: fmt.Sprint("extra", i)})
	}
	ada := open(t, c.url).signUp("ada")
	ada.tabTo("New message")
	ada.keys("\r")
	ada.sees("small", "10 people")
	ada.keys("young\r") // adds her, and does not open a DM that would receive the next name
	ada.sees(".chips", "Çy Young")
	ada.keys("extra,")
	ada.sees(".chips", "extra0")
	ada.keys(kb.Backspace + kb.ArrowDown + "\t ")
	ada.until("texts('.chips .person').join() === 'Çy Young,Bob Stone' && document.activeElement.checked")
	ada.look("new-group")
	ada.tabTo("Message 2 people")
	ada.keys("\r")
	ada.sees("#title", "Bob Stone, Çy Young")
	ada.until("document.activeElement.matches('textarea')")
	ada.keys("lunch?\r")
	ada.shows("lunch?")
	bob.say("cy,ada", "yes")
	ada.shows("lunch?", "yes")
	ada.until("texts('#people .name').join('|') === 'Bob Stone, Çy Young' && document.title.endsWith('Bob Stone, Çy Young · Parley')")
	ada.click("Details")
	ada.listsPeople("ada", "Bob Stone", "Çy Young")
	ada.is("all('#panel button').length === 5") // Close, Close conversation, and the three
	ada.lookBehind("group", "3 members")

	// A reply in a followed thread counts for a group.
	const group = "(await import('/chat/conversations.js')).joined().find((c) => c.group)"
	ada.until(group + ".read === 2")
	ada.openConversation("#general")
	bob.do(chat.Send{To: "ada,cy", Body: "in the thread", ReplyTo: 1, Placement: chat.InThread})
	bob.say("ada,cy", "in the group")
	ada.until(group + ".unread === 2 && texts('#people .badge').join() === '2'")
	ada.until("location.hash = '#/to/CY,bob'")
	ada.shows("lunch?", "yes", "in the group")

	ada.click("New message")
	ada.until("all('.tick input').length === 9")
	for i := range 9 {
		ada.until("all('.tick input')[$[0]].click(), true", i)
	}
	ada.sees(".error", "3 to 9 people")
	ada.is("all(':checked').length === 8")
	ada.look("new-group-full")

	// The second Enter counts even if it arrives while the first one is waiting for the server.
	ada.keys(kb.Escape)
	ada.click("New message")
	ada.keys("young")
	ada.is("[1, 2].map(() => document.activeElement.dispatchEvent(new KeyboardEvent('keydown', { key: 'Enter' })))")
	ada.until("texts('#title').join() === 'Çy Young'")
}

// A group closes when one of its people goes. It does not take the place of a new group with the same names, and it
// offers no text field after one has left it.
func TestPageShowsClosedGroup(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1)
	ada := open(t, c.url).signUp("ada")
	cy := c.person(chat.Signup{Name: "cy"})
	c.person(chat.Signup{Name: "bob"})
	closed := cy.say("ada,bob", "hello").Conversation
	ada.visit("#/c/%d", closed)
	ada.shows("hello")
	// A read mark after the deletion would push the group's new state.
	ada.until("(await import('/lib/state.js')).state.open.read > 0")
	const refreshCy = "await (await import('/chat/people.js')).askAbout(['cy']), true" // as a timer does
	ada.until(refreshCy)
	cy.do(chat.DeleteAccount{}, password)
	ada.until(refreshCy)
	ada.sees(".readonly", "This group DM is closed")

	c.person(chat.Signup{Name: "cy"})
	ada.visit("#/to/bob,cy")
	ada.sees(".readonly", "cy is a new account")
	// as after each connect
	ada.is("await (await import('/chat/conversations.js')).loadConversations(), all('textarea').length")

	ada.visit("#/c/%d", closed)
	ada.shows("hello")
	ada.clicks("Details", "Leave", "Leave")
	ada.sees(".readonly", "You are no longer in this group")
	ada.seesNo("textarea")
}

// A guest comes by an invite, waits for a room, and is offered nothing that would be refused. Others see
// who is a guest.
func TestGuestOnAPhone(t *testing.T) {
	tier.Slow(t)
	c, ada := startTeam(t, 1)
	c.person(chat.Signup{Name: "hidden"})
	ada.clicks("Invite people", "Guests")
	ada.look("invite-guests")
	ada.click("Create a link")
	link := ada.shownLink()
	ada.clicks("Administration", "Invites")
	ada.lists("For 1 guest")
	gus := open(t, link)
	gus.becomePhone()
	gus.submit("name", "Gus Grün", "password", password)
	gus.sees(".body", "you can send a direct message to")
	gus.look("guest-waiting")
	gus.becomePhone()

	ada.clicks("Close", "Find or create a room", "Create a room")
	ada.submit("name", "project")
	ada.sees("#title", "#project")
	ada.clicks("Details", "Add people", "Gus Grün", "Add guest")
	ada.listsPeople("ada", "Gus Grün guest")
	ada.lookBehind("members-guest", "2 members")
	gus.clicks("Conversations", "project")
	gus.sees("#title", "#project")
	gus.click("Details")
	gus.listsPeople("ada", "Gus Grün guest")
	gus.is("texts('.buttons button, .setting button').join() === 'Leave'")
	gus.clicks("Close", "Conversations")
	gus.seesNo("#add-room")
	gus.click("New message")
	gus.listsPeople("Gus Grün guest", "ada") // his own conversation has the welcome, so it is the most recent
	now := value[float64](gus, "Date.now() / 1000")
	gus.seesNo(".asking .hint") // the rows move when it goes
	gus.tap(gus.middleOfLast("#person-ada"), now)
	gus.sees("#title", "ada")

	ada.clicks("Administration", "Gus Grün", "Make member", "Make member")
	ada.sees(".row", "@gus.grun · Member")
	gus.until("dispatchEvent(new Event('focus')), !document.getElementById('add-room').hidden")
	ada.clicks("hidden", "Make guest", "Make guest")
	ada.sees(".hint", "1 guest")
	ada.look("admin-guest")
}

// An owner renames a room, frees its old name, shares its history, and brings it back from the archive. A
// member sees what holds.
func TestRoomSettings(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1)
	ada := open(t, c.url).signUp("ada")
	bob := open(t, c.url).signUp("bob")
	ada.clicks("Find or create a room", "Create a room", "Private")
	ada.submit("name", strings.Repeat("ü", 81))
	ada.sees(".error", "not valid")
	ada.submit("name", " Große Pläne ")
	ada.sees("#title", "#Große-Pläne")
	ada.say("before bob")
	ada.shows("before bob")
	ada.clicks("Details", "Add people", "bob")
	bob.openConversation("#Große-Pläne")
	bob.click("Details")
	bob.sees(".setting", "only read messages sent after")
	bob.hasTexts(".setting button", "Leave")
	bob.click("Close")
	bob.shows()
	ada.clicks("Share history", "Share")
	ada.sees(".setting", "Members can read the full history")
	bob.shows("before bob")

	long := "#計画-" + strings.Repeat("ü", 77)
	ada.click("Rename")
	ada.submit("name", "general")
	ada.sees(".error", "reserved for the room that new members join")
	ada.submit("name", long)
	ada.sees(".setting", "#Große-Pläne redirects here")
	ada.sees("#panel-title", long)
	ada.look("room-settings")
	bob.sees("#title", long)
	bob.sees("#rooms", long[1:])
	bob.openConversation("#general")
	bob.until("location.hash = '#/to/' + encodeURIComponent('#große-pläne')")
	bob.sees("#title", long)
	bob.look("room-long-name")
	ada.clicks("Release", "Release name")
	ada.until("texts('.setting b').includes('History') && !texts('.setting b').includes('Previous name')")
	ada.clicks("Hide history", "Hide")
	bob.shows()

	ada.sees(".setting", "only read messages sent after")
	ada.clicks("Archive", "Archive")
	bob.sees(".readonly", "archived")
	carl := c.person(chat.Signup{Name: "carl"})
	room := chat.Where{Name: long}
	carl.do(chat.ChangeRoom{Op: chat.CreateRoom, Room: room})
	ada.clicks("Details", "Unarchive")
	ada.sees(".error", "Another room is now named")
	carl.do(chat.ChangeRoom{Op: chat.ArchiveRoom, Room: room})
	ada.click("Unarchive")
	bob.say("we are back")
	bob.shows("we are back")
}
