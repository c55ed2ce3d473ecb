package linemode

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"parley/core/chat"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/format"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/safe"
	"parley/internal/terminal/textinput"
)

// command takes a line of somebody who is logged in.
func (d *Dialogue) command(line string) []Action {
	d.draftIn = thread{}
	line = withASCIIPrefix(line)
	switch {
	case line == "" && (d.to != "" || d.terminal):
		return nil
	case strings.HasPrefix(line, `\\`), strings.HasPrefix(line, `//`):
		return d.plain(line[1:])
	case strings.HasPrefix(line, `\`), strings.HasPrefix(line, `/`):
		word, rest := CutWord(line[1:])
		return d.backslash(Call{word, rest, line})
	case strings.HasPrefix(line, "@") && d.mustFetchUserGroups(line):
		return d.work(runJob{d.userGroups.fetch, func(d *Dialogue) []Action { return d.atOrMention(line) }})
	case strings.HasPrefix(line, "@"):
		return d.atOrMention(line)
	case strings.HasPrefix(line, "#"):
		return d.hash(line)
	}
	return d.plain(line)
}

// withASCIIPrefix replaces a leading full-width ＠ or ＃, which East Asian input methods produce, so that the line is
// recognised as an address.
func withASCIIPrefix(line string) string {
	if rest, found := strings.CutPrefix(line, "＠"); found {
		return "@" + rest
	}
	if rest, found := strings.CutPrefix(line, "＃"); found {
		return "#" + rest
	}
	return line
}

// callsMembers reports whether a line starts with a mention of many members, and is therefore text for the current
// conversation.
func (d *Dialogue) callsMembers(line string) bool {
	word, _ := CutWord(line)
	if format.IsMassMention(word) {
		return true
	}
	word, at := strings.CutPrefix(strings.ToLower(strings.TrimRight(word, ",:;!?")), "@")
	bare := strings.TrimRight(word, ",:;.!?") // a name may end in a full stop, and so may a sentence
	isUserGroup := d.userGroups.has(bare) || d.userGroups.has(word)
	return at && format.HasMembers(d.to) && isUserGroup
}

// CutWord splits off the first word. What follows the space after it is kept byte for byte.
func CutWord(s string) (word, rest string) {
	word, rest, _ = strings.Cut(s, " ")
	if i := strings.IndexByte(word, '\n'); i >= 0 {
		word, rest = s[:i], s[i+1:]
	}
	return word, rest
}

func (d *Dialogue) backslash(c Call) []Action {
	d.lastCall = c
	switch v := d.verbs.find(c.Verb); {
	case strings.Contains(c.Line, "\n") && !v.Multiline:
		return d.Invalid(c.Line, "several lines need a recipient: type @NAME, then paste")
	case v.Do != nil:
		return v.Do(d, c)
	}
	return d.botCommandOrUnknown(c)
}

// rejectCommand reports a command that doesn't exist.
func (d *Dialogue) rejectCommand(c Call) []Action {
	// The command may be a mistyped \join or another program's /dm, so the next lines may be for what it names.
	meant, _ := CutWord(strings.TrimSpace(c.Rest))
	switches := slices.Contains([]string{"dm", "msg", "query", "j"}, c.Verb)
	if strings.IndexAny(meant, "#@") == 0 || (switches && meant != "") {
		d.Deselect(format.Bare(meant))
	}
	return d.unknownCommand(c.Verb, c.Line)
}

// whole is the conversation that a word names. A group gets the name that its messages have.
func (d *Dialogue) whole(word string) string { return format.WholeGroup(format.Bare(word), d.me) }

// at is @NAME or @NAME,NAME: from now on plain lines go there. @ alone ends it. So does a name that cannot be: what is
// typed next is not meant for whom one wrote to before.
func (d *Dialogue) at(line string) []Action {
	d.gone, d.thread = "", thread{}
	to, text := CutWord(line)
	to = d.whole(to)
	known := to == "" || format.SameName(to, d.to) && d.toUID != 0
	if !known {
		d.toUID = 0
	}
	switch {
	case format.IsClosedGroup(to):
		d.to = ""
		return append(d.failure(problem.ClosedGroup(to).Local(), ""), d.unsaid(to, text)...)
	case to != "" && !format.ValidName(to) && !format.ValidGroup(to):
		d.to = ""
		return d.Invalid(line, "@NAME TEXT writes to NAME. "+nameRule)
	case d.terminal && !known:
		d.Deselect(to)
		d.draftTo, d.draft = to, text
		return d.work(meet{to})
	}
	d.to = to
	if text == "" {
		return nil
	}
	return d.plain(text)
}

// met goes on with @NAME or \send, when it is known who that is. If no server can say so now, the message waits
// for one.
func (d *Dialogue) met(in met) []Action {
	text, once := d.draft, d.once
	d.draft, d.once = "", false
	var p *problem.Error
	switch errors.As(in.err, &p); {
	case d.me == "": // logged out meanwhile
		return nil
	case chat.IsGroup(in.name) && problem.HasCode(in.err, "E_NO_SUCH_USER", "E_BAD_GROUP"):
		d.mode = atWork
		return append(d.failure(in.err, ""), d.unsaid(in.name, text)...)
	case p != nil && p.Code == "E_NO_SUCH_USER":
		d.mode = atWork
		hint := problem.DidYouMean("@", in.like, `\list shows all users`)
		if d.userGroups.has(in.name) {
			hint = fmt.Sprintf("it is a user group, which #ROOM @%s TEXT mentions in a room", in.name)
		}
		return slices.Concat(d.failure(in.err, noRecipient), d.unsaid(in.name, text), d.hint("no user named %s: %s", in.name, hint))
	}
	d.mode = atWork
	meant := cluster.Person{Name: in.name, UID: in.uid, Namesake: in.namesake}
	var notes []Action
	for _, line := range in.notes {
		notes = append(notes, note{line})
	}
	return append(notes, d.confirmPerson(meant, question{text: "Write to the new account?", yes: func(d *Dialogue) []Action {
		if once {
			d.draftFor = meant
			return d.write(in.name, text)
		}
		d.gone = ""
		if d.to, d.toUID = in.name, in.uid; text == "" {
			return d.recall(in.past)
		}
		return d.write(d.to, text)
	}, no: func(d *Dialogue) []Action { return d.unsaid(in.name, text) }})...)
}

// unsaid repeats a text that was taken off the screen and goes nowhere.
func (d *Dialogue) unsaid(to, text string) []Action {
	if text == "" {
		return nil
	}
	return []Action{note{"not sent to " + safe.Text(to) + ": " + safe.Text(text)}}
}

// plain is text; the recipient is never guessed.
func (d *Dialogue) plain(text string) []Action {
	switch {
	case d.to != "":
		d.draftIn = d.thread
		return d.write(d.to, text)
	case d.gone != "":
		return append(d.unsaid(d.gone, text), d.hint("choose a recipient first: @NAME or #ROOM")...)
	}
	return d.toWhom(text)
}

// write sends a text, if it is one. Several lines were pasted: perhaps not on purpose.
func (d *Dialogue) write(to, text string) []Action {
	switch {
	case to == "" || text == "":
		return d.failure(problem.Refusal(0, "E_EMPTY", problem.Details{}).Local(), needBoth)
	case strings.Contains(text, "\n"):
		d.mode, d.draft, d.draftTo = atPaste, text, to
		return nil
	}
	return d.post(to, text)
}

func (d *Dialogue) post(to, text string) []Action {
	meant, l := d.draftFor, d.draftIn.place(pendingSend{to: to, body: text}, chat.InThread)
	d.draft, d.draftFor, d.draftIn = "", cluster.Person{}, thread{}
	switch p := textinput.CheckBody(text); {
	case p != nil:
		return d.failure(p, "")
	case format.IsClosedGroup(to):
		return d.failure(problem.ClosedGroup(to).Local(), "")
	case !format.ValidConversation(to):
		return d.failure(problem.Refusal(0, "E_NO_SUCH_USER", problem.Details{Name: to}).Local(), noRecipient)
	case format.SameName(to, d.to):
		l.uid = d.toUID
	case format.SameName(to, meant.Name):
		l.uid = meant.UID
	}
	return d.submit(l)
}
