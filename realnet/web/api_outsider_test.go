package web

import "testing"

// A bot finds a public room, but reads nothing in it until it joins, and again after it leaves.
func TestAPIBotReadsOnlyItsRooms(t *testing.T) {
	room, insider := botInOps(t, 1)
	ts := insider.ok("chat.postMessage", "channel", "ops", "text", "the door code").get("ts")
	insider.ok("pins.add", "channel", "ops", "timestamp", ts)
	member := insider.ok("auth.test").get("user_id")
	b := newAPIBot(t, room.c, "ci")
	wantAccess := func(isMember bool) {
		t.Helper()
		for _, call := range [][]string{
			{"conversations.history"}, {"conversations.members"}, {"pins.list"}, {"conversations.replies", "ts", ts},
			{"reactions.get", "timestamp", ts}, {"chat.getPermalink", "message_ts", ts},
		} {
			if args := append([]string{"channel", "ops"}, call[1:]...); isMember {
				b.ok(call[0], args...)
			} else {
				b.fails("not_in_channel", call[0], args...)
			}
		}
		b.ok("conversations.info", "channel", "ops")
		if shared := b.ok("users.conversations", "user", member).get("channels.*.name"); (shared == "ops|") != isMember {
			t.Errorf("it shares %q with the other bot", shared)
		}
	}
	wantAccess(false)
	b.ok("conversations.join", "channel", "ops")
	insider.ok("conversations.history", "channel", "ops", "limit", "1").has("messages.0.text", "joined the room")
	wantAccess(true)
	b.ok("conversations.leave", "channel", "ops")
	wantAccess(false)
}
