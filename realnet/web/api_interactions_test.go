package web

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/coder/websocket"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/testing/tier"
	"parley/realnet/client"
	"parley/realnet/realnettest"
	"parley/realnet/web/internal/webapi"
)

const approvalBlocks = `[
	{"type": "section", "text": {"type": "mrkdwn", "text": "Deploy *v2*?"}},
	{"type": "actions", "elements": [
		{"type": "button", "action_id": "approve", "value": "v2", "style": "primary",
			"text": {"type": "plain_text", "text": "Approve"}},
		{"type": "button", "text": {"type": "plain_text", "text": "Deny"}}]}]`

func (r *hookedRoom) lastMessage(with string) *chat.Message {
	r.t.Helper()
	reply, err := r.owner.Query(r.patient(), replica.History{With: with, Latest: true, Limit: 1})
	if err != nil || reply.Code != "" || len(reply.Thread.Messages) == 0 {
		r.t.Fatalf("the last message of %s: %q, %v", with, reply.Code, err)
	}
	return &reply.Thread.Messages[0]
}

func (r *hookedRoom) clickLast(with string, button int) {
	r.t.Helper()
	r.do(client.Click(chat.Where{Name: with}, r.lastMessage(with), button))
}

func (r *hookedRoom) registerDeploy() {
	operateOn(r.t, r.c, chat.SetSlashCommand{Command: chat.SlashCommand{Name: "/deploy", Bot: "echo"}})
}

// respond posts to an envelope's response_url without a token, and returns the status and the text of the response.
func (r *hookedRoom) respond(server int, envelope apiJSON, body string) string {
	r.t.Helper()
	return r.respondAt(server, envelope.get("payload.response_url"), body)
}

func (r *hookedRoom) respondAt(server int, responseURL, body string) string {
	r.t.Helper()
	address, err := url.Parse(responseURL)
	check(r.t, err)
	answer, text := sender(r.t, r.c, server).request("POST", address.RequestURI(), body)
	return fmt.Sprint(answer.StatusCode, " ", text)
}

func (s apiSocket) ackWith(envelope apiJSON, payload string) {
	check(s.t, s.Write(s.ctx, websocket.MessageText,
		fmt.Appendf(nil, `{"envelope_id": %q, "payload": %s}`, envelope.get("envelope_id"), payload)))
}

// A click carries the message's blocks and the stored value, and its response_url replaces the message on any server.
func TestClickIsDeliveredAndAnswered(t *testing.T) {
	room, b := botInOps(t, 3)
	s := b.connect()
	posted := b.ok("chat.postMessage", "channel", "ops", "text", "fallback", "blocks", approvalBlocks).
		has("warning", "", "message.blocks.1.elements.0.action_id", "approve")
	room.has("#ops", "Deploy *v2*?")
	room.clickLast("#ops", 0)
	click := s.next().has("type", "interactive", "payload.type", "block_actions", "payload.user.username", "ada",
		"payload.channel.id", posted.get("channel"), "payload.container.message_ts", posted.get("ts"),
		"payload.actions.*.action_id", "approve|", "payload.actions.0.value", "v2",
		"payload.actions.0.block_id", posted.get("message.blocks.1.block_id"),
		"payload.message.blocks.0.text.text", "Deploy *v2*?", "payload.event", "", "payload.command", "", "payload.name", "")
	s.ackWith(click, "{}")
	room.clickLast("#ops", 1)
	if denied := s.next(); denied.get("payload.actions.0.action_id") == "" || denied.get("payload.actions.0.block_id") == "" {
		t.Errorf("missing IDs were not invented: %v", denied.value)
	}

	contains(t, room.respond(1, click, `{"replace_original": false, "text": "Checking"}`), "200 ok")
	room.awaitReply("Checking")
	contains(t, room.respond(2, click, `{"replace_original": true, "text": "Approved"}`), "200 ok")
	if m := room.lastMessage("#ops"); m.Body != "Approved" || m.Blocks != "" {
		t.Errorf("the replaced message is %q with %d buttons", m.Body, len(m.Buttons()))
	}
	// A ticket can't name another conversation.
	contains(t, room.respond(0, click, `{"response_type": "in_channel", "replace_original": false, "channel": "@ada", "text": "Done"}`),
		"200 ok")
	contains(t, room.respond(0, click, `{"delete_original": "true"}`), "200 ok")
	room.has("#ops", "", "Done")

	contains(t, room.respond(0, click, `{"replace_original": false}`), "400 no_text")
	sender(t, room.c, 0).want(http.StatusForbidden, "POST", webapi.ResponsePath+"?ticket=forged", `{"text": "x"}`)
	operateOn(t, room.c, chat.SetBotToken{Name: "echo"})
	contains(t, room.respond(0, click, `{"text": "x"}`), "400 invalid_auth")
}

