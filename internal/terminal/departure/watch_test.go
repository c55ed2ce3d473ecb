package departure

import (
	"context"
	"strings"
	"testing"
	"time"

	"parley/core/chat"
)

// clusterWith returns a cluster that reports these belongings of lea one after the other.
func clusterWith(states ...*chat.Belongings) Cluster {
	return Cluster{
		Command: func(words string) string { return "parleyd " + words },
		Belongings: func(_ context.Context, name string) *chat.Belongings {
			if name != "lea" {
				return nil
			}
			b := states[0]
			states = states[1:]
			return b
		},
	}
}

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
	before := lea(0)
	before.Address = "thief@example.net"
	before.Invites = []chat.OpenInvite{{Uses: 5, Guests: true, LeftNs: int64(71 * time.Hour)}}
	after := lea(chat.PausedByRevocation)
	after.HeldItems = 3
	after.PausedBots = after.Bots
	s := clusterWith(before, after).TrackChange(t.Context(), "lea").FinishRevocation(t.Context())
	wantNotes(t, s, "parley later resume", "parley hook resume '#ops' alerts", "parleyd bot resume digest",
		"parleyd invite --guest --uses 5 --expires 3d", "parley email set thief@example.net")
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

// If the second lookup fails, the user is told where to look.
func TestUncheckedRevocation(t *testing.T) {
	s := clusterWith(lea(0), nil).TrackChange(t.Context(), "lea").FinishRevocation(t.Context())
	wantNotes(t, s, "cannot list what was paused")
}

// The warning before a deletion says what happens to the webhooks and bots.
func TestDeletionWarning(t *testing.T) {
	got := strings.Join(clusterWith().Consequences(lea(0), Deletion), "\n")
	if !strings.Contains(got, "webhooks will be paused") || !strings.Contains(got, "bots will lose their tokens") {
		t.Error(got)
	}
}
