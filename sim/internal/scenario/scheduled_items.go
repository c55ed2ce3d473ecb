package scenario

import (
	"fmt"
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/sim/internal/chatfuzz"
	"parley/sim/internal/chatmodel"
	"parley/sim/internal/check"
	"parley/sim/internal/client"
	"parley/sim/internal/cluster"
	"parley/sim/internal/world"
	"parley/sim/plan"
)

// ScheduledItems returns the feature that ends a run with one fault at a time while scheduled items become due.
func ScheduledItems() world.Feature {
	return world.Feature{Name: "scheduled items", Epilogue: &world.Epilogue{
		Due: func(w *world.World) bool { return client.HasScheduledItems(&w.Plan) },
		Run: runScheduledScenarios,
	}}
}

// stayDownUntil restarts all servers at a later date, and waits for a leader.
func stayDownUntil(w *world.World, date int64) {
	w.RecordScenarioStep("all servers are down for %d hours", max(0, date-w.Date())/time.Hour.Milliseconds())
	w.AdvanceWallClocksTo(date)
	w.RestartAll()
	w.WaitUntilCaughtUp()
}

// scheduledScenarios makes one user schedule items under a single fault at a time, which allows short deadlines.
type scheduledScenarios struct {
	w      *world.World
	r      *plan.Roll
	author *chatmodel.Device
}

// runScheduledScenarios runs two of the five scenarios.
func runScheduledScenarios(w *world.World) {
	d := scheduledScenarios{w: w, r: w.Roll("later drill", 0)}
	for _, open := range w.Checks.Ledger.SignedInDevices(0) {
		if device := w.Model().Device(chat.DeviceID(open.ID)); device.MayRead(chatmodel.Now) {
			d.author = device
		}
	}
	if d.author == nil || !w.IsUncorrupted() {
		return
	}
	saved := w.Plan
	defer func() { w.Plan = saved }()
	w.Plan.Network = plan.ReliableNetwork()
	w.Plan.Knobs = defaultKnobsFrom(&saved.Knobs)
	w.Plan.Network.Streams = true
	d.correctClocks()
	w.RestartAll()
	var requests []chatfuzz.Request
	for _, c := range []chat.Set{
		{Name: "max-scheduled", Value: "1000"}, {Name: "cluster-scheduled", Value: "1000"},
		{Name: "send-rate", Value: "0"},
	} {
		requests = append(requests, chatfuzz.Request{Query: replica.Operate{Command: c}})
	}
	commitRequests(w, requests)
	w.AwaitScheduledItems(0, world.ScheduledItemLimit, "the clocks are set right")
	scenarios := []func(){d.killWhenDue, d.repeatAcrossOutages, d.skewMinorityClocks, d.changeWhenDue, d.returnFromFuture}
	for i, first := 0, d.r.UpTo(len(scenarios)); i < 2 && !w.Failed(); i++ {
		scenarios[(first+i)%len(scenarios)]()
	}
}

func (d scheduledScenarios) correctClocks() {
	for _, s := range d.w.Servers {
		s.SetWallOffset(0)
	}
}

// schedule makes the author schedule an item for the near future. It returns nil if the command is rejected.
func (d scheduledScenarios) schedule(c chat.Schedule) *chatmodel.ScheduledItem {
	const ahead = 200 * time.Millisecond
	commitRequests(d.w, nil)
	before := len(d.w.Model().AllScheduledItems())
	d.w.AdvanceCallID()
	c.Body = fmt.Sprint("d", d.w.LastCallID())
	c.Due = d.w.Date() + ahead.Milliseconds()
	commitRequests(d.w, []chatfuzz.Request{{Device: d.author.ID, Command: c}})
	if all := d.w.Model().AllScheduledItems(); len(all) > before && !d.w.Failed() {
		return all[before]
	}
	return nil
}

func (d scheduledScenarios) scheduleMessageToSelf() *chatmodel.ScheduledItem {
	return d.schedule(chat.Schedule{Kind: chat.ScheduledMessage, To: d.author.Account.Name})
}

// awaitMark waits for the next occurrence of m, and reports whether it occurred and there is a leader.
func (d scheduledScenarios) awaitMark(m plan.Mark) bool {
	made := d.w.Stats.Marks[m]
	return d.w.RunUntil(time.Second, func() bool { return d.w.Stats.Marks[m] > made }) && d.w.Leader() != nil
}

// killWhenDue crashes the leader before it proposes a due item, just afterwards, or once a follower has saved the
// entry.
func (d scheduledScenarios) killWhenDue() {
	moment := d.r.UpTo(3)
	if d.scheduleMessageToSelf() == nil ||
		!d.awaitMark([]plan.Mark{check.ItemComesDue, check.ItemProposed, check.ItemProposed}[moment]) {
		return
	}
	lead := d.w.Leader()
	if last := lead.Status.Raft.Last.Index; moment == 2 {
		d.w.RunUntil(world.DeliveryLimit, func() bool { return d.isSavedOnFollower(lead, last) })
	}
	d.w.RecordScenarioStep("a scheduled message is due, and n%d dies", lead.ID)
	d.w.Kill(lead, 50*time.Millisecond)
	d.w.AwaitScheduledItems(time.Second, world.FailoverLimit, "the leader crashed")
}

