package web

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"parley/core/chat"
	"parley/internal/testing/tier"
	"parley/realnet"
	"parley/realnet/operator"
	"parley/realnet/realnettest"
	"parley/realnet/trust"
	"parley/realnet/web/internal/webapi"
)

// apiBot calls the Web API at one server.
type apiBot struct {
	*visitor
	token string
}

func operateOn(t testing.TB, c *realnettest.Cluster, cmd chat.Command) chat.Result {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), realnettest.Patience)
	defer cancel()
	result, err := operator.Operate(ctx, c.Dir(c.Leader()), cmd)
	check(t, err)
	return result
}

func newAPIBot(t testing.TB, c *realnettest.Cluster, name string) apiBot {
	token, hash := trust.NewToken()
	operateOn(t, c, chat.CreateBot{Name: name, Hash: hash})
	// Many tests send messages before they connect.
	operateOn(t, c, chat.SetBotOption{Name: name, Option: chat.BotBacklog})
	return apiBot{&visitor{t: t}, token}.at(c, 0)
}

func (b apiBot) at(c *realnettest.Cluster, server int) apiBot {
	b.visitor = visit(b.t, c, server)
	b.header = http.Header{"Authorization": {"Bearer " + b.token}}
	return b
}

func (b apiBot) keyed(key string) apiBot { return apiBot{b.with("Idempotency-Key", key), b.token} }

// botInOps is a cluster in which ada has added the bot echo to her room #ops.
func botInOps(t *testing.T, servers int) (*hookedRoom, apiBot) {
	t.Parallel()
	room := hookRoom(t, start(t, Config{}, realnettest.Options{Size: servers, NoSearch: true}))
	b := newAPIBot(t, room.c, "echo")
	room.do(chat.ChangeRoom{Op: chat.InviteMember, Room: ops, User: "echo"})
	return room, b
}

// apiJSON is an answer or a frame.
type apiJSON struct {
	t     testing.TB
	value any
}

func parseAPIJSON(t testing.TB, text string) apiJSON {
	j := apiJSON{t: t}
	decoder := json.NewDecoder(strings.NewReader(text))
	decoder.UseNumber() // so that a date is not shown as 1.8e+09
	check(t, decoder.Decode(&j.value))
	return j
}

// get follows a path such as messages.0.text. A * gives all items of a list, each with a | behind it.
func (j apiJSON) get(path string) (text string) {
	step, rest, _ := strings.Cut(path, ".")
	switch v := j.value.(type) {
	case nil:
	case map[string]any:
		return apiJSON{j.t, v[step]}.get(rest)
	case []any:
		for i, item := range v {
			if found := (apiJSON{j.t, item}).get(rest); step == strconv.Itoa(i) {
				return found
			} else if step == "*" {
				text += found + "|"
			}
		}
	default:
		return fmt.Sprint(v)
	}
	return text
}

func (j apiJSON) has(pathsAndValues ...string) apiJSON {
	j.t.Helper()
	for p := pathsAndValues; len(p) > 0; p = p[2:] {
		if got := j.get(p[0]); got != p[1] {
			j.t.Errorf("%s is %.200q, want %q in %.600s", p[0], got, p[1], fmt.Sprint(j.value))
		}
	}
	return j
}

func (b apiBot) raw(method, body string) apiJSON {
	b.t.Helper()
	return parseAPIJSON(b.t, b.want(http.StatusOK, "POST", "/api/"+method, body))
}

func (b apiBot) calls(method string, namesAndValues ...string) apiJSON {
	b.t.Helper()
	form := url.Values{}
	for p := namesAndValues; len(p) > 0; p = p[2:] {
		form.Set(p[0], p[1])
	}
	return b.raw(method, form.Encode())
}

func (b apiBot) ok(method string, args ...string) apiJSON {
	b.t.Helper()
	return b.calls(method, args...).has("ok", "true")
}

func (b apiBot) fails(word, method string, args ...string) {
	b.t.Helper()
	b.calls(method, args...).has("ok", "false", "error", word)
}

// paged reads a list, one item at a time.
func (b apiBot) paged(want, path, method string, args ...string) {
	b.t.Helper()
	got := ""
	for cursor, more := "", true; more && len(got) < 1000; more = cursor != "" {
		page := b.ok(method, append(args, "limit", "1", "cursor", cursor)...)
		got = got + page.get(path)
		cursor = page.get("response_metadata.next_cursor")
	}
	if got != want {
		b.t.Errorf("%s %q: got %q, want %q", method, args, got, want)
	}
}

