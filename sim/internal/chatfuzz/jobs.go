package chatfuzz

import (
	"cmp"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/chatmodel"
)

// A job is background work that servers do in many stages, such as a sweep or an upload. A stage takes about a
// millisecond, so a command rarely arrives during one by chance. The simulator therefore pauses a stage while the
// fuzzer interferes. jobs_list.go lists the jobs.

// JobStageSet is a bit set of stage kinds.
type JobStageSet uint8

// The kinds of stages.
const (
	Reads     JobStageSet = 1 << iota // reads of the store and the search index
	Purges                            // disk purges
	Copies                            // file copies, and the reports about them
	Pushes                            // requests to push services, and wall clock reads
	Snapshots                         // snapshot transfers, from export to installation
	Passwords                         // password checks and hashing
	Forwards                          // requests that a follower forwards to the leader
)

// JobCluster is the interface through which the fuzzer interferes with a simulation run's jobs.
type JobCluster interface {
	Cluster

	// Begin starts the named job, and returns its source of random numbers.
	Begin(name string) (upTo func(n int) int)
	// Watch resumes the paused stage, if any, and arranges to pause a later stage of one of these kinds.
	Watch(JobStageSet)
	// Held waits until a stage is paused, and reports whether that happened in time.
	Held(within time.Duration) bool
	// Propose is like Commit, but waits only until the leader has appended an entry.
	Propose(requests []Request, server int, queries []Request)
	// DelayCommits ends the paused stage, and runs the leader for the given time without committing. The leader
	// therefore makes decisions without seeing the last commands.
	DelayCommits(time.Duration)
	// Disrupt makes the paused stage fail, restarts a server, or isolates the stage's server. In the last case, the
	// callback runs while the server is isolated.
	Disrupt(meanwhile func())
	// Finish requires that all started work completes, even though load is called repeatedly. load may be nil.
	Finish(load func())

	// Identifier returns a random value from the pool that all callers share.
	Identifier() uint64
	// Subscription returns a push subscription that other devices may also have.
	Subscription() chat.Subscribe

	// The remaining methods start an operation without waiting for it to finish.
	Upload(by chat.DeviceID)
	Download(by chat.DeviceID, file chat.FileID)
	Post(replica.Post)
	Import(sameAgain bool)
	OrderCertificate()
	ReplaceLeader()
	ReplaceServer()
	// LeaveBehind stops a follower, and runs the callback while it is down. The follower is then allowed one snapshot
	// transfer before the job finishes.
	LeaveBehind(meanwhile func())
}

// jobSpec describes how to start one kind of job, and which moves can interfere with it.
type jobSpec struct {
	name         string
	stages       JobStageSet
	prepare      jobMove   // creates data for the job; may be nil
	start        jobMove   // starts the job; also repeated while it runs, for the same or another target
	settingMoves []jobMove // moves that change the job's settings
	dataMoves    []jobMove // moves that change the job's data
	// racingMove changes the data on which the job's next log entry depends. It may be nil.
	racingMove  jobMove
	maxStageGap time.Duration // the longest gap between two stages, if it is significant
}

// jobTarget is the user and room that a job works on. The room is never nil.
type jobTarget struct {
	user string
	room *chatmodel.Conversation
}

// jobMove adds commands about a job's user and room to the current round.
type jobMove func(*jobFuzzer, jobTarget)

// jobFuzzer is a fuzzer that interferes with background jobs.
type jobFuzzer struct {
	*fuzzer
	cluster       JobCluster
	rooms         [2]*chatmodel.Conversation // the current job's rooms
	jobIndex      int                        // 0-based index of the current job
	lastFilledJob int                        // jobIndex+1 when fillRooms last made a room long
}

// JobKindCount returns how many kinds of jobs there are.
func JobKindCount() int { return len(jobs()) }

// RunJobs runs jobs of the given kinds on a new cluster, one after another.
func RunJobs(cluster JobCluster, model *chatmodel.Model, kinds []int) {
	c := &jobFuzzer{cluster: cluster, fuzzer: &fuzzer{cluster: cluster, model: model,
		names: []string{"u0", "u1", "u2", "u3"}, fuzzesThreads: true, fuzzesErasure: true, feeds: map[string]*feed{}}}
	for ; c.jobIndex < len(kinds) && !cluster.Failed(); c.jobIndex++ {
		j := jobs()[kinds[c.jobIndex]]
		level := chat.NewestLevel
		if j.name == upgradeJob {
			level = chat.NewestLevel - 1
		}
		c.randIntn = cluster.Begin(j.name)
		c.beginSegment(j.name, 0)
		if model.Level() < level {
			c.requireLevel(level)
			cluster.Wait(func() bool { return model.Level() == level })
		}
		c.run(&j)
	}
}

// interferencesPerJob is the number of times that the fuzzer tries to interfere with each job.
const interferencesPerJob = 16

