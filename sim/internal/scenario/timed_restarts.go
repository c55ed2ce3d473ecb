package scenario

import (
	"slices"
	"time"

	"parley/core/raft"
	"parley/core/replica"
	"parley/sim/internal/cluster"
	"parley/sim/internal/timing"
	"parley/sim/internal/world"
	"parley/sim/plan"
)

// A restart while other servers are silent may pause writes only as long as docs/reference/failures.md says, and
// skipping that wait must not let a disk rollback go undetected. The waits outlast the faults of a plan, so some runs
// end with these scenarios, on a reliable network and with production's limits. Only the minute after which a silent
// voter counts as absent is shortened.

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
func TimedRestarts() world.Feature {
	return world.Feature{
		Name:  "timed restarts",
		Marks: []plan.Mark{restartSkippedWait, restartKeptWait, restartWithLearner, rollbackAfterAbsence},
		Epilogue: &world.Epilogue{
			// Jobs run on a new cluster, which the plan does not describe.
			Due: func(w *world.World) bool { return w.Plan.Restarts && len(JobsDue(w)) == 0 },
			Run: timeRestarts,
		},
	}
}

func timeRestarts(w *world.World) {
	if slices.ContainsFunc(w.Members(), w.Atlas.Damaged) {
		return
	}
	saved := w.Plan
	defer func() { w.Plan = saved }()
	w.Plan.Network = plan.ReliableNetwork()
	w.Plan.Network.Streams = true
	w.Plan.Knobs = defaultKnobsFrom(&saved.Knobs)
	w.Plan.Knobs.SurveyWait = plan.Span(replica.DefaultSurveyWait)
	w.Overrides.AbsentAfter = absentAfter
	w.RestartAll()
	if !w.WaitUntilCaughtUp() || len(w.Checks.Ledger.SignedInDevices(0)) == 0 { // no device can write
		return
	}
	addLearner(w)
	r := w.Roll("timed restarts", 0)
	if w.WaitUntilCaughtUp() {
		restartDuringSilence(w, r)
	}
	if w.WaitUntilCaughtUp() && len(w.Checks.Members().Voters)%2 == 1 && w.CanFailOver() {
		rollBackAfterSilence(w, r)
	}
	if w.WaitUntilCaughtUp() && !slices.ContainsFunc(w.Members(), w.Atlas.Damaged) {
		swapStoppedServers(w, r)
	}
}

// addLearner adds a server if the plan has a machine for it. An odd number of voters leaves it without a vote.
func addLearner(w *world.World) {
	c := w.Checks.Members()
	hasRoom := len(c.Servers) < raft.MaxServers && int(c.Next) <= len(w.Servers)
	if !w.Operators.Active() || !hasRoom || len(c.Servers)%2 == 0 || !w.WaitUntilCaughtUp() {
		return
	}
	w.Operators.SetTimed(true)
	defer func() { w.Operators.SetTimed(false) }()
	w.Operators.InviteSpareServers(plan.Fault{ID: 1 << 21, For: plan.Span(maxChangeDuration)}, 0, 1)
	if !w.RunUntil(time.Minute, func() bool { return w.Operators.DescribeUnfinishedChange() == "" }) {
		w.Fail("liveness", "a learner has not joined after a minute without faults: %s", w.Operators.DescribeUnfinishedChange())
	}
}

// restartDuringSilence silences the largest minority of the voters, the learners or both. It then restarts two voters,
// one after the other, and finally checks that the silent servers count again as soon as they return.
func restartDuringSilence(w *world.World, r *plan.Roll) {
	members := w.Checks.Members()
	voters := shuffleServers(r, w.Voting(w.Members()))
	learners := slices.DeleteFunc(slices.Clone(w.Members()), func(s *cluster.Server) bool { return members.Votes(s.ID) })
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
	w.RecordScenarioStep("%v fall silent for %v, and then others restart", idsOf(silent), silence)
	w.Redial()
	setCut(w, silent, w.Servers, true)
	w.Run(w.Now() + silence)
	for range 2 {
		s := running[r.UpTo(len(running))]
		took := timeRestart(w, s, r.Between(0, 5*time.Second), limit)
		w.MarkIf(mayHoldCommits && took < quickResume, restartSkippedWait, s.Name)
		w.MarkIf(took > quickResume, restartKeptWait, s.Name)
		w.MarkIf(len(learners) > 0, restartWithLearner, s.Name)
		w.Run(w.Now() + quickResume)
	}
	w.Pardon()
	if w.WaitUntilCaughtUp() && minority > 0 {
		w.Run(w.Now() + time.Second)
		w.RecordScenarioStep("%v fall silent instead", idsOf(running[:minority]))
		setCut(w, running[:minority], w.Servers, true)
		requireCommit(w, quickResume, "a voter that had returned a second earlier was needed")
		w.Pardon()
	}
}

// timeRestart returns how long writes pause after a server starts again.
func timeRestart(w *world.World, s *cluster.Server, down, limit time.Duration) time.Duration {
	w.RecordScenarioStep("n%d restarts after %v", s.ID, down)
	s.Crash()
	w.Run(w.Now() + down)
	s.Start()
	took := requireCommit(w, limit, "a restart while another server was silent")
	for _, o := range w.Members() {
		if took <= quickResume || !o.Up || !w.Open(s.ID, o.ID) {
			continue
		}
		if o.LocalTime()-o.Machine.LastRestartWait() > quickResume {
			w.Fail("liveness", "unexplained pause after a restart: n%d was not told that n%d was waiting", o.ID, s.ID)
		}
	}
	return took
}

