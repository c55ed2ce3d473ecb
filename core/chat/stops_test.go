package chat

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

func describeStops(stops []Stop) string {
	kinds := [credentialKinds]string{"device", "passkey", "address", "bot", "webhook", "invite", "reset", "scheduled"}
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
			b, _ := w.s.Belongings(w.lea, "lea", w.at.Time)
			w.s.PreviewStops(b, new(dev("phone")), OnSignOut, dev(lost), w.at.Time)
			cmd := EndDevices{Device: dev(lost)}
			w.must(dev("phone"), cmd)
			got := describeStops(w.s.ReportStops(w.lea, cmd, &w.out).Stops)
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
	equal(t, "refused", describeStops(w.s.RefusedPrograms()), "bot paused")
	w.operated(Resume{"lea"}, OK)
	equal(t, "the response", describeStops(w.out.Stopped), "bot resumed, webhook resumed")
	w.wantNotices("cy: ", "The bot digest works again.")
	w.send("digest", "bob", "hello")
	equal(t, "refused afterwards", describeStops(w.s.RefusedPrograms()), "")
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
	equal(t, "refused", strings.Contains(describeStops(w.s.RefusedPrograms()), "webhook paused"), true)
}

// Taking over a webhook without a new URL doesn't make its creator forget the URL.
func TestHandedOverWebhookStopsWithItsCreator(t *testing.T) {
	for _, hash := range []InviteHash{{}, {30}} {
		w := withLeaver(t, Level14)
		w.must(dev("lea"), ChangeRoom{Op: SetMemberRole, Room: w.board, User: "bob", Owner: true})
		w.must(dev("bob"), TakeHook{w.hook, hash})
		w.operated(Offboard{Name: "lea", UID: w.lea}, OK)
		equal(t, "the old URL posts", w.posts(hookHash), false)
		equal(t, "paused", w.s.pauseOf(w.hook) != 0, hash == InviteHash{})
	}
}

// A former administrator never reads more through a bot than she can herself, even if the bot joins a room later.
func TestFormerAdministratorsBotIsWatched(t *testing.T) {
	w := withNewestLevel(t)
	w.operated(SetRole{Name: "ada", Admin: true}, OK)
	w.must(dev("ada"), CreateBot{"digest", botHash})
	w.operated(SetRole{Name: "ada"}, OK)
	w.s = w.reload()
	_, code := w.s.BotOf(botHash)
	equal(t, "after the demotion", code, OK)
	secret := Where{Name: "#secret"}
	w.must(dev("bob"), ChangeRoom{Op: CreateRoom, Room: secret, Private: true})
	w.must(dev("bob"), ChangeRoom{Op: InviteMember, Room: secret, User: "digest"})
	_, code = w.s.BotOf(botHash)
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
	equal(t, "paused by the restore", restored.s.IsPausedToken(botHash), false)
	restored.send("bob", "digest", "a secret")
	equal(t, "paused once it reads more", restored.s.IsPausedToken(botHash), true)
}
