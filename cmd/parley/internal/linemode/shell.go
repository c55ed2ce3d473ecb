package linemode

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"parley/internal/sys/onpanic"
	"parley/internal/terminal/app"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/editor"
	"parley/internal/terminal/exit"
	"parley/internal/terminal/format"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/profile"
	"parley/internal/terminal/render"
	"parley/internal/terminal/safe"
	"parley/realnet/client"
)

// shell is the shell around a dialogue: it asks on the console, does what the dialogue wants, and
// tells it what came of it. One goroutine runs it; others post to its task queue.
type shell struct {
	*cluster.Session
	dialogue Dialogue
	console  console
	screen   *Screen // nil in line mode itself
	script   bool    // no prompts: stdout is data

	ctx    context.Context
	tasks  *taskQueue
	news   <-chan client.Note
	reader *cluster.Reader
	asked  bool  // a question is open
	secret bool  // it asks for a password
	late   bool  // it is withdrawn: what answers it now is not meant for what comes next
	ending bool  // no more questions
	result error // how it ended
	failed int   // in a pipe: the exit code of the first line that was not done

	using int                    // how many goroutines use the session
	over  *client.FeedEndedError // it is over, and is left when none of them does

	nodes    map[string]string // server address → what people call it
	stopFeed context.CancelFunc
	waitFor  uint64 // in a pipe: no next line before this event has come
	outage   outage
	notice   string // how new messages are told of: see app.NotifyChoices
	heldBack bool   // so many came meanwhile that rooms may have more: see awaitHeldBack
	away     uint64 // at a terminal: events up to here came while nobody was there, and are shown together

	working     bool            // a job runs
	marked      <-chan struct{} // of the last markShown
	markedByKey time.Time       // see keyPressed
	readBefore  readState       // at a terminal: when the feed began
	typists     typists
	userGroups  *userGroups
	botCommands botCommands
	private     privateState

	reconnections cluster.Reconnections

	keysAtOutage []byte // what the profile had stored when the last server was lost; nil while one serves

	cancelTransfer context.CancelFunc // nil unless an upload or a download runs, or a browser is to approve
	progress       string             // how far it is
}

// catchUpAtTerminal is how many messages a terminal shows of those that a room has held back.
const catchUpAtTerminal = 200

// slowAfter is how long a message may take before it is shown as pending; at a terminal it is nowhere on
// the screen until then.
const (
	slowAfter           = time.Second
	slowAfterAtTerminal = slowAfter / 2
)

// Run is parley without a command.
func Run(ctx context.Context, a *app.App, verbs Verbs) error {
	s, err := cluster.Open(a)
	if err != nil {
		return err
	}
	if err := s.ConfirmKey(ctx, cluster.Login{Signup: true, Name: "NAME"}, ""); err != nil {
		return err
	}
	m := newShell(ctx, s, verbs)
	if m.reader, err = s.OpenReader(); err != nil {
		return err
	}
	defer m.reader.Close()
	if err := m.openConsole(); err != nil {
		return err
	}
	return m.finish(m.atConsole())
}

func newShell(ctx context.Context, s *cluster.Session, verbs Verbs) *shell {
	m := &shell{Session: s, ctx: ctx, tasks: newTaskQueue(), nodes: map[string]string{}, userGroups: &userGroups{}}
	m.dialogue.userGroups = m.userGroups
	m.dialogue.botCommands = &m.botCommands
	m.dialogue.verbs, m.dialogue.paint, m.dialogue.hints = verbs, s.App.Painter(), s.App
	return m
}

// finish leaves the cluster, after the loop has ended with err.
func (m *shell) finish(err error) error {
	if err == nil && m.dialogue.mode != busy {
		m.awaitMarks(m.markShown())
	}
	err = m.verdict(err)
	if m.dialogue.mode != busy {
		m.reader.Release()()
		m.detach()
		m.Close()
	}
	return err
}

// verdict is how line mode ends, and whether all was done. What a person at a terminal was refused is not held against it;
// a script has only the exit code.
func (m *shell) verdict(err error) error {
	left := m.leftOver()
	switch {
	case left > 0 && errors.Is(err, context.Canceled):
		return m.Stopped(m.ctx)
	case left > 0:
		if m.screen != nil {
			m.App.Note("The outbox still has %s. Sending resumes the next time you start parley.", format.Count(left, "message"))
		} else {
			m.App.Note("%s", render.KeptLine(left))
		}
		return errors.Join(err, &problem.Error{Exit: exit.Unknown, Quiet: true})
	case errors.Is(err, context.Canceled) && m.StdinIsTerminal() && app.ToldToLeave(m.ctx):
		return nil
	case err == nil && m.failed != exit.OK && m.script && !m.StdinIsTerminal():
		return &problem.Error{Exit: m.failed, Quiet: true}
	}
	return err
}

