package editor

import (
	"bytes"
	"io"
	"math/rand/v2"
	"strings"
	"testing"
	"testing/iotest"
	"unicode/utf8"

	"parley/internal/terminal/safe"
)

// Whatever a terminal sends, the editor ends, and what it gives holds no control character but tabs
// and the newlines of a paste.
func FuzzEditorInput(f *testing.F) {
	for _, s := range []string{"abc", "\x03", "a\x03b", "\x1b[200~a\nb\x1b[201~", "\x1b[200~\x1b", "\x1b\x1b[A", "\x1bOA", "\xff\xe4\xb8", "\x04", "世\x7f", "\x1b[99;99;99m~",
		"abc\x12b\x12\x7f\r", "\x1b[200~\x1b[200~x\x03", "👩\u200d👧\x02\x14\x0b\x19\x19", "\x1bOd\x1b\x1b[D\x1b[[A", "\u0301\x7f\x1b[A"} {
		f.Add([]byte(s))
	}
	f.Fuzz(checkInput)
}

// The same for random pieces of what terminals send, in random chunks.
func TestEditorInputAtRandom(t *testing.T) {
	pieces := []string{"a", " ", "b c", "\r", "\n", "\t", "\x1b", "[", "O", "A", "D", "~", "3", ";5", "\x1b[200~", "\x1b[201~", "\x03", "\x0c", "\x12",
		"\x14", "\x17", "\x19", "\x15", "\x01", "\x7f", "\xe4", "\xb8", "\x96", "世", "\u0301", "👩", "\u200d", "🇩", "\u202e", "\u200b", "\x1a", "\x07"}
	for seed := range uint64(200) {
		random := rand.New(rand.NewPCG(seed, 2))
		var in []byte
		for range 40 {
			in = append(in, pieces[random.IntN(len(pieces))]...)
		}
		checkInput(t, in)
	}
}

func checkInput(t *testing.T, in []byte) {
	var from io.Reader = bytes.NewReader(in)
	if len(in)%2 == 1 {
		from = iotest.OneByteReader(from)
	}
	e := New(from, io.Discard, 20, nil)
	for {
		e.ask <- Question{}
		line := <-e.lines
		for line.Between {
			line = <-e.lines
		}
		if strings.IndexFunc(line.Text, func(r rune) bool { return !safe.Harmless(r) && r != '\n' && r != '\t' }) >= 0 || !utf8.ValidString(line.Text) {
			t.Fatalf("%q gives the line %q", in, line.Text)
		}
		if line.Err == io.EOF {
			break
		}
	}
	close(e.ask)
}