// A bot writes, changes and reads messages by their ts.
func TestAPIMessages(t *testing.T) {
	room, b := botInOps(t, 1)
	me := b.ok("auth.test").has("user", "echo").get("user_id")
	ada := b.ok("users.list").get("members.0.id")
	first := b.raw("chat.postMessage", `{"channel": "#ops", "text": "hi <@`+ada+`> &amp; all"}`).has("message.user", me)
	in := first.get("channel")
	ts := first.get("ts")
	reply := b.ok("chat.postMessage", "channel", in, "text", "reply", "thread_ts", ts).get("ts")
	both := b.ok("chat.postMessage", "channel", in, "text", "both", "thread_ts", reply, "reply_broadcast",
		"true").has("message.thread_ts", ts).get("ts")
	last := b.ok("chat.postMessage", "channel", in, "blocks",
		`[{"type":"header","text":{"type":"plain_text","text":"last"}}]`).get("ts")
	room.has("#ops", "hi @ada & all", "reply", "both", "*last*")

	b.ok("chat.update", "channel", in, "ts", reply, "text", "changed").has("ts", reply, "text", "changed")
	thumb := []string{"channel", in, "timestamp", ts, "name", "thumbsup"}
	b.ok("reactions.add", thumb...)
	b.fails("already_reacted", "reactions.add", thumb...)
	b.ok("conversations.history", "channel", in, "latest", ts, "inclusive", "1", "limit", "1").has("messages.*.text",
		"hi <@"+ada+"> &amp; all|",
		"messages.0.reply_count", "2", "messages.0.latest_reply", both, "messages.0.reactions.0.users.*", me+"|")
	b.ok("reactions.remove", thumb...)
	b.fails("no_reaction", "reactions.remove", thumb...)

	b.paged(ts+"|"+reply+"|"+both+"|", "messages.*.ts", "conversations.replies", "channel", in, "ts", ts)
	b.paged(both+"|"+last+"|", "messages.*.ts", "conversations.history", "channel", in, "oldest", ts)
	b.paged(ts+"|", "messages.*.thread_ts", "conversations.history", "channel", in, "oldest", ts, "latest", last)
	b.paged("", "messages.*.ts", "conversations.history", "channel", in, "oldest", fmt.Sprint(time.Now().Unix()+60))
	b.paged("", "messages.*.ts", "conversations.history", "channel", in, "latest", "1000.5")
	b.ok("chat.delete", "channel", in, "ts", last)
	b.fails("message_not_found", "chat.delete", "channel", in, "ts", last)
	b.ok("conversations.history", "channel", in, "limit", "1").has("messages.*.ts", both+"|")
	contains(t, b.ok("chat.getPermalink", "channel", in, "message_ts", reply).get("permalink"), b.url+"/#/c/", "/t/3/4")
}

// A ts from Slack or from an export finds its message by the date, unless it may mean another one.
func TestAPIFindsATSByItsDate(t *testing.T) {
	room, b := botInOps(t, 1)
	im, err := realnet.OpenImport(t.Context(), room.c.Dir(0))
	check(t, err)
	defer im.Close()
	bob := operateOn(t, room.c, chat.ImportAccount{Source: "U1", Name: "bob", Role: chat.AsMember}).UID
	id := operateOn(t, room.c, chat.BeginImport{Source: "C1", Name: "#old"}).Conversation
	for i, date := range []int64{10_000, 20_123, 30_500, 30_500, 30_501, 40_007} {
		_, err := im.Messages(t.Context(),
			[]chat.ImportMessage{{Conversation: id, Seq: uint64(i + 1), Mark: fmt.Sprint(i), Author: bob, Date: date,
				Body: fmt.Sprint(date)}})
		check(t, err)
	}
	operateOn(t, room.c, chat.FinishImport{Conversation: id, Name: "#old", Members: []chat.UID{bob},
		Owners: []chat.UID{bob}})
	b.ok("conversations.join", "channel", "old").has("channel.is_member", "true")
	for ts, text := range map[string]string{"10.000002": "10000|", "20.123456": "20123|", "40.007000": "40007|"} {
		b.ok("conversations.replies", "channel", "old", "ts", ts).has("messages.*.text", text)
		b.ok("conversations.history",
			"channel", "old", "oldest", ts, "latest", ts, "inclusive", "1").has("messages.*.text", text)
	}
	for _, ts := range []string{"9.000000", "20.124000", "30.500000", "30.501000", "30.502000", "50.000000"} {
		b.fails("message_not_found", "chat.getPermalink", "channel", "old", "message_ts", ts)
	}
	b.ok("chat.postMessage", "channel", "old", "text", "hi", "thread_ts", "20.123456").has("message.thread_ts",
		"0000000020.000002")
}

