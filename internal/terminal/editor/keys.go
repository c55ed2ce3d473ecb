package editor

import (
	"bytes"
	"strings"
	"unicode/utf8"

	"parley/internal/terminal/safe"
)

// key is a key that was pressed, or text that was typed or pasted.
type key struct {
	does action
	text string // what was typed; of keyLeftOut and keyUnreadable: what was not taken
}

// action is what a key does.
type action uint8

const (
	keyText action = iota
	keyEnter
	keyTab
	keyInterrupt
	keyEndInput // deletes the next character, if there is one
	keySuspend
	keyClearScreen
	keySearch
	keyCancel
	keyEscape
	keyUp
	keyDown
	keyLeft
	keyRight
	keyWordLeft
	keyWordRight
	keyHome
	keyEnd
	keyErase
	keyDelete
	keyCutWord
	keyCutNextWord
	keyCutToHome
	keyCutToEnd
	keyPutBack
	keyTranspose
	keyPasteBegins
	keyPasteEnds
	keyPasteCut   // a key was pressed where the end of a paste should have come
	keyLeftOut    // a character that no message may hold
	keyUnreadable // a byte that is no text
)

// controlKeys are those of Emacs and of every shell.
var controlKeys = map[byte]action{
	0x01: keyHome, 0x02: keyLeft, 0x03: keyInterrupt, 0x04: keyEndInput, 0x05: keyEnd, 0x06: keyRight,
	0x07: keyCancel, 0x08: keyErase, 0x09: keyTab, 0x0a: keyEnter, 0x0b: keyCutToEnd, 0x0c: keyClearScreen,
	0x0d: keyEnter, 0x0e: keyDown, 0x10: keyUp, 0x12: keySearch, 0x14: keyTranspose, 0x15: keyCutToHome,
	0x17: keyCutWord, 0x19: keyPutBack, 0x1a: keySuspend, 0x7f: keyErase,
}

// altKeys come after ESC.
var altKeys = map[byte]action{
	'b': keyWordLeft, 'f': keyWordRight, 'd': keyCutNextWord, 0x7f: keyCutWord, 0x08: keyCutWord,
}

// sequences are what terminals send for the other keys, after ESC and without the number that says
// which of Shift, Alt and Ctrl was held. xterm says [H for Home, tmux and the Linux console [1~, rxvt
// [7~; O instead of [ is for a keypad in application mode, which nobody asked for.
var sequences = map[string]action{
	"[A": keyUp, "[B": keyDown, "[C": keyRight, "[D": keyLeft, "[H": keyHome, "[F": keyEnd,
	"OA": keyUp, "OB": keyDown, "OH": keyHome, "OF": keyEnd, "OM": keyEnter,
	"[1~": keyHome, "[7~": keyHome, "[4~": keyEnd, "[8~": keyEnd, "[3~": keyDelete,
	"OC": keyWordRight, "OD": keyWordLeft, // PuTTY, with Ctrl
	"Oc": keyWordRight, "Od": keyWordLeft, "[3^": keyCutNextWord, // rxvt, with Ctrl
	"[c": keyRight, "[d": keyLeft, // rxvt, with Shift
	"[200~": keyPasteBegins,
}

// withModifier are keys that do something else with Alt or Ctrl.
var withModifier = map[action]action{
	keyLeft: keyWordLeft, keyRight: keyWordRight, keyDelete: keyCutNextWord,
}

var (
	pasteBegin = []byte("\x1b[200~")
	pasteEnd   = []byte("\x1b[201~")
)

// keyReader turns what a terminal sends into keys. Nothing that could be text is lost: bytes that do
// not fit together are looked at one by one.
type keyReader struct {
	charset *charset

	keys  []key
	held  []byte // an escape sequence or a character that is not complete
	begun bool   // what is held began in an earlier chunk
	alt   bool   // Alt was held too: ESC stood before the sequence
	paste bool
	mark  []byte // perhaps the end of what is pasted
	crlf  bool   // the last byte was a carriage return, and a line feed would belong to it
}

// feed gives the keys that a chunk completes. Terminals send a key in one piece, so the end of a chunk
// tells the Escape key from the beginning of a sequence.
func (r *keyReader) feed(chunk []byte) []key {
	r.keys = nil
	chunk = r.charset.decode(chunk)
	if r.paste && r.pressed(chunk) {
		r.paste = false
		r.add(keyPasteEnds, "")
		r.add(keyPasteCut, "")
		if chunk[0] == 0x03 { // that it ended the paste is enough
			return r.keys
		}
	}
	r.begun = len(r.held) > 0
	for _, b := range chunk {
		r.next(b)
	}
	if len(r.held) == 1 && r.held[0] == 0x1b && !r.begun {
		r.add(keyEscape, "")
	}
	return r.keys
}

// pressed reports whether a chunk that came within a paste is a key that was pressed: what is pasted
// does not come in such pieces. So the keyboard works even if the end of a paste is lost.
func (r *keyReader) pressed(chunk []byte) bool {
	if len(chunk) > 8 || len(r.mark) > 0 {
		return false
	}
	keys := (&keyReader{charset: &charset{}}).feed(chunk)
	if len(keys) != 1 {
		return false
	}
	switch keys[0].does {
	case keyText, keyEnter, keyTab, keyEscape, keyPasteBegins, keyPasteEnds, keyLeftOut, keyUnreadable:
		return false
	}
	return true
}

