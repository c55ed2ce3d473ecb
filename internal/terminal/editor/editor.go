// Package editor is the line editor. It reads lines from a terminal in raw mode, with history and completion, and
// prints above the line being typed. It knows nothing of chat.
package editor

import (
	"errors"
	"io"
	"os"
	"strings"
	"sync"
	"time"

	"parley/internal/terminal/safe"
)

// ErrInterrupt says that Ctrl+C was typed where there was nothing to clear, errWithdrawn that the
// question was withdrawn.
var (
	ErrInterrupt = errors.New("interrupted")
	errWithdrawn = errors.New("withdrawn")
)

// Question asks for one line. Its functions are called on the editor's goroutine: they must be quick,
// and look at nothing that others change.
type Question struct {
	Prompt string
	Secret bool // not echoed, not in the history
	// Initial is the text that the line starts with.
	Initial string
	// Private says at Enter whether the line stays out of the history. It may be nil.
	Private func(line string) bool
	// Vanish says at Enter whether the prompt and what was typed are taken off the screen: a message
	// comes back as one. Nil: everything stays.
	Vanish func(line string) bool
	// Complete answers Tab: the words that may stand in place of the one before the cursor, which
	// is what follows the last space before pos (in bytes). They begin as it does, in upper or lower
	// case. If one fits, it stands there with a space after it; of several, the part that they have
	// in common, and at the next Tab they are listed above. Nil: Tab does nothing.
	Complete func(line string, pos int) []string
	// Explain says more of such a word, in one safe line that is shown above; mostly nothing. It may be nil.
	Explain func(word string) string
	// Edited is told the line when keys have changed it. It may be nil.
	Edited func(line string)
}

// Answer answers a question, or tells what was typed instead: Err is ErrInterrupt or io.EOF.
type Answer struct {
	Text    string
	Err     error
	Between bool // Ctrl+C between two questions: it answers none
	// At is when the line was entered, which for a line that was typed ahead is before the question was asked.
	At time.Time
}

// Editor reads lines from a terminal in raw mode and prints above the one being typed. Say may be
// called at any time; one goroutine, run, does the reading.
type Editor struct {
	ask      chan Question
	lines    chan Answer
	withdraw chan struct{}
	chunks   <-chan []byte // from the terminal; closed at its end
	suspend  func()        // what Ctrl+Z does

	stopSignals, giveBack func() // end the use of a terminal

	mu      sync.Mutex // for the display, and for what it shares with keys: the charset
	display *display

	// The rest is run's.
	keys     keyReader
	queue    []key     // typed, and not looked at yet
	queuedAt time.Time // when the oldest key in queue arrived
	ended    bool      // no more keys will come
	open     bool      // a question is
	question Question
	line     lineBuffer
	recall   historySearch
	pasted   int    // where in the line the paste began that is under way
	lost     string // what was typed or pasted and no message may hold
	garbled  bool   // the line has characters that could not be read, and nobody was told
}

// New reads what comes from in and draws on out.
func New(in io.Reader, out io.Writer, width int, history *History) *Editor {
	if history == nil {
		history = &History{}
	}
	c := &charset{}
	e := &Editor{
		ask: make(chan Question), lines: make(chan Answer, 1), withdraw: make(chan struct{}, 1),
		chunks: chunksOf(in), suspend: func() {},
		display: &display{out: out, charset: c, width: max(width, 4)}, keys: keyReader{charset: c},
		recall: historySearch{history: history},
	}
	e.stopSignals, e.giveBack = func() {}, e.hide
	go e.run()
	return e
}

// chunksOf reads a terminal for as long as it gives something. Its goroutine ends with the input,
// which for a terminal is the end of the process.
func chunksOf(in io.Reader) <-chan []byte {
	chunks := make(chan []byte)
	go func() {
		defer close(chunks)
		for {
			buf := make([]byte, 4096)
			n, err := in.Read(buf)
			if n > 0 {
				chunks <- buf[:n]
			}
			if err != nil {
				return
			}
		}
	}()
	return chunks
}

