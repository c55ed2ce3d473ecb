package web

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"parley/core/chat"
	"parley/realnet/operator"
	"parley/realnet/realnettest"
)

// api.test echoes its arguments, and needs no token. A wrong one is still refused.
func TestAPITestEchoes(t *testing.T) {
	_, b := botInOps(t, 1)
	b.ok("api.test", "foo", "bar", "token", b.token).has("args.foo", "bar", "args.token", "", "warning", "")
	b.calls("api.test", "error", "mine").has("ok", "false", "error", "mine", "args.error", "mine")
	b.header = http.Header{}
	b.ok("api.test", "foo", "bar").has("args.foo", "bar")
	b.fails("invalid_auth", "api.test", "token", "wrong")
}

// A bot reads the pins and reactions of the conversations that it sees.
func TestAPIReadsPinsAndReactions(t *testing.T) {
	room, b := botInOps(t, 1)
	me := b.ok("auth.test").get("user_id")
	b.ok("pins.list", "channel", "ops").has("items.*.type", "")
	b.ok("pins.list", "channel", "@ada").has("items.*.type", "")
	var ts string
	for _, text := range []string{"old", "unpinned", "new"} {
		ts = b.ok("chat.postMessage", "channel", "ops", "text", text).get("ts")
		if text != "unpinned" {
			b.ok("pins.add", "channel", "ops", "timestamp", ts)
		}
	}
	link := b.ok("chat.getPermalink", "channel", "ops", "message_ts", ts)
	b.ok("pins.list", "channel", "ops").has("items.*.message.text",
		"new|old|", "items.0.type", "message", "items.0.created_by", me,
		"items.0.channel", link.get("channel"), "items.0.message.permalink", link.get("permalink"))

	b.ok("reactions.add", "channel", "ops", "timestamp", ts, "name", "tada")
	b.ok("reactions.get", "channel", "ops", "timestamp", ts, "full", "true").has("type", "message", "message.ts", ts,
		"message.reactions.*.name", "tada|", "message.reactions.0.users.*", me+"|", "warning", "")
	b.fails("no_item_specified", "reactions.get", "channel", "ops")
	b.fails("bad_timestamp", "reactions.get", "channel", "ops", "timestamp", "soon")
	b.fails("message_not_found", "reactions.get", "channel", "ops", "timestamp", "1.000099")

	id := b.ok("conversations.create", "name", "secret", "is_private", "true").get("channel.id")
	ts = b.ok("chat.postMessage", "channel", id, "text", "the key").get("ts")
	b.ok("pins.add", "channel", id, "timestamp", ts)
	outsider := newAPIBot(t, room.c, "outsider")
	outsider.fails("channel_not_found", "pins.list", "channel", id)
	outsider.fails("channel_not_found", "reactions.get", "channel", id, "timestamp", ts)
}

// A method that a bot only tries leaves its last refusal as it is.
func TestOptionalMethodIsNoRefusal(t *testing.T) {
	room, b := botInOps(t, 1)
	lastMethod := func(bot string) string {
		for a, err := range operator.ReadAccounts(t.Context(), room.c.Dir(0), bot) {
			check(t, err)
			return a.LastRefusal.Method
		}
		return ""
	}
	b.fails("unknown_method", "files.upload")
	b.fails("unknown_method", "chat.startStream")
	b.fails("unknown_method", "assistant.threads.setStatus")
	b.fails("mine", "api.test", "error", "mine")
	newAPIBot(t, room.c, "marker").fails("unknown_method", "dialog.open") // a server notes refusals in their order
	realnettest.Until(t, "the marker's refusal", func() bool { return lastMethod("marker") == "dialog.open" })
	if got := lastMethod("echo"); got != "files.upload" {
		t.Errorf("the last refusal is of %q, want files.upload", got)
	}
}

// With link_names off, a bare name mentions nobody in any call. The answer has the text as it was sent.
func TestLinkNamesOffMentionsNobody(t *testing.T) {
	room, b := botInOps(t, 1)
	const (
		sent   = "warn @ada. before @channel gets @acme/widgets ＠home"
		stored = "warn ＠ada. before ＠channel gets @acme/widgets ＠home"
	)
	b.ok("chat.postMessage", "channel", "ops", "text", sent, "link_names", "false").has("warning",
		"", "message.text", sent)
	b.ok("chat.postMessage", "channel", "ops", "markdown_text", sent, "parse", "none").has("warning", "")
	ts := b.ok("chat.postMessage", "channel", "ops", "text", "draft").get("ts")
	b.ok("chat.update", "channel", "ops", "ts", ts, "text", sent, "link_names", "0").has("text", sent)
	sender(t, room.c, 0).posts(room.path, `{"link_names": 0, "text": "`+sent+`"}`, "200 ok")
	room.has("#ops", stored, stored, stored, stored)
	b.ok("conversations.history", "channel", "ops", "limit", "2").has("messages.*.text", stored+"|"+stored+"|")

	ada := b.ok("users.list").get("members.0.id")
	b.ok("chat.postEphemeral", "channel", "ops", "user", ada, "text", "@ada <@"+ada+">", "link_names", "false")
	room.awaitReply("@ada @ada") // a private reply notifies nobody
}

// link_names counts for the comment of an upload, also beside blocks.
func TestLinkNamesOffInAnUpload(t *testing.T) {
	room, b := botInOps(t, 1)
	var want []string
	for _, c := range []struct{ blocks, text string }{
		{"", "＠here"},
		{`[{"type": "plain_text", "text": "for @ada"}]`, "＠here\nfor ＠ada"},
		{`[{"type": "plain_text", "text": "@here"}]`, "＠here"},
		{`[{"type": "mrkdwn", "text": "@here"}]`, "＠here"},
	} {
		begun := b.ok("files.getUploadURLExternal", "filename", "a.txt", "length", "1")
		_, path, _ := strings.Cut(begun.get("upload_url"), "/api/")
		b.want(http.StatusOK, "POST", "/api/"+path, "a")
		b.ok("files.completeUploadExternal",
			"files", fmt.Sprintf(`[{"id": %q}]`, begun.get("file_id")), "channel_id", "ops",
			"initial_comment", "@here", "blocks", c.blocks, "link_names", "false")
		want = append(want, chat.WithFiles(c.text, "a.txt"))
	}
	room.has("#ops", want...)
}

// reactions.get lists every user, although history lists only the first ones.
func TestAPIListsAllReactors(t *testing.T) {
	room, b := botInOps(t, 1)
	ts := b.ok("chat.postMessage", "channel", "ops", "text", "vote").get("ts")
	want := ""
	for i := range chat.MaxShownReactors + 1 {
		voter := newAPIBot(t, room.c, fmt.Sprint("voter", i))
		voter.ok("conversations.join", "channel", "ops")
		voter.ok("reactions.add", "channel", "ops", "timestamp", ts, "name", "tada")
		want += voter.ok("auth.test").get("user_id") + "|"
	}
	b.ok("reactions.get", "channel", "ops", "timestamp", ts).has("message.reactions.0.users.*", want, "warning", "")
}
