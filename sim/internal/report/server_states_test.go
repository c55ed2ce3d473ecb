package report

import (
	"slices"
	"testing"

	"parley/sim/internal/result"
)

// A report that has no room for every server's state keeps the server that the failure blames.
func TestBlamedServerIsKept(t *testing.T) {
	c := &Case{Result: result.Result{Failure: &result.Failure{Checker: "raft", Text: "n1 committed entry 4",
		State: []string{"n1 down", "n2 leads term 1", "n3 follower in term 1"}}}}
	if got, want := c.statesThatFit(2), []string{"n1 down", "n3 follower in term 1"}; !slices.Equal(got, want) {
		t.Errorf("the report shows %q, want %q", got, want)
	}
}
