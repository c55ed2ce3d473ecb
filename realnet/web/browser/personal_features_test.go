//go:build nightly

package browser

import (
	"strings"
	"testing"

	"github.com/chromedp/cdproto/emulation"

	"parley/core/chat"
	"parley/internal/testing/tier"
)

// A guest lands in the rooms that the invite names. A guest without rooms is led to the inviter, who is told.
func TestInviteWithRooms(t *testing.T) {
	tier.Nightly(t, "page")
	c, ada := startTeam(t, 1)
	c.awaitLevel()
	c.named("bob", "Bob Ström").createRoom("#launch", "ada")
	ada.sees("nav", "launch")
	ada.clicks("Invite people", "#launch")
	ada.is("!document.querySelector('dialog').innerText.includes('A guest can always')")
	ada.click("Guests")
	ada.is("document.querySelector('dialog').innerText.includes('A guest can always')")
	ada.look("invite-rooms")
	ada.click("Create a link")
	link := ada.shownLink()
	ada.clicks("Administration", "Invites")
	ada.sees(".entries", "For 1 guest in #launch")
	ada.look("invite-list")
	gus := open(t, link)
	gus.submit("name", "gus", "password", password)
	gus.sees("#title", "#launch")

	// A member starts in the invite's room too. Someone who has an account is told why the invite does nothing.
	ada.clicks("New invite", "#launch", "Create a link")
	link = ada.shownLink()
	ivy := open(t, link)
	ivy.submit("name", "ivy", "password", password)
	ivy.sees("#title", "#launch")
	ivy.seesNo(".absent p")
	again := ivy.another(link)
	again.sees(".absent", "already signed in as ivy")
	again.look("unused-invite")
	again.click("Browse rooms")
	again.sees("dialog a", "launch")

	ada.clicks("New invite", "Guests", "Create a link")
	hal := open(t, ada.shownLink())
	hal.submit("name", "hal", "password", password)
	hal.sees(".body", "you can send a direct message to")
	hal.look("guest-welcome")
	hal.clickAmong(".body *", "@ada")
	hal.click("Message")
	hal.sees("#title", "ada")
	hal.say("I have signed up")
	ada.visit("#/to/hal")
	ada.sees(".body", "I have signed up")
	ada.visit("#/to/ada")
	ada.sees(".body", "has signed up as a guest with your invite and joined #launch")
	ada.look("inviter-told")
}

// A message with a keyword is a mention, also after a reload. An invalid list is rejected and stays in its field.
func TestKeywordNotifications(t *testing.T) {
	tier.Nightly(t, "page")
	c, ada := startTeam(t, 1)
	c.awaitLevel()
	bob := c.named("bob", "Bob Ström")
	bob.createRoom("#ops", "ada")
	ada.clicks("Settings", "Notifications")
	tooMany := strings.Join(strings.Split("abcdefghijklmnopqrstu", ""), ",")
	ada.submit("keywords", tooMany)
	ada.sees(".error", "This list has 21")
	ada.hasValue("keywords", tooMany)
	ada.submit("keywords", " outage,, On  call, OUTAGE")
	ada.sees("#notify-keywords", "2 keywords saved")
	ada.hasValue("keywords", "outage, On call")
	ada.look("keywords")
	ada.click("Close")

	bob.say("#ops", "No outages this week")
	bob.say("#ops", "Who is on call?")
	ada.sees(".badge.mention", "1")
	ada.reloadAnew()
	ada.click("Mentions")
	ada.sees("#panel", "Who is on call?")
	ada.until("!texts('#panel')[0].includes('No outages')")
	bob.say("#ops", "The outage is over")
	ada.sees("#panel", "The outage is over")
	ada.sees("#panel .keywords", "Your keyword: outage")
	ada.look("keyword-mentions")
	ada.click("Close")
	ada.openConversation("#ops")
	ada.hasTexts("#talk .keywords", "Your keyword: On call,Your keyword: outage")

	// Quiet hours show in the sidebar while they last. It is about noon in the browser.
	ada.is(`await (await (await importFile('chat/on_demand.js')).notifying()).changeSettings('quiet',
		{ quietFrom: 600, quietTo: 900, zone: Intl.DateTimeFormat().resolvedOptions().timeZone, offsetMin: -new Date().getTimezoneOffset() }) ?? true`)
	ada.until("/^Quiet hours until 3:00.PM$/.test(texts('#paused'))")
	ada.look("keywords-and-quiet-hours")
}

// A colleague's local time is shown in a DM and on their card. After travel, the app offers to update the profile.
func TestLocalTime(t *testing.T) {
	tier.Nightly(t, "page")
	c, ada := startTeam(t, 1)
	c.awaitLevel()
	bob := c.named("bob", "Bob Ström")
	bob.do(chat.SetProfile{Parts: chat.ProfileZone | chat.ProfileTitle, Zone: "Asia/Kathmandu", Title: "Support"})
	bob.say("ada", "Good morning")
	devtools(ada, emulation.SetTimezoneOverride, `{"timezoneId":"Europe/Berlin"}`)
	ada.reloadAnew()
	ada.visit("#/to/bob")
	const isKathmanduTime = `texts($[0])[0].includes(
		new Date().toLocaleTimeString([], { timeZone: 'Asia/Kathmandu', timeStyle: 'short' }) + ' local time')`
	ada.until(isKathmanduTime, "#member-count")
	ada.look("local-time-header")
	ada.clicks("Details", "View profile")
	ada.until(isKathmanduTime, ".profile")
	ada.look("local-time-card")

	ada.clicks("Close", "Settings", "Edit profile")
	ada.until("all('[name=zone]')[0].focus(), true")
	ada.is("['UTC', 'Asia/Kolkata', 'Europe/Kyiv', 'Asia/Ho Chi Minh'].every((zone) => document.querySelector('[name=zone]').textContent.includes(zone))")
	ada.is("!/Calcutta|Kiev|Saigon/.test(document.querySelector('[name=zone]').textContent)")
	ada.keys("Europe/Berlin")
	ada.hasValue("zone", "Europe/Berlin")
	ada.look("profile-zone")
	ada.click("Save")
	ada.sees("#toast", "Profile saved")
	devtools(ada, emulation.SetTimezoneOverride, `{"timezoneId":"America/New_York"}`)
	ada.reloadAnew()
	ada.sees(".offer", "Your profile shows the Europe/Berlin time zone, but this device is in America/New York")
	ada.sees(".offer button", "Keep Europe/Berlin")
	ada.look("zone-offer")
	ada.click("Use local time")
	ada.until("(await importFile('chat/people.js')).personOf('ada').zone === 'America/New_York'")
	ada.until("!texts('.offer').some((text) => text.includes('time zone'))")
}