// The acknowledgement of a slash command may contain the response, which is private unless it is in_channel. The room
// then also sees the command.
func TestSlashCommandIsAnsweredByItsAcknowledgement(t *testing.T) {
	room, b := botInOps(t, 1)
	room.registerDeploy()
	room.do(chat.ChangeRoom{Op: chat.CreateRoom, Room: chat.Where{Name: "#board"}, Private: true})
	operateOn(t, room.c, chat.SetBotOption{Name: "echo", Option: chat.BotEvents, Value: uint64(chat.NoEvents)})
	s := b.connect()
	run := func(in, payload, shownIn, want string) apiJSON {
		room.do(client.SlashCommand(chat.Where{Name: in}, "/deploy", "<!channel> v2"))
		command := s.next().has("type", "slash_commands", "payload.command", "/deploy", "payload.user_name", "ada",
			"payload.text", "&lt;!channel&gt; v2", "payload.is_enterprise_install", "false")
		s.ackWith(command, payload)
		if shownIn == "" {
			room.awaitReply(want)
		} else {
			room.c.Until(want, func() bool { return strings.HasSuffix(strings.Join(room.posted(shownIn), ""), want) })
		}
		return command
	}
	run("#ops", `{"response_type": "in_channel", "text": "one"}`, "#ops", "one").has("payload.channel_name", "ops")
	run("#ops", `{"text": "two"}`, "", "two")
	run("#board", `{"response_type": "in_channel", "text": "three"}`, "#board", "three")
	for _, name := range []string{"#ops", "#board"} {
		reply, err := room.owner.Query(room.patient(), replica.History{With: name, Latest: true, Limit: 2})
		check(t, err)
		contains(t, reply.Thread.Author(0)+": "+reply.Thread.Messages[0].Body, "ada: /deploy <!channel> v2")
	}
	run("echo", `{"blocks": `+approvalBlocks+`}`, "echo", "Deploy *v2*?").has("payload.channel_name", "directmessage")
	room.clickLast("echo", 0)
	s.next().has("payload.actions.0.value", "v2")
}

// A click that is never acknowledged isn't repeated, and one that arrives while the bot is away waits for it.
func TestClickIsDeliveredOnceAcrossAFailover(t *testing.T) {
	room, b := botInOps(t, 3)
	c := room.c
	leader := c.Leader()
	s := b.at(c, leader).connect()
	b.ok("chat.postMessage", "channel", "ops", "blocks", approvalBlocks)
	room.clickLast("#ops", 0)
	s.next().has("payload.actions.0.text.text", "Approve")
	c.Abort(leader)
	room.clickLast("#ops", 1)
	b.at(c, (leader+1)%3).connect().next().has("payload.actions.0.text.text", "Deny")
}

// An update keeps or replaces the buttons together with the part of the message that they are in.
func TestUpdateChangesButtons(t *testing.T) {
	room, b := botInOps(t, 1)
	ts := b.ok("chat.postMessage", "channel", "ops", "text", "x").get("ts")
	const inAttachment = `[{"blocks": [{"type": "section", "text": "More",
		"accessory": {"type": "button", "text": "Logs"}}]}]`
	for _, step := range []struct{ update, text, labels string }{
		{`"blocks": ` + approvalBlocks, "Deploy *v2*?", "Approve Deny "},
		{`"attachments": ` + inAttachment, "Deploy *v2*?\nMore", "Approve Deny Logs "},
		{`"blocks": []`, "Deploy *v2*?\nMore", "Logs "},
		{`"text": "Done"`, "Done\nMore", "Logs "},
		{`"attachments": []`, "Done", ""},
	} {
		b.raw("chat.update", fmt.Sprintf(`{"channel": "ops", "ts": %q, %s}`, ts, step.update)).has("text", step.text)
		labels := ""
		for _, button := range room.lastMessage("#ops").Buttons() {
			labels += button.Label + " "
		}
		if labels != step.labels {
			t.Errorf("after %s the buttons are %q, want %q", step.update, labels, step.labels)
		}
	}
}

