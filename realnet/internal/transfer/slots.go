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
	ofOne int
	all   chan struct{}

	mu     sync.Mutex
	people map[chat.UID]*person
}

// userSlots is the semaphore that limits one user's transfers.
type person struct {
	slots chan struct{}
	users int // number of callers that hold or are waiting for a slot
}

// The errors that Take returns when no slot becomes free in time.
var (
	ErrAllBusy    = errors.New("all slots are taken")
	ErrPersonBusy = errors.New("all slots of this person are taken")
)

// NewSlots returns a limiter with all slots in total, of which one user may hold at most ofOne.
func NewSlots(all, ofOne int) *Slots {
	return &Slots{ofOne: ofOne, all: make(chan struct{}, all), people: map[chat.UID]*person{}}
}

// Most returns the total number of slots and the limit per user.
func (s *Slots) Most() (all, ofOne int) { return cap(s.all), s.ofOne }

// Take waits for a slot until ctx is cancelled. release may be called more than once.
func (s *Slots) Take(ctx context.Context, uid chat.UID) (release func(), err error) {
	p := s.count(uid, 1)
	if !take(ctx, p.slots) {
		s.count(uid, -1)
		return nil, ErrPersonBusy
	}
	if !take(ctx, s.all) {
		<-p.slots
		s.count(uid, -1)
		return nil, ErrAllBusy
	}
	return sync.OnceFunc(func() {
		<-s.all
		<-p.slots
		s.count(uid, -1)
	}), nil
}

func (s *Slots) count(uid chat.UID, more int) *person {
	s.mu.Lock()
	defer s.mu.Unlock()
	p := s.people[uid]
	if p == nil {
		p = &person{slots: make(chan struct{}, s.ofOne)}
		s.people[uid] = p
	}
	if p.users += more; p.users == 0 {
		delete(s.people, uid)
	}
	return p
}

// acquire takes a slot from a semaphore and reports whether it succeeded. It takes a free slot even if ctx is already
// cancelled.
func take(ctx context.Context, slots chan<- struct{}) bool {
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
