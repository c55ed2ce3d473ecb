package linemode

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"parley/cmd/parley/internal/app"
	"parley/cmd/parley/internal/attention"
	"parley/cmd/parley/internal/cluster"
	"parley/cmd/parley/internal/editor"
	"parley/cmd/parley/internal/event"
	"parley/cmd/parley/internal/format"
	"parley/cmd/parley/internal/problem"
	"parley/cmd/parley/internal/render"
	"parley/cmd/parley/internal/safe"
	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/onpanic"
	"parley/realnet/client"
)

// Screen is line mode's shell behind a view that fills the terminal. The shell still reads the feed, takes up the
// outbox, follows restores and does the verbs. It prints nothing, and marks nothing as read: it tells the view.
//
// Any goroutine may call the exported methods. Only Run and Complete wait.
type Screen struct {
	Session *cluster.Session // for the view's own queries

	shell  *shell
	verbs  Verbs
	tell   func(any) // takes the types below
	lastID atomic.Uint64

	// These belong to the shell's goroutine.
	queue   []Command // typed, and not begun
	running *Command
	printed Printed              // not told yet
	state   State                // as it was told last
	trouble string               // see State
	earlier []client.PendingLine // the outbox, before the view could add to it; later, what still waits of it
	backlog uint64               // events up to here came while nobody was there, and ring no bell
}

// Place is a conversation, or one of its threads.
type Place struct {
	Name string
	UID  chat.UID // see chat.Send.ToUID
	Root uint64
}

// Command is a line with a verb, and where it was typed.
type Command struct {
	Place
	Line    string
	ReplyTo uint64 // the message that an upload or a scheduled message quotes; 0: none
}

// What a Screen tells its view, beside the cluster.UserGroups when they have been read.
type (
	// Received is what the feed has brought.
	Received struct {
		Events []event.Event
		Live   []replica.Push
	}
	// Sending is a message that a verb or an earlier process has put into the outbox.
	Sending struct {
		ID uint64
		chat.Send
	}
	// Answered is the outcome of a message.
	Answered struct {
		ID     uint64
		Result chat.Result
		Err    error
	}
	// Printed is what line mode would have printed. Its lines are safe for a terminal.
	Printed struct {
		Lines  []string
		Quoted []Quoted // the messages whose texts they have
		Failed bool
		Ends   *Command // the command that is over with this
		Moves  *Place   // where that command has moved the prompt
		Prompt string   // a question, which waits for Answer or Interrupt
		Secret bool

		UnreadFrom event.MessageID // see cluster.JobResult
	}
	// Quoted names a message. Its conversation is an address, such as @bob or #ops.
	Quoted struct {
		In  string
		Seq uint64
	}
	// State is how the connection and the commands stand.
	State struct {
		Server   string
		Trouble  string // empty while a server serves
		Busy     string // the running command, or its progress
		Transfer bool   // Interrupt would end that command
		Waiting  string // what waits for the cluster beside messages, one safe line each
		Unsaved  bool   // some of that may not be in the outbox
	}
	// Alert is the sequence that rings the bell, or shows a notification.
	Alert string
	// Attached says that the feed runs. What was read before may have changed without an event.
	Attached struct{}
	// Restored says that the numbers of messages and conversations may belong to others now.
	Restored struct{}
)

// OpenScreen takes the feed of a profile that is logged in. It does not wait for a server. Run must follow.
func OpenScreen(ctx context.Context, session *cluster.Session, verbs Verbs) (_ *Screen, err error) {
	m := newShell(ctx, session, verbs)
	if m.reader, err = session.OpenReader(); err != nil {
		return nil, err
	}
	if err := session.Connect(); err != nil {
		m.reader.Close()
		return nil, err
	}
	m.Timeout = 0
	m.dialogue.terminal = true
	m.dialogue.fullScreen = true
	m.reader.MaxCatchUp = 1 // the view reads the history
	m.reader.Live = true
	m.reader.Reads = true
	m.screen = &Screen{Session: session.Borrow(), shell: m, verbs: verbs}
	m.screen.earlier = m.Link.Pending()
	return m.screen, nil
}

// View is what a Screen shows itself on.
type View interface {
	Open()
	Tell(news any)
	// Close gives the terminal back. It returns what was shown, and is not marked as read yet.
	Close() attention.Reader
}

