package world

import (
	"fmt"
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/store"
	"parley/sim/internal/check"
	"parley/sim/internal/coverage"
	"parley/sim/internal/timing"
	"parley/sim/plan"
)

// TimedChanges returns the feature that ends a run with a few membership changes, on a reliable network and with
// concurrent writes. There are no other faults, so the "liveness" checker can bound the cost of each change:
//
//   - It causes one election if the leader is removed or transfers leadership, and otherwise none.
//   - Neither writes nor the joint configuration wait for a timer.
//   - It finishes within maxChangeDuration.
func TimedChanges() Feature {
	return Feature{
		Name: "timed changes",
		Faults: []FaultType{
			{plan.FaultSpec{Kind: plan.TimedChanges, Changes: true, Once: true, Chance: 350_000, Aim: nobody},
				func(*World, plan.Fault) {}},
		},
		Epilogue: &Epilogue{Due: func(w *World) bool { return w.stats.Faults[plan.TimedChanges] > 0 },
			Run: (*World).timeChanges},
	}
}

// On the reliable network, a packet or a save takes at most a millisecond, and a save may have to wait for an earlier
// one.
const (
	plainSave          = 2 * (time.Millisecond + timing.SaveReplyDelay)
	plainCommit        = 2*time.Millisecond + plainSave
	commitPollInterval = 2 * time.Millisecond

	// A write may have to wait for the leader to probe a voter, and for an earlier configuration entry.
	maxChangePause = 3*plainCommit + commitPollInterval
	// The successor catches up and is told to campaign. It saves its vote, collects the other votes, probes its
	// followers and commits an entry.
	maxTransferPause = plainCommit + time.Millisecond + plainSave + 3*plainCommit + commitPollInterval

	// A change takes up to four operator commands. Each may find another change in progress, and is repeated once to
	// confirm that it took effect. A new server waits for a heartbeat, may request its snapshot twice, and announces
	// twice that it is ready. A removed server reconnects within a second and learns of its removal.
	maxChangeDuration = 4*4*changeRetryInterval + timing.Heartbeat + time.Second + 2*announceEvery + time.Second

	announceEvery = 250 * time.Millisecond
	writeEvery    = 20 * time.Millisecond
)

// timeChanges makes three random, valid membership changes in sequence.
func (w *World) timeChanges() {
	if !w.operators.active || slices.ContainsFunc(w.Servers, w.atlas.damaged) {
		return
	}
	before := w.Plan
	defer func() {
		w.Plan = before
		w.operators.timed = false
	}()
	w.Plan.Network = plan.ReliableNetwork()
	w.Plan.Knobs = plainReplicaKnobs(&before.Knobs)
	w.Plan.Network.Streams = true
	w.operators.timed = true
	w.restartAll() // discard the latencies that replicas have observed
	r := w.dice.Roll(lifePurpose, plan.HashText("timed changes"))
	w.openDevice()
	for i := 0; i < 3 && w.waitUntilCaughtUp(); i++ {
		w.run(max(w.now, w.leader().won+timing.PreferWithin+timing.ElectionBase))
		if w.waitUntilCaughtUp() {
			w.timeSomeChange(r, plan.Fault{ID: 1<<20 + uint64(i), For: plan.Span(maxChangeDuration)})
		}
	}
}

// openDevice signs up a new client if no device is open, which happens after months of cluster time. The timed writes
// need a device.
func (w *World) openDevice() {
	if len(w.Checks.Ledger.SignedInDevices(0)) > 0 || !w.waitUntilCaughtUp() {
		return
	}
	n := len(w.Clients)
	c := &Client{World: w, Number: n, Name: plan.Target(fmt.Sprintf("c%d", n)), user: user{Account: n, signup: true}}
	c.script = []plan.Op{{ID: uint64(n)<<32 + 1, Client: n, Kind: plan.DoList}}
	c.up = true
	c.dev.count = 1 << 16 // a probe from before a rollback may have had the same client number and device IDs
	w.Clients = append(w.Clients, c)
	c.next()
	if !w.runUntil(time.Minute, func() bool { return c.finished }) || len(w.Checks.Ledger.SignedInDevices(0)) == 0 {
		w.fail("liveness", "a new client cannot sign in after a minute without faults: %s", c.state())
	}
	w.stopClients()
}

