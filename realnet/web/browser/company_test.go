//go:build slow || nightly

package browser

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"parley/core/chat"
	"parley/internal/testing/oidctest"
	"parley/internal/testing/proctest"
	"parley/internal/testing/tier"
	"parley/realnet/realnettest"
)

// company is a cluster that admits the people of a mock provider. Its url is the page to which that returns.
type company struct {
	*cluster
	provider *oidctest.Provider
}

// startCompany turns company sign-in on, at the page of one server. The provider knows ada, bob and lea.
func startCompany(c *cluster, node int, flags ...string) company {
	p := oidctest.Start()
	c.t.Cleanup(p.Close)
	for _, name := range []string{"ada", "bob", "lea"} {
		p.Add(name, nil)
	}
	secret := filepath.Join(c.t.TempDir(), "secret")
	check(c.t, os.WriteFile(secret, []byte(oidctest.ClientSecret), 0o600))
	c.awaitLevel()
	c.url = strings.TrimSuffix(c.pageOf(node), "/")
	for i := range c.addresses {
		run(c.t, program(c.t, "parleyd"),
			append([]string{"sso", "set", "--data", c.dir(i + 1), "--issuer", p.Issuer,
				"--client-id", oidctest.ClientID,
				"--client-secret-file", secret, "--name", "Acme", "--allow-domain", "example.com", "--url", c.url},
				flags...)...)
	}
	return company{c, p}
}

// follow clicks a control that leads to another document, and waits for that.
func (p *tab) follow(css, label string) {
	p.t.Helper()
	p.until("((e) => e && (window.isOld = true, setTimeout(() => e.click(), 50)))(all($[0]).find((e) => e.textContent.includes($[1])))",
		css, label)
	p.until(hasReloaded)
}

// continueAs goes to the provider by a button, and signs in there.
func (p *tab) continueAs(label, name string) {
	p.t.Helper()
	p.follow("button", label)
	p.follow("#as-"+name, "")
}

// joinAs makes a new account.
func (p *tab) joinAs(name string) *tab {
	p.t.Helper()
	p.continueAs("Continue with Acme", name)
	p.click("Start chatting")
	p.sees("#account", name)
	p.isOnline(true)
	return p
}

func (p *tab) signOut() {
	p.t.Helper()
	p.clickAmong("#account", "Settings")
	p.follow("button", "Sign out")
	p.sees(".card h1", "Sign in")
}

// forgetProof makes the page ask for a proof, as it does ten minutes after the last one.
func (p *tab) forgetProof() { p.until("localStorage.proved = '1'") }

// newLinkCode returns the code of an invite or a reset link, and what the servers store of it.
func newLinkCode() (string, chat.InviteHash) {
	code := []byte(rand.Text()[:16])
	return base64.RawURLEncoding.EncodeToString(code), sha256.Sum256(code)
}

// A company account signs in, and arrives where its link leads. The next visit needs nothing of that part of the page.
func TestCompanyAccountInThePage(t *testing.T) {
	c := startCompany(startCluster(t, 1), 1)
	c.person(chat.Signup{Name: "carl"})
	ada := open(t, c.url+"/#/to/carl").joinAs("ada")
	ada.sees("#title", "carl")
	ada.is("location.pathname + location.search === '/' && !JSON.stringify({ ...sessionStorage }).includes('verifier')")
	ada.reloadAndWait()
	ada.say("hello")
	ada.shows("hello")
	ada.is(`!document.head.querySelector('[href*="/parts/signin/"]')`)
}

// The leader, which also serves the page, is killed while the person is at the provider. The worker opens the page, and
// another server signs in.
func TestLeaderKilledBetweenRedirectAndReturn(t *testing.T) {
	tier.Nightly(t, "signin")
	servers := startCluster(t, 3)
	leader := servers.leader()
	c := startCompany(servers, leader)
	ada := open(t, c.url)
	ada.hasKept()
	ada.follow("button", "Continue with Acme")
	c.makeLeader(leader)
	c.kill(leader)
	ada.follow("#as-ada", "")
	ada.click("Start chatting")
	ada.say("still here")
	ada.shows("still here")
	if n := c.provider.Requests(oidctest.AuthorizePath); n != 1 {
		t.Errorf("%d visits to the provider, want 1", n)
	}
}

