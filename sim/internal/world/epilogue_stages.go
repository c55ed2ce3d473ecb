package world

import (
	"fmt"
	"time"

	"parley/core/raft"
	"parley/core/replica"
	"parley/sim/internal/crowd"
	"parley/sim/internal/describe"
	"parley/sim/internal/tape"
	"parley/sim/internal/timing"
	"parley/sim/plan"
)

// stages holds back one stage of a job at a time, as a slow disk, service or link would. A stage is something that a
// shell does for its replica, or the answer to that.
type stages struct {
	watched crowd.Work
	held    *stage
	times   map[string]int // how often each kind was held in this job; looked up only
}

type stage struct {
	work   crowd.Work
	kind   string
	text   string // for cards
	resume func()
	fail   func() // another way to end it; may be nil

	server *Server
	life   int
}

// watches says that the next stage of a kind may be held back. The cluster may be nil.
func (c *JobCluster) watches(work crowd.Work) bool {
	return c != nil && c.held == nil && c.watched&work != 0
}

// reach holds a stage back, or lets it go on. It prefers the kinds that have had few turns, so frequent ones do not
// crowd out the others.
func (c *JobCluster) reach(s *Server, st stage) {
	if c.r.UpTo(3+3*c.times[st.kind]) > 1 {
		st.resume()
		return
	}
	c.times[st.kind]++
	c.held = &st
	st.server = s
	st.life = s.Life
	c.w.Mark(stageHeld, s.Name)
	c.w.say(tape.Node(s.ID), "%s %s", tape.Delayed, st.text)
}

// atStage does something for a job now, or when the crowd has interfered.
func (s *Server) atStage(work crowd.Work, kind string, do func()) {
	if s.w.jobs.watches(work) {
		s.w.jobs.reach(s, stage{work: work, kind: kind, text: kind, resume: do})
	} else {
		do()
	}
}

// atStage is the same for the beginning or the end of a job about a file. The answer of a bucket can be lost.
func (j *fileJob) atStage(part string, do func()) {
	if !j.s.w.jobs.watches(crowd.Copies) {
		do()
		return
	}
	st := stage{work: crowd.Copies, kind: fmt.Sprint(part, j.Kind),
		text: "the " + part + " of the job to " + describe.FileJob(&j.FileJob), resume: do}
	if j.Bucket != "" && (j.Kind != replica.PullFile || part != "end") { // by its end a pull has written the copy
		st.fail = func() { j.end(replica.FileFailed, "the bucket does not answer") }
	}
	j.s.w.jobs.reach(j.s, st)
}

// stageOf describes an input as a stage. One that is none has no work.
func (c *JobCluster) stageOf(s *Server, input replica.Input) (st stage) {
	switch in := input.(type) {
	case replica.Fetched, replica.Matched:
		st.work = crowd.Reads
	case replica.Verified, replica.Hashed:
		st.work = crowd.Passwords
	case replica.Exported, replica.Loaded, replica.Staged:
		st.work = crowd.Snapshots
	case replica.Stored:
		if staged, size := s.Machine.Arriving(); size > 0 && staged == size {
			st.work = crowd.Snapshots
		}
	case replica.ClockRead:
		st.work = crowd.Pushes
	case replica.NotificationDone:
		in.Outcome = replica.Failed
		in.Why = "500"
		if in.ID%2 == 0 {
			in.Outcome = replica.Gone
			in.Why = "410"
		}
		st.work = crowd.Pushes
		st.fail = func() { s.step(in) }
	case replica.Purged:
		in.Why = "the database is busy"
		st.work = crowd.Purges
		st.fail = func() { s.step(in) }
	case replica.Calls:
		if q, ok := in.List[0].Query.(replica.ImportMessages); ok {
			st.work = crowd.Forwards
			st.kind = fmt.Sprint(q.List[0].Seq)
		}
	case replica.Peer:
		switch m := in.Message; {
		case m.Files != nil && len(m.Files.Holds)+len(m.Files.Put)+len(m.Files.Lacks) > 0 && s.Leads() != 0:
			st.work = crowd.Copies
			st.kind = fmt.Sprint(len(m.Files.Put) > 0)
			st.text = "a report of files" + describe.Remark(m)
		case m.Reserve != nil, m.Relay != nil, m.Operator != nil:
			st.work = crowd.Forwards
			st.kind = fmt.Sprint(m.Reserve != nil, m.Relay != nil)
			st.text = "what a follower passes on"
		}
	}
	return st
}