func (w *World) timeSomeChange(r *plan.Roll, f plan.Fault) {
	c := w.Checks.Members()
	lead := w.leader()
	voters := w.voting(w.members())
	s := voters[r.UpTo(len(voters))]
	if r.UpTo(3) == 0 {
		s = lead
	}
	room := min(raft.MaxServers-len(c.Servers), len(w.Servers)+1-int(c.Next))
	spared := s != lead && len(voters) >= 3
	elections := int(bit(s == lead))
	switch kind := r.UpTo(7); {
	case kind == 0 && room >= 2 && len(voters) < plan.MaxVoters:
		w.timeChange("two servers join", 0, func() { w.inviteSpareServers(f, 0, 2) })
	case kind == 1 && room >= 1 && spared:
		s.Halted = "its machine is dead"
		s.crash()
		w.run(w.now + timing.ElectionBase)
		w.timeChange(fmt.Sprintf("the dead n%d is replaced", s.ID), 0, func() { w.inviteSpareServers(f, s.ID, 1) })
	case kind <= 3 && room >= 1:
		w.timeChange(fmt.Sprintf("n%d is replaced", s.ID), elections, func() { w.inviteSpareServers(f, s.ID, 1) })
	case kind == 4 && spared:
		f.On = s.Name
		f.For = plan.Span(2 * timing.ElectionBase)
		w.timeChange(fmt.Sprintf("n%d moves", s.ID), 0, func() { w.moveServer(f) })
	case kind == 5 && s != lead:
		w.timeChange(fmt.Sprintf("n%d is to lead", s.ID), 1, func() {
			w.requestMembershipChange(f, replica.Change{Kind: replica.Lead, IDs: []raft.ID{s.ID}}, nil)
		})
	case len(voters) > 1:
		gone := check.GroupOf(s.ID)
		if len(voters) > 2 {
			gone |= check.GroupOf(voters[r.UpTo(len(voters))].ID)
		}
		w.timeChange(fmt.Sprintf("%v are removed", gone.IDs()), (gone & check.GroupOf(lead.ID)).Size(), func() {
			w.requestMembershipChange(f, replica.Change{Kind: replica.Remove, IDs: gone.IDs()}, nil)
		})
	}
}

// timeChange runs one membership change, and checks its duration, its write pauses and its number of elections.
func (w *World) timeChange(what string, elections int, begin func()) {
	k := w.Checks
	lead := w.leader()
	began := w.now
	term := lead.LeaderTerm()
	configs := len(k.Configs)
	pause := maxChangePause + time.Duration(elections)*maxTransferPause
	w.announce("a change is timed while n%d leads: %s", lead.ID, what)
	w.Mark(coverage.ChangeTimed, lead.Name)
	k.Looked("liveness")
	begin()
	for over := false; !over && w.failure == nil; w.run(w.now + writeEvery) {
		took := w.timeWrite(pause)
		why := w.unfinishedChange()
		newest := term
		for _, s := range w.members() {
			newest = max(newest, s.Disk.Hard.Term)
		}
		over = why == ""
		switch {
		case int(newest-term) > elections:
			w.fail("liveness", "a membership change caused %d elections, expected at most %d\n%s, and n%d led term %d",
				newest-term, elections, what, lead.ID, term)
		case took > pause:
			w.fail("liveness",
				"a membership change delayed a write by more than %v, on a network where a commit takes %v\n%s, and n%d was the leader",
				pause, plainCommit, what, lead.ID)
		case w.now-began > maxChangeDuration:
			w.fail("liveness", "a membership change took more than %v on a healthy cluster\n%s: %s",
				maxChangeDuration, what, why)
		}
		w.stats.ChangeHeat = max(w.stats.ChangeHeat, int(100*took/pause), int(100*(w.now-began)/maxChangeDuration))
	}
	for i := configs; i+1 < len(k.Configs); i++ {
		if joint := k.CommittedAt[k.Configs[i+1].Index-1] - k.CommittedAt[k.Configs[i].Index-1]; k.Configs[i].Joint() &&
			joint > pause {
			w.fail("liveness",
				"a joint configuration lasted %v after its commit, but a leadership transfer and a commit take at most %v\n%s, and n%d was the leader",
				joint, pause, what, lead.ID)
		}
	}
}

// timeWrite sends the leader a command from one of the devices, retrying after each rejection, and returns the time
// until one commits. It gives up after limit.
func (w *World) timeWrite(limit time.Duration) time.Duration {
	k := w.Checks
	began := w.now
	before := len(w.Checks.Log)
	var asked *Server
	for w.failure == nil && w.now-began <= limit {
		writers := k.Ledger.SignedInDevices(0)
		if len(writers) == 0 { // the last session has expired during the change
			return 0
		}
		if i := slices.IndexFunc(k.Log[before:], isVoid); i >= 0 {
			return k.CommittedAt[before+i] - began
		}
		if lead := w.leader(); lead != nil && (asked != lead ||
			!slices.ContainsFunc(k.Calls[lead.ID], func(c *check.OpenCall) bool { return c.Command != nil })) {
			asked = lead
			lead.sendVoid(writers[w.calls%uint64(len(writers))], farAhead+w.calls)
		}
		w.run(w.now + commitPollInterval)
	}
	return w.now - began
}

func isVoid(e raft.Entry) bool {
	if e.Kind != raft.Command {
		return false
	}
	req, err := store.DecodeRequest(e.Data)
	return err == nil && req.Command == chat.Void{}
}
