package transfer

import (
	"context"
	"errors"
	"sync"

	"parley/core/chat"
)

// Slots bounds the transfers in progress, in all and for each person. Who finds none free waits, in the
// order of arrival.
type Slots struct {
	ofOne int
	all   chan struct{}

	mu     sync.Mutex
	people map[chat.UID]*person
}

type person struct {
	slots chan struct{}
	users int // who hold one or wait for one
}

// Why no slot became free.
var (
	ErrAllBusy    = errors.New("all slots are taken")
	ErrPersonBusy = errors.New("all slots of this person are taken")
)

// NewSlots makes so many slots, of which one person may have ofOne.
func NewSlots(all, ofOne int) *Slots {
	return &Slots{ofOne: ofOne, all: make(chan struct{}, all), people: map[chat.UID]*person{}}
}

// Most is how many slots there are, and how many of them one person may have.
func (s *Slots) Most() (all, ofOne int) { return cap(s.all), s.ofOne }

// Take waits for a slot until ctx ends. release may be called more than once.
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

// take prefers a free slot to the end of ctx.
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
