// Package logfilter suppresses repeated log messages, so that a remote party cannot flood the log.
package logfilter

import (
	"sync"
	"time"
)

// Age is how long repeats of a logged message are suppressed.
const Age = time.Minute

const maxRemembered = 64 // bounds memory, because remote parties choose the texts

// News remembers recently logged messages, so that repeats can be suppressed. It is safe for concurrent use.
type News struct {
	mu       sync.Mutex
	loggedAt map[string]time.Duration
}

// IsNews reports whether text may be logged because it hasn't been logged recently. If so, it records the text as
// logged at now.
func (n *News) IsNews(text string, now time.Duration) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	if at, ok := n.loggedAt[text]; ok && now-at < Age {
		return false
	}
	if n.loggedAt == nil || len(n.loggedAt) >= maxRemembered {
		n.loggedAt = map[string]time.Duration{}
	}
	n.loggedAt[text] = now
	return true
}
