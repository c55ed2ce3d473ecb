package editor

import (
	"strings"
	"unicode"
)

// lineBuffer is the line being edited. The cursor moves by user-perceived characters, which may consist of several
// runes.
type lineBuffer struct {
	text string
	pos  int    // cursor position as a byte offset
	cut  string // the most recently cut text, for Ctrl+Y
}

// set replaces the text, and puts the cursor at its end.
func (e *lineBuffer) set(text string) {
	e.text = text
	e.pos = len(text)
}

func (e *lineBuffer) insert(text string) {
	e.text = e.text[:e.pos] + text + e.text[e.pos:]
	e.moveTo(e.pos + len(text))
}

// moveTo moves the cursor to pos. If pos is inside a character, the cursor goes after that character.
func (e *lineBuffer) moveTo(pos int) {
	e.pos = 0
	for e.pos < pos {
		e.pos = characterEnd(e.text, e.pos)
	}
}

// before returns the start of the character before the cursor, and after returns the end of the character after it.
func (e *lineBuffer) before() int {
	before := 0
	for next := 0; next < e.pos; next = characterEnd(e.text, next) {
		before = next
	}
	return before
}

func (e *lineBuffer) after() int { return characterEnd(e.text, e.pos) }

// wordBefore returns the start of the word before the cursor, and wordAfter returns the end of the next word.
func (e *lineBuffer) wordBefore() int {
	text := strings.TrimRightFunc(e.text[:e.pos], unicode.IsSpace)
	return len(strings.TrimRightFunc(text, notSpace))
}

func (e *lineBuffer) wordAfter() int {
	text := strings.TrimLeftFunc(e.text[e.pos:], unicode.IsSpace)
	return len(e.text) - len(strings.TrimLeftFunc(text, notSpace))
}

func notSpace(r rune) bool { return !unicode.IsSpace(r) }

// delete removes and returns text[from:to], and moves the cursor to from.
func (e *lineBuffer) delete(from, to int) (was string) {
	was = e.text[from:to]
	e.text = e.text[:from] + e.text[to:]
	e.moveTo(from)
	return was
}

// remove deletes text[from:to] and saves it for Ctrl+Y.
func (e *lineBuffer) remove(from, to int) {
	if from < to {
		e.cut = e.delete(from, to)
	}
}

// transpose swaps the characters on either side of the cursor, or the last two if the cursor is at the end.
func (e *lineBuffer) transpose() {
	if e.pos == len(e.text) {
		e.pos = e.before()
	}
	if e.pos == 0 {
		return
	}
	end := e.after()
	left := e.delete(e.before(), e.pos)
	e.pos = end - len(left)
	e.insert(left)
}

// do applies an editing action to the line. It returns false if the action is not an editing action.
func (e *lineBuffer) do(does action) bool {
	switch does {
	case keyLeft:
		e.pos = e.before()
	case keyRight:
		e.pos = e.after()
	case keyWordLeft:
		e.pos = e.wordBefore()
	case keyWordRight:
		e.pos = e.wordAfter()
	case keyHome:
		e.pos = 0
	case keyEnd:
		e.pos = len(e.text)
	case keyErase:
		e.delete(e.before(), e.pos)
	case keyDelete, keyEndInput:
		e.delete(e.pos, e.after())
	case keyCutWord:
		e.remove(e.wordBefore(), e.pos)
	case keyCutNextWord:
		e.remove(e.pos, e.wordAfter())
	case keyCutToHome:
		e.remove(0, e.pos)
	case keyCutToEnd:
		e.remove(e.pos, len(e.text))
	case keyPutBack:
		e.insert(e.cut)
	case keyTranspose:
		e.transpose()
	default:
		return false
	}
	return true
}
