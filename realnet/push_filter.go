package realnet

import (
	"slices"
	"sync/atomic"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/realnet/wire"
)

// screen filters a session's pushes by the conversations that its client is displaying. A frame costs about the same
// whatever it contains, and most browser tabs are hidden or show another conversation. For a conversation that isn't
// displayed, typing indicators are therefore dropped, and activity such as reactions waits for the next frame. To the
// replica, this looks like a slower network that loses typing indicators.
type screen struct {
	shows atomic.Pointer[wire.Screen] // nil until the client reports what it displays

	// The loop owns the remaining fields.
	timer *time.Timer // flushes delayed pushes; nil until first needed
	due   time.Time   // when timer fires; in the past if no push is delayed
}

// maxPushDelay is the longest that a delayed push waits for another frame to carry it.
const maxPushDelay = 2 * time.Second

// need is how urgently a client needs a push.
type need int

const (
	needsNow need = iota
	needsLater
	needsNever
)

func (s *screen) needs(p *replica.Push) need {
	switch {
	case p.Typist != nil && s.hides(p.Typist.Conversation):
		return needsNever
	case p.Activity != nil && s.hides(p.Activity.Conversation):
		return needsLater
	}
	return needsNow
}

func (s *screen) hides(id chat.ConversationID) bool {
	shows := s.shows.Load()
	return shows != nil && !slices.Contains(shows.GetConversations(), uint64(id))
}

// wait schedules a flush of the outbox within maxPushDelay.
func (s *screen) wait(o *outbox) {
	now := time.Now()
	switch {
	case now.Before(s.due):
		return
	case s.timer == nil:
		s.timer = time.AfterFunc(maxPushDelay, o.signal)
	default:
		s.timer.Reset(maxPushDelay)
	}
	s.due = now.Add(maxPushDelay)
}

// stopWaiting cancels the scheduled flush. It is called when the outbox is being flushed anyway.
func (s *screen) stopWaiting() {
	if !s.due.IsZero() {
		s.timer.Stop()
		s.due = time.Time{}
	}
}
