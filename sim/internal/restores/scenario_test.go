package restores

import (
	"flag"
	"reflect"
	"strings"
	"testing"

	"parley/sim/plan"
)

var scenarios = flag.Uint64("scenarios", 150, "how many scenarios TestScenarios runs")

// Devices and servers follow their rules through restores and rollbacks, and the scenarios reach every
// coverage point.
func TestScenarios(t *testing.T) {
	t.Parallel()
	met := map[plan.Mark]int{}
	for seed := range *scenarios {
		r := Run(seed)
		if r.Failure != "" {
			t.Fatalf("seed %d: %s\n%s", seed, r.Failure, strings.Join(r.Trace, "\n"))
		}
		for _, m := range r.Marks {
			met[m]++
		}
	}
	for _, m := range Marks() {
		t.Logf("%5d of %d: %s", met[m], *scenarios, m)
		if met[m] == 0 {
			t.Errorf("never: %s", m)
		}
	}
}

// Seeds that reach rare situations pass too.
func TestRareScenarios(t *testing.T) {
	t.Parallel()
	for _, seed := range []uint64{
		26389113262718,  // the cluster goes back in time while a device crosses to it
		182044554223817, // a device stops at a rollback before its signup is taken
		2003077,         // commands are on their way to the new history while their device crosses
		2003312,         // a late answer settles a command of a device that has stopped
		201870872132766, // a lost history refuses the probe, and the device hears that after it has crossed
		591015830,       // repeats of commands that a lost history has answered run after the probe
		592008241,       // a device avoids an old server because of a late E_BUSY, and has no other left
		593000628,       // a device avoids a server to which it has no connection, and has no other left
	} {
		if r := Run(seed); r.Failure != "" {
			t.Errorf("seed %d: %s\n%s", seed, r.Failure, strings.Join(r.Trace, "\n"))
		}
	}
}

// Tracing a scenario does not change its result.
func TestStoryChangesNothing(t *testing.T) {
	t.Parallel()
	for seed := range uint64(5) {
		if quiet, told := runScenario(seed, false), runScenario(seed, true); !reflect.DeepEqual(quiet, told) {
			t.Errorf("seed %d: %+v, and with its story %+v", seed, quiet, told)
		}
	}
}
