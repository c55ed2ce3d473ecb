//go:build slow || nightly

package browser

import (
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"parley/core/chat"
	"parley/internal/testing/mailtest"
	"parley/internal/testing/tier"
)

// startRelay turns email on, with links to the first server.
func (c *cluster) startRelay(options mailtest.Options) *mailtest.Relay {
	relay := mailtest.Start(c.t, options)
	c.operate(append(relay.SetArgs(), "--url", strings.TrimSuffix(c.pageOf(1), "/"), "--delay", "1s")...)
	return relay
}

func (p *tab) openEmail() {
	p.t.Helper()
	p.clickAmong("#account", "Settings")
	p.click("Email")
	p.sees(".addresses", "")
}

// addAddress uses only the keyboard, and leaves the address unconfirmed.
func (p *tab) addAddress(address string) {
	p.t.Helper()
	for _, label := range []string{"Settings", "Email", "Add"} {
		p.pressButton(label)
	}
	p.hasFocusOn("[name=address]")
	p.keys(address + "\r")
	p.hasFocusOn("[name=password]")
	p.keys(password + "\r")
	p.sees(".addresses", "Not confirmed yet")
}

// Email is hidden until it is configured. A link confirms an address only in its own account, and only after a click.
// The address can then reset the password, until another device changes that password.
func TestEmailAddressAndPasswordReset(t *testing.T) {
	tier.Nightly(t, "page")
	c, ada := startTeam(t, 1)
	for _, labels := range [][]string{{"Settings"}, {"Settings", "Notifications"}, {"Invite people"}} {
		ada.clicks(labels...)
		ada.sees("dialog :is(.menu-rows, .notify, form)", "")
		ada.seesNo("[aria-busy]")
		ada.is("!/email/i.test(document.querySelector('dialog').textContent)")
		ada.click("Close")
	}
	relay := c.startRelay(mailtest.Options{})
	ada.reloadAndWait()
	ada.addAddress("ada.lovelace@analytical-engines.example.test")
	ada.look("email-pending")
	replaced := relay.Next(t).Link()
	ada.click("Resend")
	link := relay.Next(t).Link()
	ada.seesNo("[aria-busy]")
	ada.submit("link", link[:len(link)-1])
	ada.sees(".error", "incomplete")
	ada.submit("link", replaced)
	ada.sees(".error", "was replaced")
	ada.click("Close")
	open(t, c.url).signUp("bob").another(link).sees(".error", "for the account ada")

	phone := open(t, link)
	phone.sees(".hint", "Sign in to confirm your email address")
	phone.submit("name", "ada", "password", password)
	phone.sees("dialog b", "ada.lovelace@")
	phone.look("email-confirm")
	ada.openEmail()
	ada.sees(".addresses", "Not confirmed yet")
	phone.pressButton("Confirm address")
	phone.sees(".addresses", "Confirmed.")
	ada.sees(".addresses", "Confirmed.")
	phone.look("email-confirmed")

	tablet := open(t, c.url)
	tablet.click("Sign in")
	for _, address := range []string{"nobody@example.test", "ada.lovelace@analytical-engines.example.test"} {
		tablet.submit("name", address, "password", "wrong")
		tablet.sees(".error", "Incorrect account name or password")
	}
	tablet.look("email-sign-in")
	tablet.submit("password", password)
	tablet.sees("#account", "ada")

	laptop := open(t, c.url)
	laptop.clicks("Sign in", "Forgot your password?")
	laptop.sees("button", "Email me a link")
	laptop.submit("name", "Ada Lovelace")
	laptop.sees(".error", "Enter your account name")
	laptop.look("email-forgot")
	laptop.submit("name", "ada")
	laptop.hasFocusOn("h1")
	laptop.look("email-forgot-sent")
	laptop.pressButton("Can’t get the email?")
	laptop.sees("p", "Ask an administrator")
	link = relay.Next(t).Link()
	scanner := open(t, link)
	scanner.sees("h1", "Choose a new password")
	check(t, laptop.window.navigate(link))
	laptop.submit("password", "a new password")
	laptop.sees("#account", "ada")
	scanner.submit("password", "another password")
	scanner.sees(".error", "To request another")

	laptop.clicks("Settings", "Change password")
	laptop.sees("label", "Sign out my other devices")
	laptop.submit("password", "a new password", "newPassword", "the last password")
	laptop.sees("#toast", "Password changed")

	// Only the device that followed the emailed link keeps the address without asking.
	phone = open(t, c.url).signIn("ada", "the last password")
	phone.clicks("Settings", "Change password")
	phone.sees(".consequences", "because it can reset the password")
	phone.look("password-address")
	phone.submit("password", "the last password", "newPassword", "the very last password")
	phone.sees("p", "was removed from your account")
	phone.click("Done")
	phone.openEmail()
	phone.sees(".addresses", "No email address")
}

