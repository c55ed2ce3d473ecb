package transfer

import (
	"context"
	"errors"
	"sync"

	"parley/core/chat"
)

// Slots limits the number of concurrent transfers, both in total and per user. Callers wait for a free slot in FIFO
// order.
type Slots struct {
	maxPerUser int
	global     chan struct{}

	mu     sync.Mutex
	byUser map[chat.UID]*userSlots
}

// userSlots is the semaphore that limits one user's transfers.
type userSlots struct {
	slots chan struct{}
	refs  int // number of callers that hold or are waiting for a slot
}

// The errors that Acquire returns when no slot becomes free in time.
var (
	ErrAllBusy  = errors.New("all slots are taken")
	ErrUserBusy = errors.New("this account has too many transfers in progress")
)

// NewSlots returns a limiter with the given total number of slots, of which one user may hold at most perUser.
func NewSlots(total, perUser int) *Slots {
	return &Slots{maxPerUser: perUser, global: make(chan struct{}, total), byUser: map[chat.UID]*userSlots{}}
}

// Limits returns the total number of slots and the limit per user.
func (s *Slots) Limits() (total, perUser int) { return cap(s.global), s.maxPerUser }

// Acquire waits for a slot until ctx is cancelled. release may be called more than once.
func (s *Slots) Acquire(ctx context.Context, uid chat.UID) (release func(), err error) {
	p := s.addRef(uid, 1)
	if !acquire(ctx, p.slots) {
		s.addRef(uid, -1)
		return nil, ErrUserBusy
	}
	if !acquire(ctx, s.global) {
		<-p.slots
		s.addRef(uid, -1)
		return nil, ErrAllBusy
	}
	return sync.OnceFunc(func() {
		<-s.global
		<-p.slots
		s.addRef(uid, -1)
	}), nil
}

func (s *Slots) addRef(uid chat.UID, more int) *userSlots {
	s.mu.Lock()
	defer s.mu.Unlock()
	p := s.byUser[uid]
	if p == nil {
		p = &userSlots{slots: make(chan struct{}, s.maxPerUser)}
		s.byUser[uid] = p
	}
	if p.refs += more; p.refs == 0 {
		delete(s.byUser, uid)
	}
	return p
}

// acquire takes a slot from a semaphore and reports whether it succeeded. It takes a free slot even if ctx is already
// cancelled.
func acquire(ctx context.Context, slots chan<- struct{}) bool {
	select {
	case slots <- struct{}{}:
		return true
	default:
	}
	select {
	case slots <- struct{}{}:
		return true
	case <-ctx.Done():
		return false
	}
}
