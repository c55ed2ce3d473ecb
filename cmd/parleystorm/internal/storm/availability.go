//go:build linux

package storm

import (
	"fmt"
	"sync"
	"time"
)

// These are the names of the checks that only the virtual-time test performs, because only there is a time bound
// independent of the host.
const (
	comesBack        = "comes back by itself"
	minorityIsEnough = "a minority is enough to lose"
	onceForBots      = "once for bots"
	nothingLeaks     = "nothing leaks"
)

// checkError is the failure of one of those named checks.
type checkError struct {
	check string
	error
}

func (e checkError) Error() string { return e.check + ": " + e.error.Error() }

// availabilityCheck bounds the response time of requests while a majority is healthy. It implements the check
// minorityIsEnough. The zero value imposes no bound.
type availabilityCheck struct {
	mu         sync.Mutex
	maxLatency time.Duration // 0 if there may be no majority
	generation int           // incremented when the bound changes, which exempts earlier requests
	exemptUser string        // the user whose own machine has a fault
	slowest    time.Duration // the slowest response that was subject to the bound
}

// setBound requires a response to every new request within the given time, or removes the bound if within is 0. away
// names a user to exempt, and may be empty.
func (p *availabilityCheck) setBound(within time.Duration, away string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if within != p.maxLatency || away != p.exemptUser {
		p.generation++
	}
	p.maxLatency = within
	p.exemptUser = away
}

// endExemption ends the exemption of the user whose machine had a fault.
func (p *availabilityCheck) endExemption() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.exemptUser = ""
}

func (p *availabilityCheck) currentBound() time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.maxLatency
}

func (p *availabilityCheck) slowestResponse() time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.slowest
}

func (p *availabilityCheck) exempts(name string) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.exemptUser == name
}

// expectResponse fails the test unless answered is called within the current bound.
func (t *team) expectResponse(who string, request any) (answered func()) {
	p := &t.availability
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.maxLatency == 0 || p.exemptUser == who {
		return func() {}
	}
	begin := time.Now()
	changes := p.generation
	overdue := time.AfterFunc(p.maxLatency, func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		if p.generation == changes && t.ctx.Err() == nil {
			err := fmt.Errorf("%s has waited %v for the answer to a %T, while a majority was well",
				who, p.maxLatency, request)
			t.fail(checkError{minorityIsEnough, err})
		}
	})
	return func() {
		overdue.Stop()
		p.mu.Lock()
		defer p.mu.Unlock()
		if p.generation == changes {
			p.slowest = max(p.slowest, time.Since(begin))
		}
	}
}
