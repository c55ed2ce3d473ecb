package web

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"parley/core/chat"
	"parley/realnet"
	"parley/realnet/web/internal/webapi"
)

// Frameworks learn who and where they are.
func TestAPIDescribesTeamAndBots(t *testing.T) {
	room, b := botInOps(t, 1)
	self := b.ok("auth.test")
	ada := b.ok("users.list").has("members.*.is_app_user", "false|false|").get("members.0.id")
	b.ok("team.info").has("team.id", self.get("team_id"), "team.domain", "127.0.0.1")
	b.ok("bots.info", "bot", self.get("bot_id")).has("bot.name", "echo", "bot.user_id", self.get("user_id"))
	b.ok("users.profile.get", "user", ada).has("profile.real_name_normalized", "ada")
	b.paged("ops|", "channels.*.name", "users.conversations")
	room.do(chat.ChangeRoom{Op: chat.CreateRoom, Room: chat.Where{Name: "#board"}, Private: true})
	b.paged("ops|", "channels.*.name", "users.conversations",
		"user", ada, "types", "public_channel,private_channel")
	b.fails("bot_not_found", "bots.info", "bot", ada)
	b.fails("team_not_found", "team.info", "team", "T1")
	b.fails("missing_scope", "users.lookupByEmail", "email", "ada@example.com")

	answer, _ := sender(t, room.c, 0).request("POST", room.path,
		`{"blocks": [{"type": "actions", "elements": [{"type": "datepicker"}]}]}`)
	contains(t, answer.Header.Get("Parley-Warning"), "parts_left_out")
	hook := b.ok("conversations.history", "channel", "ops").get("messages.0.bot_id")
	b.ok("users.info", "user", hook).has("user.deleted", "false")
	room.do(chat.RevokeHook{ID: room.id})
	b.ok("bots.info", "bot", hook).has("bot.deleted", "true")
}

// A message is delivered even if Parley can't do what one of its arguments asks, and the caller is told.
func TestAPIDeliversAndWarns(t *testing.T) {
	room, b := botInOps(t, 1)
	ada := b.ok("users.list").get("members.0.id")
	ts := b.ok("chat.postMessage", "channel", "ops", "text", "old").get("ts")
	for _, c := range [][3]string{
		{"chat.update", `"ts": "` + ts + `", "text": "a", "file_ids": ["F1"]`, "Post a new message"},
		{"chat.postMessage", `"text": "b", "metadata": {"event_type": "e"}`, "not stored"},
		{"chat.postMessage", `"text": "x", "markdown_text": "c"`, "markdown_text"},
		{"chat.postEphemeral", `"text": "psst", "user": "` + ada + `", "thread_ts": "1.2"`, "thread_ts"},
	} {
		contains(t, b.raw(c[0], `{"channel": "ops", `+c[1]+`}`).has("ok", "true").get("response_metadata.messages.0"), c[2])
	}
	room.awaitReply("psst")
	for _, c := range [][2]string{
		{`{"text": "d", "thread_ts": "1.2"}`, "argument_ignored"},
		{`{"text": "e", "metadata": {"event_type": "e"}}`, "argument_ignored"},
		{`{"text": "f", "blocks": "[{"}`, "parts_left_out"},
		{`{"text": "*g*", "mrkdwn": false, "thread_ts": "", "metadata": {"event_type": "", "event_payload": null}}`, ""},
	} {
		answer, said := sender(t, room.c, 0).request("POST", room.path, c[0])
		if got := answer.Header.Get("Parley-Warning"); said != "ok" || got != c[1] {
			t.Errorf("%s gets %q with the warning %q, want %q", c[0], said, got, c[1])
		}
	}
	room.has("#ops", "a", "b", "c", "d", "e", "f\n[left out: malformed blocks or attachments]", "`*g*`")
	b.ok("chat.postMessage", "channel", "ops", "text", "*a*", "mrkdwn", "false").has("warning", "")
	contains(t, room.lastMessage("#ops").Body, "`*a*`")
	b.ok("users.info", "user", ada, "users", "U2").has("warning", "argument_ignored")
}

