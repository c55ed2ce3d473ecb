package cluster

import (
	"context"
	"sync"
	"time"

	"parley/cmd/parley/internal/event"
	"parley/core/chat"
)

// Below feature level 7, only an account name is a mention. The servers don't count @here, @channel or quotes as
// mentions.

const (
	// featureLevelTTL is how long the feature level is cached. The feed has no event for upgrades.
	featureLevelTTL = time.Minute
	// featureLevelTimeout is how long the feature level lookup may delay messages.
	featureLevelTimeout = time.Second
)

// mentionLevelCache caches whether the cluster is below feature level 7, where only account names count as mentions.
type mentionLevelCache struct {
	mu        sync.Mutex
	onlyNames bool
	upgraded  bool // a server reported level 7 or above, so stop querying
	queriedAt time.Time
}

// dropUnsupportedMentions clears the kinds of mention that the cluster's feature level does not support. It queries the
// servers only if events contains such a mention.
func (s *Session) dropUnsupportedMentions(ctx context.Context, events []event.Event) {
	for i := range events {
		e := &events[i]
		if !e.Mention || e.MentionTold != chat.MentionUntold {
			continue
		}
		byName := *e
		byName.GuessMention(s.Profile.Device.Account, true)
		if !byName.Mention && s.belowTeamsLevel(ctx) {
			e.DropMention()
		}
	}
}

// belowTeamsLevel reports whether the cluster is below feature level 7, based on the highest level that any server
// reports. If no server responds, it returns the cached result.
func (s *Session) belowTeamsLevel(ctx context.Context) bool {
	r := &s.mentionRules
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.upgraded || time.Since(r.queriedAt) < featureLevelTTL {
		return r.onlyNames
	}
	ctx, cancel := context.WithTimeout(ctx, featureLevelTimeout)
	defer cancel()
	for _, server := range s.Link.Status(ctx) {
		if server.Err == nil {
			r.upgraded = r.upgraded || server.Level >= chat.Teams
			r.onlyNames = !r.upgraded
		}
	}
	r.queriedAt = time.Now()
	return r.onlyNames
}
