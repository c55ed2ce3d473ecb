package scenario

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/session"
	"parley/sim/internal/chatfuzz"
	"parley/sim/internal/check"
	"parley/sim/internal/client"
	"parley/sim/internal/cluster"
	"parley/sim/internal/fault"
	"parley/sim/internal/service"
	"parley/sim/internal/tape"
	"parley/sim/internal/timing"
	"parley/sim/internal/world"
	"parley/sim/plan"
)

// This file implements an epilogue in which simulated users from package chatfuzz interfere with background jobs.
// It founds a new, small cluster, which is cheap and has every feature regardless of the plan. jobs_stages.go
// delays the individual stages of the jobs.

// JobInterference is a pseudo-fault that adds a job of kind Arg to this epilogue.
const JobInterference plan.FaultKind = "meet-job"

const (
	stageHeld         plan.Mark = "commands meet a stage of a job"
	stageFailed       plan.Mark = "stage fails after commands have met it"
	snapshotInStage   plan.Mark = "snapshot installed in the middle of a stage"
	finishedUnderLoad plan.Mark = "job ends under load"
	catchUpCounted    plan.Mark = "server catches up under load with one snapshot"
)

// JobMarks returns the coverage points of the final simulation phase in which users interfere with background jobs.
func JobMarks() []plan.Mark {
	return []plan.Mark{stageHeld, stageFailed, snapshotInStage, finishedUnderLoad, catchUpCounted}
}

// JobCluster implements most of chatfuzz.JobCluster. Package workload adds the methods that choose requests.
type JobCluster struct {
	*fuzzCluster
	stages
	pendingJobs []plan.Fault // the jobs that have not started

	laggard         *cluster.Server // the server that is catching up, or nil
	snapshotsBefore int             // the number of snapshots that laggard had installed beforehand
}

// JobsDue returns the background jobs that simulated users will interfere with at the end of this run.
func JobsDue(w *world.World) []plan.Fault {
	list := slices.DeleteFunc(slices.Clone(w.Pinned()), func(f plan.Fault) bool { return f.Kind != JobInterference })
	slices.SortFunc(list, func(a, b plan.Fault) int { return cmp.Compare(a.ID, b.ID) })
	return list
}

// RunJobs founds a new cluster, calls work, and checks that no background work is left unfinished.
func RunJobs(w *world.World, work func(*JobCluster)) {
	before := w.Plan
	defer func() { w.Plan = before }()
	w.ShutDown()
	w.RecordScenarioStep(tape.Founded)
	fuzzer := beginFuzzing(w, "jobs")
	defer fuzzer.end()
	jobs := &JobCluster{fuzzCluster: fuzzer, pendingJobs: JobsDue(w)}
	jobs.intercept()
	defer jobs.stopIntercepting()
	w.FoundCluster(jobsPlan(&before, fuzzer.r))
	work(jobs)
	w.AwaitErasure()
	w.Files.AwaitFilePlacement()
	if w.WaitUntilCaughtUp() {
		w.Checks.Settled()
	}
}

// jobsPlan returns the plan for the job cluster. It usually compacts the log immediately, and splits snapshots into
// many chunks. Its operations and faults serve only to enable their features.
func jobsPlan(old *plan.Plan, r *plan.Roll) plan.Plan {
	p := plan.Plan{Seed: old.Seed, Voters: min(3, old.Machines()), Clients: 4, Multi: true, Password: true,
		Knobs: plan.DefaultKnobs(), Network: plan.ReliableNetwork(), Ops: []plan.Op{{Kind: service.DoUpload}, {Kind: plan.DoAlert}},
		Faults: []plan.Fault{{Kind: plan.ReplaceServer}}}
	p.Spares = min(1, old.Machines()-p.Voters)
	p.Network.Streams = true
	p.Knobs.KeepEntries = []int{1, 1, 1, 64}[r.UpTo(4)]
	p.Knobs.SnapshotChunk = 3000
	p.Knobs.PurgeAfter = plan.Span(300 * time.Millisecond)
	p.Knobs.Effects = plan.Span(time.Duration(1+19*r.UpTo(2)) * time.Millisecond)
	p.Knobs.Limits = old.Knobs.Limits
	p.Knobs.Limits.UnsavedEntries = 0 // it depends on DigestEvery
	p.Knobs.Limits.FeedWindow = 0     // the chat fuzzer's readers rarely acknowledge events
	p.Knobs.Sizes = old.Knobs.Sizes
	// Use the default sweep sizes, because the jobs' rooms are long enough to need many steps anyway.
	p.Knobs.Sizes.SweptMessages = 0
	p.Knobs.Sizes.SweptRows = 0
	return p
}

