package socketbot

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"time"
)

// Chores are scripted sequences of calls that cover the remaining Web API methods. Each write has an idempotency key,
// and each read must reflect all acknowledged writes, so every response is predictable regardless of faults.

// Workshop holds the state for one goroutine that runs a bot's chores. Nothing else may modify the rooms and accounts
// that it uses.
type Workshop struct {
	bot    *Bot
	random *rand.Rand
	name   string // the bot's name

	self, partner        string // account IDs
	partnerName          string
	room, lobby          string // IDs of the bot's private room, and of a public room that it is not in
	choreCount, keyCount int    // counters for chores run and idempotency keys used
	err                  error  // the first failure; later steps do nothing
}

var chores = []struct {
	name string
	do   func(*Workshop)
}{
	{"edit", (*Workshop).editMessage},
	{"upload", (*Workshop).shareFile},
	{"react", (*Workshop).reactAndPin},
	{"people", (*Workshop).lookUpPeople},
	{"thread", (*Workshop).readThread},
	{"room", (*Workshop).createAndArchiveRoom},
	{"blocks", (*Workshop).postBlocks},
	{"join", (*Workshop).joinAndLeaveLobby},
}

// NewWorkshop creates a private room for the named bot and invites partner. The public room lobby must already exist.
func (b *Bot) NewWorkshop(random *rand.Rand, name, partner, lobby string) (*Workshop, error) {
	w := &Workshop{bot: b, random: random, name: name, partnerName: partner, choreCount: random.IntN(len(chores))}
	w.self = w.callAndExpect("auth.test", nil, "user", name).text("user_id")
	w.partner = w.callAndExpect("conversations.info", arguments{"channel": "@" + partner}, "channel.is_im",
		"true").text("channel.user")
	w.lobby = w.callAndExpect("conversations.info", arguments{"channel": lobby}, "channel.is_member",
		"false").text("channel.id")
	w.room = w.createRoom(name + "-workshop")
	return w, w.err
}

// Chores lists the names that DoChore returns.
func Chores() (names []string) {
	for _, chore := range chores {
		names = append(names, chore.name)
	}
	return names
}

// DoChore runs the next chore and returns its name.
func (w *Workshop) DoChore() (name string, _ error) {
	w.choreCount++
	chore := chores[w.choreCount%len(chores)]
	chore.do(w)
	return chore.name, w.err
}

// callAndExpect calls a method and checks the response. want holds pairs of a JSON path and its expected text. The call
// must succeed unless the first path is "error".
func (w *Workshop) callAndExpect(method string, args arguments, want ...string) (r reply) {
	if w.err != nil {
		return nil
	}
	if len(want) == 0 || want[0] != "error" {
		want = append(want, "ok", "true")
	}
	r, w.err = w.bot.retryUntilAnswered(method, args)
	for pair := range slices.Chunk(want, 2) {
		if got := r.text(pair[0]); got != pair[1] {
			w.failf("%s with %v has %q as %s, want %q: %v", method, args, got, pair[0], pair[1], r)
		}
	}
	return r
}

// callWithKey is like callAndExpect, but adds a new idempotency key. It sometimes retries a successful call, as if the
// response had been lost.
func (w *Workshop) callWithKey(method string, args arguments, want ...string) reply {
	w.keyCount++
	args = maps.Clone(args)
	args[idempotencyKeyArg] = fmt.Sprint("chore-", w.keyCount)
	r := w.callAndExpect(method, args, want...)
	if w.random.IntN(4) == 0 {
		w.callAndExpect(method, args, append(want, "ts", r.text("ts"))...)
	}
	return r
}

func (w *Workshop) failf(format string, args ...any) {
	w.err = cmp.Or(w.err, fmt.Errorf(format, args...))
}

// list pages through a list in small pages, and returns one field of each item.
func (w *Workshop) list(method string, args arguments, items, field string) (values []string) {
	for args["limit"] = "2"; ; {
		page := w.callAndExpect(method, args)
		for i := 0; page.at(fmt.Sprint(items, ".", i)) != nil; i++ {
			values = append(values, page.text(strings.TrimSuffix(fmt.Sprint(items, ".", i, ".", field), ".")))
		}
		args["cursor"] = page.text("response_metadata.next_cursor")
		if args["cursor"] == "" {
			return values
		}
	}
}

func (w *Workshop) wantList(what string, got []string, want ...string) {
	if !slices.Equal(got, want) {
		w.failf("%s are %q, want %q", what, got, want)
	}
}

func (w *Workshop) uniqueText(word string) string {
	return fmt.Sprint(word, " of chore ", w.choreCount)
}

// post posts a message in the bot's room and returns its ts.
func (w *Workshop) post(args arguments, want ...string) string {
	args["channel"] = w.room
	return w.callWithKey("chat.postMessage", args, append(want, "channel", w.room, "message.user", w.self)...).text("ts")
}

