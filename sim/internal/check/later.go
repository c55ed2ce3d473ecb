package check

import (
	"cmp"
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/store"
	lin "parley/linearizability"
	"parley/linearizability/transcribe"
	"parley/sim/internal/chatmodel"
	"parley/sim/internal/describe"
	"parley/sim/internal/timing"
	"parley/sim/internal/view"
	"parley/sim/plan"
)

// The "later" checker verifies the guarantee for scheduled messages and reminders (G23), which together are called
// items. Package chatmodel checks the rules that depend only on the log: an item is sent once, fails or is held, its
// author is notified, and a concurrent change either wins or is rejected. This file checks the rules about time. It
// compares each entry that a leader proposes with the wall clocks of all servers and with the calendar. It also limits
// how long a due item may wait.

const ofLater = "later"

// Coverage points that simulation runs also use to trigger faults.
const (
	ItemComesDue plan.Mark = "leader reads its clock for a scheduled item that is due"
	ItemProposed plan.Mark = "entry of a scheduled item proposed, and not committed yet"
)

const (
	itemLeftToSuccessor plan.Mark = "scheduled item due under one leader, and sent by another"
	itemProposedAgain   plan.Mark = "entry of a scheduled item proposed by two leaders"
	fastClockOutvoted   plan.Mark = "scheduled item waits although the leader's clock has reached it"
	slowClockOutvoted   plan.Mark = "scheduled item sent before the leader's clock has reached it"
	reminderCaughtUp    plan.Mark = "repeating reminder has missed several times"
	reminderChangesTime plan.Mark = "repeating reminder crosses a change of offset"
	reminderSkippedTime plan.Mark = "repeating reminder meets a skipped time"
	reminderDoubledTime plan.Mark = "repeating reminder meets a doubled time"
	reminderHasInterval plan.Mark = "repeating reminder skips weeks or months"
	reminderLacksZone   plan.Mark = "repeating reminder due under a leader that lacks its zone"
)

// The time limits that docs/internals/rules/later.md promises, allowing for the slowest clock. They are not imported from
// core, where they could be wrong.
const (
	clockReadingValidity = time.Second * slowestClock / 1_000_000
	clockJumpDelay       = 10 * time.Second * slowestClock / 1_000_000
	slowestClock         = 1_000_000 + 2*timing.MaxDriftPpm

	// ProposalTimeout is how long a leader may take to propose the delivery of a scheduled message or reminder that is
	// due.
	ProposalTimeout = 400 * time.Millisecond * slowestClock / 1_000_000
)

func laterChecker() Checker {
	return Checker{
		Name:   ofLater,
		Demand: "a scheduled message is sent once, soon after its time and never before, or else its author is notified and keeps the text",
		Marks: []plan.Mark{ItemComesDue, ItemProposed, itemLeftToSuccessor, itemProposedAgain,
			fastClockOutvoted, slowClockOutvoted,
			reminderCaughtUp, reminderChangesTime, reminderSkippedTime, reminderDoubledTime, reminderLacksZone,
			reminderHasInterval},
		Begin: func(k *Checks) Hooks {
			l := &scheduledCheck{k: k, dueInTerm: map[scheduledOccurrence]raft.Term{},
				proposedInTerm: map[scheduledOccurrence]raft.Term{},
				replacedAt:     map[serverConfig]time.Duration{}}
			return Hooks{Output: l.recordClockReading, Stepped: l.stepped, Applied: l.applied,
				Replying: func(view.Step) { l.checkDueItems() }}
		},
	}
}

type scheduledCheck struct {
	k        *Checks
	readings [plan.MaxMachines + 1][]wallClockSample // by server, oldest first
	// replacedAt records when a configuration last ceased to be a server's active one. It is never iterated.
	replacedAt    map[serverConfig]time.Duration
	roleChangedAt [plan.MaxMachines + 1]time.Duration

	// dueInTerm and proposedInTerm record the Raft terms in which each scheduled message or reminder became due and was
	// proposed for delivery. They are never iterated, so map order can't affect determinism.
	dueInTerm, proposedInTerm map[scheduledOccurrence]raft.Term

	checkedAt         time.Duration               // when checkDueItems last ran
	clockOffsets      [plan.MaxMachines + 1]int64 // each wall clock's offset from simulated time at checkedAt
	clocksDisturbedAt time.Duration               // when a wall clock last jumped, stopped or differed from another
	overdue           overdueScheduledItem
}

// wallClockSample is a server's reading of its wall clock, with the simulated time at which it was taken.
type wallClockSample struct {
	date int64
	at   time.Duration
}

// serverConfig identifies a configuration in one server's log.
type serverConfig struct {
	server raft.ID
	index  raft.Index
}

// scheduledOccurrence identifies one due time of a scheduled message or reminder. A repeating reminder has many.
type scheduledOccurrence struct {
	id  chat.ScheduledID
	due int64
}