// Lists come in pages, an id from before a conversation's first message stays good, and imported ids are known.
func TestAPIDirectory(t *testing.T) {
	room, b := botInOps(t, 1)
	operateOn(t, room.c, chat.ImportAccount{Source: "T1/U0BOB", Name: "bob", Role: chat.AsMember})
	bob := b.ok("users.info", "user", "U0BOB").has("user.name", "bob").get("user.id")
	ada := b.ok("users.list").get("members.0.id")
	b.ok("users.info", "users", bob+","+ada).has("users.*.name", "bob|ada|")
	b.paged("ada|bob|echo|", "members.*.name", "users.list")
	direct := b.ok("conversations.open", "users", ada).get("channel.id")
	b.paged("", "messages.*.text", "conversations.history", "channel", direct)
	for _, channel := range []string{direct, ada, "@ada"} {
		b.ok("chat.postMessage", "channel", channel, "text", "<@U0BOB>").has("channel", direct)
	}
	room.has("echo", "@bob", "@bob", "@bob")
	group := b.ok("conversations.open", "users", ada+","+bob).get("channel.id")
	b.ok("chat.postMessage", "channel", group, "text", "hi")
	b.paged("hi|", "messages.*.text", "conversations.history", "channel", group)
	b.paged(b.ok("conversations.members", "channel", "ops").get("members.*"), "members.*", "conversations.members",
		"channel", direct)

	in := b.ok("conversations.info", "channel", "ops").has("channel.num_members", "2").get("channel.id")
	room.do(chat.ChangeRoom{Op: chat.ArchiveRoom, Room: ops})
	b.fails("is_archived", "chat.postMessage", "channel", in, "text", "hi")
	b.paged("general|ops||ada,bob,echo|", "channels.*.name", "conversations.list", "types", "public_channel,im,mpim")
	b.paged("general|", "channels.*.name", "conversations.list", "exclude_archived", "true")
}

// Bad input gets Slack's word for it with the status 200, and changes nothing.
func TestAPIBadInput(t *testing.T) {
	room, b := botInOps(t, 1)
	ts := b.ok("chat.postMessage", "channel", "ops", "text", "hi").get("ts")
	deep := strings.Repeat("[", 100) + strings.Repeat("]", 100)
	for _, c := range [][3]string{
		{"unknown_method", "views.publish", ""},
		{"channel_not_found", "chat.postMessage", "text=x"},
		{"channel_not_found", "chat.postMessage", "text=x&channel=C0123456789"},
		{"channel_not_found", "conversations.history", "channel=%00%ff,"},
		{"no_text", "chat.postMessage", "channel=ops"},
		{"no_text", "chat.update", "channel=ops&ts=" + ts},
		{"thread_not_found", "chat.postMessage", "channel=ops&text=x&thread_ts=1.000003"},
		{"message_not_found", "chat.update", "channel=ops&text=x&ts=-1"},
		{"bad_timestamp", "reactions.add", "channel=ops&name=tada&timestamp=now"},
		{"invalid_name", "reactions.add", "channel=ops&name=no-such&timestamp=" + ts},
		{"invalid_ts_oldest", "conversations.history", "channel=ops&oldest=NaN"},
		{"invalid_cursor", "conversations.history",
			"channel=ops&cursor=" + b.ok("users.list", "limit", "1").get("response_metadata.next_cursor")},
		{"invalid_cursor", "conversations.list", "cursor=!"},
		{"invalid_limit", "users.list", "limit=-1"},
		{"invalid_types", "conversations.list", "types=all"},
		{"user_not_found", "users.info", ""},
		{"user_not_found", "users.info", "users=U1"},
		{"too_many_users", "users.info", "users=" + strings.Repeat("U1,", 101)},
		{"user_not_found", "conversations.open", "users=U1"},
		{"invalid_json", "chat.postMessage", `{"channel": `},
		{"invalid_json", "chat.postMessage", `{"channel": "ops", "text": "x", "blocks": ` + deep + `}`},
		{"invalid_blocks", "chat.postMessage", "channel=ops&text=x&blocks=" + deep},
		{"invalid_form_data", "chat.postMessage", "hello"},
		{"msg_too_long", "chat.postMessage", "channel=ops&text=" + strings.Repeat("x", webapi.MaxPayload)},
		{"invalid_arguments", "files.getUploadURLExternal", "filename=a&length=-1"},
		{"file_upload_size_restricted", "files.getUploadURLExternal", "filename=a&length=9223372036854775807"},
		{"file_not_found", "files.completeUploadExternal", `channel_id=ops&files=[{"id":"F1"}]`},
	} {
		b.raw(c[1], c[2]).has("error", c[0])
	}
	room.has("#ops", "hi")
}

