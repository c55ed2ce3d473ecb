package schedule

import (
	"slices"
	"testing"

	"pgregory.net/rapid"
)

// releasedExpired is the pruning rule of version 0.7, which counts every backup.
func releasedExpired(backups []pruneCandidate, keep int) (expired []int) {
	keep--
	for i, b := range backups {
		switch {
		case b.isLatest:
		case keep == 0:
			expired = append(expired, i)
		case b.isIntact:
			keep--
		}
	}
	return expired
}

// Without extra backups, pruning deletes what it always did, whichever backups are corrupt or out of order.
func TestPruningIsUnchangedWithoutExtraBackups(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var backups []pruneCandidate
		for _, isIntact := range rapid.SliceOf(rapid.Bool()).Draw(t, "intact") {
			backups = append(backups, pruneCandidate{isIntact: isIntact})
		}
		latest := rapid.IntRange(0, len(backups)).Draw(t, "latest")
		backups = slices.Insert(backups, latest, pruneCandidate{isLatest: true, isIntact: true})
		keep := rapid.IntRange(1, 8).Draw(t, "keep")
		if got, want := selectExpired(backups, keep), releasedExpired(backups, keep); !slices.Equal(got, want) {
			t.Fatalf("expired are %v, want %v", got, want)
		}
	})
}

// Over any history, the regular backups that remain are those of a server that took no extra ones. The newest backup
// always remains, and extra backups neither pile up nor reach further back than the regular ones.
func TestExtraBackupsNeverShortenTheRetainedPeriod(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		keep := rapid.IntRange(1, 4).Draw(t, "keep")
		isExtra := append([]bool{false}, rapid.SliceOfN(rapid.Bool(), 1, 40).Draw(t, "extra")...) // by time
		prune := func(times []int, rule func([]pruneCandidate, int) []int) []int {
			var backups []pruneCandidate
			for i, at := range times {
				backups = append(backups, pruneCandidate{isLatest: i == 0, isOnDemand: isExtra[at], isIntact: true})
			}
			for _, i := range slices.Backward(rule(backups, keep)) {
				times = slices.Delete(times, i, i+1)
			}
			return times
		}
		var kept, want []int // newest first
		for now := range isExtra {
			kept = prune(slices.Insert(kept, 0, now), selectExpired)
			if !isExtra[now] {
				want = prune(slices.Insert(want, 0, now), releasedExpired)
			}
			regular := slices.DeleteFunc(slices.Clone(kept), func(at int) bool { return isExtra[at] })
			isBounded := len(kept)-len(regular) <= keep && !isExtra[kept[len(kept)-1]]
			if !slices.Equal(regular, want) || kept[0] != now || !isBounded {
				t.Fatalf("at %d, kept are %v, of which %v are regular; want %v", now, kept, regular, want)
			}
		}
	})
}

// The backup after a gap outlasts any number of extra backups, and expires with the regular backup before it.
func TestBackupAfterAGapIsKeptForTheRetainedPeriod(t *testing.T) {
	regular := pruneCandidate{isIntact: true}
	extra := pruneCandidate{isIntact: true, isOnDemand: true}
	afterGap := pruneCandidate{isIntact: true, isOnDemand: true, isSegmentBase: true}
	for _, c := range []struct {
		backups []pruneCandidate
		want    []int
	}{
		{[]pruneCandidate{extra, extra, extra, afterGap, regular}, []int{2}},
		{[]pruneCandidate{regular, extra, extra, afterGap, regular}, nil},
		{[]pruneCandidate{regular, regular, afterGap, regular}, []int{2, 3}},
	} {
		c.backups[0].isLatest = true
		if got := selectExpired(c.backups, 2); !slices.Equal(got, c.want) {
			t.Errorf("of %+v, expired are %v, want %v", c.backups, got, c.want)
		}
	}
}
