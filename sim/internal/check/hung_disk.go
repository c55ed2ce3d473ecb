package check

import (
	"cmp"
	"time"

	"parley/sim/internal/timing"
	"parley/sim/internal/view"
)

const ofHungDisk = "hung-disk"

func hungDiskChecker() Checker {
	return Checker{
		Name:   ofHungDisk,
		Demand: "a leader whose disk hangs steps down",
		Begin: func(k *Checks) Hooks {
			return Hooks{Stepped: func(step view.Step) { k.checkHungLeader(step.Server) }}
		},
	}
}

// checkHungLeader fails if a leader has waited too long for its disk without stepping down. A leader that is out of
// space or in quarantine is exempt, because it transfers leadership as soon as it can anyway.
func (k *Checks) checkHungLeader(s *view.Server) {
	w := k.w
	st := &s.Status
	saved, written := s.Machine.Raft().Stored()
	waits := s.Stalled > 0 && s.Disk.InFlight != nil && max(written, st.Raft.Commit) > saved
	handsOverAnyway := st.Full || st.Quarantine != ""
	if !waits || s.LeaderTerm() == 0 || SoleVoter(s.InForce(), s.ID) || handsOverAnyway {
		k.diskHungSince[s.ID] = 0
		k.facts[s.ID].leader.diskHang = diskHangFacts{}
		return
	}
	k.Looked(ofHungDisk)
	k.diskHungSince[s.ID] = cmp.Or(k.diskHungSince[s.ID], w.Now())
	open := w.Now() - max(k.diskHungSince[s.ID], s.SaveAt, s.WokeAt)
	limit := k.hungDiskLimit(s, open)
	k.Counts.HungDiskLimitPercent = max(k.Counts.HungDiskLimitPercent, int(100*open/limit))
	if open > limit {
		k.fail(ofHungDisk,
			"n%d should have stepped down, but still leads term %d after its disk has hung for %v: its log ends at entry %d, and on disk at %d",
			s.ID, s.LeaderTerm(), open.Round(time.Millisecond), st.Raft.Last.Index, saved)
	}
}

// diskHangFacts holds the measurements that extend the limit for a leader with adaptive timeouts, during one disk hang.
type diskHangFacts struct {
	// timeWithoutFasterVoter is how long the leader has waited for its disk while no other voter was much faster.
	timeWithoutFasterVoter time.Duration
	// transferTargetLatency is the latency of the slowest server to which the leader has tried to transfer leadership.
	transferTargetLatency time.Duration
}

// hungDiskLimit returns how long a leader may wait for its disk. It may wait until another voter is
// much faster, because all disks may be slow. At most two leadership transfers follow, each with two phases of twice
// the target's latency.
func (k *Checks) hungDiskLimit(s *view.Server, waited time.Duration) time.Duration {
	h := &k.facts[s.ID].leader.diskHang
	if !k.hasFasterVoter(s, waited) {
		h.timeWithoutFasterVoter = min(waited, timing.LongestSaveWait)
	}
	h.transferTargetLatency = max(h.transferTargetLatency, k.recentAckLatency(s, s.Status.Raft.Transfer))
	return timing.HungDiskLimit + max(0, h.timeWithoutFasterVoter-timing.LongestTimeout) +
		4*max(0, 2*h.transferTargetLatency-timing.ElectionBase)
}
