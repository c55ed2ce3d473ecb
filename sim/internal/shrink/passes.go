package shrink

import (
	"slices"

	"parley/core/raft"
	"parley/sim/internal/tape"
	"parley/sim/plan"
)

// The passes of the minimizer, each of which makes a plan smaller in one way.

// pin aims every fault at whom it hit, and forgets the kinds that never struck, unless the failure needs them.
func (s *shrinker) pin() {
	s.adopt([]plan.Plan{s.out.Now.Pinned})
	s.thin(len(s.plan().Unstruck), func(p plan.Plan, kept []bool) plan.Plan {
		p.Unstruck = keepOnly(p.Unstruck, kept)
		return p
	})
}

// cutEnd leaves out what was to come after the failure.
func (s *shrinker) cutEnd() {
	r := &s.out.Now
	ops := r.Plan
	ops.Ops = nil
	begun := slices.Clone(r.Begun)
	for _, o := range r.Plan.Ops {
		if o.IsTimed() {
			ops.Ops = append(ops.Ops, o)
		} else if o.Client < len(begun) && begun[o.Client] > 0 {
			begun[o.Client]--
			ops.Ops = append(ops.Ops, o)
		}
	}
	if at := plan.Span(r.Failure.At) + 1; at < r.Plan.Chaos {
		both := ops
		both.Chaos = at
		both.Faults = slices.DeleteFunc(slices.Clone(both.Faults), func(f plan.Fault) bool { return f.At > at })
		s.adopt([]plan.Plan{both, ops})
		return
	}
	s.adopt([]plan.Plan{ops})
	var shorter []plan.Plan
	for _, n := range []plan.Span{8, 4, 2} {
		p := s.out.Now.Plan
		p.Chaos /= n
		shorter = append(shorter, p)
	}
	s.adopt(shorter)
}

func (s *shrinker) thinFaults() {
	s.thin(len(s.plan().Faults), func(p plan.Plan, kept []bool) plan.Plan {
		p.Faults = keepOnly(p.Faults, kept)
		return p
	})
}

func (s *shrinker) thinDeviations() {
	s.thin(len(s.plan().Deviations), func(p plan.Plan, kept []bool) plan.Plan {
		p.Deviations = keepOnly(p.Deviations, kept)
		return p
	})
}

func keepOnly[T any](all []T, kept []bool) []T {
	var out []T
	for i, x := range all {
		if kept[i] {
			out = append(out, x)
		}
	}
	return out
}

// thinOps takes ops away. One that repeats another goes with it; the time that one took in rest goes to
// the next of the same client, so that what is left stays about where it was.
func (s *shrinker) thinOps() {
	part := make([]int, len(s.plan().Ops)) // of each op
	last, n := map[int]int{}, 0
	for i, o := range s.plan().Ops {
		if of, ok := last[o.Client]; ok && o.Kind == plan.DoRepeat {
			part[i] = of
			continue
		}
		part[i], last[o.Client] = n, n
		n++
	}
	s.thin(n, func(p plan.Plan, kept []bool) plan.Plan {
		rest := map[int]plan.Span{}
		var ops []plan.Op
		for i, o := range p.Ops {
			rest[o.Client] += o.Rest
			if kept[part[i]] {
				o.Rest, rest[o.Client] = rest[o.Client], 0
				ops = append(ops, o)
			}
		}
		p.Ops = ops
		return p
	})
}

// dropClients takes clients away, and the accounts with them.
func (s *shrinker) dropClients() {
	p := s.plan()
	var fewer []plan.Plan
	for n := 1; n < p.Clients; n++ {
		q := *p
		for q.Clients > n {
			q = WithoutClient(&q, q.Clients-1)
		}
		fewer = append(fewer, q)
	}
	if s.adopt(fewer) < 0 && p.Clients > 2 {
		s.adopt(reseeded(fewer[:2]...))
	}
	for n := s.plan().Clients - 1; n >= 0; n-- {
		gone, idle := *s.plan(), *s.plan()
		idle.Ops = slices.DeleteFunc(slices.Clone(idle.Ops), func(o plan.Op) bool { return o.Client == n })
		if gone.Clients > 1 {
			s.adopt(append([]plan.Plan{WithoutClient(&gone, n), idle}, reseeded(WithoutClient(&gone, n))...))
		} else {
			s.adopt([]plan.Plan{idle})
		}
	}
}

// reseeds is how many other dice are tried where taking somebody away has moved those behind to other
// draws.
const reseeds = 8

