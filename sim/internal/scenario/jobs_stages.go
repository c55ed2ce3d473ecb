package scenario

import (
	"fmt"
	"time"

	"parley/core/raft"
	"parley/core/replica"
	"parley/sim/internal/chatfuzz"
	"parley/sim/internal/cluster"
	"parley/sim/internal/describe"
	"parley/sim/internal/service"
	"parley/sim/internal/tape"
	"parley/sim/internal/timing"
	"parley/sim/plan"
)

// stages holds back one stage of a background job at a time, as a slow disk, service or link would. A stage is an I/O
// operation that a server performs for its replica, or the delivery of its result.
type stages struct {
	watched   chatfuzz.JobStageSet
	held      *stage
	heldCount map[string]int // how often each kind was held in this job; never iterated
}

type stage struct {
	work   chatfuzz.JobStageSet
	kind   string
	text   string // the description for failure reports
	resume func()
	fail   func() // ends the stage with a failure instead; may be nil

	server *cluster.Server
	life   int
}

func (st *stage) failInstead() {
	st.resume = st.fail
	st.text += ", which fails instead"
}

// mayHold reports whether the next stage of this kind of work may be held back.
func (c *JobCluster) mayHold(work chatfuzz.JobStageSet) bool {
	return c.held == nil && c.watched&work != 0
}

// holdOrResume either holds a stage back or lets it continue. It prefers kinds that have rarely been held, so that
// frequent kinds don't dominate.
func (c *JobCluster) holdOrResume(s *cluster.Server, st stage) {
	if c.r.UpTo(3+3*c.heldCount[st.kind]) > 1 {
		st.resume()
		return
	}
	c.heldCount[st.kind]++
	c.held = &st
	st.server = s
	st.life = s.Life
	c.w.Mark(stageHeld, s.Name)
	c.w.Say(tape.Node(s.ID), "%s %s", tape.Delayed, st.text)
}

// intercept lets c delay the servers' inputs, reads, exports and file jobs.
func (c *JobCluster) intercept() {
	c.w.Overrides.Interceptor = c
	c.w.Files.BeginJobStep = c.beginFileStep
}

func (c *JobCluster) stopIntercepting() {
	c.w.Overrides.Interceptor = nil
	c.w.Files.BeginJobStep = nil
}

// BeginRead implements cluster.Interceptor.
func (c *JobCluster) BeginRead(s *cluster.Server, read func()) {
	c.atStage(s, chatfuzz.Reads, "a read of the store", read)
}

// BeginExport implements cluster.Interceptor.
func (c *JobCluster) BeginExport(s *cluster.Server, export func()) {
	c.atStage(s, chatfuzz.Snapshots, "an export", export)
}

// atStage calls do, either now or after the simulated users have interfered with this stage.
func (c *JobCluster) atStage(s *cluster.Server, work chatfuzz.JobStageSet, kind string, do func()) {
	if c.mayHold(work) {
		c.holdOrResume(s, stage{work: work, kind: kind, text: kind, resume: do})
	} else {
		do()
	}
}

// beginFileStep is like atStage, for the start or end of a file job. A bucket's response can also be lost.
func (c *JobCluster) beginFileStep(j *service.FileJob, part string, do func()) {
	if !c.mayHold(chatfuzz.Copies) {
		do()
		return
	}
	st := stage{work: chatfuzz.Copies, kind: fmt.Sprint(part, j.Kind),
		text: "the " + part + " of the job to " + describe.FileJob(&j.FileJob), resume: do}
	// A pull has already written its copy when it ends.
	if j.Bucket != "" && (j.Kind != replica.PullFile || part != "end") {
		st.fail = func() { j.End(replica.FileFailed, "the bucket does not answer") }
	}
	c.holdOrResume(j.Server(), st)
}

// stageOf returns the stage that an input represents. Its work field is zero if the input isn't a stage.
func (c *JobCluster) stageOf(s *cluster.Server, input replica.Input) (st stage) {
	switch in := input.(type) {
	case replica.Fetched, replica.Matched:
		st.work = chatfuzz.Reads
	case replica.Verified, replica.Hashed:
		st.work = chatfuzz.Passwords
	case replica.Exported:
		st.work = chatfuzz.Snapshots
		st.fail = func() {
			s.DropExport(in.ID) // like the real store, which removes the file
			s.Step(replica.Exported{ID: in.ID, Failed: true})
		}
	case replica.Loaded:
		st.work = chatfuzz.Snapshots
		st.fail = func() { s.Step(replica.Loaded{Load: in.Load, Failed: true}) }
	case replica.Staged:
		st.work = chatfuzz.Snapshots
		st.fail = func() { s.Step(replica.Staged{Snapshot: in.Snapshot, Bad: true}) }
	case replica.Stored:
		if staged, size := s.Machine.Arriving(); size > 0 && staged == size {
			st.work = chatfuzz.Snapshots
		}
	case replica.ClockRead:
		st.work = chatfuzz.Pushes
	case replica.NotificationDone:
		in.Outcome = replica.Failed
		in.Why = "500"
		if in.ID%2 == 0 {
			in.Outcome = replica.Gone
			in.Why = "410"
		}
		st.work = chatfuzz.Pushes
		st.fail = func() { s.Step(in) }
	case replica.Purged:
		in.Why = "the database is busy"
		st.work = chatfuzz.Purges
		st.fail = func() { s.Step(in) }
	case replica.Calls:
		if q, ok := in.List[0].Query.(replica.ImportMessages); ok {
			st.work = chatfuzz.Forwards
			st.kind = fmt.Sprint(q.List[0].Seq)
		}
	case replica.Peer:
		switch m := in.Message; {
		case m.Files != nil && len(m.Files.Holds)+len(m.Files.Put)+len(m.Files.Lacks) > 0 && s.LeaderTerm() != 0:
			st.work = chatfuzz.Copies
			st.kind = fmt.Sprint(len(m.Files.Put) > 0)
			st.text = "a report of files" + describe.PacketDetails(m)
		case m.Reserve != nil, m.Relay != nil, m.Operator != nil:
			st.work = chatfuzz.Forwards
			st.kind = fmt.Sprint(m.Reserve != nil, m.Relay != nil)
			st.text = "what a follower passes on"
		}
	}
	return st
}