// run answers questions, one at a time, until ask is closed. Between two of them it looks out for
// Ctrl+C.
func (e *Editor) run() {
	defer close(e.lines)
	for {
		ask, withdraw := e.ask, e.withdraw
		if e.open {
			ask = nil
		} else {
			withdraw = nil
		}
		select {
		case q, ok := <-ask:
			if !ok {
				return
			}
			e.open, e.question, e.line, e.garbled = true, q, lineBuffer{cut: e.line.cut}, false
			e.line.set(q.Initial)
			e.recall.begin()
		case <-withdraw:
			e.answer(Answer{Err: errWithdrawn})
		case chunk, ok := <-e.chunks:
			if !ok {
				e.chunks, e.ended = nil, true
				break
			}
			if len(e.queue) == 0 {
				e.queuedAt = time.Now()
			}
			e.mu.Lock()
			e.queue = append(e.queue, e.keys.feed(chunk)...)
			e.mu.Unlock()
		}
		e.work()
	}
}

// work does what was typed so far.
func (e *Editor) work() {
	before := e.line.text
	for e.open && len(e.queue) > 0 {
		k := e.queue[0]
		e.queue = e.queue[1:]
		e.press(k)
	}
	switch {
	case e.open && e.ended:
		e.answer(Answer{Err: io.EOF})
	case e.open:
		e.warn()
		e.draw()
		if e.question.Edited != nil && e.line.text != before {
			e.question.Edited(e.line.text)
		}
	default:
		e.lookOut()
	}
}

// lookOut tells of Ctrl+C while nothing is asked. What was typed before it is forgotten.
func (e *Editor) lookOut() {
	for i := len(e.queue) - 1; i >= 0; i-- {
		if e.queue[i].does == keyInterrupt {
			e.queue = e.queue[i+1:]
			select {
			case e.lines <- Answer{Err: ErrInterrupt, Between: true}:
			default: // one that was not heard yet is as good as two
			}
			return
		}
	}
}

// answer ends the question. What was typed ahead belongs to the next one only if this one was answered.
func (e *Editor) answer(line Answer) {
	vanish := line.Err == nil && e.question.Vanish != nil && e.question.Vanish(line.Text)
	e.mu.Lock()
	if vanish {
		e.display.remove()
	} else {
		e.display.commit()
	}
	e.mu.Unlock()
	if line.Err != nil {
		e.queue = nil
		e.line.remove(0, len(e.line.text)) // Ctrl+Y brings it back
	}
	if e.question.Secret {
		e.line = lineBuffer{}
	}
	e.open, e.pasted = false, 0
	line.At = e.queuedAt
	e.lines <- line
}

// press does what one key does.
func (e *Editor) press(k key) {
	if e.recall.searching && e.recall.search(k, &e.line) {
		return
	}
	empty, secret := e.line.text == "", e.question.Secret
	switch k.does {
	case keyText:
		e.line.insert(k.text)
	case keyEnter:
		e.submit()
	case keyInterrupt:
		if empty || secret {
			e.answer(Answer{Err: ErrInterrupt})
			return
		}
		e.line.remove(0, len(e.line.text))
	case keySuspend:
		e.suspend()
	case keyClearScreen:
		e.mu.Lock()
		e.display.clear()
		e.mu.Unlock()
	case keyPasteBegins:
		e.pasted = e.line.pos
	case keyPasteEnds: // the line ends after the last line are not meant
		text := e.line.text[e.pasted:e.line.pos]
		e.line.delete(e.pasted+len(strings.TrimRight(text, "\n")), e.line.pos)
	case keyPasteCut:
		e.Say("-- the end of what was pasted is missing; the line has the part that arrived")
	case keyLeftOut:
		e.lost += k.text
	case keyUnreadable:
		e.garbled = true
		e.line.insert("\ufffd")
	case keyEndInput:
		if empty {
			e.answer(Answer{Err: io.EOF})
			return
		}
		e.line.do(k.does)
	case keyTab:
		if e.question.Complete != nil && !secret {
			e.complete()
		}
	case keyUp, keyDown, keySearch:
		if !secret {
			e.recall.press(k.does, &e.line)
		}
	default:
		e.line.do(k.does)
	}
}

