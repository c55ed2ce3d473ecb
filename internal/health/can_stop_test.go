package health

import (
	"maps"
	"math/bits"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"parley/core/raft"
	"parley/realnet/wire"
)

const commit = 100

// healthy returns the reports of a cluster in which n1 leads, and all is well.
func healthy(voters int) (rs Reports) {
	for id := uint64(1); id <= uint64(voters); id++ {
		r := &wire.StatusReply{Id: id, Term: 2, Leader: 1, Applied: commit, Commit: commit, UptimeMs: 3_600_000,
			MedianSyncUs: 1000, Page: "https://chat.test"}
		for peer := uint64(1); peer <= uint64(voters); peer++ {
			r.Members = append(r.Members,
				&wire.MemberStatus{Id: peer, Address: address(raft.ID(peer)), Linked: true, Match: commit})
		}
		rs = append(rs, r)
	}
	rs[0].Role = wire.Role_ROLE_LEADER
	memberStatusIn(rs[0], 1).Match = 0 // a leader follows only the progress of others
	return rs
}

func address(id raft.ID) string { return id.String() + ".test:2056" }

func judged(rs Reports) *Verdict { return new(Assess(Evidence{Reports: rs})) }

// without drops a server's report, although the other servers are still connected to it.
func (rs Reports) without(id raft.ID) Reports {
	return slices.DeleteFunc(slices.Clone(rs), func(r *wire.StatusReply) bool { return raft.ID(r.GetId()) == id })
}

// n2 may stop only if the others can go on without it, and the answer names what is in the way.
func TestCanStop(t *testing.T) {
	for _, c := range []struct {
		voters int
		change func(*Reports)
		yes    bool
		reason string
	}{
		{3, func(*Reports) {}, true, "n1 and n3 form a majority"},
		{3, func(rs *Reports) { *rs = rs.without(2) }, true, "n1 and n3 form a majority"},
		{3, func(rs *Reports) { *rs = rs.without(3) }, false, "n3 is not responding"},
		{3, func(rs *Reports) { *rs = rs.without(1) }, false, "n3 has no responding leader"},
		// it was asked twice
		{3, func(rs *Reports) { *rs = append(*rs, healthy(3)[0]) }, true, "n1 and n3 form a majority"},
		{3, func(rs *Reports) { *rs = nil }, false, "no server is responding"},
		{5, func(rs *Reports) { *rs = rs.without(3) }, true, "n1, n4 and n5 form a majority"},
		{5, func(rs *Reports) { *rs = rs.without(3).without(4) }, false, "n3 is not responding; n4 is not responding"},
		{2, func(*Reports) {}, false, "only two voters"},
		{2, func(rs *Reports) { memberStatusIn(rs.Of(1), 1).Learner = true }, true, "the only voter"},
		{2, func(rs *Reports) { memberStatusIn(rs.Of(1), 2).Learner = true }, true, "n1 is a majority"},
		{3, func(rs *Reports) { rs.Of(3).StalledMs = 20_000 }, false, "n3 is waiting for its disk"},
		{3, func(rs *Reports) { rs.Of(3).DiskTestOverdue = true }, false, "n3 is waiting for its disk"},
		{3, func(rs *Reports) { rs.Of(1).DiskTestOverdue = true }, false, "n1 is waiting for its disk"},
		{3, func(rs *Reports) { rs.Of(2).DiskTestOverdue = true }, true, "n1 and n3 form a majority"},
		{3, func(rs *Reports) { rs.Of(3).Resigning = true }, false, "n3 is stopping"},
		{3, func(rs *Reports) { rs.Of(3).Mending = "damage" }, false, "n3 is copying data"},
		{3, func(rs *Reports) { rs.Of(3).Quarantine = "damage" }, false, "n3 is copying data"},
		{3, func(rs *Reports) { rs.Of(3).Full = true }, false, "n3 has a full disk"},
		{3, func(rs *Reports) { rs.Of(3).Term = 1 }, false, "n3 has no responding leader"},
		{3, func(rs *Reports) { rs.Of(3).Applied = 7 }, false, "n3 is behind, at entry 7 of 100"},
		{3, func(rs *Reports) { memberStatusIn(rs.Of(1), 3).Match = 8 }, false, "n3 is behind, at entry 8 of 100"},
		{3, func(rs *Reports) { memberStatusIn(rs.Of(1), 3).Linked = false }, false, "n3 is not connected to n1"},
		{3, func(rs *Reports) { memberStatusIn(rs.Of(3), 1).Linked = false }, false, "n1 is not connected to n3"},
		{3, func(rs *Reports) { memberStatusIn(rs.Of(1), 3).LinkError = "routed through n2" }, false, "n1 is not connected to n3"},
		{3, func(rs *Reports) { memberStatusIn(rs.Of(3), 2).Linked = false }, true, "n1 and n3 form a majority"},
		{3, func(rs *Reports) { rs.Of(3).WebPending = true }, false, "n3 is not serving the web app yet"},
		{3, func(rs *Reports) {
			rs.Of(2).WebPending = true
			rs.Of(3).WebPending = true
		}, true, "n1 and n3 form a majority"},
		{3, func(rs *Reports) {
			rs.Of(3).Crashes = 3
			rs.Of(3).UptimeMs = 9000
		}, false, "n3 keeps crashing"},
		{3, func(rs *Reports) { rs.Of(1).Diverged = true }, false, "data differs"},
		{3, func(rs *Reports) { memberStatusIn(rs.Of(1), 3).Leaving = true }, false, "membership change"},
		{3, func(rs *Reports) { rs.Of(1).MembersIndex = commit + 1 }, false, "membership change"},
		{3, func(rs *Reports) { rs.Of(1).ShortOfSpace = true }, true, "form a majority"},
		{3, func(rs *Reports) {
			rs.Of(1).ShortOfSpace = true
			rs.Of(3).ShortOfSpace = true
		}, false, "almost full"},
	} {
		rs := healthy(c.voters)
		c.change(&rs)
		if got := judged(rs).CanStop(2, commit); got.Yes != c.yes || !strings.Contains(got.Reason, c.reason) {
			t.Errorf("%d voters: got %+v, want %t and %q", c.voters, got, c.yes, c.reason)
		}
	}
}