func (c company) makeLeader(node int) {
	if c.leader() != node {
		run(c.t, program(c.t, "parleyd"), "lead", fmt.Sprint("n", node), "--data", c.dir(node))
	}
}

// The leader is killed after it has spent the code. The page gets another by itself, but only once.
func TestSpentCodeIsRepeatedOnce(t *testing.T) {
	tier.Nightly(t, "signin")
	c := startCompany(startCluster(t, 3), 1)
	c.provider.SignInAs("ada")
	c.provider.SetBehavior(oidctest.Behavior{
		Handlers: map[string]http.HandlerFunc{
			oidctest.TokenPath: oidctest.Refuse(http.StatusBadRequest, "invalid_grant", ""),
		},
	})
	ada := open(t, c.url)
	ada.follow("button", "Continue with Acme")
	ada.sees(".error", "interrupted")
	if n := c.provider.Requests(oidctest.AuthorizePath); n != 2 {
		t.Fatalf("%d visits to the provider, want 2", n)
	}

	spent := make(chan struct{}, 1)
	c.provider.SetBehavior(oidctest.Behavior{Handlers: map[string]http.HandlerFunc{oidctest.TokenPath: func(
		w http.ResponseWriter, r *http.Request,
	) {
		c.provider.SetBehavior(oidctest.Behavior{})
		c.provider.ServeDefault(httptest.NewRecorder(), r)
		spent <- struct{}{}
		oidctest.Hang(w, r)
	}}})
	c.makeLeader(2)
	ada.follow("button", "Try again")
	realnettest.Until(t, "a spent code", func() bool { return len(spent) > 0 })
	c.kill(2)
	ada.click("Start chatting")
	ada.sees("#title", "#general")
	if n := c.provider.Requests(oidctest.AuthorizePath); n != 4 {
		t.Errorf("%d visits to the provider, want 4", n)
	}
}

// Each refusal says why. An answer that this tab did not ask for is not passed on, and neither is that of a trial.
func TestCompanyRefusalsInThePage(t *testing.T) {
	tier.Nightly(t, "signin")
	c := startCompany(startCluster(t, 1), 1)
	c.provider.Add("eve", oidctest.Claims{"email_verified": false})
	p := open(t, strings.Replace(c.url, "127.0.0.1", "localhost", 1))
	p.click("Continue with Acme")
	p.follow("a", c.url)
	p.sees("button", "Continue with Acme")
	p.look("company")

	p.follow("button", "Continue with Acme")
	p.sees("#as-ada", "")
	answer := value[string](p, "all('#as-ada')[0].href")
	exchanges := c.provider.Requests(oidctest.TokenPath)
	check(t, p.window.navigate(strings.Replace(answer, "state=", "state=test-", 1)))
	p.until("all('[name=address]')[0].value.includes($[0])", oidctest.SecretPrefix)
	p.look("company-trial")
	check(t, p.window.navigate(answer+"x"))
	p.sees("h1", "did not start here")
	if c.provider.Requests(oidctest.TokenPath) != exchanges {
		t.Error("a code was passed on with the wrong state")
	}
	check(t, p.window.navigate(strings.Replace(answer, "code=", "error=<b>no</b>&x=", 1)))
	p.sees(".error", "cancelled or denied: <b>no</b>")
	p.continueAs("Try again", "eve")
	p.sees(".error", "not verified")
	p.look("company-refused")
	p.continueAs("Use another account", "ada")
	p.sees("button", "Start chatting")
	p.look("company-welcome")
	p.keys("\r")
	p.isOnline(true)

	second := open(t, c.url)
	second.continueAs("Continue with Acme", "ada")
	second.continueAs("Sign in here", "ada")
	second.sees("#title", "#general")
	p.sees(".card", "You were signed out because")

	c.provider.SetBehavior(oidctest.Behavior{
		Handlers: map[string]http.HandlerFunc{oidctest.TokenPath: oidctest.Refuse(http.StatusBadGateway, "", "")},
	})
	p.continueAs("Continue with Acme", "ada")
	p.sees(".error", "is currently unavailable")
	second.say("we talk on")
	second.shows("we talk on")
	link := regexp.MustCompile(`ada\.[\w-]{22}`).FindString(run(t, program(t, "parleyd"), "user", "rescue",
		"ada", "--data", c.dir(1)))
	rescued := p.another(c.url + "/rescue#" + link)
	rescued.sees("h1", "rescue link")
	rescued.look("rescue")
	rescued.clicks("Sign in as ada", "Sign in here")
	rescued.shows("we talk on")
	again := p.another(c.url + "/rescue#" + link)
	again.sees(".hint", "been used")
}