// Each method wants the token of a bot that may act. A cookie, a webhook's token and a token in the URL do not count.
func TestAPINeedsABotsToken(t *testing.T) {
	room, b := botInOps(t, 1)
	bare := apiBot{visitor: visit(t, room.c, 0).signUp("bob")}
	bare.ok("auth.test", "token", "xoxb-"+b.token).has("user", "echo")
	large := "{" + strings.Repeat("x", webapi.LargePayload) // which is not parsed for a wrong token
	b.raw("auth.test", large).has("error", "invalid_json")
	apiBot{b.visitor, "wrong"}.at(room.c, 0).raw("auth.test", large).has("error", "invalid_auth")
	operateOn(t, room.c, chat.Suspend{Name: "echo"})
	for _, method := range webapi.MethodNames {
		if method != "api.test" { // which needs none
			bare.fails("not_authed", method+"?token="+b.token)
		}
		bare.fails("invalid_auth", method, "token", "wrong")
		bare.fails("invalid_auth", method, "token", strings.TrimPrefix(room.path, webapi.HooksPath))
		b.fails("account_inactive", method)
	}
}

// A bot may do through the Web API what its devices may, and no more.
func TestAPIRights(t *testing.T) {
	room, b := botInOps(t, 1)
	insider := newAPIBot(t, room.c, "insider")
	board := chat.Where{Name: "#board"}
	room.do(chat.ChangeRoom{Op: chat.CreateRoom, Room: board, Private: true})
	room.do(chat.Send{To: "#board", Body: "before"})
	room.do(chat.ChangeRoom{Op: chat.InviteMember, Room: board, User: "insider"})
	secret := insider.ok("chat.postMessage", "channel", "board", "text", "secret")
	if texts := insider.ok(
		"conversations.history", "channel", "board",
	).get("messages.*.text"); strings.Contains(texts, "before") {
		t.Errorf("a bot reads what was said before it joined: %s", texts)
	}
	for method := range strings.FieldsSeq(`chat.postMessage chat.update chat.delete chat.getPermalink reactions.add
		conversations.info conversations.history conversations.replies conversations.members conversations.join
		chat.postEphemeral pins.add conversations.setTopic conversations.invite conversations.leave conversations.archive`) {
		b.fails("channel_not_found", method, "channel", secret.get("channel"), "ts", secret.get("ts"), "text", "x")
	}
	b.paged("", "channels.*.name", "conversations.list", "types", "private_channel")
	ts := b.ok("chat.postMessage", "channel", "ops", "text", "<#"+secret.get("channel")+">").get("ts")
	room.has("#ops", "#"+secret.get("channel"))

	insider.fails("not_in_channel", "chat.postMessage", "channel", "ops", "text", "x")
	operateOn(t, room.c, chat.SetRole{Name: "insider", Guest: true, Rooms: "#board"})
	insider.fails("channel_not_found", "conversations.history", "channel", "ops")
	insider.fails("user_not_found", "users.info", "user", b.ok("auth.test").get("user_id"))
	insider.paged("ada|insider|", "members.*.name", "users.list")
	room.do(chat.ChangeRoom{Op: chat.InviteMember, Room: ops, User: "insider"})
	ts = b.ok("chat.postMessage", "channel", "ops", "text", "mine", "thread_ts", ts).get("ts")
	insider.fails("cant_update_message", "chat.update", "channel", "ops", "ts", ts, "text", "x")
	insider.fails("cant_delete_message", "chat.delete", "channel", "ops", "ts", ts)

	operateOn(t, room.c, chat.Set{Name: "send-rate", Value: "100"})
	operateOn(t, room.c, chat.Set{Name: "daily-bytes", Value: "100"})
	b.fails("message_limit_exceeded", "chat.postMessage", "channel", "ops", "text", "x")
}

