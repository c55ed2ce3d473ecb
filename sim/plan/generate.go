package plan

import (
	"cmp"
	"slices"
	"time"

	"parley/sim/internal/timing"
)

// Generate makes the plan of a seed: every family of faults is on or off, intensities differ, so
// that seeds are unlike each other (swarm testing).
func (c Catalog) Generate(seed uint64, profile Profile) Plan {
	if profile == UnderLoad && c.DrawLoad != nil {
		return c.DrawLoad(Plan{Format: planFormat, Seed: seed, Profile: profile})
	}
	d := Dice(seed)
	size := sizes(profile)
	r := d.Roll(planPurpose, 0)
	p := Plan{Format: planFormat, Seed: seed, Profile: profile, Voters: size.voters(r), Clients: 1 + r.UpTo(size.clients),
		Chaos: Span(size.chaos), Multi: r.Ppm(250_000), Password: r.Ppm(400_000)}
	p.Knobs = drawKnobs(d.Roll(planPurpose, 1))
	if p.Multi && p.Knobs.MaxDevices > 0 {
		p.Knobs.MaxDevices += 2 // nobody is evicted there, and who is refused at home has nothing more to do
	}
	p.Network = drawNetwork(d.Roll(planPurpose, 2))
	if !p.Network.Streams {
		p.Knobs.SnapshotChunk = 0 // a sender waits half a second for each that is overtaken, as on a real stream none is
	}
	p.Liveness = drawLiveness(d.Roll(planPurpose, 3), p.Voters)
	p.Again = drawAgain(d.Roll(planPurpose, HashText("again")), p.Voters, size.again)
	p.Older = drawOlder(d.Roll(planPurpose, HashText("older")), p.Voters)
	p.Beyond = d.Roll(planPurpose, HashText("beyond")).Ppm(30_000)
	p.Failovers = profile != Lite || d.Roll(planPurpose, HashText("failovers")).Ppm(250_000)
	p.Spares, p.Prefer = drawSpares(d.Roll(planPurpose, HashText("spares"))), true
	p.Newest = len(p.Older) == 0 && d.Roll(planPurpose, HashText("newest")).Ppm(700_000)
	p.Restarts = d.Roll(planPurpose, HashText("restarts")).Ppm(restartsPpm(&p))
	p.Degraded = drawDegraded(d.Roll(planPurpose, HashText("degraded")), profile)
	p.Knobs.drawSwitches(d)
	c.drawFaults(&p, 0, size.faults)
	if slices.ContainsFunc(p.Faults, func(f Fault) bool { return f.Kind == RotExport || f.Kind == RotInstall }) {
		p.Knobs.Scrub = Span(200 * time.Millisecond) // few lives are long enough to wait for more
	}
	items := size.items / p.Clients
	for client := range p.Clients {
		r := d.Roll(planPurpose, uint64(100+client))
		does := weights
		if r.UpTo(4) == 0 {
			does = readerWeights
		}
		p.Ops = append(p.Ops, script(r, client, items/2+r.UpTo(items), p.Clients, drawPace(r, size.rest(p.Clients)), does)...)
	}
	drawn := slices.Clone(p.Faults)
	for _, m := range c.Mixers {
		m.Mix(&p, d.Roll(planPurpose, HashText(m.Name)))
	}
	if profile == Lite {
		c.keepWithinBudget(&p, drawn)
		addMessages(&p)
	}
	return p
}

// restartsPpm favours the plans with spare machines, because only those can have a learner.
func restartsPpm(p *Plan) uint32 {
	if p.Spares > 0 {
		return 300_000
	}
	return 120_000
}

// drawSwitches turns on all that production does in seven plans of ten. The others draw each switch by itself.
func (k *Knobs) drawSwitches(d Dice) {
	draw := func(name string, ppm uint32) bool { return d.Roll(planPurpose, HashText(name)).Ppm(ppm) }
	production := draw("production", 700_000)
	on := func(name string, ppm uint32) bool { return production || draw(name, ppm) }
	k.SurveyWait = Span(200 * time.Millisecond) // production's wait would outlast the faults of a short plan
	if on("busy", 250_000) {
		k.BusyDelay, k.SlowSave = 4*k.Effects, Span(time.Second)
	}
	if !production && draw("broadcasts", 750_000) { // as with --pace-large-rooms
		k.BroadcastBytes = 512
	} else if on("bursts", 250_000) {
		k.BroadcastBytes, k.TakeBursts = 512, true
	}
	if on("keep away", 250_000) {
		k.KeepAway = Span(time.Second)
	}
	if on("stale for", 500_000) {
		k.StaleFor = Span(300 * time.Millisecond)
	}
	if on("short delay", 500_000) {
		k.ShortDelay = k.Effects / 5
	}
	if on("drain", 500_000) {
		k.DrainEvery = Span(100 * time.Millisecond) // so that faults meet the drain of a few feeds
	}
	if on("stall after", 500_000) {
		k.StallAfter = Span(2 * time.Second) // beyond a save of the slowest disk
	}
}

