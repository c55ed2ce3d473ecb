//go:build slow || nightly

package browser

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"parley/core/chat"
	"parley/internal/testing/tier"
)

// The link that dev prints makes an administrator. Her links work in a browser and in parley join, and
// she sees a server fail.
func TestInvitesAndTheClusterView(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 3, "--registration", "invite")
	ada := open(t, c.url).signUp("ada")
	ada.until("location.pathname === '/'") // the code is gone from the address
	ada.click("Invite people")
	ada.submit("uses", "2")
	ada.sees("button", "Copy")
	link := value[string](ada, "all('[name=link]')[0].value")
	ada.click("Close")

	bob := open(t, link).signUp("bob")
	bob.seesNo("#administration")
	home := t.TempDir()
	parley := program(t, "parley")
	file := filepath.Join(home, "password")
	check(t, os.WriteFile(file, []byte(password), 0o600))
	t.Setenv("PARLEY_HOME", filepath.Join(home, "parley"))
	run(t, parley, "join", link, "--name", "carl", "--password-file", file, "--timeout", "1m")
	late := open(t, link)
	late.sees(".hint", "no uses left")

	ada.click("New message")
	ada.openConversation("bob")
	for _, label := range []string{"Details", "Manage account", "Suspend", "Suspend"} {
		ada.click(label)
	}
	bob.sees("#signin", "signed out")
	ada.clicks("Done", "Administration", "Cluster") // the first closes the list of revoked invites
	ada.sees(".health", "Healthy, but there is no backup")
	ada.sees("td", "leader")
	c.kill(3)
	ada.sees(".health", "n3 is not responding")
	c.kill(2)
	ada.sees(".health", "Unavailable: the cluster cannot accept messages")
}

// A server that knows the public name of its page prints invites as links.
func TestInviteIsALink(t *testing.T) {
	tier.Slow(t)
	c := startCluster(t, 1)
	c.Interrupt()
	c.restart(1, "--web-proxy", "127.0.0.1", "--web-url", "https://chat.example/")
	if said := run(
		t, program(t, "parleyd"), "invite", "--data", c.dir(1),
	); !strings.HasPrefix(said, "https://chat.example/join#") {
		t.Errorf("got %s", said)
	}
}

// A second device is told that it ends the first one's session, and can change that.
func TestSecondDevice(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1)
	first := open(t, c.url).signUp("ada")
	second := open(t, c.url)
	c.makeAdmin("ada")
	second.click("Sign in")
	second.submit("name", "ada", "password", password)
	second.sees(".card", "sign you out of Chrome")
	second.click("Allow multiple devices")
	second.click("Sign in here")
	second.sees("h2", "Multiple devices")
	second.click("Close")
	first.sees(".card", "your account signed in")
	first.submit("password", password)
	first.say("on both")
	second.shows("on both")
}

// A refused text is kept. A wrong password holds up nothing. Signing out and deleting end the session.
func TestRefusalsAndOwnAccount(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1)
	ada := open(t, c.url).signUp("ada")
	c.person(chat.Signup{Name: "bob"}).say("ada", "hi")
	ada.openConversation("bob")
	toggleBlock := func(from, to string) {
		ada.click("Details")
		ada.click(from)
		ada.sees("button", to)
		ada.click("Close")
	}
	toggleBlock("Block", "Unblock")
	ada.say("sorry")
	ada.sees(".failed", "You have blocked")
	toggleBlock("Unblock", "Block")
	ada.click("Resend")
	ada.shows("hi", "sorry")
	ada.until("all('.attach').length") // the offer of a file needs this part
	ada.say(strings.Repeat("ä ", 6000))
	ada.sees("p", "17,999 bytes")
	ada.click("Cancel")

	ada.click("Settings")
	ada.click("Change password")
	ada.submit("password", "wrong", "newPassword", "new")
	ada.sees(".error", "Incorrect")
	ada.submit("password", password)
	ada.sees("#toast", "changed")
	leave := func(how func()) {
		ada.until("window.before = true")
		ada.click("Settings")
		how()
		ada.until("!window.before && !Object.keys(localStorage).join().includes('draft')")
		ada.submit("password", "new")
	}
	leave(func() { ada.click("Sign out") })
	ada.sees("#title", "bob")
	leave(func() {
		ada.click("Delete account")
		ada.submit("password", "new")
	})
	ada.sees(".error", "No one has")
}
