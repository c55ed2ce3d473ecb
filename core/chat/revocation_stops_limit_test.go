package chat

import (
	"fmt"
	"slices"
	"testing"
)

// A stop list counts what it has no space for.
func TestLongStopListCountsTheRest(t *testing.T) {
	w := withLeaver(t, Level14)
	for _, more := range []int{0, 2} {
		stops := slices.Repeat([]Stop{{Kind: PasskeyCredential, State: StopRevoked}}, MaxListedStops+more)
		list := w.s.revocations.summarise(nil, stops)
		equal(t, "listed", len(list.Stops), MaxListedStops)
		equal(t, "counted", list.More, uint64(more))
	}
}

// A revocation lists only the newest of the accounts that the distrusted party has let in.
func TestOnlyTheNewestAdmittedAccountsAreListed(t *testing.T) {
	w := withLeaver(t, Level14)
	w.operated(Set{"login-policy", "multi"}, OK)
	w.login(dev("thief"), "lea")
	w.must(dev("thief"), CreateInvite{Hash: InviteHash{40}, Uses: maxAccountsToReview + 1, LifeNs: dayNs})
	for i := range maxAccountsToReview + 1 {
		equal(t, "joining", w.join(fmt.Sprint("user", i), InviteHash{40}), OK)
	}
	w.must(dev("lea"), EndDevices{Device: dev("thief")})
	listed := slices.DeleteFunc(w.out.Stopped, func(stop Stop) bool { return stop.Kind != AccountCredential })
	equal(t, "listed", len(listed), maxAccountsToReview)
	equal(t, "the last one", listed[len(listed)-1].Name, "user1")
}
