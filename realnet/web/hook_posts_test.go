package web

import (
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"

	"parley/core/chat"
	"parley/internal/testing/tier"
	"parley/realnet/realnettest"
	"parley/realnet/trust"
	"parley/realnet/web/internal/webapi"
)

// Five webhooks of one maker stay within send-burst, and do not repeat. With pauses, their posts would take 18 s.
func TestWebhookBurstToLargeRoomIsTaken(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	c := start(t, Config{}, realnettest.Options{Size: 1, NoSearch: true})
	room := hookRoom(t, c)
	v := sender(t, c, 0)
	for i := range 50 {
		name := fmt.Sprint("member", i)
		operateOn(t, c, chat.ImportAccount{Source: name, Name: name, Role: chat.AsMember})
		room.do(chat.ChangeRoom{Op: chat.InviteMember, Room: ops, User: name})
	}
	operateOn(t, c, chat.Set{Name: "send-rate", Value: "1"})
	var senders sync.WaitGroup
	defer senders.Wait()
	for i := range 5 {
		token, hash := trust.NewToken()
		room.do(chat.CreateHook{Room: ops, Name: fmt.Sprint("sender", i), Hash: hash})
		for range 15 {
			senders.Go(func() {
				answer, said := v.request("POST", webapi.HooksPath+token, `{"text": "`+strings.Repeat("x", 16000)+`"}`)
				if answer.StatusCode != http.StatusOK {
					t.Errorf("webhook %d: %d %s", i, answer.StatusCode, said)
				}
			})
		}
	}
}

// Plain text keeps each @ that mentions nobody in its conversation, whichever way a program sends it.
func TestPlainTextKeepsHarmlessAtSigns(t *testing.T) {
	room, b := botInOps(t, 1)
	newAPIBot(t, room.c, "outsider")
	const (
		inCode   = "`@ada`"
		harmless = "npm install @acme/widgets @outsider "
		blocks   = `[{"type": "mrkdwn", "verbatim": true, "text": "` + inCode + `"},
			{"type": "plain_text", "text": "` + harmless + `@Ada. @here"}]`
		inRoom = inCode + "\n" + harmless + "＠Ada. ＠here"
		direct = inCode + "\n" + harmless + "＠Ada. @here"
	)
	v := sender(t, room.c, 0)
	v.posts(room.path, `{"channel": "@outsider", "blocks": `+blocks+`}`, "200 ok") // a webhook stays in its room
	v.posts(webapi.HooksPath+b.token, `{"channel": "ops", "blocks": `+blocks+`}`, "200 ok")
	b.ok("chat.postMessage", "channel", "ops", "blocks", blocks)
	ts := b.ok("chat.postMessage", "channel", "ops", "text", "draft").get("ts")
	b.ok("chat.update", "channel", "ops", "ts", ts, "blocks", blocks)
	room.has("#ops", inRoom, inRoom, inRoom, inRoom)

	v.posts(webapi.HooksPath+b.token, `{"channel": "@ada", "blocks": `+blocks+`}`, "200 ok")
	b.ok("chat.postMessage", "channel", b.ok("users.list").get("members.0.id"), "blocks", blocks)
	room.has("echo", direct, direct)

	newAPIBot(t, room.c, "third")
	v.posts(webapi.HooksPath+b.token, `{"channel": "third,ada", "blocks": `+blocks+`}`, "200 ok")
	room.has("echo,third", inRoom)
}

// A text that is cut may lose the end of its code. What stood in the code must not become a mention.
func TestCutPlainTextMentionsNobody(t *testing.T) {
	room, b := botInOps(t, 1)
	operateOn(t, room.c, chat.Set{Name: "max-body", Value: "20"})
	blocks := fmt.Sprintf(`[{"type": "mrkdwn", "verbatim": true, "text": %q}]`, "`@here 0123456789 and more`")
	sender(t, room.c, 0).posts(room.path, `{"blocks": `+blocks+`}`, "200 ok")
	b.ok("chat.postMessage", "channel", "ops", "blocks", blocks)
	room.has("#ops", "`＠here 01234567…", "`＠here 01234567…")
}

// ＠ is longer than @. A webhook warns if only that makes a text too long.
func TestWebhookWarnsOfTextCutByDisarming(t *testing.T) {
	room, _ := botInOps(t, 1)
	const post = `{"blocks": [{"type": "plain_text", "text": "@here %s"}]}`
	for spare, want := range []string{"message_truncated", "message_truncated", ""} {
		rest := strings.Repeat("x", chat.DefaultSettings().MaxBody-len("@here ")-spare)
		answer, said := sender(t, room.c, 0).request("POST", room.path, fmt.Sprintf(post, rest))
		if got := answer.Header.Get("Parley-Warning"); said != "ok" || got != want {
			t.Errorf("with %d bytes to spare: %s with the warning %q, want %q", spare, said, got, want)
		}
	}
}
