package chat

import (
	"slices"
	"testing"

	"parley/core/row"
)

var founding = InviteHash{0xf0}

// founded is a new cluster with registration by invite.
func founded(t failer) *world {
	w := newWorld(t, func(s *Settings) { s.InviteOnly = true })
	for _, r := range GenesisWithInvite(w.s.Settings(), founding) {
		w.put(row.Effect{Op: row.Put, Row: r})
	}
	if err := w.s.Load(w.store.hot()); err != nil {
		t.Fatalf("%v", err)
	}
	w.at.Level = w.s.Level()
	return w
}

// administered has the administrators ada and bob, an invite of bob's with two uses, and eve, who is suspended.
func administered(t failer) *world {
	w := founded(t)
	for _, name := range []string{"ada", "bob", "eve"} {
		w.join(name, founding)
	}
	w.internal(ByOperator{1, SetRole{"bob", true}})
	w.must(dev("bob"), CreateInvite{Hash: InviteHash{1}, Uses: 2, LifeNs: 100 * second})
	w.must(dev("ada"), Suspend{"eve"})
	w.s = w.reload()
	return w
}

func (w *world) join(name string, invite InviteHash) Code {
	return w.try(dev(name), Signup{Name: name}, Evidence{Invite: invite}).Code
}

// The founding invite lets ten people in within seven days, and makes the first of them an administrator.
func TestFoundingInvite(t *testing.T) {
	w := founded(t)
	equal(t, "without", w.join("x", InviteHash{}), InviteNeeded)
	for i, name := range "abcdefghij" {
		equal(t, "signup", w.join(string(name), founding), OK)
		w.s = w.reload()
		equal(t, "administrator", w.s.Whoami(dev(string(name))).Admin, i == 0)
	}
	equal(t, "the eleventh", w.join("k", founding), NoSuchInvite)

	w = founded(t)
	w.at.Time = FirstInviteLifeNs - 2*second
	equal(t, "in the last second", w.join("a", founding), OK)
	equal(t, "after it", w.join("b", founding), NoSuchInvite)
}

// A refused signup uses nothing up, and making an invite again does not fill it up.
func TestInviteUses(t *testing.T) {
	w := administered(t)
	equal(t, "taken", w.join("ADA", InviteHash{1}), NameTaken)
	equal(t, "no name", w.join("!", InviteHash{1}), BadName)
	equal(t, "first", w.join("cat", InviteHash{1}), OK)
	w.must(dev("bob"), CreateInvite{Hash: InviteHash{1}, Uses: 2, LifeNs: 100 * second})
	equal(t, "second", w.join("dan", InviteHash{1}), OK)
	equal(t, "third", w.join("fay", InviteHash{1}), NoSuchInvite)
}

// Who is no administrator any more cannot come back through an invite of their own.
func TestInvitesEndWithTheirAdministrator(t *testing.T) {
	for cmd, by := range map[Command]string{SetRole{Name: "bob"}: "ada", Suspend{"bob"}: "ada", DeleteAccount{}: "bob"} {
		w := administered(t)
		w.must(dev(by), cmd)
		equal(t, "bob's", w.join("cat", InviteHash{1}), NoSuchInvite)
		equal(t, "another", w.join("cat", founding), OK)
	}
}

// Invites are limited in uses, lifetime and number, and expired ones make room.
func TestInvitesAreBounded(t *testing.T) {
	w := administered(t)
	w.every = 1 << 60
	w.refused(dev("ada"), CreateInvite{Hash: InviteHash{2}, Uses: MaxInviteUses + 1, LifeNs: 1}, BadInvite)
	w.refused(dev("ada"), CreateInvite{Hash: InviteHash{2}, Uses: 1, LifeNs: MaxInviteLifeNs + 1}, BadInvite)
	for i := len(w.s.invites); i < MaxInvites; i++ {
		w.at.Time -= second
		w.must(dev("ada"), CreateInvite{Hash: InviteHash{3, byte(i), byte(i >> 8)}, Uses: 1, LifeNs: 2 * second})
	}
	w.refused(dev("ada"), CreateInvite{Hash: InviteHash{2}, Uses: 1, LifeNs: 1}, TooManyInvites)
	w.must(dev("ada"), CreateInvite{Hash: InviteHash{2}, Uses: 1, LifeNs: 1})
	equal(t, "stored", len(w.reload().invites), 3)

	w = atNewest(t, closedRegistration)
	w.internal(ByOperator{1, CreateInvite{Hash: InviteHash{2}, Uses: 1, LifeNs: 1}})
	equal(t, "where registration is closed", w.out.Result.Code, RegistrationClosed)
}

// A suspended account cannot log in, and finds its messages when it is resumed. A login with the password from before a
// reset comes too late.
func TestSuspendAndReset(t *testing.T) {
	w := administered(t)
	w.refused(dev("phone"), Login{Name: "eve"}, Suspended)
	w.send("ada", "eve", "hi")
	w.must(dev("ada"), Resume{"eve"})
	equal(t, "queued", w.login(dev("phone"), "eve").Queued, 1)
	checked := w.evidence(dev("tablet"), Login{Name: "eve"})
	w.try(dev("ada"), ResetPassword{"eve"}, Evidence{Hash: "new"})
	equal(t, "feeds", w.endings(), "phone: device closed")
	equal(t, "login", w.try(dev("tablet"), Login{Name: "eve"}, checked).Code, Retry)
	w.refused(dev("ada"), ResetPassword{"ada"}, Yourself)
}

// A copy of an operator's command that comes late does not undo what was done since.
func TestLateCopyOfAnOperatorsCommand(t *testing.T) {
	w := administered(t)
	w.must(dev("ada"), SetRole{Name: "bob"})
	w.internal(ByOperator{1, SetRole{"bob", true}})
	w.refused(dev("bob"), Resume{"eve"}, NotAdmin)
}

// Whichever row a damaged store loses, what is left loads, and still wants an invite.
func TestDamageDoesNotOpenRegistration(t *testing.T) {
	w := administered(t)
	rows := w.store.hot()
	for i := range len(rows) + 1 {
		left := slices.Delete(slices.Clone(rows), i, min(i+1, len(rows)))
		sound, _ := Sound(Remains{Settings: w.s.Settings(), Rows: left, Applied: w.at.Index})
		s := New(Settings{})
		equal(t, "load", s.Load(sound), nil)
		equal(t, "by invite", s.Settings().InviteOnly && s.Level() == Administrators, true)
		if i == len(rows) {
			equal(t, "with nothing lost", s.Hash(), w.s.Hash())
		}
	}
}
