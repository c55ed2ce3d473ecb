package explore

import (
	"flag"
	"strings"
	"testing"
	"time"

	"parley/internal/testing/tier"
)

var rollbacksFlag = flag.String("rollbacks", tier.Size("quick", "all"), "how much TestRollbacks explores: quick or all")

// The client and the cluster follow their rules in every state that the scopes of rollbacks and restores allow.
func TestRollbacks(t *testing.T) {
	tier.Slow(t)
	tier.Again(t, "sweeps")
	began := time.Now()
	err := RunRollbacks(*rollbacksFlag, 0, func(r Result) {
		took := time.Since(began).Seconds()
		t.Logf("%v; %.1f s, %.0f states/s", &r, took, float64(r.States)/took)
		if f := r.Failure; f != nil {
			t.Errorf("FAIL %s: %s\n%s", f.Rule, f.Text, strings.Join(f.Path, "\n"))
		} else if !r.Exhausted {
			t.Errorf("%s: not exhausted", r.Scope.Name)
		}
		began = time.Now()
	})
	if err != nil {
		t.Fatal(err)
	}
}
