package chat

import (
	"fmt"
	"strings"
	"testing"
)

var privateIdentity = Claims{Subject: "home", Address: "max@private.example", Domain: "private.example"}

// A reset link links no identity outside the rules, and stays good for the right one.
func TestResetLinkKeepsToTheRules(t *testing.T) {
	w := withProvider(t)
	code := InviteHash{1}
	w.signup("max")
	w.operated(CreateReset{"max", code, dayNs}, OK)
	w.shows("home", SignIn{}, w.vouched(privateIdentity, code), NotAdmitted)
	equal(t, "account", w.shows("work", SignIn{}, w.vouched(employee("m"), code), OK).Label, "max")
	equal(t, "marked", w.s.admin.Accounts("max", 1)[0].OutsideRules, false)
}

// Administrators hear of a new account that may be a leaver's or is outside the rules, and of no other.
func TestAdministratorsHearOfNewAccounts(t *testing.T) {
	w := withProvider(t)
	none := InviteHash{}
	invite := InviteHash{1}
	joins := func(c Claims, code InviteHash, want string) {
		t.Helper()
		w.shows(c.Subject, SignIn{}, w.vouched(c, code), OK)
		if told := w.lastTold(); !strings.Contains(told, want) || (want == "" && told != "") {
			t.Errorf("%s: told %q, want %q", c.Subject, told, want)
		}
		equal(t, "record", Audit(SignIn{}, &w.out), "joined with company sign-in")
	}
	w.signup("lea", "gone")
	joins(employee("ada"), none, "")
	w.operated(Suspend{"ada"}, OK)
	joins(employee("bob"), none, "")
	w.operated(DeleteUser{Name: "gone", UID: w.uid("gone"), Date: 7}, OK)
	joins(employee("gone"), none, "A deleted account had that name")
	w.operated(Offboard{Name: "lea", UID: w.uid("lea")}, OK)
	joins(employee("lea.berg"), none, "system to root: lea.berg has signed up")
	w.operated(CreateInvite{Hash: invite, Uses: 9, LifeNs: dayNs}, OK)
	joins(employee("cy"), invite, "")
	joins(employee("lea"), invite, "not linked: lea.")
	joins(privateIdentity, invite, "outside the allowed")
	equal(t, "marked", w.s.admin.Accounts("max", 1)[0].OutsideRules, true)
}

// A refused address is linked in no way, until the account is resumed or deleted.
func TestOffboardingRefusesAddresses(t *testing.T) {
	for _, deletes := range []bool{false, true} {
		w := withProvider(t)
		invite := InviteHash{1}
		reset := InviteHash{2}
		w.signup("lea", "twin")
		uid := w.uid("lea")
		her := employee("lea.BERG")
		for _, bad := range []string{"lea", "a@b,", "Lea <a@b>", "*@b", strings.Repeat("a@b,", 10) + "a@b"} {
			w.operated(Offboard{Name: "lea", UID: uid, Refuse: bad}, BadText)
		}
		w.operateAll(Offboard{Name: "lea", UID: uid, Refuse: "lb@corp,Lea.Berg@example.org"},
			Offboard{Name: "lea", UID: uid},
			CreateInvite{Hash: invite, Uses: 1, LifeNs: dayNs}, CreateReset{"twin", reset, dayNs})
		for _, code := range []InviteHash{{}, invite, reset} {
			equal(t, "label", w.shows("new", SignIn{}, w.vouched(her, code), NotAdmitted).Label, blockedAddressLabel)
		}
		w.signIn("new", Claims{Subject: "x", Groups: []string{"chat"}, Username: "LB@corp"}, NotAdmitted)
		unverified := Claims{Subject: "x", Groups: []string{"chat"}, TokenLifeSec: 600,
			Aliases: []string{"x", "LB@corp"}}
		equal(t, "by an alias", w.signIn("new", unverified, NotAdmitted).Label, blockedAddressLabel)
		w.provePassword("twin")
		w.shows("twin", LinkProvider{}, w.vouched(her, InviteHash{}), NotAdmitted)
		equal(t, "verdict", w.s.sso.PreviewSignIn(her).Account, "lea")
		if deletes {
			w.operated(DeleteUser{Name: "lea", UID: uid}, OK)
			w.operated(Offboard{Name: "lea", UID: uid, Refuse: "a@b"}, BadText)
		} else {
			w.operated(Resume{"lea"}, OK)
		}
		w.signIn("new", her, OK)
	}
}

