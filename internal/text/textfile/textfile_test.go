package textfile

import (
	"strings"
	"testing"
	"unicode/utf8"

	"parley/internal/testing/encodingtest"
)

// Each encoding and each line ending gives the same text.
func FuzzDecode(f *testing.F) {
	f.Add("grüß dich 🎉\n\ntwo\n")
	f.Add("\xe9\x00")
	f.Fuzz(func(t *testing.T, rest string) {
		_, _ = Decode([]byte(rest))
		if utf8.ValidString(rest) && !strings.ContainsAny(rest, "\r\x00") {
			encodingtest.Check(t, "a"+rest, func(file string) (string, error) { return Decode([]byte(file)) })
		}
	})
}

// Concatenated files and CR line endings are cleaned up. Invalid UTF-8 is left for the caller to report.
func TestDecode(t *testing.T) {
	for file, want := range map[string]string{
		"":                            "",
		"a":                           "a",
		"\ufeff":                      "",
		"a\rb\r":                      "a\nb\n",
		"\ufeffa\r\n\ufeffb\r\n":      "a\nb\n",
		"\xff\xfe\n\x00\xff\xfeb\x00": "\nb",
		"caf\xe9":                     "caf\xe9",
	} {
		if got, err := Decode([]byte(file)); got != want || err != nil {
			t.Errorf("%q is read as %q, %v, want %q", file, got, err, want)
		}
	}
}
