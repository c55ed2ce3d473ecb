package plan

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"parley/core/raft"
)

// Load describes a run in which processing takes time. It simulates browser tabs instead of scripted clients, and its
// servers use production settings. The only other plan fields that apply are Voters, Chaos, Faults, and the save and
// packet latencies.
type Load struct {
	Pages      int `json:"pages"`
	OlderPages int `json:"older_pages,omitempty"` // appears in saved plans, and has no effect
	Messages   int `json:"messages"`              // per second; each reaches about 100 tabs
	BusyRoom   int `json:"busy_room,omitempty"`   // additional messages per second, in one room of 20 users
	Processors int `json:"processors"`            // per server
	// CPU speed of each server, as a percentage of the reference machine.
	Speeds []int `json:"speeds,omitempty"`
}

// LoadStart is the time at which all tabs are online and processing starts to take time. The rows of their sign-ups
// have been saved by then.
const LoadStart = 5 * time.Second

// Speed returns a server's CPU speed in percent, or 100 if Speeds doesn't list the server.
func (l *Load) Speed(id raft.ID) int {
	if int(id) > len(l.Speeds) {
		return 100
	}
	return l.Speeds[id-1]
}

func (p *Plan) checkLoad() error {
	switch l := p.Load; {
	case l.Pages < 1 || l.Pages > 20_000:
		return fmt.Errorf("%d pages, want 1 to 20000", l.Pages)
	case min(l.Messages, l.BusyRoom) < 0 || max(l.Messages, l.BusyRoom) > 1000:
		return errors.New("want 0 to 1000 a second for messages and busy_room")
	case l.Processors < 1 || l.Processors > 4:
		return fmt.Errorf("%d processors, want 1 to 4", l.Processors)
	case slices.ContainsFunc(l.Speeds, func(percent int) bool { return percent < 1 || percent > 1000 }):
		return fmt.Errorf("speeds are %v, want 1 to 1000 percent each", l.Speeds)
	case len(p.Ops)+p.Spares+len(p.Older)+len(p.Deviations) > 0:
		return errors.New("such a plan has no ops, spares, older servers or deviations")
	}
	kinds := []FaultKind{Crash, Resign, Pause, Isolate}
	for _, f := range p.Faults {
		switch kind, _ := f.On.Place(); {
		case !slices.Contains(kinds, f.Kind):
			return fmt.Errorf("fault %d is %q, want one of %v", f.ID, f.Kind, kinds)
		case kind != 'n' && f.On != TheLeader && f.On != TheNext:
			return fmt.Errorf("fault %d strikes %q, want %q, %q or a server such as \"n1\"",
				f.ID, f.On, TheLeader, TheNext)
		case f.When != "" || f.At < Span(LoadStart):
			return fmt.Errorf("fault %d needs a time from %v on, when the pages are online", f.ID, LoadStart)
		}
	}
	return nil
}
