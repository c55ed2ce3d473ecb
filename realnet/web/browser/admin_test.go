//go:build slow || nightly

package browser

import (
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/chromedp/cdproto/network"

	"parley/core/chat"
	"parley/internal/testing/tier"
	"parley/realnet/operator"
	"parley/realnet/realnettest"
)

// awaitLevel returns when a new cluster has activated its feature level. The second wording is the last release's.
func (c *cluster) awaitLevel() {
	c.t.Helper()
	c.AwaitMatch(`feature level (activated|in force).* level=\d\d`)
}

// give gives a command as an operator. A new cluster refuses some until it has raised its feature level.
func (c *cluster) give(cmd chat.Command) {
	c.t.Helper()
	c.awaitLevel()
	_, err := operator.Operate(c.t.Context(), c.dir(1), cmd)
	check(c.t, err)
}

// startTeam gives a cluster that allows several devices, and the page of its administrator ada.
func startTeam(t *testing.T, size int) (*cluster, *tab) {
	c := startCluster(t, size)
	// not before the servers have told each other their versions
	realnettest.Until(t, "a setting to be taken", func() bool {
		_, err := operator.Operate(t.Context(), c.dir(1), chat.Set{Name: "login-policy", Value: "multi"})
		return err == nil
	})
	return c, c.signUpAdmin(c.url)
}

func (c *cluster) signUpAdmin(url string) *tab {
	ada := open(c.t, url).signUp("ada")
	c.makeAdmin("ada")
	ada.until("dispatchEvent(new Event('focus')), all('#administration').length") // without a reload
	return ada
}

func (p *tab) signIn(name, password string) *tab {
	p.t.Helper()
	p.click("Sign in")
	p.submit("name", name, "password", password)
	p.sees("#account", name)
	return p
}

func (p *tab) clicks(labels ...string) {
	p.t.Helper()
	for _, label := range labels {
		p.click(label)
	}
}

// shownLink takes the link of the dialog, and closes that.
func (p *tab) shownLink() string {
	p.t.Helper()
	p.sees("button", "Copy")
	link := value[string](p, "all('[name=link]')[0].value")
	p.click("Close")
	return link
}

// lists waits until the section has exactly the rows with these titles.
func (p *tab) lists(titles ...any) {
	p.t.Helper()
	p.until("all('.sheet').length && JSON.stringify(texts('.entries b')) === JSON.stringify($ ?? [])", titles...)
}

// An administrator finds an account and changes it, revokes an invite, changes a setting, and helps somebody who has
// forgotten the password.
func TestAdministration(t *testing.T) {
	tier.Slow(t)
	tier.Again(t, "firefox")
	tier.Again(t, "webkit")
	c, ada := startTeam(t, 1)
	bob := open(t, c.url).signUp("bob")
	c.person(chat.Signup{Name: "carla"})
	ada.click("Administration")
	ada.lists("ada", "bob", "carla")
	ada.write("[name=find]", "RL")
	ada.lists("carla")
	ada.clicks("carla", "Make administrator", "Make administrator")
	ada.sees(".row", "Administrator · 1 device")
	ada.clicks("carla", "Suspend", "Suspend")
	ada.sees(".row", "no devices Suspended")
	ada.clicks("carla", "Reactivate", "Reactivate")
	ada.seesNo(".tag.bad")

	ada.clicks("Invites", "New invite", "Create a link")
	invite := ada.shownLink()
	ada.lists("For 1 member")
	ada.clicks("Revoke", "Revoke")
	ada.sees(".hint", "No active invites")
	late := open(t, invite)
	late.sees(".hint", "expired")

	ada.click("Settings")
	ada.openSetting("Minimum password length")
	ada.submit("value", "1000")
	ada.sees(".error", "from 0 to 128")
	ada.submit("value", "12")
	ada.until("texts('#setting-min-password .value')[0] === '12'")
	ada.openSetting("Offline timeout")
	ada.submit("value", "1m 30s")
	ada.until("texts('#setting-lease .value')[0] === '90'")
	ada.openSetting("Support contact")
	ada.submit("value", "<b>Ada</b>, room 4")
	ada.sees("#setting-contact", "<b>Ada</b>, room 4")
	bob.clicks("Settings", "Change password")
	bob.sees("small", "At least 12 characters")

	phone := open(t, c.url)
	phone.sees("small", "At least 12 characters")
	phone.clicks("Sign in", "Forgot your password?")
	phone.sees(".card", "<b>Ada</b>, room 4")
	ada.clicks("Accounts", "bob", "Reset password", "Create a reset link")
	check(t, phone.window.navigate(ada.shownLink()))
	phone.submit("password", "short")
	phone.sees(".error", "at least 12")
	phone.submit("password", "only bob knows this")
	phone.sees("#account", "bob")
	phone.until("!location.href.includes('reset')")
	bob.sees("#signin", "signed out by")
	bob.submit("password", "only bob knows this")
	bob.sees("#account", "bob")
}

