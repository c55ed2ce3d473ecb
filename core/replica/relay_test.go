package replica_test

import (
	"strings"
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/session"
)

var hookHash = chat.InviteHash{7}

// relaying is three replicas at the newest level, and the leader's place.
func relaying(t *testing.T, alter ...func(*replica.Config)) (c *trio, leader int) {
	c = newTrio(t, 0, alter...)
	leader = c.signup(1).leader
	for id := range raft.ID(3) {
		c.tell(id+1, chat.NewestLevel)
	}
	c.require(leader)
	c.wait(time.Second)
	return c, leader
}

// shellAsks gives a query to one replica, and waits for the answer.
func (c *trio) shellAsks(at int, q replica.Query) replica.Reply {
	c.b.Helper()
	c.step(at, replica.Calls{List: []replica.Call{{Conn: 9, ID: uint64(c.now), Query: q}}})
	for i := 0; len(c.replies) == 0; i++ {
		if i == 3000 {
			c.b.Fatalf("no answer to %T", q)
		}
		c.now += 5 * time.Millisecond
		c.step(i%3, replica.Tick{})
	}
	c.now++
	return c.replies[0]
}

// A post gets through although its first copy is lost. Repeated at another replica, it is answered with
// the position of the first.
func TestPostIsRelayedOnce(t *testing.T) {
	c, leader := relaying(t)
	c.shellAsks(leader, replica.Operate{Command: chat.CreateBot{Name: "ci", Hash: hookHash}})
	lost := 0
	c.loses = func(m *replica.PeerMessage) bool {
		if m.Relay != nil {
			lost++
		}
		return m.Relay != nil && lost == 1
	}
	post := replica.Post{Hash: hookHash, Key: chat.PostKey{1}, To: "u0", Body: strings.Repeat("long ", 10_000)}
	first := c.shellAsks((leader+1)%3, post)
	again := c.shellAsks((leader+2)%3, post)
	repeatsFirst := again.Replayed && again.Pos == first.Pos && again.Result.Seq == 1
	if first.Code != "" || first.Replayed || lost != 2 || !repeatsFirst {
		t.Errorf("after %d relays: %+v, then %+v", lost, first, again)
	}
	c.loses = func(m *replica.PeerMessage) bool { return m.Relay != nil }
	post.Key[0]++
	if r := c.shellAsks((leader+1)%3, post); r.Class != session.Unknown {
		t.Errorf("without a way to the leader: %+v", r)
	}
}

// A leader that has lost a batch with its term takes it again when it leads once more.
func TestImportBatchAfterALostTerm(t *testing.T) {
	c, leader := relaying(t)
	id := c.shellAsks(leader,
		replica.Operate{Command: chat.BeginImport{Source: "C1", Name: "#ops"}}).Result.Conversation
	var batch replica.ImportMessages
	for seq := range uint64(100) {
		batch.List = append(batch.List, chat.ImportMessage{Conversation: id, Seq: seq + 1, Body: "hi"})
	}
	cutOff := func(at int) {
		c.loses = func(m *replica.PeerMessage) bool { return int(m.From) == at+1 || int(m.To) == at+1 }
	}
	cutOff(leader)
	c.step(leader, replica.Peer{Message: &replica.PeerMessage{Relay: &replica.Relay{Messages: batch.List}}})
	for now, rounds := leader, 0; rounds == 0 || now != leader; rounds++ {
		if rounds == 40 {
			t.Fatal("the first leader is never elected again")
		}
		cutOff(now)
		c.pass(3 * time.Second)
		c.loses = nil
		c.pass(time.Second)
		now = c.lead()
	}
	want(t, "imported with the lost term", c.machines[leader].Chat().Imports().HasMessage(id, 1), false)
	want(t, "code", c.shellAsks(leader, batch).Code, "")
}

// A program's posts have the rate of an account. Repeats cost nothing.
func TestRateOfPosts(t *testing.T) {
	a := start(t, func(s *chat.Settings) {
		s.SendPerSec = 1
		s.SendBurst = 2
	})
	newest(a)
	a.operator(chat.CreateBot{Name: "ci", Hash: hookHash})
	for _, c := range []struct {
		key  byte
		code replica.Code
	}{{1, ""}, {1, ""}, {2, ""}, {3, replica.Rate}, {2, ""}} {
		r := a.call(replica.Call{Query: replica.Post{Hash: hookHash, Key: chat.PostKey{c.key}, To: "ada", Body: "hi"}})
		want(t, "code", r.Code, string(c.code))
	}
}

// A batch of an import ends at the message that is refused, and can be given again.
func TestImportBatch(t *testing.T) {
	c, leader := relaying(t)
	at := (leader + 1) % 3
	id := c.shellAsks(at, replica.Operate{Command: chat.BeginImport{Source: "C1", Name: "#ops"}}).Result.Conversation
	var batch replica.ImportMessages
	for i, body := range []string{"one", "\xff", "three"} {
		batch.List = append(batch.List, chat.ImportMessage{Conversation: id, Seq: uint64(i + 1), Body: body})
	}
	if r := c.shellAsks(at, batch); r.Result.Code != chat.BadText || r.Result.Seq != 2 {
		t.Errorf("with a bad text: %+v", r)
	}
	batch.List[1].Body = "two"
	for range 2 {
		want(t, "code", c.shellAsks(at, batch).Code, "")
	}
	want(t, "imported", c.machines[leader].Chat().Imports().ImportSite().Conversations[0].Messages, 3)
	gap := replica.ImportMessages{List: []chat.ImportMessage{{Conversation: id, Seq: 5, Body: "five"}}}
	want(t, "with a gap", c.shellAsks(at, gap).Result.Code, chat.Retry)
}

// The pause between the copies of an unanswered post grows, and starts short again for the next post.
func TestRelayBacksOff(t *testing.T) {
	c, leader := relaying(t)
	c.shellAsks(leader, replica.Operate{Command: chat.CreateBot{Name: "ci", Hash: hookHash}})
	for key := range byte(2) {
		var sent []time.Duration
		c.loses = func(m *replica.PeerMessage) bool {
			if m.Relay != nil {
				sent = append(sent, c.now)
			}
			return m.Relay != nil
		}
		c.shellAsks((leader+1)%3, replica.Post{Hash: hookHash, Key: chat.PostKey{1, key}, To: "u0", Body: "hello"})
		if len(sent) < 4 || sent[1]-sent[0] > 300*time.Millisecond || sent[3]-sent[2] < 500*time.Millisecond {
			t.Errorf("post %d was sent at %v", key, sent)
		}
	}
}
