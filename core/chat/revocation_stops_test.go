package chat

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

func describeStops(stops []Stop) string {
	kinds := [credentialKinds]string{"device", "passkey", "address", "bot", "webhook", "invite", "reset", "scheduled", "account"}
	states := map[StopState]string{
		StopPaused: "paused", StopRevoked: "revoked", StopResumed: "resumed", StopNarrowed: "narrowed", StopContinues: "continues",
	}
	var list []string
	for _, stop := range stops {
		list = append(list, fmt.Sprint(kinds[stop.Kind], " ", states[stop.State]))
	}
	slices.Sort(list)
	return strings.Join(list, ", ")
}

// The preview of a revocation lists what its response lists, at both levels.
func TestPreviewMatchesTheResponse(t *testing.T) {
	for _, level := range []uint8{Level13, Level14} {
		for _, lost := range []string{"lea", "tablet"} {
			w := withLeaver(t, level)
			w.operated(Set{"login-policy", "multi"}, OK)
			w.login(dev("phone"), "lea")
			w.login(dev("tablet"), "lea")
			b, _ := w.s.admin.PreviewOffboarding(w.lea, "lea", w.at.Time)
			w.s.revocations.PreviewStops(b, new(dev("phone")), OnSignOut, dev(lost), w.at.Time)
			cmd := EndDevices{Device: dev(lost)}
			w.must(dev("phone"), cmd)
			got := describeStops(w.s.revocations.ReportStops(w.lea, cmd, &w.out).Stops)
			equal(t, fmt.Sprint("level ", level, ", ", lost), describeStops(b.AtRisk), got)
			equal(t, "the webhook stops", strings.Contains(got, "webhook paused"), lost == "lea" || level == Level13)
		}
	}
}

// Enabling level 14 stops nothing. Older credentials count as known to every device that their holder had by then.
func TestRaiseToLevel14StopsNothing(t *testing.T) {
	w := withLeaver(t, Level13)
	w.operated(Set{"login-policy", "multi"}, OK)
	w.login(dev("phone"), "lea")
	before := w.working()
	w.at.Level = Level14
	w.internal(Raise{Level: Level14})
	equal(t, "stops", describeStops(w.out.Stopped), "")
	equal(t, "after the raise", w.working(), before)
	w.login(dev("new"), "lea")
	w.must(dev("lea"), EndDevices{Device: dev("new")})
	equal(t, "after signing out a newer device", w.working(), before)
	w.must(dev("lea"), EndDevices{Device: dev("phone")})
	equal(t, "after signing out an older device", w.working(), "address")
}

// A paused bot's device is refused, and works again after the pause without a new sign-in.
func TestResumedBotKeepsItsDevice(t *testing.T) {
	w := withLeaver(t, Level14)
	w.operated(Suspend{"lea"}, OK)
	_, code := w.s.Attach(dev("digest"))
	equal(t, "its feed", code, Paused)
	equal(t, "its message", w.do(dev("digest"), Send{To: "bob", Body: "hello"}).Code, Paused)
	equal(t, "refused", describeStops(w.s.revocations.PausedIntegrationsInUse()), "bot paused")
	w.operated(Resume{"lea"}, OK)
	equal(t, "the response", describeStops(w.out.Stopped), "bot resumed, webhook resumed")
	w.wantNotices("cy: ", "The bot digest works again.")
	w.send("digest", "bob", "hello")
	equal(t, "refused afterwards", describeStops(w.s.revocations.PausedIntegrationsInUse()), "")
}

// The first post that a paused webhook loses is announced, once.
func TestRefusedWebhookIsAnnounced(t *testing.T) {
	w := withLeaver(t, Level14)
	w.operated(SetPassword{Name: "lea", Hash: "new"}, OK)
	equal(t, "notices name a command", strings.Contains(w.deliverNotices(), "parley hook"), false)
	for _, isFirst := range []bool{true, false} {
		w.operated(NoteRefusal{hookHash, BotRefusal{Error: PausedRefusal, Method: "webhook", Date: w.at.Date}}, OK)
		equal(t, "announced", strings.Contains(w.deliverNotices(), "its posts are being rejected"), isFirst)
	}
	equal(t, "refused", strings.Contains(describeStops(w.s.revocations.PausedIntegrationsInUse()), "webhook paused"), true)
}

// Taking over a webhook without a new URL doesn't make its creator forget the URL.
func TestHandedOverWebhookStopsWithItsCreator(t *testing.T) {
	for _, hash := range []InviteHash{{}, {30}} {
		w := withLeaver(t, Level14)
		w.must(dev("lea"), ChangeRoom{Op: SetMemberRole, Room: w.board, User: "bob", Owner: true})
		w.must(dev("bob"), TakeHook{w.hook, hash})
		w.operated(Offboard{Name: "lea", UID: w.lea}, OK)
		equal(t, "the old URL posts", w.posts(hookHash), false)
		equal(t, "paused", w.s.revocations.pauseOf(w.hook) != 0, hash == InviteHash{})
	}
}

