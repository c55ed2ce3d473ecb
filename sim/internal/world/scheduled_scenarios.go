package world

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
	"parley/sim/internal/timing"
	"parley/sim/plan"
)

// This file enforces the deadlines of the "later" checker after the fault phase, and runs the epilogue for scheduled
// items.

const (
	// settleLimit allows for a clock jump, the backoff after a failure, and an election.
	settleLimit = 30 * time.Second
	// deliveryLimit is the time within which a leader must propose a due item, plus a commit on a reliable network.
	deliveryLimit = check.ProposalTimeout + 20*time.Millisecond
	// failoverLimit also allows for an election and a leadership transfer to a lower voter.
	failoverLimit = 2*deliveryLimit + 3*timing.ElectionBase + timing.PreferWithin
)

// awaitItems runs until no scheduled message or reminder is due within the given time and all authors have been
// notified. Each must be handled within limit, counted from when it is due and the previous one is done.
func (w *World) awaitItems(within, limit time.Duration, since string) {
	const pace = 20 * time.Millisecond
	m := w.model()
	var waits *chatmodel.ScheduledItem
	for began := w.now; w.failure == nil && !w.atlas.excused(); w.run(w.now + pace) {
		w.Checks.Looked("later")
		date := w.Checks.MajorityDate()
		switch due := m.NextDueItem(date); {
		case m.NextDueItem(date+within.Milliseconds()) == nil:
			return
		case due == nil || due != waits:
			waits = due
			began = w.now
		case w.now-began > limit:
			w.fail("later",
				"a scheduled item is due, but was not sent, and its author was not notified\nthis is still the case %v after %s\nthe item is %s",
				limit, since, m.ItemText(due))
			return
		}
	}
}

// settleItems waits for the scheduled messages and reminders that are due. It runs before the clients' final reads, so
// that those see every message.
func (w *World) settleItems() {
	if w.model().UsesScheduler() {
		w.awaitItems(3*time.Second, settleLimit, "all faults healed")
	}
}

// runItemsAfterRestore lets the scheduled items in a backup become due. In half of the runs it doesn't confirm the
// restore, as in a test restore.
func (w *World) runItemsAfterRestore() {
	r := w.Roll("items of a backup", 0)
	if len(w.model().ScheduledItems()) == 0 || !w.isIntact() {
		return
	}
	w.stopClients()
	if r.UpTo(2) == 0 {
		w.announce("an operator confirms the restore")
		w.commitOrders([]chatfuzz.Request{{Query: replica.Operate{Command: chat.ConfirmRestore{Epoch: w.epoch}}}})
	}
	w.stayDownUntil(w.Date() + r.Between(time.Hour, 10*check.Day).Milliseconds())
	w.awaitItems(0, settleLimit, "the restored cluster started")
}

func (w *World) isIntact() bool {
	return w.failure == nil && !w.atlas.excused() && !slices.ContainsFunc(w.Servers, w.atlas.damaged)
}

// stayDownUntil restarts all servers at a later date, and waits for a leader.
func (w *World) stayDownUntil(date int64) {
	w.announce("all servers are down for %d hours", max(0, date-w.Date())/time.Hour.Milliseconds())
	w.advanceWallClocksTo(date)
	w.restartAll()
	w.waitUntilCaughtUp()
}

// scheduledScenarios makes one user schedule items under a single fault at a time, which allows short deadlines.
type scheduledScenarios struct {
	*World
	r      *plan.Roll
	author *chatmodel.Device
}

