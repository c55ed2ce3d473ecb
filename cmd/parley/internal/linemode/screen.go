package linemode

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/sys/onpanic"
	"parley/internal/terminal/app"
	"parley/internal/terminal/attention"
	"parley/internal/terminal/botform"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/editor"
	"parley/internal/terminal/event"
	"parley/internal/terminal/format"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/render"
	"parley/internal/terminal/safe"
	"parley/realnet/client"
)

// Screen runs line mode's I/O loop (the shell type) as the backend of the full-screen terminal UI. The loop still reads
// the event feed, resumes the outbox, handles restores and runs commands. It prints nothing and marks nothing as read,
// and instead reports to the view.
//
// Any goroutine may call the exported methods. Only Run and Complete block.
type Screen struct {
	Session *cluster.Session // for the view's own queries

	shell  *shell
	verbs  Verbs
	tell   func(any) // sends the view one of the types below
	lastID atomic.Uint64

	// The following fields are owned by the shell's goroutine.
	queue      []Command // commands not yet started
	running    *Command
	printed    CommandOutput // output not yet sent to the view
	state      State         // the state last sent to the view
	outageText string        // describes the current outage, if any
	// inheritedOutbox holds the commands that were in the outbox at startup and are still pending.
	inheritedOutbox []client.PendingLine
	// backlog is the number of the last event that arrived while the user was away. Those events don't trigger alerts.
	backlog uint64
}

// Place is a conversation, or one of its threads.
type Place struct {
	Name string
	// UID is the ID of the DM partner or room. It guards against a name that has been reused.
	UID  chat.UID
	Root uint64
}

// Command is a typed command line and the place where it was typed.
type Command struct {
	Place
	Line    string
	ReplyTo uint64 // message quoted by an upload or scheduled message, or 0

	typedAt time.Time // set by Do
}

// A Screen passes these types to View.Announcement. It also passes cluster.UserGroups whenever it has fetched them.
type (
	// FeedUpdate holds new events and live updates from the feed.
	FeedUpdate struct {
		Events []event.Event
		Live   []replica.Push
	}
	// QueuedMessage is a message that a verb or an earlier process added to the outbox.
	QueuedMessage struct {
		ID uint64
		chat.Send
	}
	// SendResult is the outcome of a message.
	SendResult struct {
		ID     uint64
		Result chat.Result
		Err    error
	}
	// CommandOutput is the output that line mode would have printed. Its lines are sanitised for a terminal.
	CommandOutput struct {
		Lines  []string
		Quoted []MessageRef // messages whose text appears in Lines
		Failed bool
		Ends   *Command // the command that has just finished
		Moves  *Place   // the conversation or thread that it switched to
		// Deselects is set if the command has left its conversation without opening another one.
		Deselects bool
		Prompt    string // a question awaiting Answer or Interrupt
		Secret    bool
		// Field is set if the prompt asks for a field of a form or a menu. PauseForm leaves such a prompt.
		Field *botform.Question

		// UnreadFrom is the first message that the command marked as unread, or zero if there is none.
		UnreadFrom event.MessageID
	}
	// MessageRef identifies a message. In is a conversation address, such as @bob or #ops.
	MessageRef struct {
		In  string
		Seq uint64
	}
	// State is the status of the connection and of pending commands.
	State struct {
		Server   string
		Outage   string // describes an outage; empty if there is none
		Busy     string // the running command, or its progress
		Transfer bool   // Interrupt can cancel the running command
		// Waiting lists the pending operations other than messages, one sanitised line each.
		Waiting string
		// Unsaved is true if some pending operations may not be in the outbox yet, and would be lost on exit.
		Unsaved bool
	}
	// Alert is the escape sequence that rings the bell or shows a notification.
	Alert string
	// Attached reports that the feed has started. Data fetched earlier may have changed without an event.
	Attached struct{}
	// ClusterRestored reports that the cluster was restored, so sequence numbers and conversation IDs may now refer to
	// different things.
	ClusterRestored struct{}
)

// OpenScreen opens the feed of a signed-in profile without waiting for a server. The caller must then call Run.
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
	m.reader.MaxCatchUp = 1 // the view fetches history itself
	m.reader.Live = true
	m.reader.Reads = true
	m.screen = &Screen{Session: session.Borrow(), shell: m, verbs: verbs}
	m.screen.inheritedOutbox = m.Link.Pending()
	return m.screen, nil
}

// View is the user interface that a Screen reports to.
type View interface {
	Open()
	Tell(news any)
	// Close releases the terminal. It returns the messages that were shown but not yet marked as read.
	Close() attention.Reader
}

// Run runs the shell until the user quits or the session ends.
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

// takeUp resumes the signed-in session for the terminal UI: it tracks the messages left in the outbox and attaches to
// the event feed. Unlike line mode, it prints no greeting.
func (s *Screen) takeUp() {
	m := s.shell
	m.dialogue.step(resumed{m.Profile.Device.Account})
	m.learnNames()
	m.takeUpSends(s.inheritedOutbox)
	m.attach()
}

// Send adds a message to the outbox. It bypasses the shell's goroutine, which may be blocked on a server or a command.
func (s *Screen) Send(c chat.Send) (id uint64) {
	id = s.lastID.Add(1)
	l := pendingSend{to: c.To, uid: c.ToUID, body: c.Body, replyTo: c.ReplyTo, placement: c.Placement}
	s.shell.tasks.post(func() { l = s.shell.dialogue.sent.add(l) })
	s.start(id, &l, client.Request{Command: c})
	return id
}

