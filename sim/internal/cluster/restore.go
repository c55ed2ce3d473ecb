package cluster

import (
	"slices"

	"parley/core/replica"
	"parley/core/row"
	"parley/core/store"
	"parley/sim/internal/coverage"
	"parley/sim/internal/disk"
	"parley/sim/internal/view"
	"parley/sim/plan"
)

// This file replaces the cluster's history: with a backup, with older copies of all disks, or with a new, empty
// cluster.

// TakeBackup takes a backup from a server's disk, and reports whether it succeeded. A corrupt backup must be rejected.
func (cl *Cluster) TakeBackup(s *Server) bool {
	d := s.Disk
	if d.Applied == 0 || slices.ContainsFunc(cl.astray, d.Holds) {
		return false
	}
	corrupt := d.Trouble.Spoiled
	switch backup, err := d.Snapshot(); {
	case err != nil:
	case corrupt:
		if _, err := disk.FromBackup(backup, cl.chain); err == nil {
			cl.Fail("restore", "a corrupt backup was restored without an error")
		}
	default:
		cl.backup = backup
		return true
	}
	return false
}

// RestoredDisk returns a founder's disk, initialised from the backup.
func (cl *Cluster) RestoredDisk() *disk.Disk {
	d := disk.New(cl.chain, nil)
	begin := store.Restored(cl.backup.Of, cl.chain)
	d.Hard = begin.Hard
	d.Compact = begin.Compact
	d.Applied = begin.Applied
	if err := store.ReadSnapshot(
		cl.backup.Of, cl.backup.Load, d.Tables, func(r row.Row) error { d.Put(r, nil); return nil },
	); err != nil {
		cl.Fail("restore", "the backup cannot be read: %v", err)
	}
	return d
}

// KeepFounders drops the spare machines before a restore. The restored cluster's membership doesn't change.
func (cl *Cluster) KeepFounders() {
	cl.Servers = cl.Servers[:cl.Plan.Voters]
	cl.Operators = Operators{Cluster: cl}
}

// MachineImage is a server's persistent state, as captured by a virtual machine snapshot.
type MachineImage struct {
	disk  disk.Image
	boot  uint64
	lives []replica.Life
	known known
	files disk.Folder
}

// Snapshot copies the server's persistent state.
func (s *Server) Snapshot() MachineImage {
	m := MachineImage{disk: s.Disk.Copy(), boot: s.Disk.Boot, lives: slices.Clone(s.Disk.Lives),
		known: make(known, plan.MaxMachines+1), files: s.Files}
	for id, seen := range s.known {
		if seen == nil {
			continue
		}
		k := *seen
		k.refused = slices.Clone(k.refused)
		m.known[id] = &k
	}
	return m
}

func (s *Server) restoreImage(m MachineImage) {
	d := s.Disk
	d.Image = m.disk
	d.Boot = m.boot
	d.Lives = m.lives
	d.Unsynced = nil
	d.Staged = store.Held{}
	s.known = m.known
	s.Files = m.files
}

// RewindToBackup begins a new epoch, whose log ends where the backup does. The caller then replaces the servers.
func (cl *Cluster) RewindToBackup() {
	chain := cl.chain
	chain[len(chain)-1]++
	cl.Checks.Rewind(cl.backup.Of.Mark.Index, chain)
	cl.chain = chain
	cl.epoch++
	cl.coverageWatcher = coverage.NewWatcher(cl.Mark)
	cl.forgetLostLog()
}

// RestoreImages rolls each server back to its image.
func (cl *Cluster) RestoreImages(images []MachineImage) {
	cl.wasRolledBack = true
	cl.forgetLostLog()
	for i, s := range cl.Servers {
		s.restoreImage(images[i])
	}
}

// SwitchPlan prepares a new cluster that follows p. The caller then empties the checkers' log and calls StartEmpty.
func (cl *Cluster) SwitchPlan(p plan.Plan) {
	cl.Stats.Committed += uint64(len(cl.Checks.Log))
	cl.Servers = cl.Servers[:p.Machines()]
	cl.Plan = p
	cl.usesPush = p.HasNotifications()
	cl.Operators = Operators{Cluster: cl, active: true, timed: true}
	cl.epoch = 1
	cl.Upgrades.hasOlderVersion = false
	cl.wasRolledBack = false
	cl.identifierPoolSize = 2
	cl.coverageWatcher = coverage.NewWatcher(cl.Mark)
	cl.forgetLostLog()
}

// StartEmpty starts all servers on the initial disks of a new cluster.
func (cl *Cluster) StartEmpty() {
	for _, s := range cl.Servers {
		s.Replace(nil, disk.Folder{})
		s.initDisk()
		cl.After(0, "birth", uint64(s.ID), s.Start)
	}
}

// Replace turns s into a new machine with the given disk and attachments.
func (s *Server) Replace(d *disk.Disk, files disk.Folder) {
	*s = Server{cluster: s.cluster, Server: view.Server{ID: s.ID, Name: s.Name, Life: s.Life, Disk: d, Files: files}}
}

// forgetLostLog resets the state that describes a log which has been replaced.
func (cl *Cluster) forgetLostLog() {
	cl.astray = nil
	cl.digests = digestTracker{}
	for i := range cl.customChecks {
		cl.customChecks[i].Watch = cl.customChecks[i].Begin()
	}
}

// Epoch returns the cluster's epoch, which a restore increments.
func (cl *Cluster) Epoch() uint64 { return cl.epoch }

// Backup returns the latest backup, or nil.
func (cl *Cluster) Backup() *store.Held { return cl.backup }

// WentBack reports whether the whole cluster was rolled back.
func (cl *Cluster) WentBack() bool { return cl.wasRolledBack }