// wantNewestMessage checks the newest message of the bot's room.
func (w *Workshop) wantNewestMessage(want ...string) reply {
	for i := 0; i < len(want); i += 2 {
		want[i] = "messages.0." + want[i]
	}
	return w.callAndExpect("conversations.history", arguments{"channel": w.room, "limit": "1"}, want...)
}

func (w *Workshop) editMessage() {
	ts := w.post(arguments{"text": w.uniqueText("draft")})
	w.wantNewestMessage("ts", ts, "text", w.uniqueText("draft"), "bot_id", w.self)
	w.callWithKey("chat.update", arguments{"channel": w.room, "ts": ts, "text": w.uniqueText("final")}, "text",
		w.uniqueText("final"))
	w.wantNewestMessage("ts", ts, "text", w.uniqueText("final"), "edited.user", w.self)
	w.callAndExpect("chat.getPermalink", arguments{"channel": w.room, "message_ts": ts}, "channel", w.room)
	w.callWithKey("chat.delete", arguments{"channel": w.room, "ts": ts}, "ts", ts)
	w.callAndExpect("chat.getPermalink", arguments{"channel": w.room, "message_ts": ts}, "error", "message_not_found")
}

func (w *Workshop) reactAndPin() {
	ts := w.post(arguments{"text": w.uniqueText("news")})
	item := arguments{"channel": w.room, "timestamp": ts}
	reaction := arguments{"channel": w.room, "timestamp": ts, "name": "tada"}
	w.callWithKey("reactions.add", reaction)
	w.callWithKey("reactions.add", reaction, "error", "already_reacted")
	w.callWithKey("pins.add", item)
	w.wantNewestMessage("ts", ts, "reactions.0.name", "tada", "reactions.0.count", "1", "pinned_to.0", w.room)
	w.callWithKey("reactions.remove", reaction)
	w.callWithKey("pins.remove", item)
	w.wantNewestMessage("ts", ts, "reactions", "", "pinned_to", "")
}

func (w *Workshop) readThread() {
	root := w.post(arguments{"text": w.uniqueText("question")})
	var replies []string
	for i := range 3 {
		replies = append(replies,
			w.post(arguments{"text": w.uniqueText(fmt.Sprint("reply ", i)), "thread_ts": root}, "message.thread_ts", root))
	}
	last := w.post(arguments{"text": w.uniqueText("summary")})
	got := w.list("conversations.replies", arguments{"channel": w.room, "ts": root}, "messages", "ts")
	w.wantList("the messages of a thread", got, slices.Concat([]string{root}, replies)...)
	got = w.list("conversations.history",
		arguments{"channel": w.room, "oldest": root, "inclusive": "true"}, "messages", "ts")
	w.wantList("the messages from "+root+" on", got, last, root)
}

const (
	someBlocks = `[{"type": "header", "text": {"type": "plain_text", "text": "Report"}},
		{"type": "section", "text": {"type": "mrkdwn", "text": "<@%s> see <https://a.example|the plan> &amp; more"}},
		{"type": "rich_text", "elements": [{"type": "rich_text_list", "style": "bullet", "elements": [
			{"type": "rich_text_section", "elements": [{"type": "text", "text": "first", "style": {"bold": true}}]}]}]},
		{"type": "context", "elements": [{"type": "mrkdwn", "text": "small print"}]},
		{"type": "actions", "elements": [{"type": "button", "text": {"type": "plain_text", "text": "Approve"}}]}]`
	someAttachments = `[{"color": "good", "title": "Backup", "fields": [{"title": "Size", "value": "12 GB"}]}]`
)

func (w *Workshop) postBlocks() {
	content := arguments{"text": "fallback", "blocks": fmt.Sprintf(someBlocks, w.partner),
		"attachments": someAttachments}
	ts := w.post(content, "message.blocks.4.elements.0.text.text", "Approve")
	w.wantNewestContains(ts, "*Report*", "<@"+w.partner+">", "<https://a.example|the plan> &amp; more",
		"*first*", "12 GB")
	w.callWithKey("chat.update",
		arguments{"channel": w.room, "ts": ts, "markdown_text": "**all** is [done](https://b.example)"})
	w.wantNewestContains(ts, "*all* is <https://b.example|done>", "12 GB")
	w.callWithKey("chat.postEphemeral", arguments{"channel": w.room, "user": w.partner, "text": w.uniqueText("whisper")})
}

func (w *Workshop) wantNewestContains(ts string, parts ...string) {
	text := w.wantNewestMessage("ts", ts).text("messages.0.text")
	for _, part := range parts {
		if !strings.Contains(text, part) {
			w.failf("the message %s lacks %q: %q", ts, part, text)
		}
	}
}