// A former administrator never reads more through a bot than she can herself, even if the bot joins a room later.
func TestFormerAdministratorsBotIsWatched(t *testing.T) {
	w := withNewestLevel(t)
	w.operated(SetRole{Name: "ada", Admin: true}, OK)
	w.must(dev("ada"), CreateBot{"digest", botHash})
	w.operated(SetRole{Name: "ada"}, OK)
	w.s = w.reload()
	_, code := w.s.bots.ByToken(botHash)
	equal(t, "after the demotion", code, OK)
	secret := Where{Name: "#secret"}
	w.must(dev("bob"), ChangeRoom{Op: CreateRoom, Room: secret, Private: true})
	w.must(dev("bob"), ChangeRoom{Op: InviteMember, Room: secret, User: "digest"})
	_, code = w.s.bots.ByToken(botHash)
	equal(t, "in a private room", code, Paused)
}

// A restore keeps watching the bot of an administrator who was demoted after the backup.
func TestRestoreKeepsWatchingABot(t *testing.T) {
	w := withNewestLevel(t)
	w.operated(SetRole{Name: "ada", Admin: true}, OK)
	w.must(dev("ada"), CreateBot{"digest", botHash})
	restored := w.backUp()
	w.operated(SetRole{Name: "ada"}, OK)
	restored.repeat(restored.compareWith(w, restored.at.Index), everyKind)
	equal(t, "paused by the restore", restored.s.revocations.IsPausedToken(botHash), false)
	restored.send("bob", "digest", "a secret")
	equal(t, "paused once it reads more", restored.s.revocations.IsPausedToken(botHash), true)
}

// A revocation lists the accounts that the distrusted device has let in, however it did so, and no others.
func TestAdmittedAccountsAreListed(t *testing.T) {
	w := withLeaver(t, Level14)
	w.operated(Set{"login-policy", "multi"}, OK)
	w.login(dev("thief"), "lea")
	w.must(dev("lea"), CreateInvite{Hash: InviteHash{40}, Uses: 5, LifeNs: dayNs})
	equal(t, "a colleague", w.join("hired", InviteHash{40}), OK)
	w.must(dev("thief"), CreateInvite{Hash: InviteHash{41}, Uses: 2, LifeNs: dayNs, Admin: true})
	equal(t, "with an invite", w.join("mallory", InviteHash{41}), OK)
	w.must(dev("thief"), CreateReset{"bob", InviteHash{42}, dayNs})
	equal(t, "with a reset link", w.try(dev("as bob"), UseReset{Name: "bob"}, Evidence{Invite: InviteHash{42}, Hash: "x"}).Code, OK)
	equal(t, "with a password", w.try(dev("thief"), ResetPassword{Name: "ada"}, Evidence{Hash: "x"}).Code, OK)
	w.must(dev("thief"), CreateBot{"helper", InviteHash{43}})
	w.must(dev("thief"), SetRole{Name: "helper", Admin: true})
	w.login(dev("helper"), "helper")
	w.must(dev("helper"), CreateInvite{Hash: InviteHash{44}, Uses: 1, LifeNs: dayNs})
	equal(t, "through a bot", w.join("trudy", InviteHash{44}), OK)
	listedBy := func(cmd Command) string {
		w.s = w.reload()
		w.must(dev("lea"), cmd)
		var names []string
		for _, stop := range w.s.revocations.ReportStops(w.lea, cmd, &w.out).Stops {
			if stop.Kind == AccountCredential && stop.State == StopContinues {
				names = append(names, stop.Name)
			}
		}
		return strings.Join(names, " ")
	}
	equal(t, "after a sign-out", listedBy(EndDevices{Device: dev("thief")}), "trudy ada bob mallory")
	equal(t, "after a routine change", listedBy(Passwd{Keep: KeepAll}), "")
	w.operateAll(Suspend{"mallory"}, DeleteUser{Name: "trudy", UID: w.uid("trudy")}, SetPassword{Name: "ada", Hash: "new"})
	equal(t, "after a clean-up", listedBy(Passwd{}), "bob")
}

// A routine password change reports the shared invite that it revokes, with all that an equivalent one needs.
func TestPasswordChangeReportsSharedInvites(t *testing.T) {
	w := withLeaver(t, Level14)
	w.must(dev("lea"), CreateInvite{Hash: InviteHash{40}, Uses: 5, LifeNs: dayNs, Guest: true, Rooms: "#board"})
	cmd := Passwd{Keep: KeepAll}
	w.must(dev("lea"), cmd)
	stops := w.s.revocations.ReportStops(w.lea, cmd, &w.out).Stops
	equal(t, "stops", describeStops(stops), "invite revoked")
	v := stops[0].Invite
	equal(t, "the invite", fmt.Sprint(v.Uses, " ", v.Guests, " ", v.Rooms, " ", stops[0].NeedsMember), "5 true #board false")
}

