package check

import (
	"math/bits"

	"parley/core/raft"
)

// ServerSet is a set of servers, represented as a bitmask of their IDs.
type ServerSet uint16

// GroupOf returns the set that contains the given servers.
func GroupOf(ids ...raft.ID) (g ServerSet) {
	for _, id := range ids {
		g |= 1 << id
	}
	return g
}

// Size returns the number of servers in the set.
func (g ServerSet) Size() int { return bits.OnesCount16(uint16(g)) }

// IDs returns the IDs of the servers in the set, in ascending order.
func (g ServerSet) IDs() (ids []raft.ID) {
	for ; g != 0; g &= g - 1 {
		ids = append(ids, raft.ID(bits.TrailingZeros16(uint16(g))))
	}
	return ids
}

// missingMajority finds a voter set of c, new or old, in which g has no majority. It returns how many of those voters
// are in g, and the size of the set. Both are 0 if g is a quorum.
func (g ServerSet) missingMajority(c *raft.Members) (has, of int) {
	for _, half := range [...][]raft.ID{c.Voters, c.Old} {
		if has = (g & GroupOf(half...)).Size(); len(half) > 0 && 2*has <= len(half) {
			return has, len(half)
		}
	}
	return 0, 0
}

// Decides reports whether the set is a quorum of c. A joint configuration needs majorities of both the old and the new
// voters.
func (g ServerSet) Decides(c *raft.Members) bool {
	_, of := g.missingMajority(c)
	return of == 0
}

// SoleVoter reports whether id is the only voter in c.
func SoleVoter(c *raft.Members, id raft.ID) bool {
	return GroupOf(c.Voters...)|GroupOf(c.Old...) == GroupOf(id)
}
