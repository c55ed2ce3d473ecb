//go:build slow || nightly

package browser

import (
	"fmt"
	"testing"

	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"parley/core/chat"
	"parley/internal/testing/tier"
)

// isUncovered is a function that reports whether the middle of an element is on screen with nothing on top of it.
const isUncovered = `((e, box = e.getBoundingClientRect()) =>
	e.contains(document.elementFromPoint(box.x + box.width / 2, box.y + box.height / 2)))`

// openSetting finds a setting with the filter and opens it.
func (p *tab) openSetting(title string) {
	p.t.Helper()
	p.write(".settings [name=find]", title)
	p.clickAmong(".settings .row:not([aria-busy])", title)
}

// signUpMany creates the accounts user1 to userN, whose display names are "Person 1" and so on.
func (c *cluster) signUpMany(n int) (names []string) {
	for i := 1; i <= n; i++ {
		names = append(names, fmt.Sprint("user", i))
		c.named(names[i-1], fmt.Sprint("Person ", i))
	}
	return names
}

// A laptop's sidebar shows at least 14 conversations. One button leads to those that are unread and out of view, DMs
// first.
func TestSidebarOnALaptop(t *testing.T) {
	tier.Nightly(t, "page")
	c, ada := startTeam(t, 1)
	bob := c.person(chat.Signup{Name: "bob"})
	own := c.person(chat.Login{Name: "ada"})
	for n := range 31 {
		own.createRoom(fmt.Sprint("#team-", 10+n), "bob")
	}
	ada.do(chromedp.EmulateViewport(1366, 650))
	ada.sees("#rooms a", "#team-40")
	ada.seesNo("#out-of-view")
	bob.say("#team-10", "@ada at the top")
	bob.say("#team-30", "@ada in the middle")
	bob.say("ada", "at the bottom")
	ada.sees("#out-of-view", "2 unread below, 2 for you")
	ada.is("all('#rooms a').filter((a) => " + isUncovered + "(a)).length >= 14")
	ada.click("2 unread below")
	ada.until("document.activeElement.title === 'bob' && " + isUncovered + "(document.activeElement)")
	ada.click("1 unread above, 1 for you")
	ada.until("document.activeElement.title === '#team-10'")
	for range 20 {
		ada.keys(kb.ArrowDown)
	}
	ada.until("document.activeElement.title === '#team-30' && " + isUncovered + "(document.activeElement)")
	ada.until("all('#lists')[0].scrollTop = 0, document.getElementById('open-menu').click(), true")
	ada.look("out-of-view")
}

// drag drags a sidebar row to a section's heading with the mouse, and waits until the heading does or does not accept it.
func (p *tab) drag(title, section string, isAccepted bool) {
	p.t.Helper()
	mouse := func(kind string, at []float64) {
		devtools(p, input.DispatchMouseEvent, `{"type":%q,"x":%f,"y":%f,"button":"left","buttons":1,"clickCount":1}`,
			kind, at[0], at[1])
	}
	from := p.middleAtRest("all('.lists a').find((a) => a.title === $[0])", title)
	to := p.middleAtRest("all('.heading').find((h) => h.querySelector('h2').textContent === $[0])", section)
	p.until(`window.overs = 0, document.ondragover = (e) => { overs += Boolean(e.target.closest('.heading')); }, true`)
	mouse("mousePressed", from)
	mouse("mouseMoved", []float64{from[0] + 10, from[1]})
	p.until("await (await import('/chat/on_demand.js')).sidebarMenus()")
	for i := 0; value[int](p, "overs") == 0; i++ {
		if i == 100 {
			p.t.Fatalf("the drag does not reach %s", section)
		}
		mouse("mouseMoved", []float64{to[0] + float64(i%2), to[1]})
	}
	p.is("(all('.heading.drop-target').length === 1) === $[0]", isAccepted)
	mouse("mouseReleased", to)
	p.seesNo(".drop-target")
}

// A conversation can be dragged to the user's own sections, to Starred and back, but a room can't go among the DMs.
func TestDraggingIntoSections(t *testing.T) {
	tier.Nightly(t, "page")
	c, ada := startTeam(t, 1)
	own := c.person(chat.Login{Name: "ada"})
	own.createRoom("#ops")
	own.do(chat.ChangeSidebar{Op: chat.CreateSection, Name: "Work", Before: chat.RoomsSection})
	ada.chooseFor("#general", "Star")
	ada.hasSidebar("[Starred] #general [Work] [Rooms] #ops [Direct messages]")
	ada.drag("#ops", "Direct messages", false)
	ada.drag("#ops", "Work", true)
	ada.hasSidebar("[Starred] #general [Work] #ops [Rooms] [Direct messages]")
	ada.drag("#ops", "Starred", true)
	ada.hasSidebar("[Starred] #general #ops [Work] [Rooms] [Direct messages]")
	ada.drag("#ops", "Rooms", true)
	ada.hasSidebar("[Starred] #general [Work] [Rooms] #ops [Direct messages]")
}

