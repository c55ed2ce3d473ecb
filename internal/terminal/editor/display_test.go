package editor

import (
	"fmt"
	"io"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/clipperhouse/displaywidth"

	"parley/internal/testing/tier"
)

// tube is a terminal: it obeys the few sequences that display sends, as a VT100 would, wide characters
// and late wrapping included. Lines that scroll out are kept. One that joins shows 👩‍👧 as one picture,
// another as two.
type tube struct {
	width    int
	joins    bool
	rows     [][]string // wide characters are followed by an empty one
	row, col int
	late     bool         // the last column is filled: the next character wraps
	goesOn   map[int]bool // the row goes on with the line of the one above
	bad      string
}

func (t *tube) at(row int) []string {
	for len(t.rows) <= row {
		t.rows = append(t.rows, strings.Split(strings.Repeat(" ", t.width), ""))
	}
	return t.rows[row]
}

func (t *tube) Write(p []byte) (int, error) {
	for s := string(p); s != ""; {
		if strings.HasPrefix(s, "\x1b[") {
			end := 2
			for s[end] < 0x40 {
				end++
			}
			t.obey(s[2:end], s[end])
			s = s[end+1:]
			continue
		}
		size := characterEnd(s, 0)
		if !t.joins || s[0] < 0x20 {
			_, size = utf8.DecodeRuneInString(s)
		}
		switch s[:size] {
		case "\r":
			t.col, t.late = 0, false
		case "\n":
			t.row, t.late = t.row+1, false
		default:
			t.put(s[:size])
		}
		s = s[size:]
	}
	return len(p), nil
}

func (t *tube) obey(arg string, what byte) {
	n, err := strconv.Atoi(arg)
	if err != nil {
		n = 1
	}
	t.late = false
	switch what {
	case 'A':
		t.row -= n
	case 'B':
		t.row += n
	case 'C':
		t.col = min(t.col+n, t.width-1)
	case 'J', 'K':
		t.at(t.row)
		for c := t.col; c < t.width; c++ {
			t.set(c, " ")
		}
		if what == 'J' {
			t.rows = t.rows[:t.row+1]
		}
	default:
		t.bad = fmt.Sprintf("sequence %s%c", arg, what)
	}
	if t.row < 0 {
		t.bad, t.row = "above the screen", 0
	}
}

func (t *tube) put(text string) {
	w := displaywidth.String(text)
	if w == 0 {
		return
	}
	if t.late || t.col+w > t.width {
		t.row, t.col, t.late = t.row+1, 0, false
		if t.goesOn == nil {
			t.goesOn = map[int]bool{}
		}
		t.goesOn[t.row] = true
	}
	t.set(t.col, text)
	if w == 2 {
		t.set(t.col+1, "")
		t.rows[t.row][t.col] = text
	}
	t.col += w
	if t.col == t.width {
		t.col, t.late = t.width-1, true
	}
}

// set writes one column. Half of a wide character cannot stay.
func (t *tube) set(col int, text string) {
	line := t.at(t.row)
	if line[col] == "" && col > 0 {
		line[col-1] = " "
	}
	if col+1 < t.width && line[col+1] == "" {
		line[col+1] = " "
	}
	line[col] = text
}

// resize breaks all lines anew, as most terminals do, and keeps the cursor in its place in the text.
func (t *tube) resize(width int) {
	now := tube{width: width}
	var row, col int
	for i := 0; i < len(t.rows); now.row, now.col, now.late = now.row+1, 0, false {
		var line []string
		cursor := -1
		for first := true; i < len(t.rows) && (first || t.goesOn[i]); first, i = false, i+1 {
			if i == t.row {
				cursor = len(line) + t.col
			}
			line = append(line, t.rows[i]...)
		}
		for len(line) > cursor+1 && line[len(line)-1] == " " {
			line = line[:len(line)-1]
		}
		for i, text := range line {
			now.put(text)
			if i == cursor {
				row, col = now.row, now.col-1
				if now.late {
					col++
				}
			}
		}
	}
	now.row, now.col, now.late = row, col, false
	*t = now
}

func (t *tube) String() string {
	var b strings.Builder
	for _, row := range t.rows {
		b.WriteString(strings.TrimRight(strings.Join(row, ""), " ") + "\n")
	}
	return strings.TrimRight(b.String(), "\n")
}