// A team with passwords moves to its provider: by linking, by a reset link, and by an invite for somebody
// of another domain.
func TestTeamMovesToItsProvider(t *testing.T) {
	tier.Nightly(t, "signin")
	servers := startCluster(t, 1)
	ada := servers.signUpAdmin(servers.pageOf(1))
	bob := open(t, servers.pageOf(1)).signUp("bob")
	c := startCompany(servers, 1)
	c.give(chat.Set{Name: "login-policy", Value: "multi"})
	ada.clicks("Administration")
	ada.clickAmong(".tabs a", "Settings")
	ada.clicks("Sign-up and sign-in", "Single sign-on (SSO)", "Required", "Save")
	ada.sees(".error", "Link your own account first")
	ada.click("Close")
	ada.openWays("Link your SSO account")
	ada.submit("password", password)
	ada.sees("h2", "Link your account")
	ada.look("link")
	ada.continueAs("Continue with Acme", "ada")
	ada.sees("p", "have no password here")
	ada.look("ways-linked")
	ada.clicks("Close", "Sign-up and sign-in", "Single sign-on (SSO)", "Required", "Save")
	ada.sees("#toast", "saved")

	bob.until("dispatchEvent(new Event('focus')), texts('.absent').join().includes('Link your account')")
	bob.look("reminder")
	bob.signOut()
	bob.click("Use a password")
	bob.submit("name", "bob", "password", password)
	bob.sees(".error", "not linked yet")
	bob.submit("name", "ada", "password", password)
	bob.sees(".error", "Incorrect")
	ada.clicks("Accounts")
	ada.write("[name=find]", "unlinked")
	ada.sees(".hint", "1 account · 1 with only a password")
	ada.clickAmong(".row", "bob")
	ada.clicks("Reset password", "Create a reset link")
	check(t, bob.window.navigate(ada.shownLink()))
	bob.sees("button", "Continue with Acme")
	bob.look("personal-invite")
	bob.continueAs("Continue with Acme", "bob")
	bob.sees("#account", "bob")
	ada.write("[name=find]", "bob")
	ada.clickAmong(".row", "bob")
	ada.clicks("Unlink", "Unlink")
	ada.sees("h2", "Reset password for bob")
	bob.sees(".card", "signed out")

	code, hash := newLinkCode()
	c.give(chat.CreateInvite{Hash: hash, Uses: 1, LifeNs: 3600e9})
	c.provider.Add("kim", oidctest.Claims{"email": "kim@other.example"})
	kim := open(t, c.url+"/join#"+code).joinAs("kim")
	kim.forgetProof()
	kim.clicks("Settings", "Delete account")
	kim.continueAs("Continue with Acme", "ada")
	kim.sees(".error", "is not linked to this account")
	kim.continueAs("Try again", "kim")
	kim.sees("p", "cannot be undone")
	kim.seesNo("[name=password]")
	kim.follow("button", "Delete account")
	kim.continueAs("Continue with Acme", "kim")
	kim.sees(".error", "does not have access")
}

