package scenario

import (
	"strings"
	"time"

	"parley/core/raft"
	"parley/core/replica"
	"parley/sim/internal/chatfuzz"
	"parley/sim/internal/cluster"
	"parley/sim/internal/disk"
	"parley/sim/internal/timing"
	"parley/sim/internal/world"
	"parley/sim/plan"
)

// In this incident, a server returns after an outage, often with a corrupt log. How it recovers depends on where the
// corruption is, on what the server had applied, and on what its peers have compacted, so all three are drawn within a
// few entries of each other. If it needs a snapshot, single reads and writes of that snapshot fail, or are delayed
// while the transfer is disturbed.

const transferDisturbed plan.Mark = "snapshot transfer is disturbed while its I/O is delayed"

func (n *incident) catchUp() {
	w := n.w
	if n.variant%4 == 0 {
		n.corruptWhileRunning(n.victim())
	}
	for range 2 {
		if !w.WaitUntilCaughtUp() {
			return
		}
		s := n.victim()
		n.stopUntilLagging(s)
		if n.r.UpTo(4) > 0 && w.MayCorrupt(s) {
			n.corruptStore(s)
		}
		n.disturbTransfers(s)
	}
}

// stopUntilLagging crashes a server that has not saved the rows of its last entries, and lets the others continue.
func (n *incident) stopUntilLagging(s *cluster.Server) {
	w := n.w
	keep := w.Plan.Knobs.KeepEntries
	saveRows := func() { w.Run(w.Now() + time.Duration(w.Plan.Knobs.Effects) + timing.Heartbeat) }
	w.RecordScenarioStep("n%d is left behind", s.ID)
	n.sendToClient(1+n.r.UpTo(keep), "")
	saveRows()
	padding := ""
	if n.r.UpTo(8) == 0 { // these entries take long to cross a slow link
		padding = strings.Repeat("x", 4<<10)
	}
	n.sendToClient(1+n.r.UpTo(keep), padding)
	w.Run(w.Now() + timing.Heartbeat/2)
	s.Crash()
	w.RunUntil(time.Minute, func() bool { return w.HasNewLeader(s) })
	n.sendToClient(n.r.UpTo(2*keep+2), "")
	saveRows()
}

// corruptStore destroys a random combination of applied entries, an entry that is not applied yet, and a row.
func (n *incident) corruptStore(s *cluster.Server) {
	d := s.Disk
	losses := 1 + n.r.UpTo(7)
	n.w.RecordScenarioStep("the store of n%d is corrupt", s.ID)
	if losses&1 != 0 {
		n.loseEntry(d, d.Compact.Index, d.Applied)
		if hole := d.Hole(); hole != 0 && n.r.UpTo(2) == 0 { // a lost page holds adjacent entries
			for i := hole + 1; i <= min(d.Applied+1, d.Last()); i++ {
				disk.LoseEntry(d, i)
			}
		}
	}
	if losses&2 != 0 {
		n.loseEntry(d, d.Applied, d.Last())
	}
	if losses&4 != 0 {
		disk.LoseRow(d, n.r)
	}
}

// loseEntry corrupts one of the entries in (after, last], if there is one.
func (n *incident) loseEntry(d *disk.Disk, after, last raft.Index) {
	if last > after {
		disk.LoseEntry(d, last-raft.Index(n.r.UpTo(int(last-after))))
	}
}

// corruptWhileRunning corrupts an entry that only the scrubber will read.
func (n *incident) corruptWhileRunning(s *cluster.Server) {
	w := n.w
	if !w.MayCorrupt(s) {
		return
	}
	w.RecordScenarioStep("an applied entry on n%d is corrupt", s.ID)
	n.loseEntry(s.Disk, s.Disk.Compact.Index, s.Disk.Applied-1)
	if !w.RunUntil(world.RepairLimit, func() bool { return s.Disk.Hole() == 0 }) {
		w.Fail("repair", "n%d still has the corrupt entry %d after %v, although it has applied that entry",
			s.ID, s.Disk.Hole(), world.RepairLimit)
	}
}

// disturbTransfers starts a server, and interferes with the snapshots that it is sent.
func (n *incident) disturbTransfers(s *cluster.Server) {
	w := n.w
	jobs := &JobCluster{fuzzCluster: &fuzzCluster{w: w, r: n.r}, stages: stages{heldCount: map[string]int{}}}
	jobs.intercept()
	defer jobs.stopIntercepting()
	jobs.Watch(chatfuzz.Snapshots)
	s.Start()
	if s.Up && s.Status.Mending != "" {
		s.CallNow(replica.Call{Query: replica.Barrier{}})
	}
	goal := raft.Index(len(w.Checks.Log))
	isOver := func() bool { return jobs.held != nil || (s.Status.Applied >= goal && s.Status.Quarantine == "") }
	for left := 2; left > 0 && w.RunUntil(timing.SnapshotRetry, isOver) && jobs.held != nil; {
		// The receiver's I/O is preferred, because a new leader doesn't replace it.
		if held := jobs.held.server; n.r.UpTo(6) < 1+2*int(cluster.Bit(held == s)) {
			left--
			w.Mark(transferDisturbed, held.Name)
			n.interruptTransfer(s, jobs.held)
		}
		jobs.Watch(chatfuzz.Snapshots)
	}
	jobs.Watch(0)
}

// interruptTransfer interrupts the transfer to a receiver, and allows time for another transfer to begin.
func (n *incident) interruptTransfer(receiver *cluster.Server, held *stage) {
	w := n.w
	lead := w.Leader()
	switch choice := n.r.UpTo(9); {
	case choice > 5 && held.fail != nil:
		held.failInstead()
		return
	case choice == 0 || lead == nil:
		w.Kill(receiver, time.Millisecond)
	case choice == 1:
		w.Kill(lead, time.Millisecond)
	case choice == 2:
		lead.CallNow(replica.Call{Query: replica.Change{Kind: replica.Lead, IDs: []raft.ID{n.victim().ID}}})
	default: // the sender's timeouts expire
		lead.AdvanceClock(2 * replica.SaveLimit)
	}
	w.Run(w.Now() + timing.ElectionBase)
	n.sendToClient(1+n.r.UpTo(2*w.Plan.Knobs.KeepEntries), "")
	w.Run(w.Now() + n.r.Between(timing.ElectionBase, timing.SnapshotRetry+timing.ElectionBase))
}
