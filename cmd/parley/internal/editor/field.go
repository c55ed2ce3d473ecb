package editor

import (
	"strings"
	"unicode"
)

// Field is a text with the editing actions of readline, for a program that reads keys and draws by itself.
type Field struct {
	line    lineBuffer
	earlier []lineBuffer // what undo goes back to, the newest last
	last    change       // a run of one kind is undone as a whole, and a run of cuts is put back as a whole
}

type change uint8

const (
	otherChange change = iota
	typing
	cutting
)

const mostUndone = 100

// Text is what the field holds.
func (f *Field) Text() string { return f.line.text }

// Pos is where the cursor is, in bytes.
func (f *Field) Pos() int { return f.line.pos }

// MoveTo puts the cursor at pos, or behind the character that pos is in.
func (f *Field) MoveTo(pos int) { f.edit(otherChange, func() { f.line.moveTo(pos) }) }

// Set replaces the text, and puts the cursor at its end. That cannot be undone.
func (f *Field) Set(text string) {
	f.line.set(text)
	f.earlier = nil
	f.last = otherChange
}

// Clear empties the field. The action put-back brings the text back.
func (f *Field) Clear() { f.edit(otherChange, func() { f.line.remove(0, len(f.line.text)) }) }

// Insert adds a text at the cursor.
func (f *Field) Insert(text string) { f.edit(typing, func() { f.line.insert(text) }) }

// Replace puts a text in the place of what stands between from and the cursor.
func (f *Field) Replace(from int, text string) {
	f.edit(otherChange, func() {
		f.line.text = f.line.text[:from] + text + f.line.text[f.line.pos:]
		f.line.moveTo(from + len(text))
	})
}

// fieldActions do the same as in line mode.
var fieldActions = map[string]action{
	"left": keyLeft, "right": keyRight, "line-start": keyHome, "line-end": keyEnd,
	"erase": keyErase, "delete": keyDelete, "put-back": keyPutBack,
}

// Do does the editing action of that name.
func (f *Field) Do(name string) {
	switch name {
	case "word-left":
		f.MoveTo(f.wordBegin())
	case "word-right":
		f.MoveTo(f.wordEnd())
	case "cut-to-space":
		f.cutTo(f.line.wordBefore())
	case "cut-word":
		f.cutTo(f.wordBegin())
	case "cut-next-word":
		f.cutTo(f.wordEnd())
	case "cut-to-start":
		f.cutTo(0)
	case "undo":
		f.undo()
	default:
		f.edit(otherChange, func() { f.line.do(fieldActions[name]) })
	}
}

func (f *Field) edit(kind change, do func()) {
	before := f.line
	continues := kind != otherChange && kind == f.last
	do()
	if f.line.text == before.text {
		f.last = otherChange
		return
	}
	if !continues {
		f.earlier = append(f.earlier[max(0, len(f.earlier)+1-mostUndone):], before)
	}
	f.last = kind
}

func (f *Field) undo() {
	if n := len(f.earlier); n > 0 {
		f.line.text = f.earlier[n-1].text
		f.line.pos = f.earlier[n-1].pos
		f.earlier = f.earlier[:n-1]
		f.last = otherChange
	}
}

// cutTo cuts what is between the cursor and pos.
func (f *Field) cutTo(pos int) {
	l := &f.line
	run := ""
	if f.last == cutting {
		run = l.cut
	}
	f.edit(cutting, func() {
		if pos < l.pos {
			l.cut = l.delete(pos, l.pos) + run
		} else if pos > l.pos {
			l.cut = run + l.delete(l.pos, pos)
		}
	})
}

func (f *Field) wordBegin() int {
	text := strings.TrimRightFunc(f.Text()[:f.Pos()], betweenWords)
	return len(strings.TrimRightFunc(text, inWord))
}

func (f *Field) wordEnd() int {
	text := strings.TrimLeftFunc(f.Text()[f.Pos():], betweenWords)
	return len(f.Text()) - len(strings.TrimLeftFunc(text, inWord))
}

// betweenWords counts only the symbols of ASCII, so no emoji is split.
func betweenWords(r rune) bool {
	return unicode.IsSpace(r) || unicode.IsPunct(r) || (r <= unicode.MaxASCII && unicode.IsSymbol(r))
}

func inWord(r rune) bool { return !betweenWords(r) }
