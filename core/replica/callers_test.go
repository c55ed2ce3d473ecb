package replica_test

import (
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/session"
)

// A leader whose entries were cut, and who leads again, takes these commands again. It does not wait until the log has
// grown to where they stood: in a quiet cluster it never does.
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

	again := people.calls[9]
	before := c.applied
	again.ID++
	c.step(people.leader, replica.Calls{List: []replica.Call{again}})
	if c.applied != before+1 {
		t.Errorf("the command is not carried out; answers: %+v", c.replies)
	}
}

// Two first contacts bring the same device id at once. The one that comes second learns nothing of the other's result.
func TestFirstContactThatLosesItsDeviceIDIsRefused(t *testing.T) {
	a := start(t, nil)
	signup := func(n byte, name string) replica.Call {
		return replica.Call{Conn: replica.Conn(n), ID: 1, Device: session.DeviceID{1}, Token: session.Token{n}, DSeq: 1,
			Command: chat.Signup{Name: name, Token: chat.Token{n}}}
	}
	a.step(replica.Calls{List: []replica.Call{signup(1, "ada"), signup(2, "bob")}})
	a.wait(time.Second)
	a.want(*a.answered(1, 1), session.Applied, "")
	second := a.answered(2, 1)
	a.want(*second, session.NotApplied, string(session.NoSession))
	if second.Result != (chat.Result{}) {
		t.Errorf("it is told %+v", second.Result)
	}
}
