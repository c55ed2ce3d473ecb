package realnet

import (
	"runtime"
	"slices"
	"sync"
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

	// Only the event loop accesses the remaining fields.
	flushTimer *time.Timer // flushes delayed pushes; nil until first needed
	flushAt    time.Time   // when timer fires; in the past if no push is delayed
}

// maxPushDelay is the longest that a delayed push waits for another frame to carry it.
const maxPushDelay = 2 * time.Second

// pushUrgency is how urgently a client needs a push.
type pushUrgency int

const (
	needsNow pushUrgency = iota
	needsLater
	needsNever
)

func (s *screen) needs(p *replica.Push) pushUrgency {
	switch {
	case p.Typist != nil && s.isHidden(p.Typist.Conversation):
		return needsNever
	case p.Activity != nil && s.isHidden(p.Activity.Conversation):
		return needsLater
	}
	return needsNow
}

func (s *screen) isHidden(id chat.ConversationID) bool {
	shows := s.shows.Load()
	return shows != nil && !slices.Contains(shows.GetConversations(), uint64(id))
}

// wait schedules a flush of the outbox within maxPushDelay.
func (s *screen) wait(o *outbox) {
	now := time.Now()
	switch {
	case now.Before(s.flushAt):
		return
	case s.flushTimer == nil:
		s.flushTimer = time.AfterFunc(maxPushDelay, o.signal)
	default:
		s.flushTimer.Reset(maxPushDelay)
	}
	s.flushAt = now.Add(maxPushDelay)
}

// stopWaiting cancels the scheduled flush. It is called when the outbox is being flushed anyway.
func (s *screen) stopWaiting() {
	if !s.flushAt.IsZero() {
		s.flushTimer.Stop()
		s.flushAt = time.Time{}
	}
}

// bulkGate keeps sessions with a backlog from flooding Go's run queue. After a burst to a large room, a thousand
// goroutines each have hundreds of kilobytes to encode and encrypt. Go has no priorities, so the event loop, the store
// and the peer connections would wait behind all of them, for longer than an election timeout.
//
// After every bytesPerYield, the gate stays closed until the goroutines that were runnable have had a turn. It costs
// almost nothing while a processor is idle, and a slow client cannot block it.
type bulkGate struct {
	mu              sync.Mutex
	bytesSinceYield int // bytes sent since a session last yielded
}

// bytesPerYield is how much data sessions may send before one yields the processor. It takes about a millisecond to
// encode, encrypt and write.
const bytesPerYield = 256 << 10

// yieldIfDue counts the bytes of pushed events in a frame, and yields the processor after every bytesPerYield. A
// session's own goroutine calls it before sending the frame.
func (g *bulkGate) yieldIfDue(bytes int) {
	if bytes == 0 {
		return
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.bytesSinceYield += bytes
	if g.bytesSinceYield >= bytesPerYield {
		g.bytesSinceYield = 0
		runtime.Gosched()
	}
}