// Run runs the shell until the person leaves, or the session ends.
func (s *Screen) Run(view View) error {
	m := s.shell
	defer m.reader.Close()
	console := &screenConsole{screen: s, stderr: m.Stderr, view: view}
	s.tell = view.Tell
	m.console = console
	m.App.Stderr = console
	view.Open()
	return m.finish(m.atConsole())
}

// takeUp is shell.takeUp for a screen, which is connected already and needs no greeting.
func (s *Screen) takeUp() {
	m := s.shell
	m.dialogue.step(resumed{m.Profile.Device.Account})
	m.learnNames()
	m.takeUpSends(s.earlier)
	m.attach()
}

// Send puts a message into the outbox. It goes past the shell, which may be waiting for a server or a command.
func (s *Screen) Send(c chat.Send) (id uint64) {
	id = s.lastID.Add(1)
	l := pendingSend{to: c.To, uid: c.ToUID, body: c.Body, replyTo: c.ReplyTo, placement: c.Placement}
	s.shell.tasks.post(func() { l = s.shell.dialogue.sent.add(l) })
	s.start(id, &l, client.Request{Command: c})
	return id
}

// post is shell.post for a screen.
func (s *Screen) post(l pendingSend, r client.Request) {
	id := s.lastID.Add(1)
	s.tell(Sending{id, l.command()})
	s.start(id, &l, r)
}

// start reads l only on the shell's goroutine.
func (s *Screen) start(id uint64, l *pendingSend, r client.Request) {
	m := s.shell
	r.Done = func(o client.Outcome) {
		m.tasks.post(func() {
			s.tell(Answered{id, o.Reply.Result, problem.OfOutcome(o, problem.Details{Name: l.to})})
			m.keepIfEnded(s.Session.Profile.Device, *l, o)
			m.answered(*l, o)
		})
	}
	s.Session.Link.Start(r)
}

