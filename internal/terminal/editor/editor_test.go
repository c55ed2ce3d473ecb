package editor

import (
	"bytes"
	"io"
	"strings"
	"sync"
	"testing"
)

// typist is an editor between a keyboard and a screen: both are this test's.
type typist struct {
	t      *testing.T
	keys   *io.PipeWriter
	screen *screen
	*Editor
}

// screen keeps what was written to it, and says when there is more.
type screen struct {
	mu   sync.Mutex
	cond *sync.Cond
	bytes.Buffer
}

func newScreen() *screen {
	s := &screen{}
	s.cond = sync.NewCond(&s.mu)
	return s
}

func (s *screen) Write(p []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.Buffer.Write(p)
	s.cond.Broadcast()
	return len(p), nil
}

// wait returns all that was written, once it ends with suffix.
func (s *screen) wait(suffix string) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	for !strings.HasSuffix(s.Buffer.String(), suffix) {
		s.cond.Wait()
	}
	return s.Buffer.String()
}

func newTypist(t *testing.T, width int) *typist {
	r, w := io.Pipe()
	s := newScreen()
	e := New(r, s, width, nil)
	t.Cleanup(func() { w.Close(); close(e.ask) })
	return &typist{t: t, keys: w, screen: s, Editor: e}
}

func (ty *typist) press(keys string) { io.WriteString(ty.keys, keys) }

func (ty *typist) next() Answer { return <-ty.lines }

// A line is read with its prompt; what is printed meanwhile goes above it.
func TestEditorPrintsAboveTheLineBeingTyped(t *testing.T) {
	ty := newTypist(t, 80)
	ty.ask <- Question{Prompt: "[@bob] "}
	ty.screen.wait("[@bob] ")
	ty.press("hel")
	ty.screen.wait("hel")
	ty.Say("R[alice] hi")
	ty.press("lo\r")
	if got := ty.next(); got.Text != "hello" || got.Err != nil {
		t.Fatalf("typed line: %+v", got)
	}
	want := "[@bob] hel\r\x1b[JR[alice] hi\r\n[@bob] hello\r\n"
	if got := ty.screen.wait("hello\r\n"); got != want {
		t.Errorf("screen\n got %q\nwant %q", got, want)
	}
}

// The cursor comes back to where it was, in columns, whatever the width of what stands before it.
func TestEditorPrintsAboveWideText(t *testing.T) {
	ty := newTypist(t, 80)
	ty.ask <- Question{Prompt: ""}
	ty.press("世界👋 é")
	ty.screen.wait("é")
	ty.press("\x1b[D\x1b[D") // left of the space
	ty.screen.wait("\r\x1b[6C")
	ty.Say("R[alice] hi")
	ty.press("!\r")
	if got := ty.next(); got.Text != "世界👋! é" {
		t.Fatalf("typed line: %q", got.Text)
	}
	want := "世界👋 é\r\x1b[6C" + "\r\x1b[JR[alice] hi\r\n" + "世界👋 é\r\x1b[6C" + "\x1b[J! é\r\n"
	if got := ty.screen.wait("\r\n"); got != want {
		t.Errorf("screen\n got %q\nwant %q", got, want)
	}
}

// A line longer than the screen is wide is taken away whole before something is printed above.
func TestEditorPrintsAboveWrappedLine(t *testing.T) {
	ty := newTypist(t, 10)
	ty.ask <- Question{Prompt: "> "}
	ty.press("abcdefghijkl")
	ty.screen.wait("l")
	ty.Say("R[x] y")
	ty.press("\r")
	if got := ty.next(); got.Text != "abcdefghijkl" {
		t.Fatalf("typed line: %q", got.Text)
	}
	want := "> abcdefghijkl\x1b[1A\r\x1b[JR[x] y\r\n> abcdefghijkl\r\n"
	if got := ty.screen.wait("l\r\n"); got != want {
		t.Errorf("screen\n got %q\nwant %q", got, want)
	}
}

// A wide rune that does not fit begins the next row, and a line that fills its row leaves the
// cursor on the next one, as on the terminal.
func TestDisplayPlaces(t *testing.T) {
	d := &display{charset: &charset{}, width: 10}
	for _, c := range []struct {
		line     string
		row, col int
	}{
		{"", 0, 0}, {"abc", 0, 3}, {"世界", 0, 4}, {"abcdefghi", 0, 9}, {"abcdefghij", 1, 0},
		{"abcdefghi世", 1, 2}, {"世界世界世", 1, 0}, {"世界世界世a", 1, 1}, {"e\u0301", 0, 1}, {"👋🏽", 0, 2},
	} {
		if row, col := d.end(cells(c.line, d.charset)); row != c.row || col != c.col {
			t.Errorf("%q ends at row %d column %d, want %d, %d", c.line, row, col, c.row, c.col)
		}
	}
}

