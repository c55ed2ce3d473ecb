package replica_test

import (
	"testing"
	"time"

	"parley/core/raft"
	"parley/core/replica"
	"parley/core/store"
)

// On a slow disk, sequential writes cost one sync each, and the last rows are still written when the writes stop.
func TestRowsShareASlowSync(t *testing.T) {
	c := newTrio(t, 0, func(cfg *replica.Config) {
		cfg.Raft.Voters = []raft.ID{cfg.Raft.ID}
	})
	p := c.signup(1)
	c.pass(time.Second)
	m := c.machines[p.leader]
	step := func(after time.Duration, in replica.Input) *store.Save {
		var out replica.Output
		c.now += after
		m.Step(c.now, in, &out)
		return out.Save
	}
	for i := range 5 {
		p.calls[0].ID++
		p.calls[0].DSeq++
		save := step(10*time.Millisecond, replica.Calls{List: p.calls})
		if save == nil || len(save.Append) == 0 {
			t.Fatalf("write %d waits for another save", i)
		}
		step(2*time.Second, replica.Stored{Saved: store.Saved{Seq: save.Seq}})
	}
	c.pass(2 * time.Second)
	if applied := m.Status().Applied; len(c.wrote[applied]) == 0 {
		t.Errorf("the rows up to entry %d were not written", applied)
	}
}
