//go:build slow || nightly

package browser

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"parley/core/chat"
	"parley/internal/testing/mailtest"
	"parley/internal/testing/tier"
)

// These tests check that the web app acts on what the user enters, or says why it doesn't.

const unreadOnServer = `(await (await importFile('net/connection.js')).askNow({ listConversations: { only: { name: $[0] } } }))
	.listing.conversations[0].unread === $[1]`

// What was read or starred offline is still read or starred after a reload and a reconnect.
func TestReadingAndStarringOffline(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1)
	serveAgain := c.serveAlone()
	ada := open(t, c.url).signUp("ada")
	bob := c.person(chat.Signup{Name: "bob"})
	bob.say("ada", "hello")
	ada.openConversation("bob")
	ada.until(unreadOnServer, "bob", 0)
	ada.openConversation("#general")
	bob.say("ada", "news, @ada")
	ada.sees("#people .badge", "1")
	ada.hasKept()
	c.goesOffline(ada, "#general")

	ada.clickAmong("#people a", "bob")
	ada.shows("hello", "news, @ada")
	ada.until("(await (await importFile('net/sender.js')).readBox()).lines.some((line) => line.command.markRead)")
	ada.click("Star")
	ada.openConversation("#general")
	ada.until("(await (await importFile('net/sender.js')).readBox()).lines.some((line) => line.command.setChoice)")
	ada.reloadAndWait()
	ada.listsConversations("bob #general")
	serveAgain()
	ada.isOnline(true)
	ada.until(unreadOnServer, "bob", 0)
	ada.listsConversations("bob #general")
}

// Mark unread survives a reload and shows in a muted room. Mark all as read includes muted rooms.
func TestMarksApplyToMutedRooms(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1)
	// The timeline marks messages as read when a timer of 400 ms fires.
	ada := openWith(t, c.url, `((later) => window.setTimeout = (f, ms, ...args) =>
		later(ms === 400 ? () => (f(...args), later(() => window.hasLooked = true)) : f, ms, ...args))(setTimeout.bind(window))`).signUp("ada")
	bob := c.person(chat.Signup{Name: "bob"})
	bob.say("#general", "one")
	ada.shows("one")
	ada.until(unreadOnServer, "#general", 0)
	ada.chooseFor("#general", "Mute")
	ada.act("one", "Mark unread")
	ada.sees("#rooms .muted .badge", "1")
	ada.reloadAndWait()
	ada.shows("one")
	ada.until("window.hasLooked")
	ada.outboxIsEmpty()
	ada.is(unreadOnServer, "#general", 1)

	bob.say("ada", "hello")
	ada.openConversation("bob")
	ada.until(unreadOnServer, "bob", 0)
	ada.clicks("Mark all as read", "Mark as read")
	ada.until(unreadOnServer, "#general", 0)
	bob.say("#general", "two")
	ada.until("(await importFile('chat/conversations.js')).joined().find((c) => c.name === '#general').unread === 1")
	ada.seesNo("#rooms .badge")
	ada.clicks("Mark all as read", "Mark as read")
	ada.until(unreadOnServer, "#general", 0)
}

// A status with an end clears then. If the end is unclear, the user is asked or told.
func TestStatusEndIsNeverDropped(t *testing.T) {
	tier.Nightly(t, "page")
	ada := open(t, startCluster(t, 1).url).signUp("ada")
	for _, words := range []string{"Meeting for 1h30", "Away for the day"} {
		ada.say("/status " + words)
		ada.sees("#toast", fmt.Sprintf("“%s”. It expires", strings.Fields(words)[0]))
	}
	ada.say("/status Meeting until 6:30")
	ada.sees("#toast", "Do you mean")
	ada.hasDraft("/status Meeting until 6:30")
	ada.say("/status Away until further notice")
	ada.sees("#toast", "will not clear automatically")
}

// Changing a reminder's time of day keeps a skipped occurrence skipped, and an empty text gets a readable error.
func TestSkipSurvivesANewTime(t *testing.T) {
	tier.Nightly(t, "page")
	ada := open(t, startCluster(t, 1).url).signUp("ada")
	day := time.Now().AddDate(0, 0, 3).Weekday().String()
	ada.say("/remind me to stand up every " + day + " 10:00")
	ada.hasScheduled("stand up")
	first := value[int64](ada, scheduledItems+"[0].due")
	ada.click("Later")
	ada.pressAtItem("stand up", "Skip next")
	ada.click("Skip")
	ada.until("(await importFile('parts/later/items.js')).allItems()[0].due > $[0]", first)
	skipped := value[int64](ada, scheduledItems+"[0].due")
	ada.pressAtItem("stand up", "Change")
	ada.write("[name=text]", " ")
	ada.submit("when", "every "+day+" 11:00")
	ada.sees(".error", "Enter some text")
	ada.write("[name=text]", "stand up")
	ada.submit("when", "every "+day+" 11:00")
	ada.until(scheduledItems+"[0].due === $[0]", skipped+time.Hour.Milliseconds())
}