// Links move with the provider, also after the fact, but never onto an identity that another account has.
func TestLinksMoveWithTheProvider(t *testing.T) {
	w := withProvider(t)
	moved := acme
	moved.Issuer += "/moved"
	w.linkOwn("root")
	w.signIn("lea", employee("lea"), OK)
	w.operateAll(Suspend{"lea"}, Set{requireProviderName, "required"})
	w.operated(MoveProvider{acme, acme.Issuer}, BadSetting)
	equal(t, "moved", w.operated(MoveProvider{moved, acme.Issuer}, OK), Result{Seq: 2})
	equal(t, "a repeat", w.operated(MoveProvider{moved, acme.Issuer}, OK), Result{})
	equal(t, "required", w.s.Settings().RequireProvider, true)
	equal(t, "account", w.signIn("phone", employee("root"), OK).Label, "root")
	w.signIn("back", employee("lea"), Suspended)

	w.operated(SetProvider{acme}, OK)
	second := w.signIn("early", employee("root"), OK).Label
	equal(t, "late", w.operated(MoveProvider{acme, moved.Issuer}, OK), Result{Seq: 1, Queued: 1})
	w.operateAll(Unlink{second}, MoveProvider{acme, moved.Issuer})
	equal(t, "account", w.signIn("late", employee("root"), OK).Label, "root")
}

// Whoever loses the role loses the administrators' rooms, and so does an account that they have invited. Below level
// 9 that waits for the upgrade.
func TestWarningRoomEndsWithTheRole(t *testing.T) {
	for _, level := range []uint8{Upkeep, Level9} {
		for i := range 3 {
			w := withLeaver(t, level)
			room := Where{Name: WarningRoom}
			archived := Where{ID: w.must(dev("lea"), ChangeRoom{Op: ArchiveRoom, Room: room}).Conversation}
			w.warned("disk", "full")
			w.must(dev("lea"), ChangeRoom{Op: InviteMember, Room: room, User: "bob"})
			reads := func(name string, in Where) bool {
				_, code := w.s.Find(w.uid(name), in)
				return code == OK
			}
			w.operated([]Command{SetRole{Name: "lea"}, SetRole{Name: "lea", Guest: true},
				Offboard{Name: "lea", UID: w.lea}}[i], OK)
			if level == Upkeep {
				equal(t, "by the old rule", reads("lea", room), true)
				w.at.Level = Level9
				w.internal(Raise{Level: Level9})
			}
			equal(t, "others read", reads("lea", room) || reads("lea", archived) || reads("bob", room), false)
			equal(t, "cy reads", reads("cy", room) && reads("cy", archived), true)
		}
	}
}

// A plan says whether the next owner is in a room, but does not tell an outsider who is in a private one.
func TestHandoverNamesRooms(t *testing.T) {
	w := withLeaver(t, NewestLevel)
	w.must(dev("lea"), ChangeRoom{Op: CreateRoom, Room: Where{Name: "#open"}})
	for _, c := range [][3]string{{"", "bob", "[] [#open]"}, {"cy", "bob", "[] [#open]"},
		{"cy", "cy", "[] [#board #open]"},
		{"lea", "bob", "[#board] [#open]"}, {"cy", "nobody", "[] []"}} {
		asker, _ := w.s.Lookup(c[0])
		b, _ := w.s.admin.PreviewOffboarding(asker, "lea", w.at.Time)
		w.s.admin.CheckHandover(b, asker, c[1])
		equal(t, c[0]+" about "+c[1], fmt.Sprint(b.WithTo, b.WithoutTo), c[2])
	}
}

// An alias keeps out a suspended person whose name the proposal respells. It claims no account.
func TestAliasesOnlyKeepOut(t *testing.T) {
	w := withLeaver(t, Level9)
	w.operateAll(SetProvider{acme}, Suspend{"lea"})
	w.imported("ivy", "ivy@example.org")
	c := Claims{Subject: "x", Groups: []string{"chat"}, Username: "l.ea", Aliases: []string{"L ea"}}
	equal(t, "label", w.signIn("new", c, NotAdmitted).Label, suspendedNameLabel)
	c.Aliases = []string{"ivy@example.org"}
	equal(t, "account", w.signIn("new", c, OK).Label, "l.ea")
}

// A first sign-in waits for a missing address only if that may claim an imported account, or be refused.
func TestNeedsAddress(t *testing.T) {
	w := withProvider(t)
	newcomer := Claims{Subject: "new"}
	w.signIn("ada", employee("ada"), OK)
	w.imported("tim", "twins@example.org")
	w.imported("tom", "twins@example.org")
	equal(t, "nothing to claim", w.s.sso.NeedsAddress(newcomer, "", false), false)

	w.imported("ivy", "ivy@example.org")
	for address, want := range map[string]bool{
		"": true, "Ivy@Example.org": true, "twins@example.org": false, "a@b": false,
	} {
		equal(t, "unverified "+address, w.s.sso.NeedsAddress(newcomer, address, false), want)
		equal(t, "invited "+address, w.s.sso.NeedsAddress(newcomer, address, true), false)
	}

	w.signup("lea")
	w.operated(Offboard{Name: "lea", UID: w.uid("lea"), Refuse: "lb@corp"}, OK)
	equal(t, "invited, and perhaps refused", w.s.sso.NeedsAddress(newcomer, "", true), true)
	equal(t, "known to be another", w.s.sso.NeedsAddress(newcomer, "a@b", false), false)
	equal(t, "verified", w.s.sso.NeedsAddress(employee("bob"), "", false), false)
	equal(t, "linked", w.s.sso.NeedsAddress(Claims{Subject: "id-ada"}, "", false), false)
}
