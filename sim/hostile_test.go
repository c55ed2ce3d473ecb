package sim

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"testing"
	"time"

	"parley/internal/testing/tier"
	"parley/sim/internal/shrink"
	"parley/sim/plan"
)

// Whatever a plan says, as long as ReadPlan takes it: its run comes to a verdict. Plans are generated,
// parts are cut out as the minimizer does, and values are replaced by others that are hardly ever drawn.
func TestEveryPlanThatIsReadRuns(t *testing.T) {
	tier.Slow(t)
	tier.Again(t, "sweeps")
	t.Parallel()
	read := 0
	from, to := seedRange(t, tier.Size[uint64](30, 100))
	for seed := from; seed <= to; seed++ {
		p, ok := hostile(seed)
		if !ok {
			continue
		}
		read++
		if text := crashOf(p, 15_000); text != "" {
			t.Errorf("seed %d: %s\n%s", seed, text, p.Encode())
		}
	}
	if read < int(to-from)/4 {
		t.Errorf("only %d plans were read", read)
	}
}

// crashOf says how the run of a plan ends, if it is with no verdict.
func crashOf(p Plan, events uint64) (text string) {
	defer func() {
		if broken := recover(); broken != nil {
			text = fmt.Sprint(broken)
		}
	}()
	RunWith(p, Options{Events: events, Panics: true})
	return ""
}

// hostile is a plan that nobody would write, if it is one.
func hostile(seed uint64) (Plan, bool) {
	r := Dice(seed).Roll(2, plan.HashText("hostile"))
	p := Generate(seed, []Profile{plan.Lite, plan.Lite, plan.Std}[r.UpTo(3)])
	for range r.UpTo(4) {
		switch r.UpTo(4) {
		case 0:
			if p.Clients > 1 {
				p = shrink.WithoutClient(&p, r.UpTo(p.Clients))
			}
		case 1:
			if p.Voters > 1 {
				p = shrink.WithoutVoter(&p, 1+r.UpTo(p.Voters))
			}
		case 2:
			p.Faults = slices.DeleteFunc(p.Faults, func(Fault) bool { return r.UpTo(2) == 0 })
		case 3:
			p.Ops = slices.DeleteFunc(p.Ops, func(Op) bool { return r.UpTo(2) == 0 })
		}
	}
	if err := p.Check(); err != nil {
		panic(fmt.Sprintf("seed %d: what is left of a plan is none: %v", seed, err))
	}
	text, err := json.Marshal(p)
	if err != nil {
		panic(err)
	}
	var tree any
	if err := json.Unmarshal(text, &tree); err != nil {
		panic(err)
	}
	for range r.UpTo(4) {
		spoilValue(r, tree)
	}
	if text, err = json.Marshal(tree); err != nil {
		panic(err)
	}
	p, err = ReadPlan(bytes.NewReader(text))
	return p, err == nil
}

// spoilValue replaces some value by another of its kind.
func spoilValue(r *plan.Roll, tree any) {
	switch v := tree.(type) {
	case map[string]any:
		var keys []string
		for k := range v {
			keys = append(keys, k)
		}
		slices.Sort(keys)
		k := keys[r.UpTo(len(keys))]
		v[k] = spoiled(r, v[k])
	case []any:
		if len(v) > 0 {
			i := r.UpTo(len(v))
			v[i] = spoiled(r, v[i])
		}
	}
}

func spoiled(r *plan.Roll, old any) any {
	switch old := old.(type) {
	case bool:
		return !old
	case float64:
		return []int64{0, 1, 2, 3, 7, 1 << 20, 1<<31 - 1, 1 << 40, 1 << 52}[r.UpTo(9)]
	case string:
		if _, err := time.ParseDuration(old); err == nil {
			return []string{"0s", "1ns", "1ms", "1s", "1h", "10000h", "2500000h"}[r.UpTo(7)]
		}
		return []string{"", "leader", "that one", "n1", "n2", "c0", "c1", "saving", "down", "bridged"}[r.UpTo(10)]
	}
	spoilValue(r, old)
	return old
}