// A call that can have no effect says why.
func TestAPINamesWhatIsUnsupported(t *testing.T) {
	_, b := botInOps(t, 1)
	for _, c := range [][4]string{
		{"views.publish", `{}`, "unknown_method", `"views.publish"`},
		{"reactions.get", `{"file": "F1"}`, "invalid_arguments", "channel and timestamp"},
	} {
		contains(t, b.raw(c[0], c[1]).has("error", c[2]).get("response_metadata.messages.0"), c[3])
	}
}

// A user has the time zone of their profile, or else UTC.
func TestAPIUsersHaveTimeZones(t *testing.T) {
	room, b := botInOps(t, 1)
	room.do(chat.SetProfile{Parts: chat.ProfileZone, Zone: "Asia/Tokyo"})
	list := b.ok("users.list", "include_locale", "true").has("members.*.tz", "Asia/Tokyo|UTC|", "warning", "")
	b.ok("users.info", "user", list.get("members.0.id")).has("user.tz_offset", "32400", "user.tz_label", "JST")
}

// An update replaces the text, the attachments or both, and keeps what it does not name.
func TestAPIUpdateKeepsUnnamedParts(t *testing.T) {
	room, b := botInOps(t, 1)
	b.want(http.StatusOK, "POST", webapi.HooksPath+b.token,
		`{"channel": "ops", "text": "a\n\nb", "attachments": [{"text": "x\ny"}]}`)
	ts := b.ok("conversations.history", "channel", "ops").get("messages.0.ts")
	operateOn(t, room.c, chat.Set{Name: "max-body", Value: "100"})
	for _, step := range [][3]string{
		{`"text": "c"`, "c\nx\ny"},
		{`"blocks": [{"type": "plain_text", "text": "@ada\nd"}], "attachments": null`, "＠ada\nd\nx\ny"},
		{`"attachments": [{"text": "z"}], "blocks": []`, "＠ada\nd\nz"},
		{`"text": ""`, "z"},
		{`"markdown_text": "e", "icon_emoji": ":a:"`, "e\nz", "argument_ignored"},
		{`"attachments": []`, "e"},
		{`"text": "f"`, "f"},
		{`"attachments": ["` + strings.Repeat("z", 98) + `"]`, "f\n" + strings.Repeat("z", 98)},
		{`"text": "fg"`, "fg\n" + strings.Repeat("z", 67) + "…\n[truncated from 101 bytes]",
			"message_truncated"},
	} {
		b.raw("chat.update", fmt.Sprintf(`{"channel": "ops", "ts": %q, %s}`, ts, step[0])).has("text",
			step[1], "warning", step[2])
	}
	b.ok("chat.postMessage", "channel", "ops", "text", strings.Repeat("x", 101), "username", "CI").
		has("response_metadata.warnings.*", "argument_ignored|message_truncated|")
}

