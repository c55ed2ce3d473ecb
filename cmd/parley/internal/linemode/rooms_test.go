package linemode

import (
	"slices"
	"strings"
	"testing"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/terminal/event"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/profile"
)

var opsRoom = chat.Summary{ID: 9, Name: "#ops", Member: true, Members: 2}

// inOps is a message of #ops as ada gets it; she is author 1, bob is 2.
func inOps(author chat.UID, seq uint64, body string) event.Event {
	ada := profile.Device{UID: 1, Account: "ada"}
	return ada.Event([2]chat.UID{}, [2]string{"#ops", []string{1: "ada", 2: "bob"}[author]}, replica.Pos{},
		&chat.Message{Conversation: opsRoom.ID, Index: 100 + seq, Seq: seq, Author: author, Body: body,
			Date: monday.UnixMilli()})
}

// A line that starts with # goes to that room or nowhere, and so do the lines after it.
func TestHashLineNeedsMembership(t *testing.T) {
	const line = "#ops hi"
	play(t, &Dialogue{mode: atWork, me: "ada", to: "bob"}, []exchange{
		{typed{line}, "findRoom {#ops hi}>", "busy"},
		{roomFound{line: line, room: opsRoom}, `<send #ops "hi">`, "[#ops] "},
	})
	for _, err := range []error{nil, no("E_NO_SUCH_ROOM", problem.Details{}),
		no("E_TIMEOUT", problem.Details{})} {
		for _, terminal := range []bool{true, false} {
			d := &Dialogue{mode: atWork, me: "ada", to: "bob", terminal: terminal}
			got := told(slices.Concat(d.step(roomFound{line: line, err: err}), d.step(typed{"more"})))
			if !strings.Contains(got, "not sent to #ops: hi") || strings.Contains(got, "<send") {
				t.Errorf("after %v, terminal %t: %s", err, terminal, got)
			}
		}
	}
}

// In a room one's own message is shown once, only a mention rings, and who was removed loses the prompt.
func TestRoomAtTerminal(t *testing.T) {
	d := atTerminal()
	sent := replica.Reply{Result: chat.Result{Conversation: opsRoom.ID, Seq: 1, Date: monday.UnixMilli(), Sent: true}}
	play(t, d, []exchange{
		{roomFound{line: "#ops hi", room: opsRoom}, `<send #ops "hi">`, "[#ops] "},
		{typed{`\unsend .`}, "-- your last message is still being sent\n-- try again when it is sent", "[#ops] "},
		{sendDone{1, sent, nil}, "09:00 S[#ops] hi", "[#ops] "},
		{came{inOps(1, 1, "hi")}, "", "[#ops] "},
		{came{inOps(2, 2, "hi @adam")}, "09:00 R[#ops bob] hi @adam", "[#ops] "},
		{came{inOps(2, 3, "hi @ada")}, "09:00 R[#ops bob] hi @ada\n<alert bob in #ops>", "[#ops] "},
		{typed{`\archive`}, invalidCommand + "\n-- usage: \\archive #ROOM", "[#ops] "},
		{typed{"more"}, `<send #ops "more">`, "[#ops] "},
		{sendDone{id: 2, err: no("E_NOT_MEMBER", problem.Details{Name: "#ops"})},
			"-- you are not a member of #ops\n-- run \\join #ops to join it\n-- not sent to #ops: more", ""},
	})
	if got, _ := printedMarks(d); got != 3 {
		t.Errorf("seen up to message %d, want 3", got)
	}
}

func TestTabCompletesRooms(t *testing.T) {
	for line, want := range map[string]string{
		"#o": "#o…", `\join `: "#…", `\join o`: "#o…", `\invite o`: "o…", `\unse`: `\unsend`,
	} {
		got := atTerminal().completions(line, len(line), func(prefix string) []string { return []string{prefix + "…"} })
		if !slices.Equal(got, []string{want}) {
			t.Errorf("%q completes to %q, want %q", line, got, want)
		}
	}
}
