//go:build slow || nightly

package browser

import (
	"testing"

	"parley/core/chat"
	"parley/internal/testing/tier"
)

// The page warns of a namesake before anything is written to it, and asks before it is added to a room.
func TestPageWarnsOfANamesake(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1)
	ada := open(t, c.url).signUp("ada")
	c.person(chat.Signup{Name: "kim"}).do(chat.DeleteAccount{}, password)
	stranger := c.person(chat.Signup{Name: "kim"})

	ada.click("Find or create a room")
	ada.click("Create a room")
	ada.click("Private")
	ada.submit("name", "#board")
	ada.sees("#title", "#board")
	for _, label := range []string{"Details", "Add people", "kim"} {
		ada.click(label)
	}
	ada.sees("p", "kim is a new account")
	if r, err := stranger.Do(
		t.Context(), chat.Send{To: "#board", Body: "am I in?"},
	); r.Code != string(chat.NoSuchRoom) {
		t.Fatalf("before the answer the stranger gets %+v, %v", r, err)
	}
	ada.click("Add to #board")
	ada.sees("h3", "2 members")
	ada.click("Close")

	ada.click("New message")
	ada.openConversation("kim")
	ada.sees(".composer", "kim is a new account")
	ada.openConversation("#board")
	ada.seesNo(".composer [role=alert]:not(:empty)")
}
