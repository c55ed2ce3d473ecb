package world

import (
	"slices"
	"time"

	"parley/core/raft"
	"parley/core/replica"
	"parley/sim/internal/chatmodel"
	"parley/sim/internal/check"
	"parley/sim/internal/client"
	"parley/sim/internal/cluster"
	"parley/sim/internal/coverage"
	"parley/sim/internal/service"
	"parley/sim/internal/timing"
	"parley/sim/plan"
)

// This file runs the convergence phase, and enforces the deadlines by which all outstanding work must finish.

// corruptionGracePeriod is how long corruption must seem to exceed what the cluster tolerates before the final checks
// are skipped. It allows for repairs and two digest comparisons, after which the checks may apply again.
const corruptionGracePeriod = 12 * time.Second

// Recover runs the convergence phase: it heals all faults and requires all outstanding work to finish.
func (w *World) Recover() {
	if w.Failed() {
		return
	}
	w.Heal()
	w.RunUntil(corruptionGracePeriod, func() bool { return !w.Atlas.Excused() })
	w.FinishChanges()
	w.Checks.Looked("liveness")
	if !w.awaitClients() {
		w.Fail("liveness", "clients are stuck although all faults have ended: %s", w.Pool.DescribeUnfinished())
		return
	}
	if !w.RunUntil(60*time.Second, func() bool { return w.Upgrades.DescribeOutdated() == "" }) {
		w.Fail("levels", "the upgrade is incomplete a minute after every server got the new version: %s", w.Upgrades.DescribeOutdated())
		return
	}
	w.Pool.AwaitImports()
	w.SSO.AwaitSignOuts()
	w.awaitDueScheduledItems()
	if !w.RunUntil(60*time.Second, func() bool { return w.describeLaggard() == "" }) {
		w.Fail("liveness", "the cluster has not caught up a minute after the last command: %s", w.describeLaggard())
		if !w.Failed() { // "liveness" is disabled, so let the history's audits report the missing events
			w.History.Phase("drained")
		}
		return
	}
	if w.Atlas.Excused() { // corruption exceeded what the cluster tolerates, so outstanding work need not finish
		w.Mark(coverage.BeyondExcused, "")
		return
	}
	w.BeginStep("drained", -1)
	w.History.Phase("drained")
	w.finalReads()
	if !w.RunUntil(60*time.Second, func() bool { return w.DescribeUnconverged() == "" }) {
		w.Fail("liveness", "the replicas have not converged a minute after the final reads: %s", w.DescribeUnconverged())
		return
	}
	w.findAll(w.lost)
	w.finishRepairs()
	if w.Plan.HasErasure() {
		w.AwaitErasure()
		w.MustConverge("the last purge")
	}
	w.Files.AwaitFilePlacement()
	w.AwaitNotificationsAndEmails()
	w.Checks.Settled()
	w.RunCustomFinalChecks()
}

// Limits on how long clients may make no progress after all faults have healed. stuckLimit applies while other activity
// could explain the delay, and idleLimit applies otherwise.
const (
	stuckLimit = 2 * time.Minute
	idleLimit  = 30 * time.Second
)

// awaitClients runs until all clients have finished. It returns false if they are stuck, which means that no client has
// progressed for idleLimit while the servers were idle too, or for stuckLimit in any case.
func (w *World) awaitClients() bool {
	logEndAtHeal := raft.Index(len(w.Checks.Log))
	done := w.Pool.Done()
	applied := w.AppliedUpTo(logEndAtHeal)
	clientProgressAt := w.Now()
	otherProgressAt := w.Now()
	nextCheckAt := w.Now()
	stuck := func() bool {
		if w.Now() < nextCheckAt {
			return false
		}
		nextCheckAt = w.Now() + time.Second
		if now := w.Pool.Done(); now != done {
			done = now
			clientProgressAt = w.Now()
		}
		resting := slices.ContainsFunc(w.Pool.Clients, func(c *client.Client) bool { return c.IsResting() })
		saving := slices.ContainsFunc(w.Servers, (*cluster.Server).SavesSlowly)
		if now := w.AppliedUpTo(logEndAtHeal); now > applied || resting || saving {
			applied = max(applied, now)
			otherProgressAt = w.Now()
		}
		limit := stuckLimit
		if resting { // a handwritten plan may have a long pause
			limit *= 2
		}
		return w.Now()-clientProgressAt > limit || w.Now()-max(clientProgressAt, otherProgressAt, w.LastClientDelay()) > idleLimit
	}
	return w.RunUntil(time.Duration(plan.MaxChaos), func() bool { return w.Pool.AllClientsFinished() || stuck() }) &&
		w.Pool.AllClientsFinished()
}

// describeLaggard describes a feed or replica that is lagging, or returns "".
func (w *World) describeLaggard() string {
	if w.Atlas.Excused() {
		return ""
	}
	s := w.Leader()
	if s == nil {
		return "there is no leader"
	}
	if text := w.Pool.DescribeLaggingFeed(s); text != "" {
		return text
	}
	return w.DescribeUnconverged()
}

