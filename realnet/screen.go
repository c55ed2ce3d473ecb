package realnet

import (
	"slices"
	"sync/atomic"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/realnet/wire"
)

// screen is what a client has said that its person can see. A frame costs about the same whatever is in it, and most
// open pages are hidden or show another conversation. So they get no frame for a typist or a reaction. To the machine
// this is a slower network, which loses typists.
type screen struct {
	shows atomic.Pointer[wire.Screen] // nil: the client has not said

	// Of the loop:
	timer *time.Timer // sends what waits; nil: nothing has waited yet
	due   time.Time   // when it does; in the past: nothing waits
}

// laterWithin is how long a push waits at most for a frame that leaves anyway.
const laterWithin = 2 * time.Second

// need is when a client needs a push.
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

// wait has the outbox emptied within laterWithin.
func (s *screen) wait(o *outbox) {
	now := time.Now()
	switch {
	case now.Before(s.due):
		return
	case s.timer == nil:
		s.timer = time.AfterFunc(laterWithin, o.signal)
	default:
		s.timer.Reset(laterWithin)
	}
	s.due = now.Add(laterWithin)
}

// stopWaiting is for when the outbox is emptied anyway.
func (s *screen) stopWaiting() {
	if !s.due.IsZero() {
		s.timer.Stop()
		s.due = time.Time{}
	}
}
