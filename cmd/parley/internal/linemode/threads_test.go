package linemode

import (
	"slices"
	"testing"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/event"
	"parley/internal/terminal/profile"
)

// Only plain lines go into the thread of the prompt. Whoever names a conversation writes into that.
func TestWhatGoesIntoThread(t *testing.T) {
	for _, c := range []struct {
		lines []string
		want  chat.Placement
	}{
		{[]string{"hi"}, chat.InThread},
		{[]string{"one\ntwo", "y"}, chat.InThread},
		{[]string{"#ops hi"}, chat.InConversation},
		{[]string{`\send #ops hi`}, chat.InConversation},
		{[]string{"one\ntwo", "n", `\send #ops`, "hi"}, chat.InConversation},
		{[]string{`\thread`, "hi"}, chat.InConversation},
	} {
		d := atTerminal()
		d.to = "#ops"
		d.toUID = 9
		d.thread = thread{in: "#ops", root: 2}
		var acts []Action
		for _, line := range c.lines {
			acts = d.step(typed{line})
		}
		if got := acts[0].(send).letter.command(); got.Placement != c.want ||
			(got.ReplyTo == 2) != (c.want != chat.InConversation) {
			t.Errorf("%q sends %+v", c.lines, got)
		}
	}
}

// A large room asks before @channel, and only y sends. A pipe is not asked.
func TestLargeRoomAsks(t *testing.T) {
	const ask = "This may notify all 21 members of #ops. Send it?"
	d := atTerminal()
	d.to = "#ops"
	l := d.step(typed{"hi @channel"})[0].(countMembers).letter
	play(t, d, []exchange{
		{membersCounted{l, ask, nil}, "", ask + " [y/N]: "},
		{typed{""}, "-- not sent to #ops: hi @channel", "[#ops] "},
		{membersCounted{l, ask, nil}, "", ask + " [y/N]: "},
		{typed{"y"}, `<send #ops "hi @channel">`, "[#ops] "},
		{membersCounted{l, "", nil}, `<send #ops "hi @channel">`, "[#ops] "},
	})
	play(t, &Dialogue{mode: atWork, me: "ada", to: "#ops"},
		[]exchange{{membersCounted{l, ask, nil}, `<send #ops "hi @channel">`, "[#ops] "}})
}

// People see a group without their own name, and each of its messages rings. The prompt follows a room that is renamed.
func TestGroupAndRenameAtTerminal(t *testing.T) {
	ada := profile.Device{UID: 1, Account: "ada"}
	inGroup := ada.Event([2]chat.UID{}, [2]string{"ada,bob,cy", "cy"}, replica.Pos{},
		&chat.Message{Conversation: 7, Seq: 1, Author: 3, Body: "lunch", Date: monday.UnixMilli()})
	renamed := inOps(2, 2, "hi")
	renamed.Names[0] = "#ärger"
	d := atTerminal()
	d.paint = d.paint.ForHumans()
	play(t, d, []exchange{
		{came{inGroup}, "09:00 R[bob,cy cy] lunch\n<alert cy in bob,cy>", ""},
		{typed{"@cy,bob yes"}, "meet {ada,bob,cy}>", "busy"},
		{met{name: "ada,bob,cy", uid: 7}, `<send ada,bob,cy "yes">`, "[@bob,cy] "},
		{roomFound{line: "#ops", room: opsRoom}, "-- #ops: 2 members, joined", "[#ops] "},
		{came{renamed}, "09:00 R[#ärger bob] hi", "[#ärger] "},
	})
}

// A reply rings only for those who follow its thread.
func TestFollowedThreadRings(t *testing.T) {
	for following, want := range map[bool]string{false: "", true: "\n<alert bob in #ops>"} {
		root := inOps(2, 2, "deploy?")
		reply := inOps(2, 3, "now")
		root.Activity = &chat.Activity{Following: following}
		reply.ReplyTo = 2
		reply.Placement = chat.InThread
		reply.SetReplyTo(&root)
		d := atTerminal()
		d.paint = d.paint.ForHumans()
		play(t, d, []exchange{{came{reply}, `09:00 R[#ops bob] (thread 2, bob: "deploy?") now` + want, ""}})
		if _, got := printedMarks(d); got != 3 {
			t.Errorf("the thread is seen up to message %d, want 3", got)
		}
	}
}

