package shrink

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/tape"
	"parley/sim/plan"
)

// This file contains the passes that simplify a plan's conditions and times. Anything that doesn't cause the failure is
// reset to its default.

// resetKnobs resets the plan's conditions to their defaults: all at once if the failure persists, and otherwise one by
// one.
func (s *shrinker) resetKnobs() {
	if n := len(s.plan().Again); n > 0 { // a failure in the last liveness phase may not need the earlier ones
		s.reset(func(p *plan.Plan) {
			p.Liveness = p.Again[n-1]
			p.Again = nil
		})
		s.reset(func(p *plan.Plan) { p.Again = nil })
	}
	s.reset(func(p *plan.Plan) { p.Failovers = false })
	s.reset(func(p *plan.Plan) { p.Restarts = false })
	s.reset(func(p *plan.Plan) { p.FollowUps = false })
	s.reset(func(p *plan.Plan) { p.Degraded = nil })
	s.reset(func(p *plan.Plan) { p.Prefer = false })
	s.reset(func(p *plan.Plan) { p.Newest = false })
	s.reset(func(p *plan.Plan) { p.Team = false })
	for n := 0; n < s.plan().Spares; n++ {
		s.reset(func(p *plan.Plan) { p.Spares = n })
	}
	plain := plan.DefaultKnobs()
	// Unless servers check their logs with their peers at startup, that fault could roll back a majority, which
	// generated plans never do.
	if s.plan().Has(plan.OldImage) {
		plain.SurveyWait = s.plan().Knobs.SurveyWait
	}
	all := *s.plan()
	all.Knobs = plain
	all.Network = plan.ReliableNetwork()
	all.Multi = false
	all.Password = false
	if all.Still || s.adopt([]plan.Plan{all}) < 0 {
		s.reset(func(p *plan.Plan) { p.Multi = false })
		s.reset(func(p *plan.Plan) { p.Password = false })
		s.reset(func(p *plan.Plan) { p.Older = nil })
		resetFields(s, func(p *plan.Plan) *plan.Network { return &p.Network }, plan.ReliableNetwork())
		resetFields(s, func(p *plan.Plan) *plan.Knobs { return &p.Knobs }, plain)
		resetFields(s, func(p *plan.Plan) *chat.Sizes { return &p.Knobs.Sizes }, chat.Sizes{})
		resetFields(s, func(p *plan.Plan) *replica.Limits { return &p.Knobs.Limits }, replica.Limits{})
	}
}

func (s *shrinker) reset(change func(p *plan.Plan)) {
	p := *s.plan()
	change(&p)
	if s.o.Check(&p) == nil && !samePlan(&p, s.plan()) {
		s.adopt([]plan.Plan{p})
	}
}

func samePlan(a, b *plan.Plan) bool { return string(a.Encode()) == string(b.Encode()) }

// resetFields resets the fields of part of the plan one by one. It works on the JSON encoding, so new fields need no
// code here.
func resetFields[T any](s *shrinker, of func(p *plan.Plan) *T, plain T) {
	want := fields(plain)
	for _, key := range slices.Sorted(maps.Keys(fields(*of(s.plan())))) {
		s.reset(func(p *plan.Plan) {
			now := fields(*of(p))
			if v, ok := want[key]; ok {
				now[key] = v
			} else {
				delete(now, key)
			}
			var changed T
			if err := json.Unmarshal(encoded(now), &changed); err == nil {
				*of(p) = changed
			}
		})
	}
}

func fields(part any) map[string]json.RawMessage {
	m := map[string]json.RawMessage{}
	if err := json.Unmarshal(encoded(part), &m); err != nil {
		panic(fmt.Sprintf("sim: a plan is plain data, and yet: %v", err))
	}
	return m
}

func encoded(v any) []byte {
	text, err := json.Marshal(v)
	if err != nil {
		panic(fmt.Sprintf("sim: a plan is plain data, and yet: %v", err))
	}
	return text
}

// maxDeviations is the most deviations for which a scripted plan is still simpler than a random one.
const maxDeviations = 12

// removeRandomness replaces random link and disk behaviour with a list of deviations. It tries an empty list, then the
// explicit faults, then every delay above the minimum. A long list explains nothing, so in that case the plan stays
// random.
func (s *shrinker) removeRandomness() {
	if s.plan().Still {
		return
	}
	before := s.out.Now
	recorded := s.o.Record(before.Plan)
	named := recordedDeviations(&before.Plan, recorded, false)
	all := recordedDeviations(&before.Plan, recorded, true)
	var plans []plan.Plan
	for _, list := range [][]plan.Deviation{nil, named} {
		for _, delay := range []plan.Span{0, 1} {
			for _, save := range []plan.Span{0, 1} {
				plans = append(plans, withoutRandomness(&before.Plan, delay, save, list))
			}
		}
		if len(named) == 0 {
			break
		}
	}
	still := plans[:4:4]
	plans = append(plans, withoutRandomness(&before.Plan, 0, 0, all))
	if s.adopt(plans) < 0 && s.adopt(reseeded(still...)) < 0 {
		return
	}
	s.thinDeviations()
	if len(s.plan().Deviations) > maxDeviations {
		s.out.Now = before
	}
}