// A reset link that is used up or cut off leaves the browser's account alone. A good one signs that
// account out, in all tabs.
func TestResetLinkInAnothersBrowser(t *testing.T) {
	tier.Nightly(t, "page")
	c, ada := startTeam(t, 1)
	c.person(chat.Signup{Name: "b.o.b"})
	newLink := func() string {
		ada.clicks("b.o.b", "Reset password", "Create a reset link")
		return ada.shownLink()
	}
	ada.click("Administration")
	replaced := newLink()
	link := newLink()
	bob := ada.another(link[:len(link)-3])
	bob.sees("h1", "incomplete")
	bob.until("location.href = $[0]", replaced)
	bob.sees(".hint", "Ask an administrator")
	bob.click("Continue as ada")
	bob.sees("#account", "ada")

	check(t, bob.window.navigate(link+"%3E."))
	bob.sees(".card", "This signs ada out")
	bob.submit("password", "new")
	bob.sees("#account", "b.o.b")
	ada.sees("#signin", "signed out")
	again := open(t, link)
	again.sees(".hint", "been used")
}

// If the answer to the use of a reset link is lost, the page signs in all the same.
func TestResetLinkLosesItsAnswer(t *testing.T) {
	tier.Nightly(t, "page")
	c, ada := startTeam(t, 1)
	c.person(chat.Signup{Name: "bob"})
	ada.clicks("Administration", "bob", "Reset password", "Create a reset link")
	bob := open(t, ada.shownLink())
	bob.until(`((real) => window.fetch = async (url, options) => {
		const answer = await real(url, options);
		if (options?.body?.includes('useReset') && !sessionStorage.lost) throw new Error(sessionStorage.lost = answer.status);
		return answer;
	})(fetch)`)
	bob.submit("password", "new")
	bob.sees("#account", "bob")
	bob.until("sessionStorage.lost === '200'")
}

// People end their own devices, and administrators those of others. A label stays text, and the ended
// browser says who did it.
func TestDevices(t *testing.T) {
	tier.Nightly(t, "page")
	c, ada := startTeam(t, 1)
	laptop := open(t, c.url).signUp("bob")
	phone := open(t, c.url).signIn("bob", password)
	const label = "<img src=x> terminal"
	c.person(chat.Login{Name: "bob", Label: label})
	laptop.clicks("Settings", "Devices")
	laptop.until("all('.devices li').length === 3 && texts('.devices small')[0].startsWith('This device')")
	laptop.clicks("Sign out "+label, "Sign out")
	laptop.until("all('.devices li').length === 2")
	laptop.clicks("Sign out", "Sign out")
	phone.sees("#signin", "signed out by \u2068your device")
	phone.submit("password", password)
	phone.sees("#account", "bob")

	ada.clicks("Administration", "bob", "Sign out all devices", "Sign out")
	ada.sees("p", "bob is not signed in on any device")
	laptop.sees("#signin", "the administrator ada")
	phone.reloadAndWait()
	phone.sees("#signin", "the administrator ada")
}

// What an administrator decides about an account does not reach a namesake who has come meanwhile.
func TestAdministrationSparesNamesakes(t *testing.T) {
	tier.Nightly(t, "page")
	c, ada := startTeam(t, 1)
	bob := c.person(chat.Signup{Name: "bob"})
	ada.clicks("Administration", "bob", "Reset password")
	bob.do(chat.DeleteAccount{}, password)
	c.person(chat.Signup{Name: "bob"})
	ada.click("Create a reset link")
	ada.sees(".error", "someone else now has its name")
}

// Administrators see all rooms. They manage those without an owner, and cannot see into a private one that has owners.
func TestAllRooms(t *testing.T) {
	tier.Nightly(t, "page")
	c, ada := startTeam(t, 1)
	bob := c.person(chat.Signup{Name: "bob"})
	for i := range 120 {
		bob.do(chat.ChangeRoom{Op: chat.CreateRoom, Room: chat.Where{Name: fmt.Sprint("#room", i)},
			Private: i == 119, Topic: "secret"})
	}
	ada.clicks("Administration", "Rooms")
	ada.until("all('.row').length === 100")
	ada.click("More")
	ada.until("all('.row').length === 121")
	ada.write("[name=find]", "private")
	ada.lists("#room119")
	ada.click("#room119")
	ada.sees("p", "Only members")
	ada.click("Close")
	bob.do(chat.ChangeRoom{Op: chat.LeaveRoom, Room: chat.Where{Name: "#room7"}})
	ada.write("[name=find]", "no owner")
	ada.until(wakeUp + ", all('.row').length === 2")
	ada.clicks("#room7", "Archive", "Archive")
	ada.lists("#general")
}

