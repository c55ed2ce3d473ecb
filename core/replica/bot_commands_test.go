package replica_test

import (
	"testing"

	"parley/core/chat"
	"parley/core/replica"
)

// A bot's commands at all servers count against one rate, that of the leader.
func TestBotHasOneRateAtAllServers(t *testing.T) {
	c, leader := relaying(t)
	for _, cmd := range []chat.Command{chat.CreateBot{Name: "ci", Hash: hookHash}, chat.Set{Name: "send-burst", Value: "1"}, chat.Set{Name: "send-rate", Value: "1"}} {
		if r := c.shellAsks(leader, replica.Operate{Command: cmd}); r.Code != "" {
			t.Fatalf("%+v: %s", cmd, r.Code)
		}
	}
	send := func(at int, key byte) replica.Reply {
		return c.shellAsks(at%3, replica.Post{Hash: hookHash, Key: chat.PostKey{key}, Command: chat.Send{To: "u0", Body: "hi"}})
	}
	begin := c.now
	for i := range 3 {
		if r := send(leader+i, byte(i)); r.Result.Seq != uint64(i+1) || r.Replayed || (c.now-begin).Seconds() < float64(i) {
			t.Errorf("message %d after %v: %+v", i+1, c.now-begin, r)
		}
	}
	if r := send(leader, 9); r.Code != string(replica.Rate) {
		t.Errorf("a fourth at once: %+v", r)
	}
	if r := send(leader, 1); !r.Replayed || r.Result.Seq != 2 {
		t.Errorf("a repeat, which is free: %+v", r)
	}
}
