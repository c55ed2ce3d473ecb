package tui

import (
	"bytes"
	"os"
	"regexp"
	"slices"
	"time"

	"github.com/charmbracelet/x/ansi"

	"parley/internal/terminal/textio"
)

// pasteInput is a terminal's input, with bracketed paste markers added where the terminal sends none. Otherwise each
// pasted line break would be an Enter that sends a message. Keys arrive one at a time, so several lines that arrive
// together are a paste. It embeds the file because Bubble Tea needs its descriptor.
type pasteInput struct {
	*os.File
	hasMore func(within time.Duration) bool // waits for input without reading it

	state pasteState
	tail  []byte // the end of the input so far, in case one of the terminal's markers arrives in pieces
}

type pasteState uint8

const (
	noPaste       pasteState = iota
	markedPaste              // the terminal has sent the start marker
	unmarkedPaste            // pasteInput has added the start marker
)

const (
	// A recognised paste lasts until the input pauses for pasteEndsAfter. Before it is recognised, its chunks can be at
	// most maxChunkGap apart, which is faster than anyone types.
	maxChunkGap    = 10 * time.Millisecond
	pasteEndsAfter = 100 * time.Millisecond

	pasteStart = ansi.BracketedPasteStart
	pasteEnd   = ansi.BracketedPasteEnd
)

var (
	// A click that pastes may also focus the window, so a focus report can come first.
	plainTextPattern    = regexp.MustCompile(`^(\x1b\[I)?[^\x00-\x08\x0b\x0c\x0e-\x1f\x7f]*$`)
	severalLinesPattern = regexp.MustCompile(`[^\r\n][\r\n]+[^\r\n]`)
)

func newPasteInput(terminal *os.File) *pasteInput {
	hasMore := func(within time.Duration) bool { return textio.Readable(terminal, within) }
	return &pasteInput{File: terminal, hasMore: hasMore}
}

// Read returns everything that it has read without buffering, because Bubble Tea calls it again only when the terminal
// has more input.
func (in *pasteInput) Read(p []byte) (int, error) {
	room := len(p) - len(pasteStart) - len(pasteEnd)
	if room <= 0 {
		return in.File.Read(p)
	}
	n, err := in.File.Read(p[:room])
	for err == nil && n < room && in.mayBeginPaste(p[:n]) && in.hasMore(maxChunkGap) {
		var more int
		more, err = in.File.Read(p[n:room])
		n += more
	}
	return copy(p, in.addPasteMarkers(p[:n])), err
}

// mayBeginPaste reports whether more input could show that a chunk is the start of a paste.
func (in *pasteInput) mayBeginPaste(chunk []byte) bool {
	return in.state == noPaste && len(chunk) > 1 && plainTextPattern.Match(chunk) && !severalLinesPattern.Match(chunk)
}

// addPasteMarkers returns a chunk of input with any missing bracketed paste markers added.
func (in *pasteInput) addPasteMarkers(chunk []byte) []byte {
	before := in.state
	in.followMarkers(chunk)
	text := plainTextPattern.FindSubmatch(chunk)
	switch {
	case before == unmarkedPaste && text == nil: // a key such as Ctrl+C
		if in.state == unmarkedPaste {
			in.state = noPaste
		}
		return slices.Concat([]byte(pasteEnd), chunk)
	case before == unmarkedPaste:
	case before == noPaste && in.state == noPaste && text != nil && severalLinesPattern.Match(chunk):
		focus := text[1]
		chunk = slices.Concat(focus, []byte(pasteStart), chunk[len(focus):])
	default:
		return chunk
	}
	if in.hasMore(pasteEndsAfter) {
		in.state = unmarkedPaste
		return chunk
	}
	in.state = noPaste
	return slices.Concat(chunk, []byte(pasteEnd))
}

// followMarkers updates the paste state from the bracketed paste markers that the terminal itself sent.
func (in *pasteInput) followMarkers(chunk []byte) {
	seen := slices.Concat(in.tail, chunk)
	switch start, end := bytes.LastIndex(seen, []byte(pasteStart)), bytes.LastIndex(seen, []byte(pasteEnd)); {
	case start > end:
		in.state = markedPaste
	case end > start:
		in.state = noPaste
	}
	in.tail = seen[max(0, len(seen)-len(pasteStart)+1):]
}