// rollBackAfterSilence makes half of the other voters seem absent to the rest, which are then cut off themselves. The
// victim tries to commit with the first half, and is rolled back while that half is briefly silent. The checkers
// require that no commit is lost.
func rollBackAfterSilence(w *world.World, r *plan.Roll) {
	voters := shuffleServers(r, w.Voting(w.Members()))
	victim := voters[0]
	absent := voters[1 : 1+len(voters)/2]
	holders := voters[1+len(voters)/2:]
	learners := slices.DeleteFunc(slices.Clone(w.Members()), func(s *cluster.Server) bool { return slices.Contains(voters, s) })
	setCut(w, learners, w.Servers, true) // a learner with the commits would keep the victim from voting
	unreached := w.Servers
	if r.UpTo(2) == 0 {
		unreached = holders
	}
	w.RecordScenarioStep("%v can't reach %v, and then n%d is rolled back", idsOf(absent), idsOf(unreached), victim.ID)
	w.Redial()
	setCut(w, absent, unreached, true)
	w.Run(w.Now() + longSilence)

	setCut(w, holders, w.Servers, true)
	setCut(w, absent, voters[:1+len(absent)], false)
	allowIgnoring(w, absent, victim)
	if r.UpTo(2) == 0 { // their machines are suspended, so their clocks stop
		for _, s := range holders {
			s.Paused = true
			s.StopMonotonicClock()
		}
	}
	w.Run(w.Now() + timing.Heartbeat)
	rollBack := victim.SnapshotDisk(true)
	_, committed := awaitCommit(w, []time.Duration{2 * time.Second, slowResume}[r.UpTo(2)])
	if w.Failed() {
		return
	}
	if w.MayCorrupt(victim) { // otherwise only the partition heals
		w.MarkIf(committed, rollbackAfterAbsence, victim.Name)
		setCut(w, absent, w.Servers, true)
		// The first half may have pledged to ignore the second, and a victim that halts never releases them.
		allowIgnoring(w, holders, absent...)
		rollBack()
	}
	for _, s := range holders {
		if s.Paused {
			s.Resume()
		}
	}
	setCut(w, holders, append(slices.Clone(holders), victim), false)
	w.Run(w.Now() + 5*time.Second)
	w.Pardon()
	requireCommit(w, slowResume, "all links were restored after a rollback")
}

// allowIgnoring tells the checkers to treat the links from the ignored servers to the pledgers as faulty for a while. A
// pledge is a time-limited promise to ignore absent voters (see core/replica/rejoin_absent_voters.go).
func allowIgnoring(w *world.World, ignored []*cluster.Server, pledgers ...*cluster.Server) {
	for _, from := range ignored {
		for _, to := range pledgers {
			w.Link(from.ID, to.ID).Trouble(w.Now() + replica.DefaultSurveyWait + time.Second)
		}
	}
}

// swapStoppedServers stops the largest minority of the voters for a long time, and starts it just after stopping as
// many others. The machines refuse connections meanwhile, so no pledge may delay the returning voters.
func swapStoppedServers(w *world.World, r *plan.Roll) {
	voters := shuffleServers(r, w.Voting(w.Members()))
	minority := (len(voters) - 1) / 2
	if minority == 0 {
		return
	}
	first := voters[:minority]
	second := voters[minority : 2*minority]
	w.Run(w.Now() + quickResume) // earlier pledges are withdrawn
	w.RecordScenarioStep("%v stop for %v, and return when %v stop", idsOf(first), longSilence, idsOf(second))
	for _, s := range first {
		s.Crash()
	}
	w.Redial()
	w.Run(w.Now() + longSilence)
	for i, s := range second {
		s.Crash()
		first[i].Start()
	}
	requireCommit(w, quickResume, "stopped servers were swapped")
	for _, s := range second {
		s.Start()
	}
	w.WaitUntilCaughtUp()
}

func requireCommit(w *world.World, limit time.Duration, after string) time.Duration {
	w.Checks.Looked("liveness")
	took, committed := awaitCommit(w, limit)
	if !committed {
		w.Fail("liveness", "no write was committed within %v after %s", limit, after)
	}
	return took
}

// awaitCommit sends commands to every running leader until one is committed or limit has passed.
func awaitCommit(w *world.World, limit time.Duration) (took time.Duration, committed bool) {
	began := w.Now()
	before := len(w.Checks.Log)
	for !w.Failed() && w.Now()-began < limit && !committed {
		for _, s := range w.Servers {
			if open := w.Checks.Ledger.SignedInDevices(0); s.Up && !s.Paused && s.LeaderTerm() != 0 && len(open) > 0 {
				s.SendNoOp(open[w.LastCallID()%uint64(len(open))], cluster.HugeNumber+w.LastCallID())
			}
		}
		w.Run(w.Now() + 2*timing.Heartbeat)
		committed = slices.ContainsFunc(w.Checks.Log[before:], cluster.IsNoOpEntry)
	}
	return w.Now() - began, committed
}

// setCut cuts or restores the links between two groups, in both directions.
func setCut(w *world.World, some, others []*cluster.Server, cut bool) {
	for _, a := range some {
		for _, b := range others {
			w.Exiles.SetCut(a.ID, b.ID, cut && a != b)
			w.Exiles.SetCut(b.ID, a.ID, cut && a != b)
		}
	}
}

func shuffleServers(r *plan.Roll, list []*cluster.Server) []*cluster.Server {
	for i := range list {
		j := r.UpTo(i + 1)
		list[i], list[j] = list[j], list[i]
	}
	return list
}

func idsOf(list []*cluster.Server) (ids []raft.ID) {
	for _, s := range list {
		ids = append(ids, s.ID)
	}
	return ids
}
