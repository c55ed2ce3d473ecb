package sim

import (
	"io"
	"strconv"
	"time"

	"parley/sim/internal/world"
	"parley/sim/plan"
)

// Generate makes the plan of a seed. Each kind of fault is on or off and intensities differ, so that
// seeds are unlike each other.
func Generate(seed uint64, profile Profile) Plan {
	return Options{}.catalog().Generate(seed, profile)
}

// Generate is like the function of that name; every plan also has the faults of o.
func (o Options) Generate(seed uint64, profile Profile) Plan {
	p := Generate(seed, profile)
	world.CatalogOf([]world.Feature{world.OwnFeature(o.Faults)}).AddFaults(&p)
	return p
}

// GenerateLong makes a plan whose history has about so many operations, for Record.
func GenerateLong(seed uint64, operations int) Plan {
	return Options{}.catalog().GenerateLong(seed, operations)
}

// ReadPlan reads one plan, and refuses what would not run as it stands there. What a plan written by hand leaves out is
// plain: three replicas, two clients, a quiet network, eight seconds.
func ReadPlan(r io.Reader) (Plan, error) { return Options{}.ReadPlan(r) }

// ReadPlan is like the function of that name, and knows the faults of o.
func (o Options) ReadPlan(r io.Reader) (Plan, error) { return o.catalog().Read(r) }

func (o Options) catalog() plan.Catalog { return world.CatalogOf(o.features()) }

// SeedOf makes a seed of any text, a commit id for example; a number is itself.
func SeedOf(text string) uint64 {
	if n, err := strconv.ParseUint(text, 10, 64); err == nil {
		return n
	}
	return plan.HashText(text)
}

// FaultKinds are all faults that the plan of a seed may hold.
func FaultKinds() []FaultKind { return Options{}.catalog().DrawnFaults() }

// Points are all moments during the chaos of a plan behind which a replica or its disk is not as it was before.
func Points(p Plan) []Point { return Options{}.newWorld(p).Points() }

// ClientPoints are the same for clients: the moments behind each step of a client, of its outbox and of its cursor.
func ClientPoints(p Plan) []Point { return Options{}.newWorld(p).ClientPoints() }

// Canary is a plan that must fail: a sweep that sees it pass is blind. It is the plan of a seed to which
// the lie of one disk is added, in a world otherwise calm enough
// that nothing else can be what is found.
func Canary(seed uint64) Plan {
	p := Generate(seed, Lite)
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
	p.Knobs.DigestEvery = 0 // a comparison writes rows
	p.Prefer = false
	p.Knobs.Effects = Span(3 * time.Second) // rows stay in memory, where nobody misses what the disk has not
	if p.HasErasure() {                     // a purge would miss it, too
		p.Knobs.PurgeAfter = Span(5 * time.Second)
	}
	p.Network = Network{DelayMin: p.Network.DelayMin, DelayMax: p.Network.DelayMax}
	p.Faults = []Fault{{ID: 1, Kind: LyingDisk, On: "n2", At: Span(time.Second), For: Span(time.Second)}}
	return p
}

// Short is a plan of a seed in which little goes wrong and little is done, but all that a cluster does: elections,
// commands, reads, feeds, snapshots, a restart. Its crash points are few enough to try them all.
func Short(seed uint64) Plan {
	p := Generate(seed, Lite)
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
		{ID: 1, Kind: Crash, On: "n1", At: Span(400 * time.Millisecond), For: Span(300 * time.Millisecond)},
	}
	p.Ops = nil
	for c := range p.Clients {
		for i, kind := range []OpKind{DoSend, DoHistory, DoPasswd, DoHurry, DoList, DoQuit, DoSend} {
			p.Ops = append(p.Ops, Op{ID: uint64(c)<<32 + uint64(i) + 1, Client: c, Kind: kind, To: 1 - c,
				Rest: Span(20 * time.Millisecond)})
		}
	}
	return p
}