// For a server that is not known, the answer is yes only if it is for each voter.
func TestCanStopAny(t *testing.T) {
	if got := judged(healthy(3)).CanStopAny(commit); !got.Yes {
		t.Errorf("all is well: %+v", got)
	}
	if got := judged(healthy(3).without(3)).CanStopAny(commit); got.Yes {
		t.Errorf("n3 is down: %+v", got)
	}
}

// Whichever servers are down or behind, and whichever links are cut: the answer is yes exactly if some
// majority is left intact.
func TestCanStopAgreesWithAllSubsets(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		voters := rapid.IntRange(3, 7).Draw(t, "voters")
		anyID := rapid.IntRange(1, voters)
		stopping := anyID.Draw(t, "stopping")
		rs := healthy(voters)
		intact := map[int]bool{} // sets of servers, with a bit for each
		for set := range 1 << voters {
			intact[set] = bits.OnesCount(uint(set)) > voters/2
		}
		spoil := func(a, b int) {
			both := 1<<(a-1) | 1<<(b-1)
			for set := range intact {
				intact[set] = intact[set] && set&both != both
			}
		}
		spoil(stopping, stopping)
		for range rapid.IntRange(0, voters).Draw(t, "cuts") {
			from := anyID.Draw(t, "from")
			to := anyID.Draw(t, "to")
			spoil(from, to)
			if from == to {
				rs.Of(raft.ID(to)).Applied = 0
			} else {
				memberStatusIn(rs.Of(raft.ID(to)), raft.ID(from)).Linked = false
			}
		}
		want := slices.Contains(slices.Collect(maps.Values(intact)), true)
		if got := judged(rs).CanStop(raft.ID(stopping), commit); got.Yes != want {
			t.Errorf("got %+v, want %t", got, want)
		}
		if spare := judged(rs).Spare; want && !slices.Contains(spare, raft.ID(stopping)) {
			t.Errorf("n%d may stop, but only %v are spare", stopping, spare)
		}
	})
}

// Every voter gets a turn in each cycle, and a voter's turn starts at least ten seconds after another has decided.
func TestTurnsNeverCollide(t *testing.T) {
	for _, voters := range []int{3, 5, 7} {
		rs := healthy(voters)
		var last raft.ID
		var lastMs int64
		seen := map[raft.ID]bool{}
		for ms := int64(1); ms < int64(voters+1)*StopSlotDuration.Milliseconds(); ms += 500 {
			rs.Of(1).DateMs = ms
			for _, id := range filter(rs.voters(), judged(rs).HasStopSlot) {
				if last != 0 && id != last && ms-lastMs < 10_000 {
					t.Fatalf("%v has its turn %d ms after %v", id, ms-lastMs, last)
				}
				last = id
				lastMs = ms
				seen[id] = true
			}
		}
		if len(seen) != voters {
			t.Errorf("of %d voters, only %v get a turn", voters, seen)
		}
	}
}

// A no is put down to slow disks only if their syncs typically take that long, and the server is otherwise a spare.
func TestCanStopRecognizesSlowDisks(t *testing.T) {
	for name, c := range map[string]struct {
		change func(Reports)
		want   bool
	}{
		"always slow":       {func(Reports) {}, true},
		"suddenly slow":     {func(rs Reports) { rs.Of(3).MedianSyncUs = 2000 }, false},
		"slow, then stalls": {func(rs Reports) { rs.Of(3).ProbeStalledMs = 30_000 }, false},
		"n1 is full":        {func(rs Reports) { rs.Of(1).Full = true }, false},
	} {
		rs := healthy(3)
		rs.Of(3).DiskTestOverdue = true
		rs.Of(3).MedianSyncUs = 1_500_000
		c.change(rs)
		v := Assess(Evidence{Reports: rs})
		if answer := v.CanStop(2, rs.Commit()); answer.Yes || answer.SlowDisks != c.want {
			t.Errorf("%s: got %+v", name, answer)
		}
	}
}

// Stopping a cluster's only server is allowed, but the answer says what continuous backup has not copied.
func TestCanStopNamesWhatIsNotBackedUp(t *testing.T) {
	rs := healthy(1)
	rs[0].Backups = &wire.BackupStatus{Continuous: &wire.ContinuousBackupStatus{LagMs: 90_000, WaitingFiles: 2}}
	const want = "the only copy of the changes of the last 1m30s and 2 files"
	if got := judged(rs).CanStop(1, commit); !got.Yes || !strings.Contains(got.Reason, want) {
		t.Errorf("the answer is %+v", got)
	}
}
