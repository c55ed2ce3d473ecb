package released

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"github.com/coder/websocket"

	"parley/core/chat"
	"parley/internal/tier"
	"parley/realnet/realnettest"
)

// Today's server answers each method of a release's Web API as that did, and Socket Mode brings the same events.
func TestReleasedWebAPI(t *testing.T) {
	tier.Nightly(t, "promises")
	eachRelease(t, chat.Upkeep, func(t *testing.T, r release) {
		r.promised(t, programsWork)
		want := useWebAPI(t, r.commands(t))
		got := useWebAPI(t, today)
		for i := range want {
			got[i].compare(t, want[i], varyingInWebAPI)
		}
	})
}

// varyingInWebAPI are dates, addresses, and the ids that withoutIDs does not know. 0.4 had a wrong mimetype.
var varyingInWebAPI = strings.Fields(`ts thread_ts event_ts latest_reply created updated timestamp event_time
	event_id envelope_id file_id url upload_url url_private url_private_download permalink mimetype host`)

func newBot(t *testing.T, page, token string) *visitor {
	header := http.Header{"Authorization": {"Bearer " + token}, "Content-Type": {"application/json"}}
	return &visitor{t: t, page: page, header: header}
}

// call returns the answer to a method of the Web API.
func (v *visitor) call(method, format string, args ...any) string {
	v.t.Helper()
	return v.request(200, "POST", v.page+"/api/"+method, fmt.Sprintf(format, args...))
}

// succeeds is call for a method that must not be refused.
func (v *visitor) succeeds(method, format string, args ...any) map[string]any {
	v.t.Helper()
	result := objectsOf(v.t, v.call(method, format, args...))[0]
	if result["ok"] != true {
		v.t.Fatalf("%s: %v", method, result)
	}
	return result
}

func useWebAPI(t *testing.T, version binaries) []answer {
	s := found(t, version, 1, "init", "--send-rate", "0")
	page := s.servePage(version)
	ada := s.person(version, "ada")
	ada.parley("signup", "ada", "--password-file", passwordFile(t))
	ada.parley("room", "create", "ops")
	bot := newBot(t, page, strings.TrimSpace(version.operate(t, "bot", "create", "echo", "--data", s.Dirs[0])))

	self := bot.succeeds("auth.test", `{}`)
	contains(t, bot.call("chat.postMessage", `{"channel":"ops","text":"early"}`), "not_in_channel")
	bot.succeeds("conversations.join", `{"channel":"ops"}`)
	bot.hearsMention(ada)
	ts := bot.succeeds("chat.postMessage", `{"channel":"ops","text":"it *runs* <https://example.com|here>"}`)["ts"]
	bot.succeeds("chat.postMessage", `{"channel":"ops","thread_ts":%q,"markdown_text":"**12** GB"}`, ts)
	bot.succeeds("chat.update", `{"channel":"ops","ts":%q,"text":"done"}`, ts)
	bot.succeeds("chat.getPermalink", `{"channel":"ops","message_ts":%q}`, ts)
	bot.succeeds("reactions.add", `{"channel":"ops","timestamp":%q,"name":"tada"}`, ts)
	upload := bot.succeeds("files.getUploadURLExternal", `{"filename":"plan.txt","length":8}`)
	bot.request(200, "POST", upload["upload_url"].(string), "the plan")
	bot.succeeds("files.completeUploadExternal", `{"channel_id":"ops","files":[{"id":%q}]}`, upload["file_id"])
	for _, method := range []string{"list", "info", "members", "history", "replies"} {
		bot.succeeds("conversations."+method, `{"channel":"ops","ts":%q}`, ts)
	}
	bot.succeeds("users.list", `{}`)
	bot.succeeds("users.info", `{"user":%q}`, self["user_id"])
	bot.succeeds("conversations.open", `{"users":%q}`, self["user_id"])
	bot.succeeds("reactions.remove", `{"channel":"ops","timestamp":%q,"name":"tada"}`, ts)
	bot.succeeds("chat.delete", `{"channel":"ops","ts":%q}`, ts)

	contains(t, bot.call("conversations.info", `{"channel":"nowhere"}`), "channel_not_found")
	contains(t, bot.call("chat.postMessage", `{`), "invalid_json")
	bot.header.Del("Authorization")
	contains(t, bot.call("auth.test", `{}`), "not_authed")
	return withoutIDs(t, bot.answers)
}

// hearsMention opens a socket, and keeps its greeting and the two events of a mention.
func (v *visitor) hearsMention(from person) {
	ctx, cancel := context.WithTimeout(v.t.Context(), realnettest.Patience)
	defer cancel()
	ws, _, err := websocket.Dial(ctx, v.succeeds("apps.connections.open", `{}`)["url"].(string), nil)
	check(v.t, err)
	defer ws.CloseNow()
	next := func() string {
		_, frame, err := ws.Read(ctx)
		check(v.t, err)
		v.answers = append(v.answers, answer{command: "Socket Mode", objects: objectsOf(v.t, string(frame))})
		return string(frame)
	}
	contains(v.t, next(), `"hello"`)
	from.parley("send", "#ops", "@echo are you there?")
	contains(v.t, next()+next(), `"message"`, `"app_mention"`)
}

var apiID = regexp.MustCompile(`\b([A-Z])[A-Z0-9]{10,}\b`)

// withoutIDs shortens each id to its first letter, which tells its kind. The rest differs from cluster to cluster.
func withoutIDs(t *testing.T, answers []answer) []answer {
	for _, a := range answers {
		for i, object := range a.objects {
			text, err := json.Marshal(object)
			check(t, err)
			a.objects[i] = objectsOf(t, apiID.ReplaceAllString(string(text), "$1"))[0]
		}
	}
	return answers
}