// Blocks beyond a limit lose their layout or their buttons, and methods that can't store buttons say that they left them out.
func TestButtonLimits(t *testing.T) {
	room, b := botInOps(t, 1)
	buttons := func(n, valueBytes int) string {
		button := fmt.Sprintf(`{"type": "button", "text": "b", "value": %q},`, strings.Repeat("v", valueBytes))
		return `[{"type": "actions", "elements": [` + strings.TrimSuffix(strings.Repeat(button, n), ",") + `]}]`
	}
	for _, blocks := range []string{buttons(chat.MaxButtons+1, 1), buttons(1, 8001), buttons(20, 2000)} {
		b.ok("chat.postMessage", "channel", "ops", "blocks", blocks).has("warning", "parts_left_out")
		contains(t, room.lastMessage("#ops").Body, "left out")
	}
	b.ok("chat.postMessage", "channel", "ops", "blocks", buttons(10, 2000)).has("warning", "blocks_not_stored")
	s := b.connect()
	room.clickLast("#ops", 9)
	s.next().has("payload.actions.0.value", strings.Repeat("v", 2000), "payload.message.blocks", "")
	b.ok("chat.postMessage", "channel", "ops", "blocks", buttons(2, 1))
	m := room.lastMessage("#ops")
	if blocks, _ := m.Blocks.Decode(); m.Body != "b · b" || len(blocks.Buttons) != 2 || blocks.JSON != "" {
		t.Errorf("a user reads %q with %+v, want two buttons and no layout", m.Body, blocks)
	}
	b.ok("conversations.history", "channel", "ops").has("messages.0.blocks.0.elements.*.value", "v|v|")
	b.ok("chat.scheduleMessage", "channel", "ops", "post_at", fmt.Sprint(room.lastMessage("#ops").Date/1000+3600),
		"blocks", approvalBlocks).has("warning", "parts_left_out")
}

// The message of an upload has working buttons, with or without a comment.
func TestUploadKeepsItsButtons(t *testing.T) {
	room, b := botInOps(t, 1)
	s := b.connect()
	for _, comment := range []string{"", "The plan"} {
		b.ok("files.completeUploadExternal", "files", `[{"id":"`+b.sendsBytes("plan.txt")+`"}]`, "channel_id", "ops",
			"initial_comment", comment, "blocks", approvalBlocks).has("warning", "")
		room.clickLast("#ops", 0)
		s.ack(s.next()).has("payload.type", "block_actions", "payload.message.files.0.name", "plan.txt")
	}
}

// A bot that subscribes to reactions gets those of other users, again after a reconnection until it acknowledges them.
func TestSocketModeReactions(t *testing.T) {
	room, b := botInOps(t, 1)
	operateOn(t, room.c, chat.SetBotOption{Name: "echo", Option: chat.BotEvents,
		Value: uint64(chat.ReactionsAdded | chat.ReactionsRemoved)})
	s := b.connect()
	posted := b.ok("chat.postMessage", "channel", "ops", "text", "Deploy?")
	b.ok("reactions.add", "channel", "ops", "timestamp", posted.get("ts"), "name", "eyes")
	for _, kind := range []string{"reaction_added", "reaction_removed"} {
		room.do(chat.React{In: ops, Seq: room.lastMessage("#ops").Seq, Emoji: "🎉", Remove: kind == "reaction_removed"})
		id := s.next().get(eventID)
		check(t, s.Close(websocket.StatusNormalClosure, ""))
		room.c.Until("the cursor to pass the event", func() bool {
			s = b.connect()
			if botAccount(t, room).Queued == 0 {
				return true
			}
			s.next()
			_ = s.Close(websocket.StatusNormalClosure, "")
			return false
		})
		s.ack(s.next()).has(eventID, id, "payload.event.type", kind, "payload.event.reaction", "tada",
			"payload.event.user", b.ok("users.list").get("members.0.id"), "payload.event.item.ts", posted.get("ts"),
			"payload.event.item.channel", posted.get("channel"), "payload.event.item_user", posted.get("message.user"))
	}
}

// A socket that answers no ping leaves a click for the bot's next socket.
func TestDeadSocketClaimsNoClick(t *testing.T) {
	room, b := botInOps(t, 1)
	pinged := make(chan struct{}, 100)
	dead := b.connectWith(&websocket.DialOptions{OnPingReceived: func(context.Context, []byte) bool {
		pinged <- struct{}{}
		return false
	}})
	dead.CloseRead(dead.ctx)
	b.ok("chat.postMessage", "channel", "ops", "blocks", approvalBlocks)
	room.clickLast("#ops", 0)
	room.c.Until("a ping", func() bool { return len(pinged) > 0 })
	b.connect().next().has("payload.actions.0.value", "v2")
}

// A click isn't delivered once its message has changed.
func TestClickOnAChangedMessageIsDropped(t *testing.T) {
	room, b := botInOps(t, 1)
	ts := b.ok("chat.postMessage", "channel", "ops", "blocks", approvalBlocks).get("ts")
	room.clickLast("#ops", 0)
	b.ok("chat.update", "channel", "ops", "ts", ts, "blocks", approvalBlocks)
	room.clickLast("#ops", 1)
	b.connect().next().has("payload.actions.0.text.text", "Deny")
}

