package mailer

import (
	"cmp"
	"time"

	"parley/core/chat"
)

// failureStreak describes the delivery failures since the last success.
type failureStreak struct {
	reason      string // reason for the last failure; empty if there was none
	first, last time.Duration
	firstEmail  chat.LetterID // the email that failed first
	affectsAll  bool          // the relay itself has failed, or two different emails have failed
	// gaveUp is true if an email was dropped because the SMTP relay kept rejecting it.
	gaveUp bool
}

func (s *failureStreak) add(now time.Duration, id chat.LetterID, in MailDone) {
	if !s.isRecent(now) {
		*s = failureStreak{first: now, firstEmail: id}
	}
	if !s.blamesRelay() && (in.Outcome == Failed || id != s.firstEmail) {
		s.affectsAll = true
		s.first = now
	}
	s.last = now
	s.reason = cmp.Or(in.Why, "unknown error")
}

// isRecent reports whether the last failure is recent enough that the failed emails may still be retried.
func (s *failureStreak) isRecent(now time.Duration) bool {
	return s.reason != "" && now-s.last < 2*maxEmailBackoff
}

func (s *failureStreak) blamesRelay() bool { return s.affectsAll || s.gaveUp }

func (s *failureStreak) failingFor() time.Duration {
	if !s.blamesRelay() {
		return 0
	}
	return s.last - s.first
}
