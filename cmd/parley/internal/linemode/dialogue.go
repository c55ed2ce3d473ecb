// Package linemode is parley without a command. A Dialogue decides what each typed line means and what to print; a
// shell (shell.go) connects it to the console and the cluster. The caller of Run supplies the verbs.
package linemode

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/terminal/attention"
	"parley/internal/terminal/botform"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/event"
	"parley/internal/terminal/exit"
	"parley/internal/terminal/format"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/render"
	"parley/internal/terminal/safe"
	"parley/internal/terminal/textinput"
	"parley/realnet/client"
)

// Dialogue is line mode without its terminal: a machine that is told what was typed and what came
// of it, and says what to print and what to do. prompt says what to ask for next; while busy, nothing
// is asked.
type Dialogue struct {
	mode   mode
	me     string   // who is logged in
	to     string   // where plain lines go; empty: nowhere
	toUID  chat.UID // the account that is meant by it, so that a later one of that name gets nothing; 0: not known
	heard  string   // who wrote last
	absent string   // who was said to be away
	gone   string   // instead of to: the conversation that further lines are meant for, but that is not open
	thread thread   // of to, if plain lines go there. Invariant: between steps, it is zero or its conversation is to

	entering cluster.Login                     // what is being typed at the door
	open     *bool                             // whether the cluster goes without passwords; nil: not known yet
	browser  bool                              // known with open: an empty password turns to a browser
	mail     bool                              // known with open: users can sign in with an email address
	wanted   *codeWanted                       // atCode
	secretAt mode                              // which password is asked for, if it has them
	old, new string                            // \passwd
	changer  func(old, new string) cluster.Job // creates the job for \passwd
	draft    string                            // what is to be sent, while something is asked about it
	draftTo  string
	draftIn  thread         // where a plain line goes; zero for any other line
	once     bool           // the draft is from \send: the prompt stays as it is
	draftFor cluster.Person // who was found under that name for \send
	question *question      // atQuestion

	confirming  *confirmation // atPlan
	field       *fieldWanted  // atField
	deletesWith string        // the password of a \delete that may still need a 2FA code
	erases      bool          // the last \delete had --erase

	emojiOnTab func(prefix string) []string // asks a server for custom emoji; only the copy that answers Tab has it

	// terminal: somebody reads along, and gets times, counts and hints. Without it all texts are those
	// of the released version, which scripts may compare.
	terminal bool
	now      time.Time // of this step; the shell sets it
	day      string    // of the last message on the screen
	talks    map[[2]uint64]recalled

	reading    attention.Reader                  // what was shown, and is not marked as read yet; the shell takes it
	unreadFrom event.MessageID                   // the last cluster.JobResult.UnreadFrom; a screen takes it for its view
	stops      map[attention.Place]uint64        // where a read mark has stopped short, as it was told last
	activities map[event.MessageID]chat.Activity // the newest that have come or were shown
	told       []uint64                          // positions of the commands whose results jobs have shown

	notify cluster.NotifyRules // the shell sets them before messages come

	userGroups *userGroups // may be nil

	botCommands      *botCommands    // may be nil
	botCommandsOnTab func() []string // like emojiOnTab, for the names of bots' commands
	typedAt          time.Time       // see TypedAt; the shell sets it

	fullScreen bool // a Screen shows the messages, and has keys of its own
	lastCall   Call // behind a Screen, the command that is running

	verbs Verbs
	sent  pendingSends
	paint render.Painter
	hints hinter // nil: hints stay as they are
}

// mode is what the next line means.
type mode uint8

const (
	atDoor     mode = iota // the first prompt
	atPassword             // a password for what was asked at the door
	atRepeat               // a new one, again
	atCode                 // a one-time code for it
	atWork                 // logged in: commands
	atTo                   // \send: recipient
	atText                 // \send: message
	atQuery                // \list: query
	atConfirm              // \delete: y
	atSecret               // \delete: password
	atPaste                // several lines: y
	atQuestion             // a new account with an old name, or @channel in a large room: y
	atPlan                 // what cannot be undone: y, or a name
	atField                // a field of a bot's form or menu
	atPresent              // \passwd: the present password
	atNew                  // \passwd: the new one
	atNewAgain             // \passwd: again
	busy                   // waiting for an answer; nothing is asked
)

// input is what happens to a dialogue; the set is closed.
type input interface{ isInput() }