// An administrator gives an owner to a private room that has none. The dialog shows the result, and the owner's short
// name finds the room.
func TestPrivateRoomGetsAnOwner(t *testing.T) {
	tier.Nightly(t, "page")
	c, ada := startTeam(t, 1)
	bob := c.person(chat.Signup{Name: "bob"})
	room := chat.Where{Name: "#ops"}
	c.person(chat.Signup{Name: "cy"})
	bob.do(chat.ChangeRoom{Op: chat.CreateRoom, Room: room, Private: true})
	bob.do(chat.ChangeRoom{Op: chat.InviteMember, Room: room, User: "cy"})
	bob.do(chat.ChangeRoom{Op: chat.LeaveRoom, Room: room})
	ada.clicks("Administration", "Rooms", "#ops", "Make owner")
	ada.sees("#dialog p", "owned by cy")
	ada.click("Close")
	ada.write("[name=find]", "cy")
	ada.lists("#ops")
}

// The keyboard alone changes a setting, and keeps its place. Back closes a dialog, then the
// administration. A reload stays in it.
func TestAdministrationByKeyboardAndBack(t *testing.T) {
	tier.Nightly(t, "page")
	c, ada := startTeam(t, 1)
	ada.write("textarea", "a draft")
	tabTo := func(text string) {
		t.Helper()
		for i := 0; !value[bool](
			ada, "document.activeElement.matches('a, button') && document.activeElement.textContent.includes($[0])",
			text,
		); i++ {
			ada.keys("\t")
			if i == 40 {
				t.Fatalf("Tab does not reach %q", text)
			}
		}
	}
	ada.until("all('#administration')[0].focus(), true")
	ada.keys("\r")
	ada.lists("ada")
	tabTo("Settings")
	ada.keys("\r")
	ada.sees(".row", "Team name")
	tabTo("Messages")
	ada.keys("\r")
	ada.sees(".row", "Maximum message size")
	tabTo("Maximum message size")
	ada.keys("\r")
	ada.submit("value", "20,000")
	ada.until(
		"document.activeElement.id === 'setting-max-body' && document.activeElement.textContent.includes('19.5 KiB')",
	)

	c.person(chat.Signup{Name: "bob"}).say("#general", "not read yet")
	ada.sees("#rooms .badge", "1")
	ada.keys("\r")
	ada.sees("#dialog-title", "Maximum message size")
	ada.until("history.back(), true")
	ada.sees(".tabs [aria-current]", "Settings")
	ada.until("history.back(), true")
	ada.sees(".tabs [aria-current]", "Accounts")
	ada.sees("#rooms .badge", "1")
	ada.until("history.back(), true")
	ada.shows("not read yet")
	ada.until("all('textarea')[0].value === 'a draft'")

	ada.clicks("Administration", "Cluster")
	ada.reloadAndWait()
	ada.sees(".health", "One server and no backup")
	ada.sees(".health", "Losing n1's machine would lose everything")
	c.give(chat.SetRole{Name: "ada"})
	ada.sees("#toast", "You are now a member")
	ada.until("all('#talk').length && !all('#administration').length")
}

// A member never fetches the administration. If one of its files fails, the page says so and tries again when asked.
// An administrator's browser keeps them, so they open while the page's own server is away.
func TestAdministrationFiles(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1)
	f := startFileProxy(t, c)
	var asked, failing atomic.Bool
	f.answer(func(w http.ResponseWriter, r *http.Request) {
		if strings.Contains(r.URL.Path, "/parts/admin/") {
			asked.Store(true)
			if failing.Load() && strings.HasSuffix(r.URL.Path, "/parts/admin/admin.js") {
				badGateway(w, r)
				return
			}
		}
		f.server.ServeHTTP(w, r)
	})
	bob := open(t, f.url).signUp("bob")
	bob.hasKept()
	bob.until("location.hash = '#/admin/accounts'")
	bob.until("location.hash.startsWith('#/c/')")
	if asked.Load() {
		t.Error("a member has fetched the administration")
	}

	failing.Store(true)
	ada := c.signUpAdmin(f.url)
	ada.click("Administration")
	ada.sees(".error", "could not load parts/admin/admin.js")
	failing.Store(false)
	ada.click("Try again")
	ada.lists("ada", "bob")

	ada.hasKept()
	ada.until(
		wakeUp + ", (await (await caches.open('page')).keys()).some((r) => r.url.endsWith('/parts/admin/admin.js'))",
	)
	ada.onlyInChromium()
	devtools(ada, network.ClearBrowserCache, "{}")
	f.answer(badGateway)
	ada.reloadAndWait()
	ada.lists("ada", "bob")
}