// openConsole is a terminal if there is one; what is typed there may take as long as it needs.
func (m *shell) openConsole() error {
	in, out, ok := m.Terminal()
	if !ok || m.Settings.Plain || m.Settings.JSON {
		m.script = m.Settings.JSON || !m.Settings.Plain && !m.StdinIsTerminal()
		m.console = newPipeConsole(m.App, !m.script)
		return nil
	}
	m.Timeout = 0
	e, err := editor.Open(in, out, editor.OpenHistory(m.Dirs.HistoryFile(), profile.ReplaceFile))
	if err != nil {
		return err
	}
	m.console = &terminalConsole{e}
	m.App.Stderr = &aside{e, m.App.Stderr}
	m.dialogue.terminal, m.reader.MaxCatchUp, m.reader.Live = true, catchUpAtTerminal, true
	return nil
}

// columns is how wide the terminal is; 0: there is none.
func (m *shell) columns() int {
	if c, ok := m.console.(*terminalConsole); ok {
		return c.editor.Width()
	}
	return 0
}

// atConsole gives the terminal back whatever happens.
func (m *shell) atConsole() error {
	defer m.console.close()
	if m.dialogue.terminal {
		if err := m.chooseNotice(m.Settings.Notify); err != nil {
			return fmt.Errorf("save the notification setting: %w", err)
		}
	}
	return m.run()
}

// run is the loop.
func (m *shell) run() error {
	switch d := m.Profile.Device; {
	case m.screen != nil:
		m.screen.takeUp()
	case d.Known() && !d.Over:
		if err := m.takeUp(); err != nil {
			return err
		}
	case d.Known():
		m.step(begun{d.Account})
	default:
		m.step(begun{})
	}
	for !m.ending {
		if c, ok := m.console.(*terminalConsole); ok && m.progress != "" {
			c.editor.SetProgress(m.progress)
		} else {
			m.console.status(m.dialogue.paint.Typists(m.typists.at(&m.dialogue, time.Now())))
		}
		m.offerForm()
		m.askNext()
		if m.ending {
			break
		}
		select {
		case line := <-m.console.lines():
			m.typed(line)
		case <-m.tasks.bell:
			for _, f := range m.tasks.take() {
				f()
			}
		case p := <-m.pushes():
			m.received(p)
		case n := <-m.news:
			m.heard(n)
		case <-m.ctx.Done():
			return context.Canceled
		}
	}
	return m.result
}

// stop ends the loop.
func (m *shell) stop(err error) {
	m.ending = true
	if m.result == nil {
		m.result = err
	}
}

// askNext asks for the next line, when nothing is open. In a pipe each line is answered first.
func (m *shell) askNext() {
	if m.screen != nil {
		m.screen.advance()
		return
	}
	answered := m.dialogue.terminal || len(m.dialogue.sent.under) == 0 && m.waitFor <= m.reader.Inbox.Cursor
	if m.asked || m.ending || m.dialogue.mode == busy || !answered {
		return
	}
	q := m.question()
	m.console.ask(q)
	m.asked, m.secret = true, q.Secret
}

func (m *shell) typed(line editor.Answer) {
	late := m.late && !line.Between
	if !line.Between {
		m.asked, m.late = false, false
		m.private.hasTyped = false
	}
	switch {
	case late && line.Err == nil && !m.secret:
		m.tell("ignored, because the prompt had closed: " + safe.Text(line.Text))
	case late:
	case line.Err == nil:
		if m.dialogue.terminal && m.dialogue.mode == atWork {
			m.markShown()
			m.tellOfNewKeys()
		}
		m.dialogue.typedAt = cmp.Or(line.At, time.Now())
		m.step(typed{line.Text})
	case errors.Is(line.Err, editor.ErrInterrupt) && m.cancelTransfer != nil:
		m.cancelTransfer()
		m.cancelTransfer = nil // a second Ctrl+C quits
	case errors.Is(line.Err, editor.ErrInterrupt):
		m.step(ctrlC{})
	default:
		m.flush()
		m.step(inputEnd{})
	}
}

// flush waits, at the end of a script, for what has no answer yet.
func (m *shell) flush() {
	if m.dialogue.terminal || m.Link == nil {
		return
	}
	for line := range m.EachPending {
		if line.Withdrawn {
			continue
		}
		if !line.Secret && !cluster.IsReadMark(line) {
			reply, err := m.Await(m.ctx, client.Request{Retry: line.DSeq}, problem.Details{}, nil)
			m.step(workDone{err: m.ShowSettled(line, reply, err)})
		}
	}
}

