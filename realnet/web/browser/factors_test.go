//go:build slow || nightly

package browser

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/webauthn"

	"parley/core/chat"
	"parley/internal/testing/tier"
)

// openWays opens Settings and Signing in, and clicks on from there.
func (p *tab) openWays(labels ...string) {
	p.t.Helper()
	p.clickAmong("#account", "Settings")
	p.click("Sign-in methods")
	p.sees(".ways", "")
	p.clicks(labels...)
}

// shownApp gives the key on the screen to oathtool. Its codes are for a number of steps from now.
func (p *tab) shownApp() (code func(steps int64) string) {
	p.t.Helper()
	oathtool := tier.Tool(p.t, "oathtool")
	p.sees(".qr", "")
	key := value[string](p, "texts('.secret')[0]")
	return func(steps int64) string {
		return strings.TrimSpace(run(p.t, oathtool, "--totp", "--base32",
			fmt.Sprint("--now=@", time.Now().Unix()+30*steps), key))
	}
}

// savedCodes takes the recovery codes on the screen, and goes on.
func (p *tab) savedCodes() []string {
	p.t.Helper()
	p.until("new Set(texts('.recovery li')).size === 10")
	codes := value[[]string](p, "texts('.recovery li')")
	p.pressButton("I have saved them")
	return codes
}

// pressButton uses only the keyboard.
func (p *tab) pressButton(label string) {
	p.t.Helper()
	p.sees("button", label)
	p.tabTo(label)
	p.keys("\r")
}

// addAuthenticator gives the tab Chromium's virtual one. The function says whether it recognises its owner.
func (p *tab) addAuthenticator() (verifies func(bool)) {
	devtools(p, webauthn.Enable, `{}`)
	added := devtools(p, webauthn.AddVirtualAuthenticator, `{"options":{"protocol":"ctap2","transport":"internal",
		"hasResidentKey":true,"hasUserVerification":true,"isUserVerified":true,"automaticPresenceSimulation":true}}`)
	return func(ok bool) {
		devtools(p, webauthn.SetResponseOverrideBits, `{"authenticatorId":%q,"isBadUV":%t}`, added.AuthenticatorID, !ok)
	}
}

// An app is set up with the keyboard alone. Then neither the password nor a reset link is enough, and
// each code works once.
func TestAuthenticatorAppInThePage(t *testing.T) {
	tier.Nightly(t, "signin")
	c := startCluster(t, 1)
	c.awaitLevel()
	ada := open(t, c.url).signUp("ada")
	ada.pressButton("Settings")
	ada.pressButton("Sign-in methods")
	ada.sees(".ways", "Passkeys do not work with an IP address")
	ada.pressButton("Set up")
	ada.hasFocusOn("[name=password]")
	ada.keys("wrong\r")
	ada.sees(".error", "Incorrect")
	ada.keys(password + "\r")
	code := ada.shownApp()
	ada.look("app")
	ada.keys(code(10) + "\r")
	ada.sees(".error", "Incorrect code")
	used := code(0)
	ada.keys(used + "\r")
	recovery := ada.savedCodes()

	phone := open(t, c.url)
	phone.click("Sign in")
	phone.submit("name", "ada", "password", password)
	phone.submit("code", "123")
	phone.sees(".error", "6 digits")
	phone.submit("code", used)
	phone.sees(".error", " code") // used, or on a slow machine too old
	phone.look("code")
	phone.submit("code", code(1))
	phone.click("Sign in here")
	phone.sees("#title", "#general")

	link, hash := newLinkCode()
	c.give(chat.CreateReset{Name: "ada", Hash: hash, LifeNs: 3600e9})
	check(t, ada.window.navigate(strings.TrimSuffix(c.pageOf(1), "/")+"/reset#ada."+link))
	ada.submit("password", "another one")
	ada.click("Use a recovery code")
	ada.submit("code", strings.ToLower(recovery[0]))
	ada.sees("#title", "#general")
	ada.sees(".reminder", "If you lost your phone")
	ada.look("recovered")
	ada.clickAmong(".reminder button", "Devices")
	ada.sees(".devices", "This device")
	ada.clicks("Close", "Dismiss")
	ada.seesNo(".reminder")
	phone.submit("password", "another one")
	phone.submit("code", recovery[0])
	phone.sees(".error", "works only once")

	ada.openWays()
	ada.sees(".ways", "9 of 10 left")
	ada.clicks("Regenerate", "Generate new codes")
	ada.sees(".recovery", "-")
	ada.look("recovery-codes")
	renewed := ada.savedCodes()
	ada.hasNoCopyOf(renewed[0])
	phone.submit("code", recovery[1])
	phone.sees(".error", "Incorrect code")
	ada.clicks("Remove the app", "Remove")
	ada.sees("p", "only by your password")
}