// An email links to the missed message and to the unsubscribe page. The switch resumes emails, also after a bounce.
func TestMissedMessageEmailLinks(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1)
	var rejects atomic.Bool
	relay := c.startRelay(mailtest.Options{Respond: func(command, _ string) (int, string) {
		if command == "RCPT" && rejects.Load() {
			return 550, "5.1.1 No such user"
		}
		return 0, ""
	}})
	ada := open(t, c.url).signUp("ada")
	ada.addAddress("ada@example.test")
	ada.submit("link", relay.Next(t).Link())
	ada.sees(".addresses", "Confirmed.")
	bob := c.named("bob", "Bob Berg")
	bob.say("ada", "are you there?")
	email := relay.Next(t)
	check(t, ada.window.navigate(email.Link()))
	ada.sees(".body", "are you there?")
	ada.openConversation("#general")

	const settings = "(await (await import('/net/connection.js')).askNow({ showEmail: {} })).email"
	stranger := open(t, strings.Trim(email.Header.Get("List-Unsubscribe"), "<>"))
	stranger.sees("h1", "Unsubscribe?")
	stranger.look("email-unsubscribe")
	ada.is("!" + settings + ".off")
	stranger.pressButton("Unsubscribe")
	stranger.sees("h1", "You are unsubscribed")
	ada.clicks("Settings", "Notifications")
	ada.sees("[name=missed]:not(:checked)", "")
	ada.click("Email me about")
	ada.until("!" + settings + ".off")
	ada.look("email-notifications")
	ada.click("Close")

	rejects.Store(true)
	bob.say("ada", "and now?")
	ada.until(settings + ".bounced")
	ada.openEmail()
	ada.sees(".caution", "rejected your address")
	ada.look("email-bounced")
	ada.click("Email me about")
	ada.seesNo(".caution")
	ada.clicks("Remove your address", "Remove")
	ada.sees(".addresses", "No email address")
}

// An administrator sees which email has failed, and the relay's response is shown as text.
func TestFailedEmailsAreListed(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1)
	c.startRelay(mailtest.Options{Respond: func(command, _ string) (int, string) {
		if command == "RCPT" {
			return 450, "4.1.2 Domain <b>not</b> found"
		}
		return 0, ""
	}})
	ada := c.signUpAdmin(c.url)
	ada.clicks("Invite people", "Invite by email")
	ada.write("[name=addresses]", "cy@exmaple.test")
	ada.click("Send invites")
	ada.sees("#toast", "Sending 1 invite")
	ada.visit("#/admin/email")
	ada.sees(".entries", "Invite for cy@exmaple.test")
	ada.sees(".entries", "Domain <b>not</b> found")
	ada.look("email-failures")
}

// An administrator invites a pasted list without duplicates, invites an imported user, and removes an address.
func TestInvitesByEmail(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1)
	relay := c.startRelay(mailtest.Options{})
	ada := c.signUpAdmin(c.url)
	ada.clicks("Invite people", "Invite by email", "Guests")
	ada.write("[name=addresses]", "cy@example.test dee")
	ada.click("Send invites")
	ada.sees(".error", "“dee” is not an email address")
	ada.write("[name=addresses]", "\"Young, Cy\" <CY@example.test>; cy@example.test\r\nDee <dee@example>")
	ada.click("Send invites")
	ada.sees(".error", "Could not invite dee@example.")
	ada.is("all('[name=addresses]')[0].value === 'dee@example'")
	ada.look("email-invite")
	invite := relay.Next(t).Link()
	ada.write("[name=addresses]", "dee@example.test")
	ada.pressButton("Send invites")
	ada.sees("#toast", "Sending 1 invite")
	relay.Next(t)
	cy := open(t, invite)
	cy.submit("name", "cy", "password", password)
	cy.pressButton("No, don’t use it")
	cy.sees("#toast", "Address not saved")
	cy.addAddress("cy@example.test")
	cy.submit("link", relay.Next(t).Link())
	cy.sees(".addresses", "Confirmed.")

	c.give(chat.ImportAccount{Source: "U1", Name: "bob", Role: chat.AsMember})
	ada.visit("#/admin/accounts")
	ada.clicks("Unclaimed", "Email a personal invite")
	ada.submit("address", "bob@example.test")
	bob := open(t, relay.Next(t).Link())
	bob.sees("h1", "Welcome")
	bob.submit("password", password)
	bob.sees("p", "Your invite was sent to bob@example.test")
	ada.click("cy@example.test · Guest")
	ada.sees(".ways", "cy@example.test")
	ada.look("email-admin")
	ada.clicks("Remove address", "Remove")
	relay.Next(t)
	var got []string
	for _, email := range relay.All() {
		got = append(got, strings.TrimSuffix(email.To, "@example.test"))
	}
	if want := []string{"cy", "dee", "cy", "bob", "cy"}; !slices.Equal(got, want) {
		t.Errorf("emails went to %q, want %q", got, want)
	}
}

// A cluster without passwords doesn't ask for one.
func TestEmailAddressWithoutPasswords(t *testing.T) {
	c := startCluster(t, 1, "--auth", "open")
	relay := c.startRelay(mailtest.Options{})
	ada := open(t, c.url)
	ada.submit("name", "ada")
	ada.openEmail()
	ada.click("Add an address")
	ada.submit("address", "ada@example.test")
	ada.submit("link", relay.Next(t).Link())
	ada.sees(".addresses", "Confirmed.")
}

// An SSO user starts with the provider's address, and can replace it across two visits to the provider.
func TestEmailAddressWithSSO(t *testing.T) {
	tier.Nightly(t, "signin")
	c := startCompany(startCluster(t, 1), 1)
	relay := c.startRelay(mailtest.Options{})
	ada := open(t, c.url).joinAs("ada")
	ada.openEmail()
	ada.sees(".addresses", "ada@example.com From your SSO account")
	ada.forgetProof()
	ada.click("Change")
	ada.continueAs("Continue with Acme", "ada")
	ada.click("Change")
	ada.submit("address", "ada@example.test")
	ada.sees(".addresses", "Not confirmed yet")
	ada.click("Close")
	ada.signOut()
	phone := open(t, relay.Next(t).Link())
	phone.continueAs("Continue with Acme", "ada")
	phone.click("Confirm address")
	phone.sees(".addresses", "ada@example.test Confirmed.")
}
