package world

import (
	"slices"
	"time"

	"parley/core/raft"
	"parley/core/replica"
	"parley/sim/internal/timing"
	"parley/sim/plan"
)

// A restart while other servers are silent must pause writes only as long as docs/reference/failures.md says, and a
// shorter pause must not cost a rollback its protection. The waits involved outlast the faults of a plan, so some runs
// end with these scenarios, on a plain network and with production's limits. Only the minute of silence is shortened.

const (
	restartSkippedWait   plan.Mark = "restart skips the wait for a long-absent voter"
	restartKeptWait      plan.Mark = "restart waits for a silent server"
	restartWithLearner   plan.Mark = "restart is timed in a cluster with a learner"
	rollbackAfterAbsence plan.Mark = "rollback of commits made with a voter that seemed absent"
)

const (
	absentAfter = 2 * time.Second             // replica.Config.AbsentAfter
	longSilence = absentAfter + 3*time.Second // replaces the documented minute
	quickResume = 3 * time.Second
	slowResume  = replica.DefaultSurveyWait + quickResume
)

// TimedRestarts returns the feature that restarts servers while others are silent.
func TimedRestarts() Feature {
	return Feature{
		Name:  "timed restarts",
		Marks: []plan.Mark{restartSkippedWait, restartKeptWait, restartWithLearner, rollbackAfterAbsence},
		Epilogue: &Epilogue{
			// Jobs run on a new cluster, which the plan does not describe.
			Due: func(w *World) bool { return w.Plan.Restarts && len(w.JobsDue()) == 0 },
			Run: (*World).timeRestarts,
		},
	}
}

func (w *World) timeRestarts() {
	if slices.ContainsFunc(w.members(), w.atlas.damaged) {
		return
	}
	saved := w.Plan
	defer func() { w.Plan = saved }()
	w.Plan.Network = plan.ReliableNetwork()
	w.Plan.Network.Streams = true
	w.Plan.Knobs = plainReplicaKnobs(&saved.Knobs)
	w.Plan.Knobs.SurveyWait = plan.Span(replica.DefaultSurveyWait)
	w.absentAfter = absentAfter
	w.restartAll()
	if !w.waitUntilCaughtUp() || len(w.Checks.Ledger.SignedInDevices(0)) == 0 { // no device can write
		return
	}
	w.addLearner()
	r := w.Roll("timed restarts", 0)
	if w.waitUntilCaughtUp() {
		w.restartDuringSilence(r)
	}
	if w.waitUntilCaughtUp() && len(w.Checks.Members().Voters)%2 == 1 && w.canFailOver() {
		w.rollBackAfterSilence(r)
	}
	if w.waitUntilCaughtUp() && !slices.ContainsFunc(w.members(), w.atlas.damaged) {
		w.swapStoppedServers(r)
	}
}

// addLearner adds a server if the plan has a machine for it. An odd number of voters leaves it without a vote.
func (w *World) addLearner() {
	c := w.Checks.Members()
	hasRoom := len(c.Servers) < raft.MaxServers && int(c.Next) <= len(w.Servers)
	if !w.operators.active || !hasRoom || len(c.Servers)%2 == 0 || !w.waitUntilCaughtUp() {
		return
	}
	w.operators.timed = true
	defer func() { w.operators.timed = false }()
	w.inviteSpareServers(plan.Fault{ID: 1 << 21, For: plan.Span(maxChangeDuration)}, 0, 1)
	if !w.runUntil(time.Minute, func() bool { return w.unfinishedChange() == "" }) {
		w.fail("liveness", "a learner has not joined after a minute without faults: %s", w.unfinishedChange())
	}
}

