package world

import "parley/core/replica"

// RetainLogs simulates a continuous backup that is stuck on every running server, or that has been turned off. The
// checks of log size and erasure apply unchanged, because replica.RetainLog must not defeat either.
func (w *World) RetainLogs(isOn bool) {
	for _, s := range w.Servers {
		if !s.Up {
			continue
		}
		var request replica.RetainLog
		if isOn {
			request.After, _, _, _ = s.Machine.Progress()
		}
		s.take(request)
	}
}
