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
	k.Counts.HungHeat = max(k.Counts.HungHeat, int(100*open/timing.HungDiskLimit))
	if open > timing.HungDiskLimit {
		k.fail(ofHungDisk, "n%d still leads term %d, though its disk has hung for %v: its log goes up to entry %d, on the disk up to %d",
			s.ID, s.Leads(), open.Round(time.Millisecond), st.Raft.Last.Index, saved)
	}
}