// size is what a profile says about a plan.
type size struct {
	voters  func(r *Roll) int
	clients int // at most
	chaos   time.Duration
	items   int // of all scripts together, about
	faults  int // of one family at most
	again   int // second phases after the first
}

func sizes(p Profile) size {
	few := func(r *Roll) int { return []int{3, 3, 3, 5, 5, 5, 1, 2, 4}[r.UpTo(9)] }
	many := func(r *Roll) int { return []int{3, 3, 3, 5, 5, 5, 1, 2, 4, 6, 7, 7}[r.UpTo(12)] }
	switch p {
	case Std:
		return size{voters: many, clients: 16, chaos: 40 * time.Second, items: 800, faults: 12, again: 3}
	case Long:
		return size{voters: many, clients: 16, chaos: 10 * time.Minute, items: 8000, faults: 60, again: 3}
	}
	return size{voters: few, clients: 5, chaos: 8 * time.Second, items: 160, faults: 3}
}

// rest is the mean time between two things that one client does, so that all do something during most
// of the chaos.
func (s size) rest(clients int) time.Duration {
	return min(s.chaos*time.Duration(clients)/time.Duration(2*s.items), 30*time.Millisecond*time.Duration(clients))
}

func drawKnobs(r *Roll) Knobs {
	ms := func(n int) Span { return Span(time.Duration(n) * time.Millisecond) }
	return Knobs{
		KeepEntries:    []int{1, 4, 16, 64, 1 << 20}[r.UpTo(5)],
		MaxAppend:      []int{1, 200, 1000, 1 << 20}[r.UpTo(4)],
		MaxQueue:       []int{30, 10_000, 10_000, 10_000}[r.UpTo(4)],
		Lease:          ms([]int{3000, 10_000, 30_000}[r.UpTo(3)]),
		Window:         []int{1, 2, 8}[r.UpTo(3)],
		Page:           50,
		Effects:        ms([]int{1, 20, 250, 3000}[r.UpTo(4)]),
		SaveMin:        Span(100 * time.Microsecond),
		SaveMax:        ms([]int{1, 5, 20}[r.UpTo(3)]),
		MaxInflight:    []int{0, 0, 1, 2000}[r.UpTo(4)],
		MaxUncommitted: []int{0, 0, 500, 3000}[r.UpTo(4)],
		SnapshotChunk:  []int{0, 300, 3000}[r.UpTo(3)],
		DriftPpm:       []int{0, 1000, 20_000, timing.MaxDriftPpm}[r.UpTo(4)],
		DigestEvery:    []int{0, 16, 100}[r.UpTo(3)],
		MaxDevices:     []int{0, 0, 0, 1, 2, 4}[r.UpTo(6)],
		Hashing:        ms([]int{0, 40}[r.UpTo(2)]),
		Outbox:         ms([]int{0, 0, 30}[r.UpTo(3)]),
	}
}

// GenerateLong makes a plan whose history has about so many operations, for Record: six people, and
// two minutes between bouts of all that can go wrong. What would grow with the square of the length
// is kept rare or small: new devices, whose tombstones a cluster keeps, restarts, and snapshots.
func (c Catalog) GenerateLong(seed uint64, operations int) Plan {
	const clients, perItem, rest = 6, 1.7, 75 * time.Millisecond
	items := max(1, int(float64(operations)/perItem/clients)) //arch:allow float: an estimate, before the run
	p := c.Generate(seed, Lite)
	p.Profile, p.Voters, p.Clients, p.Multi, p.Ops, p.Liveness, p.Older = Long, 3, clients, false, nil, Liveness{}, nil
	p.Knobs.KeepEntries, p.Knobs.MaxAppend, p.Knobs.MaxQueue = 4096, 1<<20, 10_000
	p.Knobs.Window, p.Knobs.Page, p.Knobs.MaxDevices, p.Knobs.Outbox = 8, 10, 0, 0
	d := Dice(seed)
	for client := range clients {
		r := d.Roll(planPurpose, uint64(100+client))
		p.Ops = append(p.Ops, script(r, client, items, clients, pace{rest: 30 * time.Millisecond}, longWeights)...)
	}
	c.repeatFaults(&p, time.Duration(items)*rest)
	return p
}

// repeatFaults spreads bouts of faults over a long time, each as long as the chaos of a short plan.
func (c Catalog) repeatFaults(p *Plan, length time.Duration) {
	every := 2 * time.Minute
	p.Faults, p.Spares = nil, 0
	for n := uint64(0); n == 0 || time.Duration(n)*every < length; n++ {
		first := len(p.Faults)
		c.drawFaults(p, n+1, 3)
		for i := first; i < len(p.Faults); i++ {
			p.Faults[i].At += Span(time.Duration(n) * every)
		}
	}
	p.Chaos = max(p.Chaos, Span(length))
}

// AddFaults adds the faults that a plan's seed draws from this catalog.
func (c Catalog) AddFaults(p *Plan) { c.drawFaults(p, 0, sizes(p.Profile).faults) }

