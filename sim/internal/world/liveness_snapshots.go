package world

import (
	"slices"
	"time"

	"parley/core/replica"
	"parley/sim/internal/timing"
)

// exportPause is how long a server waits before its next snapshot, because its last ones failed or were refused. The
// pause doubles with each failure, so one that began during the chaos may outlast the limits of the second phase.
type exportPause struct {
	failures int // since a peer last accepted one
	until    time.Duration
}

// followExports updates the server's pause after a step. Only failures up to shortly after the healing
// extend the limits.
func (s *Server) followExports(in replica.Input) {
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

// lastExportPause is the last moment so far at which a server of the core was in such a pause.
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
