//go:build unix && (slow || nightly)

package browser

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"parley/core/chat"
	"parley/internal/testing/proctest"
	"parley/internal/testing/tier"
	"parley/realnet/realnettest"
)

// setUpTeam follows the first-run banner by keyboard, and returns the link that invites a colleague.
func (p *tab) setUpTeam(name string) string {
	p.t.Helper()
	p.pressButton("Name your team")
	p.hasFocusOn("[name=team]")
	p.keys(name + "\r")
	p.hasFocusOn("[name=uses]")
	p.keys("\r")
	return p.shownLink()
}

// The link that init prints without a domain leads to a named team with a colleague in it.
func TestFirstRun(t *testing.T) {
	tier.Nightly(t, "page")
	needBrowser(t)
	dir := filepath.Join(t.TempDir(), "n1")
	printed := run(t, program(t, "parleyd"), "init", "--team", "--data", dir, "--advertise",
		realnettest.FreeAddresses(t, 1)[0])
	link := regexp.MustCompile(`http://\S+/join#\S+`).FindString(printed)
	server := startProcess(t, "serve", "--data", dir, "--ballast", "0", "--metrics", "off")
	page := server.AwaitMatch(servesPage + `" .*url=(\S+) `)
	if !strings.HasPrefix(link, page+"/join#") {
		t.Fatalf("the web app is at %s, but init printed:\n%s", page, printed)
	}
	stranger := open(t, page)
	stranger.sees(".hint", "Welcome to Parley")
	stranger.look("first-run-sign-in")

	ada := open(t, link).signUp("ada")
	ada.sees(".first-run", "giving it a name")
	ada.look("first-run-banner")
	ada.click("Name your team")
	ada.submit("team", " ")
	ada.sees(".error", "Enter a short name")
	ada.look("first-run-name")
	ada.click("Close")
	ada.setUpTeam("Acme <Labs>")
	ada.sees("#cluster-name", "Acme <Labs>")

	ada.reloadAndWait()
	ada.sees(".first-run", "only member")
	ada.look("first-run-alone")
	ada.clicks("Invite a colleague", "Create a link")
	ada.sees(".hint", "only on the server’s own machine")
	ada.look("first-run-link")
	bob := open(t, ada.shownLink())
	bob.sees(".hint", "You are invited to Acme <Labs>")
	bob.signUp("bob")
	ada.sees("#toast", "bob has joined")
	ada.seesNo(".first-run")
	bob.seesNo(".first-run")

	// Servers with network addresses also get an invite that works on other machines. Only the page sees such an address.
	ada.until(`((real) => window.fetch = (url, ...rest) => url !== '/api/servers' ? real(url, ...rest) :
		real(url).then((r) => r.text()).then((text) => new Response(text.replace('127.0.0.1', $[0]))))(fetch)`, sharedName)
	ada.clicks("Invite people", "Create a link")
	ada.sees("label", "Invite for a terminal")
	ada.sees("small", "Keep this link private")
	ada.look("first-run-terminal")
	ada.is("navigator.clipboard.writeText = async (text) => window.copied = text, true")
	for label, name := range map[string]string{"Copy link": "link", "Copy terminal invite": "terminal"} {
		ada.clickAmong("dialog button", label)
		ada.until("window.copied === all(`[name=${$[0]}]`)[0].value", name)
	}
	invite := value[string](ada, "all('[name=terminal]')[0].value.replace($[0], '127.0.0.1')", sharedName)
	joinAtTerminal(t, invite)
}

// joinAtTerminal signs up cy with an invite that must not make an administrator.
func joinAtTerminal(t *testing.T, invite string, env ...string) {
	env = append(env, "PARLEY_HOME="+filepath.Join(t.TempDir(), "parley"))
	parley := func(args ...string) string {
		cmd := exec.Command(program(t, "parley"), append(args, "--timeout", "1m")...)
		cmd.Env = append(os.Environ(), env...)
		cmd.Stdin = strings.NewReader(password + "\n")
		return proctest.CombinedOutput(t, cmd)
	}
	parley("join", invite, "--name", "cy", "--password-stdin")
	if me := parley("whoami"); !strings.Contains(me, "cy") || strings.Contains(me, "admin") {
		t.Errorf("parley whoami printed %q", me)
	}
}

// The first-run banner stays dismissed, and a cluster with open sign-up never shows it.
func TestFirstRunIsOptional(t *testing.T) {
	tier.Nightly(t, "page")
	c, ada := startTeam(t, 1)
	ada.say("hello")
	ada.shows("hello")
	ada.seesNo(".first-run")
	c.give(chat.Set{Name: "registration", Value: "invite"})
	ada.reloadAndWait()
	ada.sees(".first-run", "this new team")
	c.give(chat.Set{Name: "registration", Value: "open"})
	c.named("bob", "Bob Ström")
	c.give(chat.Set{Name: "registration", Value: "invite"})
	ada.reloadAndWait()
	ada.sees(".first-run", "Your team has no name yet.")
	ada.pressButton("Dismiss")
	ada.hasFocusOn("#text")
	ada.reloadAndWait()
	ada.say("again")
	ada.shows("hello", "again")
	ada.seesNo(".first-run")
}