// A bot manages rooms and pins with the rights of its account.
func TestAPIChangesRooms(t *testing.T) {
	room, b := botInOps(t, 1)
	me := b.ok("auth.test").get("user_id")
	ada := b.ok("users.list").get("members.0.id")
	id := b.keyed("a").ok("conversations.create", "name", "fire", "is_private", "1").has("channel.is_private",
		"true").get("channel.id")
	b.keyed("a").ok("conversations.create", "name", "fire").has("channel.id", id)
	b.ok("conversations.setTopic", "channel", id, "topic", "ask <@"+ada+">").has("channel.topic.value", "ask @ada")
	for _, c := range [][3]string{
		{"name_taken", "conversations.create", "name=ops"},
		{"invalid_name_required", "conversations.create", ""},
		{"invalid_name_specials", "conversations.create", "name=a+b%00"},
		{"invalid_arguments", "conversations.create", "name=a&is_private=yes"},
		{"restricted_action", "conversations.setTopic", "channel=ops&topic=mine"},
		{"restricted_action", "conversations.archive", "channel=ops"},
		{"too_long", "conversations.setTopic", "channel=fire&topic=" + strings.Repeat("x", 600)},
		{"method_not_supported_for_channel_type", "conversations.leave", "channel=@ada"},
		{"no_user", "conversations.invite", "channel=fire"},
		{"cant_invite_self", "conversations.invite", "channel=fire&users=" + me},
		{"user_not_found", "conversations.invite", "channel=fire&users=" + ada + ",U1"},
		{"already_in_channel", "conversations.invite", "channel=ops&users=" + ada},
		{"user_not_in_channel", "chat.postEphemeral", "channel=fire&text=x&user=" + ada},
		{"not_in_channel", "chat.postEphemeral", "channel=general&text=x&user=" + ada},
		{"no_text", "chat.postEphemeral", "channel=ops&user=" + ada},
		{"no_item_specified", "pins.add", "channel=ops"},
	} {
		b.raw(c[1], c[2]).has("error", c[0])
	}
	for range 2 {
		b.keyed("a").ok("conversations.invite", "channel", id, "users", "U1,"+ada, "force", "true").
			has("channel.num_members", "2", "warning", "user_not_found")
	}
	contains(t, b.ok("chat.postEphemeral", "channel", id, "user", ada, "text", "psst").get("message_ts"), ".")
	room.awaitReply("psst")
	// A conversation without messages has no place for a private reply.
	ts := b.ok("chat.postEphemeral", "channel", ada, "user", ada, "text", "hello").get("message_ts")
	room.has("echo", "hello")

	item := []string{"channel", ada, "timestamp", ts}
	b.ok("pins.add", item...)
	b.fails("already_pinned", "pins.add", item...)
	b.ok("pins.remove", item...)
	b.fails("no_pin", "pins.remove", item...)
	b.ok("conversations.archive", "channel", id)
	b.fails("already_archived", "conversations.archive", "channel", id)
	b.ok("conversations.leave", "channel", "ops").has("not_in_channel", "")
	b.ok("conversations.leave", "channel", "ops").has("not_in_channel", "true")
}

// sendsBytes does the first two steps of an upload, and returns its id.
func (b apiBot) sendsBytes(name string) string {
	begun := b.ok("files.getUploadURLExternal", "filename", name, "length", "5")
	b.want(http.StatusOK, "POST", strings.TrimPrefix(begun.get("upload_url"), b.url), "hello")
	return begun.get("file_id")
}

// A file waits for the post that links to it, or goes to several channels. Its upload's id stays good.
func TestAPISharesFiles(t *testing.T) {
	room, b := botInOps(t, 1)
	other := newAPIBot(t, room.c, "other")
	id := b.sendsBytes("crash.log")
	link := b.ok("files.completeUploadExternal", "files", `[{"id":"`+id+`"}]`).get("files.0.permalink")
	other.ok("chat.postMessage", "channel", "@ada", "text", link).has("warning", "file_not_shared")
	bob := visit(t, room.c, 0).signUp("bob")
	bob.want(http.StatusNotFound, "GET", strings.TrimPrefix(link, b.url), "")
	operateOn(t, room.c, chat.SetBotOption{Name: "echo", Option: chat.BotRepeatWindow, Value: 120})
	post := []string{"channel", "ops", "text", "<" + link + " | log>", "blocks", `["Crashed"]`}
	posted := b.ok("chat.postMessage", post...).has("warning", "")
	b.ok("chat.postMessage", post...).has("ts", posted.get("ts"))
	contains(t, bob.want(http.StatusOK, "GET", strings.TrimPrefix(link, b.url), ""), "hello")
	b.ok("files.info", "file", id).has("file.mimetype", "text/plain",
		"file.shares.public."+posted.get("channel")+".0.ts", posted.get("ts"))

	files := `[{"id":"` + b.sendsBytes("a.csv") + `","title":"For @ada"}]`
	b.fails("not_in_channel", "files.completeUploadExternal", "files", files, "channels", "#general,#ops")
	for range 2 {
		b.ok("files.completeUploadExternal",
			"files", files, "channels", posted.get("channel")+",@ada", "initial_comment", "see")
	}
	b.fails("file_not_found", "files.completeUploadExternal", "files", files, "channels", "#ops,@bob")
	body := chat.WithFiles("see\n*For ＠ada* (a.csv)", "a.csv")
	room.has("#ops", chat.WithFiles("Crashed", "crash.log"), body)
	room.has("echo", body)
	private := b.ok("conversations.history", "channel", "@ada").has("messages.0.files.0.title",
		"For ＠ada").get("messages.0.files.0.id")
	b.ok("files.info", "file", private).has("file.mimetype", "text/csv")
	other.fails("file_not_found", "files.info", "file", private)
}

