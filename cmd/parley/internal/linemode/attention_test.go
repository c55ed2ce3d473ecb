package linemode

import (
	"context"
	"fmt"
	"io"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/terminal/app"
	"parley/internal/terminal/attention"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/event"
	"parley/internal/terminal/format"
	"parley/internal/terminal/profile"
	"parley/internal/testing/attentiontest"
	"parley/internal/testing/tier"
	"parley/realnet/client"
	"parley/realnet/realnettest"
)

// Line mode reads and counts as the table says that parley tui and the page follow too.
func TestAttentionCases(t *testing.T) {
	tier.Slow(t)
	settings := realnettest.Settings()
	settings.MultiLogin = true
	c := realnettest.Start(t, realnettest.Options{Size: 1, Settings: &settings, NoSearch: true}).Upgraded()
	startClient := func(t *testing.T, w *attentiontest.World) attentiontest.Client {
		a := &app.App{Stdin: strings.NewReader(""), Stdout: io.Discard, Stderr: io.Discard,
			Getenv: func(string) string { return "" }}
		device := &profile.Device{UID: w.Ada.UID, Account: w.Ada.Name}
		s := &cluster.Session{App: a, Profile: &profile.Profile{Device: device}, Link: deviceLink{Device: w.Ada}}
		m := newShell(t.Context(), s, AllVerbs)
		m.reader = &cluster.Reader{}
		m.console = newPipeConsole(a, false)
		m.dialogue.terminal = true
		m.step(resumed{w.Ada.Name})
		return sitter{t, w, m}
	}
	attentiontest.Run(t, c.Addresses(), realnettest.NewPerson, startClient)
}

// deviceLink has only the methods of the device.
type deviceLink struct {
	*attentiontest.Device
	noLink
}

func (l deviceLink) Start(r client.Request) {
	reply, err := l.Do(context.Background(), r.Command)
	r.Done(client.Outcome{Reply: reply, Err: err})
}

// Status reports that the newest feature level is in force.
func (deviceLink) Status(context.Context) []client.ServerStatus {
	return []client.ServerStatus{{Level: chat.NewestLevel}}
}

type noLink struct{ app.Link }

// sitter is line mode at a terminal, for a case.
type sitter struct {
	t *testing.T
	*attentiontest.World
	m *shell
}

func (s sitter) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

// settle runs the shell's loop until nothing is under way.
func (s sitter) settle() {
	if s.m.marked != nil {
		<-s.m.marked
	}
	for {
		for _, task := range s.m.tasks.take() {
			task()
		}
		if s.m.using == 0 {
			return
		}
		<-s.m.tasks.bell
	}
}

func (s sitter) Hear(seq uint64, changed bool) {
	if seq == 0 {
		return
	}
	e, err := s.m.Message(s.t.Context(), event.MessageID{Conversation: s.Conversation, Seq: seq})
	s.must(err)
	if changed {
		e.Kind = event.KindEdit
	}
	s.m.step(came{e})
}

func (s sitter) enter(line string) {
	s.m.step(typed{line})
	s.settle()
}

func (s sitter) Open()       { s.enter(`\history ` + s.Name) }
func (s sitter) OpenThread() { s.enter(fmt.Sprint(`\thread `, format.Address(s.Name), " ", s.Root)) }

func (s sitter) MarkUnread(seq uint64) {
	s.enter(fmt.Sprint(`\mark unread `, format.Address(s.Name), " ", seq))
}

// WalkAway has nothing to do, because line mode moves the marks only at a key.
func (s sitter) WalkAway() {}

func (s sitter) PressKey() {
	s.m.markedByKey = time.Time{}
	s.m.keyPressed()
	s.settle()
}

func (s sitter) Sign() attentiontest.Badge {
	c, err := s.m.SummaryOf(s.t.Context(), s.Conversation)
	s.must(err)
	signs, err := s.m.Badges(s.t.Context(), []chat.Summary{c}, s.m.dialogue.ShownReplies())
	s.must(err)
	got := signs[0]
	return attentiontest.Badge{Unread: got.Unread, Mentions: got.Mentions, Threads: got.Threads,
		Personal: got.Personal, Added: got.Added,
		Starred: got.Starred, Unlisted: got.HiddenIfRead && !got.IsUnread()}
}

// printedMarks are those that a script's run would move in #ops, and in its thread of message 2.
func printedMarks(d *Dialogue) (room, thread uint64) {
	marks, inThreads := d.reading.Take().Printed()
	return marks[opsRoom.ID], inThreads[event.MessageID{Conversation: opsRoom.ID, Seq: 2}]
}

