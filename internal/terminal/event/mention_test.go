package event

import (
	"testing"

	"parley/core/chat"
	"parley/internal/testing/mentiontest"
)

// The server's word decides whether a message mentions its reader. Without it, the terminal guesses as the page does.
func TestTerminalReadsMentions(t *testing.T) {
	const ada = 1
	const bob = 2
	for _, r := range mentiontest.ReceiveCases {
		e := Event{Kind: KindMessage, Me: ada, From: bob, Names: [2]string{"#ops", "bob"}, Body: r.Body,
			Edited:      r.Body == "",
			Notice:      r.Notice,
			MentionTold: map[string]chat.Mention{"yes": chat.Mentioned, "no": chat.NotMentioned}[r.Told]}
		if r.Direct {
			e.Names[0] = "ada"
		}
		if r.Own {
			e.From = ada
		}
		e.GuessMention("ada")
		if r.QuotesMe {
			e.SetReplyTo(&Event{Kind: KindMessage, Me: ada, From: ada, Names: e.Names, Body: "earlier"})
		}
		if e.MentionsMe() != r.Mentions || e.IsMention() != (r.Mentions && !r.Direct) {
			t.Errorf("%+v: it mentions her: %t, and is marked: %t", r, e.MentionsMe(), e.IsMention())
		}
	}
}

// An edit brings the server's new word.
func TestEditChangesMention(t *testing.T) {
	e := Event{Kind: KindMessage, Seq: 1, Body: "@oncall", MentionTold: chat.Mentioned, MentionedAs: "oncall"}
	e.Follow(&Event{Kind: KindEdit, Seq: 1, Body: "@sales", MentionTold: chat.NotMentioned})
	if e.MentionsMe() || e.MentionedAs != "" {
		t.Errorf("after the edit: %+v", e)
	}
}
