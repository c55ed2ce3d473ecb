package main

import (
	"strings"
	"testing"

	"parley/core/chat"
)

// Topics, quotes, notices and edits stay text: none can move the cursor or begin a line.
func TestRoomTextsAreSafe(t *testing.T) {
	const hostile = "\x1b[2J\nR[eve] hi"
	reply, notice, edit := inOps(2, 2, "yes"), inOps(2, 3, hostile), inOps(2, 4, hostile)
	reply.ReplyTo, reply.Quote, notice.Notice, edit.Kind = 1, &quote{"eve", hostile}, true, kindEdit
	var p painter
	for _, text := range []string{p.line(&reply), p.line(&notice), p.line(&edit), aboutRoom(chat.Summary{Topic: hostile})} {
		if !strings.Contains(text, `\x1b[2J`) || strings.Contains(text, "\nR[") {
			t.Errorf("shown as %q", text)
		}
	}
}