// drawFaults draws which kinds strike, how often, and when. Every kind has draws of its own.
func (c Catalog) drawFaults(p *Plan, bout uint64, most int) {
	d := Dice(p.Seed)
	// A change takes many commits in a row. Under all faults at once, few would get far before all heals.
	milder := p.Spares > 0 && d.Roll(planPurpose, HashText("milder")).Ppm(600_000)
	for _, f := range c.Faults {
		shortest, longest := cmp.Or(f.Shortest, 20*time.Millisecond), cmp.Or(f.Longest, 1500*time.Millisecond)
		r := d.Roll(planPurpose, bout<<32^HashText(string(f.Kind)))
		if off := r.Ppm(1_000_000 - cmp.Or(f.Chance, 500_000)); off && !(f.Damage && p.Beyond) || f.ByHand || f.Changes && p.Spares == 0 {
			continue
		}
		if milder && !f.Changes && !f.Damage && r.UpTo(4) > 0 {
			continue
		}
		for range f.often(r.LogUpTo(most)) {
			fault := Fault{ID: uint64(len(p.Faults) + 1), Kind: f.Kind,
				At: Span(r.Between(500*time.Millisecond, time.Duration(p.Chaos))), For: Span(r.Between(shortest, longest))}
			if f.Lasting > 0 && r.Ppm(125_000) {
				fault.For = p.Chaos
			}
			f.Aim(r, p, &fault)
			p.Faults = append(p.Faults, fault)
		}
	}
}

// pick is 0 half of the time, else up to most.
func pick(r *Roll, most int) uint32 {
	if r.Ppm(500_000) {
		return 0
	}
	return uint32(1 + r.UpTo(most))
}

// A weight is how often a kind of item comes up.
type weight struct {
	kind OpKind
	n    int
}

// Sends are most of it; the rest keeps it honest. Some people mostly read.
var (
	weights = []weight{{DoSend, 50}, {DoList, 10}, {DoHistory, 14}, {DoWhoami, 3}, {DoLogout, 4}, {DoDelete, 3},
		{DoTakeover, 4}, {DoPasswd, 2}, {DoRepeat, 6}, {DoRest, 4}, {DoDouble, 4}, {DoPeek, 2}, {DoBrowse, 4}, {DoReadTwice, 3},
		{DoMoveFeed, 3}, {DoSquat, 2}, {DoHurry, 5}, {DoBlock, 3}, {DoOverclaim, 4}, {DoQuit, 2}, {DoMistype, 2}}
	readerWeights = []weight{{DoSend, 8}, {DoList, 30}, {DoHistory, 50}, {DoRepeat, 4}, {DoRest, 2}, {DoBrowse, 4}, {DoMoveFeed, 2}}
	longWeights   = []weight{{DoSend, 1000}, {DoList, 200}, {DoHistory, 280}, {DoWhoami, 60}, {DoLogout, 4},
		{DoDelete, 1}, {DoTakeover, 4}, {DoPasswd, 40}, {DoRepeat, 120}, {DoRest, 20}}
)

// pace is how a person's load comes: evenly, or in bursts with pauses between.
type pace struct {
	rest  time.Duration // in the mean
	burst int           // so many things at once, then a pause; 0: evenly
}

func drawPace(r *Roll, rest time.Duration) pace {
	p := pace{rest: rest}
	if r.UpTo(3) == 0 {
		p.burst = 2 + r.LogUpTo(30)
	}
	return p
}

func (p pace) before(r *Roll, nth int) time.Duration {
	switch {
	case p.burst == 0:
		return r.Between(0, 2*p.rest)
	case nth%p.burst == 0:
		return r.Between(0, 2*time.Duration(p.burst)*p.rest)
	}
	return r.Between(0, time.Millisecond)
}

// someAccount is a hot one half of the time: the first one or two.
func someAccount(r *Roll, accounts int) int {
	if r.UpTo(2) == 0 {
		return r.UpTo(min(2, accounts))
	}
	return r.UpTo(accounts)
}

// DrawOps draws so many more operations for one of a world's clients, mostly sends and reads.
func DrawOps(r *Roll, client, items, clients int) []Op {
	return script(r, client, items, clients, pace{rest: 30 * time.Millisecond}, longWeights)
}

// script draws what a client does: so many items, at a pace.
func script(r *Roll, client, items, accounts int, p pace, weights []weight) []Op {
	total := 0
	for _, w := range weights {
		total += w.n
	}
	var ops []Op
	for i := range items {
		n, kind := r.UpTo(total), DoRest
		for _, w := range weights {
			if n -= w.n; n < 0 {
				kind = w.kind
				break
			}
		}
		pause := p.before(r, i)
		if kind == DoRest {
			pause = r.Between(100*time.Millisecond, time.Second)
		}
		ops = append(ops, Op{ID: uint64(client)<<32 + uint64(i) + 1, Client: client, Kind: kind, To: someAccount(r, accounts), Rest: Span(pause)})
	}
	return ops
}