// restartDuringSilence silences the largest minority of the voters, the learners or both. It then restarts two voters,
// one after the other, and finally checks that the silent servers count again as soon as they return.
func (w *World) restartDuringSilence(r *plan.Roll) {
	members := w.Checks.Members()
	voters := shuffled(r, w.voting(w.members()))
	learners := slices.DeleteFunc(slices.Clone(w.members()), func(s *Server) bool { return members.Votes(s.ID) })
	minority := (len(voters) - 1) / 2
	if len(learners) > 0 && r.UpTo(3) == 0 {
		minority = 0
	}
	silent := slices.Clone(voters[:minority])
	if minority == 0 || r.UpTo(2) == 0 {
		silent = append(silent, learners...)
	}
	if len(silent) == 0 {
		return
	}
	running := voters[minority:]
	mayHoldCommits := len(voters) == 2*minority+1 // the silent servers form a quorum with the restarted one
	silence := longSilence
	if r.UpTo(4) == 0 {
		silence = time.Second
	}
	limit := quickResume
	if mayHoldCommits && (silence < longSilence || len(voters) == 1) {
		limit = slowResume
	}
	w.announce("%v fall silent for %v, and then others restart", idsOf(silent), silence)
	w.redial()
	w.setCut(silent, w.Servers, true)
	w.run(w.now + silence)
	for range 2 {
		s := running[r.UpTo(len(running))]
		took := w.timeRestart(s, r.Between(0, 5*time.Second), limit)
		w.MarkIf(mayHoldCommits && took < quickResume, restartSkippedWait, s.Name)
		w.MarkIf(took > quickResume, restartKeptWait, s.Name)
		w.MarkIf(len(learners) > 0, restartWithLearner, s.Name)
		w.run(w.now + quickResume)
	}
	w.pardon()
	if w.waitUntilCaughtUp() && minority > 0 {
		w.run(w.now + time.Second)
		w.announce("%v fall silent instead", idsOf(running[:minority]))
		w.setCut(running[:minority], w.Servers, true)
		w.requireCommit(quickResume, "a voter that had returned a second earlier was needed")
		w.pardon()
	}
}

// timeRestart returns how long writes pause after a server starts again.
func (w *World) timeRestart(s *Server, down, limit time.Duration) time.Duration {
	w.announce("n%d restarts after %v", s.ID, down)
	s.crash()
	w.run(w.now + down)
	s.start()
	took := w.requireCommit(limit, "a restart while another server was silent")
	for _, o := range w.members() {
		if took <= quickResume || !o.Up || !w.open(s.ID, o.ID) {
			continue
		}
		if o.clock.local(w.now)-o.Machine.LastRestartWait() > quickResume {
			w.fail("liveness", "unexplained pause after a restart: n%d was not told that n%d was waiting", o.ID, s.ID)
		}
	}
	return took
}

// rollBackAfterSilence makes half of the other voters seem absent to the rest, which are then cut off themselves. The
// victim tries to commit with the first half, and is rolled back while that half is briefly silent. The checkers
// require that no commit is lost.
func (w *World) rollBackAfterSilence(r *plan.Roll) {
	voters := shuffled(r, w.voting(w.members()))
	victim := voters[0]
	absent := voters[1 : 1+len(voters)/2]
	holders := voters[1+len(voters)/2:]
	learners := slices.DeleteFunc(slices.Clone(w.members()), func(s *Server) bool { return slices.Contains(voters, s) })
	w.setCut(learners, w.Servers, true) // a learner with the commits would keep the victim from voting
	unreached := w.Servers
	if r.UpTo(2) == 0 {
		unreached = holders
	}
	w.announce("%v can't reach %v, and then n%d is rolled back", idsOf(absent), idsOf(unreached), victim.ID)
	w.redial()
	w.setCut(absent, unreached, true)
	w.run(w.now + longSilence)

	w.setCut(holders, w.Servers, true)
	w.setCut(absent, voters[:1+len(absent)], false)
	w.allowIgnoring(absent, victim)
	if r.UpTo(2) == 0 { // their machines are suspended, so their clocks stop
		for _, s := range holders {
			s.Paused = true
			s.frozenAt = w.now
		}
	}
	w.run(w.now + timing.Heartbeat)
	rollBack := victim.snapshotDisk(true)
	_, committed := w.awaitCommit([]time.Duration{2 * time.Second, slowResume}[r.UpTo(2)])
	if w.failure != nil {
		return
	}
	if w.mayDamage(victim) { // otherwise only the partition heals
		w.MarkIf(committed, rollbackAfterAbsence, victim.Name)
		w.setCut(absent, w.Servers, true)
		// The first half may have pledged to ignore the second, and a victim that halts never releases them.
		w.allowIgnoring(holders, absent...)
		rollBack()
	}
	for _, s := range holders {
		if s.Paused {
			s.resume()
		}
	}
	w.setCut(holders, append(slices.Clone(holders), victim), false)
	w.run(w.now + 5*time.Second)
	w.pardon()
	w.requireCommit(slowResume, "all links were restored after a rollback")
}

