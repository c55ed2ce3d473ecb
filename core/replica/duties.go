package replica

import "time"

// A duty is work that no single input asks for: it becomes possible or due as the state and the time move on.
type duty struct {
	// do runs at the end of every Step, so it must be quick if there is nothing to do.
	do func(m *Machine, now time.Duration, out *Output)
	// deadline says when do has work even if no input comes. It changes nothing. It is nil if only an input brings work.
	deadline func(m *Machine) time.Duration
}

// duties lists them in the order in which they run. A comment gives the reason where a duty depends on its place.
// Any other order also changes the order of outputs, which input logs record.
var duties = [...]duty{
	// These three admit the commands, queries and feeds that propose and takeTurns then serve in the same Step.
	{(*Machine).retryReads, (*Machine).readDeadline},
	{(*Machine).retryCalls, func(m *Machine) time.Duration { return m.door.deadline() }},
	{(*Machine).retryAttaches, func(m *Machine) time.Duration { return m.feeds.deadline(m) }},

	{(*Machine).lead, (*Machine).leadDeadline},
	{(*Machine).raise, (*Machine).raiseDeadline},
	{(*Machine).handOver, (*Machine).handOverDeadline},
	{(*Machine).yield, (*Machine).yieldDeadline},
	{(*Machine).tellPresence, (*Machine).presenceDeadline},
	{(*Machine).moveSnapshots, (*Machine).courierDeadline},
	{(*Machine).refill, (*Machine).refillDeadline},
	{(*Machine).bearLog, nil},
	{(*Machine).repeatDigests, (*Machine).digestDeadline},
	{(*Machine).release, (*Machine).releaseDeadline},
	{(*Machine).punctuate, (*Machine).punctuateDeadline}, // after release, which may ask for a comparison
	{(*Machine).scrub, (*Machine).scrubDeadline},
	{ // before the next two: it clears its deadline, and they set it again for those who still wait
		func(m *Machine, _ time.Duration, _ *Output) { m.resumeShares() },
		func(m *Machine) time.Duration { return m.shares.deadline() },
	},
	{(*Machine).propose, nil},
	{(*Machine).takeTurns, (*Machine).turnDeadline}, // before files, operations and relays, whose queries it hands to them
	{
		func(m *Machine, now time.Duration, out *Output) { m.files.tend(m, now, out) },
		func(m *Machine) time.Duration { return m.files.deadline(m) },
	},
	{
		func(m *Machine, now time.Duration, out *Output) { m.notifier.tend(m, now, out) },
		func(m *Machine) time.Duration { return m.notifier.deadline(m) },
	},
	{
		func(m *Machine, _ time.Duration, out *Output) { m.erasure.expire(m, out) },
		func(m *Machine) time.Duration { return m.erasure.expireDeadline(m) },
	},
	{
		func(m *Machine, _ time.Duration, out *Output) { m.erasure.sweep(m, out) },
		func(m *Machine) time.Duration { return m.erasure.sweepDeadline(m) },
	},
	{(*Machine).forwardOperations, (*Machine).operationDeadline},
	{
		func(m *Machine, _ time.Duration, out *Output) { m.relays.tend(m, out) },
		func(m *Machine) time.Duration { return m.relays.deadline() },
	},
	{func(m *Machine, _ time.Duration, out *Output) { m.tickChanges(out) }, (*Machine).changeDeadline},

	{(*Machine).sealForCut, nil}, // before compact, which must see the batch
	{(*Machine).compact, nil},
	{(*Machine).dropRotten, nil},
	{func(m *Machine, _ time.Duration, out *Output) { m.dropUnwanted(out) }, nil},
	{ // after moveSnapshots and dropUnwanted, which let go of snapshots that would hold it up
		func(m *Machine, _ time.Duration, out *Output) { m.erasure.purge(m, out) },
		func(m *Machine) time.Duration { return m.erasure.purgeDeadline(m) },
	},
	{(*Machine).save, (*Machine).saveDeadline}, // last, because it writes what the others have proposed and compacted
}

// settle does what has become possible or due, whatever came in.
func (m *Machine) settle(now time.Duration, out *Output) {
	for i := range duties {
		duties[i].do(m, now, out)
	}
	out.Idle = m.idle()
	if m.fatal != "" {
		out.Fatal = m.fatal
	}
}

// Deadline is when Step(now, Tick{}) is next worth calling.
func (m *Machine) Deadline() time.Duration {
	if m.mending != nil {
		return m.mending.deadline(m)
	}
	d := m.raft.Deadline()
	for i := range duties {
		if deadline := duties[i].deadline; deadline != nil {
			d = min(d, deadline(m))
		}
	}
	return d
}

// never is a deadline that does not come.
const never = time.Duration(1<<63 - 1)
