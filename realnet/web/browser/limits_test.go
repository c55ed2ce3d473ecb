//go:build slow || nightly

package browser

import (
	"testing"

	"github.com/chromedp/chromedp"

	"parley/core/chat"
	"parley/internal/testing/tier"
)

// The page names the limit that refuses something. It leaves the rooms of one inviter, and archives those
// of one creator.
func TestPageLimitsAndCleaning(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1)
	ada := open(t, c.url).signUp("ada")
	c.makeAdmin("ada")
	eve := c.person(chat.Signup{Name: "eve"})
	for _, name := range []string{"#junk", "#more"} {
		eve.do(chat.ChangeRoom{Op: chat.CreateRoom, Room: chat.Where{Name: name}})
		eve.do(chat.ChangeRoom{Op: chat.InviteMember, Room: chat.Where{Name: name}, User: "ada"})
	}
	for _, set := range [][2]string{{"send-rate", "5"}, {"cluster-rooms", "3"}, {"daily-bytes", "1"}} {
		run(t, program(t, "parleyd"), "set", set[0], set[1], "--data", c.dir(1))
	}
	ada.do(chromedp.Reload()) // so that it knows her role
	ada.sees("#rooms", "junk")
	ada.openConversation("general")
	ada.say("hello")
	ada.sees("body", "the daily-bytes setting")
	for _, step := range []struct{ button, name, where, text string }{
		{"Create a room", "mine", ".error",
			"limit of 3 active rooms. Archive a room first. An operator can change this limit with the cluster-rooms"},
		{"Leave multiple", "eve", "#toast", "You left 2 rooms."},
		{"Clean up", "eve", "#toast", "Archived 2 rooms."},
	} {
		ada.until("document.querySelector('dialog[open]')?.close(), true")
		ada.click("Find or create a room")
		ada.click(step.button)
		ada.submit("name", step.name)
		ada.sees(step.where, step.text)
	}
}
