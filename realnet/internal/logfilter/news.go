// Package logfilter suppresses repeated log messages, so that a remote party cannot flood the log.
package logfilter

import (
	"sync"
	"time"
)

// Age is how long a text that was logged is no news.
const Age = time.Minute

const newsMost = 64 // so many are remembered: others choose what they say

// News tells what was not said lately, for logs that somebody else could fill.
type News struct {
	mu   sync.Mutex
	said map[string]time.Duration
}

// IsNews says whether text may be logged now, and if so remembers it.
func (n *News) IsNews(text string, now time.Duration) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	if at, ok := n.said[text]; ok && now-at < Age {
		return false
	}
	if n.said == nil || len(n.said) >= newsMost {
		n.said = map[string]time.Duration{}
	}
	n.said[text] = now
	return true
}
