package tui

import (
	"os"
	"strings"
	"testing"
	"time"
)

// Several lines that arrive together get paste markers. Keys and bracketed pastes pass unchanged.
func TestPasteWithoutMarkersIsRecognised(t *testing.T) {
	// A | separates pieces that follow each other immediately, and a … is a pause. Markers are < and >.
	long := strings.Repeat("a line\r", 2000)
	for sent, want := range map[string]string{
		"one\rtwo\r…\r":            "<one\rtwo\r>\r",
		"one\r\n\r\n\ttwo":         "<one\r\n\r\n\ttwo>",
		"on|e\r|two\r|\r|three\r":  "<one\rtwo\r\rthree\r>",
		"\x1b[Ione\ntwo":           "\x1b[I<one\ntwo>",
		long:                       "<" + long + ">",
		"one\rtwo|\x03":            "<one\rtwo>\x03",
		"one\r…two\r":              "one\rtwo\r",
		"a|\r|b|\r":                "a\rb\r",
		"\x0bops\rhello\r":         "\x0bops\rhello\r",
		"<a\rb|c\rd|e\rf>…g\rh":    "<a\rbc\rde\rf><g\rh>",
		"\x1b[2|00~a\rb|c\rd>":     "<a\rbc\rd>",
		"<a\x1b[2|01~…b\r…c\rd":    "<a>b\r<c\rd>",
		"one\rtwo|<a\rb|c\rd|e\r>": "<one\rtwo><a\rbc\rde\r>",
	} {
		markers := strings.NewReplacer("<", pasteStart, ">", pasteEnd)
		var bursts [][]string
		for burst := range strings.SplitSeq(markers.Replace(sent), "…") {
			bursts = append(bursts, strings.Split(burst, "|"))
		}
		if got := readBursts(t, bursts); got != markers.Replace(want) {
			t.Errorf("%.40q: got %.60q", sent, got)
		}
	}
}

// readBursts passes each piece through a pasteInput when the previous piece has been read.
func readBursts(t *testing.T, bursts [][]string) string {
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	defer w.Close()
	var pieces []string
	terminal := newPasteInput(r)
	hasUnread := terminal.hasMore
	terminal.hasMore = func(time.Duration) bool {
		if !hasUnread(0) && len(pieces) > 0 {
			_, _ = w.WriteString(pieces[0])
			pieces = pieces[1:]
		}
		return hasUnread(0)
	}
	var got []byte
	for _, pieces = range bursts {
		for terminal.hasMore(0) {
			buffer := make([]byte, 4096)
			n, err := terminal.Read(buffer)
			if err != nil {
				t.Fatal(err)
			}
			got = append(got, buffer[:n]...)
		}
	}
	return string(got)
}
