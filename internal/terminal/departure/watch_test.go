package departure

import (
	"context"
	"errors"
	"reflect"
	"strings"
	"testing"
	"time"

	"parley/core/chat"
)

// fakeCluster returns its belongings of lea one after the other, and records the commands.
type fakeCluster struct {
	states    []*chat.Belongings
	submitted []chat.Command
	err       error
}

func (f *fakeCluster) at(level uint8) Cluster {
	return Cluster{
		Level:   level,
		Command: func(words string) string { return "parleyd " + words },
		Belongings: func(_ context.Context, name string) *chat.Belongings {
			if name != "lea" {
				return nil
			}
			b := f.states[0]
			f.states = f.states[1:]
			return b
		},
		Submit: func(_ context.Context, cmd chat.Command) (chat.Result, error) {
			f.submitted = append(f.submitted, cmd)
			return chat.Result{Discarded: 2}, f.err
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
	f := &fakeCluster{states: []*chat.Belongings{before, after}}
	s, err := f.at(chat.Level13).TrackChange(t.Context(), "lea").FinishRevocation(t.Context(), 0)
	if err != nil || f.submitted != nil {
		t.Fatalf("%v, after %+v", err, f.submitted)
	}
	wantNotes(t, s, "parley later resume", "parley hook resume '#ops' alerts", "parleyd bot resume digest",
		"parleyd invite --guest --uses 5 --expires 3d", "parley email set thief@example.net")
}

// Below feature level 13, the client holds and removes what it can unless that is kept, and names what still works.
func TestRevocationBelowTheLevel(t *testing.T) {
	hold := chat.HoldScheduled{Name: "lea"}
	remove := chat.RemoveEmail{Name: "lea"}
	for keep, want := range map[chat.Keep][]chat.Command{
		0: {hold, chat.RevokeInvite{}, remove}, chat.KeepAddress: {hold, chat.RevokeInvite{}}, chat.KeepCreated: {remove},
	} {
		b := lea(0)
		b.Address = "lea@example.net"
		b.Invites = []chat.OpenInvite{{Uses: 1}}
		f := &fakeCluster{states: []*chat.Belongings{b, b}}
		c := f.at(chat.Level12)
		s, err := c.TrackChange(t.Context(), "lea").FinishRevocation(t.Context(), keep)
		if err != nil || !reflect.DeepEqual(f.submitted, want) || c.Keep(keep) != 0 {
			t.Fatalf("keeping %d: %v, after %+v", keep, err, f.submitted)
		}
		if keep == chat.KeepCreated {
			wantNotes(t, s)
		} else {
			wantNotes(t, s, "held 2", "alerts in #ops still works", "digest still works")
		}
	}
}

// Below feature level 13, offboarding revokes webhooks and shared invites, and reports a failure to do so.
func TestOffboardingBelowTheLevel(t *testing.T) {
	for _, failure := range []error{nil, errors.New("no leader")} {
		before := lea(0)
		before.Bots = nil
		before.SharedInvites = []chat.OpenInvite{{Uses: 9, LeftNs: int64(time.Hour)}}
		f := &fakeCluster{states: []*chat.Belongings{before, {Name: "lea"}}, err: failure}
		c := f.at(chat.Level12)
		planned := c.PlanOffboarding(before, chat.Offboard{Name: "lea", To: "ada"})
		s, err := c.TrackChange(t.Context(), "lea").FinishOffboarding(t.Context(), planned)
		if !errors.Is(err, failure) || !reflect.DeepEqual(f.submitted, []chat.Command{chat.RevokeInvite{}}) {
			t.Fatalf("%v, after %+v", err, f.submitted)
		}
		wantNotes(t, s, "parley hook create '#ops' alerts", "parleyd invite --uses 9 --expires 1h")
	}
	c := Cluster{Level: chat.Level12}
	if got := c.Offboarding(c.PlanOffboarding(lea(0), chat.Offboard{KeepHooks: true})); got != (chat.Offboard{}) {
		t.Errorf("keeping the URLs submits %+v", got)
	}
}

// With SSO, offboarding refuses the account's own address once.
func TestOffboardingRefusesTheAddress(t *testing.T) {
	b := &chat.Belongings{Address: "lea@example.net"}
	for typed, want := range map[string]string{
		"": "lea@example.net", "l@example.net": "l@example.net,lea@example.net", "Lea@example.net": "Lea@example.net",
	} {
		c := Cluster{Level: chat.Level13, HasSSO: true}
		if got := c.PlanOffboarding(b, chat.Offboard{Refuse: typed}).Refuse; got != want {
			t.Errorf("--refuse-address %q refuses %q, want %q", typed, got, want)
		}
	}
	if got := (Cluster{Level: chat.Level13}).PlanOffboarding(b, chat.Offboard{}).Refuse; got != "" {
		t.Errorf("without SSO, %q is refused", got)
	}
}

// If the second lookup fails, the user is told where to look.
func TestUncheckedRevocation(t *testing.T) {
	f := &fakeCluster{states: []*chat.Belongings{lea(0), nil}}
	s, _ := f.at(chat.Level13).TrackChange(t.Context(), "lea").FinishRevocation(t.Context(), 0)
	wantNotes(t, s, "cannot list what was paused")
}

// The warning before a deletion says what the cluster's feature level will really do.
func TestDeletionWarningFollowsTheLevel(t *testing.T) {
	for level, want := range map[uint8]int{chat.Level12: 2, chat.Level13: 0} {
		got := strings.Join(new(fakeCluster).at(level).Consequences(lea(0), Deletion), "\n")
		if strings.Count(got, "will keep working") != want {
			t.Errorf("at level %d:\n%s", level, got)
		}
	}
}
