//go:build slow || nightly

package browser

import (
	"crypto/sha256"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"testing"

	"parley/core/chat"
	"parley/internal/testing/tier"
)

// addHook creates the room #ops with the webhook "alerts", and returns the webhook's URL.
func (c *cluster) addHook(owner person, private bool, members ...string) string {
	ops := chat.Where{Name: "#ops"}
	token := strings.Repeat("a", 32)
	owner.do(chat.ChangeRoom{Op: chat.CreateRoom, Room: ops, Private: private})
	for _, name := range members {
		owner.do(chat.ChangeRoom{Op: chat.InviteMember, Room: ops, User: name})
	}
	owner.do(chat.CreateHook{Room: ops, Name: "alerts", Hash: sha256.Sum256([]byte(token))})
	return strings.TrimSuffix(c.pageOf(1), "/") + "/hooks/" + token
}

const alert = `{"text":"disk full"}`

// A password change signs out other devices and pauses webhooks unless the user opts out, and offers to resume them.
func TestPasswordChangeRevokesByDefault(t *testing.T) {
	tier.Slow(t)
	c, ada := startTeam(t, 1)
	c.awaitLevel()
	hook := c.addHook(c.person(chat.Login{Name: "ada"}), false)
	thief := open(t, c.url).signIn("ada", password)

	ada.clicks("Settings", "Change password")
	ada.sees(".consequences", "These webhooks will be paused: alerts in #ops")
	ada.look("password-review")
	ada.clicks("Sign out my other devices", "Keep these working")
	ada.submit("password", password, "newPassword", "routine")
	ada.sees("#toast", "Password changed")
	postTo(t, hook, alert, http.StatusOK)
	thief.say("still here")
	ada.sees(".body", "still here")

	ada.clicks("Settings", "Change password")
	ada.submit("password", "routine", "newPassword", "after a theft")
	thief.sees("#signin", "signed out")
	ada.sees(".stopped", "Paused")
	ada.look("password-stopped")
	postTo(t, hook, alert, http.StatusForbidden)
	ada.clicks("Resume alerts", "Resume")
	ada.sees("#toast", "Password changed")
	postTo(t, hook, alert, http.StatusOK)
}

// A password change names the account that another device has let in with a reset link.
func TestPasswordChangeNamesAdmittedAccounts(t *testing.T) {
	tier.Nightly(t, "page")
	c, ada := startTeam(t, 1)
	c.awaitLevel()
	c.person(chat.Signup{Name: "bob"})
	code, hash := newLinkCode()
	c.person(chat.Login{Name: "ada"}).do(chat.CreateReset{Name: "bob", Hash: hash, LifeNs: 3600e9})
	thief := open(t, strings.TrimSuffix(c.pageOf(1), "/")+"/reset#bob."+code)
	thief.submit("password", "a new password")
	thief.say("hello")

	ada.clicks("Settings", "Change password")
	ada.submit("password", password, "newPassword", "after a theft")
	ada.sees(".parts", "through the revoked access: bob.")
}

// A reset link pauses no webhook, but shows the account's webhooks and asks until the user has answered.
func TestResetLinkAsksAboutWebhooks(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1)
	hook := c.addHook(c.person(chat.Signup{Name: "bob"}), false)
	code, hash := newLinkCode()
	c.give(chat.CreateReset{Name: "bob", Hash: hash, LifeNs: 3600e9})
	bob := open(t, strings.TrimSuffix(c.pageOf(1), "/")+"/reset#bob."+code)
	bob.submit("password", "a new password")
	bob.sees(".consequences", "alerts in #ops")
	bob.look("reset-review")
	postTo(t, hook, alert, http.StatusOK)
	bob.reloadAndWait()
	bob.click("Stop these")
	bob.sees(".stopped", "Paused")
	postTo(t, hook, alert, http.StatusForbidden)
	bob.clicks("New URL: alerts", "Replace URL")
	postTo(t, bob.shownSecret(), alert, http.StatusOK)
	bob.is("!localStorage.getItem('was reset')")
}

