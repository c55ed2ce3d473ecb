package main

import (
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/spf13/pflag"
	"google.golang.org/protobuf/proto"

	"parley/core/replica"
	"parley/realnet/wire"
	"parley/sim"
	"parley/sim/plan"
)

// conditions are what worlds are run under.
type conditions struct {
	profile    string
	noFaults   []string
	noCheckers []string
	only       string // the one checker that stays on; empty: all
	twin       bool
	codec      string
}

// mixed is the profile of sweeps: one seed in four is a std world, by its number, the others are lite.
const mixed = "mixed"

// The help of flags that several commands have.
const (
	seedHelp = "generate the simulation from this seed (a number or any text)"
	planHelp = "read the plan from `FILE` (- for standard input)"
	jobsHelp = "number of simulations to run in parallel"
	mostHelp = "try at most `N` plans when shrinking (default: about a minute of CPU time)"
)

func (c *conditions) flags(f *pflag.FlagSet, profile string) {
	f.StringVar(&c.profile, "profile", profile,
		"simulation size: lite, std, long, load (simulates processing time) or mixed (std for every "+
			"fourth seed, otherwise lite)")
	f.StringSliceVar(&c.noFaults, "no-fault", nil,
		"disable faults of this `KIND`, such as crash; the per-packet faults are loss, dup, slow and late")
	f.StringSliceVar(&c.noCheckers, "no-checker", nil, "disable the checker `NAME`, such as liveness")
	f.StringVar(&c.only, "only-checker", "", "disable all checkers except `NAME`")
	f.BoolVar(&c.twin, "twin", false, "run every simulation twice and fail if the two runs differ")
	f.StringVar(&c.codec, "codec", "copy",
		"how servers pass messages: copy, or wire to encode them as in production (with --twin, only in the first run)")
}

// check refuses what no world could be run under.
func (c *conditions) check() error {
	if !slices.Contains([]string{mixed, string(plan.Lite), string(plan.Std), string(plan.Long), string(plan.UnderLoad)}, c.profile) {
		return usage("--profile=%s: use lite, std, long, load or mixed", c.profile)
	}
	if c.codec != "copy" && c.codec != "wire" {
		return usage("--codec=%s: use copy or wire", c.codec)
	}
	checkers := append(append(sim.Checkers(), sim.Refusals()...), failover)
	for _, name := range c.noCheckers {
		if !slices.Contains(checkers, name) {
			return usage("--no-checker=%s: use one of %s", name, strings.Join(checkers, ", "))
		}
	}
	if c.only != "" {
		if !slices.Contains(sim.Checkers(), c.only) || len(c.noCheckers) > 0 {
			return usage("--only-checker=%s: use one of %s, and leave out --no-checker", c.only, strings.Join(sim.Checkers(), ", "))
		}
		c.noCheckers = slices.DeleteFunc(checkers, func(name string) bool { return name == c.only })
	}
	if _, err := (sim.Plan{}).Without(c.noFaults...); err != nil {
		return usage("--no-fault: %w", err)
	}
	return nil
}

// plan makes the world of a seed.
func (c *conditions) plan(seed uint64) sim.Plan {
	profile := sim.Profile(c.profile)
	if c.profile == mixed {
		profile = plan.Lite
		if seed%4 == 0 {
			profile = plan.Std
		}
	}
	return c.apply(sim.Generate(seed, profile))
}

func (c *conditions) apply(p sim.Plan) sim.Plan {
	p, err := p.Without(c.noFaults...)
	if err != nil {
		panic(err) // check has looked
	}
	return p
}

// world runs a plan, twice if so wanted.
func (c *conditions) world(p sim.Plan, o sim.Options) sim.Result {
	o.Without = c.noCheckers
	if c.codec == "wire" {
		o.Codec = throughTheWire
	}
	r := guarded(p, o)
	if c.twin && r.Failure == nil {
		if again := guarded(p, sim.Options{Without: c.noCheckers}); again.Trace != r.Trace {
			r.Failure = &sim.Failure{Checker: twin, Rule: "one plan, two runs", At: r.Stats.Virtual, Event: r.Stats.Events,
				Text: fmt.Sprintf("two runs of the same plan differ: trace %016x, then %016x", r.Trace, again.Trace)}
		}
	}
	return r
}

// throughTheWire makes of a message what arrives at the other end of a real connection.
func throughTheWire(m *replica.PeerMessage) (*replica.PeerMessage, error) {
	frame, err := proto.Marshal(wire.EncodePeer(m))
	if err != nil {
		return nil, err
	}
	var arrived wire.PeerMessage
	if err := proto.Unmarshal(frame, &arrived); err != nil {
		return nil, err
	}
	return wire.DecodePeer(&arrived)
}

// guarded runs a plan under the watchdog.
func guarded(p sim.Plan, o sim.Options) sim.Result { return sim.RunWith(p, watched(o)) }

// What no checker says. The first two are no verdicts: what ends so says nothing about what is checked.
const (
	crash  = "crash"
	budget = "budget"
	twin   = "twin"
)

// self is how this program is called. One that holds a planted bug must be called again by its own name.
func self() string {
	if name, err := os.Executable(); err == nil && !strings.Contains(name, "go-build") {
		return name
	}
	return "go run ./cmd/parleysim"
}

// again is the command that runs the world of a seed.
func (c *conditions) again(p *sim.Plan) string {
	return fmt.Sprintf("%s run --profile=%s --seed=%d%s", self(), p.Profile, p.Seed, c.words())
}

// words are the conditions as flags, without the profile.
func (c *conditions) words() string {
	var words strings.Builder
	if len(c.noFaults) > 0 {
		fmt.Fprintf(&words, " --no-fault=%s", strings.Join(c.noFaults, ","))
	}
	if c.only != "" {
		words.WriteString(" --only-checker=" + c.only)
	} else if len(c.noCheckers) > 0 {
		fmt.Fprintf(&words, " --no-checker=%s", strings.Join(c.noCheckers, ","))
	}
	if c.twin {
		words.WriteString(" --twin")
	}
	if c.codec == "wire" {
		words.WriteString(" --codec=wire")
	}
	return words.String()
}
