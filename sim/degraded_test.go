package sim

import (
	"strings"
	"testing"
)

func readDegraded(conditions string) (Plan, error) {
	return ReadPlan(
		strings.NewReader(`{"chaos": "1s", "ops": [{"client": 0, "op": "send"}], "degraded": {` + conditions + `}}`),
	)
}

// A cluster makes progress at each edge of the operating envelope, and at all edges together.
func TestOperatingEnvelope(t *testing.T) {
	t.Parallel()
	const writes = "writes acknowledged by a degraded majority"
	for conditions, want := range map[string]Mark{
		`"syncs": ["0s", "0s", "5s"], "incident": "leader-dies"`: writes,
		`"syncs": ["5s"], "recovery": true`:                      "fast failover after a slow period",
		`"round_trip": "1s", "from_start": true`:                 writes,
		`"loss_ppm": 100000, "incident": "link-breaks"`:          writes,
		`"rate": 125000, "incident": "needs-snapshot"`:           "snapshot installed over a thin link",
		`"rate": 125000, "incident": "needs-log"`:                "log caught up over a thin link",
		`"syncs": ["3s"], "incident": "needs-snapshot"`:          "snapshot installed over a thin link",
		`"syncs": ["2s"], "incident": "handover"`:                "client served by a degraded majority",
		`"round_trip": "300ms", "incident": "disks-fill"`:        "reads served from full, slow disks",

		`"syncs": ["5s"], "round_trip": "1s", "rate": 125000, "loss_ppm": 100000, "incident": "leader-dies"`: writes,
	} {
		p, err := readDegraded(conditions)
		if err != nil {
			t.Fatal(err)
		}
		if r := Run(p); r.Failure != nil || r.Stats.Marks[want] == 0 {
			t.Errorf("%s: want the mark %q and no failure, got %v", conditions, want, r.Failure)
		}
	}
}

// Nothing is promised outside the envelope, so such a plan is rejected.
func TestConditionsOutsideTheEnvelopeAreRejected(t *testing.T) {
	for _, conditions := range []string{
		`"syncs": ["6s"]`, `"round_trip": "2s"`, `"rate": 1`, `"loss_ppm": 200000`, `"incident": "fire"`,
	} {
		if _, err := readDegraded(conditions); err == nil || !strings.Contains(err.Error(), "degraded: ") {
			t.Errorf("%s: got %v", conditions, err)
		}
	}
}