// runScheduledScenarios runs two of the five scenarios.
func (w *World) runScheduledScenarios() {
	d := scheduledScenarios{World: w, r: w.Roll("later drill", 0)}
	for _, open := range w.Checks.Ledger.SignedInDevices(0) {
		if device := w.model().Device(chat.DeviceID(open.ID)); device.MayRead(chatmodel.Now) {
			d.author = device
		}
	}
	if d.author == nil || !w.isIntact() {
		return
	}
	saved := w.Plan
	defer func() { w.Plan = saved }()
	w.Plan.Network = plan.ReliableNetwork()
	w.Plan.Knobs = plainReplicaKnobs(&saved.Knobs)
	w.Plan.Network.Streams = true
	d.setClocksRight()
	w.restartAll()
	var orders []chatfuzz.Request
	for _, c := range []chat.Set{
		{Name: "max-scheduled", Value: "1000"}, {Name: "cluster-scheduled", Value: "1000"},
		{Name: "send-rate", Value: "0"},
	} {
		orders = append(orders, chatfuzz.Request{Query: replica.Operate{Command: c}})
	}
	w.commitOrders(orders)
	w.awaitItems(0, settleLimit, "the clocks are set right")
	scenarios := []func(){d.killWhenDue, d.repeatAcrossOutages, d.skewMinorityClocks, d.changeWhenDue, d.returnFromFuture}
	for i, first := 0, d.r.UpTo(len(scenarios)); i < 2 && w.failure == nil; i++ {
		scenarios[(first+i)%len(scenarios)]()
	}
}

func (d scheduledScenarios) setClocksRight() {
	for _, s := range d.Servers {
		s.wall.ahead = 0
	}
}

// schedule makes the author schedule an item for the near future. It returns nil if the command is rejected.
func (d scheduledScenarios) schedule(c chat.Schedule) *chatmodel.ScheduledItem {
	const ahead = 200 * time.Millisecond
	d.commitOrders(nil)
	before := len(d.model().AllScheduledItems())
	d.calls++
	c.Body = fmt.Sprint("d", d.calls)
	c.Due = d.Date() + ahead.Milliseconds()
	d.commitOrders([]chatfuzz.Request{{Device: d.author.ID, Command: c}})
	if all := d.model().AllScheduledItems(); len(all) > before && d.failure == nil {
		return all[before]
	}
	return nil
}

func (d scheduledScenarios) scheduleNote() *chatmodel.ScheduledItem {
	return d.schedule(chat.Schedule{Kind: chat.ScheduledMessage, To: d.author.Account.Name})
}

// awaitMark waits for the next occurrence of m, and reports whether it occurred and there is a leader.
func (d scheduledScenarios) awaitMark(m plan.Mark) bool {
	made := d.stats.Marks[m]
	return d.runUntil(time.Second, func() bool { return d.stats.Marks[m] > made }) && d.leader() != nil
}

// killWhenDue crashes the leader before it proposes a due item, just afterwards, or once a follower has saved the
// entry.
func (d scheduledScenarios) killWhenDue() {
	moment := d.r.UpTo(3)
	if d.scheduleNote() == nil ||
		!d.awaitMark([]plan.Mark{check.ItemComesDue, check.ItemProposed, check.ItemProposed}[moment]) {
		return
	}
	lead := d.leader()
	if last := lead.Status.Raft.Last.Index; moment == 2 {
		d.runUntil(deliveryLimit, func() bool { return d.isSavedOnFollower(lead, last) })
	}
	d.announce("a scheduled message is due, and n%d dies", lead.ID)
	d.kill(lead, 50*time.Millisecond)
	d.awaitItems(time.Second, failoverLimit, "the leader crashed")
}

func (d scheduledScenarios) isSavedOnFollower(lead *Server, index raft.Index) bool {
	return slices.ContainsFunc(d.members(), func(s *Server) bool { return s != lead && s.Disk.Last() >= index })
}

// repeatAcrossOutages takes a repeating reminder through several occurrences. The cluster is down in between, and
// restarts just before an occurrence or long after it.
func (d scheduledScenarios) repeatAcrossOutages() {
	it := d.schedule(chat.Schedule{Kind: chat.Reminder, Repeat: d.model().DrawRepeat(d.r.UpTo)})
	for i := 0; i < 3 && it != nil && d.failure == nil; i++ {
		d.awaitItems(time.Second, failoverLimit, "the cluster restarted")
		missed := time.Duration(d.r.UpTo(3)/2) * d.r.Between(0, 40*check.Day)
		d.stayDownUntil(it.At(chatmodel.Now).Due + (missed - 500*time.Millisecond).Milliseconds())
	}
	d.awaitItems(time.Second, failoverLimit, "the cluster restarted")
}

