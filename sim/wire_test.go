//go:build slow || nightly

// This file needs gRPC, which a first go test ./sim -seed=N should not have to compile.

package sim

import (
	"testing"

	"google.golang.org/protobuf/proto"

	"parley/core/replica"
	"parley/internal/testing/tier"
	"parley/realnet/wire"
	"parley/sim/plan"
)

// throughTheWire is what really crosses a link between servers.
func throughTheWire(m *replica.PeerMessage) (*replica.PeerMessage, error) {
	data, err := proto.Marshal(wire.EncodePeer(m))
	if err != nil {
		return nil, err
	}
	var w wire.PeerMessage
	if err := proto.Unmarshal(data, &w); err != nil {
		return nil, err
	}
	return wire.DecodePeer(&w)
}

// A run is the same whether messages are copied or encoded and decoded: nothing is shared, and the
// converters lose nothing.
func TestTheWireChangesNothing(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	for seed := range uint64(10) {
		p := Generate(seed, plan.Lite)
		a := runSeed(seed, plan.Lite)
		b := RunWith(p, Options{Codec: throughTheWire})
		if a.Trace != b.Trace || b.Failure != nil {
			t.Errorf("seed %d: trace %016x, through the wire %016x, %v", seed, a.Trace, b.Trace, b.Failure)
		}
	}
}
