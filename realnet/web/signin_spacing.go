package web

import (
	"sync"
	"time"
)

// This file paces SSO sign-ins, because a whole company may return from its identity provider at once. Password
// sign-ins are throttled by the few workers that hash passwords. SSO has no such bottleneck, so a burst would delay
// everyone's messages.
const (
	signInGap = 15 * time.Millisecond
	// maxSignInDelay caps the wait, so that unauthenticated clients can delay a sign-in but not block it. The leader
	// rate-limits their attempts.
	maxSignInDelay = 3 * time.Second
)

// signInSpacing spaces a server's SSO sign-ins signInGap apart.
type signInSpacing struct {
	mu   sync.Mutex
	next time.Time
}

// reserve reserves the next slot, and returns how long a sign-in that arrives now must wait for it.
func (s *signInSpacing) reserve(now time.Time) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	wait := min(max(s.next.Sub(now), 0), maxSignInDelay)
	s.next = now.Add(wait + signInGap)
	return wait
}
