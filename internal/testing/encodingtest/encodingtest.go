// Package encodingtest checks that a reader of text files accepts the forms in which editors and shells save them.
package encodingtest

import (
	"reflect"
	"strings"
	"testing"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"
)

var forms = []struct {
	name     string
	encoding encoding.Encoding
	rejected bool
}{
	{"UTF-8", unicode.UTF8, false},
	{"UTF-8 with a byte order mark", unicode.UTF8BOM, false},
	{"UTF-16LE", unicode.UTF16(unicode.LittleEndian, unicode.UseBOM), false},
	{"UTF-16BE", unicode.UTF16(unicode.BigEndian, unicode.UseBOM), false},
	{"UTF-16LE without a byte order mark", unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM), true},
	{"UTF-16BE without a byte order mark", unicode.UTF16(unicode.BigEndian, unicode.IgnoreBOM), true},
}

// Check calls read with the text in each encoding, with LF and with CRLF line endings. Each result must equal that of
// the text itself, except that UTF-16 without a byte order mark must cause an error that mentions NUL bytes.
func Check[T any](t *testing.T, text string, read func(file string) (T, error)) {
	t.Helper()
	want, err := read(text)
	if err != nil {
		t.Fatalf("the clean file is rejected: %v", err)
	}
	for _, form := range forms {
		for _, ending := range []string{"\n", "\r\n"} {
			file, err := form.encoding.NewEncoder().String(strings.ReplaceAll(text, "\n", ending))
			if err != nil {
				t.Fatal(err)
			}
			switch got, err := read(file); {
			case form.rejected && (err == nil || !strings.Contains(err.Error(), "NUL")):
				t.Errorf("%s, %q: got %v, %v, want an error about NUL bytes", form.name, ending, got, err)
			case !form.rejected && (err != nil || !reflect.DeepEqual(got, want)):
				t.Errorf("%s, %q: got %v, %v, want %v", form.name, ending, got, err, want)
			}
		}
	}
}
