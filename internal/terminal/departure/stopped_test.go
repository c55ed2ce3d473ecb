package departure

import (
	"strings"
	"testing"
	"time"

	"parley/core/chat"
)

func parleyd(words string) string { return "parleyd " + words }

func lea(paused chat.PauseReason) *chat.Belongings {
	return &chat.Belongings{Name: "lea", Bots: []string{"digest"},
		Hooks: []chat.Hook{{ID: 7, Name: "alerts", RoomName: "#ops", Paused: paused}}}
}

func wantNotes(t *testing.T, s RevocationEffects, wanted ...string) {
	t.Helper()
	notes := s.Notes()
	if len(notes) != len(wanted) {
		t.Fatalf("got %q, want %d notes", notes, len(wanted))
	}
	for i, want := range wanted {
		if !strings.Contains(notes[i], want) {
			t.Errorf("%q is missing from %q", want, notes[i])
		}
	}
}

// Everything that a revocation has stopped is named with the command that restores it.
func TestRevocationNamesWhatStopped(t *testing.T) {
	invite := chat.OpenInvite{Uses: 5, Guests: true, LeftNs: int64(71 * time.Hour), Rooms: "#ops,#sales"}
	s := Effects(&chat.StopList{More: 2, Stops: []chat.Stop{
		{Kind: chat.HookCredential, State: chat.StopPaused, Name: "alerts", Room: "#ops"},
		{Kind: chat.HookCredential, State: chat.StopPaused, Name: "pay", Room: "#hr", NeedsMember: true},
		{Kind: chat.HookCredential, State: chat.StopContinues, Name: "builds", Room: "#ops"},
		{Kind: chat.BotCredential, State: chat.StopPaused, Name: "digest"},
		{Kind: chat.BotCredential, State: chat.StopResumed, Name: "deploy"},
		{Kind: chat.InviteCredential, State: chat.StopRevoked, Invite: invite},
		{Kind: chat.InviteCredential, State: chat.StopNarrowed, Invite: invite, Room: "#ops"},
		{Kind: chat.AddressCredential, State: chat.StopRevoked, Name: "thief@example.net"},
		{Kind: chat.ResetCredential, State: chat.StopRevoked, Name: "bob"},
		{Kind: chat.DeviceCredential, State: chat.StopRevoked, Name: "tablet"},
		{Kind: chat.PasskeyCredential, State: chat.StopRevoked, Name: "Phone"},
		{Kind: chat.ScheduledCredential, State: chat.StopPaused, Name: "lea", Count: 3},
		{Kind: chat.AccountCredential, State: chat.StopContinues, Name: "mallory"},
		{Kind: chat.AccountCredential, State: chat.StopContinues, Name: "bob"},
	}}, "lea", parleyd)
	wantNotes(t, s, "parley later resume", "parley hook resume '#ops' alerts", "in that room can run: parley hook take '#hr'",
		"parleyd bot resume digest", "resumed the bot deploy", "parleyd invite --guest --rooms '#ops,#sales' --uses 5 --expires 3d",
		"no longer leads to #ops", "parley email set thief@example.net", "parleyd user reset bob", `device "tablet"`,
		`1 passkey ("Phone")`, "mallory, bob. If one may be an intruder's: parleyd user suspend NAME", "2 more")
}

// With SSO, offboarding refuses the account's own address once.
func TestOffboardingRefusesTheAddress(t *testing.T) {
	b := &chat.Belongings{Address: "lea@example.net"}
	for typed, want := range map[string]string{
		"": "lea@example.net", "l@example.net": "l@example.net,lea@example.net", "Lea@example.net": "Lea@example.net",
	} {
		if got := RefuseOwnAddress(b, chat.Offboard{Refuse: typed}, true).Refuse; got != want {
			t.Errorf("--refuse-address %q refuses %q, want %q", typed, got, want)
		}
	}
	if got := RefuseOwnAddress(b, chat.Offboard{}, false).Refuse; got != "" {
		t.Errorf("without SSO, %q is refused", got)
	}
}

// If the response has no list, the user is told what is paused now, or else where to look.
func TestUncheckedRevocation(t *testing.T) {
	b := lea(chat.PausedByRevocation)
	b.HeldItems = 2
	wantNotes(t, CurrentEffects(b, "lea", parleyd), "parley later resume", "parley hook resume '#ops' alerts", "did not say")
	wantNotes(t, CurrentEffects(nil, "lea", parleyd), "cannot list what was paused")
}

// Without a preview from the server, the user is still asked about everything that works.
func TestAtRiskWithoutAPreview(t *testing.T) {
	b := lea(0)
	b.PausedBots = b.Bots
	b.Scheduled = 2
	b.Address = "lea@example.net"
	b.AddressDevice = chat.DeviceID{1}
	got := strings.Join(RevocableLines(AtRiskAtLevel13(b, chat.DeviceID{1}), true), ", ")
	if want := "the webhook alerts in #ops, 2 scheduled items"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	for caller, want := range map[chat.DeviceID]bool{{1}: false, {2}: true} {
		list := AtRiskAtLevel13(b, caller)
		if got := list[len(list)-1].Kind == chat.AddressCredential; got != want {
			t.Errorf("for the device %v, the address is at risk: %t", caller, got)
		}
	}
}

// The warning before a deletion says what happens to the webhooks and bots.
func TestDeletionWarning(t *testing.T) {
	got := strings.Join(Consequences(lea(0), Deletion, parleyd), "\n")
	if !strings.Contains(got, "webhooks will be paused") || !strings.Contains(got, "bots will lose their tokens") {
		t.Error(got)
	}
}
