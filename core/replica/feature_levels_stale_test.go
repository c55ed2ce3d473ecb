package replica_test

import (
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
)

// A leader that was frozen during an upgrade must not report that the new level is missing, because clients treat that
// error as final.
func TestDeposedLeaderDoesNotReportMissingLevel(t *testing.T) {
	for name, prepare := range map[string]func(*testing.T, *trio, *replica.Call){
		"command of a device": func(t *testing.T, _ *trio, call *replica.Call) {
			skipUnlessCommandNeedsNewest(t)
			call.DSeq = 2
			call.Through = 1
			call.Command = needsNewest
		},
		"command of an operator": func(t *testing.T, _ *trio, call *replica.Call) {
			skipUnlessCommandNeedsNewest(t)
			*call = replica.Call{Conn: 9, ID: 1, Query: replica.Operate{Command: operatorNeedsNewest}}
		},
		"command of a bot": func(_ *testing.T, c *trio, call *replica.Call) {
			*call = c.botCallNeedingNewest(c.lead())
		},
	} {
		t.Run(name, func(t *testing.T) {
			c := newTrio(t, 0)
			people := c.signup(1)
			call := people.calls[0]
			prepare(t, c, &call)
			frozen := people.leader
			for id := range raft.ID(3) {
				c.tell(id+1, chat.NewestLevel)
			}
			c.wait(time.Second)
			frozenAt := c.now
			c.upgradeWithout(frozen)

			var out replica.Output
			c.machines[frozen].Step(frozenAt, replica.Calls{List: []replica.Call{call}}, &out) // its clock stood still
			replies := out.Replies
			c.loses = nil
			for i := 0; len(replies) == 0 && i < 3000; i++ {
				c.now += 5 * time.Millisecond
				c.step(i%3, replica.Tick{})
				replies = c.replies
			}
			if len(replies) != 1 || replies[0].Code == string(replica.OlderServer) {
				t.Errorf("replies: %+v", replies)
			}
		})
	}
}

// upgradeWithout lets the other two replicas elect a leader and raise the level to the newest.
func (c *trio) upgradeWithout(frozen int) {
	c.b.Helper()
	c.loses = func(m *replica.PeerMessage) bool { return int(m.To) == frozen+1 }
	other := (frozen + 1) % 3
	for range 1000 {
		c.now += 10 * time.Millisecond
		c.step(other, replica.Tick{})
		c.step((frozen+2)%3, replica.Tick{})
		c.step(other, replica.Calls{List: []replica.Call{{Conn: 99, ID: uint64(c.now),
			Query: replica.Require{Level: chat.NewestLevel}}}})
		if len(c.replies) == 1 && c.replies[0].Code == "" {
			return
		}
	}
	c.b.Fatal("the level was not raised")
}