func (w *Workshop) lookUpPeople() {
	team := w.callAndExpect("auth.test", nil, "user_id", w.self, "bot_id", w.self).text("team_id")
	w.callAndExpect("team.info", nil, "team.id", team)
	w.callAndExpect("bots.info", arguments{"bot": w.self}, "bot.name", w.name)
	w.callAndExpect("users.info", arguments{"user": w.partner}, "user.name", w.partnerName, "user.deleted", "false")
	w.callAndExpect("users.profile.get", nil, "profile.display_name", w.name)
	w.callAndExpect("users.lookupByEmail", arguments{"email": "ada@example.com"}, "error", "missing_scope")
	w.callAndExpect("conversations.open", arguments{"users": w.partner}, "channel.user", w.partner)
	everybody := w.list("users.list", arguments{}, "members", "id")
	w.wantList("the bots among all users", filterIDs(everybody, w.self, w.partner), sorted(w.self, w.partner)...)
}

func sorted(ids ...string) []string { return slices.Sorted(slices.Values(ids)) }

// filterIDs returns the items of list that are in ids, sorted.
func filterIDs(list []string, ids ...string) []string {
	return slices.DeleteFunc(sorted(list...), func(id string) bool { return !slices.Contains(ids, id) })
}

func (w *Workshop) createRoom(name string) (id string) {
	id = w.callWithKey("conversations.create",
		arguments{"name": name, "is_private": "true"}, "channel.name", name).text("channel.id")
	w.callWithKey("conversations.invite", arguments{"channel": id, "users": w.partner}, "channel.num_members", "2")
	return id
}

func (w *Workshop) createAndArchiveRoom() {
	id := w.createRoom(fmt.Sprint(w.name, "-", w.choreCount))
	w.callWithKey("conversations.setTopic", arguments{"channel": id, "topic": w.uniqueText("topic")}, "channel.topic.value",
		w.uniqueText("topic"))
	members := w.list("conversations.members", arguments{"channel": id}, "members", "")
	w.wantList("the members of a new room", sorted(members...), sorted(w.self, w.partner)...)
	w.callWithKey("conversations.archive", arguments{"channel": id})
	w.callAndExpect("conversations.info", arguments{"channel": id}, "channel.is_archived", "true")
	active := w.list("conversations.list", arguments{"types": "private_channel", "exclude_archived": "true"},
		"channels", "id")
	w.wantList("the active ones of two rooms", filterIDs(active, id, w.room), w.room)
}

func (w *Workshop) joinAndLeaveLobby() {
	lobby := arguments{"channel": w.lobby}
	w.callWithKey("conversations.join", lobby, "channel.is_member", "true")
	w.wantList("the bot's public rooms", w.list("users.conversations", arguments{}, "channels", "id"), w.lobby)
	w.callWithKey("conversations.leave", lobby)
	w.callWithKey("chat.postMessage", arguments{"channel": w.lobby, "text": w.uniqueText("farewell")}, "error",
		"not_in_channel")
}

func (w *Workshop) shareFile() {
	content := make([]byte, 1+w.random.IntN(1<<w.random.IntN(16)))
	for i := range content {
		content[i] = byte(w.random.Uint32())
	}
	id := w.upload(content)
	files := fmt.Sprintf(`[{"id": %q, "title": "Figures"}]`, id)
	w.callWithKey("files.completeUploadExternal",
		arguments{"files": files, "channel_id": w.room, "initial_comment": w.uniqueText("file")})
	size := fmt.Sprint(len(content))
	ts := w.wantNewestMessage("subtype", "file_share", "files.0.size", size).text("messages.0.ts")
	address := w.callAndExpect("files.info", arguments{"file": id}, "file.title", "Figures", "file.size",
		size).text("file.url_private")
	if status, got := w.transfer(http.MethodGet, address, nil); status != http.StatusOK || !bytes.Equal(got, content) {
		w.failf("the download of %s, %s bytes, gives the status %d and %d other bytes: %.200q",
			id, size, status, len(got), got)
	}
	w.callWithKey("chat.delete", arguments{"channel": w.room, "ts": ts})
	w.callAndExpect("files.info", arguments{"file": id}, "error", "file_not_found")
}

// upload uploads a file and returns its ID. It starts over if the upload URL expired during a fault.
func (w *Workshop) upload(content []byte) (id string) {
	for w.err == nil {
		began := time.Now()
		ticket := w.callAndExpect("files.getUploadURLExternal",
			arguments{"filename": "figures.bin", "length": fmt.Sprint(len(content))})
		status, text := w.transfer(http.MethodPost, ticket.text("upload_url"), content)
		if status == http.StatusOK {
			return ticket.text("file_id")
		}
		if status != http.StatusForbidden || time.Since(began) < time.Hour {
			w.failf("an upload of %d bytes is answered with %d %q", len(content), status, text)
		}
	}
	return ""
}

func (w *Workshop) transfer(verb, address string, body []byte) (status int, text []byte) {
	if w.err == nil {
		status, text, w.err = w.bot.request(verb, pathOf(address), "application/octet-stream", body)
	}
	return status, text
}
