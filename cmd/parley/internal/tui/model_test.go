package tui

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"strings"
	"sync"
	"testing"

	tea "charm.land/bubbletea/v2"
	"github.com/charmbracelet/x/ansi"

	"parley/cmd/parley/internal/linemode"
	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/sys/onpanic"
	"parley/internal/terminal/event"
)

var rewrite = flag.Bool("rewrite", false, "write the golden screens anew")

// hostile would set the title, clear the screen, blink, and turn the reading direction.
const hostile = "\x1b]0;x\a\x1b[2J\x1b[5m\u009b\u202e"

// sampleTeam has one of everything.
func sampleTeam(t testing.TB) *team {
	w := newTeam(t)
	w.room(general).Topic = "For everybody"
	w.room(general).Read = 2
	w.room(ops).Topic = hostile
	w.post(general, "bob", event.Event{Body: "Ship *today*?\n- tests\n> a quote", DisplayName: "Röbert",
		Date: noon.AddDate(0, 0, -1).UnixMilli(), Activity: &chat.Activity{Replies: 1, Repliers: []string{"cy"},
			Reactions: []chat.Reaction{{Emoji: "❤️", Count: 2, Mine: true}, {Emoji: "👍🏽", Count: 1}}}})
	w.post(general, "cy", event.Event{Body: "今日は 👩‍👧 🇨🇭", ReplyTo: 1, Placement: chat.InThread})
	w.post(general, "cy",
		event.Event{Body: "@ada the log", Mention: true, Files: []event.File{{Name: "a.log", Size: 2048}}})
	w.post(general, "ada",
		event.Event{Body: "thanks", Edited: true, ReplyTo: 3, Quote: &event.Quote{From: "cy", Body: "the log"}})
	w.post(ops, hostile,
		event.Event{Body: hostile, DisplayName: hostile, Mention: true, Files: []event.File{{Name: hostile}}})
	w.chatter(withBob, 2)
	return w
}

// The screens look as they are recorded.
func TestGoldenScreens(t *testing.T) {
	var got strings.Builder
	for _, c := range []struct {
		width, height int
		keys          string
	}{
		{120, 36, "up up up enter"}, {80, 24, ""}, {80, 24, "up up up enter @b"},
		{40, 16, "up up up enter"}, {80, 24, "^k"},
		{80, 24, "^n"}, {80, 24, "^g"}, {80, 24, "up"}, {80, 24, "f1"}, {40, 16, "hello enter"}, {19, 5, ""},
		{80, 8, "up up up enter f1"}, {55, 12, ""},
	} {
		w := sampleTeam(t).start(c.width, c.height)
		w.press(c.keys)
		w.tell(linemode.FeedUpdate{Live: []replica.Push{{Typist: &replica.Typist{Conversation: general, Name: "bob"}}}})
		fmt.Fprintf(&got, "== %d × %d: %s\n", c.width, c.height, c.keys)
		for line := range strings.SplitSeq(w.screen(), "\n") {
			got.WriteString(strings.TrimRight(line, " ") + "\n")
		}
	}
	const path = "testdata/screens.golden"
	if *rewrite {
		_ = os.WriteFile(path, []byte(got.String()), 0o644)
	}
	if want, _ := os.ReadFile(path); got.String() != string(want) {
		t.Errorf("the screens differ from %s; run with -rewrite, and read the diff:\n%s", path, &got)
	}
}