// Deliver passes an input to a server, unless it is a stage that gets held back.
func (c *JobCluster) Deliver(s *cluster.Server, in replica.Input) {
	if c.held != nil { // the held stage may delay calls on any server
		s.MarkImpaired(timing.Heartbeat)
	}
	st := c.stageOf(s, in)
	if !c.mayHold(st.work) {
		s.Step(in)
		return
	}
	st.kind = fmt.Sprintf("%T %s", in, st.kind)
	st.text += describe.Input(in)
	st.resume = func() { s.Step(in) }
	c.holdOrResume(s, st)
}

// Watch selects the work whose stages may be held. It releases the currently held stage, unless that server has
// crashed.
func (c *JobCluster) Watch(work chatfuzz.JobStageSet) {
	st := c.held
	c.watched = work
	c.held = nil
	if st != nil && st.server.Life == st.life {
		st.server.Later(0, "stage-ends", func() {
			c.w.Say(tape.Node(st.server.ID), "%s %s", tape.Resumed, st.text)
			st.resume()
		})
		c.w.Run(c.w.Now())
	}
}

// Held waits for a stage to be held back, and reports whether one was.
func (c *JobCluster) Held(within time.Duration) bool {
	return c.w.RunUntil(within, func() bool { return c.held != nil })
}

// DelayCommits stalls the followers' disks, unless a catch-up is being measured.
func (c *JobCluster) DelayCommits(d time.Duration) {
	if c.laggard != nil {
		return
	}
	for _, s := range c.w.Standing() {
		if s.LeaderTerm() == 0 {
			s.Stall(plan.Fault{For: plan.Span(d)})
		}
	}
	c.Watch(0)
	c.w.Run(c.w.Now() + d)
}

// Disrupt fails the held stage, restarts the leader or isolates the stage's server. It does nothing while a catch-up is
// being measured.
func (c *JobCluster) Disrupt(meanwhile func()) {
	switch st := c.held; {
	case st == nil || c.laggard != nil:
	case st.fail != nil && c.r.UpTo(2) == 0:
		c.w.Mark(stageFailed, st.server.Name)
		st.failInstead()
	case c.w.Operators.DescribeUnfinishedChange() != "" || st.work == chatfuzz.Snapshots: // the remaining servers might not be a majority
	case c.r.UpTo(3) == 0:
		c.ReplaceLeader()
	case c.w.CanFailOver() && st.server.Member():
		c.cutOff(st.server, meanwhile)
	}
}

// cutOff isolates a server until it needs a snapshot. If it was the leader, leadership is usually transferred back to
// it.
func (c *JobCluster) cutOff(s *cluster.Server, meanwhile func()) {
	w := c.w
	led := s.LeaderTerm() != 0
	installed := len(s.InstalledSnapshots())
	cut := func(off bool) { setCut(w, []*cluster.Server{s}, w.Servers, off) }
	w.RecordScenarioStep("n%d is cut off for a while", s.ID)
	cut(true)
	w.RunUntil(time.Minute, func() bool { return w.HasNewLeader(s) })
	meanwhile()
	w.Run(w.Now() + timing.Heartbeat)
	cut(false)
	goal := raft.Index(len(w.Checks.Log))
	w.RunUntil(time.Second, func() bool { return s.Status.Applied >= goal })
	w.MarkIf(len(s.InstalledSnapshots()) > installed, snapshotInStage, s.Name)
	if led && c.r.UpTo(3) > 0 {
		w.Run(w.Now() + timing.Heartbeat)
		if lead := c.leader(); lead != nil {
			lead.CallNow(replica.Call{Query: replica.Change{Kind: replica.Lead, IDs: []raft.ID{s.ID}}})
			w.RunUntil(timing.ElectionBase, func() bool { return w.HasNewLeader(lead) })
		}
	}
}