type (
	typed    struct{ text string }
	ctrlC    struct{} // on an empty line, or while busy
	inputEnd struct{} // Ctrl+D on an empty line, or the end of a script

	// begun: there is none yet. name: who was logged in here, until another device took over.
	begun struct{ name string }
	// resumed: there was a device already.
	resumed struct{ name string }
	// policyIs answers askPolicy.
	policyIs struct {
		open, browser, mail bool
		err                 error
	}
	// enterDone answers enter, leftDone logout, deleteDone remove, workDone the rest.
	enterDone struct {
		name string
		err  error
	}
	leftDone   struct{ err error }
	deleteDone struct {
		gone bool
		err  error
	}
	workDone struct {
		acts []Action // what to print
		past *past    // or a history
		err  error
	}
	// sendSlow: a message has no answer yet. sendDone: it has.
	sendSlow struct{ id uint64 }
	sendDone struct {
		id    uint64
		reply replica.Reply
		err   error
	}
	// came is what the feed brought, missed what it had when this device came back.
	came   struct{ event event.Event }
	missed struct{ events []event.Event }
	// met answers meet. like: names that may have been meant, if there is none like that.
	met struct {
		name     string
		uid      chat.UID
		namesake int64         // see cluster.Person
		past     []event.Event // the last few messages
		notes    []string      // about who cannot read yet
		like     []string
		err      error
	}
	// feedOver: this device is not logged in any more.
	feedOver struct {
		why  string
		name string // who may log in again; empty: a new device is needed
		end  client.FeedEndedError
	}
)

func (begun) isInput()      {}
func (met) isInput()        {}
func (missed) isInput()     {}
func (typed) isInput()      {}
func (ctrlC) isInput()      {}
func (inputEnd) isInput()   {}
func (resumed) isInput()    {}
func (policyIs) isInput()   {}
func (enterDone) isInput()  {}
func (leftDone) isInput()   {}
func (deleteDone) isInput() {}
func (workDone) isInput()   {}
func (sendSlow) isInput()   {}
func (sendDone) isInput()   {}
func (came) isInput()       {}
func (feedOver) isInput()   {}

// Action is what a dialogue asks for; the set is closed.
type Action interface{ isAct() }

type (
	// say prints a line of data, or with --json the object. At a terminal hang is how far the second
	// row of a long text is indented; 0: it breaks anywhere.
	say struct {
		text   string
		object any
		hang   int
	}
	// note prints what is not data, hello what only people need.
	note  struct{ text string }
	hello struct{ text string }
	// fail says that something was refused: in the words of line mode to people at a terminal, as
	// a problem in scripts.
	fail struct {
		words   string
		problem *problem.Error
	}

	askPolicy struct{}
	enter     struct{ contact cluster.Login }
	logout    struct{}
	remove    struct{ password string }
	send      struct{ letter pendingSend }
	// meet asks who it is that plain lines shall go to from now on.
	meet struct{ name string }
	// alert tells somebody who looks elsewhere that a message came.
	alert     struct{ from, text string }
	choose    struct{ notice string } // how that is done
	showNames struct{ prefix string }
	showPast  struct {
		with  string
		limit int
	}
	showOutbox struct{}
	showStatus struct{}
	quit       struct{ exit int }
)

func (alert) isAct()      {}
func (choose) isAct()     {}
func (meet) isAct()       {}
func (say) isAct()        {}
func (note) isAct()       {}
func (hello) isAct()      {}
func (fail) isAct()       {}
func (askPolicy) isAct()  {}
func (enter) isAct()      {}
func (logout) isAct()     {}
func (remove) isAct()     {}
func (send) isAct()       {}
func (showNames) isAct()  {}
func (showPast) isAct()   {}
func (showOutbox) isAct() {}
func (showStatus) isAct() {}
func (quit) isAct()       {}

