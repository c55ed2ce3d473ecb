//go:build slow || nightly

package browser

import (
	"testing"

	"parley/core/chat"
	"parley/internal/testing/tier"
)

// Somebody who signs up in place of signing in, or follows a habit from Slack, is told where to go.
func TestSlackHabitsShowTheWay(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1)
	c.person(chat.Signup{Name: "bob"})
	ada := open(t, c.url)
	ada.sees("h1", "Create your account")
	ada.submit("name", "bob", "password", "secret")
	ada.sees(".error", "If the account is yours, choose Sign in.")
	ada.submit("name", "ada", "password", "secret")
	ada.sees("#title", "#general")

	for command, way := range map[string]string{
		"/MSG @bob": "Did you mean /dm?", "/join ops": "Search or jump to", "/kick @bob": "Details", "/away": "/status",
		"/call": "isn’t available",
	} {
		ada.say(command)
		ada.sees("dialog p", way)
		ada.receiveLateClose()
		ada.click("Send as text")
		ada.sees(".body", command[:3])
	}

	ada.click("Later")
	ada.sees(".hint", "Saved messages are under Saved.")
}
