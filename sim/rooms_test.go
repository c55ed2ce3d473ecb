package sim

import (
	"flag"
	"testing"

	"parley/sim/internal/coverage"
)

var roomWorlds = flag.Int("room-worlds", 4, "how many worlds TestRoomsUnderFaults runs")

// The first worlds whose plans have rooms pass all checkers. With -v it says what they have met:
//
//	go test ./sim -run TestRoomsUnderFaults -count=1 -v -timeout 2h -profile=std -room-worlds=1000
func TestRoomsUnderFaults(t *testing.T) {
	met := map[Mark]int{}
	mixed := 0
	seed, _ := seedRange(t, 1)
	for n := 0; n < *roomWorlds; seed++ {
		p := Generate(seed, Profile(*profileFlag))
		if !p.HasRooms() {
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
	}
	t.Logf("%d worlds, %d with mixed versions", *roomWorlds, mixed)
	for _, m := range []Mark{
		coverage.RoomCatchUp, coverage.RoomJoinDeferred, coverage.RoomLeftBehind, coverage.RoomPastHidden,
		coverage.RoomAdministered, coverage.RoomOnOldDevice, coverage.EditShown, coverage.EditTooLate,
		coverage.EditOfUnsent, coverage.MentionCounted, coverage.ReadMarkForcedForward, coverage.BlockedEditHidden,
		coverage.OlderOwnCounted, coverage.MembersAnnounced,
	} {
		t.Logf("%5d worlds: %s", met[m], m)
	}
}