// prompt is what to ask for, without echo if secret.
func (d *Dialogue) prompt() (text string, secret bool) {
	switch d.mode {
	case atDoor:
		return askDoor, false
	case atPassword, atRepeat, atSecret:
		return askSecret, true
	case atCode:
		return render.AskCode, false
	case atPresent:
		return "Present password: ", true
	case atNew:
		return "New password: ", true
	case atNewAgain:
		return "New password again: ", true
	case atTo:
		return askTo, false
	case atText:
		return askText, false
	case atQuery:
		return askQuery, false
	case atConfirm:
		return render.AskDelete, false
	case atQuestion:
		return d.question.text + " [y/N]: ", false
	case atField:
		return d.field.Prompt, false
	case atPlan:
		return d.confirming.plan.Prompt(), false
	case atPaste:
		return d.pasted() + fmt.Sprintf("Send these %d lines as one message? [y/N]: ", 1+strings.Count(d.draft, "\n")), false
	}
	switch {
	case d.thread.root != 0:
		return fmt.Sprintf("[%s thread %d] ", d.address(d.to), d.thread.root), false
	case d.to != "":
		return "[" + d.address(d.to) + "] ", false
	}
	return "", false
}

// address is a conversation as it is typed at the beginning of a line: @alice, #ops, or @bob,cy for a group.
func (d *Dialogue) address(name string) string {
	if chat.IsRoom(name) {
		return safe.Text(name)
	}
	return "@" + safe.Text(format.WithoutMe(name, d.me))
}

// step is the only way in.
func (d *Dialogue) step(in input) []Action {
	d.paint.Me = d.me
	acts := d.take(in)
	if !format.SameName(d.thread.in, d.to) {
		d.thread = thread{}
	}
	return acts
}

func (d *Dialogue) take(in input) []Action {
	switch in := in.(type) {
	case typed:
		return d.typed(in.text)
	case ctrlC:
		return d.interrupt()
	case inputEnd:
		return []Action{quit{exit.OK}}
	case begun:
		return d.welcome(in.name)
	case resumed:
		d.mode, d.me = atWork, in.name
		return append([]Action{note{"logged in as " + safe.Text(in.name)}, hello{commands}}, d.hint(nextSteps)...)
	case policyIs:
		return d.policyIs(in)
	case enterDone:
		return d.entered(in)
	case codeWanted:
		return d.askCode(in)
	case leftDone:
		if in.err != nil {
			d.mode = atWork
			return d.failure(in.err, "")
		}
		name := d.me
		d.door()
		return []Action{say{text: render.LogoutDone, object: account(name, "logged out")}}
	case deleteDone:
		return d.deleted(in)
	case workDone:
		if d.me != "" { // it may have ended meanwhile
			d.mode = atWork
		}
		return slices.Concat(in.acts, d.pastWith(in.past), d.failure(in.err, ""))
	case sendSlow:
		var acts []Action
		for _, l := range d.sent.slow(in.id) {
			acts = append(acts, d.dated(d.now.UnixMilli(), sendLine(d.own(), l)+pendingMark, nil)...)
		}
		return acts
	case sendDone:
		return d.answered(in)
	case came:
		return d.came(in.event)
	case missed:
		return d.missed(in.events)
	case met:
		return d.met(in)
	case roomFound:
		return d.roomFound(in)
	case threadLost:
		return d.threadLost()
	case membersCounted:
		return d.membersCounted(in)
	case jobDone:
		return d.jobDone(in)
	case privateCame:
		return d.privateCame(&in.item)
	case fieldWanted:
		return d.askField(in)
	case fieldPaused:
		return d.answerField(in.text, botform.ErrPaused)
	case marksMoved:
		return d.marksMoved(in)
	case feedOver:
		return d.over(in)
	}
	panic(fmt.Sprintf("parley: no such input: %T", in))
}

// door goes back to the first prompt.
func (d *Dialogue) door() {
	d.userGroups.forget()
	*d = Dialogue{verbs: d.verbs, open: d.open, browser: d.browser, sent: d.sent, paint: d.paint, hints: d.hints, terminal: d.terminal,
		mail: d.mail, now: d.now, day: d.day, talks: d.talks, userGroups: d.userGroups, botCommands: d.botCommands}
}

func (d *Dialogue) over(in feedOver) []Action {
	unsaid, was := d.unsaid(d.draftTo, d.draft), d.me
	d.door()
	again := ""
	if in.name != "" {
		again = "; 2|" + safe.Text(in.name) + "! takes it back"
	}
	unsaid = append(unsaid, note{safe.Text(in.why) + again})
	if in.name == "" && in.end.By != "" {
		return append(unsaid, d.hint("type 2|%s to sign in again", safe.Text(was))...)
	}
	if in.end.Why == replica.DeviceClosed {
		return append(unsaid, d.hint("the account may have been suspended or its password changed; type 2|%s to sign in again", safe.Text(was))...)
	}
	return unsaid
}