// Ctrl+C clears a line that is not empty, and interrupts on one that is; Ctrl+D ends an empty line.
func TestEditorControlKeys(t *testing.T) {
	ty := newTypist(t, 80)
	ty.ask <- Question{Prompt: "> "}
	ty.press("abc\x03def\r")
	if got := ty.next(); got.Text != "def" || got.Err != nil {
		t.Errorf("after Ctrl+C in a line: %+v, want def", got)
	}
	ty.ask <- Question{Prompt: "> "}
	ty.press("\x03")
	if got := ty.next(); got.Err != ErrInterrupt {
		t.Errorf("Ctrl+C on an empty line: %+v, want errInterrupt", got)
	}
	ty.ask <- Question{Prompt: "> "}
	ty.press("\x04")
	if got := ty.next(); got.Err != io.EOF {
		t.Errorf("Ctrl+D on an empty line: %+v, want io.EOF", got)
	}
}

// A password is not echoed, and Ctrl+C leaves it at once.
func TestEditorPassword(t *testing.T) {
	ty := newTypist(t, 80)
	ty.ask <- Question{Prompt: "Password: ", Secret: true}
	ty.press("s3cret\r")
	if got := ty.next(); got.Text != "s3cret" || got.Err != nil {
		t.Errorf("password: %+v", got)
	}
	ty.ask <- Question{Prompt: "Password: ", Secret: true}
	ty.press("abc")
	ty.press("\x03")
	if got := ty.next(); got.Err != ErrInterrupt {
		t.Errorf("Ctrl+C in a password: %+v, want errInterrupt", got)
	}
	if got, want := ty.screen.wait("\r\n"), "Password: \r\nPassword: \r\n"; got != want {
		t.Errorf("screen %q, want %q", got, want)
	}
}

// Ctrl+C is heard while no line is read, and forgets what was typed ahead.
func TestEditorInterruptBetweenLines(t *testing.T) {
	ty := newTypist(t, 80)
	ty.press("ahead\x03")
	if got := ty.next(); got.Err != ErrInterrupt {
		t.Fatalf("Ctrl+C between lines: %+v", got)
	}
	ty.ask <- Question{Prompt: "> "}
	ty.press("x\r")
	if got := ty.next(); got.Text != "x" {
		t.Errorf("next line %q, want x", got.Text)
	}
}

// What is pasted arrives as one line with its newlines, without controls, and whole, however long.
func TestEditorPaste(t *testing.T) {
	long := strings.Repeat("0123456789", 1000)
	for _, c := range []struct{ name, keys, want string }{
		{"two lines", "\x1b[200~one\rtwo\r\x1b[201~\r", "one\ntwo"},
		{"inside a line", "say \x1b[200~one\r\ntwo\x1b[201~!\r", "say one\ntwo!"},
		{"escape and Ctrl+C", "\x1b[200~a\x1b[31m\x03b\x1b[201~\r", "a[31mb"},
		{"long", "\x1b[200~" + long + "\x1b[201~\r", long},
		{"long, without brackets", long + "\r", long},
		{"arrows of both kinds", "ac\x1bODb\x1b[D\x1b[3~\r", "ac"},
		{"wide", "世\x7f界\r", "界"},
	} {
		ty := newTypist(t, 80)
		ty.ask <- Question{}
		ty.press(c.keys)
		if got := ty.next(); got.Text != c.want || got.Err != nil {
			t.Errorf("%s: got %.60q, %v; want %.60q", c.name, got.Text, got.Err, c.want)
		}
	}
}

// A line that comes back as a message is taken off the screen at Enter, with its prompt; others stay.
func TestEditorTakesAwayMessages(t *testing.T) {
	ty := newTypist(t, 10)
	message := func(line string) bool { return line != `\help` }
	ty.ask <- Question{Prompt: "> ", Vanish: message}
	ty.press("abcdefghijkl")
	ty.screen.wait("l")
	ty.press("\r")
	if got := ty.next(); got.Text != "abcdefghijkl" {
		t.Fatalf("typed line: %q", got.Text)
	}
	ty.ask <- Question{Prompt: "> ", Vanish: message}
	ty.press(`\help` + "\r")
	ty.next()
	if got, want := ty.screen.wait("\r\n"), "> abcdefghijkl\x1b[1A\r\x1b[J> \\help\r\n"; got != want {
		t.Errorf("screen %q, want %q", got, want)
	}
}

