//go:build slow || nightly

package browser

import (
	"strings"
	"testing"

	"parley/core/chat"
	"parley/internal/testing/mailtest"
	"parley/internal/testing/tier"
)

// With only the keyboard, an administrator finds an undelivered invite and revokes it, and resends another. Its
// recipient confirms the address, which can then reset the password.
func TestEmailedInviteIsListedAndConfirmed(t *testing.T) {
	tier.Nightly(t, "page")
	const address = "cy.with.a.rather.long.name@engineering.example.test"
	c := startCluster(t, 1)
	relay := c.startRelay(mailtest.Options{Respond: func(command, to string) (int, string) {
		if command == "RCPT" && to == "dee@exmaple.test" {
			return 550, "5.1.1 no such user"
		}
		return 0, ""
	}})
	ada := c.signUpAdmin(c.url)
	c.give(chat.ImportAccount{Source: "U1", Name: "bob", Role: chat.AsMember})
	c.give(chat.MailInvite{Address: "bob@example.test", Name: "bob", LifeNs: chat.MaxClaimLifeNs})
	relay.Next(t)
	c.operate("invite", "--email", "dee@exmaple.test")
	c.operate("invite", "--email", address)
	relay.Next(t)
	ada.visit("#/admin/invites")
	ada.sees("#admin", "3 active invites, 1 not delivered")
	ada.sees(".entries li:first-child", "dee@exmaple.test")
	ada.sees(".entries", "For the imported account bob")
	ada.look("emailed-invites")
	ada.tabTo("Revoke dee@exmaple.test")
	ada.keys("\r")
	ada.pressButton("Revoke")
	ada.sees("#admin", "2 active invites")
	ada.tabTo("Resend to " + address)
	ada.keys("\r")
	ada.look("resend-invite")
	ada.pressButton("Resend")

	cy := open(t, relay.Next(t).Link())
	cy.submit("name", "cy", "password", password)
	cy.sees("p", "reset your password")
	cy.hasFocusOn("#dialog-title")
	cy.look("invited-address")
	cy.click("Close")
	cy.openEmail()
	cy.sees(".addresses", "No email address")
	cy.look("invited-address-settings")
	cy.pressButton("Review this address")
	cy.pressButton("Yes, it’s mine")
	cy.sees("#toast", "Your email address is now")
	cy.openEmail()
	cy.sees(".addresses", address+" Confirmed.")
}

// The question follows the setup of a passkey during sign-up.
func TestEmailedInviteWithPasskey(t *testing.T) {
	tier.Nightly(t, "signin")
	c := startCluster(t, 1)
	relay := c.startRelay(mailtest.Options{})
	c.operate("set", "second-factor", "required")
	c.operate("invite", "--email", "ada@example.test")
	ada := open(t, strings.Replace(relay.Next(t).Link(), "127.0.0.1", "localhost", 1))
	ada.addAuthenticator()
	ada.submit("name", "ada", "password", password)
	ada.clicks("Add a passkey", "Create passkey")
	ada.savedCodes()
	ada.pressButton("Yes, it’s mine")
	ada.sees("#toast", "Your email address is now ada@example.test")
}

// An SSO user is asked about an address that the provider has not verified, and has no password to be warned about.
func TestEmailedInviteWithSSO(t *testing.T) {
	tier.Nightly(t, "signin")
	c := startCompany(startCluster(t, 1), 1)
	relay := c.startRelay(mailtest.Options{})
	c.operate("invite", "--email", "ada@example.test")
	ada := open(t, relay.Next(t).Link())
	ada.continueAs("Continue with Acme", "ada")
	ada.click("Start chatting")
	ada.sees("p", "instead of at ada@example.com")
	ada.is("!texts('p').join().includes('password')")
	ada.pressButton("Yes, it’s mine")
	ada.sees("#toast", "Your email address is now ada@example.test")
}
