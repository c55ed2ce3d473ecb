package chat

import (
	"fmt"
	"testing"
)

// foundedAt is a new cluster at a level, with SSO, in which ada has become an administrator through another invite.
func foundedAt(t *testing.T, level uint8) *world {
	w := founded(t)
	w.at.Level = level
	w.internal(Raise{Level: level})
	w.operated(SetProvider{acme}, OK)
	w.operated(CreateInvite{Hash: InviteHash{1}, Uses: 1, LifeNs: FirstInviteLifeNs, Admin: true}, OK)
	w.shows("ada", SignIn{}, w.vouched(employee("ada"), InviteHash{1}), OK)
	return w
}

func (w *world) listedAdminUses(hash InviteHash) uint64 {
	w.t.Helper()
	for _, v := range w.s.invites.ListOpen(w.at.Time) {
		if v.Hash == hash {
			return v.Admins
		}
	}
	w.t.Fatalf("invite %s is not open", hash.ID())
	return 0
}

// From level 12 on, the founding invite creates an administrator only if no other can sign in. The list of
// invites predicts the role, and the second user is always a member.
func TestFoundingInviteCreatesNoSecondAdministrator(t *testing.T) {
	demote := func(w *world) { w.operated(SetRole{Name: "ada"}, OK) }
	teams := []struct {
		name      string
		level     uint8
		change    func(*world)
		wantAdmin bool
	}{
		{"active", Level12, func(*world) {}, false},
		{"active, at an older level", Level11, func(*world) {}, true},
		{"active, after an upgrade", Level11, func(w *world) {
			w.at.Level = Level12
			w.internal(Raise{Level: Level12})
		}, false},
		{"demoted", Level12, demote, true},
		{"suspended", Level12, func(w *world) { w.operated(Suspend{"ada"}, OK) }, true},
		{"deleted", Level12, func(w *world) { w.operated(DeleteUser{Name: "ada", UID: w.uid("ada")}, OK) }, true},
		{"removed at the provider", Level12, func(w *world) {
			refusal := w.refreshOf("ada")
			refusal.Revoked = true
			w.internal(refusal)
		}, true},
		{"a bot", Level12, func(w *world) {
			demote(w)
			w.operated(CreateBot{"robo", botHash}, OK)
			w.operated(SetRole{Name: "robo", Admin: true}, OK)
		}, true},
		{"unclaimed", Level12, func(w *world) {
			demote(w)
			w.imported("old", "old@example.org")
			w.operated(SetRole{Name: "old", Admin: true}, OK)
		}, true},
	}
	for _, team := range teams {
		for _, withSSO := range []bool{false, true} {
			t.Run(fmt.Sprint(team.name, ", SSO ", withSSO), func(t *testing.T) {
				w := foundedAt(t, team.level)
				team.change(w)
				w.s = w.reload()
				equal(t, "listed", w.listedAdminUses(founding), bit(team.wantAdmin))
				if withSSO {
					w.shows("bob", SignIn{}, w.vouched(employee("bob"), founding), OK)
				} else {
					equal(t, "signup", w.join("bob", founding), OK)
				}
				equal(t, "the first user", w.s.Whoami(dev("bob")).Admin, team.wantAdmin)

				w.operated(Suspend{"bob"}, OK)
				if w.s.recipient("ada") != nil {
					demote(w)
				}
				equal(t, "signup", w.join("cy", founding), OK)
				equal(t, "the second user", w.s.Whoami(dev("cy")).Admin, false)
			})
		}
	}
}

// An invite that was created for administrators still creates them, down to its last use.
func TestAdministratorInviteIgnoresOtherAdministrators(t *testing.T) {
	w := foundedAt(t, Level12)
	w.operated(CreateInvite{Hash: InviteHash{2}, Uses: FirstInviteUses, LifeNs: FirstInviteLifeNs, Admin: true}, OK)
	for i := range uint64(FirstInviteUses) {
		name := fmt.Sprint("user", i)
		equal(t, "listed", w.listedAdminUses(InviteHash{2}), FirstInviteUses-i)
		equal(t, "signup", w.join(name, InviteHash{2}), OK)
		equal(t, "administrator", w.s.Whoami(dev(name)).Admin, true)
	}
}

// The founding invite is still recognized when claims of imported accounts have left it a single use.
func TestFoundingInviteAfterClaims(t *testing.T) {
	w := foundedAt(t, Level12)
	for i := range FirstInviteUses - 1 {
		name := fmt.Sprint("user", i)
		outsider := Claims{Subject: name, Address: name + "@other.example", Domain: "other.example"}
		w.imported(name, outsider.Address)
		w.shows(name, SignIn{}, w.vouched(outsider, founding), OK)
	}
	equal(t, "uses", w.s.invites.ListOpen(w.at.Time)[0].Uses, 1)
	equal(t, "signup", w.join("bob", founding), OK)
	equal(t, "administrator", w.s.Whoami(dev("bob")).Admin, false)
}

// An administrator who has only SSO can't sign in once SSO is turned off or has another issuer.
func TestFoundingInviteReplacesALockedOutAdministrator(t *testing.T) {
	otherIssuer := acme
	otherIssuer.Issuer = "https://other.example"
	for _, provider := range []Provider{{}, otherIssuer} {
		for _, hasPassword := range []bool{false, true} {
			w := foundedAt(t, Level12)
			if hasPassword {
				w.operated(CreateInvite{Hash: InviteHash{2}, Uses: 1, LifeNs: FirstInviteLifeNs, Admin: true}, OK)
				signup := w.try(dev("cy"), Signup{Name: "cy"}, Evidence{Hash: "hash", Invite: InviteHash{2}})
				equal(t, "signup", signup.Code, OK)
			}
			w.operated(SetProvider{provider}, OK)
			equal(t, "listed", w.listedAdminUses(founding), bit(!hasPassword))
			equal(t, "signup", w.join("bob", founding), OK)
			equal(t, "administrator", w.s.Whoami(dev("bob")).Admin, !hasPassword)
		}
	}
}
