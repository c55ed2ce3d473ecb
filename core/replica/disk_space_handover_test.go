package replica_test

import (
	"testing"
	"time"

	"parley/core/replica"
)

// While all disks are short of space the leader is stable. It hands over when another server has space again.
func TestNoHandoverWhileAllDisksAreShort(t *testing.T) {
	c := newSharers(t)
	leader := c.lead()
	term := c.machines[leader].Status().Raft.Role.Term
	for i := range c.machines {
		c.step(i, replica.Disk{Free: 40 << 20})
	}
	c.pass(time.Minute)
	want(t, "the term", c.machines[leader].Status().Raft.Role.Term, term)

	other := (leader + 2) % 3
	c.step(other, replica.Disk{Free: 100 << 20})
	c.pass(12 * time.Second)
	want(t, "the leader", c.lead(), other)
}
