package chat

import (
	"slices"
	"strings"
	"testing"

	"parley/core/row"
)

var resetCode = InviteHash{9}

// linked has the administrators ada and bob, the member cat, and a link that bob has made for cat.
func linked(t failer) *world {
	w := administeredAt(t, Teams)
	w.join("cat", founding)
	w.must(dev("bob"), CreateReset{"Cat", resetCode, 100 * second})
	w.s = w.reload()
	return w
}

func (w *world) useReset(from string, code InviteHash) Code {
	return w.try(dev(from), UseReset{Name: "cat"}, Evidence{Hash: "chosen", Invite: code}).Code
}

// A link sets the password, ends the other logins and logs its user in, once.
func TestResetLinkWorksOnce(t *testing.T) {
	w := linked(t)
	equal(t, "a wrong code", w.useReset("guess", InviteHash{8}), NoSuchReset)
	equal(t, "no code", w.useReset("guess", InviteHash{}), NoSuchReset)
	equal(t, "the first use", w.useReset("phone", resetCode), OK)
	equal(t, "closed", w.closed(), "cat")
	w.s = w.reload()
	_, hash, _, _ := w.s.Credential("cat")
	equal(t, "password", hash, "chosen")
	equal(t, "logged in", w.s.Whoami(dev("phone")).Name, "cat")
	equal(t, "the old device is told", w.s.SignedOutBy(dev("cat"), w.at.Time), "a password reset")
	equal(t, "the second use", w.useReset("thief", resetCode), NoSuchReset)
}

// Each of these ends a link for good, also when it is taken back.
func TestWhatEndsAResetLink(t *testing.T) {
	ada := func(commands ...Command) func(*world) {
		return func(w *world) {
			for _, cmd := range commands {
				w.must(dev("ada"), cmd)
			}
		}
	}
	for name, happens := range map[string]func(*world){
		"its time":               func(w *world) { w.at.Time += 100 * second },
		"a newer link":           ada(CreateReset{"cat", InviteHash{7}, 100 * second}),
		"a new password":         func(w *world) { w.must(dev("cat"), Passwd{}) },
		"a set password":         ada(ResetPassword{Name: "cat"}),
		"a suspension":           ada(Suspend{"cat"}, Resume{"cat"}),
		"a namesake":             func(w *world) { w.must(dev("cat"), DeleteAccount{}); w.join("Cat", founding) },
		"the maker's role":       ada(SetRole{Name: "bob", Admin: false}, SetRole{Name: "bob", Admin: true}),
		"the maker's suspension": ada(Suspend{"bob"}, Resume{"bob"}),
		"the maker's password":   func(w *world) { w.must(dev("bob"), Passwd{}) },
		"the maker's deletion":   func(w *world) { w.must(dev("bob"), DeleteAccount{}) },
	} {
		w := linked(t)
		happens(w)
		w.s = w.reload()
		equal(t, name, w.useReset("phone", resetCode), NoSuchReset)
	}
}

// A damaged store keeps a link, unless it has lost the maker's role.
func TestSalvagedResetLink(t *testing.T) {
	for _, lost := range []bool{false, true} {
		w := linked(t)
		role := accountFlagRow(rolePrefix, w.uid("bob"), true)
		rows, _ := Salvage(SurvivingRows{Applied: w.at.Index, Rows: slices.DeleteFunc(w.store.hot(), func(r row.Row) bool {
			return lost && sameRow(r, role)
		})})
		if err := w.s.Load(slices.DeleteFunc(rows, func(r row.Row) bool { return !r.Table.Hot })); err != nil {
			t.Fatal(err)
		}
		equal(t, "the link works", w.s.auth.HasReset("cat", resetCode, w.at.Time), !lost)
	}
}

// The contact is one short line. It survives a restart, and can be emptied.
func TestContact(t *testing.T) {
	w := administeredAt(t, Teams)
	for _, bad := range []string{"a\nb", "\x1b[2J", "\xff", strings.Repeat("x", contactSetting.maxBytes+1)} {
		w.refused(dev("ada"), Set{"contact", bad}, BadSetting)
	}
	for _, text := range []string{"Ada, room 12", ""} {
		w.must(dev("ada"), Set{"contact", text})
		equal(t, "contact", w.reload().Contact(), text)
	}
}