// A skipped occurrence stays skipped when its time has passed. One that was sent, or predates the reminder, was not
// skipped.
func TestSkipSurvivesItsTime(t *testing.T) {
	tier.Nightly(t, "page")
	ada := open(t, startCluster(t, 1).url).signUp("ada")
	// It is about noon in the browser.
	const daysAhead = `await (async ({ understand }, ago = (hours) => Date.now() - hours * 3600e3) => new Date(understand('every day 18:00', {
		mayRepeat: true, initial: { ...understand('every day 10:00', { mayRepeat: true }), created: ago($[0]), lastDue: ago($[1]) },
	}).due).getDate() === new Date().getDate() ? 0 : 1)(await (await importFile('chat/on_demand.js')).scheduling())`
	ada.is(daysAhead+" === 1", 100, 26)
	ada.is(daysAhead+" === 0", 100, 1)
	ada.is(daysAhead+" === 0", 1, 100)
}

// A message that reaches a room after it was archived says so, and offers no resend.
func TestMessageToArchivedRoom(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1)
	ada := open(t, c.url).signUp("ada")
	bob := c.person(chat.Signup{Name: "bob"})
	bob.createRoom("#ops", "ada")
	ada.openConversation("#ops")
	release := ada.holdsFrames()
	ada.say("too late")
	bob.do(chat.ChangeRoom{Op: chat.ArchiveRoom, Room: chat.Where{Name: "#ops"}})
	release()
	ada.sees(".failed", "This room is archived")
	ada.seesNo(".again")
}

// An invite that is pasted into the address bar replaces a dead one.
func TestGoodInviteAfterADeadOne(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1)
	c.give(chat.Set{Name: "registration", Value: "invite"})
	dead, _ := newLinkCode()
	good, hash := newLinkCode()
	c.give(chat.CreateInvite{Hash: hash, Uses: 1, LifeNs: 3600e9})
	bob := open(t, c.url+"/join#"+dead)
	bob.sees(".hint", "expired")
	value[bool](bob, "window.isOld = true, location.hash = $[0], true", good)
	bob.until(hasReloaded)
	bob.signUp("bob")
}

// Several names can be typed into the switcher, or pasted into a picker.
func TestListsOfNames(t *testing.T) {
	tier.Nightly(t, "page")
	c, ada := startTeam(t, 1)
	c.named("bo", "Bo Ek")
	c.named("di", "Di Fox")
	names := c.signUpMany(12)
	ada.openSwitcher()
	ada.keys("bo di")
	ada.sees("[role=option]", "new group DM")
	ada.keys("\r")
	ada.sees("#title", "Di Fox")
	ada.sees("#title", "Bo Ek")

	ada.clickAmong("#add-person", "")
	ada.until(pasteInto, "[name=name]", "Bo Ek, @di\nNo One")
	ada.hasTexts(".chips .person", "Bo Ek,Di Fox")
	ada.sees(".error", "No One")
	ada.click("Close")

	c.person(chat.Login{Name: "ada"}).createRoom("#ops")
	ada.openConversation("#ops")
	ada.clicks("Details", "Add people")
	ada.until(pasteInto, "[name=name]", strings.Join(names, " "))
	ada.until("all('.chips li').length === 12")
	ada.look("pasted-names")
	// No row of chosen names is cut in half.
	ada.is(`((box) => all('.chips li').map((li) => li.getBoundingClientRect()).every((r) => r.bottom <= box.top || r.top >= box.top - 1))
		(all('.chips')[0].getBoundingClientRect())`)
}

// Addresses may be separated in any usual way. One that was already invited needs a second click.
func TestInvitingAnAddressTwice(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1)
	c.startRelay(mailtest.Options{})
	ada := c.signUpAdmin(c.url)
	ada.clicks("Invite people", "Invite by email")
	ada.write("[name=addresses]", "a@example.test\nb@example.test; c@example.test, d@example.test,")
	ada.click("Send invites")
	ada.sees("#toast", "Sending 4 invites")
	ada.clicks("Invite people", "Invite by email")
	ada.write("[name=addresses]", "B@example.test e@example.test")
	ada.click("Send invites")
	ada.sees(".error", "B@example.test already has an active invite")
	ada.look("invited-twice")
	ada.click("Send invites")
	ada.sees("#toast", "Sending 2 invites")
}

// A duration can be given in weeks, and filtering the settings for retention leads to its section.
func TestSettingsUnderstandWeeksAndRetention(t *testing.T) {
	tier.Nightly(t, "page")
	_, ada := startTeam(t, 1)
	ada.visit("#/admin/settings")
	ada.openSetting("Idle device timeout")
	ada.submit("value", "2 weeks")
	ada.sees("#setting-session-idle .value", "14 days")
	ada.openSetting("Idle device timeout")
	ada.submit("value", "1 Week, 2 days and 3 hrs")
	ada.sees("#setting-session-idle .value", "219 hours")
	ada.write(".settings [name=find]", "retention")
	ada.look("settings-retention")
	ada.clickAmong(".settings a", "Retention")
	ada.sees(".row", "Team default")
}

// The start of one person's name is not offered as a group DM of two people.
func TestStartOfANameIsNoGroup(t *testing.T) {
	tier.Nightly(t, "page")
	c, ada := startTeam(t, 1)
	c.named("mjw", "Mary Jane Watson")
	c.named("jd", "Jane Doe")
	ada.openSwitcher()
	ada.keys("Mary Jane")
	ada.sees("[role=option]", "Mary Jane Watson")
	ada.is("!texts('[role=option]').join().includes('new group DM')")
	ada.keys(" Watson, Jane Doe")
	ada.sees("[role=option]", "new group DM")
}