// Begin starts a job. Each job has its own random stream, so that shrinking can remove the others.
func (c *JobCluster) Begin(name string) func(int) int {
	c.w.RecordScenarioStep("commands meet %s", name)
	c.r = c.w.Roll("job", c.pendingJobs[0].ID)
	c.pendingJobs = c.pendingJobs[1:]
	c.heldCount = map[string]int{}
	return c.r.UpTo
}

// Roll returns the current job's random stream.
func (c *JobCluster) Roll() *plan.Roll { return c.r }

// Caller returns a client without a script that sends calls as the given device, which may be zero.
func (c *JobCluster) Caller(id chat.DeviceID) *client.Client {
	return c.w.Pool.NewCaller(session.DeviceID(id), c.token(id))
}

// Propose sends the chat fuzzer's requests, and waits until the leader has appended an entry or responded.
func (c *JobCluster) Propose(requests []chatfuzz.Request, server int, queries []chatfuzz.Request) {
	if lead := c.leader(); lead != nil {
		last := lead.Status.Raft.Last.Index
		calls := c.w.LastCallID()
		c.sendRequests(c.runningServer(server), queries)
		c.sendRequests(lead, requests)
		c.w.RunUntil(timing.Heartbeat, func() bool {
			return lead.Status.Raft.Last.Index > last || !c.hasOpenCalls(lead, calls)
		})
	}
}

// Commit is like Propose, but also waits until the server with the held stage has applied the commands. It times out
// quickly, because the commands may be blocked by that stage.
func (c *JobCluster) Commit(requests []chatfuzz.Request, server int, queries []chatfuzz.Request) {
	w := c.w
	calls := c.w.LastCallID()
	c.Propose(requests, server, queries)
	w.RunUntil(2*timing.Heartbeat, func() bool {
		return !slices.ContainsFunc(w.Servers, func(s *cluster.Server) bool { return c.hasOpenCalls(s, calls) }) &&
			(c.held == nil || int(c.held.server.Status.Applied) == len(w.Checks.Log))
	})
}

// hasOpenCalls reports whether a server has unanswered calls from the simulated users with IDs above after.
func (c *JobCluster) hasOpenCalls(s *cluster.Server, after uint64) bool {
	return slices.ContainsFunc(c.w.Checks.Calls[s.ID], func(open *check.OpenCall) bool {
		return open.Conn == cluster.ClientlessConn && open.ID > after
	})
}

// Download downloads a file. It often destroys one server's copy first, so that the server has to fetch another.
func (c *JobCluster) Download(by chat.DeviceID, id chat.FileID) {
	key := c.w.Model().File(id).Key()
	if s := c.runningServer(c.r.UpTo(12)); c.w.Those(func(o *cluster.Server) bool {
		return o.Up && o.Files.Visible.HasIntact(key)
	}).Size() > 1 {
		c.w.Files.DestroyCopy(s, key, c.r.UpTo(2) == 0)
		c.w.Files.ReportCorruptFile(s, key)
	}
	for range 2 {
		c.Caller(by).Download(c.r, id)
	}
}

// Post sends a post with the idempotency key that the fuzzer chose.
func (c *JobCluster) Post(q replica.Post) { c.Caller(chat.DeviceID{}).PostWithKey(c.r, q) }

// ReplaceLeader restarts the leader.
func (c *JobCluster) ReplaceLeader() {
	if lead := c.leader(); lead != nil {
		c.w.Kill(lead, time.Millisecond)
	}
}

