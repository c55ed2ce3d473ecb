package cluster

import (
	"context"
	"sync"
	"time"

	"parley/cmd/parley/internal/event"
	"parley/core/chat"
)

// Below feature level 7 only a name is a mention. @here, @channel and quotes are none, and the servers do
// not count them.

const (
	// levelLasts is how long an answer is used. No event tells of an upgrade.
	levelLasts = time.Minute
	// levelWithin is how long messages wait for the answer.
	levelWithin = time.Second
)

// mentionRules remembers whether the cluster is below feature level 7.
type mentionRules struct {
	mu        sync.Mutex
	onlyNames bool
	current   bool // a server has said that the level is in force, so it is not asked again
	asked     time.Time
}

// dropNewerMentions takes back the mentions that the cluster does not know yet. It asks the servers only if there is
// such a mention.
func (s *Session) dropNewerMentions(ctx context.Context, events []event.Event) {
	for i := range events {
		e := &events[i]
		if !e.Mention || e.MentionTold != chat.MentionUntold {
			continue
		}
		byName := *e
		byName.GuessMention(s.Profile.Device.Account, true)
		if !byName.Mention && s.belowTeams(ctx) {
			e.DropMention()
		}
	}
}

// belowTeams reports whether the cluster is below feature level 7. It goes by the highest level that a server reports.
// If none answers, what was known before holds.
func (s *Session) belowTeams(ctx context.Context) bool {
	r := &s.mentionRules
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.current || time.Since(r.asked) < levelLasts {
		return r.onlyNames
	}
	ctx, cancel := context.WithTimeout(ctx, levelWithin)
	defer cancel()
	for _, server := range s.Link.Status(ctx) {
		if server.Err == nil {
			r.current = r.current || server.Level >= chat.Teams
			r.onlyNames = !r.current
		}
	}
	r.asked = time.Now()
	return r.onlyNames
}