// finalReads makes every client read back all its data, so that no loss goes unobserved.
func (w *World) finalReads() {
	for _, c := range w.Pool.Clients {
		if !c.IsMember() || c.Session().Stopped() != "" {
			continue
		}
		c.ReadAll(w.finalQueries(c))
	}
	if !w.RunUntil(60*time.Second, w.Pool.AllClientsFinished) {
		w.Fail("liveness", "the final reads did not finish within a minute: %s", w.Pool.DescribeUnfinished())
	}
}

// FinishChanges requires all requested membership changes to finish.
func (w *World) FinishChanges() {
	if !w.Operators.Active() || w.Failed() {
		return
	}
	w.Checks.Looked("liveness")
	before := w.Checks.Members()
	giveUp := w.ThrottleRetries(w.Files.DeclareUnreachableFilesLost)
	if !w.RunUntil(changeLimit, func() bool { giveUp(); return w.Atlas.Excused() || w.Operators.DescribeUnfinishedChange() == "" }) {
		w.Fail("liveness", "a membership change did not finish within %v, with %s: %s",
			changeLimit, w.Wrong(), w.Operators.DescribeUnfinishedChange())
	}
	w.MarkIf(len(w.Core()) < len(w.Members()) && !slices.Equal(before.Voters, w.Checks.Members().Voters),
		coverage.ChangedWithoutSome, "")
}

// changeLimit is the time allowed for all pending changes once a majority is healthy.
const changeLimit = time.Minute

// AwaitNotificationsAndEmails waits for pending notifications and emails. The limit allows for the push delay, a hung
// request, a stale wall-clock reading and the backoff.
func (w *World) AwaitNotificationsAndEmails() {
	if w.Push.Enabled() && !w.Failed() {
		w.Push.AwaitNotifications(time.Minute+min(w.Now(), service.LongestRetryPause), "", "all faults healed")
		w.MustConverge("the last notification")
		w.Mail.AwaitEmails()
	}
}

// erasureLimit is how long erased data may remain after all faults have healed. It exceeds the longest retention period
// that a run waits for, plus the sweep that deletes the rows and two rounds of disk purges.
const erasureLimit = 45 * time.Second

// AwaitErasure waits until all due messages have expired and no running server holds erased data.
func (w *World) AwaitErasure() {
	if !w.Plan.HasErasure() {
		return
	}
	end := w.Now() + erasureLimit
	for ; !w.Failed() && !w.Atlas.Excused() &&
		w.Checks.PendingErasure(chatmodel.Now) != ""; w.Run(w.Now() + 200*time.Millisecond) {
		if w.Now() > end {
			w.Fail("erasure", "%s\nthis is still the case %v after all faults healed",
				w.Checks.PendingErasure(chatmodel.Now), erasureLimit)
		}
	}
	if !w.Failed() && !w.Atlas.Excused() {
		w.Checks.CheckErasureComplete()
	}
}

const (
	// ScheduledItemLimit allows for a clock jump, the backoff after a failure, and an election.
	ScheduledItemLimit = 30 * time.Second
	// DeliveryLimit is the time within which a leader must propose a due item, plus a commit on a reliable network.
	DeliveryLimit = check.ProposalTimeout + 20*time.Millisecond
	// FailoverLimit also allows for an election and a leadership transfer to a lower voter.
	FailoverLimit = 2*DeliveryLimit + 3*timing.ElectionBase + timing.PreferWithin
)

// AwaitScheduledItems runs until no scheduled message or reminder is due within the given time and all authors have
// been notified. Each item must be handled within limit, counted from when it is due and the previous item is done.
// since names the preceding event, for the failure message.
func (w *World) AwaitScheduledItems(within, limit time.Duration, since string) {
	const pace = 20 * time.Millisecond
	m := w.Model()
	var awaited *chatmodel.ScheduledItem
	for began := w.Now(); !w.Failed() && !w.Atlas.Excused(); w.Run(w.Now() + pace) {
		w.Checks.Looked("later")
		date := w.Checks.MajorityDate()
		switch due := m.NextDueItem(date); {
		case m.NextDueItem(date+within.Milliseconds()) == nil:
			return
		case due == nil || due != awaited:
			awaited = due
			began = w.Now()
		case w.Now()-began > limit:
			w.Fail("later",
				"a scheduled item is due, but was not sent, and its author was not notified\nthis is still the case %v after %s\nthe item is %s",
				limit, since, m.ItemText(due))
			return
		}
	}
}

// awaitDueScheduledItems waits for the scheduled messages and reminders that are due. It runs before the clients' final
// reads, so that those see every message.
func (w *World) awaitDueScheduledItems() {
	if w.Model().UsesScheduler() {
		w.AwaitScheduledItems(3*time.Second, ScheduledItemLimit, "all faults healed")
	}
}

// finalQueries returns the queries that read back everything that the user has seen.
func (w *World) finalQueries(c *client.Client) (list []replica.Query) {
	for _, f := range w.features {
		if f.FinalReads != nil {
			list = append(list, f.FinalReads(c)...)
		}
	}
	return list
}
