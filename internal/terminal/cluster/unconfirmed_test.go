package cluster

import (
	"errors"
	"testing"

	"parley/realnet/client"
)

// A server that is down is named, unless the servers that respond don't know it by that address.
func TestUnconfirmedCauseNamesServers(t *testing.T) {
	refused := errors.New("connection refused")
	got := describeUnconfirmedCause([]client.ServerStatus{
		{Address: "a:1", Node: 1, Members: []client.ServerMember{{Node: 2, Address: "b:1"}, {Node: 3, Address: "c:1"}}},
		{Address: "b:1", Err: refused},
		{Address: "proxy:1", Err: refused},
	})
	if want := "the cluster has no leader (cannot reach n2 or proxy:1)"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