// overdueScheduledItem records since when a scheduled message or reminder has been due under a healthy leader that has
// delivered nothing else.
type overdueScheduledItem struct {
	item  *chatmodel.ScheduledItem
	since time.Duration
}

func (l *scheduledCheck) recordClockReading(step view.Step) {
	if in, ok := step.In.(replica.ClockRead); ok {
		l.readings[step.Server.ID] = append(l.readings[step.Server.ID], wallClockSample{in.Date, step.Now})
	}
}

// stepped checks the entries that a leader has just appended to its log.
func (l *scheduledCheck) stepped(step view.Step) {
	s := step.Server
	if was := l.k.facts[s.ID].members; was != nil && s.Status.Mending == "" && was != s.InForce() {
		l.replacedAt[serverConfig{s.ID, was.Index}] = step.Now
	}
	if s.Status.Raft.Role != step.Before.Role {
		l.roleChangedAt[s.ID] = step.Now
	}
	if s.LeaderTerm() == 0 || len(l.k.Ledger.Model.AllScheduledItems()) == 0 {
		return
	}
	if in, ok := step.In.(replica.ClockRead); ok {
		l.recordDueItems(s, in.Date)
	}
	for i := step.Before.Last.Index + 1; i <= s.Status.Raft.Last.Index; i++ {
		list, _ := s.Machine.Raft().Entries(i, 0)
		if len(list) == 0 || list[0].Kind != raft.Command || list[0].Term != s.LeaderTerm() {
			continue
		}
		req, _ := store.DecodeRequest(list[0].Data)
		switch c := req.Command.(type) {
		case chat.Fire:
			l.checkProposal(s, c, stampOf(&list[0]).Date)
		case chat.Rewind:
			l.checkRewindDate(s, c, stampOf(&list[0]).Date)
			if it := l.k.Ledger.Model.ScheduledItem(c.ID); it != nil {
				next := chat.Fire{ID: c.ID, Due: c.Due, Next: c.Next}
				l.checkNextOccurrence(s, it.At(c.Version).Repeat, next, stampOf(&list[0]).Date)
			}
		}
	}
}

func (l *scheduledCheck) recordDueItems(lead *view.Server, date int64) {
	majority := l.k.MajorityDate()
	for _, it := range l.k.Ledger.Model.ScheduledItems() {
		t := scheduledOccurrence{it.ID, it.At(chatmodel.Now).Due}
		l.k.markOn(majority < t.due && t.due <= date, fastClockOutvoted, lead.Name)
		if t.due != 0 && t.due <= majority && l.dueInTerm[t] == 0 {
			l.dueInTerm[t] = lead.LeaderTerm()
			l.k.reporter.Mark(ItemComesDue, lead.Name)
		}
	}
}

// checkProposal checks a leader's proposal to deliver a scheduled message or reminder. It verifies the values that the
// state machine has to trust: the entry's date, the index at which a restored cluster diverged, and the next due time.
func (l *scheduledCheck) checkProposal(lead *view.Server, c chat.Fire, date int64) {
	k := l.k
	k.Looked(ofLater)
	k.reporter.Mark(ItemProposed, lead.Name)
	t := scheduledOccurrence{c.ID, c.Due}
	k.markIf(l.proposedInTerm[t] != 0 && l.proposedInTerm[t] != lead.LeaderTerm(), itemProposedAgain)
	k.markIf(k.w.Date(lead) < c.Due, slowClockOutvoted)
	l.proposedInTerm[t] = lead.LeaderTerm()
	if shown := l.recentMajorityDate(lead); date > shown {
		k.fail(ofLater,
			"n%d sent a scheduled item at a time that no majority of the clocks has confirmed\nitem %d is due at %s, and the entry's date is %s; a majority of the clocks has reached at most %s",
			lead.ID,
			c.ID, describe.Date(c.Due), describe.Date(date), describe.Date(shown))
	}
	if fork := k.w.Fork(); c.Fork != fork {
		k.fail(ofLater,
			"n%d is wrong about which scheduled items were restored from a backup\ngot those up to entry %d, expected up to %d",
			lead.ID, c.Fork, fork)
	}
	if it := k.Ledger.Model.ScheduledItem(c.ID); it != nil && it.At(c.Version).Repeats() {
		l.checkNextOccurrence(lead, it.At(c.Version).Repeat, c, date)
	}
}

