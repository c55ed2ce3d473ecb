package sim

import (
	"io"
	"slices"

	"parley/sim/internal/check"
	"parley/sim/internal/cluster"
	"parley/sim/internal/coverage"
	"parley/sim/internal/fault"
	"parley/sim/internal/workload"
	"parley/sim/internal/world"
)

// Options are what a run is watched with; they change nothing.
type Options struct {
	Tape   *Tape  // records everything; nil: nothing
	Until  uint64 // stop behind this event; 0: go on to the end
	Events uint64 // give up after so many; 0: after more than any plan needs
	Codec  Codec  // how packets between servers are copied; nil: a deep copy. Every codec gives the same run

	Without []string // checkers that are not heard, to learn what the others find

	Checks []Check    // rules of one's own
	Faults []OwnFault // kinds of faults of one's own, which the plan may then hold

	// Panics lets runtime errors propagate, for example to a debugger. By default they fail the run as "crash".
	Panics bool

	// Monitor lets a watchdog detect an endless loop, which the simulator can't do because it has no clock. If set, it
	// is called on the run's goroutine when a run starts. The run then calls progress with each event's number before
	// that event, and with 0 before it checks the history. Finally it calls end.
	Monitor func(p Plan) (progress func(event uint64), end func())
}

// Run turns a plan into a verdict; nothing else goes in.
func Run(p Plan) Result { return RunWith(p, Options{}) }

// RunWith is Run, watched.
func RunWith(p Plan, o Options) Result {
	c := o.config()
	if o.Monitor != nil {
		progress, end := o.Monitor(p)
		defer end()
		c.Progress = progress
	}
	return world.Run(p, c)
}

// Record is Run for a plan so long that its history does not fit into memory: the history goes to a
// file, and whoever has that file judges it. Everything else is checked as in Run.
func Record(p Plan, file io.Writer) Result { return Options{}.newWorld(p).Record(file) }

func (o Options) newWorld(p Plan) *world.World { return world.New(p, o.config()) }

func (o Options) config() world.Config {
	return world.Config{Features: o.features(), Config: cluster.Config{Tape: o.Tape, Until: o.Until, Events: o.Events, Codec: o.Codec,
		Without: o.Without, Checks: o.Checks, Panics: o.Panics}}
}

func (o Options) features() []world.Feature {
	return append(workload.Features(), fault.OwnFeature(o.Faults))
}

// Checkers are the names of all checkers. Each counts how often it looks: Stats.Checks.
func Checkers() []string { return check.Names() }

// Refusals are under which names else a run fails: a part of the world does not do what it is asked.
// Without the budget of events, which is not among them, a run may have no end.
func Refusals() []string { return []string{"client", "codec", "disk", "recovery"} }

// checkersExcept returns the Options.Without of a run that only the named checkers judge.
func checkersExcept(names ...string) []string {
	return slices.DeleteFunc(append(Checkers(), Refusals()...), func(name string) bool { return slices.Contains(names, name) })
}

// Marks are all marks there are. A sweep of ten thousand seeds that misses a common one has a hole.
func Marks() (common, rare []Mark) {
	for _, m := range (Options{}).catalog().Marks {
		if coverage.IsRare(m) {
			rare = append(rare, m)
		} else {
			common = append(common, m)
		}
	}
	return common, rare
}
