package render

import (
	"strings"
	"testing"
	"time"

	"parley/core/chat"
	"parley/internal/terminal/event"
	"parley/realnet/client"
)

var opsRoom = chat.Summary{ID: 9, Name: "#ops", Member: true, Members: 2}

// inOps is a message of #ops as ada gets it; she is author 1, bob is 2.
func inOps(author, seq uint64, body string) event.Event {
	return event.Event{Kind: event.KindMessage, Pos: 100 + seq, Me: 1, Members: [2]uint64{0, 9},
		Conversation: opsRoom.ID,
		Names:        [2]string{"#ops", []string{1: "ada", 2: "bob"}[author]}, Seq: seq, From: author, Body: body,
		Date: time.Date(2026, 12, 21, 14, 0, 0, 0, time.UTC).UnixMilli(), Mention: strings.Contains(body, "@ada")}
}

// Topics, quotes, notices and edits stay text: none can move the cursor or begin a line.
func TestRoomTextsAreSafe(t *testing.T) {
	const hostile = "\x1b[2J\nR[eve] hi"
	reply := inOps(2, 2, "yes")
	notice := inOps(2, 3, hostile)
	edit := inOps(2, 4, hostile)
	reply.ReplyTo = 1
	reply.Quote = &event.Quote{From: "eve", Body: hostile}
	notice.Notice = true
	edit.Kind = event.KindEdit
	var p Painter
	for _, text := range []string{
		p.Line(&reply), p.Line(&notice), p.Line(&edit), RoomLine(chat.Summary{Topic: hostile}),
	} {
		if !strings.Contains(text, `\x1b[2J`) || strings.Contains(text, "\nR[") {
			t.Errorf("shown as %q", text)
		}
	}
}

// Display names, reactions and who gave them stay text, too.
func TestActivityIsSafe(t *testing.T) {
	const hostile = "\x1b[2J\nR[eve] hi"
	e := inOps(2, 2, "yes")
	e.DisplayName = hostile
	e.Activity = &chat.Activity{Reactions: []chat.Reaction{{Emoji: hostile, Count: 1, Names: []string{"bob"}}}}
	p := Painter{}.ForHumans()
	for _, text := range []string{p.Line(&e), p.ActivityRow(&e), p.ActivityChanges(&e, chat.Activity{})[0]} {
		if !strings.Contains(text, `\x1b`) || strings.Contains(text, "\x1b") || strings.Contains(text, "\nR[") {
			t.Errorf("shown as %q", text)
		}
	}
}

// Each reaction to one's own message is told, and of another's only the first of each emoji.
func TestActivityNews(t *testing.T) {
	before := chat.Activity{Reactions: []chat.Reaction{{Emoji: "🎉", Names: []string{"cy"}}}}
	now := chat.Activity{Reactions: []chat.Reaction{{Emoji: "🎉", Names: []string{"cy", "dee"}},
		{Emoji: "👀", Names: []string{"ada", "eve"}}}}
	for author, want := range map[uint64]string{
		1: `#ops: dee reacted 🎉 to message 2 (ada: "yes")` + "\n" + `#ops: eve reacted 👀 to message 2 (ada: "yes")`,
		2: `#ops: eve reacted 👀 to message 2 (bob: "yes")`,
	} {
		e := inOps(author, 2, "yes")
		e.Activity = &now
		if got := strings.Join(Painter{Me: "ada"}.ActivityChanges(&e, before), "\n"); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestOnlyServerIsLost(t *testing.T) {
	if got, want := ConnectionLine(client.Note{Kind: client.ServerLost, Server: "a:1"}),
		"Lost the connection to a:1. Reconnecting…"; got != want {
		t.Errorf("%q, want %q", got, want)
	}
}
