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
		Demand: "a leader whose disk hangs makes way for another",
		Begin: func(k *Checks) Hooks {
			return Hooks{Stepped: func(step view.Step) { k.hanging(step.Server) }}
		},
	}
}

// hanging looks how long a leader has waited for its disk. One without room or rows hands over anyway, as soon as it can.
func (k *Checks) hanging(s *view.Server) {
	w := k.w
	st := &s.Status
	saved, written := s.Machine.Raft().Stored()
	waits := s.Stalled > 0 && s.Disk.InFlight != nil && max(written, st.Raft.Commit) > saved
	handsOverAnyway := st.Full || st.Quarantine != ""
	if !waits || s.Leads() == 0 || SoleVoter(s.InForce(), s.ID) || handsOverAnyway {
		k.hung[s.ID] = 0
		return
	}
	k.Looked(ofHungDisk)
	k.hung[s.ID] = cmp.Or(k.hung[s.ID], w.Now())
	open := w.Now() - max(k.hung[s.ID], s.SaveAt, s.WokeAt)
	limit := k.hungLimit(s)
	k.Counts.HungHeat = max(k.Counts.HungHeat, int(100*open/limit))
	if open > limit {
		k.fail(ofHungDisk, "n%d still leads term %d, though its disk has hung for %v: its log goes up to entry %d, on the disk up to %d",
			s.ID, s.Leads(), open.Round(time.Millisecond), st.Raft.Last.Index, saved)
	}
}

// hungLimit is how long a leader may wait for its disk. With adaptive timeouts it waits three times as long as its followers take,
// and each of two transfers waits four times as long. While no voter has saved more than the leader, all disks may just be slow.
func (k *Checks) hungLimit(s *view.Server) time.Duration {
	limit := timing.HungDiskLimit + (3+2*4)*k.slowestAck(s)
	if s.Adaptive && !k.isOvertaken(s) {
		limit += timing.LongestSaveWait
	}
	return limit
}
