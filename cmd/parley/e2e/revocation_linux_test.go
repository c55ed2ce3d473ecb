package e2e

import (
	"strings"
	"testing"

	"parley/core/chat"
	"parley/internal/terminal/exit"
	"parley/internal/terminal/render"
	"parley/internal/testing/tier"
)

// changePassword types the current password, and the same one again as the new password.
func (s *sitter) changePassword() {
	s.answer("Present password: ", "secret")
	s.answer("New password", "secret")
	s.answer("New password", "secret")
}

// At a terminal, users see what a password change would stop of what other devices created, and only y keeps it.
func TestPasswordChangeAsksWhatToKeep(t *testing.T) {
	tier.Slow(t)
	r := newSignInRoom(t)
	r.script("desk", exit.OK, "send ada --at 2h --zone UTC invoice", "")
	r.operate(chat.Set{Name: "login-policy", Value: "multi"})
	r.script("laptop", exit.OK, "login ada --password-stdin", "")
	s := r.sit("laptop", "passwd --keep-devices")
	s.changePassword()
	s.see("invoice")
	s.answer("Keep them?", "y")
	r.ends(s, exit.OK)
	r.script("desk", exit.OK, "later", "  scheduled  ")

	s = r.sit("desk", "")
	s.answer("shows all commands", `\passwd`)
	s.answer("Keep them?", "")
	s.changePassword()
	s.see("held 1 scheduled item")
}

// A reset link holds no scheduled messages, unless the user asks for that.
func TestResetLinkOffersToStop(t *testing.T) {
	tier.Slow(t)
	r := newSignInRoom(t)
	r.script("root", exit.OK, "signup root --password-stdin", "")
	r.operate(chat.SetRole{Name: "root", Admin: true})
	r.script("desk", exit.OK, "send root --at 2h --zone UTC invoice", "")
	link := func() string { return strings.Fields(r.script("root", exit.OK, "user reset ada --quiet", ""))[0] }
	r.script("laptop", exit.OK, "reset --password-stdin "+link(), "parley device end others")
	r.script("laptop", exit.OK, "later", "  scheduled  ")

	s := r.sit("phone", "reset "+link())
	s.answer("New password", "secret")
	s.answer("New password", "secret")
	s.answer("Stop them?", "y")
	s.see("held 1 scheduled item")
	r.ends(s, exit.OK)
}

// The first second factor signs out other devices. Changing the password or deleting the account then needs a code.
func TestSensitiveCommandsNeedTheSecondFactor(t *testing.T) {
	tier.Slow(t)
	r := newSignInRoom(t)
	r.operate(chat.Set{Name: "login-policy", Value: "multi"})
	r.script("thief", exit.OK, "login ada --password-stdin", "")
	s := r.sit("desk", "factor add")
	s.answer("Password: ", "secret")
	s.scan()
	recovery := codeText.FindAllString(s.see("other devices are signed out"), -1)
	r.ends(s, exit.OK)
	r.script("thief", exit.Refused, "whoami", "")

	// Each password change ends the other device's recent authentication.
	r.script("laptop", exit.OK, "login ada --password-stdin --code "+recovery[0], "")
	s = r.sit("laptop", "passwd --keep-devices")
	s.changePassword()
	r.ends(s, exit.OK)
	r.script("desk", exit.Refused, "delete-account --yes --password-stdin", "requires a 2FA code")
	s = r.sit("desk", "passwd --keep-devices")
	s.changePassword()
	s.answer(render.AskCode, recovery[1])
	r.ends(s, exit.OK)

	s = r.sit("laptop", "")
	s.answer("shows all commands", `\passwd --keep-devices`)
	s.changePassword()
	s.answer(render.AskCode, recovery[2])
	s.see("Password changed.")

	s = r.sit("desk", "")
	s.answer("shows all commands", `\delete`)
	s.answer(render.AskDelete, "y")
	s.answer("Password: ", "secret")
	s.answer(render.AskCode, recovery[3])
	s.see(render.AccountDeleted)
}

// An administrator at a terminal chooses the rooms that a new guest stays in.
func TestNewGuestsRoomsAreAskedAbout(t *testing.T) {
	tier.Slow(t)
	r := newSignInRoom(t)
	r.operate(chat.SetRole{Name: "ada", Admin: true})
	r.script("gil", exit.OK, "signup gil --password-stdin", "")
	r.script("gil", exit.OK, "room create design", "")
	s := r.sit("desk", "user role gil guest")
	s.see("gil is in #general, #design.")
	s.answer("Rooms to keep", "design")
	s.see("removed gil from #general.")
	r.ends(s, exit.OK)
}
