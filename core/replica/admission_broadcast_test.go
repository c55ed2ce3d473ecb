package replica_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/session"
)

// inLargeRoom is a team at the default send-rate, for which the two members of #general count as 1,000 do
// in production.
func inLargeRoom(t *testing.T) (a *alone, ada, bob *person) {
	a, people := inTeam(t, "ada", "bob")
	a.operator(chat.Set{Name: "send-rate", Value: "5"})
	_ = a.store.Close()
	a.broadcast = 2 * 4096
	a.open()
	return a, people[0], people[1]
}

// In a large room an account keeps its send-rate for short messages, but has no burst. Longer messages
// are further apart.
func TestBroadcastsAreSpaced(t *testing.T) {
	for bytes, pause := range map[int]time.Duration{1: 200 * time.Millisecond, 16384: time.Second} {
		a, ada, bob := inLargeRoom(t)
		send := chat.Send{To: chat.General, Body: strings.Repeat("x", bytes)}
		began := a.now
		a.apply(ada, send)
		for range 30 {
			// these leave the burst to the direct message
			a.want(a.do(ada, send), session.NotApplied, string(replica.Rate))
		}
		a.apply(ada, chat.Send{To: "bob", Body: "does not wait"})
		a.apply(bob, send)
		for range 10 {
			a.wait(time.Duration(a.do(ada, send).AfterMs+1) * time.Millisecond)
			a.apply(ada, send)
		}
		want(t, "time for ten more", (a.now - began).Round(10*time.Millisecond), 10*pause-100*time.Millisecond)

		a.operator(chat.Set{Name: "send-rate", Value: "0"})
		a.apply(ada, send)
		a.apply(ada, send)
	}
}

// The same holds for webhooks and bots, and more webhooks gain their maker nothing.
func TestPostsToLargeRoomAreSpaced(t *testing.T) {
	a, ada, _ := inLargeRoom(t)
	for i, name := range []string{"one", "two"} {
		a.operator(chat.SetRole{Name: "ada", Admin: true})
		a.apply(ada, chat.CreateHook{Room: chat.Where{Name: chat.General}, Name: name,
			Hash: chat.InviteHash{byte(i + 1)}})
		a.wait(time.Second)
	}
	a.operator(chat.CreateBot{Name: "ci", Hash: chat.InviteHash{3}})
	a.call(replica.Call{Query: replica.Post{Hash: chat.InviteHash{3}, Key: chat.PostKey{9},
		Command: chat.ChangeRoom{Op: chat.JoinRoom, Room: chat.Where{Name: chat.General}}}})
	for i, hash := range []byte{1, 2, 3, 3} {
		post := replica.Post{Hash: chat.InviteHash{hash}, Key: chat.PostKey{byte(i + 1)}, Body: "down"}
		if hash == 3 {
			post.Body = ""
			post.Command = chat.Send{To: chat.General, Body: "up"}
		}
		r := a.call(replica.Call{Query: post})
		if i%2 == 1 {
			a.want(r, session.NotApplied, string(replica.Rate))
			a.wait(time.Duration(r.AfterMs+1) * time.Millisecond)
			r = a.call(replica.Call{Query: post})
		}
		a.want(r, session.Applied, "")
	}
}

