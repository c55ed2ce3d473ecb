package explore

import "parley/core/raft"

// nodeSet is a set of nodes, represented as a bitmask of their IDs.
type nodeSet uint8

func (k *look) those(holds func(*node) bool) (g nodeSet) {
	for i, n := range k.all {
		if holds(k.x.nodes[n]) {
			g |= 2 << i
		}
	}
	return g
}

// short finds a voter set of c, new or old, in which g has no majority. It returns how many of those voters are in g,
// and the size of the set. Both are 0 if g is a quorum.
func (g nodeSet) short(c *raft.Members) (has, of int) {
	for _, half := range [...][]raft.ID{c.Voters, c.Old} {
		has = 0
		for _, id := range half {
			has += int(g >> id & 1)
		}
		if len(half) > 0 && 2*has <= len(half) {
			return has, len(half)
		}
	}
	return 0, 0
}

// possibleSupporters returns the nodes that could elect n now, judging by their logs, or acknowledge its entries as
// leader, judging by their terms.
func (k *look) possibleSupporters(n *node) nodeSet {
	st := &n.status
	return k.those(func(o *node) bool {
		end, _ := o.disk.mark(raft.Index(len(o.disk.entries)))
		mayAcknowledge := st.Role.Kind == raft.Leader && o.disk.hard.Term <= st.Role.Term
		mayElect := end.Term < st.Last.Term || (end.Term == st.Last.Term && end.Index <= st.Last.Index)
		return mayAcknowledge || mayElect
	})
}

// intersect verifies that no split of the nodes gives both the current node and another node a quorum.
func (k *look) intersect() {
	a := k.now
	for _, n := range k.all {
		b := k.x.nodes[n]
		if a == b || !a.members.Votes(a.status.ID) || !b.members.Votes(b.status.ID) {
			continue
		}
		ofA := k.possibleSupporters(a)
		ofB := k.possibleSupporters(b)
		for side := ofA; side != 0; side = (side - 1) & ofA {
			_, one := side.short(a.members)
			if _, other := (ofB &^ side).short(b.members); one == 0 && other == 0 {
				k.broke("configuration", "the quorums %v (configuration %v) and %v (configuration %v) don't overlap",
					a.status.ID, a.members, b.status.ID, b.members)
			}
		}
	}
}
