package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/realnet"
)

// lineMode is the shell around a dialogue: it asks on the console, does what the dialogue wants, and
// tells it what came of it. One goroutine runs it; others post to its mailbox.
type lineMode struct {
	*seat
	dialogue dialogue
	console  console
	script   bool // no prompts: stdout is data

	ctx    context.Context
	mail   *mailbox
	news   <-chan realnet.Note
	reader *reader
	asked  bool  // a question is open
	secret bool  // it asks for a password
	late   bool  // it is withdrawn: what answers it now is not meant for what comes next
	ending bool  // no more questions
	result error // how it ended
	failed int   // in a pipe: the exit code of the first line that was not done

	using int                     // how many goroutines use the session
	over  *realnet.FeedEndedError // it is over, and is left when none of them does

	nodes    map[string]string // server address → what people call it
	stopFeed context.CancelFunc
	waitFor  uint64 // in a pipe: no next line before this event has come
	outage   outage
	notice   string // how new messages are told of: see notices
	away     uint64 // at a terminal: events up to here came while nobody was there, and are shown together

	working    bool            // a job runs
	marked     <-chan struct{} // of the last markShown
	readBefore readMarks       // at a terminal: how far rooms were read when the feed began
}

// catchUpAtTerminal is how many messages a terminal shows of those that a room has held back.
const catchUpAtTerminal = 200

// slowAfter is how long a message may take before it is shown as pending; at a terminal it is nowhere on
// the screen until then.
const (
	slowAfter           = time.Second
	slowAfterAtTerminal = slowAfter / 2
)

// runLineMode is parley without a command.
func runLineMode(ctx context.Context, a *app, verbs lineVerbs) error {
	s, err := openSeat(a)
	if err != nil {
		return err
	}
	if err := s.confirmKey(ctx, contact{signup: true, name: "NAME"}, ""); err != nil {
		return err
	}
	m := &lineMode{seat: s, ctx: ctx, mail: newMailbox(), nodes: map[string]string{}}
	m.dialogue.verbs, m.dialogue.paint = verbs, a.painter()
	if m.reader, err = s.openReader(); err != nil {
		return err
	}
	defer m.reader.close()
	if err := m.openConsole(); err != nil {
		return err
	}
	if err = m.atConsole(); err == nil && m.dialogue.mode != busy {
		m.awaitMarks(m.markShown())
	}
	err = m.verdict(err)
	if m.dialogue.mode != busy {
		m.reader.release()()
		m.detach()
		s.close()
	}
	return err
}

// verdict is how line mode ends, and whether all was done. What a person at a terminal was refused is not held against it;
// a script has only the exit code.
func (m *lineMode) verdict(err error) error {
	left := m.leftOver()
	switch {
	case left > 0 && errors.Is(err, context.Canceled):
		return m.stopped(m.ctx)
	case left > 0:
		m.app.note("%s", kept(left))
		return errors.Join(err, &problem{exit: exitUnknown, quiet: true})
	case errors.Is(err, context.Canceled) && m.typedAt() && toldToLeave(m.ctx):
		return nil
	case err == nil && m.failed != exitOK && m.script && !m.typedAt():
		return &problem{exit: m.failed, quiet: true}
	}
	return err
}

// openConsole is a terminal if there is one; what is typed there may take as long as it needs.
func (m *lineMode) openConsole() error {
	in, out, ok := m.terminal()
	if !ok || m.settings.plain || m.settings.json {
		m.script = m.settings.json || !m.settings.plain && !m.typedAt()
		m.console = newPipeConsole(m.app, !m.script)
		return nil
	}
	m.patience = 0
	e, err := openEditor(in, out, openLineHistory(m.places.history(), replaceFile))
	if err != nil {
		return err
	}
	m.console = &terminalConsole{e}
	m.app.stderr = &aside{e, m.app.stderr}
	m.dialogue.terminal, m.reader.most = true, catchUpAtTerminal
	return nil
}

// columns is how wide the terminal is; 0: there is none.
func (m *lineMode) columns() int {
	if c, ok := m.console.(*terminalConsole); ok {
		return c.editor.width()
	}
	return 0
}