// Whatever is typed and whatever comes in between, the screen shows what was said, then prompt and
// line, with the cursor where it belongs: as if the line had been written on a fresh screen.
func TestDisplayOnATerminal(t *testing.T) {
	tier.Slow(t)
	keys := []string{"a", "b", " ", "世", "界", "👋", "é", "word ", "e\u0301", "👩\u200d👧", "🇩🇪", "❤\ufe0f", "\u200b", "\u0301", "\t", "\x7f", "\x7f", "\x1b[D", "\x1b[D", "\x1b[C",
		"\x01", "\x05", "\x15", "\x0b", "\x17", "\x1b[3~", "\x14", "\x1bb", "\x1bf", "\x19"}
	for seed := range uint64(60) {
		random := rand.New(rand.NewPCG(seed, 1))
		width := 8 + random.IntN(20)
		screen := &tube{width: width, joins: seed%2 == 0}
		r, w := io.Pipe()
		e := New(r, screen, width, nil)
		e.ask <- Question{Prompt: []string{"", "[@bob] "}[random.IntN(2)]}
		var said []string
		for range 80 {
			if random.IntN(8) == 0 {
				said = append(said, strings.Repeat("R世", random.IntN(12))+".")
				e.Say(said[len(said)-1])
			}
			io.WriteString(w, keys[random.IntN(len(keys))])
			settle(w)
		}
		want := freshScreen(e, said, screen.joins)
		if screen.String() != want.String() || screen.row != want.row || screen.col != want.col || screen.bad != "" {
			t.Errorf("seed %d, width %d: %s, cursor at %d,%d\n%s\nwant %d,%d\n%s", seed, width, screen.bad,
				screen.row, screen.col, screen, want.row, want.col, want)
		}
		io.WriteString(w, "\r")
		<-e.lines
		close(e.ask)
		w.Close()
	}
}

// When the terminal gets another size, the line stands there once, and what was said stays.
func TestDisplayResized(t *testing.T) {
	for seed := range uint64(60) {
		random := rand.New(rand.NewPCG(seed, 3))
		screen := &tube{width: 30}
		d := &display{out: screen, charset: &charset{}, width: 30}
		said := []string{"something was said", "and more was said by somebody else"}
		for _, text := range said {
			d.print(text)
		}
		for range 6 {
			line := cells("[@bob] "+strings.Repeat("word ", random.IntN(20))+"end", d.charset)
			d.draw(line, random.IntN(len(line)+1))
			width := 8 + random.IntN(40)
			screen.resize(width)
			d.resize(width, 0, true)
		}
		want := &tube{width: d.width}
		fresh := &display{out: want, charset: d.charset, width: d.width}
		fresh.print(strings.Join(said, "\n"))
		fresh.draw(d.line, d.pos)
		if screen.String() != want.String() || screen.row != want.row || screen.col != want.col || screen.bad != "" {
			t.Errorf("seed %d, width %d: %s, cursor at %d,%d\n%s\nwant %d,%d\n%s", seed, d.width, screen.bad,
				screen.row, screen.col, screen, want.row, want.col, want)
		}
	}
}

// Of a line that is higher than the screen the part with the cursor is shown, and all of it at Enter.
func TestDisplayPages(t *testing.T) {
	screen := &tube{width: 10}
	d := &display{out: screen, charset: &charset{}, width: 10, height: 4}
	line := cells("> 0123456789abcdefghijklmnopqrstuvwxyz", d.charset)
	for _, c := range []struct {
		pos  int
		want string
	}{
		{len(line), "...rstuvwx\nyz"}, {3, "> 01234567\n89abcdefgh\nijklmnopq"}, {len(line) - 1, "...rstuvwx\nyz"},
	} {
		if d.draw(line, c.pos); screen.String() != c.want || screen.bad != "" {
			t.Errorf("cursor at %d: %s\n%s\nwant\n%s", c.pos, screen.bad, screen, c.want)
		}
	}
	if d.commit(); screen.String() != "> 01234567\n89abcdefgh\nijklmnopqr\nstuvwxyz" {
		t.Errorf("after Enter\n%s", screen)
	}
}

// settle waits until the editor has taken all keys. It reads no further before, and there is room for
// one chunk on the way.
func settle(w io.Writer) {
	io.WriteString(w, "\x1b[Z")
	io.WriteString(w, "\x1b[Z")
}

// freshScreen is a terminal that shows the same, drawn once.
func freshScreen(e *Editor, said []string, joins bool) *tube {
	e.mu.Lock()
	defer e.mu.Unlock()
	screen := &tube{width: e.display.width, joins: joins}
	fresh := &display{out: screen, charset: &charset{}, width: screen.width}
	for _, text := range said {
		fresh.print(text)
	}
	fresh.draw(e.display.line, e.display.pos)
	return screen
}

// A status stands behind the line while its row has room, and neither moves the cursor nor stays on the screen.
func TestStatusStandsBehindTheLine(t *testing.T) {
	screen := &tube{width: 16}
	d := &display{out: screen, charset: &charset{}, width: screen.width}
	check := func(want string, col int) {
		t.Helper()
		if got := strings.TrimRight(strings.Join(screen.at(0), ""), " "); got != want || screen.col != col || screen.bad != "" {
			t.Errorf("the screen has %q and column %d, want %q and %d %s", got, screen.col, want, col, screen.bad)
		}
	}
	d.draw(cells("> hi", d.charset), 4)
	d.setStatus("(bob)")
	check("> hi   (bob)", 4)
	d.draw(cells("> hi there", d.charset), 10)
	check("> hi there", 10)
	d.draw(cells("> hi t", d.charset), 6)
	check("> hi t   (bob)", 6)
	d.commit()
	check("> hi t", 0)
}
