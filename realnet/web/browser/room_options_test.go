//go:build slow || nightly

package browser

import (
	"testing"

	"parley/core/chat"
	"parley/internal/testing/tier"
)

// An administrator finds a room with the filter, and sets its options. A newcomer is in it, sees the team's new name at
// once, and makes the weekend quiet.
func TestRoomOptionsTeamNameAndQuietDays(t *testing.T) {
	tier.Nightly(t, "page")
	c, ada := startTeam(t, 1)
	c.person(chat.Login{Name: "ada"}).do(chat.ChangeRoom{Op: chat.CreateRoom, Room: chat.Where{Name: "#büro-news"},
		Topic: "Opening hours"})
	ada.until("document.getElementById('add-room').click(), true")
	ada.sees("#dialog [role=status]", "2 rooms")
	ada.write("[name=filter]", "HOURS #buro")
	ada.sees("#dialog [role=status]", "1 room")
	ada.keys("\r")
	ada.sees(".titles", "büro-news")
	ada.clicks("Details", "Limit to owners")
	ada.sees(".setting", "Only owners can post")
	ada.click("Make default")
	ada.sees(".setting", "are added automatically")

	bob := open(t, c.url).signUp("bob")
	bob.sees("#sidebar a", "büro-news")
	c.give(chat.Set{Name: "team-name", Value: "<b>Acme</b> & Co"})
	bob.sees("#cluster-name", "<b>Acme</b> & Co")
	bob.clicks("Settings", "Notifications")
	bob.until("all('#notify-day-6, #notify-day-0').map((box) => box.click()).length") // both before the first answer
	other := open(t, c.url)
	other.sees(".card", "<b>Acme</b> & Co")
	bob.until("(await importFile('parts/notifications/account.js')).settings().quietDays === 65")
	c.person(chat.Login{Name: "bob"}).do(chat.SetNotify{Parts: chat.NotifyQuiet,
		Settings: chat.NotifySettings{QuietTo: 60, Zone: "UTC"}})
	const quiet = "((s) => s.quietTo === 60 && s.quietDays === $[0])((await importFile('parts/notifications/account.js')).settings())"
	bob.until(quiet, 65)
	bob.until("all('#notify-day-6, #notify-day-0').map((box) => box.click()).length")
	bob.until(quiet, 0)
}