// An upload warns of arguments that it cannot use, and a webhook of a text that is cut.
func TestUploadsAndWebhooksWarn(t *testing.T) {
	room, b := botInOps(t, 1)
	const method = "files.completeUploadExternal"
	files := `[{"id":"` + b.sendsBytes("a.log") + `"}]`
	b.ok(method, "files", files, "blocks", "[]").has("warning", "")
	b.ok(method, "files", files, "markdown_text", "see").has("warning", "argument_ignored")
	b.ok(method, "files", files, "channel_id", "ops", "channels", "@ada").has("warning", "argument_ignored")
	for size, want := range map[int]string{10: "", 30_000: "message_truncated"} {
		answer, _ := sender(t, room.c, 0).request("POST", room.path, `{"text": "`+strings.Repeat("x", size)+`"}`)
		if got := answer.Header.Get("Parley-Warning"); got != want {
			t.Errorf("a text of %d bytes gets the warning %q, want %q", size, got, want)
		}
	}
}

// mixedRoom makes #old. Its messages have their dates in seconds as texts. Those of 1000 to 1003 came with the first
// export, and those of 1004 to 1199 with later ones, shuffled. Between these stand two of today, 1200 and 1201.
func mixedRoom(t *testing.T, room *hookedRoom) {
	im, err := realnet.OpenImport(t.Context(), room.c.Dir(0))
	check(t, err)
	defer im.Close()
	bob := operateOn(t, room.c, chat.ImportAccount{Source: "U1", Name: "bob", Role: chat.AsMember}).UID
	id := operateOn(t, room.c, chat.BeginImport{Source: "C1", Name: "#old"}).Conversation
	var ordinal uint64
	bring := func(update uint64, offsets []int) {
		var list []chat.ImportMessage
		for i, offset := range offsets {
			ordinal++
			list = append(list,
				chat.ImportMessage{Conversation: id, Seq: ordinal, Author: bob, Date: int64(1004+offset)*1000 + 500,
					Body: fmt.Sprint(1004 + offset), Late: chat.LateImport{Update: update, Step: uint64(i + 1)}})
		}
		_, err := im.Messages(t.Context(), list)
		check(t, err)
	}
	bring(0, []int{-4, -3, -2, -1})
	operateOn(t, room.c, chat.FinishImport{Conversation: id, Name: "#old", Members: []chat.UID{bob},
		Owners: []chat.UID{bob}})
	room.do(chat.ChangeRoom{Op: chat.JoinRoom, Room: chat.Where{ID: id}})
	for i, offsets := range slices.Collect(slices.Chunk(rand.New(rand.NewPCG(1, 2)).Perm(196), 98)) {
		room.do(chat.Send{To: "#old", Body: fmt.Sprint(1200 + i)})
		bring(operateOn(t, room.c, chat.UpdateImport{}).Seq, offsets)
	}
}

// counting writes the numbers from one to another, as apiJSON.get writes a list.
func counting(from, to int) (text string) {
	for n := min(from, to); n <= max(from, to); n++ {
		if from < to {
			text += fmt.Sprint(n, "|")
		} else {
			text = fmt.Sprint(n, "|", text)
		}
	}
	return text
}