// Offboarding proposes a successor in a private room that the administrator isn't in. The successor gets the new URL.
func TestSuccessorGetsTheNewURL(t *testing.T) {
	tier.Nightly(t, "page")
	c, ada := startTeam(t, 1)
	c.awaitLevel()
	bob := open(t, c.url).signUp("bob")
	lea := c.named("lea", "Lea Brandt")
	c.person(chat.Signup{Name: "cy"})
	hook := c.addHook(lea, true, "bob", "cy")
	// The room has another owner, so bob manages only the webhook.
	lea.do(chat.ChangeRoom{Op: chat.SetMemberRole, Room: chat.Where{Name: "#ops"}, User: "cy", Owner: true})

	ada.clicks("Administration", "Lea Brandt", "Offboard")
	ada.until("all('[name=to]')[0].value === 'bob'")
	ada.look("offboard-successor")
	ada.click("Offboard")
	ada.sees(".belongings", "bob now owns them, was notified")
	ada.look("offboard-paused")
	postTo(t, hook, alert, http.StatusForbidden)

	bob.openConversation("#ops")
	bob.clicks("Details", "Manage webhooks")
	bob.sees(".stopped", "Paused")
	bob.sees(".hook", "Owned by bob")
	bob.look("hook-paused")
	bob.clicks("New URL: alerts", "Replace URL")
	postTo(t, bob.shownSecret(), alert, http.StatusOK)
	postTo(t, hook, alert, http.StatusNotFound)
}

// Setting a password pauses the bots whose tokens the user received, and the administrator can resume them.
func TestSetPasswordPausesBots(t *testing.T) {
	tier.Nightly(t, "page")
	c, ada := startTeam(t, 1)
	c.awaitLevel()
	lea := c.named("lea", "Lea Brandt")
	c.give(chat.SetRole{Name: "lea", Admin: true})
	token := strings.Repeat("b", 32)
	lea.do(chat.CreateBot{Name: "digest", Hash: sha256.Sum256([]byte(token))})
	hook := strings.TrimSuffix(c.pageOf(1), "/") + "/hooks/" + token
	const payload = `{"channel":"@ada","text":"hello"}`

	ada.clicks("Administration", "Lea Brandt", "Reset password", "set a password yourself")
	ada.sees(".consequences", "These bots will be paused: digest")
	ada.submit("newPassword", "a new password")
	ada.sees("h3", "Paused bots")
	ada.look("bots-paused")
	postTo(t, hook, payload, http.StatusForbidden)
	ada.click("Done")
	ada.clickAmong("button.row", "Paused")
	ada.sees(".caution", "This bot is paused")
	ada.look("bot-paused")
	ada.clicks("Resume digest", "Resume")
	ada.sees("#toast", "Resumed digest")
	postTo(t, hook, payload, http.StatusOK)
}

// Removing a member takes a private room out of an invite, and the dialog offers an equivalent replacement.
func TestRemovalOffersAReplacementInvite(t *testing.T) {
	tier.Nightly(t, "page")
	c, ada := startTeam(t, 1)
	c.awaitLevel()
	c.person(chat.Signup{Name: "bob"})
	owner := c.person(chat.Login{Name: "ada"})
	c.addHook(owner, true, "bob")
	owner.do(chat.CreateInvite{Hash: chat.InviteHash{1}, Uses: 5, LifeNs: 3600e9, Rooms: "#ops"})

	ada.openConversation("#ops")
	ada.click("Details")
	ada.click("Remove")
	ada.click("Remove")
	ada.sees(".hook", "no longer leads to #ops")
	ada.look("invite-narrowed")
	ada.click("Create a replacement")
	ada.sees("label", "New invite for 5 members")
	open(t, value[string](ada, "all('[name=link]')[0].value")).signUp("max").sees("#rooms", "ops")
}

// A member who becomes a guest keeps only the rooms that the administrator selects.
func TestNewGuestKeepsOnlySelectedRooms(t *testing.T) {
	tier.Nightly(t, "page")
	c, ada := startTeam(t, 1)
	c.awaitLevel()
	bob := open(t, c.url).signUp("bob")
	lea := c.named("lea", "Lea Brandt")
	lea.createRoom("#project", "bob")
	c.addHook(lea, true, "bob")
	bob.until("all('#rooms a').length === 3")

	ada.clicks("Administration", "bob", "Make guest")
	ada.sees("small", "including 1 private room")
	ada.clickAmong("dialog label", "#project")
	ada.look("make-guest")
	ada.click("Make guest")
	ada.sees("#toast", "bob is now a guest")
	bob.until("all('#rooms a').length === 1 && texts('#rooms a')[0].includes('project')")
}

// A mention word or a deleted account's name can't be taken, until an administrator releases the latter.
func TestReservedNames(t *testing.T) {
	tier.Nightly(t, "page")
	c, ada := startTeam(t, 1)
	c.person(chat.Signup{Name: "lea"}).do(chat.DeleteAccount{}, password)
	c.give(chat.Set{Name: "registration", Value: "invite"})
	code, hash := newLinkCode()
	c.give(chat.CreateInvite{Hash: hash, Uses: 1, LifeNs: 3600e9})
	newcomer := open(t, c.url+"/join#"+code)
	newcomer.submit("name", "Channel", "password", password)
	newcomer.sees(".error", "mentions a whole room")
	newcomer.submit("name", "lea")
	newcomer.sees(".error", "belonged to a deleted account")
	newcomer.look("reserved-name")

	ada.clicks("Administration", "Release a deleted name")
	ada.look("release-name")
	ada.submit("name", "lea")
	ada.sees("#toast", "can be used again")
	newcomer.signUp("lea")
}