// ReplaceServer replaces a server with the spare. It does nothing if the spare is used or a catch-up is being measured.
func (c *JobCluster) ReplaceServer() {
	if w := c.w; w.Operators.SparesUsed() < w.Plan.Spares && c.laggard == nil && c.watched&chatfuzz.Snapshots != 0 {
		fault.ReplaceServer(w, plan.Fault{On: c.runningServer(c.r.UpTo(12)).Name})
	}
}

// LeaveBehind stops a follower while meanwhile runs, and then counts the snapshots that it needs to catch up.
func (c *JobCluster) LeaveBehind(meanwhile func()) {
	w := c.w
	if !w.WaitUntilCaughtUp() || !w.CanFailOver() {
		return
	}
	c.countSnapshots()
	s := slices.DeleteFunc(w.Standing(), func(s *cluster.Server) bool { return s == w.Leader() })[c.r.UpTo(2)]
	s.Crash()
	meanwhile()
	w.Run(w.Now() + timing.Heartbeat)
	c.laggard = s
	c.snapshotsBefore = len(s.InstalledSnapshots())
	s.Start()
}

// countSnapshots checks that one snapshot is enough to catch up. The leader retains the log after a snapshot, up to a
// size that no run reaches.
func (c *JobCluster) countSnapshots() {
	if s := c.laggard; s != nil {
		c.w.Checks.Looked("liveness")
		list := s.InstalledSnapshots()[c.snapshotsBefore:]
		c.w.MarkIf(len(list) == 1, catchUpCounted, s.Name)
		if len(list) > 1 {
			c.w.Fail("liveness",
				"catching up under load should take one snapshot, but n%d installed %d\nthe first ends at entry %d and the second at entry %d, with no fault in between",
				s.ID, len(list),
				list[0].Index, list[1].Index)
		}
	}
}

// A job must finish within jobRounds rounds of load. That exceeds the longest backoff, which is 13 s for a file.
const (
	jobRound  = 200 * time.Millisecond
	jobRounds = 150
)

// Finish waits for the work started by the entries committed so far. It ignores later work, so it can return while the
// load continues.
func (c *JobCluster) Finish(load func()) {
	w := c.w
	goal := uint64(len(c.w.Checks.Log))
	how := "without load"
	giveUp := w.ThrottleRetries(w.Files.DeclareUnreachableFilesLost)
	for round := 0; !w.Failed(); round++ {
		c.countSnapshots()
		checker, text := describeUnfinishedJob(w, goal)
		if text == "" {
			w.MarkIf(load != nil && round > 0, finishedUnderLoad, "n1")
			break
		}
		giveUp()
		if load != nil {
			how = "under load"
			load()
		}
		w.Run(w.Now() + jobRound)
		if round == jobRounds {
			w.Fail(checker, "%s\nthis is still the case after %v %s", text, jobRounds*jobRound, how)
			break
		}
	}
	c.laggard = nil
}

// describeUnfinishedJob describes any work still pending for the entries up to goal, and names the responsible checker.
// text is empty if nothing is pending.
func describeUnfinishedJob(w *world.World, goal uint64) (checker, text string) {
	for _, s := range w.Standing() {
		if s.Status.Applied < raft.Index(goal) {
			return "liveness", fmt.Sprintf("a server has not caught up: n%d has applied %d of %d entries",
				s.ID, s.Status.Applied, goal)
		}
	}
	if _, running := w.Pool.Imports(); running {
		return "imports", "an import has not finished"
	}
	if text = w.Operators.DescribeUnfinishedChange(); text != "" {
		return "liveness", "a membership change has not finished: " + text
	}
	if text = w.Checks.PendingNotification(goal, "", w.Date()); text != "" {
		return "notifications", service.NotificationOverdue + "\n" + text
	}
	if text = w.Checks.PendingErasure(goal); text != "" {
		return "erasure", text
	}
	return "files", w.Files.DescribeMisplacedFile(goal)
}
