package web

import (
	"fmt"
	"testing"
	"time"

	"parley/core/chat"
)

func secondsFromNow(d time.Duration) string { return fmt.Sprint(time.Now().Add(d).Unix()) }

func exactlyIn(d time.Duration) string {
	return fmt.Sprintf("%.3f", float64(time.Now().Add(d).UnixMilli())/1000)
}

// A bot schedules messages, lists them by conversation and time, and deletes one. Nobody else sees them.
func TestAPIScheduledMessages(t *testing.T) {
	room, b := botInOps(t, 1)
	soon := secondsFromNow(time.Hour)
	later := secondsFromNow(2 * time.Hour)
	first := b.ok("chat.scheduleMessage", "channel", "ops", "post_at", soon, "text", "1 &lt; 2").has("post_at",
		soon, "warning", "")
	id := first.get("scheduled_message_id")
	direct := b.ok("chat.scheduleMessage",
		"channel", "@ada", "post_at", later+".000", "text", "@ada", "link_names", "false")
	room.has("#ops")

	const list = "chat.scheduledMessages.list"
	b.ok(list).has("scheduled_messages.*.text", "1 &lt; 2|＠ada|", "scheduled_messages.0.id",
		id, "scheduled_messages.0.post_at", soon,
		"scheduled_messages.*.channel_id", first.get("channel")+"|"+direct.get("channel")+"|")
	b.ok(list, "channel", "ops").has("scheduled_messages.*.id", id+"|")
	b.ok(list, "latest", soon).has("scheduled_messages.*.id", id+"|")
	b.ok(list, "oldest", later).has("scheduled_messages.*.text", "＠ada|")
	next := b.ok(list, "limit", "1").has("scheduled_messages.*.id", id+"|").get("response_metadata.next_cursor")
	b.ok(list, "limit", "1", "cursor", next).has("scheduled_messages.*.text",
		"＠ada|", "response_metadata.next_cursor", "")
	b.fails("invalid_channel", list, "channel", "nowhere")
	b.fails("invalid_arguments", list, "oldest", "NaN")

	other := newAPIBot(t, room.c, "other")
	other.ok(list).has("scheduled_messages.*.id", "")
	other.fails("invalid_scheduled_message_id", "chat.deleteScheduledMessage", "scheduled_message_id", id)
	b.fails("invalid_scheduled_message_id", "chat.deleteScheduledMessage", "scheduled_message_id", "Q1")
	for range 2 {
		b.keyed("k").ok("chat.deleteScheduledMessage", "channel", "ops", "scheduled_message_id", id)
	}
	b.fails("invalid_scheduled_message_id", "chat.deleteScheduledMessage", "channel", "ops", "scheduled_message_id", id)
	b.ok(list).has("scheduled_messages.*.text", "＠ada|")

	for postAt, word := range map[string]string{
		"": "invalid_time", "tomorrow": "invalid_time", "-5": "invalid_time",
		"1000": "time_in_past", soon + "000": "time_too_far",
	} {
		b.fails(word, "chat.scheduleMessage", "channel", "ops", "post_at", postAt, "text", "hi")
	}
	b.fails("no_text", "chat.scheduleMessage", "channel", "ops", "post_at", soon)
	other.fails("not_in_channel", "chat.scheduleMessage", "channel", "ops", "post_at", soon, "text", "hi")
}

// A repeated call schedules once, with a key or within the bot's repeat window.
func TestAPISchedulesOnce(t *testing.T) {
	room, b := botInOps(t, 1)
	operateOn(t, room.c, chat.SetBotOption{Name: "echo", Option: chat.BotRepeatWindow, Value: 3600})
	soon := secondsFromNow(time.Hour)
	ids := map[string]bool{}
	for range 2 {
		for _, call := range []apiJSON{
			b.keyed("k").ok("chat.scheduleMessage", "channel", "ops", "post_at", soon, "text", "keyed"),
			b.ok("chat.scheduleMessage", "channel", "ops", "post_at", soon, "text", "hi"),
			b.ok("chat.scheduleMessage", "channel", "ops", "post_at", soon+".5", "text", "hi"),
		} {
			ids[call.get("scheduled_message_id")] = true
		}
	}
	b.ok("chat.scheduledMessages.list").has("scheduled_messages.*.text", "keyed|hi|hi|")
	if len(ids) != 3 {
		t.Errorf("three messages have the ids %v", ids)
	}
}

// A bot's message arrives in its thread when it is due. One that cannot be sent stays in the list, with the cause.
func TestAPIScheduledMessageIsSentOrKept(t *testing.T) {
	room, b := botInOps(t, 1)
	root := b.ok("chat.postMessage", "channel", "ops", "text", "root").get("ts")
	for wait := 100 * time.Millisecond; ; wait *= 2 { // on a slow machine, the time may pass before the call
		answer := b.calls("chat.scheduleMessage",
			"channel", "ops", "thread_ts", root, "text", "reply", "post_at", exactlyIn(wait))
		if answer.get("error") != "time_in_past" {
			break
		}
	}
	room.c.Until("the reply", func() bool {
		return b.ok("conversations.replies", "channel", "ops", "ts", root).get("messages.*.text") == "root|reply|"
	})

	for wait := 200 * time.Millisecond; ; wait *= 2 {
		lost := b.ok("conversations.create", "name", fmt.Sprint("brief-", wait.Milliseconds())).get("channel.id")
		b.calls("chat.scheduleMessage", "channel", lost, "post_at", exactlyIn(wait), "text", "kept")
		b.ok("conversations.archive", "channel", lost)
		var list apiJSON
		room.c.Until("its time", func() bool {
			list = b.ok("chat.scheduledMessages.list")
			return list.get("scheduled_messages.0.id") == "" || list.get("scheduled_messages.0.error") != ""
		})
		if id := list.get("scheduled_messages.0.id"); id != "" { // otherwise it was due before the room was archived
			list.has("scheduled_messages.0.error", "channel_not_found", "scheduled_messages.0.text", "kept",
				"scheduled_messages.0.channel_id", lost)
			b.ok("chat.deleteScheduledMessage", "channel", lost, "scheduled_message_id", id)
			return
		}
		if wait > time.Minute {
			t.Fatal("a message for an archived room is not kept")
		}
	}
}