// post submits a message that a command or an earlier process created, and tells the view that it is being sent.
func (s *Screen) post(l pendingSend, r client.Request) {
	id := s.lastID.Add(1)
	s.tell(QueuedMessage{id, l.command()})
	s.start(id, &l, r)
}

// start submits a message and reports its outcome to the view. It reads the pendingSend only on the shell's goroutine.
func (s *Screen) start(id uint64, l *pendingSend, r client.Request) {
	m := s.shell
	r.Done = func(o client.Outcome) {
		m.tasks.post(func() {
			s.tell(SendResult{id, o.Reply.Result, problem.OfOutcome(o, problem.Details{Name: l.to})})
			m.keepIfEnded(s.Session.Profile.Device, *l, o)
			m.answered(*l, o)
		})
	}
	s.Session.Link.Start(r)
}

// Do queues a command to run after earlier commands. A leading backslash is replaced with a slash for display: see
// withSlashes.
func (s *Screen) Do(c Command) {
	if rest, found := strings.CutPrefix(c.Line, `\`); found {
		c.Line = "/" + rest
	}
	c.typedAt = time.Now()
	s.shell.tasks.post(func() { s.queue = append(s.queue, c) })
}

// Answer responds to the open prompt.
func (s *Screen) Answer(text string) {
	s.shell.tasks.post(func() {
		if m := s.shell; m.asked {
			m.typed(editor.Answer{Text: text})
		}
	})
}

// Interrupt cancels a transfer or the open prompt. Unlike Ctrl+C in line mode, it never signs out.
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

// Leave makes Run return.
func (s *Screen) Leave() { s.shell.tasks.post(func() { s.shell.stop(nil) }) }

// IsVerb reports whether a word, without its backslash, names a verb or a bot's command.
func (s *Screen) IsVerb(word string) bool { return s.verbs.Has(word) || s.shell.botCommands.has(word) }

// IsBotCommand reports whether a word, without its slash, is known to name a bot's command and no verb.
func (s *Screen) IsBotCommand(word string) bool { return s.IsVerb(word) && !s.verbs.Has(word) }

// VerbNames returns the names of all verbs and bots' commands.
func (s *Screen) VerbNames() []string { return append(s.verbs.names(), s.shell.botCommands.names()...) }

// IsMultiline reports whether a verb accepts multi-line input.
func (s *Screen) IsMultiline(verb string) bool { return s.verbs.find(verb).Multiline }

// Complete returns the completions for the last word of a line typed in the given conversation.
func (s *Screen) Complete(conversation, line string) []string {
	d := Dialogue{mode: atWork, verbs: s.verbs, to: conversation, fullScreen: true, userGroups: s.shell.userGroups}
	return s.shell.completer(d, s.Session.Link)(line, len(line))
}

// advance starts the queued commands and reports any changes to the view. The shell calls it before blocking.
func (s *Screen) advance() {
	m := s.shell
	d := &s.shell.dialogue
	if d.me == "" { // a command signed the user out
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
		// Reset line mode's record of shown messages, because only the view knows what was on screen.
		d.reading = attention.Reader{}
		d.told = nil
		d.typedAt = c.typedAt
		m.step(typed{c.Line})
		s.report()
	}
	state := State{Server: m.serverName(s.Session.Link.Server()), Outage: s.outageText, Transfer: m.cancelTransfer != nil}
	if d.mode == busy && s.running != nil {
		state.Busy = cmp.Or(m.progress, safe.Line(s.running.Line, 40))
	}
	state = s.withWaiting(state)
	if state != s.state {
		s.state = state
		s.tell(state)
	}
}

// report sends buffered output to the view, along with the command's completion or its next prompt.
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
		p.Deselects = d.to == ""
		d.to = ""
		d.thread = thread{}
		d.lastCall = Call{}
	case d.mode != atWork && d.mode != busy && !m.asked:
		p.Prompt, p.Secret = d.prompt()
		if d.mode == atField {
			p.Field = &d.field.Question
		}
		m.asked = true
	case len(p.Lines) == 0:
		return
	}
	s.printed = CommandOutput{}
	s.tell(p)
}

// show passes feed events to the view and raises alerts for them. It prints only notices that don't appear in any
// conversation's history.
func (s *Screen) show(events []event.Event) {
	m := s.shell
	d := &s.shell.dialogue
	s.tell(FeedUpdate{slices.Clone(events), m.reader.TakeLive()})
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

// noteQuoted records which messages a printed line shows, so that the view can remove the line if one is erased.
func (s *Screen) noteQuoted(object any) {
	if m, isMessage := object.(render.MessageJSON); isMessage {
		s.printed.Quoted = append(s.printed.Quoted, MessageRef{m.Conv, m.Seq}, MessageRef{m.Conv, m.Reply})
	}
}

// heard handles a connection event. text is its human-readable description.
func (s *Screen) heard(n client.Note, text string) {
	if n.Kind != client.NoMajority && (n.Kind != client.ServerLost || s.outageText != "") {
		return
	}
	if s.outageText == "" {
		go s.awaitMajority()
	}
	s.outageText = text
}

// awaitMajority clears the outage once a quorum read succeeds. ServerBack is not enough, because an isolated server
// still responds to some requests. It returns at the latest when the link is closed.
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
	m.tasks.post(func() { s.outageText = "" })
	m.askNames(link) // this server may have been down at startup
}

// restored drops the queued commands after a restore, because they may refer to messages by sequence number.
func (s *Screen) restored() {
	for _, c := range s.queue {
		s.shell.tell("not done, because the cluster was restored: " + safe.Text(c.Line))
	}
	s.queue = nil
	s.backlog = 0
	s.tell(ClusterRestored{})
}
