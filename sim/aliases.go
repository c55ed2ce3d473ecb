package sim

import (
	"parley/sim/internal/check"
	"parley/sim/internal/cluster"
	"parley/sim/internal/fault"
	"parley/sim/internal/report"
	"parley/sim/internal/result"
	"parley/sim/internal/shrink"
	"parley/sim/internal/tape"
	"parley/sim/plan"
)

// These aliases let other programs use the simulator's types. Each type is documented where it is defined.
type (
	// Evaluations counts how often each checker was evaluated.
	Evaluations = check.Evaluations
	// Accident is a kind of scripted fault that affects one packet or save.
	Accident = plan.Accident
	// Delays is the latency distribution of a link.
	Delays = plan.Delays
	// Deviation is one scripted packet or save fault in a plan that sets Plan.Still.
	Deviation = plan.Deviation
	// Dice is the source of a seed's random values.
	Dice = plan.Dice
	// Exile is a replica that stays faulty throughout a liveness phase.
	Exile = plan.Exile
	// Fault is an injected fault, with its start time and duration.
	Fault = plan.Fault
	// FaultKind names a kind of fault.
	FaultKind = plan.FaultKind
	// Knobs are settings that make rare conditions common without test hooks in production code.
	Knobs = plan.Knobs
	// Liveness is the phase of a run in which a healthy majority must make progress.
	Liveness = plan.Liveness
	// Mark is a coverage point: a condition that some runs should reach.
	Mark = plan.Mark
	// Network describes how links behave while no fault is active.
	Network = plan.Network
	// Op is one operation in a client's script.
	Op = plan.Op
	// OpKind names a kind of client operation.
	OpKind = plan.OpKind
	// Plan is the complete input of a simulation run.
	Plan = plan.Plan
	// Point is a crash point: a moment at which a replica or a client can be crashed.
	Point = plan.Point
	// Profile selects the size of generated runs.
	Profile = plan.Profile
	// Remains says how much of an in-flight save survives a crash.
	Remains = plan.Remains
	// Saying identifies a packet by its contents.
	Saying = plan.Saying
	// Shape is the distribution of delays between their minimum and maximum.
	Shape = plan.Shape
	// Span is a length or a point of virtual time, written in a plan as "1.5s".
	Span = plan.Span
	// Target selects the replica or client that a fault affects.
	Target = plan.Target
	// Wrong is a kind of failure that lasts throughout a liveness phase.
	Wrong = plan.Wrong
	// Case holds a run and its recording, from which reports are generated.
	Case = report.Case
	// Line is one line of a report's event narrative.
	Line = report.Line
	// Failover measures how long a cluster had no leader that could commit.
	Failover = result.Failover
	// Failure is the first violation found in a run.
	Failure = result.Failure
	// Heat says how close a run came to each limit, in percent.
	Heat = result.Heat
	// Result is the outcome of a run.
	Result = result.Result
	// Stats holds the counters of a run.
	Stats = result.Stats
	// Pass describes one pass of the plan minimiser.
	Pass = shrink.Pass
	// Shrunk is the result of minimising a failing plan.
	Shrunk = shrink.Shrunk
	// Fact is one recorded effect of a step.
	Fact = tape.Fact
	// FactKind is the type of a Fact.
	FactKind = tape.FactKind
	// Step is one event of a run, or a period between events.
	Step = tape.Step
	// Tape is a recording of a run.
	Tape = tape.Tape
	// Who identifies a participant in a recording.
	Who = tape.Who
	// Check is a user-supplied invariant that every run must satisfy.
	Check = cluster.Check
	// Codec makes a deep copy of a message.
	Codec = cluster.Codec
	// Moment is the current state of a replica, as passed to a Watch.
	Moment = cluster.Moment
	// OwnFault is a user-supplied fault that combines existing faults, drops selected packets, or does both.
	OwnFault = fault.OwnFault
	// Watch holds callbacks that observe replicas without modifying them.
	Watch = cluster.Watch
)

// Lite is the smallest Profile. Package plan defines the others.
const Lite = plan.Lite
