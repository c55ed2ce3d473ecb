package world

import (
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/chatmodel"
	"parley/sim/internal/check"
	"parley/sim/internal/coverage"
	"parley/sim/plan"
)

// This file simulates a server's I/O for scheduled messages and reminders, and injects the faults that target them.
// scheduled_scenarios.go has the deadlines and the epilogue.

// Operations on scheduled items. Package workload implements them.
const (
	// Schedule a message to any conversation or thread, possibly with files or as a bot.
	DoSchedule plan.OpKind = "schedule"
	// Set a one-off or repeating reminder for oneself or a room, or an expiring status.
	DoRemind plan.OpKind = "remind"
	// DoRevisit changes, cancels, sends, snoozes or completes a scheduled message or reminder, often just as it becomes
	// due.
	DoRevisit plan.OpKind = "revisit"
	// DoLoseRight revokes a permission that a scheduled message or reminder needs, or lowers a limit.
	DoLoseRight plan.OpKind = "lose-right"
)

// longOutage is a power cut during which Arg hours pass. If Arg is 0, time advances to just before the next repeating
// reminder.
const longOutage plan.FaultKind = "long-outage"

// HasScheduledItems reports whether the plan schedules messages or reminders.
func HasScheduledItems(p *plan.Plan) bool {
	return slices.ContainsFunc(p.Ops, func(op plan.Op) bool { return op.Kind == DoSchedule || op.Kind == DoRemind })
}

// ScheduledItemFaults returns the feature that injects faults while scheduled items are pending. Only plans with such items get
// them.
func ScheduledItemFaults() Feature {
	return Feature{Name: "later faults", Mix: addScheduledFaults,
		Faults: []FaultType{
			{plan.FaultSpec{Kind: longOutage, Aim: nobody, ByHand: true, Mixed: true}, (*World).injectLongOutage},
		},
		Epilogue: &Epilogue{Due: func(w *World) bool { return HasScheduledItems(&w.Plan) }, Run: (*World).runScheduledScenarios}}
}

// addScheduledFaults adds clock faults, and faults that are triggered at each stage of a delivery. A delivery needs a
// briefly stable leader, so half of the plans lose most of their other faults.
func addScheduledFaults(p *plan.Plan, r *plan.Roll) {
	const firstID = 1<<26 + 1<<21
	if !HasScheduledItems(p) {
		return
	}
	if r.UpTo(2) == 0 {
		dropMostFaults(p, r)
	}
	add := func(oneIn int, f plan.Fault) {
		f.ID = firstID + uint64(len(p.Faults))
		f.Nth = r.LogUpTo(16)
		f.For = plan.Span(r.Between(20*time.Millisecond, 1500*time.Millisecond))
		if r.UpTo(oneIn) == 0 && (f.Kind != plan.BackupRestore || !p.Has(f.Kind)) {
			p.Faults = append(p.Faults, f)
		}
	}
	for _, m := range []plan.Mark{check.ItemComesDue, check.ItemProposed, coverage.ItemSent} {
		kinds := []plan.FaultKind{plan.CrashWhen, plan.CrashWhen, plan.IsolateWhen, plan.PauseWhen}
		add(2, plan.Fault{Kind: kinds[r.UpTo(len(kinds))], On: plan.TheLeader, When: m})
	}
	for _, on := range []plan.Target{plan.TheLeader, plan.TheNext} {
		// The bits select the distance, whether the jump is permanent, and its direction (see aimClockJump).
		jump := uint64(500+r.LogUpTo(3_000_000))<<2 | bit(r.UpTo(4) == 0)<<1 | bit(r.UpTo(3) == 0)
		add(2, plan.Fault{Kind: plan.ClockJump, On: on, When: coverage.ItemScheduled, Arg: jump})
	}
	add(4, plan.Fault{Kind: plan.PowerCut, When: check.ItemComesDue})
	add(4, plan.Fault{Kind: longOutage, When: coverage.OwnReminderSent, Arg: uint64(r.UpTo(2) * r.LogUpTo(1000))})
	add(3, plan.Fault{Kind: plan.BackupRestore, On: plan.TheLeader, When: coverage.ItemSent})
}

