package explore

import "parley/core/raft"

// group is a set of nodes, a bit for each id.
type group uint8

func (k *look) those(holds func(*node) bool) (g group) {
	for i, n := range k.all {
		if holds(k.x.nodes[n]) {
			g |= 2 << i
		}
	}
	return g
}

// short gives how many of how many voters a group has in a half where that is no majority; of 0: there is no such half.
func (g group) short(c *raft.Members) (has, of int) {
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

// backers are those who could elect a node now, by their logs, or acknowledge to it as a leader, by their terms.
func (k *look) backers(n *node) group {
	st := &n.status
	return k.those(func(o *node) bool {
		end, _ := o.disk.mark(raft.Index(len(o.disk.entries)))
		mayAcknowledge := st.Role.Kind == raft.Leader && o.disk.hard.Term <= st.Role.Term
		mayElect := end.Term < st.Last.Term || (end.Term == st.Last.Term && end.Index <= st.Last.Index)
		return mayAcknowledge || mayElect
	})
}

// intersect: however the nodes are divided, this one and another cannot both decide.
func (k *look) intersect() {
	a := k.now
	for _, n := range k.all {
		b := k.x.nodes[n]
		if a == b || !a.members.Votes(a.status.ID) || !b.members.Votes(b.status.ID) {
			continue
		}
		ofA := k.backers(a)
		ofB := k.backers(b)
		for side := ofA; side != 0; side = (side - 1) & ofA {
			_, one := side.short(a.members)
			if _, other := (ofB &^ side).short(b.members); one == 0 && other == 0 {
				k.broke("configuration", "%v, of %v, and %v, of %v, could both decide",
					a.status.ID, a.members, b.status.ID, b.members)
			}
		}
	}
}