// take gives a server an input, unless that is a stage to hold back.
func (c *JobCluster) take(s *Server, in replica.Input) {
	if c.held != nil { // calls may wait for it, on any server
		s.trouble(timing.Heartbeat)
	}
	st := c.stageOf(s, in)
	if !c.watches(st.work) {
		s.step(in)
		return
	}
	st.kind = fmt.Sprintf("%T %s", in, st.kind)
	st.text += describe.Input(in)
	st.resume = func() { s.step(in) }
	c.reach(s, st)
}

// Watch ends the stage that is held back, unless its server has died.
func (c *JobCluster) Watch(work crowd.Work) {
	st := c.held
	c.watched = work
	c.held = nil
	if st != nil && st.server.Life == st.life {
		st.server.later(0, "stage-ends", func() {
			c.w.say(tape.Node(st.server.ID), "%s %s", tape.Resumed, st.text)
			st.resume()
		})
		c.w.run(c.w.now)
	}
}

// Held waits for a stage.
func (c *JobCluster) Held(within time.Duration) bool {
	return c.w.runUntil(within, func() bool { return c.held != nil })
}

// DelayCommits stalls the disks of the followers, unless snapshots are counted.
func (c *JobCluster) DelayCommits(d time.Duration) {
	if c.behind != nil {
		return
	}
	for _, s := range c.w.standing() {
		if s.Leads() == 0 {
			s.stall(plan.Fault{For: plan.Span(d)})
		}
	}
	c.Watch(0)
	c.w.run(c.w.now + d)
}

// Disrupt does nothing while snapshots are counted.
func (c *JobCluster) Disrupt(meanwhile func()) {
	switch st := c.held; {
	case st == nil || c.behind != nil:
	case st.fail != nil && c.r.UpTo(2) == 0:
		c.w.Mark(stageFailed, st.server.Name)
		st.resume = st.fail
		st.text += ", which fails instead"
	case c.w.unfinishedChange() != "" || st.work == crowd.Snapshots: // the others may be no majority
	case c.r.UpTo(3) == 0:
		c.ReplaceLeader()
	case c.w.canFailOver() && st.server.member():
		c.cutOff(st.server, meanwhile)
	}
}

// cutOff has a server miss so much that it needs a snapshot. If it has led, it mostly gets the lead back.
func (c *JobCluster) cutOff(s *Server, meanwhile func()) {
	w := c.w
	led := s.Leads() != 0
	installed := len(s.installed)
	cut := func(off bool) {
		w.everyLink(func(l *link) {
			if l.from == s.ID || l.to == s.ID {
				w.exiles.cut[l.from][l.to] = off
			}
		})
	}
	w.announce("n%d is cut off for a while", s.ID)
	cut(true)
	w.runUntil(time.Minute, func() bool { return w.succeeded(s) })
	meanwhile()
	w.run(w.now + timing.Heartbeat)
	cut(false)
	goal := raft.Index(len(w.Checks.Log))
	w.runUntil(time.Second, func() bool { return s.Status.Applied >= goal })
	w.MarkIf(len(s.installed) > installed, snapshotInStage, s.Name)
	if led && c.r.UpTo(3) > 0 {
		w.run(w.now + timing.Heartbeat)
		if lead := c.leader(); lead != nil {
			lead.ask(replica.Call{Query: replica.Change{Kind: replica.Lead, IDs: []raft.ID{s.ID}}})
			w.runUntil(timing.ElectionBase, func() bool { return w.succeeded(lead) })
		}
	}
}
