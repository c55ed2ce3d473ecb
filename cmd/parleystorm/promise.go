//go:build linux

package main

import (
	"fmt"
	"sync"
	"time"
)

// The checks that only the storm in virtual time makes. There, a bound on time does not depend on the machine.
const (
	comesBack        = "comes back by itself"
	minorityIsEnough = "a minority is enough to lose"
	onceForBots      = "once for bots"
	nothingLeaks     = "nothing leaks"
)

// checkError is a failure of one of those.
type checkError struct {
	check string
	error
}

func (e checkError) Error() string { return e.check + ": " + e.error.Error() }

// promise says who must get answers, and how soon. It is the check minorityIsEnough. The zero value promises nothing.
type promise struct {
	mu      sync.Mutex
	within  time.Duration // 0: a majority may be missing
	changes int           // counts what makes earlier requests no longer count
	away    string        // the person whose own machine has a fault
	slowest time.Duration // of the answers that were promised
}

// give promises an answer to each request from now on, within the time; 0 ends the promise. It leaves out
// one person, or "".
func (p *promise) give(within time.Duration, away string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if within != p.within || away != p.away {
		p.changes++
	}
	p.within = within
	p.away = away
}

// includeAll ends the exemption of the person whose machine had a fault.
func (p *promise) includeAll() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.away = ""
}

func (p *promise) slowestAnswer() time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.slowest
}

func (p *promise) exempts(name string) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.away == name
}

// expectAnswer fails the storm unless answered is called as soon as the promise says.
func (t *team) expectAnswer(who string, request any) (answered func()) {
	p := &t.promise
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.within == 0 || p.away == who {
		return func() {}
	}
	begin := time.Now()
	changes := p.changes
	overdue := time.AfterFunc(p.within, func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		if p.changes == changes && t.ctx.Err() == nil {
			err := fmt.Errorf("%s has waited %v for the answer to a %T, while a majority was well",
				who, p.within, request)
			t.fail(checkError{minorityIsEnough, err})
		}
	})
	return func() {
		overdue.Stop()
		p.mu.Lock()
		defer p.mu.Unlock()
		if p.changes == changes {
			p.slowest = max(p.slowest, time.Since(begin))
		}
	}
}
