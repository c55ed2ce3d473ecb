package sim

import (
	"parley/sim/internal/check"
	"parley/sim/internal/report"
	"parley/sim/internal/result"
	"parley/sim/internal/shrink"
	"parley/sim/internal/tape"
	"parley/sim/internal/world"
	"parley/sim/plan"
)

// The types that programs name through this package. Each is described where it is defined.
type (
	// Evaluations counts how often each checker has looked.
	Evaluations = check.Evaluations
	// Accident names what may happen to a packet or a save.
	Accident = plan.Accident
	// Delays say how long a link takes.
	Delays = plan.Delays
	// Deviation is one accident of a still plan.
	Deviation = plan.Deviation
	// Dice gives the random values of a seed.
	Dice = plan.Dice
	// Exile is a replica outside the core, and what is wrong with it.
	Exile = plan.Exile
	// Fault is one thing that goes wrong, at a time, for a time.
	Fault = plan.Fault
	// FaultKind names a kind of fault.
	FaultKind = plan.FaultKind
	// Knobs make rare things common, without a hook in production code.
	Knobs = plan.Knobs
	// Liveness is the second phase of a run.
	Liveness = plan.Liveness
	// Mark names something that should happen sometimes.
	Mark = plan.Mark
	// Network is how links behave between faults.
	Network = plan.Network
	// Op is one thing that a client does when it has done the one before.
	Op = plan.Op
	// OpKind names what a client does next.
	OpKind = plan.OpKind
	// Plan is all that goes into a run.
	Plan = plan.Plan
	// Point is a moment of a run at which a replica or a client may die.
	Point = plan.Point
	// Profile says how large the worlds of a sweep are.
	Profile = plan.Profile
	// Remains is what of a save in flight is there after a death.
	Remains = plan.Remains
	// Saying is what a packet says, as far as it names the packet.
	Saying = plan.Saying
	// Shape says how delays spread between the least and the greatest.
	Shape = plan.Shape
	// Span is a length or a point of virtual time, written in a plan as "1.5s".
	Span = plan.Span
	// Target says whom a fault strikes.
	Target = plan.Target
	// Wrong is what can be wrong for good.
	Wrong = plan.Wrong
	// Case is a failure, ready to be told.
	Case = report.Case
	// Line is one line of a story.
	Line = report.Line
	// Failover is how long a cluster had no leader that commits.
	Failover = result.Failover
	// Failure is the first thing that was found wrong.
	Failure = result.Failure
	// Heat says how near a run has come to each limit, in percent.
	Heat = result.Heat
	// Result is what a run came to.
	Result = result.Result
	// Stats say what a run was made of.
	Stats = result.Stats
	// Pass is what one pass of the minimizer did.
	Pass = shrink.Pass
	// Shrunk is what became of a plan.
	Shrunk = shrink.Shrunk
	// Fact is something that a step came to.
	Fact = tape.Fact
	// FactKind says what a Fact tells.
	FactKind = tape.FactKind
	// Step is one event of a run, or a stretch of it outside any event.
	Step = tape.Step
	// Tape is a recording of a run.
	Tape = tape.Tape
	// Who names somebody on a tape.
	Who = tape.Who
	// Check is a rule that every world must keep.
	Check = world.Check
	// Codec makes of a message one that shares nothing with it.
	Codec = world.Codec
	// Moment is a replica as it stands.
	Moment = world.Moment
	// OwnFault is a kind of fault that is made of others, loses packets of its choice, or does both.
	OwnFault = world.OwnFault
	// Watch looks at replicas and changes nothing in them.
	Watch = world.Watch
)