// A call with a key takes effect once, at whichever servers it arrives, while a device of the bot is in use and when
// the leader dies.
func TestAPICallTakesEffectOnce(t *testing.T) {
	tier.Slow(t)
	room, b := botInOps(t, 3)
	c := room.c
	terminal := realnettest.NewPerson("echo", b.token, c.Addresses())
	defer terminal.Close()
	_, err := terminal.Command(room.patient(), chat.Login{Name: "echo"})
	check(t, err)
	everywhere := func(key, method string, args ...string) string {
		var calls sync.WaitGroup
		var ts [3]string
		for i := range ts {
			calls.Go(func() { ts[i] = b.at(c, i).keyed(key).ok(method, append(args, "channel", "ops")...).get("ts") })
		}
		calls.Wait()
		if ts[0] != ts[1] || ts[1] != ts[2] {
			t.Errorf("%s is answered with %q", method, ts)
		}
		return ts[0]
	}
	ts := everywhere("a", "chat.postMessage", "text", "one")
	reply := everywhere("b", "chat.postMessage", "text", "reply", "thread_ts", ts)
	for range 2 { // a late repeat undoes nothing
		everywhere("a", "chat.delete", "ts", reply)
		everywhere("a", "chat.update", "ts", ts, "text", "two")
		everywhere("b", "chat.update", "ts", ts, "text", "three")
		everywhere("a", "chat.update", "ts", ts, "text", "two")
		everywhere("a", "reactions.add", "timestamp", ts, "name", "tada")
		everywhere("a", "reactions.remove", "timestamp", ts, "name", "tada")
	}
	terminal.Say(t, "#ops", "not fenced")
	leader := c.Leader()
	b = b.at(c, (leader+1)%3)
	c.Abort(leader)
	b.ok("chat.postMessage", "channel", "ops", "text", "through the election")
	b.ok("chat.postMessage", "channel", "ops", "text", "one", "client_msg_id", "a").has("ts", ts)
	room.has("#ops", "three", "", "not fenced", "through the election")
}

// Without a majority a call ends with a status that clients repeat.
func TestAPIWithoutAMajority(t *testing.T) {
	tier.Nightly(t, "servers")
	room, b := botInOps(t, 3)
	room.c.Abort(1)
	room.c.Abort(2)
	answer, text := b.keyed("a").request("POST", "/api/chat.postMessage", "channel=ops&text=hi")
	contains(t, fmt.Sprint(answer.StatusCode, answer.Header["Retry-After"], text), "503 [1]", "service_unavailable")
	room.c.Restart(1)
	b.keyed("a").ok("chat.postMessage", "channel", "ops", "text", "hi")
	room.has("#ops", "hi")
}

// Each step of an upload may go to another server. The bytes come without a token, in the form of any library.
func TestAPIUploads(t *testing.T) {
	tier.Slow(t)
	room, b := botInOps(t, 3)
	stranger := sender(t, room.c, 1)
	form := func(disposition string) [2]string {
		return [2]string{"multipart/form-data; boundary=B",
			"--B\r\nContent-Disposition: form-data; name=token\r\n\r\nx\r\n" +
				"--B\r\nContent-Disposition: form-data; " + disposition + "\r\n\r\na=b&c\r\n--B--\r\n"}
	}
	var files []string
	var path string
	for _, body := range [][2]string{
		{"application/x-www-form-urlencoded", "a=b&c"}, form("name=body"), form("name=filename; filename=x"),
	} {
		begun := parseAPIJSON(t,
			b.want(http.StatusOK, "GET", "/api/files.getUploadURLExternal?filename=a.txt&length=5", ""))
		path = strings.TrimPrefix(begun.get("upload_url"), b.url)
		files = append(files, `{"id":"`+begun.get("file_id")+`"}`)
		stranger.with("Content-Type", body[0]).want(http.StatusBadRequest, "POST", path,
			strings.Replace(body[1], "&c", "&cc", 1))
		stranger.with("Content-Type", body[0]).want(http.StatusOK, "POST", path, body[1])
	}
	for server := range 2 {
		b.at(room.c, 2-server).ok("files.completeUploadExternal",
			"channel_id", "ops", "initial_comment", "see", "files", "["+strings.Join(files, ",")+"]")
	}
	room.has("#ops", chat.WithFiles("see", "a.txt", "a.txt", "a.txt"))
	file := strings.TrimPrefix(b.ok("conversations.history", "channel", "ops").has("messages.0.text",
		"see").get("messages.0.files.2.url_private"), b.url)
	contains(t, b.want(http.StatusOK, "GET", file, ""), "a=b&c")
	visit(t, room.c, 0).signUp("bob").want(http.StatusForbidden, "GET", file, "")
	stranger.want(http.StatusForbidden, "GET", strings.Replace(path, "/api/files", webapi.SocketPath, 1), "")
	operateOn(t, room.c, chat.SetBotToken{Name: "echo"})
	stranger.want(http.StatusForbidden, "POST", path, "a=b&c")
	b.want(http.StatusForbidden, "GET", file, "")
}
