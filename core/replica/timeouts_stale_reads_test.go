package replica_test

import (
	"strings"
	"testing"
	"time"

	"parley/core/raft"
	"parley/core/replica"
)

// staleRead gives the reason for which a replica refuses a stale read; empty: it answers.
func (c *trio) staleRead(at int, p *crowd) string {
	call := p.calls[0]
	call.ID = 1000 + uint64(c.now)
	call.Command = nil
	call.Query = replica.Whoami{}
	call.Stale = true
	c.step(at, replica.Calls{List: []replica.Call{call}})
	if len(c.replies) != 1 || (c.replies[0].Identity == nil) == (c.replies[0].Why == "") {
		c.b.Fatalf("n%d replies %+v", at+1, c.replies)
	}
	return c.replies[0].Why
}

// Stale reads work during an outage, end at the limit, and work again with the majority. An idle cluster
// stays in contact.
func TestStaleReadsEndWithoutAMajority(t *testing.T) {
	t.Parallel()
	c := newTrio(t, 0, func(cfg *replica.Config) { cfg.StaleFor = 5 * time.Second })
	people := c.signup(1)
	for _, step := range []struct {
		name    string
		cut     bool
		pass    time.Duration
		refused bool
	}{
		{"idle", false, 6 * time.Second, false},
		{"in an outage", true, 4 * time.Second, false},
		{"after the limit", true, 2 * time.Second, true},
		{"with a majority again", false, 2 * time.Second, false},
	} {
		c.loses = func(*replica.PeerMessage) bool { return step.cut }
		c.pass(step.pass)
		for i := range c.machines {
			if why := c.staleRead(i, people); strings.Contains(
				why, "majority of the servers for more than 5s",
			) != step.refused {
				t.Errorf("%s: n%d says %q", step.name, i+1, why)
			}
		}
	}
	c.now += time.Minute // all were paused, and still know their leader
	for i, m := range c.machines {
		if c.staleRead(i, people) == "" {
			t.Errorf("after a pause n%d answers as %v", i+1, m.Role())
		}
	}
}

// The time before a start counts. The only voter is a majority, however long it was down.
func TestStaleLimitCountsEarlierLives(t *testing.T) {
	t.Parallel()
	c := newTrio(t, 0, func(cfg *replica.Config) {
		cfg.StaleFor = 240 * time.Hour
		cfg.CutOff = 240*time.Hour - time.Second
		if cfg.Raft.ID == 1 {
			cfg.Raft.Voters = []raft.ID{1}
		}
	})
	alone := c.machines[0]
	cutOff := c.machines[1]
	if why := cutOff.StaleReadRejection(time.Second); why != "" {
		t.Errorf("at the limit: %s", why)
	}
	if why := cutOff.StaleReadRejection(2 * time.Second); !strings.Contains(why, "more than 10 days") {
		t.Errorf("after the limit: %q", why)
	}
	if why := alone.StaleReadRejection(time.Hour); why != "" {
		t.Errorf("the only voter: %s", why)
	}
}
