package check

import (
	"fmt"

	"parley/core/raft"
	"parley/core/replica"
	"parley/core/row"
	"parley/core/store"
	"parley/sim/internal/disk"
	"parley/sim/internal/view"
	"parley/sim/plan"
)

// The "digest" checker verifies that replicas which have applied the same entries have the same state. Rows on disk are
// compared at every save. Hashing the state in memory requires a full scan, so it is compared only when a step ends at
// a multiple of 64 entries, and at the end of the run.

const ofDigest = "digest"

func digestChecker() Checker {
	return Checker{
		Name:   ofDigest,
		Demand: "replicas that have applied the same entries have the same state, in memory and on disk",
		Begin: func(k *Checks) Hooks {
			return Hooks{Output: k.recordStateOrigin, Stepped: func(step view.Step) { k.checkStateHashes(step.Server) },
				Saved: k.checkSavedDigest, Settled: k.checkFinalStatesEqual}
		},
	}
}

const hashStateEvery = 64

type digestCheck struct {
	// rowDigests holds the digest of the saved database rows at each applied index.
	rowDigests   map[raft.Index]row.Digest
	memoryHashes map[raft.Index]stateHashes
	// savedBy is the server that supplied each digest in rowDigests.
	savedBy map[raft.Index]raft.ID
	// hashedBy is the server that computed the in-memory state hash at each applied index.
	hashedBy map[raft.Index]raft.ID
	// origins records, by server ID, the state that each server started from, for failure messages.
	origins [plan.MaxMachines + 1]stateOrigin
}

// stateOrigin records the state that a server's current incarnation started from before it applied further entries.
type stateOrigin struct {
	incarnation int
	at          raft.Index
	snapshot    bool
}

func (o stateOrigin) String() string {
	switch {
	case o.snapshot:
		return fmt.Sprintf("installed a snapshot of %d entries and applied the rest", o.at)
	case o.at == 0:
		return "applied the log from the start"
	}
	return fmt.Sprintf("loaded the state at %d entries from disk and applied the rest", o.at)
}

func (k *Checks) recordStateOrigin(step view.Step) {
	s := step.Server
	o := &k.digest.origins[step.Server.ID]
	if o.incarnation != s.Life {
		*o = stateOrigin{incarnation: s.Life, at: s.Disk.Applied}
	}
	if save := s.Out.Save; save != nil && save.Install != nil {
		o.at = save.Install.Mark.Index
		o.snapshot = true
	}
}

func newDigestCheck() digestCheck {
	return digestCheck{rowDigests: map[raft.Index]row.Digest{}, memoryHashes: map[raft.Index]stateHashes{},
		savedBy: map[raft.Index]raft.ID{}, hashedBy: map[raft.Index]raft.ID{}}
}

// stateHashes summarises the replicated state in a replica's memory.
type stateHashes struct{ chat, sessions uint64 }

func hashState(m *replica.Machine) stateHashes {
	return stateHashes{m.Chat().Hash(), m.Sessions().Hash()}
}

// checkSavedDigest verifies that replicas with the same applied index have saved the same database rows.
func (k *Checks) checkSavedDigest(s *view.Server, saved store.Saved) {
	k.Looked(ofDigest)
	if s.Disk.RowDamage() != "" {
		return // a fault has corrupted the rows on this disk
	}
	at := s.Disk.Applied
	if at == 0 && s.Joined != nil {
		return // a newly joined server doesn't have the cluster's initial rows
	}
	saved.Digest = k.withoutInjectedRows(s.Disk, saved.Digest)
	if first, ok := k.digest.rowDigests[at]; ok && first != saved.Digest {
		k.fail(ofDigest, "n%d and %s have both applied %d entries, but saved different rows%s",
			s.ID, referenceReplicaName(k.digest.savedBy[at], s), at, k.rowDifference(onDisk, s))
	}
	k.digest.rowDigests[at] = saved.Digest
	k.digest.savedBy[at] = s.ID
}

// checkStateHashes verifies that replicas with the same applied index have the same state in memory.
func (k *Checks) checkStateHashes(s *view.Server) {
	at := s.Status.Applied
	if at%hashStateEvery != 0 || at == 0 || s.Status.Quarantine != "" || at == k.order.seen[s.ID-1].applied {
		return
	}
	k.Looked(ofDigest)
	now := hashState(s.Machine)
	if first, ok := k.digest.memoryHashes[at]; ok && first != now {
		k.fail(ofDigest, "n%d and %s have both applied %d entries, but their states in memory differ%s",
			s.ID, referenceReplicaName(k.digest.hashedBy[at], s), at, k.rowDifference(inMemory, s))
	}
	k.digest.memoryHashes[at] = now
	k.digest.hashedBy[at] = s.ID
}

// referenceReplicaName returns, for a failure message, the name of the replica that supplied the reference state in a
// comparison. The ID is 0 for a state from before a restore.
func referenceReplicaName(id raft.ID, s *view.Server) string {
	switch id {
	case 0:
		return "a replica before the restore"
	case s.ID:
		return "its earlier incarnation"
	}
	return id.String()
}

// CheckRestartEquivalence is called when a replica has saved everything that it has applied. It verifies that a restart
// from its disk would reproduce its current state.
func (k *Checks) CheckRestartEquivalence(s *view.Server) {
	k.Looked(ofDigest)
	switch m, err := k.replicaFromDisk(s, s.Disk); {
	case k.w.Damaged(s):
	case err != nil:
		k.fail(ofDigest, "n%d could not restart from the rows that it has saved: %v", s.ID, err)
	case hashState(m) != hashState(s.Machine):
		k.fail(ofDigest,
			"n%d has saved everything that it applied, but its state on disk differs from its state in memory%s",
			s.ID, k.describeRestartDifference(s, m))
	}
}

// describeRestartDifference describes how a replica that was restarted from the disk of s differs from s.
func (k *Checks) describeRestartDifference(s *view.Server, restarted *replica.Machine) string {
	again := *s
	again.Machine = restarted
	again.Life = s.Life + 1
	k.digest.origins[s.ID] = stateOrigin{incarnation: again.Life, at: s.Disk.Applied}
	return "\nafter a restart: " + k.rowDifference(inMemory, &again)
}

// checkFinalStatesEqual verifies that all members that have not halted have the same state at the end of the run.
func (k *Checks) checkFinalStatesEqual() {
	standing := k.unhaltedMembers()
	one := standing[0]
	for _, s := range standing[1:] {
		k.Looked(ofDigest)
		if hashState(s.Machine) != hashState(one.Machine) {
			k.fail(ofDigest, "n%d and n%d have both applied %d entries, but their states differ%s",
				one.ID, s.ID, len(k.Log), k.rowDifference(inMemory, s, one))
		}
	}

}

// withoutInjectedRows returns a disk's digest without the wrong rows that a fault has injected.
func (k *Checks) withoutInjectedRows(d *disk.Disk, digest row.Digest) row.Digest {
	for _, r := range k.w.WrongRows() {
		if d.Holds(r) {
			digest.Remove(r)
		}
	}
	return digest
}
