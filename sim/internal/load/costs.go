package load

import (
	"time"

	"parley/sim/plan"
)

// Processor time at a speed of 100 %. Each is a function's time in the profiles of real servers, divided by its count.
// sim/docs/load.md says how to measure them again.
const (
	handshakeCost = 1408 * time.Microsecond
	requestCost   = 536 * time.Microsecond
	readCost      = 60 * time.Microsecond // a page's frame
	writeCost     = 36 * time.Microsecond
	peerCost      = 24 * time.Microsecond // a message, at each end
	roundCost     = 12 * time.Microsecond
	inputCost     = 16 * time.Microsecond
	eventCost     = 8 * time.Microsecond // each replica adds it to its feed …
	pushCost      = 4 * time.Microsecond // … and the reader's server pushes it
	saveCost      = 459 * time.Microsecond
	rowCost       = 10 * time.Microsecond
	fetchCost     = 276 * time.Microsecond
)

// Sums, for estimates.
const (
	stepCost     = roundCost + inputCost
	exchangeCost = 2*peerCost + stepCost
	callCost     = readCost + stepCost + exchangeCost + writeCost

	// A page asks whoami, for its feed, for beats and four queries. The feed and the history come from the store.
	returnCost = handshakeCost + requestCost + 7*callCost + 3*fetchCost
)

// mostUtilization is the load that survivors can carry, in percent. Beyond it, queues grow long even without a fault.
const mostUtilization = 60

func times(n int, each time.Duration) time.Duration { return time.Duration(n) * each }

// utilization estimates how busy the daily work keeps the slowest server, in percent, if it leads a bare majority.
func utilization(p *plan.Plan) int {
	l := p.Load
	survivors := p.Voters/2 + 1
	deliveries := l.BusyRoom * roomKinds[busyKind].members
	for _, k := range roomKinds {
		deliveries += l.Messages * k.percent * min(k.members, l.Pages) / 100
	}
	commands := l.Messages + l.BusyRoom + deliveries/visibleEvery/len(roomKinds) // with read marks
	commits := min(commands, int(time.Second/groupAge))
	beats := l.Pages / 2
	second := times(deliveries, eventCost+2*rowCost) +
		times((deliveries+beats)/survivors, 2*pushCost+writeCost) +
		times(commands, callCost) +
		times(commits, saveCost+times(p.Voters-1, exchangeCost))
	return int(100 * 100 * second / times(capacity(p), time.Second))
}

// capacity is that of the slowest server, in percent of one measured processor.
func capacity(p *plan.Plan) int {
	slowest := p.Load.Speed(1)
	for _, id := range p.VoterIDs() {
		slowest = min(slowest, p.Load.Speed(id))
	}
	return slowest * p.Load.Processors
}
