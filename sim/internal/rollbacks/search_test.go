package rollbacks

import (
	"slices"
	"testing"
)

// The description of a path has a line for each transition, with its result.
func TestStoryOfARollback(t *testing.T) {
	scope := &Scope{bounds: moveBounds{submit: 2, rollBack: 1}, fastDisk: true}
	x := &search{scope: scope, servers: newServers(scope)}
	next := move{kind: deliver}
	got := x.describePath(x.initialState(),
		[]move{{kind: submit}, next, next, {rollBack, 1}, {detectDisconnect, 0}, {kind: submit}, next, next, next, next})
	want := []string{
		"the user gives a; the client sends a as #2 to s0",
		"the cluster gets a as #2: done at entry 4",
		"the client gets the reply of s0 to a as #2 (done at entry 4); the user is told of a: applied",
		"the cluster is rolled back to entry 3",
		"the connection to s0 ends",
		"the user gives b; the client sends b as #3 to s1",
		"the cluster gets b as #3: E_OTHER_HISTORY at entry 4",
		"the client gets the reply of s1 to b as #3 (E_OTHER_HISTORY at entry 4); the client reports a rollback; the client sends the probe to s1",
		"the cluster gets the probe: E_SEQ_GAP at entry 5, #2 is free",
		"the client gets the reply of s1 to the probe (E_SEQ_GAP at entry 5, #2 is free); the client crosses; " +
			"the client sends a Void as #2 to s1; the client sends b as #3 to s1",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q", got)
	}
}
