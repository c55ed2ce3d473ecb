package editor

import (
	"io"
	"slices"
	"strconv"
	"strings"
)

// display draws the line being typed, and prints above it. It changes only what differs from what the
// screen shows, and knows where the terminal breaks a long line. One goroutine at a time uses it.
type display struct {
	out     io.Writer
	charset *charset
	width   int
	height  int // 0: not known

	line []cell // what is being typed, with its prompt
	pos  int    // and the cursor, in cells

	status cell // stands behind the line; zero: there is none
	alone  bool // the status is also shown while there is no line

	shown []cell // what the screen shows of it
	at    int    // and where its cursor is, in cells
	fresh bool   // the cursor is on a new row of its own: the shown line fills its last row
	away  bool   // the terminal is somebody else's: the line is not shown

	buf []byte
}

// draw makes the screen show line, with the cursor at cell pos.
func (d *display) draw(line []cell, pos int) error {
	d.line, d.pos = line, pos
	d.show(true)
	return d.flush()
}

// setStatus changes what stands behind the line. It is one cell, so it is always written whole, with its colour.
func (d *display) setStatus(text string) error {
	var status cell
	if text != "" {
		text = "   " + printable(text, d.charset)
		status = cell{text, printed(text), printed(text)}
	}
	if status == d.status {
		return nil
	}
	d.status = status
	d.show(true)
	return d.flush()
}

// print puts whole lines above the one being typed.
func (d *display) print(text string) error {
	d.hide()
	for line := range strings.SplitSeq(text, "\n") {
		d.buf = append(append(d.buf, printable(line, d.charset)...), "\r\n"...)
	}
	d.show(true)
	return d.flush()
}

// commit leaves the line on the screen for good, and goes to the next.
func (d *display) commit() error {
	if !slices.Equal(d.shown, d.line) { // only a part of it was there, or the status too
		d.hide()
	}
	d.pos = len(d.line)
	d.show(false)
	if !d.fresh {
		d.buf = append(d.buf, "\r\n"...)
	}
	d.forget()
	return d.flush()
}

// remove takes the line off the screen.
func (d *display) remove() error {
	d.hide()
	d.forget()
	return d.flush()
}

// clear empties the screen, but for the line.
func (d *display) clear() error {
	d.buf = append(d.buf, "\x1b[H\x1b[2J"...)
	d.shown, d.at, d.fresh = nil, 0, false
	d.show(true)
	return d.flush()
}

// resize draws the line anew for a terminal of another size. Most terminals have broken it anew
// themselves; then the cursor has moved with it.
func (d *display) resize(width, height int, reflows bool) error {
	width = max(width, 4)
	if width == d.width {
		d.height = height
		return nil
	}
	row, _ := d.place(d.at)
	if reflows {
		row = d.reflowed(width)
	}
	d.width, d.height = width, height
	if len(d.shown) > 0 {
		d.step(row, 'A')
		d.buf = append(d.buf, "\r\x1b[J"...)
	}
	d.shown, d.at, d.fresh = nil, 0, false
	d.show(true)
	return d.flush()
}

// reflowed is the row that the cursor is in after the terminal has broken the line anew. Line ends that we
// wrote ourselves stay.
func (d *display) reflowed(width int) (row int) {
	was, col := 0, 0
	for _, c := range d.shown[:d.at] {
		if !c.certain() && was > 0 && d.breaks(was, c) || col+c.columns > width {
			row, col = row+1, 0
		}
		_, was = d.after(0, was, c)
		col += c.columns
	}
	if col == width {
		row++
	}
	return row
}

// leave takes the line off the screen until enter.
func (d *display) leave() error {
	d.hide()
	d.away = true
	return d.flush()
}

// enter shows the line again, below whatever others have written.
func (d *display) enter(width, height int) error {
	d.width, d.height = max(width, 4), height
	d.buf = append(d.buf, "\r\x1b[J"...)
	d.shown, d.at, d.fresh, d.away = nil, 0, false, false
	d.show(true)
	return d.flush()
}

func (d *display) forget() {
	d.line, d.pos, d.shown, d.at, d.fresh = nil, 0, nil, 0, false
}

// send gives the terminal a sequence that leaves screen and cursor alone.
func (d *display) send(sequence string) error {
	d.buf = append(d.buf, sequence...)
	return d.flush()
}

func (d *display) flush() error {
	if len(d.buf) == 0 {
		return nil
	}
	_, err := d.out.Write(d.charset.encode(d.buf))
	d.buf = d.buf[:0]
	return err
}