// A former administrator can't post in the administrators' room through a webhook. Her other webhooks keep working.
func TestDemotionPausesWebhooksInTheWarningRoom(t *testing.T) {
	for _, level := range []uint8{Level13, Level14} {
		w := withLeaver(t, level)
		w.operated(Warn{Topic: "disk", Text: "full"}, OK)
		w.must(dev("lea"), CreateHook{Where{Name: WarningRoom}, "fake", InviteHash{30}})
		w.operated(SetRole{Name: "lea"}, OK)
		equal(t, fmt.Sprint("posts to the administrators at level ", level), w.posts(InviteHash{30}), false)
		equal(t, fmt.Sprint("posts to her own room at level ", level), w.posts(hookHash), true)
	}
}

// Resuming a former administrator doesn't restart a bot that reads more than she can, even if it was paused at the raise.
func TestRaiseWatchesPausedBots(t *testing.T) {
	for _, isToldBefore := range []bool{true, false} {
		w := withLeaver(t, Level13)
		if isToldBefore {
			w.send("bob", "digest", "a secret")
		}
		w.operateAll(SetRole{Name: "lea"}, Suspend{"lea"})
		w.at.Level = Level14
		w.internal(Raise{Level: Level14})
		w.operated(Resume{"lea"}, OK)
		equal(t, "paused after she is resumed", w.s.revocations.IsPausedToken(botHash), isToldBefore)
		w.send("bob", "digest", "another secret")
		equal(t, "paused once it reads more", w.s.revocations.IsPausedToken(botHash), true)
	}
}

// After a restore, a pause ends when its last reason does, and not before.
func TestRestoreKeepsEveryReason(t *testing.T) {
	for _, order := range [][]string{{"lea", "bob"}, {"bob", "lea"}} {
		for _, isPausedInBackup := range []bool{false, true} {
			w := withLeaver(t, Level14)
			w.must(dev("lea"), ChangeRoom{Op: SetMemberRole, Room: w.board, User: "bob", Owner: true})
			w.must(dev("bob"), TakeHook{ID: w.hook})
			if isPausedInBackup {
				w.operated(Suspend{"bob"}, OK)
			}
			restored := w.backUp()
			w.operateAll(Suspend{"lea"}, Suspend{"bob"})
			restored.repeat(restored.compareWith(w.world, restored.at.Index), everyKind)
			for i, name := range order {
				restored.operated(Resume{name}, OK)
				equal(t, fmt.Sprint("paused after resuming ", order[:i+1]),
					restored.s.revocations.IsPausedToken(hookHash), i == 0)
			}
		}
	}
}

// Level 13 can't record that a webhook is paused for someone other than its holder, so only a person ends that pause.
func TestRestoreToLevel13KeepsAnothersReason(t *testing.T) {
	w := withLeaver(t, Level13)
	restored := w.backUp()
	w.at.Level = Level14
	w.internal(Raise{Level: Level14})
	w.must(dev("lea"), ChangeRoom{Op: SetMemberRole, Room: w.board, User: "bob", Owner: true})
	w.must(dev("bob"), TakeHook{ID: w.hook})
	w.operateAll(Suspend{"lea"}, Suspend{"bob"})
	restored.repeat(restored.compareWith(w.world, restored.at.Index), everyKind)
	restored.operated(Resume{"lea"}, OK)
	equal(t, "the webhook is paused", restored.s.revocations.IsPausedToken(hookHash), true)
	equal(t, "her own bot is paused", restored.s.revocations.IsPausedToken(botHash), false)
}

// Undoing a room's deletion doesn't revive a handed-over webhook whose creator has left since.
func TestRestoredRoomPausesAHandedOverWebhook(t *testing.T) {
	for _, hasLeft := range []bool{false, true} {
		w := withLeaver(t, Level14)
		w.must(dev("lea"), ChangeRoom{Op: SetMemberRole, Room: w.board, User: "bob", Owner: true})
		w.must(dev("bob"), TakeHook{ID: w.hook})
		restored := w.backUp()
		w.operated(DeleteRoom{w.board.ID, "#board"}, OK)
		if hasLeft {
			w.operated(Offboard{Name: "lea", UID: w.lea}, OK)
		}
		restored.repeat(restored.compareWith(w.world, restored.at.Index), func(k PostBackupKind) bool { return k != PostBackupRoomDeletion })
		equal(t, "paused", restored.s.revocations.IsPausedToken(hookHash), hasLeft)
	}
}
