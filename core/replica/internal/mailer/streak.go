package mailer

import (
	"cmp"
	"time"

	"parley/core/chat"
)

// streak describes the failures since the last success.
type streak struct {
	reason      string // of the last failure; empty: there is none
	first, last time.Duration
	letter      chat.LetterID // that failed first
	isGeneral   bool          // the relay itself has failed, or two different emails have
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

// isRecent becomes false when the emails that failed are no longer being retried.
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
