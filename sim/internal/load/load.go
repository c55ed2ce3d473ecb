// Package load simulates a cluster in which work takes time, with thousands of open browser tabs.
//
// The replicas are real, and the tabs follow the web app's rules (package pagerules). Between them is a model of
// realnet in which every handshake, frame, step and save waits for a CPU and then occupies it. This reproduces feedback
// loops: reconnecting tabs can delay a heartbeat, and a slow response can make more tabs reconnect.
//
//	costs.go, scheduler.go   the cost of work, and where it queues
//	server.go, loop.go       a replica with its disk and links
//	gateway.go, beats.go     the server side of the tabs' connections
//	page*.go, team.go        the tabs and their users' activity
//	generate.go, faults.go   the injected faults
//	check.go, limits.go      the properties that must hold despite the faults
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

// Host is the world that lends a cluster its time, and takes its findings.
type Host struct {
	Now      func() time.Duration
	After    func(d time.Duration, name string, who uint64, do func())
	RunUntil func(limit time.Duration, done func() bool) bool
	Fail     func(checker, format string, args ...any)
	Looked   func(checker string)
	Struck   func(plan.Fault)
	Tape     *tape.Tape // nil: nobody records
	Stats    *result.Stats
}

// Cluster is the servers and pages of one plan.
type Cluster struct {
	host    Host
	plan    *plan.Plan
	servers []*server
	pages   []*page
	rooms   []*room
	phase   phase
	lastID  uint64          // of connections and calls
	log     []entry         // by index, as the last leader wrote it
	founded []replica.Reply // answers to the founder, not read yet
	checker checker
	story   []string
}

type phase uint8

const (
	founding phase = iota // people sign up and connect, and nothing costs time
	working
	ending // nobody writes any more
)

// Purposes of random values.
const (
	forServers plan.Purpose = 100 + iota
	forPages
	forHabits
	forPlans
)

// New makes the cluster of a plan that has a Load.
func New(p *plan.Plan, host Host) *Cluster {
	c := &Cluster{host: host, plan: p, lastID: uint64(founderConn)}
	c.checker.Cluster = c
	for _, id := range p.VoterIDs() {
		c.servers = append(c.servers, newServer(c, id))
	}
	for i := range p.Load.Pages {
		c.pages = append(c.pages, newPage(c, i))
	}
	return c
}

// Run founds the cluster, and lets people work until the plan's faults are over and all pages are back.
func (c *Cluster) Run() {
	if busy := utilization(c.plan); busy > mostUtilization {
		c.host.Fail("budget", "the slowest survivor would be %d %% busy, and recovery is demanded only up to %d %%: "+
			"give the plan fewer pages or messages, or faster servers", busy, mostUtilization)
		return
	}
	if !c.found() {
		c.fail("the pages are not online after %v, though nothing costs time yet", plan.LoadBegins)
		return
	}
	c.phase = working
	c.startHabits()
	c.scheduleFaults()
	c.checker.watch()
	c.host.RunUntil(time.Hour, func() bool { return c.checker.done })
}

// State describes each server in a line.
func (c *Cluster) State() (lines []string) {
	for _, s := range c.servers {
		lines = append(lines, s.String())
	}
	return lines
}

// Story lists the faults, the elections and the returns so far.
func (c *Cluster) Story() []string { return slices.Clone(c.story) }

func (c *Cluster) now() time.Duration { return c.host.Now() }

func (c *Cluster) newID() uint64 {
	c.lastID++
	return c.lastID
}

func (c *Cluster) roll(purpose plan.Purpose, actor int) *plan.Roll {
	return plan.Dice(c.plan.Seed).Roll(purpose, uint64(actor))
}

func (c *Cluster) say(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	c.story = append(c.story, fmt.Sprintf("at %v: %s", c.now().Round(time.Millisecond), text))
	c.host.Tape.Tell(tape.Fact{Kind: tape.FactNote, Text: text})
}

// leader is the server that leads the newest term, or nil.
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

// stream is one direction of a connection.
type stream struct{ last time.Duration }

// delay returns how long something takes that is sent now. It arrives after all that was sent before.
func (s *stream) delay(now, latency time.Duration) time.Duration {
	s.last = max(s.last+1, now+latency)
	return s.last - now
}

// alarm rings at the earliest time that it was set to. Its owner then looks what is due, and sets it again.
type alarm struct{ at time.Duration }

// set says whether a new event is needed for the alarm to ring by that time.
func (a *alarm) set(now, at time.Duration) bool {
	if at > now+time.Hour || (a.at != 0 && a.at <= at) {
		return false
	}
	a.at = at
	return true
}

// rings says whether the event for that time still counts.
func (a *alarm) rings(at time.Duration) bool {
	if a.at != at {
		return false
	}
	a.at = 0
	return true
}