// allowIgnoring counts the links from the ignored servers to the pledgers as faulty until a pledge made now expires.
func (w *World) allowIgnoring(ignored []*Server, pledgers ...*Server) {
	for _, from := range ignored {
		for _, to := range pledgers {
			w.link(from.ID, to.ID).trouble(w.now + replica.DefaultSurveyWait + time.Second)
		}
	}
}

// swapStoppedServers stops the largest minority of the voters for a long time, and starts it just after stopping as many
// others. The machines refuse connections meanwhile, so no pledge may delay the returning voters.
func (w *World) swapStoppedServers(r *plan.Roll) {
	voters := shuffled(r, w.voting(w.members()))
	minority := (len(voters) - 1) / 2
	if minority == 0 {
		return
	}
	first := voters[:minority]
	second := voters[minority : 2*minority]
	w.run(w.now + quickResume) // earlier pledges are withdrawn
	w.announce("%v stop for %v, and return when %v stop", idsOf(first), longSilence, idsOf(second))
	for _, s := range first {
		s.crash()
	}
	w.redial()
	w.run(w.now + longSilence)
	for i, s := range second {
		s.crash()
		first[i].start()
	}
	w.requireCommit(quickResume, "stopped servers were swapped")
	for _, s := range second {
		s.start()
	}
	w.waitUntilCaughtUp()
}

func (w *World) requireCommit(limit time.Duration, after string) time.Duration {
	w.Checks.Looked("liveness")
	took, committed := w.awaitCommit(limit)
	if !committed {
		w.fail("liveness", "no write was committed within %v after %s", limit, after)
	}
	return took
}

// awaitCommit sends commands to every running leader until one is committed or limit has passed.
func (w *World) awaitCommit(limit time.Duration) (took time.Duration, committed bool) {
	began := w.now
	before := len(w.Checks.Log)
	for w.failure == nil && w.now-began < limit && !committed {
		for _, s := range w.Servers {
			if open := w.Checks.Ledger.SignedInDevices(0); s.Up && !s.Paused && s.LeaderTerm() != 0 && len(open) > 0 {
				s.sendVoid(open[w.calls%uint64(len(open))], farAhead+w.calls)
			}
		}
		w.run(w.now + 2*timing.Heartbeat)
		committed = slices.ContainsFunc(w.Checks.Log[before:], isVoid)
	}
	return w.now - began, committed
}

// setCut cuts or restores the links between two groups, in both directions.
func (w *World) setCut(some, others []*Server, cut bool) {
	for _, a := range some {
		for _, b := range others {
			w.exiles.cut[a.ID][b.ID] = cut && a != b
			w.exiles.cut[b.ID][a.ID] = cut && a != b
		}
	}
}

func shuffled(r *plan.Roll, list []*Server) []*Server {
	for i := range list {
		j := r.UpTo(i + 1)
		list[i], list[j] = list[j], list[i]
	}
	return list
}

func idsOf(list []*Server) (ids []raft.ID) {
	for _, s := range list {
		ids = append(ids, s.ID)
	}
	return ids
}
