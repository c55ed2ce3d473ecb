package realnet

import (
	"time"

	"parley/realnet/internal/pause"
)

// loopWaits times what everybody waits for in the loop, for package pause.
type loopWaits struct {
	round   time.Duration // when this round's first step began; 0: it has had none
	pending int           // entries that waited for their commit at the end of the last round …
	commit  time.Duration // … and since when none of them was committed; 0: there were none

	adviseAt time.Duration // adviseOnBurst is silent until then
}

// noteCommit is called before a round proposes anything.
func (l *loop) noteCommit() {
	if w := &l.waits; l.pending() < w.pending {
		l.noteWait("a commit by a majority", l.now()-w.commit)
		w.commit = 0
	}
}

// noteRound is called at the end of a round.
func (l *loop) noteRound() {
	w := &l.waits
	now := l.now()
	if w.round != 0 {
		l.noteWait("a round of the state machines", now-w.round)
	}
	w.round = 0
	w.pending = l.pending()
	if w.pending == 0 {
		w.commit = 0
	} else if w.commit == 0 {
		w.commit = now
	}
}

func (l *loop) noteWait(of string, took time.Duration) {
	l.pauses.Note(of, took)
	if took >= pause.Long {
		l.adviseOnBurst()
	}
}

// noteDeposed is called when this server has lost the lead without resigning.
func (l *loop) noteDeposed() {
	if l.streamSessions() >= pause.Crowd {
		l.pauses.Deposed()
	}
	l.adviseOnBurst()
}

// adviseOnBurst names the remedy if a long pause or an election comes with a burst to a large room.
func (l *loop) adviseOnBurst() {
	if !l.machine.InBurst() || l.now() < l.waits.adviseAt {
		return
	}
	l.waits.adviseAt = l.now() + time.Hour
	l.log.Warn("a burst of messages to a large room may have caused a long pause or an election. " +
		"To space such messages, start each server with --pace-large-rooms")
}

// streamSessions counts the clients that follow a change of leader. Pages stay where they are.
func (l *loop) streamSessions() (n int) {
	for _, s := range l.conns {
		if _, is := s.line.(*streamSession); is {
			n++
		}
	}
	return n
}
