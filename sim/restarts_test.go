package sim

import (
	"fmt"
	"strings"
	"testing"

	"parley/internal/testing/tier"
)

// Restarts during another server's silence pause writes no longer than documented, and rollbacks still lose nothing.
func TestRestartsWhileOthersAreSilent(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	const learner = `"spares": 2, "faults": [{"kind": "lead", "on": "n1"}],`
	met := map[Mark]int{}
	for seed := range 40 {
		voters := []int{3, 3, 5, 3, 1}[seed%5]
		p, err := ReadPlan(strings.NewReader(fmt.Sprintf(
			`{"seed": %d, "voters": %d, %s "chaos": "1s", "restarts": true, "ops": [{"client": 0, "op": "send"}]}`,
			seed, voters, []string{"", learner}[seed%2])))
		if err != nil {
			t.Fatal(err)
		}
		r := Run(p)
		if r.Failure != nil {
			t.Errorf("seed %d: %v", seed, r.Failure)
		}
		for mark, n := range r.Stats.Marks {
			met[mark] += n
		}
	}
	for _, mark := range []Mark{
		"restart skips the wait for a long-absent voter",
		"restart waits for a silent server",
		"restart is timed in a cluster with a learner",
		"rollback of commits made with a voter that seemed absent",
	} {
		t.Logf("%d times: %s", met[mark], mark)
		if met[mark] == 0 {
			t.Errorf("never: %s", mark)
		}
	}
}
