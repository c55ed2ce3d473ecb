package scenario

import (
	"fmt"
	"slices"
	"time"

	"parley/core/raft"
	"parley/core/replica"
	"parley/sim/internal/check"
	"parley/sim/internal/client"
	"parley/sim/internal/cluster"
	"parley/sim/internal/coverage"
	"parley/sim/internal/fault"
	"parley/sim/internal/timing"
	"parley/sim/internal/world"
	"parley/sim/plan"
)

// TimedMembershipChanges returns the feature that ends a run with a few membership changes, on a reliable network and
// with concurrent writes. There are no other faults, so the "liveness" checker can bound the cost of each change:
//
//   - It causes one election if the leader is removed or transfers leadership, and otherwise none.
//   - Neither writes nor the joint configuration wait for a timer.
//   - It finishes within maxChangeDuration.
func TimedMembershipChanges() world.Feature {
	return world.Feature{
		Name: "timed changes",
		Faults: []world.FaultType{
			{Spec: plan.FaultSpec{Kind: plan.TimedChanges, Changes: true, Once: true, Chance: 350_000, Aim: fault.Nobody},
				Inject: func(*world.World, plan.Fault) {}},
		},
		Epilogue: &world.Epilogue{Due: func(w *world.World) bool { return w.Stats.Faults[plan.TimedChanges] > 0 },
			Run: timeChanges},
	}
}

// On the reliable network, a packet or a save takes at most a millisecond, and a save may have to wait for an earlier
// one.
const (
	reliableSaveTime   = 2 * (time.Millisecond + timing.SaveReplyDelay)
	reliableCommitTime = 2*time.Millisecond + reliableSaveTime
	commitPollInterval = 2 * time.Millisecond

	// A write may have to wait for the leader to probe a voter, and for an earlier configuration entry.
	maxChangePause = 3*reliableCommitTime + commitPollInterval
	// The successor catches up and is told to campaign. It saves its vote, collects the other votes, probes its
	// followers and commits an entry.
	maxTransferPause = reliableCommitTime + time.Millisecond + reliableSaveTime + 3*reliableCommitTime + commitPollInterval

	// A change takes up to four operator commands. Each may find another change in progress, and is repeated once to
	// confirm that it took effect. A new server waits for a heartbeat, may request its snapshot twice, and announces
	// twice that it is ready. A removed server reconnects within a second and learns of its removal.
	maxChangeDuration = 4*4*cluster.ChangeRetryInterval + timing.Heartbeat + time.Second + 2*announceEvery + time.Second

	announceEvery = 250 * time.Millisecond
	writeEvery    = 20 * time.Millisecond
)

// timeChanges makes three random, valid membership changes in sequence.
func timeChanges(w *world.World) {
	if !w.Operators.Active() || slices.ContainsFunc(w.Servers, w.Atlas.Damaged) {
		return
	}
	before := w.Plan
	defer func() {
		w.Plan = before
		w.Operators.SetTimed(false)
	}()
	w.Plan.Network = plan.ReliableNetwork()
	w.Plan.Knobs = defaultKnobsFrom(&before.Knobs)
	w.Plan.Network.Streams = true
	w.Operators.SetTimed(true)
	w.RestartAll() // discard the latencies that replicas have observed
	r := w.Dice.Roll(cluster.LifePurpose, plan.HashText("timed changes"))
	ensureSignedInDevice(w)
	for i := 0; i < 3 && w.WaitUntilCaughtUp(); i++ {
		w.Run(max(w.Now(), w.Leader().ElectedAt()+timing.PreferWithin+timing.ElectionBase))
		if w.WaitUntilCaughtUp() {
			timeRandomChange(w, r, plan.Fault{ID: 1<<20 + uint64(i), For: plan.Span(maxChangeDuration)})
		}
	}
}

// ensureSignedInDevice signs up a new client if no device is open, which happens after months of cluster time. The
// timed writes need a device.
func ensureSignedInDevice(w *world.World) {
	if len(w.Checks.Ledger.SignedInDevices(0)) > 0 || !w.WaitUntilCaughtUp() {
		return
	}
	n := len(w.Pool.Clients)
	script := []plan.Op{{ID: uint64(n)<<32 + 1, Client: n, Kind: plan.DoList}}
	c := w.Pool.StartExtraClient(client.ExtraClient{Script: script, DevicesUsed: 1 << 16})
	if !w.RunUntil(time.Minute, func() bool { return c.HasFinished() }) || len(w.Checks.Ledger.SignedInDevices(0)) == 0 {
		w.Fail("liveness", "a new client cannot sign in after a minute without faults: %s", c.State())
	}
	w.Pool.StopClients()
}

