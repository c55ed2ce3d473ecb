package crowd

import (
	"cmp"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/chatmodel"
)

// A job is work that servers do in many stages, such as a sweep or an upload. A stage takes a millisecond or so, and a
// command seldom falls into one by chance. So the world holds a stage back, and the crowd interferes meanwhile.
// jobs_list.go has the jobs.

// Work is a set of kinds of stages.
type Work uint8

// The kinds of stages.
const (
	Reads     Work = 1 << iota // of the store and the search index
	Purges                     // of a disk
	Copies                     // of files, and the reports about them
	Pushes                     // requests to push services, and readings of the wall clock
	Snapshots                  // from the export to the installation
	Passwords                  // checks and hashes
	Forwards                   // what a follower passes on to the leader
)

// JobCluster is what the crowd needs of a world to interfere with its jobs.
type JobCluster interface {
	Cluster

	// Begin names the next job, and returns its random values.
	Begin(name string) (upTo func(n int) int)
	// Watch lets the stage go on that is held back, if there is one, and will hold back a later one of these kinds.
	Watch(Work)
	// Held waits until a stage is held back, and says whether that has happened in time.
	Held(within time.Duration) bool
	// Propose is a Commit that waits only until the leader has appended an entry.
	Propose(orders []Order, server int, queries []Order)
	// DelayCommits ends the stage, and lets the leader go on for so long without a commit. So it decides without the
	// last commands.
	DelayCommits(time.Duration)
	// Disrupt makes the stage fail, restarts a server, or cuts the stage's server off while the others do something.
	Disrupt(meanwhile func())
	// Finish demands that all work ends that has begun, although load is called again and again. That may be nil.
	Finish(load func())

	// Identifier draws from the pool that all callers share.
	Identifier() uint64
	// Subscription is one that other devices may have, too.
	Subscription() chat.Subscribe

	// The others begin something, and do not wait for its end.
	Upload(by chat.DeviceID)
	Download(by chat.DeviceID, file chat.FileID)
	Post(replica.Post)
	Import(sameAgain bool)
	OrderCertificate()
	ReplaceLeader()
	ReplaceServer()
	// LeaveBehind stops a follower while the others do something. It may then need one snapshot until the
	// job is finished.
	LeaveBehind(meanwhile func())
}

// job says how one kind begins, and what may get in its way.
type job struct {
	name     string
	work     Work
	prepare  move          // makes data for the job; may be nil
	start    move          // also comes again in the middle, for the same target and for another
	settings []move        // change what governs the job
	others   []move        // change what it works on
	rival    move          // changes what the leader's next entry for it is about; may be nil
	pause    time.Duration // the longest between two stages, if that is more than a moment
}

// target is whom and what a job is about. The room is never nil.
type target struct {
	person string
	room   *chatmodel.Conversation
}

// move adds commands about a target to the round.
type move func(*team, target)

// team is a crowd that interferes with jobs.
type team struct {
	*crowd
	cluster JobCluster
	rooms   [2]*chatmodel.Conversation // of the present job
	nth     int                        // the number of the present job, from 0
	filled  int                        // how many jobs had begun when a room was last made long
}

// Jobs returns how many kinds of jobs there are.
func Jobs() int { return len(jobs()) }

// RunJobs has a new cluster do the jobs of these kinds, one after the other.
func RunJobs(cluster JobCluster, model *chatmodel.Model, kinds []int) {
	c := &team{cluster: cluster, crowd: &crowd{cluster: cluster, model: model, names: []string{"u0", "u1", "u2", "u3"},
		conversational: true, erasing: true, feeds: map[string]*feed{}}}
	for ; c.nth < len(kinds) && !cluster.Over(); c.nth++ {
		j := jobs()[kinds[c.nth]]
		level := chat.NewestLevel
		if j.name == upgradeJob {
			level = chat.Teams - 1
		}
		c.upTo = cluster.Begin(j.name)
		c.turn(j.name, 0)
		if model.Level() < level {
			c.require(level)
			cluster.Wait(func() bool { return model.Level() == level })
		}
		c.run(&j)
	}
}

// interferences is how many stages of a job the crowd meets.
const interferences = 16

