package main

import (
	"errors"
	"slices"
	"strings"

	"parley/core/chat"
)

// command takes a line of somebody who is logged in.
func (d *dialogue) command(line string) []act {
	switch {
	case line == "" && (d.to != "" || d.terminal):
		return nil
	case strings.HasPrefix(line, `\\`), strings.HasPrefix(line, `//`):
		return d.plain(line[1:])
	case strings.HasPrefix(line, `\`), strings.HasPrefix(line, `/`):
		word, rest := cutWord(line[1:])
		return d.backslash(verbCall{word, rest, line})
	case strings.HasPrefix(line, "@"):
		return append(d.notAMention(line), d.at(line)...)
	case chat.IsRoom(line):
		return d.hash(line)
	}
	return d.plain(line)
}

// cutWord splits off the first word. What follows the space after it is kept byte for byte.
func cutWord(s string) (word, rest string) {
	word, rest, _ = strings.Cut(s, " ")
	if i := strings.IndexByte(word, '\n'); i >= 0 {
		word, rest = s[:i], s[i+1:]
	}
	return word, rest
}

func (d *dialogue) backslash(c verbCall) []act {
	switch v := d.verbs.find(c.verb); {
	case strings.Contains(c.line, "\n") && !v.multiline:
		return d.invalid(c.line, "several lines need a recipient: type @NAME, then paste")
	case v.do != nil:
		return v.do(d, c)
	}
	return d.unknownCommand(c.verb, c.line)
}

// at is @NAME: from now on plain lines go there. @ alone ends it. So does a name that cannot be: what is
// typed next is not meant for whom one wrote to before.
func (d *dialogue) at(line string) []act {
	d.gone = ""
	to, text := cutWord(line[1:])
	known := to == "" || sameName(to, d.to) && d.toUID != 0
	if !known {
		d.toUID = 0
	}
	switch {
	case to != "" && !goodName(to):
		d.to = ""
		return d.invalid(line, "@NAME TEXT writes to NAME. "+nameRule)
	case d.terminal && !known:
		d.to, d.draftTo, d.draft = "", to, text
		return d.work(meet{to})
	}
	d.to = to
	if text == "" {
		return nil
	}
	return d.plain(text)
}

// met goes on with @NAME, when it is known who that is. If no server can say so now, the message waits
// for one.
func (d *dialogue) met(in met) []act {
	text := d.draft
	d.draft = ""
	var p *problem
	switch errors.As(in.err, &p); {
	case d.me == "": // logged out meanwhile
		return nil
	case p != nil && p.code == "E_NO_SUCH_USER":
		d.mode = atWork
		hint := didYouMean("@", in.like, `\list shows who is here`)
		return slices.Concat(d.failure(in.err, noRecipient), d.unsaid(in.name, text), d.hint("there is no %s: %s", in.name, hint))
	}
	d.mode, d.to, d.toUID = atWork, in.name, in.uid
	if text == "" {
		return d.recall(in.past)
	}
	return d.write(d.to, text)
}

// unsaid repeats a text that was taken off the screen and goes nowhere.
func (d *dialogue) unsaid(to, text string) []act {
	if text == "" {
		return nil
	}
	return []act{note{"not sent to " + safe(to) + ": " + safe(text)}}
}

// plain is text; the recipient is never guessed.
func (d *dialogue) plain(text string) []act {
	switch {
	case d.to != "":
		return d.write(d.to, text)
	case d.gone != "":
		acts := d.unsaid(d.gone, text)
		d.gone = ""
		return append(acts, d.hint("@NAME says who gets what you type")...)
	}
	return d.toWhom(text)
}

// write sends a text, if it is one. Several lines were pasted: perhaps not on purpose.
func (d *dialogue) write(to, text string) []act {
	switch {
	case to == "" || text == "":
		return d.failure(refusal(0, "E_EMPTY", details{}).local(), needBoth)
	case strings.Contains(text, "\n"):
		d.mode, d.draft, d.draftTo = atPaste, text, to
		return nil
	}
	return d.post(to, text)
}

func (d *dialogue) post(to, text string) []act {
	d.draft = ""
	switch p := checkBody(text); {
	case p != nil:
		return d.failure(p, "")
	case !goodName(strings.TrimPrefix(to, "#")):
		return d.failure(refusal(0, "E_NO_SUCH_USER", details{name: to}).local(), noRecipient)
	case sameName(to, d.to):
		return []act{send{d.sent.beginFor(d.toUID, to, text)}}
	}
	return []act{send{d.sent.begin(to, text)}}
}
