package main

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"parley/core/chat"
	"parley/core/replica"
)

// dialogue is line mode without its terminal: a machine that is told what was typed and what came
// of it, and says what to print and what to do. Prompt says what to ask for next; while busy, nothing
// is asked.
type dialogue struct {
	mode   mode
	me     string   // who is logged in
	to     string   // where plain lines go; empty: nowhere
	toUID  chat.UID // the account that is meant by it, so that a later one of that name gets nothing; 0: not known
	heard  string   // who wrote last
	absent string   // who was said to be away
	gone   string   // instead of to: who turned out not to exist, while a line for them may be half typed

	entering contact // what is being typed at the door
	open     *bool   // whether the cluster goes without passwords; nil: not known yet
	secretAt mode    // which password is asked for, if it has them
	old, new string  // \passwd
	draft    string  // what is to be sent, while something is asked about it
	draftTo  string

	// terminal: somebody reads along, and gets times, counts and hints. Without it all texts are those
	// of the released version, which scripts may compare.
	terminal bool
	now      time.Time // of this step; the shell sets it
	day      string    // of the last message on the screen
	talks    map[[2]uint64]recalled
	rooms    map[string]bool // that were on the screen, in lower case

	seen readMarks // shown, and not marked as read yet; the shell takes them
	told []uint64  // positions of the commands whose results jobs have shown

	verbs lineVerbs
	sent  letters
	paint painter
}

// mode is what the next line means.
type mode uint8

const (
	atDoor     mode = iota // the first prompt
	atPassword             // a password for what was asked at the door
	atRepeat               // a new one, again
	atWork                 // logged in: commands
	atTo                   // \send: recipient
	atText                 // \send: message
	atQuery                // \list: query
	atConfirm              // \delete: y
	atSecret               // \delete: password
	atPaste                // several lines: y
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
		open bool
		err  error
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
		acts []act // what to print
		past *past // or a history
		err  error
	}
	// letterSlow: a message has no answer yet. letterDone: it has.
	letterSlow struct{ id uint64 }
	letterDone struct {
		id    uint64
		reply replica.Reply
		err   error
	}
	// came is what the feed brought, missed what it had when this device came back.
	came   struct{ event event }
	missed struct{ events []event }
	// met answers meet. like: names that may have been meant, if there is none like that.
	met struct {
		name string
		uid  chat.UID
		past []event // the last few messages
		like []string
		err  error
	}
	// feedOver: this device is not logged in any more.
	feedOver struct {
		why  string
		name string // who may log in again; empty: a new device is needed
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
func (letterSlow) isInput() {}
func (letterDone) isInput() {}
func (came) isInput()       {}
func (feedOver) isInput()   {}

// act is what a dialogue asks for; the set is closed.
type act interface{ isAct() }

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
		problem *problem
	}

	askPolicy struct{}
	enter     struct{ contact contact }
	logout    struct{}
	remove    struct{ password string }
	change    struct{ old, new string } // the password
	send      struct{ letter letter }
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
func (change) isAct()     {}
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
func (d *dialogue) prompt() (text string, secret bool) {
	switch d.mode {
	case atDoor:
		return askDoor, false
	case atPassword, atRepeat, atSecret:
		return askSecret, true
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
		return askDelete, false
	case atPaste:
		return d.pasted() + fmt.Sprintf("Send these %d lines as one message? [y]: ", 1+strings.Count(d.draft, "\n")), false
	}
	if d.to != "" {
		return "[" + safe(address(d.to)) + "] ", false
	}
	return "", false
}

