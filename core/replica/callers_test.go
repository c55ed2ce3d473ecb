package replica_test

import (
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
)

// A leader whose entries were cut, and who leads again, takes these commands again. It does not wait until the log has grown
// to where they stood: in a quiet cluster it never does.
func TestReelectedLeaderTakesCommandsThatWereCut(t *testing.T) {
	c := newTrio(t, 0)
	people := c.signup(10)
	old := raft.ID(people.leader + 1)
	c.step(people.leader, replica.Knows{Member: old, Level: chat.NewestLevel})
	c.loses = func(m *replica.PeerMessage) bool { return m.From == old || m.To == old }
	c.send(people)
	c.pass(time.Second)
	c.loses = nil
	c.pass(time.Second)
	c.step(c.lead(), replica.Resign{})
	c.pass(time.Second)
	if c.lead() != people.leader {
		t.Fatalf("n%d leads, want %v again", c.lead()+1, old)
	}

	again, before := people.calls[9], c.applied
	again.ID++
	if c.step(people.leader, replica.Calls{List: []replica.Call{again}}); c.applied != before+1 {
		t.Errorf("the command is not carried out; answers: %+v", c.replies)
	}
}
