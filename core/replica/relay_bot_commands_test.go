package replica_test

import (
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/replica"
)

// A bot's commands at all servers count against one rate, and each server refuses what is above it.
func TestBotHasOneRateAtAllServers(t *testing.T) {
	c, leader := relaying(t)
	for _, cmd := range []chat.Command{chat.CreateBot{Name: "ci", Hash: hookHash},
		chat.Set{Name: "send-burst", Value: "1"}, chat.Set{Name: "send-rate", Value: "1"}} {
		if r := c.shellAsks(leader, replica.Operate{Command: cmd}); r.Code != "" {
			t.Fatalf("%+v: %s", cmd, r.Code)
		}
	}
	send := func(at int, key byte) replica.Reply {
		return c.shellAsks(at%3,
			replica.Post{Hash: hookHash, Key: chat.PostKey{key}, Command: chat.Send{To: "u0", Body: "hi"}})
	}
	for i := range 3 {
		c.wait(1100 * time.Millisecond)
		if r := send(leader+i, byte(i)); r.Result.Seq != uint64(i+1) || r.Replayed {
			t.Errorf("message %d: %+v", i+1, r)
		}
		c.wait(300 * time.Millisecond)
		for at := range 3 {
			if r := send(at, 9); r.Code != string(replica.Rate) {
				t.Errorf("another within the second, at n%d: %+v", at+1, r)
			}
		}
	}
	if r := send(leader, 1); !r.Replayed || r.Result.Seq != 2 {
		t.Errorf("a repeat, which is free: %+v", r)
	}
}

// Handling users' clicks neither waits for a bot's send-rate nor uses it up.
func TestClaimsAreExemptFromTheRate(t *testing.T) {
	c, leader := relaying(t)
	for _, cmd := range []chat.Command{chat.CreateBot{Name: "ci", Hash: hookHash},
		chat.Set{Name: "send-burst", Value: "1"}, chat.Set{Name: "send-rate", Value: "1"}} {
		c.shellAsks(leader, replica.Operate{Command: cmd})
	}
	c.shellAsks(leader, replica.Require{Level: chat.NewestLevel})
	claim := chat.HandleInteraction{ID: 1, Step: chat.ClaimInteraction}
	for at := range 3 {
		r := c.shellAsks(at, replica.Post{Hash: hookHash, Key: chat.PostKey{byte(at)}, Command: claim})
		want(t, "the result of a claim", r.Code, string(chat.InteractionExpired))
	}
	r := c.shellAsks(leader, replica.Post{Hash: hookHash, Key: chat.PostKey{9}, Command: chat.Send{To: "u0", Body: "hi"}})
	want(t, "the result of the next message", r.Code, "")
}

// The leader takes one post with a key at a time. When it is refused, the next one does not wait for its timer.
func TestRefusedPostMakesWayForAnotherWithItsKey(t *testing.T) {
	c, leader := relaying(t)
	c.shellAsks(leader, replica.Operate{Command: chat.CreateBot{Name: "ci", Hash: hookHash}})
	c.wait(time.Second)
	var calls []replica.Call
	for i, to := range []string{"nobody", "nobody-else", "u0"} {
		calls = append(calls, replica.Call{Conn: 9, ID: uint64(i + 1),
			Query: replica.Post{Hash: hookHash, Key: chat.PostKey{1}, Command: chat.Send{To: to, Body: "hi"}}})
	}
	c.step((leader+1)%3, replica.Calls{List: calls})
	answers := len(c.replies)
	for i := range 150 {
		c.now += time.Millisecond
		c.step(i%3, replica.Tick{})
		answers += len(c.replies)
	}
	want(t, "answers", answers, len(calls))
}

// Repeats within a bot's window that are under way together are all answered with the first, and wait for no timer.
func TestRepeatsUnderWayAreOnePost(t *testing.T) {
	c, leader := relaying(t)
	c.shellAsks(leader, replica.Operate{Command: chat.CreateBot{Name: "ci", Hash: hookHash}})
	c.shellAsks(leader,
		replica.Operate{Command: chat.SetBotOption{Name: "ci", Option: chat.BotRepeatWindow, Value: 60}})
	c.wait(time.Second)
	var calls []replica.Call
	for i := range uint64(3) {
		post := replica.Post{Hash: hookHash, Key: chat.DeriveIdempotencyKey(1, i, 1000), Command: chat.Send{To: "u0", Body: "hi"}}
		calls = append(calls, replica.Call{Conn: 9, ID: i + 1, Query: post})
	}
	c.step((leader+1)%3, replica.Calls{List: calls})
	replayed := map[bool]int{}
	for i := range 150 {
		for _, r := range c.replies {
			want(t, "number", r.Result.Seq, 1)
			replayed[r.Replayed]++
		}
		c.now += time.Millisecond
		c.step(i%3, replica.Tick{})
	}
	want(t, "new and repeated", [2]int{replayed[false], replayed[true]}, [2]int{1, 2})
}