// atConsole gives the terminal back whatever happens.
func (m *lineMode) atConsole() error {
	defer m.console.close()
	if m.dialogue.terminal {
		if err := m.chooseNotice(m.settings.notify); err != nil {
			return fmt.Errorf("save the notification setting: %w", err)
		}
	}
	return m.run()
}

// run is the loop.
func (m *lineMode) run() error {
	switch d := m.profile.device; {
	case d.known() && !d.Over:
		if err := m.takeUp(); err != nil {
			return err
		}
	case d.known():
		m.step(begun{d.Account})
	default:
		m.step(begun{})
	}
	for !m.ending {
		m.askNext()
		select {
		case line := <-m.console.lines():
			m.typed(line)
		case <-m.mail.bell:
			for _, f := range m.mail.take() {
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
func (m *lineMode) stop(err error) {
	m.ending = true
	if m.result == nil {
		m.result = err
	}
}

// askNext asks for the next line, when nothing is open. In a pipe each line is answered first.
func (m *lineMode) askNext() {
	answered := m.dialogue.terminal || len(m.dialogue.sent.under) == 0 && m.waitFor <= m.reader.inbox.cursor
	if m.asked || m.ending || m.dialogue.mode == busy || !answered {
		return
	}
	q := m.question()
	m.console.ask(q)
	m.asked, m.secret = true, q.secret
}

func (m *lineMode) typed(line typedLine) {
	late := m.late && !line.between
	if !line.between {
		m.asked, m.late = false, false
	}
	switch {
	case late && line.err == nil && !m.secret:
		m.tell("too late, and not done: " + safe(line.text))
	case late:
	case line.err == nil:
		if m.dialogue.terminal && m.dialogue.mode == atWork {
			m.markShown()
		}
		m.step(typed{line.text})
	case errors.Is(line.err, errInterrupt):
		m.step(ctrlC{})
	default:
		m.flush()
		m.step(inputEnd{})
	}
}

// flush waits, at the end of a script, for what has no answer yet.
func (m *lineMode) flush() {
	if m.dialogue.terminal || m.link == nil {
		return
	}
	for line := range m.eachPending {
		if !line.Secret && !isReadMark(line) {
			reply, err := m.await(m.ctx, realnet.Request{Retry: line.DSeq}, details{}, nil)
			m.step(workDone{err: m.settled(line, reply, err)})
		}
	}
}

// step tells the dialogue what happened, and does what it wants.
func (m *lineMode) step(in input) {
	before := m.dialogue.mode
	m.dialogue.now = time.Now()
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

func (m *lineMode) act(a act) error {
	switch a := a.(type) {
	case say:
		return m.say(a)
	case hello:
		if m.script || m.settings.json {
			return nil
		}
		return m.say(say{text: a.text, hang: len("Commands: ")})
	case note:
		if !m.settings.json {
			m.tell(a.text)
		}
	case fail:
		if m.failed == exitOK {
			m.failed = a.problem.exit
		}
		if a.words == "" && m.columns() > 0 {
			m.tell(safe(a.problem.text))
			return nil
		}
		return m.console.fail(a.words, a.problem)
	case askPolicy:
		m.later(func(ctx context.Context) input {
			policy, err := m.policy(ctx)
			return policyIs{policy.OpenAuth, err}
		})
	case enter:
		m.enterAs(a.contact)
	case logout:
		m.leaving(func(ctx context.Context) input { return leftDone{m.logout(ctx)} })
	case remove:
		m.leaving(func(ctx context.Context) input {
			_, gone, err := m.deleteAccount(ctx, a.password)
			return deleteDone{gone, err}
		})
	case change:
		m.later(func(ctx context.Context) input {
			_, err := m.decide(ctx, chat.Passwd{}, details{}, a.old, a.new)
			if err != nil {
				return workDone{err: err}
			}
			return workDone{acts: []act{say{text: passwordDone, object: account(m.profile.device.Account, "password changed")}}}
		})
	case send:
		l := a.letter
		m.post(l, realnet.Request{Command: chat.Send{To: l.to, ToUID: l.uid, Body: l.body, ReplyTo: l.replyTo}})
	case meet:
		recall := m.reader.feed != nil && m.away == 0 // what is on its way from the feed is not fetched here
		m.later(func(ctx context.Context) input { return m.who(ctx, a.name, recall) })
	case findRoom:
		recall := m.dialogue.terminal && m.reader.feed != nil && m.away == 0
		m.later(func(ctx context.Context) input { return m.findRoom(ctx, a.line, recall) })
	case runJob:
		m.startJob(a)
	case alert:
		m.alert(a)
	case choose:
		return m.chooseNotice(a.notice)
	case showNames, showPast, showOutbox, showStatus:
		m.later(func(ctx context.Context) input { return m.lookUp(ctx, a) })
	case quit:
		if a.exit == exitOK {
			m.stop(nil)
			return nil
		}
		return &problem{exit: a.exit, quiet: true}
	}
	return nil
}

// tell prints what is not data.
func (m *lineMode) tell(list ...string) {
	for _, text := range list {
		if width := m.columns(); width > 0 {
			text = wrap("-- "+text, width, len("-- "))[len("-- "):]
		}
		m.console.note(text)
	}
}

func (m *lineMode) say(a say) error {
	switch width := m.columns(); {
	case a.text == "" && !m.settings.json: // only for programs
	case width > 0 && a.hang > 0:
		return m.console.say(wrap(a.text, width, a.hang))
	case !m.settings.json:
		return m.console.say(a.text)
	case a.object != nil:
		return printJSON(m.stdout, a.object)
	}
	return nil
}

// later does something that takes time, and comes back with an input.
func (m *lineMode) later(do func(context.Context) input) {
	m.using++
	go func() {
		in := do(m.ctx)
		m.mail.post(func() {
			m.step(in)
			m.used()
		})
	}()
}

// used says that one goroutine less uses the session.
func (m *lineMode) used() {
	m.using--
	if over := m.over; over != nil && m.using == 0 {
		if m.over = nil; m.dialogue.me != "" { // else somebody logged out meanwhile
			m.feedFailed(over)
		}
	}
}

// post sends a message. Its answer comes whenever it comes.
func (m *lineMode) post(l letter, r realnet.Request) {
	r.Timeout = m.patience
	r.Done = func(o realnet.Outcome) {
		m.mail.post(func() { m.answered(l, o) })
	}
	m.link.Start(r)
	after := slowAfter
	if m.dialogue.terminal {
		after = slowAfterAtTerminal
	}
	if !m.script {
		time.AfterFunc(m.settings.patiently(after), func() { m.mail.post(func() { m.step(letterSlow{l.id}) }) })
	}
}

func (m *lineMode) answered(l letter, o realnet.Outcome) {
	err := judge(o, details{name: l.to})
	if err == nil {
		m.warn("the message was sent, but its receipt is not kept", m.profile.keepReceipt(l.to, l.body, o.Reply))
	}
	m.step(letterDone{l.id, o.Reply, err})
	var p *problem
	if errors.As(err, &p) && m.dialogue.me != "" {
		switch p.code { // the feed will say so too, perhaps much later
		case "E_FENCED":
			m.feedFailed(&realnet.FeedEndedError{Why: replica.Fenced})
		case "E_NO_SESSION":
			m.feedFailed(&realnet.FeedEndedError{Why: replica.NoSession})
		}
	}
}

// lookUp answers the commands that only look.
func (m *lineMode) lookUp(ctx context.Context, a act) input {
	var acts []act
	add := func(text string, object any) { acts = append(acts, say{text: text, object: object}) }
	var told *past
	var err error
	switch a := a.(type) {
	case showNames:
		err = m.names(ctx, replica.List{Prefix: a.prefix}, 0, func(name string) error {
			add(safe(name), jsonAccount{V: 1, T: "account", Name: name})
			return nil
		})
	case showPast:
		var list []event
		if list, err = m.messages(ctx, replica.History{With: a.with, Latest: true}, a.limit); err == nil {
			told = &past{a.with, list}
		}
	case showOutbox:
		for _, line := range m.link.Pending() {
			add(pendingLine(line), pendingShape(line, "pending"))
		}
	case showStatus:
		for _, s := range m.link.Status(ctx) {
			add(statusLine(&s), statusShape(&s))
		}
	}
	return workDone{acts, told, err}
}

// who asks who is called name, and what was said last. Whoever types does not wait long for servers: a
// message can.
func (m *lineMode) who(ctx context.Context, name string, recall bool) met {
	ctx, cancel := context.WithTimeout(ctx, m.settings.patiently(slowAfter))
	defer cancel()
	reply, err := m.ask(ctx, replica.History{With: name, Latest: true, Limit: 5})
	out := met{name: name, err: err}
	switch {
	case err != nil:
		if p := asProblem(err); p.code == "E_NO_SUCH_USER" {
			var others []string
			m.names(ctx, replica.List{Prefix: name[:1]}, namesPage, func(other string) error {
				others = append(others, other)
				return nil
			})
			out.like = similar(name, others)
		}
		return out
	case reply.Thread == nil:
		return out
	case recall:
		out.past = m.page(reply)
		m.addQuotes(ctx, out.past)
	}
	t, me := reply.Thread, 0
	if t.Members[0] != m.profile.device.UID {
		me = 1
	}
	out.uid, out.name = t.Members[1-me], t.Names[1-me]
	return out
}

// leftOver is how many commands have no answer.
func (m *lineMode) leftOver() int {
	if m.link == nil || m.dialogue.mode == busy { // busy: another goroutine has the link
		return 0
	}
	return len(slices.DeleteFunc(m.link.Pending(), isReadMark))
}

// learnNames asks what the servers are called: people know n1, not 127.0.0.1:2056.
func (m *lineMode) learnNames() {
	m.news = m.link.Events()
	link := m.link
	go func() {
		names := map[string]string{}
		for _, s := range link.Status(m.ctx) {
			if s.Err == nil {
				names[s.Address] = nodeName(s.Node)
			}
		}
		m.mail.post(func() { maps.Copy(m.nodes, names) })
	}()
}

func (m *lineMode) called(server string) string {
	if name := m.nodes[server]; name != "" {
		return name
	}
	return server
}

// heard is news of the connection.
func (m *lineMode) heard(n realnet.Note) {
	if n.Kind == realnet.Restored {
		m.restored()
	}
	n.Server = m.called(n.Server)
	n.Trying = slices.Clone(n.Trying)
	for i, server := range n.Trying {
		n.Trying[i] = m.called(server)
	}
	text, object := connection(n), shapeOf(n)
	switch {
	case n.Kind == realnet.FeedRefused:
		m.feedRefused(n)
	case !m.dialogue.terminal && !m.settings.json && text != "":
		m.app.note("%s", text) // a dialogue in a pipe has no lines of its own to stand on
	case m.settings.json && object != nil:
		printJSON(m.stdout, object)
	case !m.settings.json && text != "" && m.dialogue.me != "":
		say, wait := m.outage.heard(n, text)
		m.tell(say...)
		if wait {
			time.AfterFunc(outageLasts, func() { m.mail.post(func() { m.tell(m.outage.lasts()...) }) })
		}
	}
}

// sessionOver ends what was going on for this device: the feed said so.
func (m *lineMode) sessionOver(ended *realnet.FeedEndedError) error {
	over := feedOver{why: realnet.WhyText(ended.Why, ended.By)}
	switch ended.Why {
	case replica.OtherHistory:
		return refusal(0, "E_OTHER_HISTORY", details{})
	case replica.TakenOver, replica.Fenced:
		over.name = m.profile.device.Account
		m.profile.device.Over = true
		if err := m.profile.save(); err != nil {
			return err
		}
	default:
		if err := m.seat.leave(); err != nil {
			return fmt.Errorf("leave: %w", err)
		}
	}
	m.step(over)
	return nil
}
