package chat

import (
	"strings"
	"testing"
)

// deliverNotices has the leader deliver all queued notices, and returns them with their recipients.
func (w *world) deliverNotices() (told string) {
	for len(w.s.schedules.Untold()) > 0 {
		uid := w.s.schedules.Untold()[0]
		w.internal(TellWriter{uid})
		if m := w.out.Message; m != nil {
			told += w.s.byUID(uid).name + ": " + m.Body + "\n"
		}
	}
	return told
}

func (w *leaver) wantNotices(parts ...string) {
	w.t.Helper()
	w.s = w.reload()
	told := w.deliverNotices()
	for _, part := range parts {
		if !strings.Contains(told, part) {
			w.t.Fatalf("no notice says %q:\n%s", part, told)
		}
	}
}

// working lists which of lea's webhook, bot, scheduled message, invite and email address still work.
func (w *leaver) working() string {
	w.s = w.reload()
	b, _ := w.s.admin.PreviewOffboarding(0, "lea", w.at.Time)
	_, botReads := w.s.bots.ByToken(botHash)
	var list []string
	for _, it := range []struct {
		name  string
		works bool
	}{
		{"webhook", w.posts(hookHash)}, {"bot", w.posts(botHash) || botReads == OK}, {"scheduled", b.Scheduled > 0},
		{"invite", len(b.Invites) > 0}, {"address", b.Address != ""},
	} {
		if it.works {
			list = append(list, it.name)
		}
	}
	return strings.Join(list, " ")
}

// Each way to revoke a password or device stops what the account created, unless the caller keeps it.
func TestRevocationEndsWhatWasCreated(t *testing.T) {
	for _, c := range []struct {
		name, from string
		cmd        Command
		working    string
	}{
		{"own password", "lea", Passwd{CloseOthers: true}, "webhook bot scheduled invite address"},
		{"own sign-out of a device that knows nothing", "lea", EndDevices{Device: dev("phone")}, "webhook bot scheduled invite address"},
		{"own password, on another device", "phone", Passwd{CloseOthers: true}, ""},
		{"own password, keeping the address", "phone", Passwd{Keep: KeepAddress}, "address"},
		{"own password, routine", "phone", Passwd{Keep: KeepCreated}, "webhook bot scheduled"},
		{"own sign-out", "phone", EndDevices{Device: dev("lea")}, ""},
		{"own sign-out of no device", "phone", EndDevices{Device: dev("none")}, "webhook bot scheduled invite address"},
		{"forced sign-out", "cy", EndDevices{Name: "lea", All: true}, ""},
		{"routine sign-out", "cy", EndDevices{Name: "lea", All: true, Keep: KeepAll}, "webhook bot scheduled invite address"},
		{"set password", "cy", ResetPassword{Name: "lea"}, ""},
		{"routine password", "cy", ResetPassword{Name: "lea", Keep: KeepAll}, "webhook bot scheduled"},
	} {
		w := withLeaver(t, NewestLevel)
		w.operated(Set{"login-policy", "multi"}, OK)
		w.login(dev("phone"), "lea")
		w.must(dev(c.from), c.cmd)
		equal(t, c.name, w.working(), c.working)
	}
}

// A pause is announced to those who can end it, and only a person who manages the bot or webhook can end it.
func TestPauseIsAnnouncedAndCanBeEnded(t *testing.T) {
	w := withLeaver(t, NewestLevel)
	digest := w.uid("digest")
	w.operated(SetPassword{Name: "lea", Hash: "new"}, OK)
	w.wantNotices("The webhook alerts in #board is paused", "cy: The bot digest is paused", "is held for review")
	equal(t, "a new sign-in", w.do(dev("again"), Login{Name: "digest"}).Code, Paused)
	w.refused(dev("bob"), ResumeProgram{digest}, NotAdmin)
	w.refused(dev("bob"), ResumeProgram{w.hook}, NoSuchHook)
	w.must(dev("cy"), ResumeProgram{digest})
	equal(t, "audit log", Audit(ResumeProgram{digest}, &w.out), "resumed the bot digest")
	equal(t, "after resuming the bot", w.working(), "bot")
	w.login(dev("again"), "digest")
	w.refused(dev("again"), ResumeProgram{w.hook}, NotAllowed)
	w.operated(ResumeProgram{w.hook}, OK)
	equal(t, "after resuming the webhook", w.working(), "webhook bot")
}

