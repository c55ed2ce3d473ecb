package editor

import (
	"strings"
	"unicode"
)

// Field is a text input with readline's editing actions, for programs that handle key input and drawing themselves.
type Field struct {
	line      lineBuffer
	undoStack []lineBuffer // newest last
	// lastEdit is the kind of the previous edit. Consecutive edits of one kind are undone together, and consecutive
	// cuts are pasted back together.
	lastEdit editKind
}

type editKind uint8

const (
	otherEdit editKind = iota
	typing
	cutting
)

const maxUndo = 100

// Text returns the field's content.
func (f *Field) Text() string { return f.line.text }

// Pos returns the cursor position as a byte offset.
func (f *Field) Pos() int { return f.line.pos }

// MoveTo moves the cursor to pos. If pos is inside a character, the cursor goes after that character.
func (f *Field) MoveTo(pos int) { f.edit(otherEdit, func() { f.line.moveTo(pos) }) }

// Set replaces the text, moves the cursor to the end and clears the undo history.
func (f *Field) Set(text string) {
	f.line.set(text)
	f.undoStack = nil
	f.lastEdit = otherEdit
}

// Clear empties the field. The "put-back" action restores the text.
func (f *Field) Clear() { f.edit(otherEdit, func() { f.line.remove(0, len(f.line.text)) }) }

// Insert inserts text at the cursor.
func (f *Field) Insert(text string) { f.edit(typing, func() { f.line.insert(text) }) }

// Replace replaces the range between from and the cursor with text.
func (f *Field) Replace(from int, text string) {
	f.edit(otherEdit, func() {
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
		f.edit(otherEdit, func() { f.line.do(fieldActions[name]) })
	}
}

func (f *Field) edit(kind editKind, do func()) {
	before := f.line
	continues := kind != otherEdit && kind == f.lastEdit
	do()
	if f.line.text == before.text {
		f.lastEdit = otherEdit
		return
	}
	if !continues {
		f.undoStack = append(f.undoStack[max(0, len(f.undoStack)+1-maxUndo):], before)
	}
	f.lastEdit = kind
}

func (f *Field) undo() {
	if n := len(f.undoStack); n > 0 {
		f.line.text = f.undoStack[n-1].text
		f.line.pos = f.undoStack[n-1].pos
		f.undoStack = f.undoStack[:n-1]
		f.lastEdit = otherEdit
	}
}

// cutTo cuts the text between the cursor and pos.
func (f *Field) cutTo(pos int) {
	l := &f.line
	run := ""
	if f.lastEdit == cutting {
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
	text := strings.TrimRightFunc(f.Text()[:f.Pos()], isWordSeparator)
	return len(strings.TrimRightFunc(text, isWordRune))
}

func (f *Field) wordEnd() int {
	text := strings.TrimLeftFunc(f.Text()[f.Pos():], isWordSeparator)
	return len(f.Text()) - len(strings.TrimLeftFunc(text, isWordRune))
}

// isWordSeparator reports whether r separates words. Only ASCII symbols count, so that emoji are never split.
func isWordSeparator(r rune) bool {
	return unicode.IsSpace(r) || unicode.IsPunct(r) || (r <= unicode.MaxASCII && unicode.IsSymbol(r))
}

func isWordRune(r rune) bool { return !isWordSeparator(r) }
