package replica

import (
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica/internal/part"
)

// This file lists the replica's background tasks. A task is work that is not the response to a particular input, but
// becomes possible or due as the state changes and time passes. Examples are proposing a batch, compacting the log and
// saving.
//
// Each task has a function that does the work and one that returns its next deadline. Both are registered in one place,
// so that Step and Deadline can't disagree about which tasks exist.

// settle runs all background tasks, such as proposing, compacting and saving. It is called at the end of every Step,
// unless the log is being repaired or the replica has already stopped.
func (m *Machine) settle(now time.Duration, out *Output) {
	w := taskPass{m: m, now: now, out: out}
	w.visitAll()
	out.Idle = m.idle()
	if m.fatal != "" {
		out.Fatal = m.fatal
	}
}

// Deadline returns when the shell should next call Step with a Tick.
func (m *Machine) Deadline() time.Duration {
	if m.mending != nil {
		return min(m.mending.deadline(m), m.watch.deadline(m))
	}
	w := taskPass{m: m, earliestDeadline: min(m.raft.Deadline(), m.watch.deadline(m))}
	w.visitAll()
	return w.earliestDeadline
}

// visitAll visits every background task in execution order. Where a background task's position matters, a comment gives
// the reason. Any other reordering may still change the order of outputs, which input logs record.
//
// The list is a function rather than a slice so that the compiler can inline the calls (see BenchmarkIdleStep).
func (w *taskPass) visitAll() {
	w.visit(
		func(m *Machine, now time.Duration, out *Output) { m.rejoin.tend(m, now, out) },
		func(m *Machine) time.Duration { return m.rejoin.deadline() },
	)
	w.visit(
		func(m *Machine, now time.Duration, out *Output) { m.pledging.runDue(m, now, out) },
		func(m *Machine) time.Duration { return m.pledging.deadline() },
	)
	// Updating the failure detector must precede retryAttaches and save, which depend on whether the other members can
	// form a quorum without this one.
	w.visit(func(m *Machine, now time.Duration, out *Output) { m.losses.announceDownMembers(m, now, out) }, noDeadline)
	w.visit(
		func(m *Machine, now time.Duration, out *Output) { m.draining.closeDueFeeds(m, now, out) },
		func(m *Machine) time.Duration { return m.draining.deadline(m) },
	)

	// The next three tasks retry waiting reads, commands and event feeds. They come early so that propose and
	// serveReads can handle the admitted requests in the same Step.
	w.visit((*Machine).retryReads, (*Machine).readDeadline)
	w.visit((*Machine).retryCalls, func(m *Machine) time.Duration { return m.door.deadline() })
	w.visit((*Machine).retryAttaches, func(m *Machine) time.Duration { return m.feeds.deadline(m) })

	w.visit((*Machine).lead, (*Machine).leadDeadline)
	// Polling the members must precede raiseLevel, which acts on this replica's own response.
	w.visit(
		func(m *Machine, _ time.Duration, _ *Output) { m.raiser.RunDue(m.raiseHost()) },
		func(m *Machine) time.Duration { return m.raiser.Deadline(m.raiseHost()) },
	)
	w.visit(
		func(m *Machine, now time.Duration, out *Output) { m.levels.raiseLevel(m, now, out) },
		func(m *Machine) time.Duration { return m.levels.deadline(m) },
	)
	w.visit((*Machine).handOver, (*Machine).handOverDeadline)
	w.visit((*Machine).yield, (*Machine).yieldDeadline)
	w.visit((*Machine).tellPresence, (*Machine).presenceDeadline)
	w.visit((*Machine).moveSnapshots, (*Machine).courierDeadline)
	w.visit((*Machine).refill, (*Machine).refillDeadline)
	w.visit((*Machine).bearLog, noDeadline)
	w.visit((*Machine).repeatDigests, (*Machine).digestDeadline)
	w.visit(
		func(m *Machine, now time.Duration, out *Output) { m.aside.releaseIfSafe(m, now, out) },
		func(m *Machine) time.Duration { return m.aside.deadline(m) },
	)
	// This must follow releaseIfSafe, which may request a digest comparison.
	w.visit((*Machine).punctuate, (*Machine).punctuateDeadline)
	w.visit((*Machine).scrub, (*Machine).scrubDeadline)
	// Resuming throttled reads must precede propose and serveReads. It clears the quota deadline, and those two set it
	// again for accounts that are still over their quota.
	w.visit(
		func(m *Machine, _ time.Duration, _ *Output) { m.shares.resumeThrottledReads(m) },
		func(m *Machine) time.Duration { return m.shares.deadline() },
	)
	// This must precede propose, which proposes the entries that the scheduler queues.
	w.visit(
		func(m *Machine, _ time.Duration, _ *Output) { m.scheduler.runDue(m) },
		func(m *Machine) time.Duration { return m.scheduler.deadline(m) },
	)
	w.visit((*Machine).propose, noDeadline)
	// Serving reads must precede the tasks for attachments, operator commands and relayed posts, because it hands
	// those tasks their queries.
	w.visit(
		func(m *Machine, now time.Duration, out *Output) { m.turns.serveReads(m, now, out) },
		func(m *Machine) time.Duration { return m.turns.deadline(m) },
	)
	w.visit(
		func(m *Machine, _ time.Duration, _ *Output) { m.files.RunDue(m.filesHost()) },
		func(m *Machine) time.Duration { return m.files.Deadline(m.filesHost()) },
	)
	w.visit(
		func(m *Machine, _ time.Duration, _ *Output) { m.notifier.RunDue(m.notifyHost()) },
		func(m *Machine) time.Duration { return m.notifier.Deadline(m.notifyHost()) },
	)
	w.visit(
		func(m *Machine, _ time.Duration, _ *Output) { m.mailer.RunDue(m.mailHost()) },
		func(m *Machine) time.Duration { return m.mailer.Deadline(m.mailHost()) },
	)
	// This must follow the scheduler, the notifier and the mailer, which may need the wall clock.
	w.visit((*Machine).askClock, noDeadline)
	w.visit(
		func(m *Machine, _ time.Duration, out *Output) { m.erasure.expire(m, out) },
		func(m *Machine) time.Duration { return m.erasure.expireDeadline(m) },
	)
	w.visit(
		func(m *Machine, _ time.Duration, out *Output) { m.erasure.sweep(m, out) },
		func(m *Machine) time.Duration { return m.erasure.sweepDeadline(m) },
	)
	w.visit(
		func(m *Machine, _ time.Duration, out *Output) { m.erasure.expireInvitations(m, out) },
		func(m *Machine) time.Duration { return m.erasure.invitationsDeadline(m) },
	)
	w.visit(
		func(m *Machine, _ time.Duration, out *Output) { m.interactions.runDue(m, out) },
		func(m *Machine) time.Duration { return m.interactions.deadline(m) },
	)
	w.visit(
		func(m *Machine, _ time.Duration, _ *Output) { m.refresher.RunDue(m.refreshHost()) },
		func(m *Machine) time.Duration { return m.refresher.Deadline(m.refreshHost()) },
	)
	w.visit(
		func(m *Machine, _ time.Duration, out *Output) { m.threads.runDue(m, out) },
		func(m *Machine) time.Duration { return m.threads.deadline(m) },
	)
	w.visit(
		func(m *Machine, now time.Duration, out *Output) { m.operators.forward(m, now, out) },
		func(m *Machine) time.Duration { return m.operators.deadline() },
	)
	w.visit(
		func(m *Machine, _ time.Duration, out *Output) { m.relays.runDue(m, out) },
		func(m *Machine) time.Duration { return m.relays.deadline() },
	)
	w.visit(
		func(m *Machine, _ time.Duration, out *Output) { m.changes.runDue(m, out) },
		func(m *Machine) time.Duration { return m.changes.deadline(m) },
	)

	// Sealing the current batch of rows must precede log compaction, which needs to see the sealed batch.
	w.visit(func(m *Machine, now time.Duration, _ *Output) { m.sealIfDue(now) }, noDeadline)
	w.visit((*Machine).compact, noDeadline)
	w.visit((*Machine).dropRotten, noDeadline)
	w.visit(func(m *Machine, _ time.Duration, out *Output) { m.dropUnwanted(out) }, noDeadline)
	// This must follow moveSnapshots and dropUnwanted, which release snapshots that would block the purge.
	w.visit(
		func(m *Machine, _ time.Duration, out *Output) { m.erasure.purge(m, out) },
		func(m *Machine) time.Duration { return m.erasure.purgeDeadline(m) },
	)
	// Saving comes last, because it writes what the other tasks have proposed and compacted.
	w.visit((*Machine).save, (*Machine).saveDeadline)
}