// step is the only way in.
func (d *dialogue) step(in input) []act {
	switch in := in.(type) {
	case typed:
		return d.typed(in.text)
	case ctrlC:
		return d.interrupt()
	case inputEnd:
		return []act{quit{exitOK}}
	case begun:
		return d.welcome(in.name)
	case resumed:
		d.mode, d.me = atWork, in.name
		return append([]act{note{"logged in as " + safe(in.name)}, hello{commands}}, d.hint(nextSteps)...)
	case policyIs:
		return d.policyIs(in)
	case enterDone:
		return d.entered(in)
	case leftDone:
		if in.err != nil {
			d.mode = atWork
			return d.failure(in.err, "")
		}
		name := d.me
		d.door()
		return []act{say{text: logoutDone, object: account(name, "logged out")}}
	case deleteDone:
		return d.deleted(in)
	case workDone:
		if d.me != "" { // it may have ended meanwhile
			d.mode = atWork
		}
		return slices.Concat(in.acts, d.pastWith(in.past), d.failure(in.err, ""))
	case letterSlow:
		var acts []act
		for _, l := range d.sent.slow(in.id) {
			acts = append(acts, d.dated(d.now.UnixMilli(), paintLetter(d.own(), l)+pendingMark, nil)...)
		}
		return acts
	case letterDone:
		return d.answered(in)
	case came:
		return d.came(in.event)
	case missed:
		return d.missed(in.events)
	case met:
		return d.met(in)
	case roomFound:
		return d.roomFound(in)
	case jobDone:
		return d.jobDone(in)
	case feedOver:
		return d.over(in)
	}
	panic(fmt.Sprintf("parley: no such input: %T", in))
}

// door goes back to the first prompt.
func (d *dialogue) door() {
	*d = dialogue{verbs: d.verbs, open: d.open, sent: d.sent, paint: d.paint, terminal: d.terminal, now: d.now, day: d.day, talks: d.talks}
}

func (d *dialogue) over(in feedOver) []act {
	unsaid := d.unsaid(d.draftTo, d.draft)
	d.door()
	again := ""
	if in.name != "" {
		again = "; 2|" + safe(in.name) + "! takes it back"
	}
	return append(unsaid, note{safe(in.why) + again})
}

// failure says what went wrong: in the words given, or in those of the problem.
func (d *dialogue) failure(err error, words string) []act {
	if err == nil {
		return nil
	}
	p := asProblem(err)
	return append([]act{fail{words, p}}, d.remedy(p)...)
}

// invalid refuses a line. hint is for people: what to type instead.
func (d *dialogue) invalid(line, hint string) []act {
	return append([]act{fail{invalidCommand, &problem{exit: exitUsage, text: strconv.Quote(line) + " is not a command",
		hint: "parley help line-mode"}}}, d.hint("%s", hint)...)
}

// interrupt is Ctrl+C: it logs out, as the original promised; where there is nothing to log out of,
// or a logout is under way, it quits.
func (d *dialogue) interrupt() []act {
	switch d.mode {
	case atDoor, atPassword, atRepeat, busy:
		return []act{quit{exitInterrupted}}
	case atPaste:
		return d.keepPaste()
	case atPresent, atNew, atNewAgain:
		return d.unchanged("interrupted")
	}
	d.mode = busy
	return []act{logout{}}
}

func (d *dialogue) typed(line string) []act {
	switch d.mode {
	case atDoor:
		return d.atDoor(line)
	case atPassword, atRepeat:
		return d.atPassword(line)
	case atTo:
		d.mode, d.draftTo = atText, strings.TrimPrefix(strings.TrimSpace(line), "@")
	case atText:
		d.mode = atWork
		return d.write(d.draftTo, line)
	case atQuery:
		return d.work(showNames{strings.TrimSpace(line)})
	case atConfirm:
		return d.confirmed(line)
	case atSecret:
		d.mode = busy
		return []act{remove{line}}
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
func (d *dialogue) keepPaste() []act {
	d.mode, d.draft = atWork, ""
	return []act{note{"not sent"}}
}

// work asks for something that must be done before the next line.
func (d *dialogue) work(a act) []act {
	d.mode = busy
	return []act{a}
}

// confirmed is the answer to whether the account shall go.
func (d *dialogue) confirmed(line string) []act {
	if line != "y" {
		d.mode = atWork
		return []act{say{text: notDeleted}}
	}
	return d.withPassword(atSecret)
}

func (d *dialogue) deleted(in deleteDone) []act {
	if in.err != nil {
		d.mode = atWork
		return d.failure(in.err, "")
	}
	text, state := accountDeleted, "deleted"
	if in.gone {
		text, state = noUser, "gone"
	}
	object := account(d.me, state)
	d.door()
	return []act{say{text: text, object: object}}
}

// account is what --json says of one's own account.
func account(name, state string) jsonAccount {
	return jsonAccount{V: 1, T: "account", Name: name, State: state}
}