// failure says what went wrong: in the words given, or in those of the problem.
func (d *Dialogue) failure(err error, words string) []Action {
	if err == nil {
		return nil
	}
	p := problem.From(err)
	return append([]Action{fail{words, p}}, d.remedy(p)...)
}

// Invalid refuses a line. hint is for people: what to type instead.
func (d *Dialogue) Invalid(line, hint string) []Action {
	if d.fullScreen {
		return []Action{fail{d.withSlashes(hint), problem.Usage("%q is not a command", line)}}
	}
	p := &problem.Error{Exit: exit.Usage, Text: strconv.Quote(line) + " is not a command", Hint: "parley help line-mode"}
	if bad := textinput.Check("the line", line); bad != nil {
		p.Text = bad.Text
		p.Hint = bad.Hint
	}
	return append([]Action{fail{invalidCommand, p}}, d.hint("%s", hint)...)
}

// interrupt is Ctrl+C: it logs out, as the original promised; where there is nothing to log out of,
// or a logout is under way, it quits.
func (d *Dialogue) interrupt() []Action {
	if (d.mode == atCode && d.me != "") || (d.mode == atQuestion && d.question.changes) {
		return d.cancelChange()
	}
	switch d.mode {
	case atDoor, atPassword, atRepeat, atCode, busy:
		return []Action{quit{exit.Interrupted}}
	case atPaste:
		return d.keepPaste()
	case atQuestion:
		return d.answerQuestion("")
	case atPlan:
		return d.answerPlan("")
	case atField:
		return d.answerField("", botform.ErrPaused)
	case atPresent, atNew, atNewAgain:
		return d.unchanged("interrupted")
	}
	d.mode = busy
	return []Action{logout{}}
}

func (d *Dialogue) typed(line string) []Action {
	switch d.mode {
	case atDoor:
		return d.atDoor(line)
	case atPassword, atRepeat:
		return d.atPassword(line)
	case atCode:
		return d.atCode(line)
	case atTo:
		d.mode, d.draftTo = atText, strings.TrimSpace(line)
	case atText:
		d.mode = atWork
		return d.writeOnce(d.draftTo, line)
	case atQuestion:
		return d.answerQuestion(line)
	case atPlan:
		return d.answerPlan(line)
	case atField:
		return d.answerField(line, nil)
	case atQuery:
		return d.work(showNames{strings.TrimSpace(line)})
	case atConfirm:
		return d.confirmed(line)
	case atSecret:
		d.deletesWith = line
		return d.work(remove{line})
	case atPresent, atNew, atNewAgain:
		return d.changing(line)
	case atPaste:
		if line != "y" {
			return d.keepPaste()
		}
		d.mode = atWork
		return d.post(d.draftTo, d.draft)
	case atWork:
		return d.command(line)
	}
	return nil
}

// keepPaste answers the question about several lines with no.
func (d *Dialogue) keepPaste() []Action {
	d.mode, d.draft = atWork, ""
	return []Action{note{"not sent"}}
}

// work asks for something that must be done before the next line.
func (d *Dialogue) work(a Action) []Action {
	d.mode = busy
	return []Action{a}
}

// confirmed is the answer to whether the account shall go.
func (d *Dialogue) confirmed(line string) []Action {
	if line != "y" {
		d.mode = atWork
		return []Action{say{text: notDeleted}}
	}
	return d.withPassword(atSecret)
}

func (d *Dialogue) deleted(in deleteDone) []Action {
	password := d.deletesWith
	d.deletesWith = ""
	if password != "" && problem.HasCode(in.err, string(chat.ProofNeeded)) {
		return d.prove(password, cluster.Proof{}, func(d *Dialogue) []Action { return d.work(remove{password}) })
	}
	if in.err != nil {
		d.mode = atWork
		return d.failure(in.err, "")
	}
	text, state := render.AccountDeleted, "deleted"
	if in.gone {
		text, state = render.NoUser, "gone"
	} else if d.erases {
		text, state = render.AccountErased, "erased"
	}
	object := account(d.me, state)
	d.door()
	return []Action{say{text: text, object: object}}
}

// account is what --json says of one's own account.
func account(name, state string) render.AccountJSON {
	return render.AccountJSON{V: 1, T: "account", Name: name, State: state}
}