// Lifting a suspension does not end a pause that has another reason.
func TestResumeKeepsARevocation(t *testing.T) {
	for _, order := range [][]Command{
		{Suspend{"lea"}, SetPassword{Name: "lea", Hash: "new"}},
		{SetPassword{Name: "lea", Hash: "new"}, Suspend{"lea"}},
	} {
		w := withLeaver(t, NewestLevel)
		w.operateAll(append(order, Resume{"lea"})...)
		equal(t, "working", w.working(), "")
	}
}

// A bot cannot hand out tokens that outlive its own, or take itself out of its holder's reach.
func TestRevocationReachesThroughBots(t *testing.T) {
	second := InviteHash{20}
	for _, revoke := range []Command{Suspend{"lea"}, SetBotToken{Name: "digest", Hash: InviteHash{22}}} {
		w := withLeaver(t, NewestLevel)
		w.operated(SetRole{Name: "digest", Admin: true}, OK)
		w.must(dev("digest"), CreateBot{"second", second})
		w.must(dev("digest"), SetRole{Name: "second", Admin: true})
		w.login(dev("second"), "second")
		w.must(dev("second"), SetBotToken{Name: "digest", Hash: InviteHash{21}, Keep: KeepAll})
		w.operated(revoke, OK)
		equal(t, "the second bot posts", w.posts(second), false)
		equal(t, "the first bot posts", w.posts(InviteHash{21}), false)
	}
}

// A token that was resumed stops again at the next revocation, even if the bot that created it has stayed paused.
func TestRevocationReachesThroughPausedBots(t *testing.T) {
	second := InviteHash{20}
	for _, revoke := range []Command{Suspend{"lea"}, SetPassword{Name: "lea", Hash: "newer"}} {
		w := withLeaver(t, NewestLevel)
		w.operated(SetRole{Name: "digest", Admin: true}, OK)
		w.must(dev("digest"), CreateBot{"second", second})
		w.operateAll(SetPassword{Name: "lea", Hash: "new"}, ResumeProgram{w.uid("second")})
		_, code := w.s.bots.ByToken(second)
		equal(t, "after resuming it", code, OK)
		w.operated(revoke, OK)
		_, code = w.s.bots.ByToken(second)
		equal(t, "after the next revocation", code, Paused)
		w.operated(Resume{"lea"}, OK)
		_, code = w.s.bots.ByToken(second)
		equal(t, "it works after lea is resumed", code == OK, revoke == Suspend{"lea"})
		equal(t, "the bot that created it posts", w.posts(botHash), false)
	}
}

// The successor of an offboarded user is told, and can get a new URL without owning the room.
func TestSuccessorGetsANewURL(t *testing.T) {
	w := withLeaver(t, NewestLevel)
	w.must(dev("lea"), ChangeRoom{Op: InviteMember, Room: w.board, User: "cy"})
	w.must(dev("lea"), ChangeRoom{Op: SetMemberRole, Room: w.board, User: "cy", Owner: true})
	b, _ := w.s.admin.PreviewOffboarding(0, "lea", w.at.Time)
	equal(t, "proposed successor", b.Successor, "bob")
	w.operated(Offboard{Name: "lea", UID: w.lea, To: "bob"}, OK)
	w.wantNotices("bob: The webhook alerts in #board is paused")
	w.must(dev("bob"), TakeHook{w.hook, InviteHash{30}})
	equal(t, "the old URL posts", w.posts(hookHash), false)
	equal(t, "the new URL posts", w.posts(InviteHash{30}), true)

	w = withLeaver(t, NewestLevel)
	w.operateAll(Suspend{"lea"}, Offboard{Name: "lea", UID: w.lea, KeepHooks: true, KeepTokens: true})
	equal(t, "kept", w.working(), "webhook bot scheduled")
}

