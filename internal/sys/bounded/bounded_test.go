package bounded

import (
	"bytes"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/iotest"
	"unicode/utf8"

	"pgregory.net/rapid"
)

// An input up to the limit is returned whole. A larger one is an error, and at most one more byte of it is read.
func TestReadAllStopsAtTheLimit(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		input := rapid.SliceOfN(rapid.Byte(), 0, 40).Draw(t, "input")
		limit := rapid.IntRange(0, 40).Draw(t, "limit")
		chop := rapid.SampledFrom([]func(io.Reader) io.Reader{
			iotest.OneByteReader, iotest.DataErrReader, iotest.HalfReader,
		}).Draw(t, "reader")
		var taken bytes.Buffer
		got, err := ReadAll(io.TeeReader(chop(bytes.NewReader(input)), &taken), int64(limit))
		_, isTooLarge := errors.AsType[*TooLargeError](err)
		switch {
		case len(input) <= limit && (err != nil || !bytes.Equal(got, input)):
			t.Fatalf("got %q, %v", got, err)
		case len(input) > limit && (!isTooLarge || got != nil || taken.Len() != limit+1):
			t.Fatalf("got %q, %v after reading %d bytes", got, err, taken.Len())
		}
	})
}

// The error for a large file or an endless device names the file and the limit.
func TestReadFileNamesTheFileAndTheLimit(t *testing.T) {
	path := filepath.Join(t.TempDir(), "file")
	if _, err := ReadFile(path, Config); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("a missing file: %v", err)
	}
	if err := os.WriteFile(path, []byte("four"), 0o600); err != nil {
		t.Fatal(err)
	}
	if got, err := ReadFile(path, 4); string(got) != "four" || err != nil {
		t.Errorf("a file at the limit: %q, %v", got, err)
	}
	if err := os.Truncate(path, Journal+1); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		path  string
		limit int64
		want  string
	}{
		{path, 1000, "1000 bytes"},
		{path, Journal, "1 GiB"},
		{"/dev/zero", 64 << 10, "64 KiB"},
		{"/dev/zero", Journal, "16 MiB"},
	} {
		want := "read " + c.path + ": it is larger than the limit of " + c.want
		if got, err := ReadFile(c.path, c.limit); got != nil || err == nil || err.Error() != want {
			t.Errorf("got %d bytes and %v, want %s", len(got), err, want)
		}
	}
}

// A message that repeats a long input keeps its start and its reason, and stays valid UTF-8.
func TestMessageOmitsLongInput(t *testing.T) {
	for _, input := range []string{"x", "a b ", "€", "x€", "line\n"} {
		got := Message("no room named " + strings.Repeat(input, 120_000) + " exists\nsecond line")
		hasBothEnds := strings.HasPrefix(got, "no room named ") && strings.HasSuffix(got, " exists\nsecond line")
		if !hasBothEnds || len(got) > 2100 || !utf8.ValidString(got) || !strings.Contains(got, " bytes omitted]") {
			t.Errorf("%q: got %d bytes: %.500q", input, len(got), got)
		}
	}
	for _, whole := range []string{"", strings.Repeat("x", maxLineBytes), strings.Repeat("a missing file\n", 500)} {
		if got := Message(whole); got != whole {
			t.Errorf("a message of %d bytes was shortened to %d", len(whole), len(got))
		}
	}
}
