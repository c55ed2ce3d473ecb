//go:build slow || nightly

package browser

import (
	"testing"

	"parley/core/chat"
	"parley/internal/testing/tier"
)

// hasSidebar waits until the sidebar has these headings and conversations.
func (p *tab) hasSidebar(want string) {
	p.t.Helper()
	p.until("all('.lists :is(h2, a)').map((e) => e.title || `[${e.textContent}]`).join(' ') === $[0]", want)
}

// chooseFor opens the menu of a sidebar row with the keyboard, and clicks through it.
func (p *tab) chooseFor(title string, labels ...string) {
	p.t.Helper()
	p.seesNo(".sheet, form [aria-busy]")
	p.until("all('.lists a').find((a) => a.title === $[0]).focus(), document.activeElement.title === $[0]", title)
	p.keys("\t\r")
	p.sees(".sheet button", "ute")
	for _, label := range labels {
		p.clickAmong("dialog button", label)
	}
}

// Sections are created, renamed, moved, collapsed and deleted on one device, and appear on the other.
func TestSectionsFollowTheAccount(t *testing.T) {
	tier.Slow(t)
	c, ada := startTeam(t, 1)
	bob := c.person(chat.Signup{Name: "bob"})
	own := c.person(chat.Login{Name: "ada"})
	own.createRoom("#ops", "bob")
	own.say("bob", "hello")
	other := open(t, c.url).signIn("ada", password)
	both := func(want string) {
		t.Helper()
		ada.hasSidebar(want)
		other.hasSidebar(want)
	}
	both("[Rooms] #general #ops [Direct messages] bob")

	ada.chooseFor("#ops", "Star")
	both("[Starred] #ops [Rooms] #general [Direct messages] bob")
	ada.chooseFor("#ops")
	ada.look("row-menu")
	ada.clicks("Move to…", "New section…")
	ada.submit("name", " ")
	ada.sees(".error", "1 to 80 characters")
	ada.look("new-section")
	ada.submit("name", "<b>Späße</b>")
	both("[<b>Späße</b>] #ops [Rooms] #general [Direct messages] bob")
	ada.until("document.activeElement.title === '#ops'")

	other.chooseFor("bob", "Move to…", "Späße")
	other.clicks("Options for the section <b>", "Rename…")
	ada.clickAmong(".heading h2 button", "Späße") // while the other device's dialog is open
	other.submit("name", "Work")
	both("[Work] [Rooms] #general [Direct messages]")
	bob.say("ada", "unread")
	both("[Work] bob [Rooms] #general [Direct messages]")

	ada.click("Options for the section Work")
	ada.sees(".sheet button", "Move down")
	ada.look("section-menu")
	ada.click("Move down")
	both("[Rooms] #general [Work] bob [Direct messages]")
	ada.until("document.activeElement.ariaLabel === 'Options for the section Work'")
	ada.chooseFor("bob", "Mark as read")
	both("[Rooms] #general [Work] [Direct messages]")
	ada.clicks("Options for the section Work", "Delete section…")
	ada.clickAmong("dialog form button", "Delete")
	both("[Rooms] #general #ops [Direct messages] bob")

	ada.chooseFor("#ops", "Mute")
	other.sees("#rooms small", "muted")
	ada.chooseFor("#ops", "Leave room")
	ada.clickAmong("dialog form button", "Leave")
	ada.until("document.activeElement.id === 'fold-rooms'")
	ada.chooseFor("bob", "Close conversation")
	both("[Rooms] #general [Direct messages]")
	ada.until("document.activeElement.id === 'fold-people'")
	ada.sees("#title", "#general")
}
