package sim

import (
	"io"
	"strconv"
	"time"

	"parley/sim/internal/fault"
	"parley/sim/internal/world"
	"parley/sim/plan"
)

// Generate returns the plan for a seed. Each seed enables a different subset of fault kinds, at different intensities
// (swarm testing).
func Generate(seed uint64, profile Profile) Plan {
	return Options{}.catalog().Generate(seed, profile)
}

// Generate is like the package-level Generate, but also adds the faults in o.Faults to every plan.
func (o Options) Generate(seed uint64, profile Profile) Plan {
	p := Generate(seed, profile)
	world.CatalogOf([]world.Feature{fault.OwnFeature(o.Faults)}).AddFaults(&p)
	return p
}

// GenerateLong returns a plan whose history has roughly the given number of operations, for use with Record.
func GenerateLong(seed uint64, operations int) Plan {
	return Options{}.catalog().GenerateLong(seed, operations)
}

// ReadPlan reads and validates one plan. Omitted fields default to three replicas, two clients, a reliable network and
// eight seconds of faults.
func ReadPlan(r io.Reader) (Plan, error) { return Options{}.ReadPlan(r) }

// ReadPlan is like the package-level ReadPlan, but also accepts the faults in o.Faults.
func (o Options) ReadPlan(r io.Reader) (Plan, error) { return o.catalog().Read(r) }

func (o Options) catalog() plan.Catalog { return world.CatalogOf(o.features()) }

// SeedOf derives a seed from any text, such as a commit ID. A decimal number is used as it is.
func SeedOf(text string) uint64 {
	if n, err := strconv.ParseUint(text, 10, 64); err == nil {
		return n
	}
	return plan.HashText(text)
}

// FaultKinds returns every kind of fault that a generated plan can contain.
func FaultKinds() []FaultKind { return Options{}.catalog().DrawnFaults() }

// Points returns the crash points of a plan: every moment in its fault phase just after a replica or its disk changed.
func Points(p Plan) []Point { return Options{}.newWorld(p).CrashPoints() }

// ClientPoints returns the crash points of clients: the moments after each step of a client, its outbox or its cursor.
func ClientPoints(p Plan) []Point { return Options{}.newWorld(p).Pool.ClientCrashPoints() }

// Canary returns a plan that must fail, to prove that a batch of runs can detect bugs. It takes the seed's plan, makes
// one disk acknowledge saves that it doesn't keep, and removes other faults so that nothing else can cause the failure.
func Canary(seed uint64) Plan {
	p := Generate(seed, plan.Lite)
	p.Note = "a canary: it must fail"
	p.Beyond = false
	p.Older = nil
	p.Failovers = false
	p.Restarts = false
	p.Degraded = nil
	p.Newest = false
	p.Voters = 3
	p.Knobs.DriftPpm = 0
	p.Knobs.SnapshotChunk = 0
	p.Liveness = Liveness{}
	p.Knobs.MaxInflight = 0
	p.Knobs.MaxUncommitted = 0
	p.Knobs.DigestEvery = 0 // comparing digests would flush rows to disk
	p.Prefer = false
	// Keep rows in memory, so that the replica doesn't notice that they are missing from the disk.
	p.Knobs.Effects = Span(3 * time.Second)
	if p.HasErasure() { // a purge would also notice the missing rows
		p.Knobs.PurgeAfter = Span(5 * time.Second)
	}
	p.Network = Network{DelayMin: p.Network.DelayMin, DelayMax: p.Network.DelayMax}
	p.Faults = []Fault{{ID: 1, Kind: plan.LyingDisk, On: "n2", At: Span(time.Second), For: Span(time.Second)}}
	return p
}

// Short returns a plan with few faults and operations that still covers elections, commands, reads, feeds, snapshots
// and a restart. It has few enough crash points to try them all.
func Short(seed uint64) Plan {
	p := Generate(seed, plan.Lite)
	p.Voters = 3
	p.Clients = 2
	p.Beyond = false
	p.Failovers = false
	p.Restarts = false
	p.Degraded = nil
	p.Liveness = Liveness{}
	p.Chaos = Span(1200 * time.Millisecond)
	p.Knobs.Effects = min(p.Knobs.Effects, Span(20*time.Millisecond))
	p.Knobs.KeepEntries = min(p.Knobs.KeepEntries, 4)
	p.Faults = []Fault{
		{ID: 1, Kind: plan.Crash, On: "n1", At: Span(400 * time.Millisecond), For: Span(300 * time.Millisecond)},
	}
	p.Ops = nil
	for c := range p.Clients {
		for i, kind := range []OpKind{plan.DoSend, plan.DoHistory, plan.DoPasswd, plan.DoHurry, plan.DoList, plan.DoQuit, plan.DoSend} {
			p.Ops = append(p.Ops, Op{ID: uint64(c)<<32 + uint64(i) + 1, Client: c, Kind: kind, To: 1 - c,
				Rest: Span(20 * time.Millisecond)})
		}
	}
	return p
}