// Keys give the commands that they stand for, and no others.
func TestKeysGiveCommands(t *testing.T) {
	for keys, want := range map[string]string{
		"hi enter":                           "#general 0 0 hi",
		"up up ^r hi enter":                  "#general 3 0 hi",
		"up up up enter hi enter":            "#general 1 1 hi",
		"^k robert enter hi enter":           "bob 0 0 hi",
		"^k nobody enter hi enter":           "",
		"a ^n b ^k gen enter c enter":        "#general 0 0 ac",
		"@b tab tab hi enter":                "#general 0 0 @bob hi",
		"a ^x enter":                         "#general 0 0 a\nmore",
		"//etc enter":                        "#general 0 0 /etc",
		"a up ^e ! enter enter":              "revise #general 4 thanks!; #general 0 0 a",
		"up ^d y":                            "revise #general 4",
		"up ^d enter n":                      "",
		"up up ^d y e":                       "",
		"up + tada enter":                    "react #general 4 🎉 false",
		"up + shipi enter":                   "react #general 4 :shipit: false",
		"up + 了解 enter":                      "react #general 4 :了解: false",
		"up up up + enter":                   "react #general 1 ❤️ true",
		"up up ^s":                           `#general 0 \download 3`,
		"up up up enter ^o a.txt enter":      `#general 1 \upload a.txt`,
		"^f log enter down enter ^p y":       `#ops 0 \pin 1`,
		"up ^d e y":                          "",
		"up / w h o enter":                   "#general 0 /members",
		"up + 1 enter":                       "react #general 4 👍 false",
		"/dm enter bob enter hi enter":       "bob 0 0 hi",
		"/who enter":                         "#general 0 /members",
		"/status enter":                      "#general 0 /status",
		"/tmp enter ^a / enter":              "#general 0 /tmp; #general 0 0 /tmp",
		"/query enter bob enter hi enter":    "bob 0 0 hi",
		"^k zzz enter ^u bob enter hi enter": "bob 0 0 hi",
		"a enter b enter ^p ^p ^n ! enter":   "#general 0 0 a; #general 0 0 b; #general 0 0 b!",
		"a enter new ^p enter":               "#general 0 0 a; #general 0 0 new",
		"f1 q q enter":                       "#general 0 0 q",
		"@channel enter n":                   "",
		"@channel enter y":                   "#general 0 0 @channel",
		`\send ^j bob enter hi enter`:        "bob 0 0 hi",
	} {
		w := sampleTeam(t)
		w.room(general).Members = 50
		w.start(80, 24).press(keys)
		for _, c := range w.sent {
			_ = w.note(c.To, c.ReplyTo, uint8(c.Placement), c.Body)
		}
		if got := strings.Join(w.did, "; "); got != want {
			t.Errorf("%s: got %q, want %q", keys, got, want)
		}
	}
}

// A paste is one message with its tabs, even if it begins like a command.
func TestPasteStaysOneMessage(t *testing.T) {
	w := newTeam(t).start(80, 24)
	w.tell(tea.PasteMsg{Content: "// code\r\tindented\r"}, keyOf("enter"))
	if len(w.sent) != 1 || w.sent[0].Body != "// code\n\tindented" {
		t.Errorf("sent %+v", w.sent)
	}
}

// Several lines that begin with a verb can be sent as they stand. Only /send is a command without a question.
func TestLinesThatBeginWithAVerb(t *testing.T) {
	for _, c := range []struct{ pasted, keys, did, sent string }{
		{"/remind 1h a\nb", "enter", "", ""},
		{"/remind 1h a\nb", "enter enter", "", "/remind 1h a\nb"},
		{"/remind 1h a\nb", "enter next enter", "", "/remind 1h a\nb; next"},
		{"/remind 1h a\nb", "enter esc ! enter enter", "", "/remind 1h a\nb!"},
		{"\\remind 1h a\nb", "enter down enter", "#general 0 /remind 1h a\nb", ""},
		{"/remind 1h a\nb", "alt+e enter", "#general 0 /schedule in 1 hour -- /remind 1h a\nb", ""},
		{"/save 1\nb", "enter enter", "", ""},
		{"/save 1\nb", "enter y", "", "/save 1\nb"},
		{"//save the file\nf.Sync()", "enter", "", "//save the file\nf.Sync()"},
		{"/send bob a\nb", "enter", "#general 0 /send bob a\nb", ""},
		{"//send bob a\nb", "enter", "", "/send bob a\nb"},
		{"/dm bob a\nb", "enter", "#general 0 /send bob a\nb", ""},
		{"/msg bob a\nb", "enter", "#general 0 /send bob a\nb", ""},
		{"//dm bob a\nb", "enter", "", "/dm bob a\nb"},
		{"/query bob\nb", "enter enter", "", ""},
		{"/who\nb", "enter enter", "", ""},
		{"/away a\nb", "enter y", "", "/away a\nb"},
	} {
		w := newTeam(t).start(80, 24)
		w.tell(tea.PasteMsg{Content: c.pasted})
		w.press(c.keys)
		var sent []string
		for _, s := range w.sent {
			sent = append(sent, s.Body)
		}
		if strings.Join(w.did, "; ") != c.did || strings.Join(sent, "; ") != c.sent {
			t.Errorf("%q, then %s: did %q, and sent %q", c.pasted, c.keys, w.did, sent)
		}
	}
}

