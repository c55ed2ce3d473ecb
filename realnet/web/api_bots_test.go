package web

import (
	"fmt"
	"net/http"
	"testing"

	"parley/core/chat"
	"parley/realnet/operator"
	"parley/realnet/realnettest"
)

// With a repeat window, the same message to the same place is posted once, on any way in. Keys and edits
// count as before.
func TestAPIRepeatWindow(t *testing.T) {
	room, b := botInOps(t, 1)
	post := func(b apiBot, more ...string) string {
		return b.ok("chat.postMessage", append([]string{"channel", "ops", "text", "hi"}, more...)...).get("ts")
	}
	first := post(b)
	seen := map[string]bool{first: true, post(b): true}
	operateOn(t, room.c, chat.SetBotOption{Name: "echo", Option: chat.BotRepeatWindow, Value: 3600})
	b.want(http.StatusOK, "POST", "/hooks/"+b.token, `{"channel":"#ops","text":"hi"}`)
	id := b.ok("conversations.info", "channel", "ops").get("channel.id")
	if again := post(b, "channel", id); again != first {
		t.Errorf("the repeat of %s is %s", first, again)
	}
	seen[post(b.keyed("k"))] = true
	seen[post(b, "thread_ts", first)] = true
	seen[post(b, "text", "ho")] = true
	if len(seen) != 5 {
		t.Errorf("five messages have become %v", seen)
	}
	for _, text := range []string{"a", "b", "a"} {
		b.ok("chat.update", "channel", "ops", "ts", first, "text", text)
	}
	b.ok("conversations.history", "channel", "ops", "limit", "4").has("messages.*.text", "ho|hi|hi|a|")
}

// Every server shows a bot's last refusal, whether the log, a method or its webhook has refused it.
func TestAPIRefusalsAreShown(t *testing.T) {
	room, _ := botInOps(t, 3)
	b := newAPIBot(t, room.c, "alerts")
	shows := func(want string) {
		t.Helper()
		realnettest.Until(t, want, func() bool {
			for a, err := range operator.ReadAccounts(t.Context(), room.c.Dir(1), "alerts") {
				if r := a.LastRefusal; err == nil && fmt.Sprint(r.Error, " ", r.Method, " ", r.Channel) == want {
					return true
				}
			}
			return false
		})
	}
	id := b.ok("conversations.info", "channel", "ops").get("channel.id")
	b.fails("not_in_channel", "chat.postMessage", "channel", id, "text", "the disk is full")
	shows("not_in_channel chat.postMessage #ops")
	b.fails("channel_not_found", "conversations.history", "channel", "a\x1b\nb")
	shows("channel_not_found conversations.history a b")
	b.fails("unknown_method", "dialog.open")
	shows("unknown_method dialog.open ")
	b.want(http.StatusForbidden, "POST", "/hooks/"+b.token, `{"channel":"#ops","text":"hi"}`)
	shows("not_in_channel webhook #ops")
	operateOn(t, room.c, chat.Suspend{Name: "alerts"})
	b.fails("account_inactive", "auth.test")
	shows("account_inactive auth.test ")
}

// The id that a bot holds of a deleted room leads to the restored one, if the bot may see that. The repeat of a post
// to the deleted room does not get the message that has its number in the copy.
func TestAPIFindsARestoredRoom(t *testing.T) {
	room, b := botInOps(t, 1)
	bot := operateOn(t, room.c, chat.Resume{Name: "echo"}).UID
	begin := func(source string) chat.FinishImport {
		id := operateOn(t, room.c, chat.BeginImport{Source: source, Name: "#plans", Private: true}).Conversation
		return chat.FinishImport{Conversation: id, Name: "#plans", Members: []chat.UID{bot}}
	}
	former := operateOn(t, room.c, begin("first")).Conversation
	id := b.ok("conversations.info", "channel", "plans").get("channel.id")
	b.keyed("k").ok("chat.postMessage", "channel", id, "text", "not in the backup")
	operateOn(t, room.c, chat.DeleteRoom{Room: former, Name: "#plans"})
	operateOn(t, room.c, chat.FinishRestore{Finish: begin("copy"), Former: former})
	b.ok("chat.postMessage", "channel", id, "text", "back")
	b.keyed("k").fails("channel_not_found", "chat.postMessage", "channel", id, "text", "not in the backup")
	b.ok("conversations.history", "channel", "plans").has("messages.*.text", "back|")
	newAPIBot(t, room.c, "other").fails("channel_not_found", "conversations.info", "channel", id)
}