// taskPass is one pass over the tasks, which either runs them or finds their earliest deadline.
type taskPass struct {
	m   *Machine
	now time.Duration
	// out receives the outputs of the tasks. It is nil if the pass only computes the earliest deadline.
	out              *Output
	earliestDeadline time.Duration
}

// visit runs one background task or collects its deadline. The do function runs at the end of every Step, so it must be
// cheap when there is nothing to do. The deadline function returns when there will be work even without further input,
// and must have no side effects.
func (w *taskPass) visit(do func(*Machine, time.Duration, *Output), deadline func(*Machine) time.Duration) {
	if w.out != nil {
		do(w.m, w.now, w.out)
	} else {
		w.earliestDeadline = min(w.earliestDeadline, deadline(w.m))
	}
}

// noDeadline is the deadline function of a background task that gets work only from an input or from another task.
func noDeadline(*Machine) time.Duration { return never }

// never is the deadline of something that is not scheduled.
const never = part.Never

// proposalRetryDelay is how long the leader waits after Raft has rejected a background proposal.
const proposalRetryDelay = time.Second

// proposeBackgroundStep proposes one step of a background task, such as deleting erased rows. It returns the entry's
// log index, or 0 if Raft rejected it.
func proposeBackgroundStep(m *Machine, cmd chat.Command, out *Output) raft.Index {
	m.askForBallast(cmd, out)
	m.proposeOwn(m.now, cmd, out)
	if m.rout.Proposed.Refused != raft.NotRefused {
		return 0
	}
	return m.rout.Proposed.First
}
