package editor

import (
	"strings"
	"unicode"
)

// Field is a text input with readline's editing actions, for programs that handle key input and drawing themselves.
type Field struct {
	line    lineBuffer
	earlier []lineBuffer // newest last
	// lastEdit is the kind of the previous edit. Consecutive edits of one kind are undone together, and consecutive
	// cuts are pasted back together.
	last change
}

type change uint8

const (
	otherChange change = iota
	typing
	cutting
)

const mostUndone = 100

// Text returns the field's content.
func (f *Field) Text() string { return f.line.text }

// Pos returns the cursor position as a byte offset.
func (f *Field) Pos() int { return f.line.pos }

// MoveTo moves the cursor to pos. If pos is inside a character, the cursor goes after that character.
func (f *Field) MoveTo(pos int) { f.edit(otherChange, func() { f.line.moveTo(pos) }) }

// Set replaces the text, moves the cursor to the end and clears the undo history.
func (f *Field) Set(text string) {
	f.line.set(text)
	f.earlier = nil
	f.last = otherChange
}

// Clear empties the field. The "put-back" action restores the text.
func (f *Field) Clear() { f.edit(otherChange, func() { f.line.remove(0, len(f.line.text)) }) }

// Insert inserts text at the cursor.
func (f *Field) Insert(text string) { f.edit(typing, func() { f.line.insert(text) }) }

// Replace replaces the range between from and the cursor with text.
func (f *Field) Replace(from int, text string) {
	f.edit(otherChange, func() {
		f.line.text = f.line.text[:from] + text + f.line.text[f.line.pos:]
		f.line.moveTo(from + len(text))
	})
}

// fieldActions maps action names to the line mode actions that implement them.
var fieldActions = map[string]action{
	"left": keyLeft, "right": keyRight, "line-start": keyHome, "line-end": keyEnd,
	"erase": keyErase, "delete": keyDelete, "put-back": keyPutBack,
}

// Do performs the named editing action.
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

// cutTo cuts the text between the cursor and pos.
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

// isWordSeparator reports whether r separates words. Only ASCII symbols count, so that emoji are never split.
func betweenWords(r rune) bool {
	return unicode.IsSpace(r) || unicode.IsPunct(r) || (r <= unicode.MaxASCII && unicode.IsSymbol(r))
}

func inWord(r rune) bool { return !betweenWords(r) }
