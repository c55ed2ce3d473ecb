package realnet

import (
	"time"

	"parley/realnet/internal/pause"
)

// loopWaits measures the two delays that affect all clients: the duration of an event loop iteration, and the wait for
// a Raft commit. It reports them to package pause. Only the event loop accesses it.
type loopWaits struct {
	round       time.Duration // start of the current iteration's first step; 0 if there has been none
	uncommitted int           // uncommitted entries at the end of the last iteration
	// commitWaitStart is when the uncommitted entries began to wait without any of them being committed. It is 0 if
	// there were none.
	commitWaitStart time.Duration

	nextBurstWarningAt time.Duration // warnAboutBurst is silent until this time
}

// noteCommit records the wait for a commit if any pending entry was committed in this iteration. It is called before
// the iteration proposes new entries.
func (l *loop) noteCommit() {
	if w := &l.waits; l.pending() < w.uncommitted {
		l.recordWait("a commit by a majority", l.now()-w.commitWaitStart)
		w.commitWaitStart = 0
	}
}

// noteRound records the duration of an iteration, and starts timing any pending entries. It is called at the end of the
// iteration.
func (l *loop) noteRound() {
	w := &l.waits
	now := l.now()
	if w.round != 0 {
		l.recordWait("an iteration of the event loop", now-w.round)
	}
	w.round = 0
	w.uncommitted = l.pending()
	if w.uncommitted == 0 {
		w.commitWaitStart = 0
	} else if w.commitWaitStart == 0 {
		w.commitWaitStart = now
	}
}

func (l *loop) recordWait(of string, took time.Duration) {
	l.pauses.Note(of, took)
	if took >= pause.Threshold {
		l.warnAboutBurst()
	}
}

// recordLostLeadership is called when this server has lost leadership without resigning.
func (l *loop) recordLostLeadership() {
	if l.countStreamSessions() >= pause.ManyClients {
		l.pauses.LostLeadership()
	}
	l.warnAboutBurst()
}

// warnAboutBurst logs a hint, at most hourly, if a long pause or an election coincides with a burst of messages to a
// large room.
func (l *loop) warnAboutBurst() {
	if !l.machine.InBurst() || l.now() < l.waits.nextBurstWarningAt {
		return
	}
	l.waits.nextBurstWarningAt = l.now() + time.Hour
	l.log.Warn("a burst of messages to a large room may have caused a long pause or an election. To spread out such bursts, start each server with --pace-large-rooms")
}

// countStreamSessions counts the gRPC sessions. Unlike browser tabs, they move to the new leader after an election.
func (l *loop) countStreamSessions() (n int) {
	for _, s := range l.conns {
		if _, is := s.line.(*streamSession); is {
			n++
		}
	}
	return n
}
