//go:build linux && (slow || nightly)

package storm

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing/synctest"
)

// overlapping lists the faults that can hit a second server during a round. They begin and end without a majority.
var overlapping = strings.Fields(`freeze power disk-stall disk-slow disk-full disk-failing wrong-clock
	isolate cut-peers cut-link cut-outgoing cut-incoming slow-link`)

// shapesNetwork reports whether the fault sets the virtual network's shape, of which there is only one.
func (k faultKind) shapesNetwork() bool {
	return k.name == "isolate" || k.name == "slow-link" || strings.HasPrefix(k.name, "cut-") ||
		strings.HasPrefix(k.name, "stuck-")
}

// drawOverlappingFault adds a second fault to one in five eligible rounds. It uses its own random stream, so it does
// not affect later rounds.
func (p *plannedRound) drawOverlappingFault(kinds []faultKind) {
	random := rand.New(rand.NewPCG(p.pickSeed, 'o'))
	hitsAll := p.hitsAllServers || p.kind.mayCauseOutage || p.kind.target == theCluster
	if p.secondFault || hitsAll || random.IntN(5) != 0 {
		return
	}
	kinds = slices.DeleteFunc(slices.Clone(kinds), func(k faultKind) bool {
		return !slices.Contains(overlapping, k.name) || (k.shapesNetwork() && p.kind.shapesNetwork())
	})
	if len(kinds) > 0 {
		p.secondFault = true
		p.overlappingFault = new(oneOf(random, kinds...))
	}
}

// beginOverlappingFault injects k on another server while the round's own fault lasts.
func (c *virtualCluster) beginOverlappingFault(k *faultKind, r *round, other *server) (end func() error, err error) {
	synctest.Wait() // a server that has just joined needs its process
	c.logStep("  and %s %v", k.name, other)
	second := *r
	second.victim = other
	second.partner = r.victim
	second.pickSeed = r.random().Uint64()
	return k.beginOn(c, &second)
}
