package mailer

import (
	"cmp"
	"time"

	"parley/core/chat"
)

// failureStreak describes the delivery failures since the last success.
type streak struct {
	reason      string // reason for the last failure; empty if there was none
	first, last time.Duration
	letter      chat.LetterID // the email that failed first
	isGeneral   bool          // the relay itself has failed, or two different emails have failed
	gaveUp      bool          // a Rejected email was dropped
}

func (s *streak) add(now time.Duration, id chat.LetterID, in MailDone) {
	if !s.isRecent(now) {
		*s = streak{first: now, letter: id}
	}
	if !s.blamesRelay() && (in.Outcome == Failed || id != s.letter) {
		s.isGeneral = true
		s.first = now
	}
	s.last = now
	s.reason = cmp.Or(in.Why, "unknown error")
}

// isRecent reports whether the last failure is recent enough that the failed emails may still be retried.
func (s *streak) isRecent(now time.Duration) bool {
	return s.reason != "" && now-s.last < 2*longestLetterWait
}

func (s *streak) blamesRelay() bool { return s.isGeneral || s.gaveUp }

func (s *streak) failingFor() time.Duration {
	if !s.blamesRelay() {
		return 0
	}
	return s.last - s.first
}
