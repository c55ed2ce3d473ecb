// Package load simulates a cluster in which work takes time, with thousands of open browser tabs.
//
// The replicas are real, and the tabs follow a Go model of the web app's failover rules. Between them is a model of
// realnet in which every handshake, frame, step and save waits for a CPU and then occupies it. This reproduces feedback
// loops: reconnecting tabs can delay a heartbeat, and a slow response can make more tabs reconnect.
//
//	costs.go, scheduler.go     the cost of work, and where it queues
//	server.go, loop.go         a replica with its disk and links
//	gateway.go, heartbeats.go  the server side of the tabs' connections
//	tab*.go, team.go           the tabs and their users' activity
//	generate.go, faults.go     the injected faults
//	check.go, limits.go        the properties that must hold despite the faults
package load

import (
	"fmt"
	"slices"
	"time"

	"parley/core/raft"
	"parley/core/replica"
	"parley/sim/internal/result"
	"parley/sim/internal/tape"
	"parley/sim/plan"
)

// Host is the simulation run that provides a Cluster with its clock and event queue, and receives its failures.
type Host struct {
	Now           func() time.Duration
	After         func(d time.Duration, name string, who uint64, do func())
	RunUntil      func(limit time.Duration, done func() bool) bool
	Fail          func(checker, format string, args ...any)
	CountCheck    func(checker string)
	FaultInjected func(plan.Fault)
	Tape          *tape.Tape // nil if the run is not recorded
	Stats         *result.Stats
}

// Cluster holds the servers and browser tabs of one plan.
type Cluster struct {
	host         Host
	plan         *plan.Plan
	servers      []*server
	tabs         []*browserTab
	rooms        []*room
	phase        phase
	lastID       uint64          // the last ID given to a connection or a call
	log          []entry         // by index, as the most recent leader wrote it
	setupReplies []replica.Reply // unread responses to the calls that set up the team
	checker      checker
	eventLog     []string
}

type phase uint8

const (
	settingUp phase = iota // users sign up and connect, and work costs no time
	working
	ending // users have stopped sending messages
)

// The purposes of random draws, each of which has its own stream.
const (
	serverStream plan.RandomStream = 100 + iota
	tabStream
	workloadStream
	planStream
)

// New returns the cluster for a plan that has a Load.
func New(p *plan.Plan, host Host) *Cluster {
	c := &Cluster{host: host, plan: p, lastID: uint64(setupConn)}
	c.checker.Cluster = c
	for _, id := range p.VoterIDs() {
		c.servers = append(c.servers, newServer(c, id))
	}
	for i := range p.Load.Pages {
		c.tabs = append(c.tabs, newTab(c, i))
	}
	return c
}

// Run sets up the cluster, and runs the workload until the plan's faults are over and all tabs have reconnected.
func (c *Cluster) Run() {
	if busy := utilization(c.plan); busy > maxUtilization {
		c.host.Fail("budget", "the slowest survivor would be %d %% busy, and recovery is demanded only up to %d %%: "+
			"give the plan fewer pages or messages, or faster servers", busy, maxUtilization)
		return
	}
	if !c.setUp() {
		c.fail("the browser tabs are not online after %v, although no load is being simulated yet", plan.LoadStart)
		return
	}
	c.phase = working
	c.startWorkload()
	c.scheduleFaults()
	c.checker.checkDeadlines()
	c.host.RunUntil(time.Hour, func() bool { return c.checker.done })
}

// State returns one line that describes each server.
func (c *Cluster) State() (lines []string) {
	for _, s := range c.servers {
		lines = append(lines, s.String())
	}
	return lines
}

// EventLog returns a description of the faults, elections and reconnections so far.
func (c *Cluster) EventLog() []string { return slices.Clone(c.eventLog) }

func (c *Cluster) now() time.Duration { return c.host.Now() }

func (c *Cluster) newID() uint64 {
	c.lastID++
	return c.lastID
}

func (c *Cluster) newRandom(purpose plan.RandomStream, actor int) *plan.Roll {
	return plan.DiceOf(c.plan).Roll(purpose, uint64(actor))
}

func (c *Cluster) logEvent(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	c.eventLog = append(c.eventLog, fmt.Sprintf("at %v: %s", c.now().Round(time.Millisecond), text))
	c.host.Tape.Tell(tape.Fact{Kind: tape.FactNote, Text: text})
}

// leader returns the server that leads the newest term, or nil.
func (c *Cluster) leader() (best *server) {
	for _, s := range c.servers {
		if s.process != nil && s.process.role.Kind == raft.Leader {
			if best == nil || s.process.role.Term > best.process.role.Term {
				best = s
			}
		}
	}
	return best
}

// stream is one direction of a connection, which delivers packets in order.
type stream struct{ last time.Duration }

// nextDelay returns the delay for a packet that is sent now, such that it arrives after all earlier packets.
func (s *stream) nextDelay(now, latency time.Duration) time.Duration {
	s.last = max(s.last+1, now+latency)
	return s.last - now
}

// earliestTimer is a timer that fires at the earliest time to which it was set. Its owner then handles what is due, and
// sets it again.
type earliestTimer struct{ at time.Duration }

// set makes the alarm fire no later than at, and reports whether the caller must schedule a new event for that.
func (a *earliestTimer) set(now, at time.Duration) bool {
	if at > now+time.Hour || (a.at != 0 && a.at <= at) {
		return false
	}
	a.at = at
	return true
}

// fires reports whether the event that was scheduled for at is still current, and clears the alarm if so.
func (a *earliestTimer) fires(at time.Duration) bool {
	if a.at != at {
		return false
	}
	a.at = 0
	return true
}