// Who is removed at the provider is signed out, and the administrator is led to offboarding. If it was a mistake, no
// text is lost.
func TestRemovalAtTheProviderInThePage(t *testing.T) {
	tier.Nightly(t, "signin")
	c := startCompany(startCluster(t, 1), 1, "--refresh-every", "1s")
	ada := open(t, c.url).joinAs("ada")
	lea := open(t, c.url).joinAs("lea")
	c.makeAdmin("ada")
	lea.until(`((send) => WebSocket.prototype.send = function (frame) { if (!frame.includes('"send"')) send.call(this, frame); })(WebSocket.prototype.send)`)
	lea.say("not sent yet")
	lea.sees("#pending", "not sent yet")
	lea.write("textarea", "a draft")
	c.provider.Remove("lea")
	lea.sees(".card", "Some of your messages were not sent")
	lea.look("removed")
	c.provider.Add("lea", nil)
	lea.continueAs("Continue with Acme", "lea")
	lea.click("Resend")
	ada.shows("not sent yet")
	lea.hasDraft("a draft")

	c.provider.Remove("lea")
	lea.sees(".card", "signed out by")
	ada.until("dispatchEvent(new Event('focus')), all('#administration').length")
	ada.click("Administration")
	ada.sees(".hint", "1 removed at the SSO provider")
	ada.look("accounts-removed")
	ada.clickAmong(".row", "Removed")
	ada.sees(".caution", "If they have left")
	ada.look("account-removed")
	ada.click("Offboard lea")
	ada.sees("h2", "Offboard lea?")
	ada.click("Offboard")
	ada.sees("h2", "lea was offboarded")

	c.give(chat.Set{Name: "session-max", Value: "1s"})
	ada.sees(".card", "time limit")
}

// Who is offboarded before linking gets no new account from the provider, and learns why.
func TestOffboardedNameInThePage(t *testing.T) {
	tier.Nightly(t, "signin")
	c := startCompany(startCluster(t, 1), 1)
	c.person(chat.Signup{Name: "lea"})
	ada := open(t, c.url).joinAs("ada")
	c.makeAdmin("ada")
	ada.until("dispatchEvent(new Event('focus')), all('#administration').length")
	ada.click("Administration")
	ada.clickAmong(".row", "lea")
	ada.click("Offboard")
	ada.sees("h2", "Offboard lea?")
	ada.click("Offboard")
	ada.sees("h2", "lea was offboarded")
	ada.sees("p", "Remove lea at Acme too")
	ada.lookIfAsked("offboarded-unlinked")

	lea := open(t, c.url)
	lea.continueAs("Continue with Acme", "lea")
	lea.sees(".error", "A suspended account has the same name")
	lea.lookIfAsked("suspended-name")
}

// The page lets today's terminal in by its code, and that of a release by a password that works once.
func TestPageApprovesTerminals(t *testing.T) {
	tier.Nightly(t, "signin")
	c := startCompany(startCluster(t, 1), 1)
	c.give(chat.Set{Name: "login-policy", Value: "multi"})
	login := func(parley string, flags ...string) *proctest.Process {
		t.Setenv("PARLEY_HOME", filepath.Join(t.TempDir(), "parley"))
		return startCommand(t,
			exec.Command(parley, append([]string{"login", "ada", "--server", c.addresses[0]}, flags...)...))
	}
	ada := open(t, c.url+"/approve")
	ada.continueAs("Continue with Acme", "ada")
	ada.click("Start chatting")
	ada.sees(".caution", "Never enter a code that someone else gave you")
	ada.look("approve")
	terminal := login(program(t, "parley"), "--browser")
	code := terminal.AwaitMatch(`((?:[A-Z2-7]{4}-){3}[A-Z2-7]{4})`)
	ada.submit("code", code[1:])
	ada.sees(".error", "16 letters")
	ada.submit("code", strings.ToLower(code))
	ada.click("Done")
	terminal.AwaitText("Login successful")

	ada.forgetProof()
	ada.openWays("Create a single-use password")
	ada.continueAs("Continue with Acme", "ada")
	ada.sees(".secret", "-")
	ada.look("single-password")
	file := filepath.Join(t.TempDir(), "password")
	single := value[string](ada, "texts('.secret')[0]")
	check(t, os.WriteFile(file, []byte(single), 0o600))
	ada.click("Done")
	ada.hasNoCopyOf(single)
	released := filepath.Join(proctest.Latest().Commands(t), "parley")
	login(released, "--password-file", file).AwaitText("Login successful")
	login(released, "--password-file", file).AwaitMatch(`(?i)(wrong)`)
}