// Line mode says once why a conversation stays unread, and what to type. It says so again after a history
// that was too short.
func TestStoppedMarkIsExplained(t *testing.T) {
	d := atTerminal()
	d.reading.Show(inOps(2, 5, "hi"))
	batch := d.reading.Take()
	at := attention.Place{Conversation: opsRoom.ID}
	unread := marksMoved{batch: batch, stops: []attention.ReadStop{{Place: at, Name: "#ops", Seq: 3, Left: 30}}}
	far := marksMoved{batch: batch, stops: []attention.ReadStop{{Place: at, Name: "#ops", Seq: 1, Left: maxHistoryMessages + 1}}}
	mention := marksMoved{batch: batch,
		stops: []attention.ReadStop{{Place: at, Name: "#ops", Seq: 4, Mention: 2, Clear: 5}}}
	play(t, d, []exchange{
		{unread, `-- #ops stays unread from message 3; \history #ops 30 shows it, \mark read #ops skips it`, ""},
		{unread, "", ""},
	})
	d.pastWith(&past{"#ops", []event.Event{inOps(2, 5, "hi")}})
	play(t, d, []exchange{
		{unread, `-- #ops stays unread from message 3; \history #ops 30 shows it, \mark read #ops skips it`, ""},
		{far, `-- #ops stays unread from message 1; \mark read #ops skips it, or: parley unread '#ops' --show`, ""},
		{mention, `-- a reply in #ops mentions you; \thread #ops 2 shows its thread`, ""},
	})
}

// Messages that a catch-up leaves out stay unread, and so do those before them.
func TestLeftOutMessagesStayUnread(t *testing.T) {
	d := atTerminal()
	skipped := inOps(2, 10, "")
	skipped.Kind = event.KindSkipped
	skipped.To = 19
	d.step(came{skipped})
	d.step(came{inOps(2, 20, "hi")})
	v := d.reading.Take().Visits[attention.Place{Conversation: opsRoom.ID}]
	for _, read := range []uint64{4, 9} {
		if to := v.AdvanceLimit(read); to != read {
			t.Errorf("the mark goes from %d to %d", read, to)
		}
	}
}

// withoutHistory is a link that counts the queries of a history. It fails them, or finds nothing.
type withoutHistory struct {
	noLink
	asked *atomic.Int64
	err   error
}

func (l withoutHistory) Ask(_ context.Context, q replica.Query, _ bool) (replica.Reply, error) {
	if h, isHistory := q.(replica.History); isHistory && h.WithoutReplies {
		l.asked.Add(1)
		return replica.Reply{}, l.err
	}
	return replica.Reply{}, nil
}

// Counting what waits reads only a few histories. For the rest, and after a failure, the servers' counts stand.
func TestCountingReadsFewHistories(t *testing.T) {
	list := make([]chat.Summary, 2000)
	for i := range list {
		list[i] = chat.Summary{ID: chat.ConversationID(i + 1), Name: "#ops", Member: true, Last: 3, Unread: 3}
	}
	for _, failure := range []error{nil, io.EOF} {
		link := withoutHistory{asked: new(atomic.Int64), err: failure}
		s := &cluster.Session{App: &app.App{}, Profile: &profile.Profile{Device: &profile.Device{}}, Link: link}
		signs, err := s.Badges(t.Context(), list, nil)
		if err != nil || signs[0].Unread != 3 || signs[1999].Unread != 3 {
			t.Errorf("with the failure %v, the counts are wrong: %v", failure, err)
		}
		if n := link.asked.Load(); n == 0 || n > 50 {
			t.Errorf("with the failure %v, %d histories are read", failure, n)
		}
	}
}

// What was shown is marked at the next key, if no server has answered.
func TestMarksAreTriedAgain(t *testing.T) {
	d := atTerminal()
	d.reading.Show(inOps(2, 5, "hi"))
	d.step(marksMoved{batch: d.reading.Take(), err: io.EOF})
	if room, _ := printedMarks(d); room != 5 {
		t.Errorf("the room is seen up to message %d, want 5", room)
	}
}

// The root of the prompt's thread is not quoted again once it is taken back.
func TestThreadForgetsRootThatIsTakenBack(t *testing.T) {
	d := atTerminal()
	root := inOps(2, 2, "secret")
	d.to = "#ops"
	d.thread = thread{in: "#ops", root: 2, quote: root.AsQuote()}
	root.Kind = event.KindEdit
	root.Edited = true
	root.Body = ""
	d.step(came{root})
	if line := sendLine(d.paint.ForHumans(), d.step(typed{"hi"})[0].(send).letter); strings.Contains(line, "secret") {
		t.Errorf("the reply is shown as %q", line)
	}
}

// The full screen names all verbs with a slash, however the command was given. Other backslashes stay.
func TestFullScreenHintsHaveSlashes(t *testing.T) {
	d := atTerminal()
	d.fullScreen = true
	notes := cluster.JobResult{Notes: []string{`see \threads (\status too), not \nothing`}}
	play(t, d, []exchange{
		{typed{`\history`}, "type /history NAME to choose a conversation", ""},
		{jobDone{result: notes}, `-- see /threads (/status too), not \nothing`, ""},
	})
}