// Tab completes a word if one fits, completes what several have in common, and lists them next time.
func TestEditorCompletes(t *testing.T) {
	ty := newTypist(t, 80)
	names := func(line string, pos int) []string {
		var fit []string
		for _, name := range []string{"@anna", "@anton", "@bob"} {
			if strings.HasPrefix(name, line[strings.LastIndexByte(line[:pos], ' ')+1:pos]) {
				fit = append(fit, name)
			}
		}
		return fit
	}
	ty.ask <- Question{Complete: names}
	ty.press("@b\thi\r")
	if got := ty.next(); got.Text != "@bob hi" {
		t.Errorf("one fits: %q", got.Text)
	}
	ty.ask <- Question{Complete: names}
	ty.press("to @a\t")
	ty.screen.wait("to @an")
	ty.press("\t")
	ty.screen.wait("@anna   @anton\r\nto @an")
	ty.press("t\t\r")
	if got := ty.next(); got.Text != "to @anton " {
		t.Errorf("several fit: %q", got.Text)
	}
}

// What cannot be read is not sent before somebody has seen it.
func TestEditorUnreadableText(t *testing.T) {
	ty := newTypist(t, 80)
	ty.ask <- Question{}
	ty.press("r\xe9sum\xe9\r")
	ty.screen.wait("en_US.ISO-8859-1\r\nr\ufffdsum\ufffd")
	ty.press("\r")
	if got := ty.next(); got.Text != "r\ufffdsum\ufffd" {
		t.Errorf("typed line: %q", got.Text)
	}
}

// If the end of a paste is lost, text and Enter still belong to it, but any other key ends it. Nothing is lost.
func TestEditorPasteWithoutEnd(t *testing.T) {
	for _, c := range []struct{ key, want string }{
		{"\x03", "one\ntwo!"}, {"\x7f", "one\ntw!"}, {"\x1b[D", "one\ntw!o"}, {"\x1b[1~", "!one\ntwo"},
	} {
		ty := newTypist(t, 80)
		ty.ask <- Question{}
		ty.press("\x1b[200~one")
		ty.press("\r")
		ty.press("two")
		ty.press(c.key)
		ty.press("!\r")
		if got := ty.next(); got.Text != c.want || got.Err != nil {
			t.Errorf("%q: %q, %v, want %q", c.key, got.Text, got.Err, c.want)
		}
	}
}

// Ctrl+R finds what was typed earlier, again an older one; Up and Down go through all of it.
func TestEditorRecall(t *testing.T) {
	for _, c := range []struct{ name, keys, want string }{
		{"Up", "\x1b[A\x1b[A\r", "bob, hello"},
		{"Up and down again", "draft\x1b[A\x1b[A\x1b[B\x1b[B\r", "draft"},
		{"search", "\x12hel\r", "carl, hello\nagain"},
		{"search for an older one", "\x12hel\x12\r", "bob, hello"},
		{"edit what was found", "\x12bob\x1b[D\x04\x05!\r", "ob, hello!"},
		{"correct what is wanted", "\x12bx\x7fo\r", "bob, hello"},
		{"give up", "draft\x12hel\x07\r", "draft"},
		{"nothing found", "draft\x12xyz\r", "draft"},
	} {
		r, w := io.Pipe()
		history := &History{lines: []string{"anna, hello", "bob, hello", "carl, hello\u2424again"}}
		e := New(r, io.Discard, 80, history)
		e.ask <- Question{}
		io.WriteString(w, c.keys)
		if got := <-e.lines; got.Text != c.want {
			t.Errorf("%s: %q, want %q", c.name, got.Text, c.want)
		}
		w.Close()
		close(e.ask)
	}
}

// A question can be withdrawn at any time, also in the midst of a paste. Ctrl+Y brings back what was
// typed, but never a password.
func TestEditorWithdrawn(t *testing.T) {
	ty := newTypist(t, 80)
	ty.ask <- Question{Prompt: "> "}
	ty.press("draft \x1b[200~pasted")
	ty.screen.wait("> draft pasted")
	ty.Withdraw()
	if got := ty.next(); got.Err != errWithdrawn {
		t.Errorf("withdrawn: %+v", got)
	}
	for _, c := range []struct {
		secret     bool
		keys, want string
	}{
		{false, "\n\x1b[201~\x19\r", "draft pasted"}, {true, "s3cret\x15x\r", "x"}, {false, "\x19.\r", "."},
	} {
		ty.ask <- Question{Secret: c.secret}
		ty.press(c.keys)
		if got := ty.next(); got.Text != c.want {
			t.Errorf("%q gives %q, want %q", c.keys, got.Text, c.want)
		}
	}
}
