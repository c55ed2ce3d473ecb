package world

import (
	"slices"
	"time"

	"parley/core/replica"
	"parley/sim/internal/timing"
)

// exportPause is a server's backoff before its next snapshot export, after earlier ones failed or were rejected. It
// doubles with each failure, so a backoff from the fault phase may outlast the limits of the liveness phase.
type exportPause struct {
	failures int // failures since a peer last accepted a snapshot
	until    time.Duration
}

// updateExportPause updates the server's backoff after a step. Only failures until shortly after the fault phase extend
// the liveness limits.
func (s *Server) updateExportPause(in replica.Input) {
	w := s.w
	pause := &s.exports
	if slices.ContainsFunc(s.Out.Notes, func(n replica.Note) bool { return n.Kind == replica.SnapshotSent }) {
		pause.failures = 0
	}
	if s.exportFailed(in) && (w.living == nil || w.now < w.living.began+leftovers) {
		pause.until = w.now + timing.ExportPause(pause.failures)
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

// lastExportPause returns the latest time so far at which a healthy server was in an export backoff.
func (w *World) lastExportPause() (last time.Duration) {
	for _, s := range w.Servers {
		if s.exports.until > last && s.Up && s.member() && !w.exiles.holds(s.ID) {
			last = s.exports.until
		}
	}
	return min(last, w.now)
}

// logGrowth is the default of replica.Config.LogGrowth.
const logGrowth = 4

// endLoadFor stops the probe if a server lags by more entries than a leader keeps for it, and reports whether it did.
// Under load such a server may need one snapshot after another, so it only has to catch up once the load ends.
func (w *World) endLoadFor(s *Server) bool {
	if w.living == nil || len(w.Checks.Log)-int(s.Status.Applied) < logGrowth*w.Plan.Knobs.KeepEntries {
		return false
	}
	probe := w.living.probe
	busy := probe.item < len(probe.script)
	probe.script = probe.script[:probe.item]
	return busy
}
