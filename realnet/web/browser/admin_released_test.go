//go:build slow || nightly

package browser

import (
	"testing"

	"parley/core/chat"
	"parley/internal/proctest"
	"parley/internal/tier"
)

// releasedCluster runs the parleyd of 0.2. After upgrade, servers that are started are today's.
func releasedCluster(t *testing.T, size int) (c *cluster, upgrade func()) {
	upgrade = install(t, proctest.Named("0.2"))
	return startCluster(t, size), upgrade
}

// Today's page may meet a server of 0.2 behind a proxy. It says what that lacks, and the old actions work.
func TestReleasedPageServerLacksAdministration(t *testing.T) {
	tier.Nightly(t, "promises")
	c, upgrade := releasedCluster(t, 1)
	upgrade()
	f := startFileProxy(t, c)
	f.answer(startFileProxy(t, startCluster(t, 1)).server.ServeHTTP)
	ada := c.signUpAdmin(f.url)
	c.person(chat.Signup{Name: "bob"}).say("ada", "hi")
	ada.clicks("Settings", "Devices")
	ada.sees(".error", "older version")
	ada.clicks("Close", "Administration")
	for _, section := range []string{"Accounts", "Invites", "Rooms", "Settings"} {
		ada.click(section)
		ada.until("texts('.tabs [aria-current]')[0] === $[0] && texts('.problem')[0].includes('older version')",
			section)
	}
	ada.click("Cluster")
	ada.sees(".health", "One server and no backup")
	ada.click("New message")
	ada.listsPeople("bob", "ada")
	ada.seesNo(".tick")
	ada.openConversation("bob")
	ada.clicks("Details", "Manage account", "Reset password", "Create a reset link")
	ada.sees(".error", "older version")
	ada.clicks("Close", "Manage account", "Suspend", "Suspend")
	ada.sees("#toast", "bob was suspended")
}

// During an upgrade, today's server shows the lists. What needs the new level is refused, also while a server of 0.2
// leads, and holds up no message.
func TestReleasedPageLeaderLacksAdministration(t *testing.T) {
	tier.Nightly(t, "promises")
	c, upgrade := releasedCluster(t, 3)
	c.person(chat.Signup{Name: "bob"})
	c.person(chat.Signup{Name: "ada"}).do(chat.Logout{})
	c.makeAdmin("ada")
	follower := c.leader()%3 + 1
	c.kill(follower)
	upgrade()
	ada := open(t, c.restart(follower).AwaitMatch(`in a browser" .*url=(\S+) `)).signIn("ada", password)
	ada.clicks("Administration", "bob", "Reset password", "Create a reset link")
	ada.sees(".error", "parleyd upgrade")
	ada.clicks("Close", "Settings")
	ada.openSetting("Minimum password length")
	ada.submit("value", "12")
	ada.sees(".error", "parleyd upgrade")
	ada.click("Close")
	ada.openConversation("#general")
	c.person(chat.Signup{Name: "cy"})
	ada.until("location.hash = '#/to/bob,cy'")
	ada.sees(".beginning", "parleyd upgrade")
	ada.clicks("Find or create a room", "Create a room")
	ada.submit("name", "Pläne")
	ada.sees(".error", "Until the servers are upgraded")
	ada.clicks("Close", "Directory", "ada", "Edit profile")
	ada.submit("displayName", "Ada Lovelace")
	ada.sees(".error", "parleyd upgrade")
	ada.click("Close")
	ada.say("still here")
	ada.shows("still here")
}