// Leaving a private room pauses the member's webhooks there.
func TestLeavingAPrivateRoomPausesWebhooks(t *testing.T) {
	w := withLeaver(t, NewestLevel)
	w.must(dev("lea"), ChangeRoom{Op: SetMemberRole, Room: w.board, User: "bob", Owner: true})
	w.must(dev("bob"), ChangeRoom{Op: RemoveMember, Room: w.board, User: "lea"})
	equal(t, "working", w.working(), "bot scheduled invite address")
	w.wantNotices("bob: The webhook alerts in #board is paused, because someone who knows its secret has left")
}

// Losing access revokes the invites that were passed on by hand, however many uses they have.
func TestSharedInvitesEndWithAccess(t *testing.T) {
	shared := InviteHash{40}
	single := InviteHash{41}
	for _, end := range []func(UID) Command{
		func(UID) Command { return Suspend{"new"} },
		func(UID) Command { return SetRole{Name: "new", Guest: true} },
		func(uid UID) Command { return Offboard{Name: "new", UID: uid} },
		func(uid UID) Command { return DeleteUser{Name: "new", UID: uid} },
	} {
		w := withNewestLevel(t)
		w.operateAll(CreateInvite{Hash: shared, Uses: 2, LifeNs: dayNs}, CreateInvite{Hash: single, Uses: 1, LifeNs: dayNs})
		equal(t, "first use", w.join("new", shared), OK)
		w.s = w.reload()
		w.operated(end(w.uid("new")), OK)
		equal(t, "shared invite", w.join("again", shared), NoSuchInvite)
		equal(t, "single invite", w.join("hired", single), NoSuchInvite)
	}
}

// A member who becomes a guest keeps only the named rooms, and a mistyped name changes nothing.
func TestNewGuestKeepsOnlyNamedRooms(t *testing.T) {
	w := withLeaver(t, NewestLevel)
	rooms := func() string {
		b, _ := w.s.admin.PreviewOffboarding(0, "bob", w.at.Time)
		return strings.Join(b.MemberOf, " ")
	}
	before := rooms()
	w.operated(SetRole{Name: "bob", Guest: true, Rooms: "#board,#baord"}, NoSuchRoom)
	equal(t, "after a typo", rooms(), before)
	w.operated(SetRole{Name: "bob", Guest: true, Rooms: "#board"}, OK)
	equal(t, "as a guest", rooms(), "#board")
}

// Enabling the level pauses the tokens whose holders had already lost access, and no others.
func TestRaisePausesAbandonedTokens(t *testing.T) {
	for want, before := range map[string]func(*leaver){
		"webhook bot": func(*leaver) {},
		"":            func(w *leaver) { w.operateAll(DeleteUser{Name: "lea", UID: w.lea}) },
		"bot":         func(w *leaver) { w.inRoom("lea", "#board", LeaveRoom) },
	} {
		w := withLeaver(t, Level12)
		before(w)
		w.at.Level = Level13
		w.internal(Raise{Level: Level13})
		equal(t, "working", strings.TrimSpace(strings.TrimSuffix(w.working(), "scheduled invite address")), want)
		equal(t, "announced", strings.Contains(w.deliverNotices(), "is paused"), want != "webhook bot")
	}
}

// An entry from before the raise that is applied after it still revokes everything.
func TestLateEntryRevokes(t *testing.T) {
	w := withLeaver(t, NewestLevel)
	w.at.Level = Level12
	w.operated(SetPassword{Name: "lea", Hash: "new"}, OK)
	equal(t, "working", w.working(), "")
}

