package sim

import (
	"bytes"
	"flag"
	"testing"

	lin "parley/linearizability"
	"parley/sim/internal/coverage"
	"parley/sim/internal/world"
)

var roomWorlds = flag.Int("room-worlds", 4, "how many worlds TestRoomsUnderFaults runs")

// The first worlds whose plans have rooms pass all checkers. Their histories, read from a file, are not accused by the
// search alone. With -v it says what they have met:
//
//	go test ./sim -run TestRoomsUnderFaults -count=1 -v -timeout 2h -profile=std -room-worlds=1000
func TestRoomsUnderFaults(t *testing.T) {
	met := map[Mark]int{}
	undecided := 0
	mixed := 0
	seed, _ := seedRange(t, 1)
	for n := 0; n < *roomWorlds; seed++ {
		p := Generate(seed, Profile(*profileFlag))
		if !p.HasRooms() || world.IsUnrestricted(&p) { // the checker has no rules for moves
			continue
		}
		n++
		r := runSeed(seed, p.Profile)
		judge(t, seedFlags(seed, p.Profile), &r)
		if r.Failure != nil {
			continue
		}
		for m := range r.Stats.Marks {
			met[m]++
		}
		mixed += min(1, len(p.Older))
		var file bytes.Buffer
		if err := r.History.Write(&file); err != nil {
			t.Fatal(err)
		}
		h, err := lin.Read(&file)
		if err != nil {
			t.Fatal(err)
		}
		if report := lin.Check(h, lin.Options{Search: true}); report.Verdict > lin.Unknown {
			t.Errorf("seed %d, without positions: %v", seed, report)
		} else if report.Verdict == lin.Unknown {
			t.Logf("seed %d: %s", seed, report.Findings[0].Text)
			undecided++
		}
	}
	t.Logf("%d worlds, %d with mixed versions, %d undecided without positions", *roomWorlds, mixed, undecided)
	for _, m := range []Mark{
		coverage.RoomCatchUp, coverage.RoomJoinDeferred, coverage.RoomLeftBehind, coverage.RoomPastHidden,
		coverage.RoomAdministered, coverage.RoomOnOldDevice, coverage.EditShown, coverage.EditTooLate,
		coverage.EditOfUnsent, coverage.MentionCounted, coverage.ReadMarkForcedForward, coverage.BlockedEditHidden,
		coverage.OlderOwnCounted, coverage.MembersAnnounced,
	} {
		t.Logf("%5d worlds: %s", met[m], m)
	}
}
