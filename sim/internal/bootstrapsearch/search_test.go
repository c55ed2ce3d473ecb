package bootstrapsearch

import (
	"testing"

	"parley/internal/testing/tier"
)

func searchAll(t *testing.T, scopes ...Scope) {
	for _, scope := range scopes {
		states, err := Search(scope)
		if err != nil {
			t.Fatalf("%+v: %v", scope, err)
		}
		t.Logf("%+v: %d states", scope, states)
	}
}

// Founders create exactly one cluster, whatever fails. The guards named founding-… plant bugs for this test.
func TestFoundersMakeOneCluster(t *testing.T) {
	searchAll(t,
		Scope{Founders: 1, Crashes: 2, Losses: 2},
		Scope{Founders: 2, Crashes: 1, Losses: 2, Delays: 1},
		Scope{Founders: 3, Crashes: 1, Losses: 1},
		Scope{Founders: 3, Misdirects: 2})
}

// The same holds with more founders and more faults.
func TestFoundersInLargerScopes(t *testing.T) {
	tier.Nightly(t, "sweeps")
	searchAll(t,
		Scope{Founders: 3, Crashes: 1, Losses: 2, Delays: 1, Misdirects: 1},
		Scope{Founders: 3, Losses: 4, Joins: 2},
		Scope{Founders: 5, Crashes: 1, Losses: 1})
}