// The first second factor signs out the devices that have shown only the password, and a password change removes the
// passkeys of other devices.
func TestSecondFactorsAndOtherDevices(t *testing.T) {
	w := withNewestLevel(t, "login-policy", "multi")
	addPasskey := func(from string) {
		w.shows(from, AddFactor{}, Evidence{Proof: &Proof{Way: ByNewFactor, Challenge: w.at.Index,
			Factor: NewFactor{Passkey: Passkey{Credential: from, Key: "key", Host: "localhost", Name: from}}}}, OK)
	}
	w.login(dev("old"), "ada")
	w.provePassword("ada")
	w.shows("ada", AddFactor{}, Evidence{Proof: &Proof{Way: ByNewFactor, Factor: adasApp}}, OK)
	equal(t, "the other device", w.s.Whoami(dev("old")).Name, "")
	addPasskey("ada")
	w.asAda("thief", Login{Name: "ada"}, w.codeOf(99), OK)
	addPasskey("thief")
	w.s = w.reload()
	w.must(dev("ada"), Passwd{CloseOthers: true})
	_, own, _ := w.s.auth.FindPasskey("ada")
	_, stolen, _ := w.s.auth.FindPasskey("thief")
	equal(t, "own passkey", own, w.uid("ada"))
	equal(t, "the thief's passkey", stolen, 0)
	equal(t, "announced", strings.Contains(w.deliverNotices(), `"thief"`), true)
	w.operated(SetPassword{Name: "ada", Hash: "new"}, OK)
	equal(t, "passkeys after an operator's change", w.s.auth.HasPasskeys(), false)
	w.refused(dev("new"), Login{Name: "ada"}, CodeNeeded)
}

// A setting counts as chosen only once it has been set at the new level, whatever its value.
func TestChosenSettings(t *testing.T) {
	w := withLeaver(t, Level12)
	w.operated(Set{"registration", "open"}, OK)
	w.at.Level = Level13
	w.internal(Raise{Level: Level13})
	w.operated(Set{"backup-every", "never"}, BadSetting)
	equal(t, "before", w.s.IsExplicitlySet("registration") || w.s.IsExplicitlySet("backup-every"), false)
	w.operated(Set{"registration", "open"}, OK)
	w.s = w.reload()
	equal(t, "registration", w.s.IsExplicitlySet("registration"), true)
	equal(t, "backups", w.s.IsExplicitlySet("backup-every"), false)
}

// A reset link removes the passkeys, with which a thief could sign in again without the new password.
func TestResetLinkRemovesPasskeys(t *testing.T) {
	w := underDemand(t, (*world).enrolAda)
	reset := UseReset{Name: "ada"}
	equal(t, "reset", w.try(dev("new"), reset, w.bestEvidence(reset, ByCode, linkCode)).Code, OK)
	equal(t, "passkeys", w.s.auth.HasPasskeys(), false)
}

// A user who loses an SSO group can't keep reading through a bot while the cause is unknown. Once the departure is
// certain, the administrators learn that the shared invites are gone.
func TestLosingAnSSOGroupStopsBots(t *testing.T) {
	w := hire(t, Provider{Groups: []string{"a"}}, inGroups("a a")...)
	w.must(dev("p0"), CreateBot{"digest", botHash})
	w.operated(CreateInvite{Hash: InviteHash{40}, Uses: 2, LifeNs: dayNs}, OK)
	lost := w.refreshOf("p0")
	lost.Claims = w.claims[0]
	lost.Claims.Groups = nil
	w.answer(lost)
	_, code := w.s.bots.ByToken(botHash)
	equal(t, "the bot", code, Paused)
	w.renew(1)
	told := w.deliverNotices()
	equal(t, told, strings.Contains(told, "The invite 28000000 for 2 members was revoked"), true)
}

// Signing out an account without devices still revokes what it created, so it is audited.
func TestSignOutWithoutDevicesIsAudited(t *testing.T) {
	w := withNewestLevel(t)
	all := EndDevices{Name: "ada", All: true}
	for range 2 {
		w.operated(all, OK)
		equal(t, "audit", Audit(all, &w.out), "ended all devices of ada")
	}
}