func TestTabCompletesGroupsAndReactions(t *testing.T) {
	d := atTerminal()
	d.to = "#ops"
	for line, want := range map[string]string{
		"@bob,c": "@bob,c…", `\react 2 tad`: "tada", "hi @chan": "@channel", "@her": "@here",
	} {
		if got := d.completions(
			line, len(line), func(prefix string) []string { return []string{prefix + "…"} },
		); !slices.Contains(got, want) {
			t.Errorf("%q completes to %q, want %q", line, got, want)
		}
	}
}

// replyInOps is a reply of bob in the thread of message 2.
func replyInOps(seq uint64, placement chat.Placement) event.Event {
	e := inOps(2, seq, "reply")
	e.ReplyTo = 2
	e.Placement = placement
	return e
}

// A room's history moves only the room's mark. A thread moves only its own, and only if no unread reply is left out.
func TestHistoryMarksOnlyWhatItShows(t *testing.T) {
	both := []event.Event{replyInOps(9, chat.InBoth)}
	showThread := func(unread uint64) func(*Dialogue) {
		root := inOps(2, 2, "deploy?")
		root.Activity = &chat.Activity{Replies: 3, Following: true, Read: 3, Unread: unread}
		return func(d *Dialogue) {
			d.terminal = false // at a terminal, the marks stop by themselves
			d.showThread(cluster.Thread{Root: 2, Messages: append([]event.Event{root}, both...)})
		}
	}
	for name, c := range map[string]struct {
		show         func(*Dialogue)
		room, thread uint64
	}{
		"history":             {func(d *Dialogue) { d.step(workDone{past: &past{"#ops", both}}) }, 9, 0},
		"entering":            {func(d *Dialogue) { d.step(roomFound{line: "#ops", room: opsRoom, past: both}) }, 9, 0},
		"all unread replies":  {showThread(1), 0, 9},
		"some unread replies": {showThread(2), 0, 0},
	} {
		d := atTerminal()
		c.show(d)
		if room, thread := printedMarks(d); room != c.room || thread != c.thread {
			t.Errorf("%s: the room is seen up to %d and the thread up to %d, want %d and %d",
				name, room, thread, c.room, c.thread)
		}
	}
}

// While a message is on its way, it is not known which thread . means.
func TestLastThreadWaitsForAnswer(t *testing.T) {
	const wait = "-- your last message is still being sent\n-- try again when it is sent"
	play(t, atTerminal(), []exchange{
		{roomFound{line: "#ops hi", room: opsRoom}, `<send #ops "hi">`, "[#ops] "},
		{typed{`\thread . more`}, wait, "[#ops] "},
		{typed{`\also . more`}, wait, "[#ops] "},
		{typed{`\thread .`}, wait, "[#ops] "},
	})
}

// @here starts a text for the current conversation, and never names an account.
func TestLineBeginsWithHere(t *testing.T) {
	for _, c := range []struct {
		to, line, want string
		terminal       bool
	}{
		{"#ops", "@here lunch?", "countMembers {{0 #ops 0 @here lunch? false 0 0 <nil> []}}>", true},
		{"ada,bob,cy", "@Channel: lunch?",
			"countMembers {{0 ada,bob,cy 0 @Channel: lunch? false 0 0 <nil> []}}>", true},
		{"ada,bob,cy", "@everyone, lunch?",
			"countMembers {{0 ada,bob,cy 0 @everyone, lunch? false 0 0 <nil> []}}>", true},
		{"bob", "@here lunch?", "countMembers {{0 bob 0 @here lunch? false 0 0 <nil> []}}>", true},
		{"#ops", "@here lunch?", "countMembers {{0 #ops 0 @here lunch? false 0 0 <nil> []}}>", false},
	} {
		d := atTerminal()
		d.to = c.to
		d.terminal = c.terminal
		if got := told(d.step(typed{c.line})); got != c.want {
			t.Errorf("%q in %s gives %q, want %q", c.line, c.to, got, c.want)
		}
	}
}