// step tells the dialogue what happened, and does what it wants.
func (m *shell) step(in input) {
	before := m.dialogue.mode
	m.dialogue.now = format.Now()
	if _, ok := in.(jobDone); ok {
		m.working = false
	}
	for _, a := range m.dialogue.step(in) {
		if err := m.act(a); err != nil {
			m.stop(err)
			return
		}
	}
	if m.asked && !m.late && (m.dialogue.mode != before || m.dialogue.mode == busy) {
		m.late = m.console.redo()
	}
}

func (m *shell) act(a Action) error {
	switch a := a.(type) {
	case say:
		if m.screen != nil {
			m.screen.noteQuoted(a.object)
			a.text = fullScreenText(a)
		}
		return m.say(a)
	case hello:
		if m.script || m.Settings.JSON {
			return nil
		}
		return m.say(say{text: a.text, hang: len("Commands: ")})
	case note:
		if !m.Settings.JSON {
			m.tell(a.text)
		}
	case fail:
		if m.failed == exit.OK {
			m.failed = a.problem.Exit
		}
		a.problem = problem.From(a.problem) // shortens an error that repeats a long line
		if a.words == "" && m.columns() > 0 {
			m.tell(safe.Text(a.problem.Text))
			return nil
		}
		return m.console.fail(a.words, a.problem)
	case askPolicy:
		m.later(func(ctx context.Context) input {
			policy, err := m.Policy(ctx)
			return policyIs{policy.OpenAuth, cluster.OffersBrowser(policy) && m.hasPerson(), policy.Mail, err}
		})
	case enter:
		m.enterAs(a.contact)
	case logout:
		m.leaving(func(ctx context.Context) input { return leftDone{m.Logout(ctx)} })
	case remove:
		erase, uid, browser := m.dialogue.erases, m.Profile.Device.UID, m.dialogue.browser && a.password == ""
		waiting, done := m.untilCtrlC(browser)
		m.leaving(func(context.Context) input {
			defer done()
			_, gone, err := m.DeleteAccount(waiting, erase, a.password, browser)
			if erase && err == nil {
				m.tasks.post(func() { m.DropAccount(uid, m.reader.Inbox) })
			}
			return deleteDone{gone, err}
		})
	case send:
		m.post(a.letter, client.Request{Command: a.letter.command()})
	case countMembers:
		m.later(func(ctx context.Context) input { return m.countMembers(ctx, a.letter) })
	case meet:
		recall := m.reader.Feed != nil && m.away == 0 // what is on its way from the feed is not fetched here
		m.later(func(ctx context.Context) input { return m.who(ctx, a.name, recall) })
	case findRoom:
		recall := m.dialogue.terminal && m.screen == nil && m.reader.Feed != nil && m.away == 0
		m.later(func(ctx context.Context) input { return m.findRoom(ctx, a.line, recall) })
	case runJob:
		m.startJob(a)
	case runAsking:
		m.startJob(runJob{do: a(m.formTerminal())})
	case fieldAnswer:
		a.to <- a
	case runTransfer:
		m.startTransfer(a.runJob)
	case alert:
		m.alert(a)
	case choose:
		return m.chooseNotice(a.notice)
	case showNames, showPast, showOutbox, showStatus:
		m.later(func(ctx context.Context) input { return m.lookUp(ctx, a) })
	case quit:
		if a.exit == exit.OK {
			m.stop(nil)
			return nil
		}
		return &problem.Error{Exit: a.exit, Quiet: true}
	}
	return nil
}

// tell prints what is not data.
func (m *shell) tell(list ...string) {
	for _, text := range list {
		if width := m.columns(); width > 0 {
			text = editor.Wrap("-- "+text, width, len("-- "))[len("-- "):]
		}
		m.console.note(text)
	}
}

func (m *shell) say(a say) error {
	switch width := m.columns(); {
	case a.text == "" && !m.Settings.JSON: // only for programs
	case width > 0 && a.hang > 0:
		return m.console.say(editor.Wrap(a.text, width, a.hang))
	case !m.Settings.JSON:
		return m.console.say(a.text)
	case a.object != nil:
		return render.PrintJSON(m.Stdout, a.object)
	}
	return nil
}

// later does something that takes time, and comes back with an input.
func (m *shell) later(do func(context.Context) input) {
	m.using++
	go func() {
		defer onpanic.CleanUp()
		in := do(m.ctx)
		m.tasks.post(func() {
			m.step(in)
			m.used()
		})
	}()
}

// used says that one goroutine less uses the session.
func (m *shell) used() {
	m.using--
	if over := m.over; over != nil && m.using == 0 {
		if m.over = nil; m.dialogue.me != "" { // else somebody logged out meanwhile
			m.feedFailed(over)
		}
	}
}

// leftOver is how many commands have no answer.
func (m *shell) leftOver() int {
	if m.Link == nil || m.dialogue.mode == busy { // busy: another goroutine has the link
		return 0
	}
	return len(m.Unanswered())
}