// A history goes by dates, also after later exports. With only oldest it begins there.
func TestAPIHistoryGoesByDates(t *testing.T) {
	room, b := botInOps(t, 1)
	mixedRoom(t, room)
	room.do(chat.ChangeRoom{Op: chat.InviteMember, Room: chat.Where{Name: "#old"}, User: "echo"})
	const (
		texts  = "messages.*.text"
		method = "conversations.history"
	)
	history := func(args ...string) apiJSON { return b.ok(method, append(args, "channel", "old")...) }
	history("oldest", "5000").has(texts, "1201|1200|")
	history("oldest", "1002", "limit", "5").has(texts, counting(1006, 1002), "has_more", "true")
	history().has(texts, counting(1201, 1102))
	history("oldest", "1050.500123", "latest", "1050.500123", "inclusive", "1").has(texts, "1050|")
	b.paged(counting(1197, 1201), texts, method, "channel", "old", "oldest", "1197")
	b.paged(counting(1006, 1000), texts, method, "channel", "old", "latest", "1007")
	b.paged(counting(1201, 1198), texts, method, "channel", "old", "oldest", "1198", "latest", "99999999999")

	for _, n := range []int{1001, 1003, 1004, 1100, 1199, 1200} {
		ts := history("oldest", fmt.Sprint(n), "limit", "1").get("messages.0.ts")
		number, _ := strconv.ParseFloat(ts, 64)
		history("oldest", ts, "inclusive", "1", "limit", "1").has(texts, counting(n, n))
		history("oldest", ts, "limit", "1").has(texts, counting(n+1, n+1))
		history("oldest", strconv.FormatFloat(number+1e-6, 'f', -1, 64), "limit", "1").has(texts, counting(n+1, n+1))
		history("latest", fmt.Sprintf("%.6f", number-1e-6), "limit", "1").has(texts, counting(n-1, n-1))
	}
}

// Only a bot that is set to hears of edits, and never of its own.
func TestSocketModeEdits(t *testing.T) {
	room, b := botInOps(t, 1)
	s := b.connect()
	seq := room.do(chat.Send{To: "#ops", Body: "one"}).Seq
	ts := s.next().get("payload.event.ts")
	room.do(chat.Edit{In: ops, Seq: seq, Body: "unheard"})
	room.do(chat.Send{To: "#ops", Body: "two"})
	s.next().has(eventText, "two")

	operateOn(t, room.c, chat.SetBotOption{Name: "echo", Option: chat.BotEditEvents, Value: 1})
	b.ok("chat.delete", "channel", "ops", "ts", b.ok("chat.postMessage", "channel", "ops", "text", "own").get("ts"))
	room.do(chat.Edit{In: ops, Seq: seq, Body: "heard"})
	s.next().has("payload.event.subtype", "message_changed", "payload.event.message.text",
		"heard", "payload.event.message.ts", ts)
	room.do(chat.Unsend{In: ops, Seq: seq})
	s.next().has("payload.event.subtype", "message_deleted", "payload.event.deleted_ts", ts)
}

// A bot that is set to skips what was old when its socket opened.
func TestSocketModeSkipsABacklog(t *testing.T) {
	room, b := botInOps(t, 1)
	operateOn(t, room.c, chat.SetBotOption{Name: "echo", Option: chat.BotBacklog, Value: 1})
	room.do(chat.Send{To: "#ops", Body: "old"})
	sent := time.Now()
	room.c.Until("the message to be a second old", func() bool { return time.Since(sent) > 1010*time.Millisecond })
	s := b.connect()
	room.do(chat.Send{To: "#ops", Body: "new"})
	s.next().has(eventText, "new")
}

// Readers get both the comment and the blocks of an upload. A comment that only stands in for the blocks
// is not doubled.
func TestAPIUploadShowsCommentAndBlocks(t *testing.T) {
	_, b := botInOps(t, 1)
	const failed = `[{"type": "section", "text": {"type": "plain_text", "text": "3 jobs of @ada failed"}}]`
	for _, c := range []struct{ comment, blocks, want, warning string }{
		{"Nightly\nreport", failed, "Nightly\nreport\n3 jobs of ＠ada failed\nx", ""},
		{"", failed, "3 jobs of ＠ada failed\nx", ""},
		{"Done", `["Done"]`, "Done\nx", ""},
		{"Report", `[]`, "Report\nx", ""},
		{"Report", `[{"type": `, "Report\nx", "argument_ignored"},
	} {
		b.ok("files.completeUploadExternal", "files", `[{"id":"`+b.sendsBytes("a.csv")+`"}]`, "channel_id", "ops",
			"initial_comment", c.comment, "blocks", c.blocks, "attachments", `[{"text": "x"}]`).has("warning",
			c.warning)
		ts := b.ok("conversations.history", "channel", "ops").has("messages.0.text", c.want).get("messages.0.ts")
		b.ok("chat.update", "channel", "ops", "ts", ts, "text", "new").has("text", "new\nx")
	}
}