// A message stands on the screen once, whether the feed or the acknowledgement comes first.
func TestPendingMessageShowsOnce(t *testing.T) {
	for _, feedFirst := range []bool{true, false} {
		w := newTeam(t).start(80, 24)
		w.press("hello enter")
		w.sees("ada  pending", 1)
		w.commit()
		if feedFirst {
			w.update(take(&w.feed, 0))
		} else {
			w.update(take(&w.answers, 0))
		}
		w.sees("hello", 1)
		w.tell()
		w.sees("hello", 1)
		w.sees("pending", 0)
	}
}

// The read mark follows the last message on the screen, and waits while the terminal has no focus.
func TestOnlyWhatWasShownIsRead(t *testing.T) {
	w := newTeam(t)
	r := w.room(general)
	endsAtMark := func() {
		t.Helper()
		w.sees(fmt.Sprintf("line %d.", r.Read), 1)
		w.sees(fmt.Sprintf("line %d.", r.Read+1), 0)
	}
	w.chatter(general, 200)
	w.start(80, 24).sees("line 1.", 1)
	for _, keys := range []string{"", "pgdown pgdown", "end"} {
		w.press(keys)
		endsAtMark()
	}
	w.tell(tea.BlurMsg{})
	w.chatter(general, 50)
	w.tell()
	if r.Read != 200 {
		t.Fatalf("without focus the mark is %d", r.Read)
	}
	w.tell(tea.FocusMsg{})
	w.sees("line 201.", 1)
	endsAtMark()

	w.chatter(ops, 200)
	w.post(ops, "bob", event.Event{Body: "look", Mention: true})
	w.tell()
	w.press("^g enter")
	w.sees("look", 1)
	if read := w.room(ops).Read; read != 0 {
		t.Errorf("a jump past unread messages has moved the mark to %d", read)
	}
}

// Scrolling reaches both ends of a history that is longer than the window.
func TestHistoryLoadsWhileScrolling(t *testing.T) {
	w := newTeam(t)
	w.chatter(general, 700)
	w.room(general).Read = 700
	w.start(80, 40).press(strings.Repeat("pgup ", 25))
	w.sees("line 1.", 1)
	if n := len(w.m.main.messages); n > windowSize {
		t.Errorf("%d messages are kept", n)
	}
	w.press(strings.Repeat("pgdown ", 25))
	w.sees("line 700.", 1)
}

// After a restore, a reply that was begun goes neither into another thread nor into the conversation.
func TestRestoreLeavesThread(t *testing.T) {
	w := sampleTeam(t).start(120, 36)
	w.press("up up up enter begun")
	w.tell(linemode.ClusterRestored{})
	w.press("rest enter")
	w.sees("may have changed: begun", 1)
	if len(w.sent) > 0 {
		t.Errorf("sent %+v", w.sent)
	}
}

// A click opens a conversation or a thread, or presses a key of the last line.
func TestMouse(t *testing.T) {
	w := sampleTeam(t).start(120, 36)
	for _, c := range [][2]string{
		{"1 reply", "Reply in thread"}, {"#ops", "Message #ops"}, {"go to", "Go to"}, {"Röbert", "Message bob"},
	} {
		before, _, _ := strings.Cut(w.screen(), c[0])
		x := ansi.StringWidth(before[strings.LastIndex(before, "\n")+1:])
		w.tell(tea.MouseClickMsg{X: x, Y: strings.Count(before, "\n"), Button: tea.MouseLeft})
		w.sees(c[1], 1)
	}
}

// signalling is an output that tells when the screen was taken.
type signalling struct {
	strings.Builder
	taken func()
}

func (s *signalling) WriteString(text string) (int, error) { return s.Write([]byte(text)) }

func (s *signalling) Write(p []byte) (int, error) {
	if strings.Contains(string(p), ansi.SetModeAltScreenSaveCursor) {
		defer s.taken()
	}
	return s.Builder.Write(p)
}

// A panic gives the terminal back, and ends the shell.
func TestPanicRestoresTerminal(t *testing.T) {
	taken := make(chan struct{})
	ended := make(chan struct{})
	out := &signalling{taken: sync.OnceFunc(func() { close(taken) })}
	term := newTerminal(newTeam(t).m, func() { close(ended) }, tea.WithInput(nil), tea.WithOutput(out),
		tea.WithWindowSize(80, 24))
	term.Open()
	<-taken
	term.Tell(asyncResult(func() { panic("planted by the test") }))
	<-ended
	term.Close()
	if !errors.Is(term.err, tea.ErrProgramPanic) || !strings.Contains(out.String(), ansi.ResetModeAltScreenSaveCursor) {
		t.Errorf("ended with %v after %q", term.err, out.String())
	}
}