func timeRandomChange(w *world.World, r *plan.Roll, f plan.Fault) {
	c := w.Checks.Members()
	lead := w.Leader()
	voters := w.Voting(w.Members())
	s := voters[r.UpTo(len(voters))]
	if r.UpTo(3) == 0 {
		s = lead
	}
	room := min(raft.MaxServers-len(c.Servers), len(w.Servers)+1-int(c.Next))
	spared := s != lead && len(voters) >= 3
	elections := int(cluster.Bit(s == lead))
	switch kind := r.UpTo(7); {
	case kind == 0 && room >= 2 && len(voters) < plan.MaxVoters:
		timeChange(w, "two servers join", 0, func() { w.Operators.InviteSpareServers(f, 0, 2) })
	case kind == 1 && room >= 1 && spared:
		s.Halted = "its machine is dead"
		s.Crash()
		w.Run(w.Now() + timing.ElectionBase)
		timeChange(w, fmt.Sprintf("the dead n%d is replaced", s.ID), 0, func() { w.Operators.InviteSpareServers(f, s.ID, 1) })
	case kind <= 3 && room >= 1:
		timeChange(w, fmt.Sprintf("n%d is replaced", s.ID), elections, func() { w.Operators.InviteSpareServers(f, s.ID, 1) })
	case kind == 4 && spared:
		f.On = s.Name
		f.For = plan.Span(2 * timing.ElectionBase)
		timeChange(w, fmt.Sprintf("n%d moves", s.ID), 0, func() { fault.MoveServer(w, f) })
	case kind == 5 && s != lead:
		timeChange(w, fmt.Sprintf("n%d is to lead", s.ID), 1, func() {
			w.Operators.RequestMembershipChange(f, replica.Change{Kind: replica.Lead, IDs: []raft.ID{s.ID}}, nil)
		})
	case len(voters) > 1:
		gone := check.GroupOf(s.ID)
		if len(voters) > 2 {
			gone |= check.GroupOf(voters[r.UpTo(len(voters))].ID)
		}
		timeChange(w, fmt.Sprintf("%v are removed", gone.IDs()), (gone & check.GroupOf(lead.ID)).Size(), func() {
			w.Operators.RequestMembershipChange(f, replica.Change{Kind: replica.Remove, IDs: gone.IDs()}, nil)
		})
	}
}

// timeChange runs one membership change, and checks its duration, its write pauses and its number of elections.
func timeChange(w *world.World, what string, elections int, begin func()) {
	k := w.Checks
	lead := w.Leader()
	began := w.Now()
	term := lead.LeaderTerm()
	configs := len(k.Configs)
	pause := maxChangePause + time.Duration(elections)*maxTransferPause
	w.RecordScenarioStep("a change is timed while n%d leads: %s", lead.ID, what)
	w.Mark(coverage.ChangeTimed, lead.Name)
	k.Looked("liveness")
	begin()
	for over := false; !over && !w.Failed(); w.Run(w.Now() + writeEvery) {
		took := timeWrite(w, pause)
		why := w.Operators.DescribeUnfinishedChange()
		newest := term
		for _, s := range w.Members() {
			newest = max(newest, s.Disk.Hard.Term)
		}
		over = why == ""
		switch {
		case int(newest-term) > elections:
			w.Fail("liveness", "a membership change caused %d elections, expected at most %d\n%s, and n%d led term %d",
				newest-term, elections, what, lead.ID, term)
		case took > pause:
			w.Fail("liveness",
				"a membership change delayed a write by more than %v, on a network where a commit takes %v\n%s, and n%d was the leader",
				pause, reliableCommitTime, what, lead.ID)
		case w.Now()-began > maxChangeDuration:
			w.Fail("liveness", "a membership change took more than %v on a healthy cluster\n%s: %s",
				maxChangeDuration, what, why)
		}
		w.Stats.ChangeHeat = max(w.Stats.ChangeHeat, int(100*took/pause), int(100*(w.Now()-began)/maxChangeDuration))
	}
	for i := configs; i+1 < len(k.Configs); i++ {
		if joint := k.CommittedAt[k.Configs[i+1].Index-1] - k.CommittedAt[k.Configs[i].Index-1]; k.Configs[i].Joint() &&
			joint > pause {
			w.Fail("liveness",
				"a joint configuration lasted %v after its commit, but a leadership transfer and a commit take at most %v\n%s, and n%d was the leader",
				joint, pause, what, lead.ID)
		}
	}
}

// timeWrite sends the leader a command from one of the devices, retrying after each rejection, and returns the time
// until one commits. It gives up after limit.
func timeWrite(w *world.World, limit time.Duration) time.Duration {
	k := w.Checks
	began := w.Now()
	before := len(w.Checks.Log)
	var asked *cluster.Server
	for !w.Failed() && w.Now()-began <= limit {
		writers := k.Ledger.SignedInDevices(0)
		if len(writers) == 0 { // the last session has expired during the change
			return 0
		}
		if i := slices.IndexFunc(k.Log[before:], cluster.IsNoOpEntry); i >= 0 {
			return k.CommittedAt[before+i] - began
		}
		if lead := w.Leader(); lead != nil && (asked != lead ||
			!slices.ContainsFunc(k.Calls[lead.ID], func(c *check.OpenCall) bool { return c.Command != nil })) {
			asked = lead
			lead.SendNoOp(writers[w.LastCallID()%uint64(len(writers))], cluster.HugeNumber+w.LastCallID())
		}
		w.Run(w.Now() + commitPollInterval)
	}
	return w.Now() - began
}
