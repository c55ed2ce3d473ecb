package web

import (
	"fmt"
	"strings"
	"testing"

	"parley/core/chat"
	"parley/realnet/realnettest"
)

// search.messages finds messages in the bot's own conversations, with pages or cursors.
func TestAPISearch(t *testing.T) {
	t.Parallel()
	room := hookRoom(t, start(t, Config{}, realnettest.Options{Size: 1}))
	b := newAPIBot(t, room.c, "echo")
	room.do(chat.ChangeRoom{Op: chat.InviteMember, Room: ops, User: "echo"})
	room.do(chat.Send{To: "#general", Body: "deploy elsewhere"})
	room.do(chat.Send{To: "echo", Body: "deploy privately"})
	for i := range 3 {
		room.do(chat.Send{To: "#ops", Body: fmt.Sprint("deploy ", i)})
	}
	const texts = "messages.matches.*.text"
	search := func(query string, args ...string) apiJSON {
		return b.ok("search.messages", append(args, "query", query)...)
	}
	room.c.Until("the index", func() bool { return search("deploy").get("messages.total") == "4" })
	all := search("deploy").has(texts, "deploy 2|deploy 1|deploy 0|deploy privately|", "warning", "",
		"messages.matches.0.channel.name", "ops", "messages.matches.0.username", "ada", "messages.paging.pages", "1")
	first := search("deploy", "count", "3", "cursor", "*").has("messages.paging.pages", "2")
	search("deploy", "count", "3", "page", "2").has(texts, "deploy privately|", "messages.total", "4")
	search("deploy", "cursor", first.get("response_metadata.next_cursor")).has(texts, "deploy privately|")
	search("deploy", "page", "9").has(texts, "")

	first = search("deploy", "sort_dir", "asc", "count", "3").has(texts, "deploy privately|deploy 0|deploy 1|", "warning", "")
	search("deploy", "sort_dir", "asc", "count", "3", "page", "2").has(texts, "deploy 2|")
	search("deploy", "sort_dir", "asc", "cursor", first.get("response_metadata.next_cursor")).has(texts, "deploy 2|")

	references := fmt.Sprintf("in:<#%s> from:<@%s>", all.get("messages.matches.0.channel.id"), all.get("messages.matches.0.user"))
	for _, filters := range []string{"in:#ops", "in:ops", references} {
		search("deploy "+filters).has(texts, "deploy 2|deploy 1|deploy 0|")
	}
	b.fails("not_in_channel", "search.messages", "query", "deploy in:#general")
	b.fails("no_query", "search.messages")
	b.fails("query_too_long", "search.messages", "query", strings.Repeat("x", 2000))
	b.fails("invalid_arguments", "search.messages", "query", "deploy", "page", "51")
	b.fails("invalid_arguments", "search.messages", "query", "deploy before:soon")
}
