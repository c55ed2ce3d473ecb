//go:build slow || nightly

package browser

import (
	"testing"

	"parley/core/chat"
	"parley/internal/testing/tier"
)

// Somebody with too many devices gets in. He is asked before he adds a guest, the others see that guest,
// and he undoes it.
func TestLostDevicesAndGuests(t *testing.T) {
	tier.Nightly(t, "page")
	c, ada := startTeam(t, 1)
	c.awaitLevel()
	c.person(chat.Signup{Name: "bob"})
	c.person(chat.Signup{Name: "gil"}).do(chat.ChangeRoom{Op: chat.LeaveRoom, Room: chat.Where{Name: chat.General}})
	c.give(chat.SetRole{Name: "gil", Guest: true})
	c.give(chat.Set{Name: "max-devices", Value: "1"})
	c.give(chat.Set{Name: "hide-names", Value: "on"})

	bob := open(t, c.url)
	bob.click("Sign in")
	bob.submit("name", "rob", "password", password)
	bob.sees(".error", "Incorrect account name or password")
	bob.submit("name", "bob", "password", password)
	bob.sees("h1", "device limit")
	bob.look("too-many-devices")
	bob.click("Sign in here")
	bob.sees("#title", "#general")
	bob.clicks("Details", "Add people", "gil")
	bob.sees("p", "the entire history of #general")
	bob.look("add-guest")
	bob.click("Add guest")
	ada.sees(".guests", "1 guest in this conversation")
	ada.look("guest-reads")
	bob.click("Remove")
	bob.sees("p", "no longer be able to read the room")
	bob.click("Remove")
	ada.seesNo(".guests button")
}

// The page says what would otherwise go unnoticed.
func TestPageTellsConsequences(t *testing.T) {
	tier.Nightly(t, "page")
	c, ada := startTeam(t, 1)
	c.awaitLevel()
	other := c.person(chat.Login{Name: "ada"})
	eve := c.person(chat.Signup{Name: "eve"})
	board := chat.Where{Name: "#board"}
	other.do(chat.ChangeRoom{Op: chat.CreateRoom, Room: board, Private: true})
	other.do(chat.CreateHook{Room: board, Name: "alerts", Hash: chat.InviteHash{1}})
	other.do(chat.CreateInvite{Hash: chat.InviteHash{2}, Uses: 50, LifeNs: chat.FirstInviteLifeNs})
	ada.openConversation("#board")
	for label, text := range map[string]string{"Archive": "will be rejected: alerts", "Leave": "You are the last member",
		"Add people": "cannot see earlier messages"} {
		ada.clicks("Details", label)
		ada.sees("p", text)
		ada.click("Close")
	}
	ada.clicks("Settings", "Change password")
	ada.sees("p", "revokes 1 active invite")
	ada.click("Close")

	other.do(chat.SetNotify{Parts: chat.NotifyQuiet,
		Settings: chat.NotifySettings{QuietFrom: 60, QuietTo: 120, Zone: "Asia/Kathmandu", OffsetMin: 345}})
	ada.sees(".offer", "use the Asia/Kathmandu time zone")
	ada.look("quiet-hours-elsewhere")
	ada.click("Use local time")
	ada.seesNo(".offer")

	eve.do(chat.Send{To: "ada", Body: "a threat"})
	other.do(chat.ReportMessage{In: chat.Where{Name: "eve"}, Seq: 1})
	eve.do(chat.Edit{In: chat.Where{Name: "ada"}, Seq: 1, Body: "nice day"})
	ada.clicks("Administration", "Reports")
	ada.sees(".reasons", "Edited after this report")
	ada.sees(".reasons .said", "a threat")
	ada.look("report-edited")
}