// A passkey signs in without a name, also at another server after the leader's death, but only if it has
// verified its owner.
func TestPasskeyInThePage(t *testing.T) {
	tier.Nightly(t, "signin")
	c := startCluster(t, 3)
	c.awaitLevel()
	leader := c.leader()
	ada := open(t, strings.Replace(c.pageOf(leader), "127.0.0.1", "localhost", 1))
	verifies := ada.addAuthenticator()
	ada.click("Sign in")
	ada.is("!/passkey|Continue/.test(texts('.card'))")
	ada.click("Create an account")
	ada.signUp("ada").openWays()
	ada.look("ways-none")
	ada.until("localStorage.proved = Date.now()") // the servers know better
	ada.click("Add a passkey")
	ada.submit("label", "<b>Laptop</b>")
	ada.submit("password", password)
	ada.savedCodes()
	ada.sees(".passkey", "<b>Laptop</b>")
	ada.clicks("Add a passkey", "Create passkey")
	ada.sees(".error", "already has a passkey for your account")
	ada.clicks("Back", "Set up")
	ada.submit("code", ada.shownApp()(0))
	ada.sees("button", "Replace")
	ada.look("ways")
	ada.click("Close")

	ada.hasKept()
	ada.signOut()
	ada.look("signin-passkey")
	verifies(false)
	ada.click("Sign in with a passkey")
	ada.sees(".error", "passkey")
	verifies(true)
	c.kill(leader)
	ada.click("Sign in with a passkey")
	ada.sees("#title", "#general")

	ada.forgetProof()
	ada.clicks("Settings", "Change password", "Use a passkey")
	ada.submit("newPassword", "another one")
	ada.sees("#toast", "changed")
	ada.openWays("Remove the passkey", "Remove")
	ada.until("all('.ways').length && !all('.passkey').length")
	ada.clicks("Close", "Settings", "Delete account", "Erase them")
	ada.follow("button", "Delete account")
	ada.submit("name", "ada", "password", "another one")
	ada.sees(".error", "No one has")
}

// An administrator requires a second factor, sees who has which, and helps somebody who has lost a phone.
func TestRequiredFactorAndLostPhone(t *testing.T) {
	tier.Nightly(t, "signin")
	c, ada := startTeam(t, 1)
	c.awaitLevel()
	ada.click("Administration")
	ada.clickAmong(".tabs a", "Settings")
	ada.clicks("Sign-up and sign-in", "Two-factor authentication", "Required", "Save")
	ada.sees("#setting-second-factor .value", "Required")
	ada.look("settings-signin")
	ada.click("Close")
	ada.until("dispatchEvent(new Event('focus')), texts('.absent').join().includes('now requires')")
	ada.clicks("Set it up", "Set up an authenticator app")
	ada.submit("password", password)
	ada.submit("code", ada.shownApp()(0))
	recovery := ada.savedCodes()
	ada.click("Remove the app")
	ada.sees(".error", "Add another before")
	ada.click("Close")
	ada.is("!texts('.absent').join().includes('now requires')")

	bob := open(t, strings.Replace(c.pageOf(1), "127.0.0.1", "localhost", 1))
	bob.addAuthenticator()
	bob.submit("name", "Bob Marley", "password", password)
	bob.sees("h1", "Protect your account")
	bob.look("enrol")
	bob.becomePhone()
	bob.clicks("Add a passkey", "Create passkey")
	bob.savedCodes()
	bob.sees("#title", "#general")

	ada.forgetProof()
	ada.click("Administration")
	ada.clickAmong(".row", "1 passkey")
	ada.click("Reset 2FA")
	ada.sees("h2", "Confirm your identity")
	ada.look("confirm")
	ada.submit("password", password, "code", recovery[0])
	ada.sees("h2", "Reset 2FA for")
	ada.look("lost-phone")
	ada.click("Sign out and reset")
	ada.sees("#toast", "2FA was reset")
	bob.submit("password", password)
	bob.click("Set up an authenticator app")
	code := bob.shownApp()
	bob.look("enrol-app")

	// The answer to the enrolment is lost, so its repeat finds the app there.
	bob.until(`((real) => window.fetch = async (url, options) => {
		const answer = await real(url, options);
		if (!options?.body?.includes('WAY_NEW_FACTOR')) return answer;
		window.fetch = real;
		throw new TypeError('lost');
	})(fetch)`)
	bob.submit("code", code(0))
	bob.sees("h1", "Enter your code")
	bob.submit("code", code(1))
	bob.sees("h1", "Generate new recovery codes")
	bob.follow("button", "Continue")
	bob.sees("#account", "Bob Marley")
}