// The repeat window merges identical responses only if they are to the same interaction.
func TestRepeatWindowKeepsInteractionsApart(t *testing.T) {
	room, b := botInOps(t, 1)
	room.registerDeploy()
	operateOn(t, room.c, chat.SetBotOption{Name: "echo", Option: chat.BotRepeatWindow, Value: 120})
	s := b.connect()
	for range 2 {
		room.do(client.SlashCommand(ops, "/deploy", ""))
		command := s.ack(s.next())
		for range 2 {
			contains(t, room.respond(0, command, `{"response_type": "in_channel", "text": "Done"}`), "200 ok")
		}
	}
	room.has("#ops", "Done", "Done")
}

// The backlog setting applies to the age of an edit, also on redelivery, and counts the redeliveries that it skips.
func TestBacklogUsesTheDateOfAnEdit(t *testing.T) {
	tier.Slow(t)
	room, b := botInOps(t, 1)
	operateOn(t, room.c, chat.SetBotOption{Name: "echo", Option: chat.BotEditEvents, Value: 1})
	s := b.connect()
	seq := room.do(chat.Send{To: "#ops", Body: "old"}).Seq
	sent := time.Now()
	s.next().has(eventText, "old")
	room.c.Until("the message to be old", func() bool { return time.Since(sent) > 5010*time.Millisecond })
	operateOn(t, room.c, chat.SetBotOption{Name: "echo", Option: chat.BotBacklog, Value: 5})
	room.do(chat.Edit{In: ops, Seq: seq, Body: "@echo"})
	s.next().has("payload.event.subtype", "message_changed")
	s.next().has("payload.event.type", "app_mention")
	check(t, s.Close(websocket.StatusNormalClosure, "")) // stores the unacknowledged envelopes
	s = b.connect()
	s.next().has("payload.event.subtype", "message_changed")
	s.next().has("payload.event.type", "app_mention")
	room.c.Until("the count of skipped events", func() bool { return botAccount(t, room).Skipped == 1 })
}

// A bot doesn't get the reaction of an account that was erased before the delivery.
func TestSocketModeSkipsErasedReactions(t *testing.T) {
	room, b := botInOps(t, 1)
	operateOn(t, room.c, chat.SetBotOption{Name: "echo", Option: chat.BotEvents, Value: uint64(chat.ReactionsAdded)})
	other := newAPIBot(t, room.c, "other")
	room.do(chat.ChangeRoom{Op: chat.InviteMember, Room: ops, User: "other"})
	ts := b.ok("chat.postMessage", "channel", "ops", "text", "Vote").get("ts")
	seq := room.lastMessage("#ops").Seq
	other.ok("reactions.add", "channel", "ops", "timestamp", ts, "name", "eyes")
	operateOn(t, room.c, chat.EraseUser{Name: "other", UID: operateOn(t, room.c, chat.Resume{Name: "other"}).UID})
	room.do(chat.React{In: ops, Seq: seq, Emoji: "🎉"})
	b.connect().next().has("payload.event.reaction", "tada")
}

// BenchmarkClickToBot measures the time from a user's click until the bot has read the envelope, on three idle servers.
// A user may click only 100 times a minute, so run it with -benchtime=40x.
func BenchmarkClickToBot(b *testing.B) {
	c := start(b, Config{}, realnettest.Options{Size: 3, NoSearch: true, Tuning: realnettest.Patient}).Upgraded()
	room := hookRoom(b, c)
	bot := newAPIBot(b, c, "echo")
	room.do(chat.ChangeRoom{Op: chat.InviteMember, Room: ops, User: "echo"})
	for i, role := range []string{"leader", "follower"} {
		b.Run(role, func(b *testing.B) {
			s := bot.at(c, (c.Leader()+i)%3).connect()
			defer s.CloseNow()
			var slowest float64
			for b.Loop() {
				b.StopTimer()
				bot.ok("chat.postMessage", "channel", "ops", "blocks", approvalBlocks)
				click := client.Click(ops, room.lastMessage("#ops"), 0)
				b.StartTimer()
				before := b.Elapsed()
				room.do(click)
				s.ack(s.next()).has("type", "interactive")
				slowest = max(slowest, (b.Elapsed() - before).Seconds())
			}
			b.ReportMetric(b.Elapsed().Seconds()*1000/float64(b.N), "ms/click")
			b.ReportMetric(slowest*1000, "max-ms")
		})
	}
}