// A sign-up form that was opened before invites became necessary asks for one.
func TestSignUpAsksForAnInvite(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1)
	stranger := open(t, c.url)
	stranger.sees("h1", "Create your account")
	c.give(chat.Set{Name: "registration", Value: "invite"})
	stranger.submit("name", "eve", "password", password)
	stranger.sees(".error", "You need an invite")
	stranger.sees("small", "Paste the link that an administrator sent you")
	stranger.look("invite-needed")
}

// A visitor behind a proxy is told that signing up needs an invite, although the server's own machine needs none.
func TestVisitorBehindAProxyNeedsAnInvite(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1)
	target, err := url.Parse(c.pageOf(1))
	check(t, err)
	proxy := httptest.NewServer(httputil.NewSingleHostReverseProxy(target))
	t.Cleanup(func() { proxy.CloseClientConnections(); proxy.Close() })
	open(t, c.url).signUp("ada")

	visitor := open(t, proxy.URL)
	visitor.sees(".hint", "New here? You need an invite.")
	visitor.look("invite-only")
	visitor.click("Create an account")
	code, hash := newLinkCode()
	c.give(chat.CreateInvite{Hash: hash, Uses: 1, LifeNs: 3600e9})
	visitor.submit("name", "bob", "password", password, "code", proxy.URL+"/join#"+code)
	visitor.sees("#title", "#general")
}

// Adding the first second factor signs out the other devices.
func TestFirstFactorSignsOutOtherDevices(t *testing.T) {
	tier.Nightly(t, "signin")
	c, ada := startTeam(t, 1)
	c.awaitLevel()
	thief := open(t, c.url).signIn("ada", password)
	ada.openWays("Set up")
	ada.submit("password", password)
	ada.submit("code", ada.shownApp()(0))
	ada.sees("h2", "Save your recovery codes")
	thief.sees("#signin", "two-factor authentication")
}

// After a reset link has removed an account's only passkey, the user is told that signing in needs a recovery code, and
// can confirm their identity with one to add a passkey again.
func TestResetLeavesOnlyRecoveryCodes(t *testing.T) {
	tier.Nightly(t, "signin")
	c, ada := startTeam(t, 1)
	c.awaitLevel()
	site := strings.Replace(strings.TrimSuffix(c.pageOf(1), "/"), "127.0.0.1", "localhost", 1)
	bob := open(t, site)
	bob.addAuthenticator()
	bob.signUp("bob").openWays("Add a passkey")
	bob.submit("password", password)
	bob.submit("label", "Laptop")
	recovery := bob.savedCodes()

	code, hash := newLinkCode()
	c.give(chat.CreateReset{Name: "bob", Hash: hash, LifeNs: 3600e9})
	check(t, bob.window.navigate(site+"/reset#bob."+code))
	bob.submit("password", "a new password")
	bob.submit("code", recovery[0])
	bob.sees(".hint", "every sign-in now uses up a recovery code")
	bob.sees(".ways", "9 of 10 left")
	bob.look("ways-recovery-only")

	ada.clicks("Administration", "bob", "Reset password")
	ada.look("reset-password")
	ada.click("reset their 2FA")
	ada.submit("password", password)
	ada.sees("h2", "Reset 2FA for bob")

	bob.forgetProof()
	bob.click("Add a passkey")
	bob.submit("password", "a new password", "code", recovery[1])
	bob.submit("label", "Laptop")
	bob.savedCodes()
	bob.sees(".hint", "You sign in with a passkey")
}

// An administrator cannot erase a message of theirs that was reported, by deleting its room or by shortening retention.
func TestReportedAdministratorCannotErase(t *testing.T) {
	tier.Nightly(t, "page")
	c, ada := startTeam(t, 1)
	c.awaitLevel()
	bob := c.person(chat.Signup{Name: "bob"})
	bob.createRoom("#ops", "ada")
	ada.openConversation("#ops")
	ada.say("an insult")
	ada.shows("an insult")
	seq := bob.say("#ops", "reported").Seq - 1
	bob.do(chat.ReportMessage{In: chat.Where{Name: "#ops"}, Seq: seq})

	ada.clicks("Details", "Delete room")
	ada.submit("name", "ops")
	ada.sees(".error", "You cannot erase these messages right now")
	ada.visit("#/admin/retention")
	ada.click("Team default")
	ada.submit("days", "1")
	ada.click("Save")
	ada.sees(".error", "You cannot erase these messages right now")
}