// skewMinorityClocks skews the clocks of the largest possible minority: first one that includes the leader, then a
// different one. This must not delay delivery, and the two minorities must not be counted as a majority.
func (d scheduledScenarios) skewMinorityClocks() {
	voters := d.voting(d.standing())
	minority := len(voters) - len(d.Checks.Members().Voters)/2 - 1
	by := time.Duration(1-2*d.r.UpTo(2)) * d.r.Between(time.Second, 2*check.Day)
	for turn := 0; turn < 2 && minority > 0; turn++ {
		d.run(d.now + time.Duration(turn)*2*time.Second)
		if d.scheduleNote() == nil {
			return
		}
		d.announce("the clocks of a minority are wrong by %v", by.Round(time.Second))
		first := max(0, slices.Index(voters, d.leader())) + turn*minority
		for i := range minority {
			voters[(first+i)%len(voters)].wall.ahead = by
		}
		d.awaitItems(time.Second, deliveryLimit, "a majority of the clocks reached its time")
		d.setClocksRight()
	}
}

// changeWhenDue modifies an item while the leader is polling the clocks, or just after it has proposed the item.
func (d scheduledScenarios) changeWhenDue() {
	for range 3 {
		it := d.scheduleNote()
		if it == nil || !d.awaitMark([]plan.Mark{check.ItemComesDue, check.ItemComesDue, check.ItemProposed}[d.r.UpTo(3)]) {
			return
		}
		d.announce("a scheduled message is due, and its writer comes back to it")
		commands := []chat.Command{
			chat.ManageScheduled{ID: it.ID, Op: chat.CancelScheduled},
			chat.ManageScheduled{ID: it.ID, Op: chat.SendScheduledNow},
			chat.ChangeScheduled{ID: it.ID, Parts: chat.ScheduledText, Body: fmt.Sprint("e", d.calls)},
			chat.ChangeScheduled{ID: it.ID, Parts: chat.ScheduledTime, Due: d.Date() + 300},
		}
		(&fuzzCluster{w: d.World}).sendOrders(d.leader(),
			[]chatfuzz.Request{{Device: d.author.ID, Command: commands[d.r.UpTo(len(commands))]}})
		d.awaitItems(time.Second, deliveryLimit, "its author returned to it")
	}
}

// returnFromFuture sets all clocks far beyond the next time of a repeating reminder, and then corrects them. The
// reminder must return to its first time after the true date.
func (d scheduledScenarios) returnFromFuture() {
	it := d.schedule(chat.Schedule{Kind: chat.Reminder, Repeat: d.model().DrawRepeat(d.r.UpTo)})
	d.awaitItems(time.Second, failoverLimit, "it was scheduled")
	if it == nil || it.At(chatmodel.Now).Due == 0 {
		return
	}
	before := it.At(chatmodel.Now).Due
	by := time.Duration(before-d.Date())*time.Millisecond + d.r.Between(check.Day, 400*check.Day)
	d.announce("all clocks are %d days ahead", by/check.Day)
	for _, s := range d.Servers {
		s.wall.ahead = by
	}
	d.awaitItems(0, settleLimit, "the clocks have jumped")
	d.announce("the clocks are corrected")
	d.setClocksRight()
	hasResumed := func() bool { return it.At(chatmodel.Now).Due <= before }
	if !d.runUntil(settleLimit, hasResumed) && d.isIntact() {
		d.fail("later",
			"a repeating reminder is still scheduled too far ahead after the clocks were corrected\nthe item is %s",
			d.model().ItemText(it))
	}
	d.awaitItems(time.Second, settleLimit, "the clocks are corrected")
}