// With TakeBursts, every kind of sender has its whole send-burst in a large room, and no more.
func TestBurstsToLargeRoomAreTaken(t *testing.T) {
	a, ada, _ := inLargeRoom(t)
	_ = a.store.Close()
	a.takeBursts = true
	a.open()
	general := chat.Where{Name: chat.General}
	send := chat.Send{To: chat.General, Body: strings.Repeat("x", 16384)}
	a.operator(chat.SetRole{Name: "ada", Admin: true})
	a.apply(ada, chat.CreateHook{Room: general, Name: "one", Hash: chat.InviteHash{1}})
	a.apply(ada, chat.CreateHook{Room: general, Name: "two", Hash: chat.InviteHash{2}})
	posts := byte(0)
	post := func(token byte, q replica.Post) replica.Reply {
		posts++
		q.Hash = chat.InviteHash{token}
		q.Key = chat.PostKey{posts}
		return a.call(replica.Call{Query: q})
	}
	for _, bot := range []byte{3, 4} {
		a.operator(chat.CreateBot{Name: fmt.Sprint("bot", bot), Hash: chat.InviteHash{bot}})
		post(bot, replica.Post{Command: chat.ChangeRoom{Op: chat.JoinRoom, Room: general}})
	}
	a.wait(5 * time.Second)
	for _, sender := range []func() replica.Reply{
		func() replica.Reply { return a.do(ada, send) },
		func() replica.Reply { return post(1, replica.Post{Body: send.Body}) },
		func() replica.Reply { return post(2, replica.Post{Body: send.Body}) },
		func() replica.Reply { return post(3, replica.Post{To: send.To, Body: send.Body}) },
		func() replica.Reply { return post(4, replica.Post{Command: send}) },
	} {
		for range chat.DefaultSettings().SendBurst {
			a.want(sender(), session.Applied, "")
		}
		a.want(sender(), session.NotApplied, string(replica.Rate))
	}
	if !a.m.InBurst() {
		t.Error("the bursts are not noticed")
	}
	a.wait(10 * time.Second)
	a.want(a.do(ada, send), session.Applied, "")
	if a.m.InBurst() {
		t.Error("a single message counts as a burst")
	}
}

// longestPauses makes every command in a room a broadcast with a pause of two seconds.
func longestPauses(cfg *replica.Config) { cfg.BroadcastBytes = 1 }

func TestPauseAfterPostHoldsAtAllServers(t *testing.T) {
	c, leader := relaying(t, longestPauses)
	post := func(at int, key byte, cmd chat.Command) string {
		return c.shellAsks(at, replica.Post{Hash: hookHash, Key: chat.PostKey{key}, Command: cmd}).Code
	}
	c.shellAsks(leader, replica.Operate{Command: chat.CreateBot{Name: "ci", Hash: hookHash}})
	post(leader, 1, chat.ChangeRoom{Op: chat.JoinRoom, Room: chat.Where{Name: chat.General}})
	c.shellAsks(leader, replica.Operate{Command: chat.Set{Name: "send-rate", Value: "5"}})
	send := chat.Send{To: chat.General, Body: "up"}
	for taker := range 3 {
		c.wait(2 * time.Second)
		want(t, "after the pause", post(taker, byte(2+taker), send), "")
		c.wait(500 * time.Millisecond)
		for at := range 3 {
			want(t, "within the pause", post(at, 9, send), string(replica.Rate))
		}
	}
}

func TestNotificationsYieldToBroadcasts(t *testing.T) {
	t.Run("with pauses", func(t *testing.T) { notificationsYield(t, longestPauses) })
	t.Run("with bursts", func(t *testing.T) {
		notificationsYield(t, func(cfg *replica.Config) {
			cfg.BroadcastBytes = 1
			cfg.TakeBursts = true
		})
	})
}

func notificationsYield(t *testing.T, configure func(*replica.Config)) {
	const people = 41
	took := map[bool]time.Duration{} // from the first notification to the last
	for _, broadcast := range []bool{false, true} {
		c := newNotified(t, people, configure)
		for i := 2; i < people; i++ {
			c.do(i, subscription(fmt.Sprint("https://web.push.apple.com/u", i)))
		}
		c.shellAsks(c.leader, replica.Operate{Command: chat.Set{Name: "send-rate", Value: "5"}})
		c.do(0, chat.Send{To: chat.General, Body: "@channel"})
		await := func(notifications int) time.Duration {
			for end := c.now + time.Minute; len(c.push.got) < notifications; c.pass(5 * time.Millisecond) {
				if c.now > end {
					t.Fatalf("%d of %d notifications within a minute", len(c.push.got), notifications)
				}
			}
			return c.now
		}
		began := await(1)
		if broadcast {
			c.do(0, chat.Send{To: chat.General, Body: "more"})
		}
		took[broadcast] = await(people-1) - began
	}
	if took[true] <= 2*took[false] {
		t.Errorf("the notifications took %v of simulated time beside a broadcast, and %v without",
			took[true], took[false])
	}
}