// A dead link is refused before its form is shown. A link that expires while its form is open is refused at the end,
// and so is any dead link once the server has stopped checking them.
func TestDeadLinksAreRefusedFirst(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1)
	c.person(chat.Signup{Name: "ada"})
	c.give(chat.Set{Name: "contact", Value: "Ada, room 4"})
	code, hash := newLinkCode()
	c.give(chat.CreateInvite{Hash: hash, Uses: 1, LifeNs: 1})
	c.give(chat.CreateReset{Name: "ada", Hash: hash, LifeNs: 1})
	c.give(chat.CreateRescue{Name: "ada", Hash: hash, LifeNs: 1})
	for scene, path := range map[string]string{"invite": "/join#" + code, "reset": "/reset#ada." + code,
		"personal": "/reset#ada." + code + "/welcome", "rescue": "/rescue#ada." + code} {
		p := open(t, c.url+path)
		p.sees("h1", "no longer works")
		p.seesNo("form")
		p.look("dead-" + scene)
		p.hasFocusOn("button")
		p.keys("\r")
		p.sees("[name=password]", "")
	}

	good, hash := newLinkCode()
	c.give(chat.CreateInvite{Hash: hash, Uses: 1, LifeNs: 3600e9})
	slow := open(t, c.url+"/join#"+good)
	slow.sees("h1", "Create your account")
	c.give(chat.Set{Name: "registration", Value: "closed"})
	open(t, c.url+"/join#"+good).sees(".card", "Sign-up is currently closed")
	c.give(chat.Set{Name: "registration", Value: "invite"})
	c.give(chat.RevokeInvite{Hash: hash})
	slow.submit("name", "bob", "password", password)
	slow.sees(".error", "expired")

	for range 6 { // with the four above, this reaches the limit
		slow.reloadAndWait()
		slow.sees("h1", "no longer works")
	}
	slow.reloadAndWait()
	slow.submit("name", "bob", "password", password)
	slow.sees(".error", "expired")
}

// A new role and a room's new owners appear in open tabs and panels without polling.
func TestRolesChangeInOpenTabs(t *testing.T) {
	tier.Nightly(t, "page")
	c, ada := startTeam(t, 1)
	bob := open(t, c.url).signUp("bob")
	cy := c.person(chat.Signup{Name: "cy"})
	cy.createRoom("#ops", "ada", "bob")
	bob.openConversation("#ops")
	bob.click("Details")
	bob.hasTexts(".members li:has(> small) .name", "cy")
	cy.do(chat.ChangeRoom{Op: chat.SetMemberRole, Room: chat.Where{Name: "#ops"}, User: "ada", Owner: true})
	bob.hasTexts(".members li:has(> small) .name", "ada,cy")

	// Neither tab polls any more.
	bob.until("Object.defineProperty(document, 'hidden', { value: true })")
	ada.until(`((set) => window.setTimeout = (run, ms, ...rest) => ms < 5000 || !ms ? set(run, ms, ...rest) : 0)(setTimeout)`)
	ada.click("Administration")
	ada.lists("ada", "bob", "cy")
	c.makeAdmin("bob")
	bob.sees("#toast", "You are now an administrator")
	ada.until("texts('.row').filter((text) => text.includes('Administrator')).length === 2")
	c.give(chat.SetRole{Name: "bob"})
	bob.seesNo("#administration")
}

// At session-idle, only a browser without an open tab is signed out. At session-max, an open tab is signed out too, and
// its draft is there after the next sign-in.
func TestSessionsExpireInThePage(t *testing.T) {
	tier.Nightly(t, "page")
	c, ada := startTeam(t, 1)
	bob := open(t, c.url).signUp("bob")
	check(t, bob.window.navigate("about:blank"))
	c.operate("set", "session-idle", "1 minute")
	ada.write("#text", "half a thought")
	ada.click("Administration")
	// The limit can't be shorter, and it is enforced up to a quarter late.
	defer func(usual time.Duration) { *patience = usual }(*patience)
	*patience += 3 * time.Minute
	ada.until("texts('.row').some((text) => text.includes('bob') && text.includes('no devices'))")
	check(t, bob.window.navigate(c.url))
	bob.sees(".card", "time limit")
	bob.submit("name", "bob", "password", password)
	bob.sees("#account", "bob")

	ada.clickAmong("#close-admin", "")
	ada.sees("#account", "ada")
	c.give(chat.Set{Name: "session-max", Value: "1s"})
	ada.sees(".card", "time limit")
	ada.look("session-expired")
	c.give(chat.Set{Name: "session-max", Value: "off"})
	ada.submit("name", "ada", "password", password)
	ada.until("all('#text')[0].value === 'half a thought'")
}
