package e2e

import (
	"path/filepath"
	"testing"

	"parley/internal/terminal/render"
	"parley/internal/testing/tier"
)

// At a terminal, the list of invites has headings and addresses, and joining asks whether the address is the user's.
func TestTerminalAsksAboutInvitedAddress(t *testing.T) {
	tier.Slow(t)
	p, relay := startWithEmail(t)
	for _, c := range []struct{ name, answer, want string }{{"cy", "y", "cy@example.test"}, {"dee", "n", "none"}} {
		address := c.name + "@example.test"
		p.as("ada", 0, "invite --email "+address)
		admin := sit(t, filepath.Join(p.dir, "ada"), p.servers.addresses(), "invite", "list")
		admin.see("USES LEFT")
		admin.see(address)
		ok(t, admin.cmd.Wait())

		s := sit(t, filepath.Join(p.dir, c.name), p.servers.addresses(), "join", "--name", c.name, relay.Next(t).Link())
		for _, prompt := range []string{"assword: ", ": "} {
			s.see(prompt)
			s.press("a long password\r")
		}
		s.see("emailed to " + address)
		s.see("reset your password")
		for _, answer := range []string{"", c.answer} {
			s.see("(y/n) ")
			s.press(answer + "\r")
		}
		ok(t, s.cmd.Wait())
		p.prints(c.name, 0, "email", "address: +"+c.want)
	}
}

// After a takeover, line mode accepts the address of another account, which gets a new device.
func TestLineModeSignsInWithAddress(t *testing.T) {
	tier.Slow(t)
	p, relay := startWithEmail(t)
	p.as("ada", 0, "email set ada@example.test --password-stdin")
	p.as("ada", 0, "email confirm "+relay.Next(t).Link())
	s := sit(t, filepath.Join(p.dir, "bob"), p.servers.addresses())
	p.as("ada", 0, "send bob hello")
	s.see("hello")
	p.as("phone", 0, "login bob --takeover --password-stdin")
	s.see(askDoor)
	s.press("2|ada@example.test!\r")
	s.see("assword")
	s.press("first password\r")
	s.see(render.LoginDone)
	p.prints("bob", 0, "whoami", "ada")
}
