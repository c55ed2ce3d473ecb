package web

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"

	"parley/core/chat"
	"parley/realnet/web/internal/webapi"
)

var longReport = strings.Repeat("disk check passed.\n", 1000) + "FAILED: disk 4711"

// A long text becomes one message with the full text attached, however it is sent and even if the call is retried.
func TestLongTextIsAttached(t *testing.T) {
	room, b := botInOps(t, 1)
	body := fmt.Sprintf(`{"channel": "ops", "text": %q}`, longReport)
	paths := []string{room.path, webapi.HooksPath + b.token, "/api/chat.postMessage"}
	for i, path := range paths {
		for range 2 {
			b.keyed(path).want(http.StatusOK, "POST", path, body)
		}
		if n := len(room.posted("#ops")); n != i+1 {
			t.Fatalf("%d posts have made %d messages", i+1, n)
		}
		m := b.ok("conversations.history", "channel", "ops").has("messages.0.files.*.name", "message.txt|")
		contains(t, m.get("messages.0.text"), "disk check passed.\ndisk", "…")
		if got := b.want(http.StatusOK, "GET", strings.TrimPrefix(m.get("messages.0.files.0.url_private"), b.url), ""); got != longReport {
			t.Errorf("the attachment of post %d has %d bytes, want %d", i, len(got), len(longReport))
		}
	}
}

// The repeat window recognises a long text by all of its content.
func TestRepeatWindowCoversLongTexts(t *testing.T) {
	room, b := botInOps(t, 1)
	operateOn(t, room.c, chat.SetBotOption{Name: "echo", Option: chat.BotRepeatWindow, Value: 120})
	for _, path := range []string{webapi.HooksPath + b.token, "/api/chat.postMessage"} {
		for _, end := range []string{"a", "a", "b"} {
			b.want(http.StatusOK, "POST", path, fmt.Sprintf(`{"channel": "ops", "text": %q}`, longReport+path+end))
		}
	}
	if n := len(room.posted("#ops")); n != 4 {
		t.Errorf("four different texts have made %d messages", n)
	}
}

// A message says that it was truncated if its text can't be attached.
func TestLongTextSaysThatItWasTruncated(t *testing.T) {
	room, b := botInOps(t, 1)
	ts := b.ok("chat.postMessage", "channel", "ops", "text", "draft").get("ts")
	b.ok("chat.update", "channel", "ops", "ts", ts, "text", longReport).has("warning", "message_truncated")
	operateOn(t, room.c, chat.Set{Name: "max-file", Value: "1000"})
	b.ok("chat.postMessage", "channel", "ops", "text", longReport).has("warning", "message_truncated")
	sender(t, room.c, 0).posts(room.path, fmt.Sprintf(`{"text": %q}`, longReport), "200 ok")
	const note = "…\n[truncated from 19017 bytes]"
	want := longReport[:chat.DefaultSettings().MaxBody-len(note)] + note
	room.has("#ops", want, want, want)
}

// The retries of a rejected long post share one file, so they don't use up the quota.
func TestRejectedLongPostLeavesOneFile(t *testing.T) {
	room, b := botInOps(t, 1)
	operateOn(t, room.c, chat.Set{Name: "file-quota", Value: "30000"})
	post := func(status int, to string) {
		b.want(status, "POST", webapi.HooksPath+b.token, fmt.Sprintf(`{"channel": %q, "text": %q}`, to, longReport))
	}
	post(http.StatusNotFound, "#missing")
	post(http.StatusNotFound, "#missing")
	post(http.StatusOK, "#ops")
	b.ok("conversations.history", "channel", "ops").has("messages.0.files.*.name", "message.txt|")
}

// Concurrent posts of the same long text each get their own file.
func TestConcurrentLongPosts(t *testing.T) {
	room, b := botInOps(t, 1)
	body := fmt.Sprintf(`{"channel": "ops", "text": %q}`, longReport)
	var posts sync.WaitGroup
	for _, path := range slices.Repeat([]string{room.path, "/api/chat.postMessage"}, 3) {
		posts.Go(func() { b.want(http.StatusOK, "POST", path, body) })
	}
	posts.Wait()
	b.ok("conversations.history", "channel", "ops", "limit", "6").
		has("messages.*.files.0.name", strings.Repeat("message.txt|", 6))
}