func reseeded(plans ...plan.Plan) []plan.Plan {
	var out []plan.Plan
	for seed := range uint64(reseeds) {
		for _, p := range plans {
			p.RandomSeed = &seed
			out = append(out, p)
		}
	}
	return out
}

// WithoutClient is the plan without a client and its account; those behind move up.
func WithoutClient(p *plan.Plan, n int) plan.Plan {
	q := *p
	q.Clients--
	q.Ops, q.Faults = nil, nil
	for _, o := range p.Ops {
		if o.Client == n || o.To == n {
			continue
		}
		o.Client, o.To = moved(o.Client, n), moved(o.To, n)
		q.Ops = append(q.Ops, o)
	}
	for _, f := range p.Faults {
		kind, on := f.On.Place()
		if kind == 'c' && on == n {
			continue
		}
		if kind == 'c' {
			f.On = plan.Target(tape.Client(moved(on, n)).String())
		}
		q.Faults = append(q.Faults, f)
	}
	return q
}

// moved is the place of somebody when the one at gone is no more.
func moved(place, gone int) int {
	if place > gone {
		return place - 1
	}
	return place
}

// dropVoters takes replicas away, the last ones first and as many as it can.
func (s *shrinker) dropVoters() {
	p := s.plan()
	var fewer []plan.Plan
	for n := 1; n < p.Voters; n++ {
		q := *p
		for q.Voters > n {
			q = WithoutVoter(&q, q.Voters)
		}
		fewer = append(fewer, q)
	}
	if s.adopt(fewer) < 0 {
		s.adopt(reseeded(fewer...))
	}
	for id := s.plan().Voters - 1; id > 0 && !s.over; id-- {
		s.adopt([]plan.Plan{WithoutVoter(s.plan(), id)})
	}
}

// WithoutVoter is the plan without a replica; those behind move up.
func WithoutVoter(p *plan.Plan, id int) plan.Plan {
	q := *p
	q.Voters--
	q.Faults, q.Deviations, q.Older = nil, nil, nil
	for _, old := range p.Older {
		if old != id {
			q.Older = append(q.Older, moved(old, id))
		}
	}
	for _, f := range p.Faults {
		kind, on := f.On.Place()
		if kind == 'n' && on == id {
			continue
		}
		if kind == 'n' {
			f.On = plan.Target(tape.Node(raft.ID(moved(on, id))).String())
		}
		q.Faults = append(q.Faults, f)
	}
	for _, d := range p.Deviations {
		if int(d.From) == id || int(d.To) == id {
			continue
		}
		d.From, d.To = raft.ID(moved(int(d.From), id)), raft.ID(moved(int(d.To), id))
		q.Deviations = append(q.Deviations, d)
	}
	q.Liveness, q.Again = withoutVoter(p.Liveness, id, q.Voters), nil
	for _, l := range p.Again {
		q.Again = append(q.Again, withoutVoter(l, id, q.Voters))
	}
	return q
}

// withoutVoter is the phase when a replica is no more and so many are left.
func withoutVoter(l plan.Liveness, id, left int) plan.Liveness {
	all := l.Exiles
	l.Exiles = nil
	for _, e := range all {
		kind, on := e.On.Place()
		if kind == 'n' && on == id || len(l.Exiles) == (left-1)/2 || e.How.HasPartner() && left <= 3 {
			continue
		}
		if kind == 'n' {
			e.On = plan.Target(tape.Node(raft.ID(moved(on, id))).String())
		}
		l.Exiles = append(l.Exiles, e)
	}
	return l
}

// dropTrials lets the second phases go, or as much of them as it can. The first one left becomes the first.
func (s *shrinker) dropTrials() {
	set := func(p *plan.Plan, all []plan.Liveness) {
		p.Liveness, p.Again = plan.Liveness{}, nil
		if len(all) > 0 {
			p.Liveness, p.Again = all[0], all[1:]
		}
	}
	s.reset(func(p *plan.Plan) { set(p, nil) })
	s.thin(len(s.plan().Phases()), func(p plan.Plan, kept []bool) plan.Plan {
		set(&p, keepOnly(p.Phases(), kept))
		return p
	})
	for i := range s.plan().Phases() {
		s.thin(len(s.plan().Phases()[i].Exiles), func(p plan.Plan, kept []bool) plan.Plan {
			all := p.Phases()
			all[i].Exiles = keepOnly(all[i].Exiles, kept)
			set(&p, all)
			return p
		})
	}
}