func (c *team) run(j *job) {
	c.resetSettings()
	c.rooms = [2]*chatmodel.Conversation{}
	t, ok := c.start(j)
	if ok && j.rival != nil {
		c.race(j, t)
	}
	for i := 0; ok && i < interferences && !c.cluster.Over(); i++ {
		if !c.turn(j.name, 1+i) {
			continue
		}
		// it may wait for a timer
		if c.cluster.Held(cmp.Or(j.pause, 100*time.Millisecond)/time.Duration(pick(c.crowd, 1, 1, 4))) || c.oneIn(3) {
			c.interfere(j, t)
		} else {
			t, ok = c.start(j)
		}
	}
	c.turn(j.name, 1+interferences)
	c.cluster.Watch(0)
	// Load could hide a job that nothing wakes, so half of the jobs end without.
	if ok && (c.oneIn(2) || j.work&Snapshots != 0) {
		c.cluster.Finish(func() { c.load(j, t) })
	} else {
		c.cluster.Finish(nil)
	}
	c.endRetentions()
}

// start begins a job for a new target. It says false if the settings allow no rooms.
func (c *team) start(j *job) (t target, ok bool) {
	c.cluster.Watch(0)
	if c.oneIn(2) {
		c.resetSettings()
	}
	c.enterAll()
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
		c.commit()
	}
	c.cluster.Watch(j.work)
	j.start(c, t)
	c.propose()
	return t, true
}

func (c *team) someTarget() target {
	return target{pick(c.crowd, c.names[1:]...), pick(c.crowd, c.rooms[:]...)}
}

func (c *team) propose() {
	c.cluster.Propose(c.orders, c.upTo(12), c.queries)
	c.orders = nil
	c.queries = nil
}

// interfere makes a few moves, and lets the stage end. The last move is applied before that, or its entry comes just
// before or just behind what the job proposes next.
func (c *team) interfere(j *job, t target) {
	if c.oneIn(4) {
		c.cluster.Disrupt(func() {
			c.someMove(j, t)
			c.fillLog(t)
		})
	}
	for range pick(c.crowd, 0, 0, 1, 2) {
		c.someMove(j, t)
		c.commit()
	}
	c.someMove(j, t)
	switch c.upTo(6) {
	case 0:
	case 1, 2:
		pick(c.crowd, j.others...)(c, t)
		c.propose()
		if !c.oneIn(4) {
			c.cluster.DelayCommits(cmp.Or(j.pause, 20*time.Millisecond))
		}
	case 3, 4: // so that the jobs get ahead which the moves have begun
		c.commit()
		c.cluster.Wait(func() bool { return false })
	default:
		c.commit()
	}
	c.cluster.Watch(j.work)
	c.commit()
}

// race keeps the rival's commands uncommitted through the first steps of a job. So the leader decides each step without
// them, and its entry is applied behind them.
func (c *team) race(j *job, t target) {
	pause := cmp.Or(j.pause, 20*time.Millisecond)
	for range pick(c.crowd, 0, 4, 8) {
		if !c.cluster.Held(pause) {
			j.start(c, c.someTarget())
			c.commit()
		}
		j.rival(c, t)
		c.propose()
		c.cluster.DelayCommits(pause)
		c.cluster.Watch(j.work)
		c.commit()
	}
}

// someMove mostly makes one of the job's own moves. Now and then it makes any, in case the job's lists
// lack one that matters.
func (c *team) someMove(j *job, t target) {
	if c.oneIn(12) {
		j = new(pick(c.crowd, jobs()...))
	}
	switch n := c.upTo(20); {
	case n < 3:
		j.start(c, t)
	case n < 6:
		j.start(c, c.someTarget())
	case n < 12:
		pick(c.crowd, j.settings...)(c, t)
	case n < 13:
		c.resetSettings()
	case n < 19:
		pick(c.crowd, j.others...)(c, t)
	default:
		pick(c.crowd, c.move, c.converse, c.erase)(t.person)
	}
}

// fillLog commits more entries than a leader with the shortest log keeps for a follower.
func (c *team) fillLog(target) {
	for range 2 {
		for _, name := range c.names {
			c.do(name, chat.Void{})
		}
	}
	c.commit()
}

// load is one round of what gives a job more to do.
func (c *team) load(j *job, t target) {
	c.write(t)
	c.revise(t)
	if j.work&Copies != 0 && c.oneIn(2) {
		c.upload(t)
	}
	if j.work&Pushes != 0 {
		c.alert(t)
	}
	if j.work&Snapshots != 0 {
		c.fillLog(t)
	}
	c.commit()
}
