package chat

// Whatever was pending in a backup may have happened since, and no later state reliably shows whether it has. A restore
// therefore drops that work. Where someone may be waiting for it, a notice says so without claiming an outcome.
// Scheduled messages are held instead (see Schedules.isHeld).

// hasPendingWork reports whether the state has work with effects outside the cluster.
func (re *restores) hasPendingWork(now int64) bool {
	s := re.s
	return s.interactions.hasPending(now) || s.mail.hasPending() || s.notifications.AlertCount() > 0 || s.bots.hasPendingEnvelopes()
}

func (re *restores) dropPendingWork(at Stamp) {
	s := re.s
	s.interactions.dropPending(at)
	s.bots.skipPendingEnvelopes(at)
	s.notifications.dropAllAlerts()
	s.mail.dropPending()
}
