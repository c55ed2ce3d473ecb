package replica_test

import (
	"fmt"
	"testing"

	"parley/core/chat"
	"parley/core/replica"
)

// withEmoji returns ada, who has added these emoji.
func withEmoji(a *alone, names ...string) *person {
	ada, _ := uploaded(a)
	for _, name := range names {
		u := uploadOf(name)
		u.Type = chat.EmojiUploadType("image/png")
		a.apply(ada, chat.AddEmoji{Name: name, File: a.ask(ada, u).File.ID})
	}
	return ada
}

// The list comes in pages by name, or has the names that are asked for.
func TestListEmoji(t *testing.T) {
	a := start(t, nil)
	ada := withEmoji(a, "c", "a", "b")
	for q, wanted := range map[replica.ListEmoji]string{
		{}: "abc false", {Limit: 2}: "ab true", {After: "a", Limit: 2}: "bc false", {Only: "c,x,,a"}: "ca false",
		{After: "c"}: " false",
	} {
		page := a.ask(ada, q).Emoji
		names := ""
		for _, e := range page.List {
			names += e.Name
			want(t, "type", e.File.Type, "image/png")
		}
		want(t, fmt.Sprintf("%+v", q), fmt.Sprint(names, " ", page.More), wanted)
	}
}
