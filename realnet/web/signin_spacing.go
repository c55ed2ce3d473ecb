package web

import (
	"sync"
	"time"
)

// A whole company may return from its provider at one moment. Passwords wait for the few workers that hash them, but
// nothing else would spread these sign-ins out, and everybody's messages would wait behind them.
const (
	signInGap = 15 * time.Millisecond
	// so strangers can delay a sign-in, but not prevent it. The leader limits their attempts
	longestSpread = 3 * time.Second
)

// signInSpacing keeps the company sign-ins of one server apart.
type signInSpacing struct {
	mu   sync.Mutex
	next time.Time
}

// wait says how long a sign-in that comes now must wait.
func (s *signInSpacing) wait(now time.Time) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	wait := min(max(s.next.Sub(now), 0), longestSpread)
	s.next = now.Add(wait + signInGap)
	return wait
}
