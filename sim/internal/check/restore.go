package check

import (
	"maps"
	"slices"

	"parley/core/raft"
	"parley/core/replica"
	"parley/sim/internal/describe"
	"parley/sim/internal/view"
)

// The "restore" checker verifies that a restored cluster contains exactly the state of the log at the time of the
// backup, and that it rejects clients that present a position from the old cluster. Package world checks how clients
// react to that, because it has their files.

const ofRestore = "restore"

func restoreChecker() Checker {
	return Checker{
		Name:   ofRestore,
		Demand: "a restored cluster contains exactly what its backup contained, and notifies clients of the old cluster",
		Begin: func(k *Checks) Hooks {
			return Hooks{Replying: k.checkOldFeedRejected}
		},
	}
}

// Rewind makes the checkers forget everything after the entry to. The log continues from there with the given chain
// checksum.
func (k *Checks) Rewind(to raft.Index, chain raft.Chain) {
	old := *k
	if m := k.replayLog(k.w.Servers()[0], k.Log[:to]); m != nil {
		old.digest.memoryHashes[to] = hashState(m)
	}
	k.reset()
	k.attempts = old.attempts
	k.readyForUpgradeAt = old.readyForUpgradeAt
	k.liveCallsByIntent = old.liveCallsByIntent
	k.feed.shown = old.feed.shown
	k.digest.memoryHashes[to] = old.digest.memoryHashes[to]
	k.once.messages = old.once.messages
	k.commitTerms = old.commitTerms[:to]
	k.CommittedAt = old.CommittedAt[:to]
	k.rewinding = true
	for i := range to {
		k.Log = old.Log[:i+1]
		k.commitTerms[i] = 0
		k.commit(&k.Log[i])
	}
	k.Log[to-1].Chain = chain
	k.operatorEventsTaken = len(k.operatorEvents)
	k.rewinding = false
}

// ClusterCreated makes the checkers forget everything, because a new cluster is created.
func (k *Checks) ClusterCreated() {
	k.importedWorkspaces = nil
	k.posts = nil
	k.reset()
}

// RolledBack makes the checkers forget everything after the entry to, because every server was rolled back to a copy
// that ends there.
func (k *Checks) RolledBack(to raft.Index) {
	configs := k.Configs
	contact := k.quorumContact
	allEntries := k.allEntries // the copies may contain uncommitted entries
	k.Rewind(to, k.Log[to-1].Chain)
	k.allEntries = allEntries
	k.Configs = configs
	k.quorumContact = contact
	// Forget the lost messages, which may be sent again.
	maps.DeleteFunc(k.once.messages, func(_ string, key int64) bool { return key>>16 > int64(to) })
}

// Restored verifies that a server of the restored cluster starts with the state that the log had reached at the backup.
func (k *Checks) Restored(s *view.Server) {
	k.Looked(ofRestore)
	at := raft.Index(len(k.Log))
	if m, err := k.replicaFromDisk(s, s.Disk); err != nil {
		k.fail(ofRestore, "n%d could not start from the backup: %v", s.ID, err)
	} else if hashState(m) != k.digest.memoryHashes[at] {
		k.fail(ofRestore, "n%d started from the backup with a state that differs from the log's state at entry %d",
			s.ID, at)
	}
}

// isFromOtherEpoch reports whether a position is from another epoch, such as the one before a restore.
func (k *Checks) isFromOtherEpoch(p replica.Pos) bool { return p.Epoch != 0 && p.Epoch != k.w.Epoch() }

// checkOldFeedRejected verifies that a feed with a position from before the restore is rejected immediately.
func (k *Checks) checkOldFeedRejected(step view.Step) {
	s := step.Server
	in, ok := step.In.(replica.Attach)
	if !ok {
		return
	}
	isRejection := func(c replica.Closing) bool {
		return c.Conn == in.Conn && c.Sub == in.Sub && c.Why == replica.OtherHistory
	}
	if k.isFromOtherEpoch(in.Pos) && !slices.ContainsFunc(s.Out.Closings, isRejection) {
		k.fail(ofRestore, "n%d did not tell device %s that its feed belongs to the cluster before the restore",
			s.ID, describe.Device(in.Device))
	}
}