func (c *jobFuzzer) run(j *jobSpec) {
	c.resetSettings()
	c.rooms = [2]*chatmodel.Conversation{}
	t, ok := c.start(j)
	if ok && j.racingMove != nil {
		c.raceWithJob(j, t)
	}
	for i := 0; ok && i < interferencesPerJob && !c.cluster.Failed(); i++ {
		if !c.beginSegment(j.name, 1+i) {
			continue
		}
		// The job may be waiting for a timer.
		if c.cluster.Held(cmp.Or(j.maxStageGap, 100*time.Millisecond)/time.Duration(pick(c.fuzzer, 1, 1, 4))) ||
			c.oneIn(3) {
			c.interfere(j, t)
		} else {
			t, ok = c.start(j)
		}
	}
	c.beginSegment(j.name, 1+interferencesPerJob)
	c.cluster.Watch(0)
	// Load could mask a missed wake-up, so half of the jobs finish without it.
	if ok && (c.oneIn(2) || j.stages&Snapshots != 0) {
		c.cluster.Finish(func() { c.addLoad(j, t) })
	} else {
		c.cluster.Finish(nil)
	}
	c.clearRetentions()
}

// start starts a job for a new target. It returns false if the settings don't allow creating the rooms.
func (c *jobFuzzer) start(j *jobSpec) (t jobTarget, ok bool) {
	c.cluster.Watch(0)
	if c.oneIn(2) {
		c.resetSettings()
	}
	c.signInAll()
	for i, v := range c.rooms {
		if v == nil || !v.Active(chatmodel.Now) {
			c.rooms[i] = cmp.Or(c.newRoom(c.names[0], c.oneIn(3), c.names[1:]...), v)
		}
		if c.rooms[i] == nil {
			return t, false
		}
	}
	t = c.someTarget()
	if j.prepare != nil {
		j.prepare(c, t)
		c.commitRound()
	}
	c.cluster.Watch(j.stages)
	j.start(c, t)
	c.propose()
	return t, true
}

func (c *jobFuzzer) someTarget() jobTarget {
	return jobTarget{pick(c.fuzzer, c.names[1:]...), pick(c.fuzzer, c.rooms[:]...)}
}

func (c *jobFuzzer) propose() {
	c.cluster.Propose(c.pendingCommands, c.randIntn(12), c.pendingQueries)
	c.pendingCommands = nil
	c.pendingQueries = nil
}

// interfere sends a few random commands, and then resumes the job's paused stage. The last command is either applied
// first, or its entry lands just before or just after the job's next proposal.
func (c *jobFuzzer) interfere(j *jobSpec, t jobTarget) {
	if c.oneIn(4) {
		c.cluster.Disrupt(func() {
			c.someMove(j, t)
			c.fillLog(t)
		})
	}
	for range pick(c.fuzzer, 0, 0, 1, 2) {
		c.someMove(j, t)
		c.commitRound()
	}
	c.someMove(j, t)
	switch c.randIntn(6) {
	case 0:
	case 1, 2:
		pick(c.fuzzer, j.dataMoves...)(c, t)
		c.propose()
		if !c.oneIn(4) {
			c.cluster.DelayCommits(cmp.Or(j.maxStageGap, 20*time.Millisecond))
		}
	case 3, 4:
		// Let the background jobs that these commands have started make progress.
		c.commitRound()
		c.cluster.Wait(func() bool { return false })
	default:
		c.commitRound()
	}
	c.cluster.Watch(j.stages)
	c.commitRound()
}

// raceWithJob keeps conflicting commands uncommitted during the first steps of a background job. The leader therefore
// decides each step without seeing them, but the step's entry is applied after them.
func (c *jobFuzzer) raceWithJob(j *jobSpec, t jobTarget) {
	pause := cmp.Or(j.maxStageGap, 20*time.Millisecond)
	for range pick(c.fuzzer, 0, 4, 8) {
		if !c.cluster.Held(pause) {
			j.start(c, c.someTarget())
			c.commitRound()
		}
		j.racingMove(c, t)
		c.propose()
		c.cluster.DelayCommits(pause)
		c.cluster.Watch(j.stages)
		c.commitRound()
	}
}

// someMove usually runs one of the actions that are listed as affecting the job. Occasionally it runs any action, in
// case those lists omit one that matters.
func (c *jobFuzzer) someMove(j *jobSpec, t jobTarget) {
	if c.oneIn(12) {
		j = new(pick(c.fuzzer, jobs()...))
	}
	switch n := c.randIntn(20); {
	case n < 3:
		j.start(c, t)
	case n < 6:
		j.start(c, c.someTarget())
	case n < 12:
		pick(c.fuzzer, j.settingMoves...)(c, t)
	case n < 13:
		c.resetSettings()
	case n < 19:
		pick(c.fuzzer, j.dataMoves...)(c, t)
	default:
		pick(c.fuzzer, c.addRandomCommand, c.addThreadCommand, c.addErasureCommand)(t.user)
	}
}

// fillLog commits more entries than a leader with the shortest log retention keeps for a follower.
func (c *jobFuzzer) fillLog(jobTarget) {
	for range 2 {
		for _, name := range c.names {
			c.sendAs(name, chat.Void{})
		}
	}
	c.commitRound()
}

// addLoad commits one round of commands that give a job more work.
func (c *jobFuzzer) addLoad(j *jobSpec, t jobTarget) {
	c.sendMessage(t)
	c.editOrDelete(t)
	if j.stages&Copies != 0 && c.oneIn(2) {
		c.upload(t)
	}
	if j.stages&Pushes != 0 {
		c.sendNotifyingMessages(t)
	}
	if j.stages&Snapshots != 0 {
		c.fillLog(t)
	}
	c.commitRound()
}