// checkRewindDate verifies that the clocks of a majority have fallen back to the date to which a reminder is rewound. It
// is the counterpart of the rule in checkProposal, because a date that is too early makes a reminder repeat.
func (l *scheduledCheck) checkRewindDate(lead *view.Server, c chat.Rewind, date int64) {
	from := max(l.oldestUsableReading(lead), l.roleChangedAt[lead.ID])
	behind := l.k.serversWhere(func(s *view.Server) bool {
		return slices.ContainsFunc(l.readings[s.ID], func(r wallClockSample) bool { return r.at >= from && r.date <= date })
	})
	if !behind.Decides(lead.InForce()) {
		l.k.fail(ofLater, "n%d rewound a reminder, although no majority of the clocks has fallen back\n"+
			"item %d is rewound to %s, which only the clocks of %v had not passed", lead.ID, c.ID, describe.Date(date), behind.IDs())
	}
}

// oldestUsableReading returns the time of the oldest clock reading on which a leader's proposal may rely. If the leader
// was paused, had a slow disk or is new (see view.Server.DisturbedUntil), it may have begun the proposal at any earlier
// time.
func (l *scheduledCheck) oldestUsableReading(lead *view.Server) time.Duration {
	k := l.k
	from := k.w.Now() - k.clockReadingLifetime(lead) - k.responseLatencyLimit(&OpenCall{})
	if lead.DisturbedUntil >= from {
		return 0
	}
	return from
}

// recentMajorityDate returns the latest wall clock time that a majority of the voters has read recently, in any
// configuration that was active in that period. A configuration that the leader has replaced counts only the readings
// from before that.
func (l *scheduledCheck) recentMajorityDate(lead *view.Server) int64 {
	k := l.k
	from := l.oldestUsableReading(lead)
	date := majorityDate(lead.InForce(), l.latestReadings(from, k.w.Now()))
	for _, c := range slices.Backward(k.Configs) {
		until := cmp.Or(l.replacedAt[serverConfig{lead.ID, c.Index}], k.w.Now())
		date = max(date, majorityDate(c, l.latestReadings(from, until)))
		if c.Index == 0 || (int(c.Index) <= len(k.CommittedAt) && k.CommittedAt[c.Index-1] < from) {
			break
		}
	}
	return date
}

// latestReadings returns the latest date that each server has read in a period, indexed by server ID.
func (l *scheduledCheck) latestReadings(from, until time.Duration) (latest [plan.MaxMachines + 1]int64) {
	for id, list := range l.readings {
		for i := len(list) - 1; i >= 0 && list[i].at >= from; i-- {
			if list[i].at <= until {
				latest[id] = max(latest[id], list[i].date)
			}
		}
	}
	return latest
}

// majorityDate returns the latest date that a quorum of c has reached. dates is indexed by server ID.
func majorityDate(c *raft.Members, dates [plan.MaxMachines + 1]int64) (latest int64) {
	for _, date := range dates {
		var reached ServerSet
		for id := range dates {
			reached |= ServerSet(boolToBit(dates[id] >= date)) << id
		}
		if reached.Decides(c) {
			latest = max(latest, date)
		}
	}
	return latest
}

// MajorityDate returns the latest date that the wall clocks of a quorum have reached, counting only running servers.
func (k *Checks) MajorityDate() int64 {
	return k.majorityDateOf(k.Members(), func(s *view.Server) bool { return s.Up })
}

func (k *Checks) majorityDateOf(c *raft.Members, counts func(*view.Server) bool) int64 {
	var dates [plan.MaxMachines + 1]int64
	for _, s := range k.w.Servers() {
		if counts(s) {
			dates[s.ID] = k.w.Date(s)
		}
	}
	return majorityDate(c, dates)
}

// checkNextOccurrence verifies that a repeating reminder's next due time is its first occurrence after the entry's
// date. A reminder therefore keeps its time of day, and fires only once for several missed occurrences.
func (l *scheduledCheck) checkNextOccurrence(lead *view.Server, r chat.Repeat, c chat.Fire, date int64) {
	k := l.k
	var want chatmodel.Occurrence
	if chatmodel.KnowsZone(uint64(lead.ID), r.Zone) {
		want = chatmodel.NextOccurrence(r, date)
		k.markIf(chatmodel.NextOccurrence(r, c.Due).Date <= date, reminderCaughtUp)
		k.markIf(len(chatmodel.ZoneSpans(r.Zone, date, want.Date)) > 1, reminderChangesTime)
	}
	k.markIf(want.Date == 0, reminderLacksZone)
	k.markIf(want.Date != 0 && r.Interval != 0, reminderHasInterval)
	k.markIf(want.Skipped, reminderSkippedTime)
	k.markIf(want.Doubled, reminderDoubledTime)
	if c.Next != want.Date {
		k.fail(ofLater,
			"n%d computed the wrong next time for a repeating reminder\nitem %d repeats as %s; after %s, expected %s, got %s",
			lead.ID, c.ID, describe.Value(r), describe.Date(date), describe.Date(want.Date), describe.Date(c.Next))
	}
}