// Do does a command, after those before it. It is shown with a slash, as all verbs are: see withSlashes.
func (s *Screen) Do(c Command) {
	if rest, found := strings.CutPrefix(c.Line, `\`); found {
		c.Line = "/" + rest
	}
	s.shell.tasks.post(func() { s.queue = append(s.queue, c) })
}

// Answer answers the open question.
func (s *Screen) Answer(text string) {
	s.shell.tasks.post(func() {
		if m := s.shell; m.asked {
			m.typed(editor.Answer{Text: text})
		}
	})
}

// Interrupt ends a transfer, or gives up the open question. Unlike Ctrl+C in line mode, it never logs out.
func (s *Screen) Interrupt() {
	m := s.shell
	m.tasks.post(func() {
		switch mode := m.dialogue.mode; {
		case m.cancelTransfer != nil:
			m.cancelTransfer()
		case !m.asked:
		case mode == atTo, mode == atText, mode == atQuery, mode == atConfirm, mode == atSecret:
			m.asked = false
			m.dialogue.mode = atWork
		default:
			m.typed(editor.Answer{Err: editor.ErrInterrupt})
		}
	})
}

// Leave ends Run.
func (s *Screen) Leave() { s.shell.tasks.post(func() { s.shell.stop(nil) }) }

// IsVerb reports whether a word, without its backslash, names a verb.
func (s *Screen) IsVerb(word string) bool { return s.verbs.find(word).Do != nil }

// IsMultiline reports whether a verb takes several lines.
func (s *Screen) IsMultiline(verb string) bool { return s.verbs.find(verb).Multiline }

// Complete lists what can replace the last word of a line that is typed in a conversation.
func (s *Screen) Complete(conversation, line string) []string {
	d := Dialogue{mode: atWork, verbs: s.verbs, to: conversation, fullScreen: true, userGroups: s.shell.userGroups}
	return s.shell.completer(d, s.Session.Link)(line, len(line))
}

// advance begins the commands that wait, and tells the view what has changed. The shell calls it before it waits.
func (s *Screen) advance() {
	m := s.shell
	d := &s.shell.dialogue
	if d.me == "" { // a command has logged out
		m.stop(nil)
		return
	}
	s.report()
	for d.mode == atWork && len(s.queue) > 0 && !m.ending {
		c := s.queue[0]
		s.running = &c
		s.queue = s.queue[1:]
		d.to = c.Name
		d.toUID = c.UID
		d.thread = thread{in: c.Name, root: c.Root, replyTo: c.ReplyTo}
		// Only the view knows what was shown.
		d.reading = attention.Reader{}
		d.told = nil
		m.step(typed{c.Line})
		s.report()
	}
	state := State{Server: m.called(s.Session.Link.Server()), Trouble: s.trouble, Transfer: m.cancelTransfer != nil}
	if d.mode == busy && s.running != nil {
		state.Busy = cmp.Or(m.progress, safe.Line(s.running.Line, 40))
	}
	state = s.withWaiting(state)
	if state != s.state {
		s.state = state
		s.tell(state)
	}
}

// report tells what was printed, with the end of the command or its next question.
func (s *Screen) report() {
	m := s.shell
	d := &s.shell.dialogue
	p := s.printed
	switch {
	case d.mode == atWork && s.running != nil:
		p.Ends = s.running
		s.running = nil
		p.UnreadFrom = d.unreadFrom
		d.unreadFrom = event.MessageID{}
		if d.to != "" && (d.to != p.Ends.Name || d.thread.root != p.Ends.Root) {
			p.Moves = &Place{d.to, d.toUID, d.thread.root}
		}
		d.to = ""
		d.thread = thread{}
		d.lastCall = Call{}
	case d.mode != atWork && d.mode != busy && !m.asked:
		p.Prompt, p.Secret = d.prompt()
		m.asked = true
	case len(p.Lines) == 0:
		return
	}
	s.printed = Printed{}
	s.tell(p)
}

// show is shell.show for a screen. It prints only what no history has.
func (s *Screen) show(events []event.Event) {
	m := s.shell
	d := &s.shell.dialogue
	s.tell(Received{slices.Clone(events), m.reader.TakeLive()})
	m.prepareAlerts(events)
	d.now = format.Now()
	for i := range events {
		e := &events[i]
		if warning := d.paint.Warning(e); warning != "" {
			m.tell(warning)
		}
		if e.Kind == event.KindUndeliverable || e.Change == chat.RemovedEvent {
			m.tell(strings.TrimPrefix(d.paint.Line(e), "-- "))
		}
		if acts := d.alertFor(e); len(acts) > 0 && e.N > s.backlog {
			m.alert(acts[0].(alert))
		}
	}
	m.Warn("line mode will show these messages again", m.reader.Inbox.MarkShown(events...))
}

// noteQuoted remembers which messages a printed line shows, so that the view can take it away when one is erased.
func (s *Screen) noteQuoted(object any) {
	if m, isMessage := object.(render.MessageJSON); isMessage {
		s.printed.Quoted = append(s.printed.Quoted, Quoted{m.Conv, m.Seq}, Quoted{m.Conv, m.Reply})
	}
}

// heard takes news of the connection, and its text for people.
func (s *Screen) heard(n client.Note, text string) {
	if n.Kind != client.NoMajority && (n.Kind != client.ServerLost || s.trouble != "") {
		return
	}
	if s.trouble == "" {
		go s.awaitMajority()
	}
	s.trouble = text
}

// awaitMajority ends the trouble when a read has succeeded that needs a majority. ServerBack does not say that, because
// a lone server answers some requests. It ends with the link at the latest.
func (s *Screen) awaitMajority() {
	m := s.shell
	link := s.Session.Link
	defer onpanic.CleanUp()
	for {
		reply, err := link.Ask(m.ctx, replica.Whoami{}, false)
		if reply.Identity != nil {
			break
		}
		if errors.Is(err, client.ErrClosed) || m.ctx.Err() != nil {
			return
		}
		time.Sleep(app.BetweenRounds)
	}
	m.tasks.post(func() { s.trouble = "" })
	m.askNames(link) // this server may have been down at first
}

// restored drops the commands that wait, because they may name messages by their numbers.
func (s *Screen) restored() {
	for _, c := range s.queue {
		s.shell.tell("not done, because the cluster was restored: " + safe.Text(c.Line))
	}
	s.queue = nil
	s.backlog = 0
	s.tell(Restored{})
}
