package world

import (
	"time"

	"parley/core/raft"
	"parley/core/replica"
	"parley/core/store"
	"parley/sim/internal/chatfuzz"
	"parley/sim/internal/coverage"
	"parley/sim/internal/disk"
)

// This file simulates a server's snapshot I/O: exporting, reading and staging snapshots.

// handleSnapshotIO starts the snapshot I/O that a step requested.
func (s *Server) handleSnapshotIO(out *replica.Output) {
	for _, id := range out.Exports {
		s.later(s.readDelay(), "export", func() { s.atStage(chatfuzz.Snapshots, "an export", func() { s.export(id) }) })
	}
	for _, l := range out.Loads {
		s.later(s.readDelay(), "load", func() { s.load(l) })
	}
	for _, id := range out.Drops {
		delete(s.spools, id)
	}
	for _, st := range out.Stages {
		s.later(s.readDelay()+s.stageDelay(), "stage", func() { s.stage(&st) })
	}
}

func (s *Server) export(id uint64) {
	s.whenDiskReady(func() {
		spoiled := s.Disk.Trouble.Spoiled
		held, err := s.Disk.Snapshot()
		s.w.MarkIf(spoiled && err == nil, coverage.SnapshotSpoiled, s.Name)
		s.w.stats.Snapshots++
		if disk.IsCorruption(err) && !s.w.atlas.broken(s) && !s.Disk.Condemned {
			s.w.Checks.ExportFailed(&s.Server, err)
			return
		}
		if err == nil && !spoiled {
			s.w.Checks.SnapshotExported(&s.Server, held, s.w.stats.Snapshots)
		}
		s.spools[id] = held
		in, stop := replica.ExportAnswer(id, held, err)
		if stop != nil {
			s.exitOnDiskError(stop)
			return
		}
		s.w.MarkIf(err == nil, coverage.SnapshotWritten, s.Name)
		s.later(s.readDelay(), "exported", func() { s.afterScrub(func() { s.take(in) }) })
	})
}

func (s *Server) load(l replica.Load) {
	s.whenDiskReady(func() {
		held := s.spools[l.Spool]
		if held == nil {
			s.w.fail("disk", "n%d tried to read snapshot %d, which it does not have", s.ID, l.Spool)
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
	s.whenDiskReady(func() {
		had := len(s.Disk.Staged.Data)
		before := s.Disk.Staged.Of == st.Snapshot && had > 0
		next, err := s.Disk.Stage(st.Snapshot, st.Offset, st.Data)
		s.w.MarkIf(before && s.lastStagingIncarnation != s.Life && err == nil, coverage.SnapshotContinued, s.Name)
		s.w.MarkIf(err != nil, coverage.StagedSnapshotLost, s.Name)
		s.w.MarkIf(err == nil, coverage.SnapshotStaged, s.Name)
		s.lastStagingIncarnation = s.Life
		in, stop := replica.StageAnswer(st, next, err)
		s.deliverDiskResult(in, stop, s.readDelay(), "staged")
	})
}

// installedSnapshot records a snapshot that a server has installed.
type installedSnapshot struct {
	appliedBefore, index raft.Index // the applied index before and after the install
	at                   time.Duration
}

// noteInstalls records the snapshots that the last step installed. had is the applied index before that step.
func (s *Server) noteInstalls(had raft.Index) {
	for i := range s.Out.Notes {
		if n := &s.Out.Notes[i]; n.Kind == replica.SnapshotInstalled {
			s.installed = append(s.installed, installedSnapshot{had, n.Index, s.w.now})
		}
	}
}
