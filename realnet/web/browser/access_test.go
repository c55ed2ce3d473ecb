//go:build slow || nightly

package browser

import (
	"testing"

	"parley/core/chat"
	"parley/internal/tier"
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
	bob.sees(".error", "That name or password is wrong")
	bob.submit("name", "bob", "password", password)
	bob.sees("h1", "too many devices")
	bob.look("too-many-devices")
	bob.click("Sign in here")
	bob.sees("#title", "#general")
	bob.clicks("Details", "Add people", "gil")
	bob.sees("p", "all that was ever said in #general")
	bob.look("add-guest")
	bob.click("Add the guest")
	ada.sees(".guests", "1 guest reads here")
	ada.look("guest-reads")
	bob.click("Remove")
	bob.sees("p", "cannot read the room any more")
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
	for label, text := range map[string]string{"Archive": "will be refused: alerts", "Leave": "You are its last member",
		"Add people": "do not see earlier messages"} {
		ada.clicks("Details", label)
		ada.sees("p", text)
		ada.click("Close")
	}
	ada.clicks("Settings", "Change password")
	ada.sees("p", "ends 1 open invite")
	ada.click("Close")

	other.do(chat.SetNotify{Parts: chat.NotifyQuiet,
		Settings: chat.NotifySettings{QuietFrom: 60, QuietTo: 120, Zone: "Asia/Kathmandu", OffsetMin: 345}})
	ada.sees(".offer", "follow the time in Asia/Kathmandu")
	ada.look("quiet-hours-elsewhere")
	ada.click("Use local time")
	ada.seesNo(".offer")

	eve.do(chat.Send{To: "ada", Body: "a threat"})
	other.do(chat.ReportMessage{In: chat.Where{Name: "eve"}, Seq: 1})
	eve.do(chat.Edit{In: chat.Where{Name: "ada"}, Seq: 1, Body: "nice day"})
	ada.clicks("Administration", "Reports")
	ada.sees(".reasons", "Edited after this report")
	ada.look("report-edited")
}
