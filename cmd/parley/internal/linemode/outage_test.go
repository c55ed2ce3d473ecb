//go:build slow || nightly

package linemode

import (
	"slices"
	"testing"

	"parley/realnet/client"
)

// A lost server is told at once; a client that is sent on by the only server it knows tells nothing, unless it
// finds no other.
func TestOnlyOutagesThatLastAreTold(t *testing.T) {
	lost := client.Note{Kind: client.ServerLost, Trying: []string{"n2"}}
	alone := client.Note{Kind: client.ServerLost}
	none := client.Note{Kind: client.NoMajority}
	back := client.Note{Kind: client.ServerBack}
	var o outage
	for i, x := range []struct {
		note client.Note
		say  int
		wait bool
	}{
		{lost, 1, false}, {none, 1, false}, {back, 1, false},
		{alone, 0, true}, {none, 0, false}, {back, 0, false},
		{alone, 0, true}, {none, 0, false},
	} {
		if say, wait := o.heard(x.note, "x"); len(say) != x.say || wait != x.wait {
			t.Errorf("note %d: says %q, waits: %t", i, say, wait)
		}
	}
	if say := o.flush(); !slices.Equal(say, []string{"x", "x"}) {
		t.Errorf("when it lasts it says %q", say)
	}
	if say, _ := o.heard(back, "back"); !slices.Equal(say, []string{"back"}) {
		t.Errorf("after that it says %q", say)
	}
}