// submit answers the question with the line, if it is what was typed.
func (e *Editor) submit() {
	e.warn()
	if e.garbled {
		e.garbled = false
		e.Say("-- \ufffd stands for what could not be read; Enter sends it as it is. To type it, set the terminal to UTF-8, " +
			"or LANG to what it sends, as in en_US.ISO-8859-1")
		return
	}
	e.line.pos = len(e.line.text)
	e.draw()
	if q := e.question; !q.Secret && (q.Private == nil || !q.Private(e.line.text)) {
		e.recall.history.Add(e.line.text)
	}
	e.answer(Answer{Text: e.line.text})
}

// warn tells what was left out.
func (e *Editor) warn() {
	switch lost := e.lost; {
	case lost == "":
		return
	case e.question.Secret:
		e.Say("-- left out: characters that a terminal would obey")
	default:
		e.Say("-- left out, because a terminal would obey it: " + safe.Text(lost))
	}
	e.lost = ""
}

// draw shows the line.
func (e *Editor) draw() {
	prompt, text, pos := e.recall.prompt(e.question.Prompt), e.line.text, e.line.pos
	if e.question.Secret {
		text, pos = "", 0
	}
	line := cells(prompt, e.keys.charset)
	at := len(line) + len(cells(text[:pos], e.keys.charset))
	line = append(line, cells(text, e.keys.charset)...)
	e.mu.Lock()
	defer e.mu.Unlock()
	e.display.draw(line, at)
}

// Ask opens a question. If the one before was answered just when it was withdrawn, that is not meant for this one.
func (e *Editor) Ask(q Question) {
	select {
	case <-e.withdraw:
	default:
	}
	e.ask <- q
}

// Answers has one answer for each question, and Ctrl+C between two.
func (e *Editor) Answers() <-chan Answer { return e.lines }

// Withdraw takes back the question that is open. There must be one.
func (e *Editor) Withdraw() { e.withdraw <- struct{}{} }

// Say prints one or more whole lines above the one being typed.
func (e *Editor) Say(text string) error {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.display.print(text)
}

// SetStatus shows a short text behind the line being typed, while its row has room for it. An empty text takes it away.
func (e *Editor) SetStatus(text string) error { return e.setStatus(text, false) }

// SetProgress is SetStatus for a text that is shown while nothing is asked.
func (e *Editor) SetProgress(text string) error { return e.setStatus(text, true) }

func (e *Editor) setStatus(text string, alone bool) error {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.display.alone = alone
	return e.display.setStatus(text)
}

// send gives the terminal a sequence that leaves screen and cursor alone.
func (e *Editor) send(sequence string) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.display.send(sequence)
}

// Width is how many columns the terminal has.
func (e *Editor) Width() int {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.display.width
}

// Bell rings the terminal's bell.
func (e *Editor) Bell() { e.send("\a") }

// Notify shows a notification on the desktop, if the terminal can.
func (e *Editor) Notify(title, text string) { e.send(Notification(title, text, os.Getenv)) }

// Away reports whether others have the terminal.
func (e *Editor) Away() bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.display.away
}

// hide takes the line off the screen, and leaves that to others.
func (e *Editor) hide() {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.display.leave()
}

// Close leaves the terminal as it was, with the cursor on a line of its own. Nothing may be asked after it.
func (e *Editor) Close() {
	e.stopSignals()
	e.mu.Lock()
	if len(e.display.shown) > 0 {
		e.display.commit()
	}
	e.mu.Unlock()
	e.giveBack()
	close(e.ask)
}