func (d scheduledScenarios) isSavedOnFollower(lead *cluster.Server, index raft.Index) bool {
	return slices.ContainsFunc(d.w.Members(), func(s *cluster.Server) bool { return s != lead && s.Disk.Last() >= index })
}

// repeatAcrossOutages takes a repeating reminder through several occurrences. The cluster is down in between, and
// restarts just before an occurrence or long after it.
func (d scheduledScenarios) repeatAcrossOutages() {
	it := d.schedule(chat.Schedule{Kind: chat.Reminder, Repeat: d.w.Model().DrawRepeat(d.r.UpTo)})
	for i := 0; i < 3 && it != nil && !d.w.Failed(); i++ {
		d.w.AwaitScheduledItems(time.Second, world.FailoverLimit, "the cluster restarted")
		missed := time.Duration(d.r.UpTo(3)/2) * d.r.Between(0, 40*check.Day)
		stayDownUntil(d.w, it.At(chatmodel.Now).Due+(missed-500*time.Millisecond).Milliseconds())
	}
	d.w.AwaitScheduledItems(time.Second, world.FailoverLimit, "the cluster restarted")
}

// skewMinorityClocks skews the clocks of the largest possible minority: first one that includes the leader, then a
// different one. This must not delay delivery, and the two minorities must not be counted as a majority.
func (d scheduledScenarios) skewMinorityClocks() {
	voters := d.w.Voting(d.w.Standing())
	minority := len(voters) - len(d.w.Checks.Members().Voters)/2 - 1
	by := time.Duration(1-2*d.r.UpTo(2)) * d.r.Between(time.Second, 2*check.Day)
	for turn := 0; turn < 2 && minority > 0; turn++ {
		d.w.Run(d.w.Now() + time.Duration(turn)*2*time.Second)
		if d.scheduleMessageToSelf() == nil {
			return
		}
		d.w.RecordScenarioStep("the clocks of a minority are wrong by %v", by.Round(time.Second))
		first := max(0, slices.Index(voters, d.w.Leader())) + turn*minority
		for i := range minority {
			voters[(first+i)%len(voters)].SetWallOffset(by)
		}
		d.w.AwaitScheduledItems(time.Second, world.DeliveryLimit, "a majority of the clocks reached its time")
		d.correctClocks()
	}
}

// changeWhenDue modifies an item while the leader is polling the clocks, or just after it has proposed the item.
func (d scheduledScenarios) changeWhenDue() {
	for range 3 {
		it := d.scheduleMessageToSelf()
		if it == nil || !d.awaitMark([]plan.Mark{check.ItemComesDue, check.ItemComesDue, check.ItemProposed}[d.r.UpTo(3)]) {
			return
		}
		d.w.RecordScenarioStep("a scheduled message is due, and its writer comes back to it")
		commands := []chat.Command{
			chat.ManageScheduled{ID: it.ID, Op: chat.CancelScheduled},
			chat.ManageScheduled{ID: it.ID, Op: chat.SendScheduledNow},
			chat.ChangeScheduled{ID: it.ID, Parts: chat.ScheduledText, Body: fmt.Sprint("e", d.w.LastCallID())},
			chat.ChangeScheduled{ID: it.ID, Parts: chat.ScheduledTime, Due: d.w.Date() + 300},
		}
		(&fuzzCluster{w: d.w}).sendRequests(d.w.Leader(),
			[]chatfuzz.Request{{Device: d.author.ID, Command: commands[d.r.UpTo(len(commands))]}})
		d.w.AwaitScheduledItems(time.Second, world.DeliveryLimit, "its author returned to it")
	}
}

// returnFromFuture sets all clocks far beyond the next time of a repeating reminder, and then corrects them. The
// reminder must return to its first time after the true date.
func (d scheduledScenarios) returnFromFuture() {
	it := d.schedule(chat.Schedule{Kind: chat.Reminder, Repeat: d.w.Model().DrawRepeat(d.r.UpTo)})
	d.w.AwaitScheduledItems(time.Second, world.FailoverLimit, "it was scheduled")
	if it == nil || it.At(chatmodel.Now).Due == 0 {
		return
	}
	before := it.At(chatmodel.Now).Due
	by := time.Duration(before-d.w.Date())*time.Millisecond + d.r.Between(check.Day, 400*check.Day)
	d.w.RecordScenarioStep("all clocks are %d days ahead", by/check.Day)
	for _, s := range d.w.Servers {
		s.SetWallOffset(by)
	}
	d.w.AwaitScheduledItems(0, world.ScheduledItemLimit, "the clocks have jumped")
	d.w.RecordScenarioStep("the clocks are corrected")
	d.correctClocks()
	hasResumed := func() bool { return it.At(chatmodel.Now).Due <= before }
	if !d.w.RunUntil(world.ScheduledItemLimit, hasResumed) && d.w.IsUncorrupted() {
		d.w.Fail("later",
			"a repeating reminder is still scheduled too far ahead after the clocks were corrected\nthe item is %s",
			d.w.Model().ItemText(it))
	}
	d.w.AwaitScheduledItems(time.Second, world.ScheduledItemLimit, "the clocks are corrected")
}
