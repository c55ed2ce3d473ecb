package check

import (
	"math/bits"

	"parley/core/raft"
)

// Group is a set of servers, a bit for each id.
type Group uint16

// GroupOf returns the group of these servers.
func GroupOf(ids ...raft.ID) (g Group) {
	for _, id := range ids {
		g |= 1 << id
	}
	return g
}

// Size is how many servers the group has.
func (g Group) Size() int { return bits.OnesCount16(uint16(g)) }

// IDs lists the group's servers, the lowest id first.
func (g Group) IDs() (ids []raft.ID) {
	for ; g != 0; g &= g - 1 {
		ids = append(ids, raft.ID(bits.TrailingZeros16(uint16(g))))
	}
	return ids
}

// short gives how many of how many voters a group has in a half where that is no majority; of 0: there is no such half.
func (g Group) short(c *raft.Members) (has, of int) {
	for _, half := range [...][]raft.ID{c.Voters, c.Old} {
		if has = (g & GroupOf(half...)).Size(); len(half) > 0 && 2*has <= len(half) {
			return has, len(half)
		}
	}
	return 0, 0
}

// Decides says that the group is a majority of a configuration: of both halves, if it is joint.
func (g Group) Decides(c *raft.Members) bool {
	_, of := g.short(c)
	return of == 0
}

// SoleVoter says that a server decides alone.
func SoleVoter(c *raft.Members, id raft.ID) bool {
	return GroupOf(c.Voters...)|GroupOf(c.Old...) == GroupOf(id)
}
