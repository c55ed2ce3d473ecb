package check

import (
	"bytes"
	"fmt"

	"parley/core/raft"
	"parley/core/replica"
	"parley/core/store"
	"parley/sim/internal/disk"
	"parley/sim/internal/view"
)

// The "snapshots" checker verifies that a state is the same whether it was built from entries, loaded from rows or
// installed from a snapshot. Installing a snapshot and exporting it again must produce the same bytes. A run checks its
// first export and every sixteenth after that.

const ofSnapshots = "snapshots"

// snapshotsChecker has no hooks, because the simulation reports exports and installs directly.
func snapshotsChecker() Checker {
	return Checker{
		Name:   ofSnapshots,
		Demand: "restoring a snapshot reproduces the state that it was taken from",
	}
}

const checkExportEvery = 16

// SnapshotExported checks a snapshot that a disk has just created, which is the nth of this run.
func (k *Checks) SnapshotExported(s *view.Server, snap *store.Held, nth uint64) {
	if nth%checkExportEvery != 1 || k.w.Damaged(s) {
		return
	}
	k.Looked(ofSnapshots)
	if err := k.checkSnapshotRoundTrip(s, snap); err != nil {
		k.fail(ofSnapshots, "the snapshot of n%d at entry %d is wrong: %v", s.ID, snap.Of.Mark.Index, err)
	}
}

// ExportFailed is called when an intact disk could not create a snapshot that matches its state.
func (k *Checks) ExportFailed(s *view.Server, err error) {
	k.Looked(ofSnapshots)
	k.fail(ofSnapshots, "n%d has an intact disk, but its snapshot does not match its state: %v", s.ID, err)
}

// SaveFailed fails the run if a save failed because the replica tried to install an invalid snapshot.
func (k *Checks) SaveFailed(s *view.Server, save *store.Save, err error) {
	if save.Install == nil || disk.IsTrouble(err) || disk.IsCorruption(err) {
		return
	}
	k.Looked(ofSnapshots)
	k.fail(ofSnapshots, "n%d installed an invalid snapshot: %v", s.ID, err)
}

func (k *Checks) checkSnapshotRoundTrip(s *view.Server, snap *store.Held) error {
	d := &disk.Disk{Tables: s.Disk.Tables, Staged: *snap}
	d.Compact.Chain = k.w.Config(s).Raft.Chain
	mark := snap.Of.Mark
	if err := d.Apply(
		&store.Save{Seq: 1, Hard: &raft.Hard{Term: mark.Term, Commit: mark.Index}, Install: &snap.Of}, nil,
	); err != nil {
		return err
	}
	again, err := d.Snapshot()
	switch {
	case err != nil:
		return err
	case d.Digest != s.Disk.Digest:
		return fmt.Errorf("the restored digest is %v, expected %v", d.Digest, s.Disk.Digest)
	case !bytes.Equal(again.Data, snap.Data):
		return fmt.Errorf("decoding and re-encoding it produces different bytes")
	}
	one, err := k.replicaFromDisk(s, s.Disk)
	if err != nil {
		return err
	}
	two, err := k.replicaFromDisk(s, d)
	if err != nil {
		return err
	}
	if a, b := hashState(one), hashState(two); a != b {
		return fmt.Errorf("the restored state has hash %x, but loading the rows gives %x", b, a)
	}
	if was, ok := k.digest.memoryHashes[mark.Index]; ok && was != hashState(two) {
		return fmt.Errorf("the restored state has hash %x, but the state in memory had %x", hashState(two), was)
	}
	return nil
}

// replicaFromDisk returns the replica that would result from starting s with the disk d now.
func (k *Checks) replicaFromDisk(s *view.Server, d *disk.Disk) (*replica.Machine, error) {
	rec, err := d.Recover()
	if err != nil {
		return nil, err
	}
	cfg := k.w.Config(s)
	cfg.Older = 0
	// Start as an initial member, which can apply the log from its beginning.
	if k.w.MembersMayChange() {
		cfg.Raft.ID = 1
		cfg.Raft.Joined = false
	}
	return replica.New(cfg.WithUnsetSafeguardsOff(), rec, 0)
}