// The details appear next to the messages with the members first, stay up to date and follow the open conversation. On
// a phone they also have the buttons that the header has no space for.
func TestDetailsPanel(t *testing.T) {
	tier.Nightly(t, "page")
	c, ada := startTeam(t, 1)
	own := c.person(chat.Login{Name: "ada"})
	own.createRoom("#ops", c.signUpMany(8)...)
	ada.do(chromedp.EmulateViewport(1366, 650))
	ada.openConversation("#ops")
	ada.sees("#member-count", "9 members")
	ada.seesNo("#title [aria-label=Private]")
	ada.click("Details")
	ada.sees("#panel h3", "9 members")
	ada.is("all('.members li').length === 6 && all('.members li, textarea').every((e) => " + isUncovered + "(e))")
	ada.hasTexts(".danger-zone button", "Leave,Archive,Delete room")
	ada.click("Show all 9")
	ada.until("all('.members li').length === 9 && document.activeElement.textContent.includes('Person 6')")
	ada.keys("\t\r")
	ada.until("texts('.members small').join() === 'owner,owner' && document.activeElement.textContent === 'Make member'")
	ada.keys("\t\r")
	ada.clickAmong("dialog button", "Remove")
	ada.sees("#panel h3", "8 members")
	ada.sees("#member-count", "8 members")
	own.do(chat.ChangeRoom{Op: chat.SetTopic, Room: chat.Where{Name: "#ops"}, Topic: "On call"})
	ada.sees("#panel p", "On call")
	ada.openConversation("#general")
	ada.sees("#panel-title", "#general")
	ada.sees("#panel h3", "9 members")
	ada.click("Threads")
	ada.seesNo("#panel")

	c.give(chat.Set{Name: "call-url", Value: callPattern})
	ada.reloadAnew()
	ada.openConversation("#ops")
	ada.becomePhone()
	ada.is("all('#talk > header button').length === 3")
	ada.click("Details")
	ada.hasTexts(".shortcuts button", "Start a call,Pinned messages,Files")
	ada.clicks("Pinned messages", "Back to the details", "Options for Person 1")
	ada.hasTexts(".changes button", "Make owner,Remove")
	ada.look("member-actions")
}

// A new private room offers to add people. Their notices take one line, whose names lead to the account names.
func TestNewRoomAndItsNotices(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1)
	ada, bob := withSecret(t, c)
	ada.sees("#title [aria-label=Private]", "")
	names := c.signUpMany(8)
	ada.clickAmong(".beginning button", "Add people")
	ada.click("Person 1")
	ada.sees("#member-count", "3 members")
	for _, name := range names[1:] {
		bob.do(chat.ChangeRoom{Op: chat.InviteMember, Room: secret, User: name})
	}
	ada.sees(".notice", "bob added Person 2, Person 3, Person 4, Person 5, Person 6 and 2 others")
	ada.sees(".notice", "bob added ada")
	ada.is("all('.notice').length === 3")
	ada.look("notices")
	ada.until("all('article').at(-1).focus(), true")
	ada.keys(kb.ArrowUp)
	ada.sees("article:focus", "ada added Person 1")
	ada.click("2 others")
	ada.sees(".notice", "Person 6, Person 7 and Person 8")
	ada.keys("\r")
	ada.sees(".profile", "@user7")
}

// A long dialog keeps its title and its buttons in view, wherever it is scrolled to.
func TestDialogKeepsTitleAndButtons(t *testing.T) {
	tier.Nightly(t, "page")
	_, ada := startTeam(t, 1)
	ada.do(chromedp.EmulateViewport(1366, 400))
	ada.clicks("Settings", "Edit profile")
	ada.sees("button", "Save")
	for _, top := range []int{0, 100, 10000} {
		ada.until("((d) => (d.scrollTop = $[0], d.scrollHeight > d.clientHeight + 100))(document.querySelector('dialog'))", top)
		ada.is("all('#dialog-title, .close, .primary').filter((e) => " + isUncovered + "(e)).length === 3")
	}
}

// Settings appear one section at a time, the filter searches all of them, and the audit log uses their labels.
func TestSettingsSectionsAndLabels(t *testing.T) {
	tier.Nightly(t, "page")
	c, ada := startTeam(t, 1)
	ada.visit("#/admin/settings")
	ada.hasTexts(".settings h3", "Team")
	ada.clickAmong(".settings nav button", "Backups")
	ada.hasTexts(".settings h3", "Backups")
	ada.write("[name=find]", "SIZE maximum")
	ada.lists("Maximum message size", "Maximum file size")
	ada.look("settings-filter")
	ada.write("[name=find]", "login-policy")
	ada.lists("Simultaneous devices")
	ada.write("[name=find]", "zebra")
	ada.sees("[role=status]", "No matching settings")

	for _, s := range []struct{ name, value, want string }{
		{"registration", "invite", "set “Who can sign up” to Invited people"},
		{"max-body", "2048", "set “Maximum message size” to 2 KiB"},
		{"push-delay", "1m", "set “Notification delay” to 1 minute"},
		{"team-name", "<b>5d</b>", "set “Team name” to <b>5d</b>"},
		{"team-name", "", "cleared “Team name”"},
	} {
		c.give(chat.Set{Name: s.name, Value: s.value})
		ada.clicks("Accounts", "Audit log")
		ada.sees(".record li:first-child", s.want)
	}
}
