package cluster

import (
	"slices"
	"time"

	"parley/core/raft"
	"parley/core/replica"
	"parley/core/store"
	"parley/sim/internal/coverage"
	"parley/sim/internal/disk"
	"parley/sim/internal/timing"
)

// This file simulates a server's snapshot I/O: exporting, reading and staging snapshots.

// handleSnapshotIO starts the snapshot I/O that a step requested.
func (s *Server) handleSnapshotIO(out *replica.Output) {
	for _, id := range out.Exports {
		s.Later(s.readDelay(), "export", func() {
			if i := s.cluster.Overrides.Interceptor; i != nil {
				i.BeginExport(s, func() { s.export(id) })
			} else {
				s.export(id)
			}
		})
	}
	for _, l := range out.Loads {
		s.Later(s.readDelay(), "load", func() { s.load(l) })
	}
	for _, id := range out.Drops {
		delete(s.spools, id)
	}
	for _, st := range out.Stages {
		s.Later(s.readDelay()+s.stageDelay(), "stage", func() { s.stage(&st) })
	}
}

func (s *Server) export(id uint64) {
	s.WhenDiskReady(func() {
		spoiled := s.Disk.Trouble.Spoiled
		held, err := s.Disk.Snapshot()
		s.cluster.MarkIf(spoiled && err == nil, coverage.SnapshotSpoiled, s.Name)
		s.cluster.Stats.Snapshots++
		if disk.IsCorruption(err) && !s.cluster.Atlas.broken(s) && !s.Disk.Condemned {
			s.cluster.Checks.ExportFailed(&s.Server, err)
			return
		}
		if err == nil && !spoiled {
			s.cluster.Checks.SnapshotExported(&s.Server, held, s.cluster.Stats.Snapshots)
		}
		s.spools[id] = held
		in, stop := replica.ExportAnswer(id, held, err)
		if stop != nil {
			s.exitOnDiskError(stop)
			return
		}
		s.cluster.MarkIf(err == nil, coverage.SnapshotWritten, s.Name)
		s.Later(s.readDelay(), "exported", func() { s.AfterScrub(func() { s.Take(in) }) })
	})
}

func (s *Server) load(l replica.Load) {
	s.WhenDiskReady(func() {
		held := s.spools[l.Spool]
		if held == nil {
			s.cluster.Fail("disk", "n%d tried to read snapshot %d, which it does not have", s.ID, l.Spool)
			return
		}
		var data []byte
		err := s.Disk.Trouble.Read()
		if err != nil {
			err = &store.BadStage{Err: err}
		} else {
			data, err = held.Load(l.Offset, l.Size)
		}
		in, stop := replica.LoadAnswer(l, data, err)
		s.deliverDiskResult(in, stop, s.readDelay(), "loaded")
	})
}

func (s *Server) stage(st *replica.Stage) {
	s.WhenDiskReady(func() {
		had := len(s.Disk.Staged.Data)
		before := s.Disk.Staged.Of == st.Snapshot && had > 0
		next, err := s.Disk.Stage(st.Snapshot, st.Offset, st.Data)
		s.cluster.MarkIf(before && s.lastStagingIncarnation != s.Life && err == nil, coverage.SnapshotContinued, s.Name)
		s.cluster.MarkIf(err != nil, coverage.StagedSnapshotLost, s.Name)
		s.cluster.MarkIf(err == nil, coverage.SnapshotStaged, s.Name)
		s.lastStagingIncarnation = s.Life
		in, stop := replica.StageAnswer(st, next, err)
		s.deliverDiskResult(in, stop, s.readDelay(), "staged")
	})
}

// installedSnapshot records a snapshot that a server has installed.
type installedSnapshot struct {
	AppliedBefore, Index raft.Index // the applied index before and after the install
	At                   time.Duration
}

// recordSnapshotInstalls records the snapshots that the last step installed. had is the applied index before that step.
func (s *Server) recordSnapshotInstalls(had raft.Index) {
	for i := range s.Out.Notes {
		if n := &s.Out.Notes[i]; n.Kind == replica.SnapshotInstalled {
			s.installedSnapshots = append(s.installedSnapshots, installedSnapshot{had, n.Index, s.cluster.now})
		}
	}
}

// exportBackoff is a server's backoff before its next snapshot export, after earlier ones failed or were rejected. It
// doubles with each failure, so a backoff from the fault phase may outlast the limits of the liveness phase.
type exportBackoff struct {
	failures int // failures since a peer last accepted a snapshot
	until    time.Duration
}

// updateExportBackoff updates the server's backoff after a step. Only failures until shortly after the fault phase
// extend the liveness limits.
func (s *Server) updateExportBackoff(in replica.Input) {
	cl := s.cluster
	pause := &s.exportBackoff
	if slices.ContainsFunc(s.Out.Notes, func(n replica.Note) bool { return n.Kind == replica.SnapshotSent }) {
		pause.failures = 0
	}
	if s.exportFailed(in) && (cl.Overrides.Monitor == nil || cl.now < cl.Overrides.Monitor.Since+Leftovers) {
		pause.until = cl.now + timing.ExportPause(pause.failures)
		pause.failures++
	}
}

func (s *Server) exportFailed(in replica.Input) bool {
	switch in := in.(type) {
	case replica.Exported:
		return in.Failed
	case replica.Peer:
		ack := in.Message.ChunkAck
		return ack != nil && ack.Refused && (ack.By == 0 || ack.By == s.ID)
	}
	return false
}

// LastExportPause returns the latest time so far at which a healthy server was in an export backoff.
func (cl *Cluster) LastExportPause() (last time.Duration) {
	for _, s := range cl.Servers {
		if s.exportBackoff.until > last && s.Up && s.Member() && !cl.Exiles.Holds(s.ID) {
			last = s.exportBackoff.until
		}
	}
	return min(last, cl.now)
}

// DropExport deletes an exported snapshot.
func (s *Server) DropExport(id uint64) { delete(s.spools, id) }

// InstalledSnapshots returns the snapshots that all incarnations have installed.
func (s *Server) InstalledSnapshots() []installedSnapshot { return s.installedSnapshots }