func (r *keyReader) add(does action, text string) {
	if n := len(r.keys); n > 0 && does == keyText && r.keys[n-1].does == keyText {
		r.keys[n-1].text += text
		return
	}
	r.keys = append(r.keys, key{does, text})
}

func (r *keyReader) next(b byte) {
	switch {
	case r.paste:
		r.pasted(b)
	case len(r.held) > 0 && r.held[0] == 0x1b:
		r.sequence(b)
	default:
		r.character(b)
	}
}

// pasted looks for the end of a paste, which may come in pieces.
func (r *keyReader) pasted(b byte) {
	r.mark = append(r.mark, b)
	switch {
	case bytes.Equal(r.mark, pasteEnd):
		r.mark = nil
		for _, b := range r.held { // the rest of a character that does not come
			r.add(keyUnreadable, string([]byte{b}))
		}
		r.held, r.paste = nil, false
		r.add(keyPasteEnds, "")
	case bytes.Equal(r.mark, pasteBegin): // the end of an earlier one was lost
		r.mark = nil
	case bytes.HasPrefix(pasteEnd, r.mark), bytes.HasPrefix(pasteBegin, r.mark):
	default:
		mark := r.mark
		r.mark = nil
		r.character(mark[0])
		for _, b := range mark[1:] {
			r.pasted(b)
		}
	}
}

// character takes a byte that belongs to no sequence.
func (r *keyReader) character(b byte) {
	if len(r.held) == 0 && (b < 0x20 || b == 0x7f) {
		r.control(b)
		return
	}
	r.crlf = false
	r.held = append(r.held, b)
	if !utf8.FullRune(r.held) {
		return
	}
	held := r.held
	r.held = nil
	c, size := utf8.DecodeRune(held)
	switch text := string(held[:size]); {
	case c == utf8.RuneError && size == 1:
		r.add(keyUnreadable, text)
	case c == 0x85, c == 0x2028, c == 0x2029: // Unicode's own line ends
		r.add(keyText, "\n")
	case !safe.Harmless(c):
		r.add(keyLeftOut, text)
	default:
		r.add(keyText, text)
	}
	for _, b := range held[size:] { // they only seemed to belong to it
		r.character(b)
	}
}

func (r *keyReader) control(b byte) {
	second := b == '\n' && r.crlf
	r.crlf = b == '\r'
	switch does := controlKeys[b]; {
	case second:
	case r.paste && does == keyEnter:
		r.add(keyText, "\n")
	case r.paste && does == keyTab:
		r.add(keyText, "\t")
	case r.paste:
		r.add(keyLeftOut, string(b))
	case b == 0x1b:
		r.held, r.begun, r.alt = append(r.held, b), false, false
	case does != 0:
		r.add(does, "")
	}
}

// sequence goes on with what began with ESC.
func (r *keyReader) sequence(b byte) {
	first := len(r.held) == 1
	switch {
	case first && b == 0x1b && !r.begun:
		r.alt = true
	case first && (b == '[' || b == 'O'):
		r.held = append(r.held, b)
	case first: // Alt and a key; or Escape, and then another one
		r.held = nil
		if does := altKeys[b]; does != 0 && !r.begun {
			r.add(does, "")
			return
		}
		r.character(b)
	case b < 0x20 || b >= 0x7f: // no sequence goes on so
		r.unknown()
		r.character(b)
	default:
		r.held = append(r.held, b)
		if body := string(r.held[1:]); sequenceEnds(body) {
			r.known(body)
		}
	}
}

// sequenceEnds reports whether a sequence, which is shown without its ESC, is complete.
func sequenceEnds(body string) bool {
	last := body[len(body)-1]
	switch {
	case len(body) == 1 || body == "[[": // the Linux console says [[A for F1
		return false
	case body[0] == 'O':
		return last < '0' || last > '9'
	}
	return last >= 0x40 || last == '$' // rxvt, with Shift
}

// known does what a sequence says.
func (r *keyReader) known(body string) {
	does, ok := sequences[body]
	if !ok { // [1;5D or [5D is [D with Ctrl, [3;5~ is [3~
		last := len(body) - 1
		number, modifier, _ := strings.Cut(body[1:last], ";")
		if body[last] != '~' {
			number, modifier = "", number+modifier
		}
		does, ok = sequences["["+number+body[last:]]
		r.alt = r.alt || modifier != "" && !strings.HasSuffix(modifier, "2") // 2 is Shift
	}
	if other := withModifier[does]; other != 0 && r.alt {
		does = other
	}
	if !ok {
		r.unknown()
		return
	}
	r.held = nil
	r.paste = does == keyPasteBegins
	r.add(does, "")
}

// unknown drops a sequence that means nothing here. If it came in pieces, it was typed: Escape, and
// then text.
func (r *keyReader) unknown() {
	if r.begun {
		r.add(keyText, string(r.held[1:]))
	}
	r.held = nil
}