// withoutRandomness returns p with Still set and the given deviations. Packets take the minimum time if delay is 0, and
// the midpoint if it is 1. save does the same for saves.
func withoutRandomness(p *plan.Plan, delay, save plan.Span, list []plan.Deviation) plan.Plan {
	q := *p
	q.Still = true
	q.Deviations = slices.Clone(list)
	least := p.Network.DelayMin + delay*(p.Network.DelayMax-p.Network.DelayMin)/2
	q.Network = plan.Network{DelayMin: least, DelayMax: least}
	q.Knobs.SaveMin += save * (p.Knobs.SaveMax - p.Knobs.SaveMin) / 2
	q.Knobs.SaveMax = q.Knobs.SaveMin
	return q
}

// roundTimes removes or rounds the plan's times and durations.
func (s *shrinker) roundTimes() {
	ms := plan.Span(time.Millisecond)
	s.reset(func(p *plan.Plan) { // first try removing all pauses
		p.Ops = slices.Clone(p.Ops)
		for i := range p.Ops {
			p.Ops[i].Rest = 0
		}
	})
	for i := range s.plan().Ops {
		s.resetTime(func(p *plan.Plan) *plan.Span {
			p.Ops = slices.Clone(p.Ops)
			return &p.Ops[i].Rest
		}, 0, 1000*ms, 100*ms, 10*ms, ms)
	}
	for i := range s.plan().Faults {
		fault := func(p *plan.Plan) *plan.Fault {
			p.Faults = slices.Clone(p.Faults)
			return &p.Faults[i]
		}
		s.resetTime(func(p *plan.Plan) *plan.Span { return &fault(p).For }, 0, 1000*ms, 100*ms, 10*ms, ms)
		s.resetTime(func(p *plan.Plan) *plan.Span { return &fault(p).At }, 1000*ms, 100*ms, 10*ms, ms)
	}
	for i := range s.plan().Deviations {
		s.resetTime(func(p *plan.Plan) *plan.Span {
			p.Deviations = slices.Clone(p.Deviations)
			return &p.Deviations[i].By
		}, 0, 100*ms, 10*ms, ms)
	}
	s.resetTime(func(p *plan.Plan) *plan.Span { return &p.Chaos }, 1000*ms, 100*ms, 10*ms, ms)
	s.resetTime(func(p *plan.Plan) *plan.Span { return &p.Liveness.For }, 1000*ms, 100*ms, 10*ms, ms)
}

// resetTime tries to round a time up to a multiple of each unit, starting with the coarsest. A unit of 0 sets the time
// to zero.
func (s *shrinker) resetTime(of func(p *plan.Plan) *plan.Span, units ...plan.Span) {
	probe := *s.plan()
	now := *of(&probe)
	var plans []plan.Plan
	for _, u := range units {
		round := plan.Span(0)
		if u > 0 {
			if now%u == 0 {
				break
			}
			round = (now + u - 1) / u * u
		}
		if round == now {
			break
		}
		p := *s.plan()
		*of(&p) = round
		if s.o.Check(&p) == nil {
			plans = append(plans, p)
		}
	}
	s.adopt(plans)
}

// recordedDeviations returns the packet and save faults in a recorded run. If all is set, it also includes every packet
// and save that took longer than the minimum.
func recordedDeviations(p *plan.Plan, t *tape.Tape, all bool) []plan.Deviation {
	var list []plan.Deviation
	add := func(do plan.Accident, f *tape.Fact, by time.Duration) {
		list = append(list, plan.Deviation{Do: do, Saying: f.Say, Nth: f.Nth, By: plan.Span(by)})
	}
	usual := time.Duration(p.Network.DelayMax)
	save := time.Duration(p.Knobs.SaveMax)
	if all {
		usual = time.Duration(p.Network.DelayMin)
		save = time.Duration(p.Knobs.SaveMin)
	}
	for i := range t.Facts {
		f := &t.Facts[i]
		took := time.Duration(f.M)
		switch {
		case f.Kind == tape.FactHealed:
			return list
		case f.Kind == tape.FactLost && f.N == 0:
			add(plan.Lose, f, 0)
		case f.Kind == tape.FactSent && tape.Copy(f.N) == tape.Doubled:
			add(plan.Double, f, max(0, took-time.Duration(p.Network.DelayMin)))
		case f.Kind == tape.FactSent && tape.Copy(f.N) == tape.Late:
			add(plan.Late, f, max(0, took-time.Duration(p.Network.DelayMin)))
		case f.Kind == tape.FactSent && took > usual:
			add(plan.Slow, f, took-time.Duration(p.Network.DelayMin))
		case f.Kind == tape.FactBegun && took > save:
			add(plan.Slow, f, took-time.Duration(p.Knobs.SaveMin))
		case f.Kind == tape.FactKept:
			add(plan.Keep, f, 0)
		}
	}
	return list
}
