package web

import (
	"bytes"
	"fmt"
	"image"
	"image/png"
	"net/http"
	"strings"
	"testing"

	"parley/core/chat"
	"parley/realnet"
)

// oncall makes that user group with ada in it, and returns its id in the Web API.
func oncall(t *testing.T, room *hookedRoom, b apiBot) string {
	b.ok("usergroups.list").has("usergroups.*.id", "")
	operateOn(t, room.c,
		chat.ChangeUserGroup{Op: chat.CreateUserGroup, Name: "oncall", Description: "Who is paged", People: "ada"})
	return b.ok("usergroups.list").has("usergroups.*.handle", "oncall|", "usergroups.0.user_count",
		"1").get("usergroups.0.id")
}

// A bot reads user groups, and sets the members of one that it may change.
func TestAPIRotatesTheDuty(t *testing.T) {
	room, b := botInOps(t, 1)
	id := oncall(t, room, b)
	me := b.ok("auth.test").get("user_id")
	ada := b.ok("users.list").get("members.0.id")
	b.ok("usergroups.list", "include_users", "true", "include_count", "true").has("usergroups.0.users.*",
		ada+"|", "warning", "")
	b.ok("usergroups.users.list", "usergroup", id).has("users.*", ada+"|")
	b.fails("no_such_subteam", "usergroups.users.list", "usergroup", "S0")
	b.fails("no_such_subteam", "usergroups.users.list")

	const update = "usergroups.users.update"
	b.fails("permission_denied", update, "usergroup", id, "users", me)
	operateOn(t, room.c, chat.ChangeUserGroup{Op: chat.SetUserGroupManagers, Name: "oncall", People: "echo"})
	b.fails("no_users_provided", update, "usergroup", id, "users", "")
	b.fails("invalid_users", update, "usergroup", id, "users", me+",U0")
	b.ok(update, "usergroup", id, "users", ada+","+me).has("usergroup.users.*", ada+"|"+me+"|",
		"usergroup.handle", "oncall")
	b.raw(update, fmt.Sprintf(`{"usergroup": "oncall", "users": [%q]}`, me)).has("ok", "true",
		"usergroup.users.*", me+"|")
}

// <!subteam^ID> mentions a user group, and comes back so. Neither literal text nor an unknown person's
// label mentions one.
func TestAPIMentionsAUserGroup(t *testing.T) {
	room, b := botInOps(t, 1)
	id := oncall(t, room, b)
	hook := sender(t, room.c, 0)
	var want []string
	for _, c := range []struct{ text, linkNames, stored string }{
		{"<!subteam^" + id + "> down", "false", "@oncall down"},
		{"<!subteam^" + id + "|@old-name>", "true", "@oncall"},
		{"<!subteam^S123|@oncall>", "false", "@oncall"},
		{"commit by @OnCall.", "false", "commit by ＠OnCall."},
		{"<@U123|oncall> left", "true", "＠oncall left"},
	} {
		b.ok("chat.postMessage", "channel", "ops", "text", c.text, "link_names", c.linkNames)
		hook.posts(room.path, fmt.Sprintf(`{"text": %q, "link_names": %s}`, c.text, c.linkNames), "200 ok")
		want = append(want, c.stored, c.stored)
	}
	room.has("#ops", want...)
	b.ok("chat.postMessage", "channel", "ops", "text", "<!subteam^S123>").has("warning", "no_such_subteam")

	operateOn(t, room.c, chat.ChangeUserGroup{Op: chat.AddToUserGroup, Name: "oncall", People: "echo"})
	operateOn(t, room.c, chat.SetBotOption{Name: "echo", Option: chat.BotEvents, Value: uint64(chat.AppMentions)})
	s := b.connect()
	room.do(chat.Send{To: "#ops", Body: "@channel lunch"})
	room.do(chat.Send{To: "#ops", Body: "@oncall help"})
	s.next().has("payload.event.type", "app_mention", eventText, "<!subteam^"+id+"|@oncall> help")
}

// A bot and a webhook get a warning if a mention misses somebody. The webhook's body stays "ok".
func TestAPIWarnsOfAMissedMention(t *testing.T) {
	room, b := botInOps(t, 1)
	id := oncall(t, room, b)
	operateOn(t, room.c, chat.CreateBot{Name: "outsider", Hash: chat.InviteHash{7}})
	for people, want := range map[string]string{"ada": "", "ada,outsider": "mention_missed", "": "mention_missed"} {
		operateOn(t, room.c, chat.ChangeUserGroup{Op: chat.SetUserGroupMembers, Name: "oncall", People: people})
		text := "<!subteam^" + id + "> for " + people
		b.ok("chat.postMessage", "channel", "ops", "text", text).has("warning", want)
		answer, said := sender(t, room.c, 0).request("POST", room.path, fmt.Sprintf(`{"text": %q}`, text))
		if got := answer.Header.Get("Parley-Warning"); said != "ok" || got != want {
			t.Errorf("with the members %q: %s with the warning %q, want %q", people, said, got, want)
		}
	}
}

// A bot lists the custom emoji, fetches a picture with its token, and reacts with one.
func TestAPIListsEmoji(t *testing.T) {
	room, b := botInOps(t, 1)
	b.ok("emoji.list").has("emoji.dot", "")
	var picture bytes.Buffer
	check(t, png.Encode(&picture, image.NewGray(image.Rect(0, 0, 1, 1))))
	im, err := realnet.OpenImport(t.Context(), room.c.Dir(0))
	check(t, err)
	defer im.Close()
	f, err := im.UploadEmoji(t.Context(), 1, "dot", int64(picture.Len()), bytes.NewReader(picture.Bytes()))
	check(t, err)
	operateOn(t, room.c, chat.AddEmoji{Name: "dot", File: f.ID})

	_, path, _ := strings.Cut(b.ok("emoji.list").get("emoji.dot"), "/api/")
	if got := b.want(http.StatusOK, "GET", "/api/"+path, ""); got != picture.String() {
		t.Errorf("the picture is %q", got)
	}
	ts := b.ok("chat.postMessage", "channel", "ops", "text", "hi").get("ts")
	b.ok("reactions.add", "channel", "ops", "timestamp", ts, "name", "dot")
	b.ok("reactions.get", "channel", "ops", "timestamp", ts).has("message.reactions.*.name", "dot|")
	b.fails("invalid_name", "reactions.add", "channel", "ops", "timestamp", ts, "name", "no-such-emoji")
}