func (w *World) injectLongOutage(f plan.Fault) {
	for _, s := range w.Servers {
		w.kill(s, time.Duration(f.For))
	}
	if f.Arg != 0 {
		w.advanceWallClocksTo(w.Date() + int64(f.Arg%10_000)*time.Hour.Milliseconds())
	} else if it := w.nextRepeating(); it != nil {
		w.advanceWallClocksTo(it.At(chatmodel.Now).Due - (time.Duration(f.For) + time.Second).Milliseconds())
	}
}

// nextRepeating returns the repeating reminder that is due next, or nil.
func (w *World) nextRepeating() (next *chatmodel.ScheduledItem) {
	for _, it := range w.model().ScheduledItems() {
		t := it.At(chatmodel.Now)
		if t.Repeats() && t.Due > w.Date() && (next == nil || t.Due < next.At(chatmodel.Now).Due) {
			next = it
		}
	}
	return next
}

// advanceWallClocksTo moves all wall clocks forward to date, unless it is in the past.
func (w *World) advanceWallClocksTo(date int64) { w.skippedMs += max(0, date-w.Date()) }

// forkIndex returns the last entry that the cluster inherited from a backup, or 0.
func (w *World) forkIndex() uint64 {
	if w.epoch == 1 {
		return 0
	}
	return uint64(w.backup.Of.Mark.Index)
}

// zoneOffsets returns the offsets of the queried time zones that this server knows.
func (s *Server) zoneOffsets(q *replica.ClockQuery) (list []replica.ZoneOffset) {
	for _, zone := range q.Zones {
		if !chatmodel.KnowsZone(uint64(s.ID), zone) {
			continue
		}
		offset := replica.ZoneOffset{Zone: zone, Minutes: chatmodel.ZoneSpans(zone, s.date(), s.date())[0].Seconds / 60}
		if q.Around != 0 {
			spans := chatmodel.ZoneSpans(zone, q.Around-replica.ZonesBeforeMs, q.Around+replica.ZonesAfterMs)
			offset.Rules = &replica.ZoneRules{Spans: spans}
		}
		list = append(list, offset)
	}
	return list
}

// flagUnknownZones flags the calls that name a time zone that this server doesn't know.
func (s *Server) flagUnknownZones(in replica.Input) {
	calls, _ := in.(replica.Calls)
	for i := range calls.List {
		if zone := chat.ZoneOf(calls.List[i].Command); zone != "" {
			calls.List[i].UnknownZone = !chatmodel.KnowsZone(uint64(s.ID), zone)
		}
	}
}

// withScheduledItems replaces a third of an epilogue's operations with operations on scheduled items, if the run has
// any.
func (w *World) withScheduledItems(op plan.Op) plan.Op {
	if r := w.Roll("with later", op.ID<<8|uint64(op.Client)); HasScheduledItems(&w.Plan) && r.UpTo(3) == 0 {
		op.Kind = []plan.OpKind{DoSchedule, DoRemind, DoRevisit, DoRevisit}[r.UpTo(4)]
	}
	return op
}

// SendAt is like Send, but waits until the true time reaches date. The client is idle until then.
func (c *Client) SendAt(date int64, cmd chat.Command) {
	c.rest(time.Duration(max(0, date-c.World.Date()))*time.Millisecond, func() {
		c.Send(cmd)
		c.next()
	})
}

// HasFiles reports whether users upload files in this run.
func (w *World) HasFiles() bool { return w.files.enabled }

func (c *fuzzCluster) Date() int64 { return c.runningServer(0).date() }

func (c *fuzzCluster) AwaitDate(date int64) {
	w := c.w
	if !c.mayMove("await date") {
		return
	}
	c.slowReads = false
	if ahead := date - w.Checks.MajorityDate(); ahead > time.Second.Milliseconds() && c.leader() != nil {
		w.advanceWallClocksTo(w.Date() + ahead)
		c.restartOrSwap(c.leader()) // the current leader would sleep for seconds before noticing the new date
	}
	w.runUntil(time.Minute, func() bool { return w.Checks.MajorityDate() >= date })
	w.awaitItems(0, settleLimit, "the chat fuzzer began to wait for it")
}
