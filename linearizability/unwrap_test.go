package linearizability

import (
	"bytes"
	"compress/gzip"
	"strings"
	"testing"

	"golang.org/x/text/encoding/unicode"
)

// However editors, shells and mail have saved a file, it is the same history.
func TestReadFilesAsPeopleHaveThem(t *testing.T) {
	var b bytes.Buffer
	if err := script(t, never0, annAndBob+`
		d1 send bob zoë = 11,12#1 @13
		d2 history 11,12 0 50 = last 0 @14`).Write(&b); err != nil {
		t.Fatal(err)
	}
	clean := b.String()
	utf16 := func(order unicode.Endianness, mark unicode.BOMPolicy) string {
		text, err := unicode.UTF16(order, mark).NewEncoder().String(clean)
		if err != nil {
			t.Fatal(err)
		}
		return text
	}
	var packed bytes.Buffer
	z := gzip.NewWriter(&packed)
	_, _ = z.Write([]byte(clean))
	z.Close()
	for _, test := range []struct {
		name, text string
	}{
		{"clean", clean},
		{"without the last newline", strings.TrimSuffix(clean, "\n")},
		{"with a byte-order mark", "\ufeff" + clean},
		{"with the newlines of Windows", strings.ReplaceAll(clean, "\n", "\r\n")},
		{"with empty lines", "\n\n" + strings.ReplaceAll(clean, "\n", "\n \r\n")},
		{"in UTF-16", utf16(unicode.LittleEndian, unicode.UseBOM)},
		{"in UTF-16 of the other kind", utf16(unicode.BigEndian, unicode.UseBOM)},
		{"packed with gzip", packed.String()},
	} {
		h, err := Read(strings.NewReader(test.text))
		if err != nil {
			t.Errorf("%s: %v", test.name, err)
			continue
		}
		if got := dump(h); got != clean {
			t.Errorf("%s: read as\n%s", test.name, got)
		}
	}
	if _, err := Read(strings.NewReader(packed.String()[:packed.Len()/2])); err == nil ||
		!strings.Contains(err.Error(), "gzip") {
		t.Errorf("half of a packed file: %v", err)
	}
}

// What is not one JSON object a line is refused with what it is.
func TestReadNamesTheCause(t *testing.T) {
	var b bytes.Buffer
	if err := script(t, never0, annAndBob).Write(&b); err != nil {
		t.Fatal(err)
	}
	clean := b.String()
	for text, want := range map[string]string{
		"\n":                                              "no meta line",
		"\ufeff" + clean + "\ufeff" + clean:               "line 7: not JSON: a byte-order mark",
		strings.ReplaceAll(clean, "\n", "\r"):             "carriage return",
		"[\n" + clean:                                     "JSON array",
		strings.ReplaceAll(clean, "{", "{\n"):             "one line",
		"# of Monday\n" + clean:                           "a comment",
		strings.Repeat("\x00", 257) + "ustar\x00" + clean: "an archive",
		strings.Join(strings.Split(clean, ""), "\x00"):    "UTF-16 without a byte-order mark",
	} {
		if _, err := Read(strings.NewReader(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("want %q, got %v", want, err)
		}
	}
}