// Opening a thread narrows the conversation, which still follows its end.
func TestConversationFollowsBesideThread(t *testing.T) {
	w := newTeam(t)
	for range 20 {
		w.post(general, "ada", event.Event{Body: strings.Repeat("word ", 16)})
	}
	w.start(120, 24).press("up enter")
	w.chatter(general, 1)
	w.tell()
	w.sees("line 21.", 1)
}

// A dialog can cover all rows of a conversation that has more to load.
func TestScrollingBehindAFullDialog(t *testing.T) {
	w := sampleTeam(t).start(80, 10)
	w.press("end ^k")
	w.m.main.in.Last++
	w.update(tea.MouseWheelMsg{X: 40, Button: tea.MouseWheelDown})
	w.sees("Go to", 1)
}

// A display name is sent as the name of its account, and the writer is told of one that reaches nobody.
func TestTypedNames(t *testing.T) {
	w := sampleTeam(t).start(80, 24)
	w.tell(linemode.Attached{})
	w.m.draft().Set("ask ＠Röbert or @Иван!")
	w.press("enter")
	w.sees("ask @bob or @Иван!", 1)
	w.sees("@Иван reaches nobody", 1)
}

// A word that is typed after ↑ becomes a message of its own, whatever its first letter.
func TestTypingAfterUpChangesNoMessage(t *testing.T) {
	for _, first := range "abcdefghijklmnopqrstuvwxyz:?" {
		w := sampleTeam(t).start(80, 24)
		w.press("up " + string(first) + " y enter")
		w.hasSent(chat.Send{To: "#general", ToUID: 1, Body: string(first) + "y"})
		if len(w.did) > 0 {
			t.Errorf("%cy has done %q", first, w.did)
		}
	}
}

// A room that is named without its # is offered.
func TestUnknownNameOpensThePicker(t *testing.T) {
	w := newTeam(t).restart("ops")
	w.sees("there is no ops", 1)
	w.press("enter")
	w.sees("Message #ops", 1)
}

// The title counts a direct message, and a terminal without the sidebar names its author.
func TestDirectMessageStandsOut(t *testing.T) {
	w := newTeam(t).start(55, 24)
	w.chatter(ops, 1)
	w.chatter(withBob, 2)
	w.tell()
	w.sees("bob 2 · unread in 1 more", 1)
	if title := w.m.View().WindowTitle; title != "(1) Parley" {
		t.Errorf("the title is %q", title)
	}
}

// Sending shows the end, also while the terminal says that it has no focus.
func TestSendingWithoutFocusShowsTheEnd(t *testing.T) {
	w := newTeam(t).start(80, 24)
	w.tell(tea.BlurMsg{})
	w.chatter(general, 50)
	w.press("hello enter")
	w.commit()
	w.tell()
	w.sees("hello", 1)
}

// A text that is too large is refused with its size, and stays in the field.
func TestTooLargePaste(t *testing.T) {
	w := newTeam(t).start(120, 24)
	w.update(tea.PasteMsg{Content: strings.Repeat("some words\n", 9000)})
	w.update(keyOf("enter"))
	w.sees("in 9000 lines", 1)
	w.sees("--lines", 0)
	w.sees("Message #general", 0)
}

// A panic on another goroutine, such as the client's, goes on only when the terminal is given back.
func TestPanicElsewhereRestoresTerminal(t *testing.T) {
	taken := make(chan struct{})
	out := &signalling{taken: sync.OnceFunc(func() { close(taken) })}
	term := newTerminal(newTeam(t).m, func() {}, tea.WithInput(nil), tea.WithOutput(out), tea.WithWindowSize(80, 24))
	term.Open()
	defer term.Close()
	<-taken
	term.Tell(tea.FocusMsg{}) // returns when the program has finished its start
	defer func() {
		if recover() == nil || !strings.Contains(out.String(), ansi.ResetModeAltScreenSaveCursor) {
			t.Errorf("the panic is lost, or the screen is kept: %q", out.String())
		}
	}()
	defer onpanic.CleanUp()
	panic("planted by the test")
}
