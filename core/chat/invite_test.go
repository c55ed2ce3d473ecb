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
	w.internal(ByOperator{Seq: 1, Command: SetRole{Name: "bob", Admin: true}})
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
	for cmd, by := range map[Command]string{
		SetRole{Name: "bob"}: "ada", Suspend{"bob"}: "ada", DeleteAccount{}: "bob",
	} {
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
	for i := len(w.s.invites.all); i < MaxInvites; i++ {
		w.at.Time -= second
		w.must(dev("ada"), CreateInvite{Hash: InviteHash{3, byte(i), byte(i >> 8)}, Uses: 1, LifeNs: 2 * second})
	}
	w.refused(dev("ada"), CreateInvite{Hash: InviteHash{2}, Uses: 1, LifeNs: 1}, TooManyInvites)
	w.must(dev("ada"), CreateInvite{Hash: InviteHash{2}, Uses: 1, LifeNs: 1})
	equal(t, "stored", len(w.reload().invites.all), 3)

	w = atNewest(t, closedRegistration)
	w.internal(ByOperator{Seq: 1, Command: CreateInvite{Hash: InviteHash{2}, Uses: 1, LifeNs: 1}})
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
	w.try(dev("ada"), ResetPassword{Name: "eve"}, Evidence{Hash: "new"})
	equal(t, "feeds", w.endings(), "phone: device closed")
	equal(t, "login", w.try(dev("tablet"), Login{Name: "eve"}, checked).Code, Retry)
	w.refused(dev("ada"), ResetPassword{Name: "ada"}, Yourself)
}

// A copy of an operator's command that comes late does not undo what was done since.
func TestLateCopyOfAnOperatorsCommand(t *testing.T) {
	w := administered(t)
	w.must(dev("ada"), SetRole{Name: "bob"})
	w.internal(ByOperator{Seq: 1, Command: SetRole{Name: "bob", Admin: true}})
	w.refused(dev("bob"), Resume{"eve"}, NotAdmin)
}

// Whichever row a damaged store loses, what is left loads, and still wants an invite.
func TestDamageDoesNotOpenRegistration(t *testing.T) {
	w := administered(t)
	rows := w.store.hot()
	for i := range len(rows) + 1 {
		left := slices.Delete(slices.Clone(rows), i, min(i+1, len(rows)))
		sound, _ := Salvage(SurvivingRows{Settings: w.s.Settings(), Rows: left, Applied: w.at.Index})
		s := New(Settings{})
		equal(t, "load", s.Load(sound), nil)
		equal(t, "by invite", s.Settings().InviteOnly && s.Level() == Administrators, true)
		if i == len(rows) {
			equal(t, "with nothing lost", s.Hash(), w.s.Hash())
		}
	}
}

// From level Teams on an account's invites end with its password, whoever changes it. Entries of earlier
// levels keep them.
func TestInvitesEndWithThePassword(t *testing.T) {
	for level, want := range map[uint8]Code{Rooms: OK, Teams: NoSuchInvite} {
		for name, change := range map[string]func(*world){
			"reset":    func(w *world) { w.try(dev("ada"), ResetPassword{Name: "bob"}, Evidence{Hash: "new"}) },
			"operator": func(w *world) { w.internal(ByOperator{Seq: 2, Command: SetPassword{Name: "bob", Hash: "new"}}) },
			"own":      func(w *world) { w.must(dev("bob"), Passwd{}) },
		} {
			w := administeredAt(t, level)
			change(w)
			w.s = w.reload()
			equal(t, name+": bob's", w.join("cat", InviteHash{1}), want)
			equal(t, name+": another", w.join("dan", founding), OK)
		}
	}
	w := administeredAt(t, Teams)
	equal(t, "a change that is refused", w.try(dev("bob"), Passwd{}, Evidence{Version: 1 << 40}).Code, Retry)
	equal(t, "ends nothing", w.join("cat", InviteHash{1}), OK)
}

func administeredAt(t failer, level uint8) *world {
	w := administered(t)
	w.internal(Raise{Level: level})
	w.at.Level = level
	return w
}

// Any administrator and any operator can revoke any invite, also twice. The list shows what is open, and by whom.
func TestListAndRevokeInvites(t *testing.T) {
	w := administeredAt(t, Teams)
	list := w.s.invites.ListOpen(w.at.Time)
	equal(t, "open", len(list), 2)
	equal(t, "bob's", list[0], OpenInvite{Hash: InviteHash{1}, By: "bob", Uses: 2, LeftNs: list[0].LeftNs})
	equal(t, "the founding one", list[1], OpenInvite{Hash: founding, Uses: 7, LeftNs: FirstInviteLifeNs - w.at.Time})
	equal(t, "later, though no entry came", len(w.s.invites.ListOpen(w.at.Time+100*second)), 1)

	w.join("cat", founding)
	w.refused(dev("cat"), RevokeInvite{InviteHash{1}}, NotAdmin)
	for range 2 {
		w.must(dev("ada"), RevokeInvite{InviteHash{1}})
	}
	equal(t, "revoked", w.join("dan", InviteHash{1}), NoSuchInvite)
	equal(t, "the other", w.join("dan", founding), OK)
	w.internal(ByOperator{Seq: 2, Command: RevokeInvite{founding}})
	equal(t, "stored", len(w.reload().invites.all), 0)
}

// One administrator cannot use up the cluster's invites. The limit is off below level Teams, and where
// sending is not limited.
func TestInvitesOfOneAccountAreBounded(t *testing.T) {
	for _, c := range []struct {
		level uint8
		rate  string
		want  Code
	}{{Teams, "10", TooManyOwnInvites}, {Teams, "0", OK}, {Rooms, "10", OK}} {
		w := administeredAt(t, c.level)
		w.must(dev("ada"), Set{"send-rate", c.rate})
		w.every = 1 << 60
		invite := func(i int) CreateInvite {
			return CreateInvite{Hash: InviteHash{3, byte(i), byte(i >> 8)}, Uses: 1, LifeNs: FirstInviteLifeNs}
		}
		const maxInvitesEach = 200 // the default
		for i := range maxInvitesEach {
			w.must(dev("ada"), invite(i))
		}
		w.must(dev("ada"), invite(0)) // a repeat is no further one
		equal(t, "one more", w.try(dev("ada"), invite(maxInvitesEach), Evidence{}).Code, c.want)
		w.must(dev("bob"), invite(maxInvitesEach+1))
		w.must(dev("ada"), RevokeInvite{invite(0).Hash})
		w.must(dev("ada"), invite(maxInvitesEach+2))
	}
}

// Invites and reset links expire by the time at which a server asks, without an entry. The simulator's
// model has no such clock.
func TestCodesExpireByTheServersClock(t *testing.T) {
	w := withFiles(t)
	w.operated(CreateInvite{Hash: InviteHash{1}, Uses: 1, LifeNs: 11 * second}, OK)
	w.operated(CreateReset{"cy", resetCode, 10 * second}, OK)
	for later, want := range map[int64][]int64{0: {10 * second}, 10*second - 1: {1}, 10 * second: nil} {
		var left []int64
		for _, v := range w.s.invites.ListOpen(w.at.Time + later) {
			left = append(left, v.LeftNs)
		}
		if works := w.s.auth.HasReset("cy", resetCode, w.at.Time+later); !slices.Equal(left, want) ||
			works != (want != nil) {
			t.Errorf("%d ns later, invites have %v left, want %v; the link works: %t", later, left, want, works)
		}
	}
}
