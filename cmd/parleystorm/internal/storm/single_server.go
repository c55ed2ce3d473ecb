//go:build linux && (slow || nightly)

package storm

import (
	"math/rand/v2"
	"strings"
)

// Some seeds run a single server. In a larger cluster, repair from a peer hides whatever one server loses.

// singleServer is the name that selects single-server runs in -faults.
const singleServer = "single-server"

// needsPeers lists the faults that a single server cannot survive, that cannot affect it, or that would leave an offline
// client without a working address.
var needsPeers = strings.Fields(`cut-peers cut-link damage replace-dead replace-running restart-all rollout condemn rot
	new-port shrink`)

// isSingleServerSeed reports whether a seed runs a single server. One seed in seven does, or every seed if -faults names
// singleServer.
func isSingleServerSeed(seed uint64, kinds []faultKind) bool {
	k, selected := findKind(kinds, singleServer)
	return selected && (k.isNamedInFlag || seed%7 == 2)
}

// adaptToSingleServer removes the second faults, which need another server. It also adds a power cut if the plan has
// none, because only a single server reveals every missing sync.
func (p *Plan) adaptToSingleServer(random *rand.Rand, kinds []faultKind) {
	power, selected := findKind(kinds, "power")
	if selected && !p.hasKind(power.name) {
		p.rounds = append(p.rounds, drawRound(random, power))
	}
	for i := range p.rounds {
		p.rounds[i].secondFault = false
		p.rounds[i].overlappingFault = nil
	}
}