// hide takes the line off the screen until it is shown again.
func (d *display) hide() {
	d.move(0)
	if len(d.shown) > 0 {
		d.buf = append(d.buf, "\x1b[J"...)
	}
	d.shown, d.fresh = nil, false
}

// show makes the screen say what line says, and puts the cursor where it belongs. editing: a line
// that fills its last row gets a fresh one below, for the cursor to stand on, and of a line that is
// higher than the screen only a part is shown.
func (d *display) show(editing bool) {
	if d.away {
		return
	}
	line, pos := d.line, d.pos
	if editing {
		line, pos = d.page()
		if _, col := d.end(line); d.status.columns > 0 && (col > 0 || d.alone && len(line) == 0) && col+d.status.columns < d.width { // a new row might scroll the screen
			line = append(slices.Clip(line), d.status)
		}
	}
	same := 0
	for same < len(line) && same < len(d.shown) && line[same] == d.shown[same] {
		same++
	}
	if same < len(d.shown) || same < len(line) {
		d.move(same)
		if same < len(d.shown) {
			d.buf = append(d.buf, "\x1b[J"...)
		}
		d.write(line, same)
		d.shown, d.at, d.fresh = line, len(line), false
	}
	if row, col := d.place(len(d.shown)); editing && !d.fresh && d.at == len(d.shown) && col == 0 && row > 0 {
		d.buf = append(d.buf, " \r"...)
		d.fresh = true
	}
	d.move(pos)
}

// write puts the cells from i on the screen, where the cursor is.
func (d *display) write(line []cell, i int) {
	_, col := d.end(line[:i])
	for _, c := range line[i:] {
		if !c.certain() && col > 0 && d.breaks(col, c) {
			d.buf = append(d.buf, "\r\n"...) // the terminal might think that it fits
		}
		d.buf = append(d.buf, c.text...)
		_, col = d.after(0, col, c)
		if !c.certain() {
			d.buf = append(d.buf, '\r')
			d.step(col, 'C')
			d.buf = append(d.buf, "\x1b[K"...) // what of it stands further right
		}
	}
}

// move brings the screen's cursor to cell i of the shown line.
func (d *display) move(i int) {
	if i == d.at {
		return
	}
	fromRow, fromCol := d.place(d.at)
	if d.at == len(d.shown) && fromCol == 0 && fromRow > 0 && !d.fresh {
		fromRow-- // the terminal has not wrapped yet
	}
	toRow, toCol := d.place(i)
	d.step(fromRow-toRow, 'A')
	d.step(toRow-fromRow, 'B')
	d.buf = append(d.buf, '\r')
	d.step(toCol, 'C')
	d.at = i
}

func (d *display) step(n int, direction byte) {
	if n > 0 {
		d.buf = append(d.buf, 0x1b, '[')
		d.buf = strconv.AppendInt(d.buf, int64(n), 10)
		d.buf = append(d.buf, direction)
	}
}

// place says where on the screen cell i of the shown line stands, from the line's first row.
func (d *display) place(i int) (row, col int) { return d.end(d.shown[:i]) }

func (d *display) end(line []cell) (row, col int) {
	for _, c := range line {
		row, col = d.after(row, col, c)
	}
	return row, col
}

// after says where the cursor is after a cell that was written at row and col.
func (d *display) after(row, col int, c cell) (int, int) {
	if d.breaks(col, c) {
		row, col = row+1, 0
	}
	col += c.columns
	return row + col/d.width, col % d.width
}

// breaks reports whether a cell that would begin at col begins the next row.
func (d *display) breaks(col int, c cell) bool {
	switch {
	case !c.certain(): // there must be room for it on every terminal, and for the cursor behind it
		return col > 0 && col+max(c.columns, c.apart) >= d.width
	case c.columns > 2: // an escape: it may break anywhere
		return false
	}
	return col+c.columns > d.width
}

// page is the part of the line to show, and where the cursor is in it: all of it, unless it is higher
// than the screen. Then it is shown in pages, each of which begins with dots.
func (d *display) page() ([]cell, int) {
	dots := cell{"...", 3, 3}
	begin, row, col := 0, 0, 0
	for i, c := range d.line {
		row, col = d.after(row, col, c)
		if d.height == 0 || row < d.height-1 {
			continue
		}
		if d.pos < i {
			return d.pageFrom(begin, i, dots)
		}
		begin = i
		row, col = d.after(0, dots.columns, c)
	}
	return d.pageFrom(begin, len(d.line), dots)
}

func (d *display) pageFrom(begin, end int, dots cell) ([]cell, int) {
	if begin == 0 {
		return d.line[:end], d.pos
	}
	return append([]cell{dots}, d.line[begin:end]...), d.pos - begin + 1
}