// applied runs after each command. It records deliveries for the linearizability checker, compares the scheduled
// messages and reminders with the model, and restarts the overdue timer when the leader makes progress.
func (l *scheduledCheck) applied(a AppliedCommand) {
	k := l.k
	m := k.Ledger.Model
	if !m.UsesScheduler() || k.reporter.Failed() {
		return
	}
	k.Looked(ofLater)
	k.recordScheduledDelivery(a)
	if !m.CompareItems(k.Ledger.Chat) && !m.NoticeOmitsOwnItems() {
		return
	}
	switch c := a.Command.(type) {
	case chat.Fire:
		term := l.dueInTerm[scheduledOccurrence{c.ID, c.Due}]
		k.markIf(term != 0 && term < a.Entry.Term && a.Outcome.Message != nil, itemLeftToSuccessor)
		l.overdue = overdueScheduledItem{}
	case chat.TellWriter:
		l.overdue = overdueScheduledItem{}
	}
}

// recordScheduledDelivery adds a synthetic call to the linearizability history for an entry that delivers a scheduled
// message or a reminder. It must see every such entry, because the model infers no deliveries in a history that records
// any.
func (k *Checks) recordScheduledDelivery(a AppliedCommand) {
	msg := a.Outcome.Message
	c, fires := a.Command.(chat.Fire)
	if msg == nil || !fires {
		return
	}
	call := lin.Event{Op: lin.OpRoom, Kind: lin.RoomDeliver, Dev: lin.Operator, Dseq: msg.Index, Seq: uint64(c.ID),
		Body: transcribe.RecordedText(msg.Body)}
	if pair := a.Outcome.Result.Members; pair != [2]chat.UID{} {
		call.Conv = slices.Compact([]uint64{uint64(min(pair[0], pair[1])), uint64(max(pair[0], pair[1]))})
	}
	k.operatorEvents = append(k.operatorEvents,
		OperatorCommand{Call: call, At: a.Entry.Index, Result: chat.Result{Conversation: msg.Conversation, Seq: msg.Seq}})
}

// checkDueItems verifies that a healthy leader makes progress on the scheduled messages and reminders that are due
// according to the clocks of its healthy followers.
func (l *scheduledCheck) checkDueItems() {
	k := l.k
	now := k.w.Now()
	last := l.checkedAt
	if now < last+latencyCheckInterval {
		return
	}
	l.checkedAt = now
	l.detectClockChanges()
	due := l.dueUnderHealthyLeader(last)
	if due == nil || due != l.overdue.item {
		l.overdue = overdueScheduledItem{due, now}
		return
	}
	k.Looked(ofLater)
	began := l.overdue.since
	// The leader may be sleeping until a time that it computed from earlier clock readings.
	if l.clocksDisturbedAt != 0 {
		began = max(began, min(began, l.clocksDisturbedAt)+clockJumpDelay)
	}
	if limit := l.deliveryLimit(); now-began > limit {
		k.fail(ofLater,
			"n%d has not sent a scheduled item that is due\nit has since led a healthy majority for %v, and the limit is %v\nthe item is %s",
			k.w.Leader().ID, (now - began).Round(time.Millisecond), limit, k.Ledger.Model.ItemText(due))
	}
}

// deliveryLimit returns how long a scheduled message or reminder may wait once it is due. It allows for clock drift
// while the leader sleeps, for the author's rate limit, and for the commit.
func (l *scheduledCheck) deliveryLimit() time.Duration {
	limit := ProposalTimeout + (clockJumpDelay - 10*time.Second) + l.k.responseLatencyLimit(&OpenCall{})
	if rate := l.k.Ledger.Model.SendRate(); rate != 0 {
		limit += clockReadingValidity / time.Duration(rate)
	}
	return limit
}

func (l *scheduledCheck) detectClockChanges() {
	w := l.k.w
	for _, s := range w.Servers() {
		offset := w.Date(s) - w.Now().Milliseconds()
		if was := l.clockOffsets[s.ID]; was != 0 && (offset != was || offset != l.clockOffsets[1]) {
			l.clocksDisturbedAt = w.Now()
		}
		l.clockOffsets[s.ID] = offset
	}
}

// dueUnderHealthyLeader returns the first scheduled message or reminder that is due, provided that the leader and a
// majority have been healthy since the given time. Otherwise it returns nil.
func (l *scheduledCheck) dueUnderHealthyLeader(since time.Duration) *chatmodel.ScheduledItem {
	k := l.k
	if !k.Ledger.Model.UsesScheduler() {
		return nil
	}
	lead, healthy := k.healthyServers(since)
	if lead == nil || !healthy[lead.ID] || k.WritesStopped(lead.ID) {
		return nil
	}
	return k.Ledger.Model.NextDueItem(k.majorityDateOf(lead.InForce(), func(s *view.Server) bool { return healthy[s.ID] }))
}
